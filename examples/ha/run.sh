#!/usr/bin/env bash
# Starts a master and a slave on PostgreSQL, kills the master while a client sends, and shows that
# no message is lost. Everything is stopped and deleted at the end.
#
# Without DATABASE_URL it starts a PostgreSQL server of its own, whose programs must be installed.
# With DATABASE_URL (jdbc:postgresql://HOST/DATABASE), DATABASE_USER and DATABASE_PASSWORD it uses
# that database, and leaves the tables example_hopwire_* there.
# HOPWIRE names the program. PORT_A, PORT_B and PORT_DATABASE change the ports.
set -euo pipefail

here=$(cd "$(dirname "$0")" && pwd)
port_a=${PORT_A:-61616} port_b=${PORT_B:-61617} port_database=${PORT_DATABASE:-15432}
url="failover:(tcp://127.0.0.1:$port_a,tcp://127.0.0.1:$port_b)?maxReconnectDelay=200&timeout=60000&nested.soTimeout=91000"
messages=200

fail() { echo "$0: $*" >&2; exit 1; }

find_hopwire() {
  for hopwire in ${HOPWIRE:+"$HOPWIRE"} "$here/../../bin/hopwire" "$here/../../hopwire" hopwire; do
    command -v "$hopwire" >/dev/null && return
  done
  fail "hopwire is not found: run make build, or set HOPWIRE to the program"
}

# await PID LOG TEXT: waits until a process has logged a text.
await() {
  local deadline=$((SECONDS + 120))
  until grep -qs "$3" "$2"; do
    kill -0 "$1" 2>/dev/null && [ $SECONDS -lt $deadline ] || { cat "$2" >&2; fail "it never logged: $3"; }
    sleep 0.1
  done
}

start_database() {
  local initdb as=()
  initdb=$(command -v initdb || printf '%s\n' /usr/lib/postgresql/*/bin/initdb | sort -V | tail -1)
  [ -x "$initdb" ] || fail "PostgreSQL is not installed: install it, or set DATABASE_URL"
  # PostgreSQL refuses to run as root.
  [ "$(id -u)" != 0 ] || as=(unshare --user --map-user=65534 --map-group=65534)
  export DATABASE_URL=jdbc:postgresql://127.0.0.1:$port_database/postgres DATABASE_USER=hopwire
  DATABASE_PASSWORD=$(od -An -N16 -tx1 /dev/urandom | tr -d ' \n')
  export DATABASE_PASSWORD
  echo "$DATABASE_PASSWORD" >"$work/password"
  ${as[@]+"${as[@]}"} "$initdb" -D "$work/database" -U hopwire --pwfile "$work/password" \
    -A scram-sha-256 --locale C --no-sync >/dev/null
  ${as[@]+"${as[@]}"} "$(dirname "$initdb")/postgres" -D "$work/database" -h 127.0.0.1 \
    -p "$port_database" -k '' 2>"$work/database.log" &
  database=$!
  await $database "$work/database.log" 'ready to accept connections'
  echo "PostgreSQL listens on port $port_database."
}

# start_broker NAME PORT TEXT: starts a broker, and waits until it has logged a text.
start_broker() {
  "$hopwire" start -D "port=$2" -D "data=$work/$1" "$here/broker.xml" >"$work/$1.log" 2>&1 &
  started+=($!)
  await $! "$work/$1.log" "$3"
}

finish() {
  for pid in ${started[@]+"${started[@]}"} $database; do
    kill "$pid" 2>/dev/null && wait "$pid" || true
  done
  rm -rf "$work"
}

find_hopwire
work=$(mktemp -d) started=() database=
trap finish EXIT
[ -n "${DATABASE_URL:-}" ] || start_database

start_broker a "$port_a" 'msg=ready'
echo "Broker a is the master, on port $port_a."
start_broker b "$port_b" 'waiting as slave'
echo "Broker b waits as its slave."

queue=EXAMPLE.$$
echo "A client sends $messages messages to $url"
"$hopwire" producer --brokerUrl "$url" --messageCount $messages --sleep 10 "$queue" &
producer=$!
started+=($producer)
sleep 1

echo "kill -9 of broker a."
{ kill -9 "${started[0]}" && wait "${started[0]}"; } 2>/dev/null || true
await "${started[1]}" "$work/b.log" 'took over'
echo "Broker b has taken over, on port $port_b."
wait $producer
started=("${started[1]}")

count=$("$hopwire" browse --brokerUrl "$url" --count "$queue")
echo "$count"
[[ $count == *": $messages messages" ]] || fail "the queue should have $messages messages"
echo "No message was lost or duplicated."
