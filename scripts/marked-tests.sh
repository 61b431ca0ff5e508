#!/bin/bash
# marked-tests.sh [-users] [-and PATTERN] PATTERN DIR... prints the arguments for `go test` that
# select, in the packages of these directories, the tests with a line that matches an extended regular
# expression, such as 'need.Slow[(]'. If the line is outside a test, as in a helper, all tests of its
# package are selected.
#
#   -users  A line in a function selects only the tests that name it, directly or through other
#           functions. A line in a method or a variable still selects all tests.
#   -and    A test must be selected by this pattern too.
set -euo pipefail
shopt -s nullglob
users=0 also=
while :; do
  case ${1-} in
    -users) users=1; shift ;;
    -and) also=$2; shift 2 ;;
    *) break ;;
  esac
done
mark=${1:?usage: marked-tests.sh [-users] [-and PATTERN] PATTERN DIR...}
shift
if grep -rnE --include='*.go' --exclude='*_test.go' --exclude-dir={need,wait,node_modules} \
  "$mark" . >&2; then
  echo "marked-tests: use $mark only in _test.go files, or CI would not find the test" >&2
  exit 1
fi
files=()
for dir; do files+=("$dir"/*_test.go); done

# The owner of a line is its function, or "*" if the line may affect every test of the package.
awk -v mark="$mark" -v also="${also:-$mark}" -v users="$users" '
  # spread adds an owner to a set, with all owners that name it.
  function spread(set, dir, owner,    n, names) {
    if ((dir, owner) in set) return
    set[dir, owner] = 1
    for (n = split(namedBy[dir, owner], names, " "); n > 0; n--) spread(set, dir, names[n])
  }
  function spreadAll(direct, set,    key, part) {
    for (key in direct) { split(key, part, SUBSEP); spread(set, part[1], part[2]) }
  }
  function selects(set, dir, test) { return (dir, test) in set || (dir, "*") in set }

  FNR == 1 {
    dir = FILENAME; sub(/\/[^\/]*$/, "", dir); owner = "*"
    if (dir != dirs[count]) dirs[++count] = dir
  }
  /^func Test/ || (users && /^func [^(]/) {
    owner = $2; sub(/[[(].*/, "", owner)
    if (owner == "init" || owner == "TestMain") owner = "*"
    if (owner ~ /^Test/) testsOf[dir] = testsOf[dir] " " owner
  }
  $0 ~ mark { hasMark[dir, owner] = 1 }
  $0 ~ also { hasAlso[dir, owner] = 1 }
  users {
    code = $0
    gsub(/"([^"\\]|\\.)*"|\/\/.*|\.[A-Za-z0-9_]+/, " ", code) # strings, comments and selectors
    for (n = split(code, words, /[^A-Za-z0-9_]+/); n > 0; n--)
      if (!seen[dir, words[n], owner]++) namedBy[dir, words[n]] = namedBy[dir, words[n]] " " owner
  }
  /^}/ || /^func .*}$/ { owner = "*" }
  END {
    spreadAll(hasMark, byMark)
    spreadAll(hasAlso, byAlso)
    for (i = 1; i <= count; i++) {
      dir = dirs[i]; chosen = ""
      n = split(testsOf[dir], all, " ")
      for (j = 1; j <= n; j++)
        if (selects(byMark, dir, all[j]) && selects(byAlso, dir, all[j])) chosen = chosen "|" all[j]
      if (chosen != "") { tests = tests chosen; list = list " " dir }
    }
    if (list == "") { print "marked-tests: no test has this mark" >"/dev/stderr"; exit 1 }
    print "-run", "^(" substr(tests, 2) ")$" list
  }
' "${files[@]}"
