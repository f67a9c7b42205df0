version: "2"
run:
  build-tags: [node]
linters:
  default: none
  enable:
    - depguard
    - errcheck
    - errorlint
    - exhaustive
    - gochecknoinits
    - govet
    - importas
    - ineffassign
    - misspell
    - nolintlint
    - revive
    - staticcheck
    - unconvert
    - unparam
    - unused
  settings:
    exhaustive: # a default case does not count
      only-types: ['/model/view\.(NodeState|QuorumState)$']
    importas:
      alias:
        - pkg: golang.org/x/crypto/ssh
          alias: gossh
    # Which packages may use a library. The order of our own packages is in test/layers.
    depguard:
      rules:
        pure:
          files: ["**/corosyncconf/*.go", "**/ifupdown/*.go", "**/quorum/*.go", "**/internal/{howto,linediff,lists,secret,text}/*.go", "!$test"]
          list-mode: strict
          allow: [$gostd, clusterctl/internal/howto, clusterctl/internal/linediff, clusterctl/internal/lists, clusterctl/internal/secret, clusterctl/internal/text,
                  github.com/hbollon/go-edlib, github.com/rogpeppe/go-internal/diff, golang.org/x/text]
        cli:
          files: ["**/internal/cli/*.go"]
          deny:
            - {pkg: clusterctl/cluster, desc: internal/cli knows no domain type}
            - {pkg: clusterctl/corosyncconf, desc: internal/cli knows no domain type}
            - {pkg: clusterctl/quorum, desc: internal/cli knows no domain type}
            - {pkg: clusterctl/ssh, desc: internal/cli knows no domain type}
        gossh:
          files: ["!**/ssh/*.go", "!**/test/sshtest/*.go", "!**/backupfile/*.go", "!$test"] # age takes its keys
          deny:
            - {pkg: golang.org/x/crypto/ssh, desc: only package ssh speaks SSH}
        cobra:
          files: ["!**/cmd/**", "!**/test/clusterlab/*.go"]
          deny:
            - {pkg: github.com/spf13/cobra, desc: only commands parse flags}
        tables:
          files: ["!**/internal/cli/*.go"]
          deny:
            - {pkg: github.com/olekukonko/tablewriter, desc: only internal/cli draws tables}
        gathering:
          files: ["!**/cluster/**", "!**/cmd/**"]
          deny:
            - {pkg: github.com/hashicorp/go-multierror, desc: errors of several nodes are gathered in cluster}
    revive:
      rules:
        - name: exported
        - name: package-comments
        - name: var-naming
        - name: context-as-argument
        - name: error-strings
        - name: error-naming
        - name: receiver-naming
        - name: indent-error-flow
  exclusions:
    rules:
      - {linters: [revive], path: "test/clustertest/", text: "^exported"} # helpers of tests
      - {linters: [errcheck], source: "fmt.Fprint"}  # a reader that went away is found out by the next result
      - {linters: [errcheck], source: "Close\\(\\)"}   # what is written is synced or checked before
      - {linters: [errcheck, errorlint], path: "_test\\.go|test/sshtest/|/clustertest/"} # a message may well tell of no error
formatters:
  enable: [gofmt]
