#!/bin/sh
# Gets the Go toolchain and the modules that the build needs, or says in one message what is missing and how to get it.
# Since 1.21, Go itself downloads the toolchain that go.mod names.
set -eu
cd "$(dirname "$0")/.."
go=${GO:-go}
least=$(sed -n 's/^go \([0-9]*\.[0-9]*\).*/\1/p' go.mod)
toolchain=$(sed -n 's/^toolchain //p' go.mod)

# fail MESSAGE LINE...
fail() {
  echo "error: $1" >&2
  shift
  printf '  %s\n' "$@" >&2
  exit 1
}

# fail_with_download MESSAGE LINE...: the lines lead up to the commands that install Go from go.dev.
fail_with_download() {
  system=$(uname -s | tr '[:upper:]' '[:lower:]')
  arch=$(uname -m | sed 's/x86_64/amd64/; s/aarch64/arm64/')
  fail "$@" \
    "  sudo rm -rf /usr/local/go" \
    "  curl -L https://go.dev/dl/$toolchain.$system-$arch.tar.gz | sudo tar -C /usr/local -xz" \
    "  export PATH=/usr/local/go/bin:\$PATH"
}

# fail_without_network WHAT OUTPUT LINE...: the last line of Go's output has the reason.
fail_without_network() {
  message="cannot download $1: $(echo "$2" | sed -n '$s/.*Get "[^"]*": //; $p')"
  shift 2
  fail "$message" \
    "Check the connection and that ca-certificates is installed. Behind a proxy, set HTTPS_PROXY or GOPROXY." \
    "Alternatively, run make packages on another machine, and install the package here." "$@"
}

# is_at_least VERSION: whether the installed Go is that new.
is_at_least() {
  printf '%s\n' "$1" "$installed" | sort -C -t . -k 1,1n -k 2,2n
}

if ! command -v "$go" >/dev/null; then
  fail_with_download "Go is not installed" \
    "On Debian 13 or Proxmox VE 9, run:" \
    "  sudo apt-get install golang-go ca-certificates" \
    "On older systems, install it from go.dev:"
fi

installed=$(GOFLAGS='' GOTOOLCHAIN=local "$go" version | sed -n 's/^[^0-9]*\([0-9]*\.[0-9]*\).*/\1/p')
if ! is_at_least 1.21; then
  fail_with_download "clusterctl requires Go $least, and Go $installed is too old to download it" "Install it from go.dev:"
fi

if ! is_at_least "$least" && [ "$("$go" env GOTOOLCHAIN 2>/dev/null)" = local ]; then
  fail "clusterctl requires Go $least, and GOTOOLCHAIN=local keeps Go $installed from downloading it" \
    "To allow the download, run this and then make again:" \
    "  export GOTOOLCHAIN=auto GOSUMDB=sum.golang.org"
fi

GOPROXY=off "$go" version >/dev/null 2>&1 || echo "downloading $toolchain" >&2
if ! output=$("$go" version 2>&1); then
  if is_at_least "$least"; then
    fail_without_network "$toolchain" "$output" "To use the installed Go $installed instead, set GOTOOLCHAIN=local."
  fi
  fail_without_network "$toolchain" "$output"
fi

# The build itself reports faults in the source.
if ! output=$("$go" list -deps ./cmd/... 2>&1 >/dev/null); then
  case $output in
  *"go: downloading "*) fail_without_network "the Go modules" "$output" ;;
  esac
fi
