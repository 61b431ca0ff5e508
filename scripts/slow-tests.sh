#!/bin/bash
# slow-tests.sh DIR... prints the arguments for `go test` that select, in the packages of these
# directories, the tests that `make test` skips or shortens: those that call need.Slow or need.Quick.
# If a helper makes the call, all tests of its package are selected.
set -euo pipefail
shopt -s nullglob
if grep -rnE --include='*.go' --exclude='*_test.go' --exclude-dir=need --exclude-dir=node_modules \
  'need\.(Slow|Quick)\(' . >&2; then
  echo "slow-tests: call need.Slow only in _test.go files, or CI would not find the test" >&2
  exit 1
fi
files=()
for dir; do files+=("$dir"/*_test.go); done

awk '
  FNR == 1 { dir = FILENAME; sub(/\/[^\/]*$/, "", dir); test = "" }
  /^func Test/ { test = $2; sub(/\(.*/, "", test); all[dir] = all[dir] "|" test }
  /need\.(Slow|Quick)([^A-Za-z]|$)/ {
    if (test == "") whole[dir] = 1
    slow[dir] = slow[dir] "|" test
  }
  /^}/ || /^func .*}$/ { test = "" }
  END {
    for (dir in slow) {
      tests = tests (dir in whole ? all[dir] : slow[dir])
      dirs = dirs " " dir
    }
    print "-run", "^(" substr(tests, 2) ")$" dirs
  }
' "${files[@]}"
