version: "2"
run:
  build-tags: [node]
linters:
  default: none
  enable:
    - depguard
    - errcheck
    - errorlint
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
    importas:
      alias:
        - pkg: golang.org/x/crypto/ssh
          alias: gossh
    # Imports point one way: cmd -> internal/cli, cluster -> corosyncconf, quorum, ssh.
    depguard:
      rules:
        pure:
          files: ["**/corosyncconf/*.go", "**/interfaces/*.go", "**/quorum/*.go", "**/internal/{linediff,secret,spelling}/*.go", "!$test"]
          list-mode: strict
          allow: [$gostd, clusterctl/internal/linediff, clusterctl/internal/secret, clusterctl/internal/spelling]
        ssh:
          files: ["**/ssh/*.go", "**/ssh/sshtest/*.go", "!$test"]
          deny:
            - {pkg: clusterctl/cluster, desc: ssh knows no cluster}
            - {pkg: clusterctl/corosyncconf, desc: ssh knows no corosync.conf}
            - {pkg: clusterctl/quorum, desc: ssh knows no quorum}
            - {pkg: clusterctl/internal, desc: ssh stands by itself}
        cli:
          files: ["**/internal/cli/*.go"]
          deny:
            - {pkg: clusterctl/cluster, desc: internal/cli knows no domain type}
            - {pkg: clusterctl/corosyncconf, desc: internal/cli knows no domain type}
            - {pkg: clusterctl/quorum, desc: internal/cli knows no domain type}
            - {pkg: clusterctl/ssh, desc: internal/cli knows no domain type}
        cluster:
          files: ["**/cluster/**"]
          deny:
            - {pkg: clusterctl/internal/cli, desc: the domain does not print}
            - {pkg: clusterctl/cmd, desc: imports point one way}
        # The order is that of docs/dev/architecture.md. Each rule lists the packages below one.
        below-cluster:
          files: ["**/cluster/internal/**", "!**/clustertest/*.go", "!$test"]
          deny:
            - {pkg: clusterctl/cluster$, desc: imports point down}
            - {pkg: clusterctl/cluster/internal/report, desc: imports point down}
            - {pkg: clusterctl/cluster/internal/metrics, desc: imports point down}
            - {pkg: clusterctl/cluster/internal/apply, desc: imports point down}
            - {pkg: clusterctl/cluster/internal/upgrade, desc: imports point down}
            - {pkg: clusterctl/cluster/internal/invite, desc: imports point down}
        below-apply:
          files: ["**/cluster/internal/**", "!**/clustertest/*.go", "!**/apply/*.go", "!$test"]
          deny:
            - {pkg: clusterctl/cluster/internal/connect, desc: imports point down}
            - {pkg: clusterctl/cluster/internal/contacts, desc: imports point down}
            - {pkg: clusterctl/cluster/internal/local, desc: imports point down}
            - {pkg: clusterctl/cluster/internal/desired, desc: imports point down}
            - {pkg: clusterctl/cluster/internal/prepare, desc: imports point down}
        below-report:
          files: ["**/cluster/internal/**", "!**/clustertest/*.go", "!**/report/*.go", "!$test"]
          deny:
            - {pkg: clusterctl/cluster/internal/doctor, desc: imports point down}
            - {pkg: clusterctl/cluster/internal/events, desc: imports point down}
        below-network:
          files: ["**/cluster/internal/{netcheck,planner,status,verdict,outofservice,companion,pacemaker,pve,ceph,machine,bootnet,search,view,phrase}/*.go", "!$test"]
          deny:
            - {pkg: clusterctl/cluster/internal/network, desc: imports point down}
        below-netcheck:
          files: ["**/cluster/internal/{planner,status,verdict,outofservice,companion,pacemaker,pve,ceph,machine,bootnet,search,view,phrase}/*.go", "!$test"]
          deny:
            - {pkg: clusterctl/cluster/internal/netcheck, desc: imports point down}
        below-planner:
          files: ["**/cluster/internal/{status,verdict,outofservice,companion,pacemaker,pve,ceph,machine,bootnet,search,view,phrase}/*.go", "!$test"]
          deny:
            - {pkg: clusterctl/cluster/internal/planner, desc: imports point down}
        below-status:
          files: ["**/cluster/internal/{verdict,outofservice,companion,pacemaker,pve,ceph,machine,bootnet,search,view,phrase}/*.go", "!$test"]
          deny:
            - {pkg: clusterctl/cluster/internal/status, desc: imports point down}
        below-verdict:
          files: ["**/cluster/internal/{companion,pacemaker,pve,ceph,machine,bootnet,search,view,phrase}/*.go", "!$test"]
          deny:
            - {pkg: clusterctl/cluster/internal/verdict, desc: imports point down}
            - {pkg: clusterctl/cluster/internal/outofservice, desc: imports point down}
        below-companion:
          files: ["**/cluster/internal/{pacemaker,pve,ceph,machine,bootnet,search,view,phrase}/*.go", "!$test"]
          deny:
            - {pkg: clusterctl/cluster/internal/companion, desc: imports point down}
        below-workloads:
          files: ["**/cluster/internal/{machine,bootnet,search,view,phrase}/*.go", "!$test"]
          deny:
            - {pkg: clusterctl/cluster/internal/pacemaker, desc: imports point down}
            - {pkg: clusterctl/cluster/internal/pve, desc: imports point down}
            - {pkg: clusterctl/cluster/internal/ceph, desc: imports point down}
        below-machine:
          files: ["**/cluster/internal/{bootnet,search,view,phrase}/*.go", "!$test"]
          deny:
            - {pkg: clusterctl/cluster/internal/machine, desc: imports point down}
        below-view:
          files: ["**/cluster/internal/{phrase}/*.go", "!$test"]
          deny:
            - {pkg: clusterctl/cluster/internal/view, desc: imports point down}
        operation:
          files: ["**/cluster/operation/*.go", "!$test"]
          deny:
            - {pkg: clusterctl/cluster$, desc: imports point down}
            - {pkg: clusterctl/cluster/internal, desc: imports point down}
        node:
          files: ["**/cluster/node/*.go", "!$test"]
          deny:
            - {pkg: clusterctl/cluster$, desc: imports point down}
            - {pkg: clusterctl/cluster/internal, desc: imports point down}
            - {pkg: clusterctl/cluster/operation, desc: imports point down}
        op:
          files: ["**/internal/{op,script}/*.go", "!$test"]
          deny:
            - {pkg: clusterctl/cluster, desc: imports point down}
        problem:
          files: ["**/cluster/problem/*.go", "!$test"]
          deny:
            - {pkg: clusterctl/cluster, desc: imports point down}
        dev:
          files: ["!$test", "!**/internal/dev/**", "!**/clustertest/*.go", "!**/cmd/clusterlab/*.go"]
          deny:
            - {pkg: clusterctl/internal/dev, desc: the product does not contain what tests it}
        clustertest:
          files: ["!$test"]
          deny:
            - {pkg: clusterctl/cluster/internal/clustertest, desc: only tests use it}
        gossh:
          files: ["!**/ssh/*.go", "!**/ssh/sshtest/*.go", "!**/backupfile/*.go", "!$test"] # age takes its keys
          deny:
            - {pkg: golang.org/x/crypto/ssh, desc: only package ssh speaks SSH}
        cobra:
          files: ["!**/cmd/**"]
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
      - {linters: [revive], path: "cluster/released\\.go"} # the packages below have the comments
      - {linters: [staticcheck], path: "_test\\.go|/clustertest/|internal/dev/", text: 'SA1019: cluster\.'} # they test the released names
      - {linters: [revive], path: "cluster/internal/clustertest/", text: "^exported"} # helpers of tests
      - {linters: [errcheck], source: "fmt.Fprint"}  # a reader that went away is found out by the next result
      - {linters: [errcheck], source: "Close\\(\\)"}   # what is written is synced or checked before
      - {linters: [errcheck, errorlint], path: "_test\\.go|ssh/sshtest/|/clustertest/"} # a message may well tell of no error
formatters:
  enable: [gofmt]
