#!/bin/bash
# searches.sh plays new seeds in each test that has a generator, which is each test that uses
# need.Seeds. It goes on after a failure, and ends with the commands that repeat the failed tests.
#
#   FIRST    The first seed. By default the version determines it, so that each release plays other
#            seeds: version 1.2.3 begins at 10,203,000,001.
#   PERCENT  Scales the number of seeds. The default of 100 takes about an hour on two slow cores.
set -euo pipefail
cd "$(dirname "$0")/.."

# seeds DIR prints the number of seeds for a package. Its costly tests play a share of them.
seeds() {
  case $1 in
    ./internal/sim) echo 30000 ;;
    ./internal/sim/compare) echo 10000 ;;
    ./internal/server | ./test/routing) echo 4000 ;;
    *) echo 2000 ;;
  esac
}

# play DIR TEST RANGE runs one test. The simulation is fastest with one thread for each process.
play() {
  local log=$work/${1//\//_}-$2.log status=ok TIMEFORMAT=%1U
  local repeat="HOPWIRE_SEEDS=$3 go test -count 1 -timeout 0 $1 -run '^$2\$'"
  cd "$1"
  {
    time HOPWIRE_SEEDS=$3 GOMAXPROCS=1 GODEBUG=asyncpreemptoff=1 GOGC=800 \
      "$work/$1/test" -test.run "^$2\$" >"$log" 2>&1 </dev/null || status=FAIL
  } 2>"$log.time"
  printf '%-4s %7ss  %s %s\n' $status "$(cat "$log.time")" "$1" "$2"
  if [ $status = FAIL ]; then
    cat "$log"
    echo "$repeat" >>"$work/failed"
  fi
}

version=$(sed -n 's/^const Version = "\([0-9.]*\).*/\1/p' internal/server/setup.go)
IFS=. read -r major minor patch <<<"$version"
first=${FIRST:-$(((major * 10000 + minor * 100 + patch) * 1000000 + 1))}
percent=${PERCENT:-100}
if [[ ! "$first $percent" =~ ^[1-9][0-9]*\ [1-9][0-9]*$ ]]; then
  echo "searches: FIRST and PERCENT must be whole numbers above 0" >&2
  exit 2
fi

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mark='need[.]Seeds'
for dir in $(grep -rl --include='*_test.go' "$mark" ./internal ./test | xargs dirname | sort -u); do
  range=$first-$((first + $(seeds "$dir") * percent / 100 - 1))
  echo "searches: $dir plays the seeds $range"
  go test -c -o "$work/$dir/test" "$dir"
  scripts/marked-tests.sh -users "$mark" "$dir" | grep -oE '\bTest\w+' |
    sed "s|.*|$dir & $range|" >>"$work/jobs"
done

export work
export -f play
xargs -L 1 -P "$(getconf _NPROCESSORS_ONLN)" bash -c 'play "$@"' play <"$work/jobs"
if [ -e "$work/failed" ]; then
  echo "searches: FAILED. The output above names the seeds, and these commands repeat the tests:"
  cat "$work/failed"
  exit 1
fi
echo "searches: all $(wc -l <"$work/jobs") tests passed"
