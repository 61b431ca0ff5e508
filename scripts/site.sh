#!/bin/bash
# site.sh OUT [REPOSITORY] builds the manual as a static site in OUT, and fails for a broken link. It
# needs Go, and mdBook 0.5 on the PATH or from scripts/deps.sh. Without mdBook, its exit code is 3.
set -euo pipefail
root=$(cd "$(dirname "$0")/.." && pwd)
mkdir -p "${1:?usage: site.sh OUT [REPOSITORY]}"
out=$(cd "$1" && pwd)
repository=$(cd "${2:-$root}" && pwd)
cache=${HOPWIRE_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/hopwire}
mdbook=$(PATH=$cache/mdbook/bin:$PATH command -v mdbook) || {
  echo "site: mdBook is missing; run scripts/deps.sh site, or: cargo install mdbook" >&2
  exit 3
}
go -C "$root/tools/site" run -trimpath . "$mdbook" "$repository" "$out"
