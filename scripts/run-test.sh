#!/bin/bash
# run-test.sh BINARY ARG... runs a test binary for `go test -exec`. The Makefile raises GOGC for the
# compiler and the linker, and tests that measure memory must not inherit it. If $HOPWIRE_TIMES names a
# file, the package's CPU and elapsed seconds are appended to it.
unset GOGC
[ -n "${HOPWIRE_TIMES:-}" ] || exec "$@"
TIMEFORMAT="%1U %1S %1R ${HOPWIRE_STEP:-test} ${PWD#"$(cd "$(dirname "$0")/.." && pwd)"/}"
{ time "$@" 2>&3 3>&-; } 3>&2 2>>"$HOPWIRE_TIMES"
