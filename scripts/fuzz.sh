#!/bin/bash
# fuzz.sh TIME [PATTERN] runs each fuzz function for TIME, or those whose directory or name matches
# PATTERN, and goes on after a failure. Go saves a failing input in the package's testdata/fuzz, where
# it is a test case from then on: commit it with the fix.
set -uo pipefail
cd "$(dirname "$0")/.." || exit
failed=() count=0
while IFS=: read -r file name; do
  echo "fuzz: ${file%/*} $name"
  count=$((count + 1))
  # Minimizing each new input can take a minute, in which nothing else is tried.
  go test "${file%/*}" -run '^$' -fuzz "^$name\$" -fuzztime "$1" -fuzzminimizetime 100x </dev/null |
    tail -n 40 | awk '/^fuzz: elapsed/ { last = $0; next } { print } END { print last }' ||
    failed+=("${file%/*}:$name")
done < <(grep -roE --include='*_test.go' --exclude-dir=node_modules '^func Fuzz\w*' . |
  sed 's/:func /:/' | sort | grep -E -- "${2:-}")
if [ $count = 0 ]; then
  echo "fuzz: no fuzz function matches ${2:-}" >&2
  exit 2
elif [ ${#failed[@]} -gt 0 ]; then
  echo "fuzz: failed: ${failed[*]}" >&2
  exit 1
fi
