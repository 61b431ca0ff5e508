#!/bin/bash
# marked-tests.sh PATTERN DIR... prints the arguments for `go test` that select, in the packages of
# these directories, the tests with a line that matches an extended regular expression, such as
# 'need.Slow[(]'. If the line is outside a test, as in a helper, all tests of its package are selected.
set -euo pipefail
shopt -s nullglob
mark=${1:?usage: marked-tests.sh PATTERN DIR...}
shift
if grep -rnE --include='*.go' --exclude='*_test.go' --exclude-dir={need,wait,node_modules} \
  "$mark" . >&2; then
  echo "marked-tests: use $mark only in _test.go files, or CI would not find the test" >&2
  exit 1
fi
files=()
for dir; do files+=("$dir"/*_test.go); done

awk -v call="$mark" '
  FNR == 1 { dir = FILENAME; sub(/\/[^\/]*$/, "", dir); test = "" }
  /^func Test/ { test = $2; sub(/\(.*/, "", test); all[dir] = all[dir] "|" test }
  $0 ~ call {
    if (test == "") whole[dir] = 1
    if (!(dir in marked)) dirs[++count] = dir
    marked[dir] = marked[dir] "|" test
  }
  /^}/ || /^func .*}$/ { test = "" }
  END {
    if (count == 0) { print "marked-tests: no test has this mark" >"/dev/stderr"; exit 1 }
    for (i = 1; i <= count; i++) {
      tests = tests (dirs[i] in whole ? all[dirs[i]] : marked[dirs[i]])
      list = list " " dirs[i]
    }
    print "-run", "^(" substr(tests, 2) ")$" list
  }
' "${files[@]}"
