#!/bin/sh
# make-keys.sh [NAME...] makes a certificate authority in keys/ beside this script, unless there is
# one, and for each name a file with a key and the certificate "CN=NAME, O=Example". Run it again to
# renew them. $HOSTS lists the names and addresses under which peers reach these brokers.
set -eu
[ $# -gt 0 ] || set -- hub shop
hosts=${HOSTS:-DNS:localhost,IP:127.0.0.1}
umask 077
mkdir -p "$(dirname "$0")/keys"
cd "$(dirname "$0")/keys"

new_key() { openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out "$1"; }

if [ ! -f ca.pem ]; then
  new_key ca.key
  openssl req -x509 -key ca.key -days 3650 -subj "/O=Example/CN=Example CA" -out ca.pem
fi
for name; do
  new_key "$name.key"
  # A broker is both a server and, in its bridges, a client.
  printf 'subjectAltName=%s\nextendedKeyUsage=serverAuth,clientAuth\n' "$hosts" >"$name.ext"
  openssl req -new -key "$name.key" -subj "/O=Example/CN=$name" -out "$name.csr"
  openssl x509 -req -in "$name.csr" -CA ca.pem -CAkey ca.key -CAcreateserial -days 365 \
    -extfile "$name.ext" -out "$name.crt"
  cat "$name.key" "$name.crt" >"$name.new"
  mv "$name.new" "$name.pem"
  rm "$name.key" "$name.ext" "$name.csr" "$name.crt"
done
