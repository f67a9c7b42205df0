#!/bin/sh
# install-manual.sh DIRECTORY: installs the manual and the examples. They keep their places, so that their links work.
set -eu
umask 022
target=$1

find LICENSE README.md CHANGELOG.md CONTRIBUTING.md SECURITY.md docs examples -type f ! -path 'docs/man/*' | while read -r file; do
  mode=644
  case $file in *.sh) mode=755 ;; esac
  install -d "$(dirname "$target/$file")"
  install -m $mode "$file" "$target/$file"
done
