#!/bin/bash
# deps.sh installs what lint and tests need and the Go toolchain cannot fetch by itself: Debian's
# ActiveMQ 5.17 with a JDK, ActiveMQ 6.3, the Jakarta generation of the JMS client, the JMS
# conformance tests, clients of STOMP, MQTT and AMQP, mosquitto, golangci-lint, govulncheck with its
# database, benchstat, strace, ip, OpenLDAP, PostgreSQL, PgBouncer, MariaDB, Keycloak, Helm, promtool,
# OpenSSH, sudo, Chromium and the console's npm packages. Java, Maven and Node.js must be installed.
# Run as root on Debian; a second run finds everything there and takes a second. The npm packages go to
# console/node_modules, and whatever else is not a Debian package to $HOPWIRE_CACHE (default
# ~/.cache/hopwire).
#
# "deps.sh bench" installs the peers of `make bench-peers` instead, which no test needs: ActiveMQ Artemis,
# the NATS server and, if micromamba is installed, RabbitMQ. "deps.sh site" installs only mdBook, and
# needs no root.
set -euo pipefail
cd "$(dirname "$0")/.."
cache=${HOPWIRE_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/hopwire}
bin=$cache/bin
mkdir -p "$bin"

# With the flags of the Makefile, the tools share its build of the standard library, and leave out
# DWARF, which takes an eighth of the compiler's time.
build_flags=(env CGO_ENABLED=0 GOGC=400 "GOFLAGS=$(go env GOFLAGS) -trimpath -gcflags=all=-dwarf=false -ldflags=-w")
[ -z "${CI:-}" ] || build_flags+=(GOGC=off GOMEMLIMIT=2GiB) # as toolgc in the Makefile

say() { echo "deps: $*"; }

# stamp FILES...: one word that changes when any of the files or the Go version does.
stamp() { { go env GOVERSION; cat "$@"; } | sha256sum | cut -c1-32; }

# current FOLDER WORD: whether FOLDER was filled under this stamp.
current() { [ -f "$1/.stamp" ] && [ "$(cat "$1/.stamp")" = "$2" ]; }

# require NAME VERSION COMMAND...: ends the script unless COMMAND prints that version or a later one.
require() {
  local found
  found=$("${@:3}" 2>/dev/null | grep -oE '[0-9]+(\.[0-9]+)*' | sed -n 1p) || true
  printf '%s\n' "$2" "${found:-0}" | sort -CV && return
  say "the tests need $1 $2 or later, and the PATH has ${found:-none}; install it first" >&2
  exit 1
}

apt_install() {
  if [ "$(id -u)" != 0 ]; then
    say "missing packages: $*; run as root, or: apt-get install $*" >&2
    exit 1
  fi
  say "apt-get install $*"
  local log=$cache/apt.log
  { apt-get update -q && DEBIAN_FRONTEND=noninteractive \
      apt-get install -q -y --no-install-recommends "$@"; } >"$log" 2>&1 </dev/null ||
    { tail -20 "$log" >&2; exit 1; }
}

