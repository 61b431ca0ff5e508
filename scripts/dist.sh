#!/bin/bash
# dist.sh OUT [OS/ARCH...] builds an archive for each target, a Debian package and a container
# image for each Linux target, the Helm chart, and SHA256SUMS for everything in OUT. It needs Go, GNU
# tar and sha256sum.
set -euo pipefail
umask 022
mkdir -p "${1:?usage: dist.sh OUT [OS/ARCH...]}"
out=$(cd "$1" && pwd)
shift
targets="linux/amd64 linux/arm64 linux/arm darwin/amd64 darwin/arm64 windows/amd64 windows/arm64"
[ $# -gt 0 ] || set -- $targets
cd "$(dirname "$0")/.."
root=$PWD

for target; do
  if [[ " $targets " != *" $target "* || $target == *" "* ]]; then
    echo "dist: unknown target $target; the targets are $targets" >&2
    exit 2
  fi
done

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
export CGO_ENABLED=0
# Files get the commit's time, so that two builds of one commit are identical.
export SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct 2>/dev/null || date +%s)}

ldflags="-s -X hopwire/internal/cli.releaseCommit=$(git rev-parse HEAD 2>/dev/null || true)"

# build OS ARCH FILE
build() { GOOS=$1 GOARCH=$2 GOARM=7 go build -trimpath -ldflags="$ldflags" -o "$3" ./cmd/hopwire; }

# archive DIR FILE packs the content of DIR.
archive() {
  find "$1" -exec touch -d "@$SOURCE_DATE_EPOCH" {} +
  case $2 in
    *.zip) go -C tools/zip run -trimpath . "$1" >"$2" ;;
    *) (cd "$1" && tar --sort=name --owner=0 --group=0 --numeric-owner -c -- *) | gzip -n >"$2" ;;
  esac
}

# The files that are the same for all targets. The program itself generates some of them.
host=$work/host-hopwire
common=$work/common
build "$(go env GOHOSTOS)" "$(go env GOHOSTARCH)" "$host"
version=$("$host" version | cut -d' ' -f2)
"$host" init "$common" >/dev/null
mkdir "$common/completions" "$common/systemd"
"$host" completion bash >"$common/completions/hopwire.bash"
"$host" completion zsh >"$common/completions/_hopwire"
"$host" completion fish >"$common/completions/hopwire.fish"
cp packaging/hopwire.service "$common/systemd"
cp -R LICENSE ./*.md docs examples "$common"

for target; do
  os=${target%/*} arch=${target#*/}
  name=hopwire-$version-$os-$arch
  echo "dist: $name"
  dir=$work/$os-$arch/$name program=hopwire format=tar.gz
  mkdir -p "$dir"
  cp -R "$common/." "$dir"
  if [ "$os" = windows ]; then
    program=hopwire.exe format=zip
    rm -r "$dir/systemd" "$dir/completions"
  fi
  build "$os" "$arch" "$dir/$program"
  GOOS=$os GOARCH=$arch scripts/licenses.sh >"$dir/THIRD-PARTY-LICENSES"
  archive "$work/$os-$arch" "$out/$name.$format"
  if [ "$os" = linux ]; then
    [ "$arch" = arm ] && deb_arch=armhf || deb_arch=$arch
    nfpm=$(go -C tools/nfpm tool -n nfpm) # built on first use, then cached by Go
    cp -R packaging/debian "$dir/.."
    (cd "$dir" && VERSION=$version DEB_ARCH=$deb_arch "$nfpm" package --packager deb \
      --config "$root/packaging/nfpm.yaml" --target "$out/hopwire_${version}_$deb_arch.deb" >/dev/null)
    packaging/image/root.sh "$work/image-$arch" "$dir/hopwire" "$dir/THIRD-PARTY-LICENSES"
    go -C tools/image run -trimpath . -dockerfile "$root/Dockerfile" -root "$work/image-$arch" \
      -arch "$arch" -tag "hopwire:$version" -out "$out/$name.image.tar"
  fi
done

cp -R packaging/helm "$work"
archive "$work/helm" "$out/hopwire-chart-$version.tgz"

cd "$out"
shopt -s nullglob
sha256sum hopwire-*.tar.gz hopwire-*.zip hopwire_*.deb hopwire-*.image.tar hopwire-*.tgz >SHA256SUMS
echo "dist: wrote $(wc -l <SHA256SUMS) files and SHA256SUMS to $out"
