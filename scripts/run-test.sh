#!/bin/bash
# run-test.sh BINARY ARG... runs a test binary for `go test -exec`, and appends the package's CPU and
# elapsed seconds to the file $HOPWIRE_TIMES.
TIMEFORMAT="%1U %1S %1R ${HOPWIRE_STEP:-test} ${PWD#"$(cd "$(dirname "$0")/.." && pwd)"/}"
{ time "$@" 2>&3 3>&-; } 3>&2 2>>"$HOPWIRE_TIMES"
