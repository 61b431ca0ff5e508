#!/bin/bash
# dist.sh OUT [OS/ARCH...] builds an archive and an SBOM for each target; a Debian package, an RPM and
# a container image for each Linux target; the Helm chart; the manual as a static site; and SHA256SUMS
# for everything in OUT. It needs Go, GNU tar and sha256sum. Only the site needs mdBook, and is left
# out without it, unless the commit has a release's tag. The program is compiled by the toolchain that
# go.mod names, or by $HOPWIRE_TOOLCHAIN (such as "local").
set -euo pipefail
umask 022
export LC_ALL=C # the order of file names must not depend on the user's language
mkdir -p "${1:?usage: dist.sh OUT [OS/ARCH...]}"
out=$(cd "$1" && pwd)
shift
targets="linux/amd64 linux/arm64 linux/arm darwin/amd64 darwin/arm64 windows/amd64 windows/arm64"
# shellcheck disable=SC2086 # one argument for each target
[ $# -gt 0 ] || set -- $targets
cd "$(dirname "$0")/.."
root=$PWD

for target; do
  if [[ " $targets " != *" $target "* || $target == *" "* ]]; then
    echo "dist: unknown target $target; the targets are $targets" >&2
    exit 2
  fi
done

version=$(sed -n 's/^const Version = "\(.*\)"$/\1/p' internal/server/setup.go)
tags=$(git tag --points-at HEAD --list 'v[0-9]*' '[0-9]*' 2>/dev/null || true)
for tag in $tags; do
  if [ "$tag" != "v$version" ]; then
    echo "dist: this commit has the tag $tag, but its version is $version;" \
      "tag it v$version, or change Version in internal/server/setup.go" >&2
    exit 2
  elif [ -n "$(git status --porcelain)" ]; then
    echo "dist: the files differ from the tag $tag; commit or remove what git status lists" >&2
    exit 2
  fi
done

toolchain=${HOPWIRE_TOOLCHAIN:-$(sed -n 's/^toolchain //p' go.mod)}
pgo=${HOPWIRE_PGO:-cmd/hopwire/release.pgo} # the profile that guides the compiler, or "off"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
export CGO_ENABLED=0
# Files get the commit's time, so that two builds of one commit are identical.
export SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct 2>/dev/null || date +%s)}

ldflags="-s -X hopwire/internal/cli.releaseCommit=$(git rev-parse HEAD 2>/dev/null || true)"

# build OS ARCH FILE
build() {
  GOTOOLCHAIN=$toolchain GOOS=$1 GOARCH=$2 GOARM=7 \
    go build -trimpath -pgo="$pgo" -ldflags="$ldflags" -o "$3" ./cmd/hopwire
}

# archive DIR FILE packs the content of DIR.
archive() {
  find "$1" -exec touch -d "@$SOURCE_DATE_EPOCH" {} +
  case $2 in
    *.zip) go -C tools/zip run -trimpath . "$1" >"$2" ;;
    *) (cd "$1" && tar --sort=name --owner=0 --group=0 --numeric-owner -c -- *) | gzip -n >"$2" ;;
  esac
}

# The site is first, so that a broken link stops the build before the long compilations.
if scripts/site.sh "$work/site/hopwire-manual-$version"; then
  archive "$work/site" "$out/hopwire-manual-$version.tar.gz"
else
  code=$? # 3 means that mdBook is missing
  [ $code = 3 ] && [ -z "$tags" ] || exit $code
  echo "dist: the manual's site is left out; the archives and packages contain the manual as Markdown"
fi

# The files that are the same for all targets. The program itself generates some of them.
host=$work/host-hopwire
common=$work/common
host_os=$(go env GOHOSTOS)
host_arch=$(go env GOHOSTARCH)
build "$host_os" "$host_arch" "$host"
"$host" init "$common" >/dev/null
# A service opens only what its operator has chosen: other brokers may need the ports of STOMP, MQTT
# and AMQP, and a console without a login would let every local user manage it.
sed -i -E -e 's/<transportConnector name="(stomp|mqtt|amqp)".*>/<!-- & -->/' \
  -e '/^  <!-- The console/,/^  <\/bean>/d' "$common/conf/activemq.xml"
mkdir "$common/completions" "$common/systemd"
"$host" completion bash >"$common/completions/hopwire.bash"
"$host" completion zsh >"$common/completions/_hopwire"
"$host" completion fish >"$common/completions/hopwire.fish"
cp packaging/hopwire.service "$common/systemd"
# Only tracked files, because an example that was tried may have left private keys.
texts=(LICENSE ./*.md docs examples monitoring packaging/helm)
if [ -e .git ]; then git ls-files -z "${texts[@]}"; else find "${texts[@]}" -type f -print0; fi |
  xargs -0 cp --parents -t "$common"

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
  # Go does not link a program again if it finds it up to date.
  [ "$target" != "$host_os/$host_arch" ] || cp "$host" "$dir/$program"
  build "$os" "$arch" "$dir/$program"
  GOTOOLCHAIN=$toolchain GOOS=$os GOARCH=$arch scripts/licenses.sh >"$dir/THIRD-PARTY-LICENSES"
  go -C tools/sbom run -trimpath . -version "$version" -npm "$root/console/package-lock.json" \
    "$dir/$program" >"$out/$name.cdx.json"
  archive "$work/$os-$arch" "$out/$name.$format"
  if [ "$os" = linux ]; then
    nfpm=$(go -C tools/nfpm tool -n nfpm) # built on first use, then cached by Go
    cp -R packaging/debian packaging/rpm "$dir/.."
    for packager in deb rpm; do # nfpm translates Go's architecture, and names the file
      (cd "$dir" && VERSION=$version ARCH=${arch/%arm/arm7} "$nfpm" package --packager $packager \
        --config "$root/packaging/nfpm.yaml" --target "$out" >/dev/null)
    done
    packaging/image/root.sh "$work/image-$arch" "$dir/hopwire" "$dir/THIRD-PARTY-LICENSES"
    go -C tools/image run -trimpath . -dockerfile "$root/Dockerfile" -root "$work/image-$arch" \
      -arch "$arch" -tag "hopwire:$version" -out "$out/$name.image.tar"
  fi
done

cp -R packaging/helm "$work"
archive "$work/helm" "$out/hopwire-chart-$version.tgz"

cd "$out"
shopt -s nullglob
sha256sum hopwire-*.tar.gz hopwire-*.zip hopwire_*.deb hopwire-*.rpm hopwire-*.image.tar hopwire-*.tgz \
  hopwire-*.cdx.json >SHA256SUMS
echo "dist: wrote $(wc -l <SHA256SUMS) files and SHA256SUMS to $out"
