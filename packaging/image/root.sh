#!/bin/bash
# root.sh DIR BINARY LICENSES creates the file system of the container image in DIR. The Dockerfile
# and scripts/dist.sh both use it.
set -euo pipefail
umask 022
root=${1:?usage: root.sh DIR BINARY LICENSES}
home=$root/opt/apache-activemq

install -D -m 755 "$2" "$root/usr/local/bin/hopwire"
install -D -m 644 "$3" "$root/usr/share/doc/hopwire/THIRD-PARTY-LICENSES"
install -m 644 "$(dirname "$0")/../../LICENSE" "$root/usr/share/doc/hopwire/LICENSE"

mkdir -p "$root/etc" "$home/conf"
printf '%s\n' 'root:x:0:0::/:' 'activemq:x:999:999::/opt/apache-activemq:' >"$root/etc/passwd"
printf '%s\n' 'root:x:0:' 'activemq:x:999:' >"$root/etc/group"

# The broker that runs without a mounted file. hopwire backup and restore find its store by this copy.
install -m 644 "$(dirname "$0")/../../internal/cli/container/activemq.xml" "$home/conf/default.xml"

# Most activemq.xml files read this one. ActiveMQ's has passwords that everybody knows.
echo '# ACTIVEMQ_CONNECTION_USER and _PASSWORD set activemq.username and activemq.password.' \
  >"$home/conf/credentials.properties"

# Any uid may write here. A new volume gets the mode of the directory that it is mounted on.
mkdir -m 777 "$home/data" "$home/data/kahadb"
mkdir -m 1777 "$root/tmp"
