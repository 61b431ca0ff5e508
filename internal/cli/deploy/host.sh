# The functions that hopwire deploy calls on a host, as root.
set -eu
umask 077
cd /
conf=/etc/hopwire
# New files wait here, on the same file system, so that each arrives by a rename.
deploy_stage=$conf/.deploy
# It has the id of a broker's process that needs a restart. Any restart settles that.
due=/run/hopwire-deploy.restart

# report KEY: prints its input as one line, apart from whatever a login script prints.
report() { printf '\nhopwire-deploy %s %s\n' "$1" "$(base64 | tr -d '\n')"; }

fail() {
  echo "$*" >&2
  exit 1
}

main_pid() { systemctl show --property MainPID hopwire | cut -d= -f2; }

status() { HOPWIRE_RUNTIME_DIR=/run/hopwire hopwire status --json --pid "$1" 2>/dev/null; }

is_restart_due() { [ -f $due ] && [ "$(cat $due)" = "$(main_pid)" ]; }

# lock waits for what an interrupted run has left running.
lock() {
  exec 9>/run/hopwire-deploy.lock
  flock 9
}

report_broker() {
  pid=$(main_pid)
  [ -n "$pid" ] || fail "systemd does not answer"
  printf %s "$pid" | report pid
  if [ "$pid" != 0 ]; then
    status "$pid" | report status
    if grep -qsz '^--http$\|^--http=\|^HOPWIRE_HTTP=' "/proc/$pid/cmdline" "/proc/$pid/environ"; then
      echo | report own-http
    fi
  fi
  # The ports in the state LISTEN, in hexadecimal.
  cat /proc/net/tcp* | sed -n 's/^ *[0-9]*: [0-9A-F]*:\([0-9A-F]*\) [^ ]* 0A .*/\1/p' | report ports
}

report_service() {
  if [ -d $conf ] && command -v hopwire >/dev/null; then echo | report installed; fi
  if systemctl is-enabled --quiet hopwire 2>/dev/null; then echo | report enabled; fi
  if is_restart_due; then echo | report due; fi
}

report_files() {
  for name; do
    if [ -f "$conf/$name" ]; then report "file/$name" <"$conf/$name"; fi
  done
}

receive_package() {
  folder=$(mktemp -d)
  trap 'rm -r "$folder"' EXIT
  package=$folder/hopwire.$1
  base64 -d >"$package"
}

# The start of a package is enough for these two.
report_deb() {
  offered=$(dpkg-deb --show --showformat '${Package} ${Version}' "$package")
  printf %s "$offered" | report offered
  dpkg-query --show --showformat '${db:Status-Status} ${Package} ${Version}' hopwire 2>/dev/null |
    sed -n 's/^installed //p' | report package
}

report_rpm() {
  format='%{NAME} %{VERSION}-%{RELEASE}'
  offered=$(rpm --query --nosignature --nodigest --queryformat "$format" --package "$package")
  printf %s "$offered" | report offered
  rpm --query --queryformat "$format" hopwire | report package
}

# quietly COMMAND...: the command writes nothing to the connection, and so outlives its loss.
quietly() { output=$("$@" 2>&1 9>&-) || fail "$output"; }

install_deb() { quietly dpkg --force-confold --refuse-downgrade --install "$package"; }

install_rpm() { quietly rpm --upgrade "$package"; }

begin_files() {
  rm -rf $deploy_stage
  mkdir $deploy_stage
  for path in "$conf"/*; do ln -s "$path" $deploy_stage/; done
}

receive_file() {
  rm -f "$deploy_stage/$1"
  base64 -d >"$deploy_stage/$1"
  # systemd reads the variables as root.
  [ "$1" = environment ] || chown hopwire: "$deploy_stage/$1"
}

# check_files asks the host's own version, which may be older. 1 stands for warnings.
check_files() {
  output=$(hopwire check --one-hop $deploy_stage/activemq.xml 2>&1) || [ $? = 1 ] || {
    rm -r $deploy_stage
    fail "$(hopwire version) refuses the files: $(echo "$output" | sed "s,$deploy_stage/,," | head -n 5)"
  }
}

install_files() {
  mkdir -p $conf/.previous
  for name; do
    sync "$deploy_stage/$name"
    if [ -f "$conf/$name" ]; then cp -p "$conf/$name" $conf/.previous/; fi
  done
  for name; do mv -f "$deploy_stage/$name" $conf/; done
  rm -r $deploy_stage
  sync $conf
}

note_restart() { main_pid >$due; }

restart() {
  quietly systemctl restart hopwire
  rm -f $due
}

restart_if_due() { if is_restart_due; then restart; fi; }

# keep_stopped ends systemd's attempts to start a failing broker, which would read the old files.
keep_stopped() {
  pid=$(main_pid)
  if [ "$pid" != 0 ] && status "$pid" >/dev/null; then
    fail "its broker has started meanwhile; repeat the command"
  fi
  systemctl stop hopwire 2>/dev/null || true # a fresh host has no unit
}

start() { quietly systemctl enable --now hopwire; }
