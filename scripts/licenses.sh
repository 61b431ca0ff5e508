#!/bin/bash
# licenses.sh prints the licence of Go and of every library that is part of the binary for $GOOS and
# $GOARCH.
set -euo pipefail
cd "$(dirname "$0")/.."
{
  echo "go $(go env GOROOT)"
  go list -deps -f '{{with .Module}}{{if not .Main}}{{.Path}} {{.Dir}}{{end}}{{end}}' ./cmd/hopwire
} | LC_ALL=C sort -u | while read -r module dir; do
  for file in "$dir"/{LICENSE,LICENCE,COPYING,NOTICE}*; do
    if [ -f "$file" ]; then
      printf '\n==== %s: %s ====\n\n' "$module" "${file##*/}"
      cat "$file"
    fi
  done
done
printf '\n==== the web console ====\n\n'
cat internal/web/console/dist/licenses.txt