# packages installs whichever of Debian's packages are missing, in one call.
packages() {
  local need=() services=() service
  [ -f /usr/share/activemq/bin/activemq.jar ] || need+=(activemq)
  [ -x /usr/lib/jvm/default-java/bin/javac ] || need+=(default-jdk-headless) # for that ActiveMQ
  command -v strace >/dev/null || need+=(strace)
  command -v ip >/dev/null || need+=(iproute2)
  [ -x /usr/sbin/mkfs.ext4 ] || need+=(e2fsprogs)
  command -v rpm >/dev/null || need+=(rpm)
  command -v openssl >/dev/null || need+=(openssl)
  command -v "${CHROMIUM:-chromium}" >/dev/null || need+=(chromium fonts-dejavu-core)
  command -v "${CHROMIUM:-chromium-headless-shell}" >/dev/null || need+=(chromium-headless-shell)
  /usr/bin/python3 -c 'import stomp' 2>/dev/null || need+=(python3-stomp)
  /usr/bin/python3 -c 'import paho.mqtt' 2>/dev/null || need+=(python3-paho-mqtt)
  /usr/bin/python3 -c 'import proton' 2>/dev/null || need+=(python3-qpid-proton)
  command -v mosquitto_pub >/dev/null || need+=(mosquitto-clients)
  [ -x /usr/sbin/dnsmasq ] || need+=(dnsmasq-base)
  command -v sudo >/dev/null || need+=(sudo)
  [ -x /usr/sbin/sshd ] || services+=(ssh) # openssh-server and its client
  [ -x /usr/sbin/slapd ] || services+=(slapd)
  [ -x /usr/sbin/haproxy ] || services+=(haproxy)
  [ -x /usr/sbin/mosquitto ] || services+=(mosquitto)
  [ -x /usr/sbin/pgbouncer ] || services+=(pgbouncer)
  [ -x /usr/sbin/mariadbd ] || services+=(mariadb-server)
  compgen -G '/usr/lib/postgresql/*/bin/initdb' >/dev/null || services+=(postgresql)
  need+=("${services[@]}")
  [ ${#need[@]} -gt 0 ] || return 0
  if [ ! -x /usr/sbin/slapd ] && [ "$(id -u)" = 0 ]; then
    echo 'slapd slapd/no_configuration boolean true' | debconf-set-selections
  fi
  apt_install "${need[@]}"
  # The tests run their own servers. A container may have no init system.
  for service in "${services[@]%-server}"; do
    { service "$service" stop; update-rc.d "$service" disable; } >/dev/null 2>&1 || true
  done
}

# jars NAME WHAT [FOLDER]: the jars that FOLDER/NAME/pom.xml names, to the cache. FOLDER is test/jars by default.
jars() {
  local to=$cache/$1 pom=${3:-test/jars}/$1/pom.xml want
  want=$(stamp "$pom")
  current "$to" "$want" && return
  say "$2 to $to"
  rm -rf "$to" "$to.jsa" # the tests' archive of the classes
  mvn -q -B -Dstyle.color=never -f "$pom" dependency:copy-dependencies -DoutputDirectory="$to" </dev/null
  echo "$want" >"$to/.stamp"
}

tools() {
  local want
  want=$(stamp tools/go.mod tools/go.sum)
  current "$bin" "$want" && return
  say "golangci-lint, govulncheck, benchstat to $bin (about two minutes)"
  (cd tools && GOBIN=$bin "${build_flags[@]}" go install tool)
  echo "$want" >"$bin/.stamp"
}

# The vulnerability database is a Go module too; its reports become the index that govulncheck reads.
vulndb() {
  local to=$cache/vulndb want dir
  want=$(stamp tools/vulndb/go.mod)
  current "$to" "$want" && return
  say "the vulnerability database to $to"
  rm -rf "$to"
  (
    cd tools/vulndb
    go mod download golang.org/x/vulndb
    dir=$(go list -m -f '{{.Dir}}' golang.org/x/vulndb)
    "${build_flags[@]}" go run golang.org/x/vulndb/cmd/indexdb -vulns "$dir/data/osv" -out "$to"
  )
  echo "$want" >"$to/.stamp"
}

console() {
  local to=console/node_modules want
  want=$(stamp console/package-lock.json)
  current "$to" "$want" && return
  say "the console's npm packages to $to"
  npm --prefix console ci --engine-strict --loglevel error </dev/null
  echo "$want" >"$to/.stamp"
}

# Debian has no Helm. Building it takes minutes, so conda-forge's is preferred.
helm() {
  { type -P helm >/dev/null || [ -x "$cache/helm/bin/helm" ]; } && return
  say "Helm to $cache/helm"
  if command -v micromamba >/dev/null; then
    micromamba create -q -y -p "$cache/helm" -c conda-forge --override-channels kubernetes-helm </dev/null
  else
    GOBIN=$cache/helm/bin go install helm.sh/helm/v4/cmd/helm@v4.3.3
  fi
}

# Debian has no mdBook, which builds the manual's site.
mdbook() {
  local to=$cache/mdbook version=0.5.2
  current "$to" $version && return
  if ! command -v micromamba >/dev/null; then
    say "mdBook is left out, because micromamba is not installed; make site needs it"
    return
  fi
  say "mdBook to $to"
  rm -rf "$to"
  micromamba create -q -y -p "$to" -c conda-forge --override-channels mdbook=$version </dev/null
  echo $version >"$to/.stamp"
}

# Debian has no kube-apiserver, and building it takes too long.
kubernetes() {
  local to=$cache/kubernetes packages=(kubernetes-server=1.34.3 etcd=3.4.16)
  current "$to" "${packages[*]}" && return
  if ! command -v micromamba >/dev/null; then
    if [ "${CI:-}" = true ]; then
      say "CI needs kube-apiserver, which comes from conda-forge; install micromamba" >&2
      exit 1
    fi
    say "kube-apiserver is left out, because micromamba is not installed"
    return
  fi
  say "kube-apiserver and etcd to $to"
  rm -rf "$to"
  micromamba create -q -y -p "$to" -c conda-forge --override-channels "${packages[@]}" </dev/null
  echo "${packages[*]}" >"$to/.stamp"
}

# Debian's package would also start a Prometheus server, so only the tool is taken from it. Later
# releases have it in a package of its own.
promtool() {
  local to=$cache/promtool package=prometheus
  { type -P promtool >/dev/null || [ -x "$to/promtool" ]; } && return
  say "promtool to $to"
  rm -rf "$to"
  mkdir -p "$to"
  apt-get update -q >"$cache/apt.log" 2>&1 </dev/null || true # only root can
  if apt-cache show promtool 2>/dev/null | grep '^Filename' >/dev/null; then package=promtool; fi
  (cd "$to" && apt-get download -q "$package" >/dev/null </dev/null)
  dpkg-deb --fsys-tarfile "$to"/*.deb | tar -x -C "$to" --strip-components 3 ./usr/bin/promtool
  rm "$to"/*.deb
}

# The build spares each start of Keycloak half a minute.
keycloak() {
  local to=$cache/keycloak
  jars keycloak "Keycloak"
  [ ! -f "$to/.built" ] || return 0
  tar -xzf "$to"/keycloak-quarkus-dist-*.tar.gz -C "$to" --strip-components 1
  "$to/bin/kc.sh" build --db=dev-mem >"$to/build.log" 2>&1 </dev/null || { tail -20 "$to/build.log" >&2; exit 1; }
  touch "$to/.built"
}

# Artemis uses libaio for its journal if it finds the library.
artemis() {
  local to=$cache/artemis
  if ! /sbin/ldconfig -p | grep 'libaio\.so' >/dev/null; then
    apt_install libaio-dev # the name of the library's own package differs between releases
  fi
  jars artemis "ActiveMQ Artemis"
  [ -x "$to/bin/artemis" ] || tar -xzf "$to"/apache-artemis-*-bin.tar.gz -C "$to" --strip-components 1
}

nats() {
  local to=$cache/nats version=v2.15.3
  current "$to" $version && return
  say "the NATS server to $to"
  GOBIN=$to/bin go install github.com/nats-io/nats-server/v2@$version
  echo $version >"$to/.stamp"
}

# Debian's RabbitMQ is older, and its package starts a service.
rabbitmq() {
  local to=$cache/rabbitmq version=4.2.5
  current "$to" $version && return
  if ! command -v micromamba >/dev/null; then
    say "RabbitMQ is left out, because micromamba is not installed"
    return
  fi
  say "RabbitMQ to $to"
  rm -rf "$to"
  micromamba create -q -y -p "$to" -c conda-forge --override-channels rabbitmq-server=$version </dev/null
  echo $version >"$to/.stamp"
}

if [ "${1:-}" = site ]; then
  mdbook
  exit
fi

require Java 25 javac --version
require Maven 3.10 mvn -B --version
require Node.js 26 node --version

if [ "${1:-}" = bench ]; then
  packages
  artemis
  nats
  rabbitmq
  say "ready"
  exit
fi

from_debian_and_maven() {
  packages
  helm
  kubernetes
  mdbook
  promtool
  console
  jars jms6 "the Jakarta JMS client"
  jars activemq6 "ActiveMQ 6.3"
  jars jdbc "the JDBC drivers"
  jars joram "the JMS conformance tests"
  jars qpid "Qpid JMS"
  jars spring "Spring JMS"
  jars spring-boot "Spring Boot" examples
  jars frameworks "Camel and Atomikos"
  jars jolokia "Jolokia's agent and client"
  jars jmx-agents "the JMX agents of Datadog, Prometheus and OpenTelemetry"
  keycloak
}

# These are built when they are needed, by scripts/dist.sh and make api.
modules() {
  for tool in nfpm image sbom apicheck actionlint; do go -C "tools/$tool" mod download; done
}

# The downloads run while the linters compile.
jobs=()
for job in from_debian_and_maven tools vulndb modules; do
  "$job" &
  jobs+=($!)
done
status=0
for job in "${jobs[@]}"; do wait "$job" || status=$?; done
[ $status = 0 ] || exit $status
say "ready"
