#!/bin/bash
# vuln.sh fails if the program calls a known vulnerability, in a module or in the standard library of
# the toolchain that go.mod names: raise that version. It uses the database that deps.sh made, or the
# one at the URL in $VULNDB.
set -euo pipefail
cd "$(dirname "$0")/.."
cache=${HOPWIRE_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/hopwire}

# scan LEVEL fails if it finds a vulnerability at that level.
scan() {
  GOTOOLCHAIN=$(sed -n 's/^toolchain //p' go.mod) \
    "$cache/bin/govulncheck" -db "${VULNDB:-file://$cache/vulndb}" -scan "$1" ./...
}

# The call graph takes minutes, and is needed only if an imported package has a vulnerability.
scan package || scan symbol
