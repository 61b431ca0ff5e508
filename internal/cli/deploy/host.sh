# The functions that hopwire deploy calls on a host, as root.
set -eu
umask 077
cd /
etc=/etc/hopwire
conf=$etc
# New files wait here, on the same file system, so that each arrives by a rename.
deploy_stage=$conf/.deploy
# It has the id of a broker's process that needs a restart. Any restart settles that.
due=/run/hopwire-deploy.restart
# The run that has the host locks this file, and writes its token and its description into it.
owner=/run/hopwire-deploy.owner
# The record of the deployment that the host runs. The broker reads it too.
current=.deployment
# Each deployment has a folder here, with these entries:
#   record.json  its number, author and time, and the digests of its files
#   conf         its files, once it is done
#   state        "done" or "failed"; it is missing while the deployment is unfinished
#   before       the files that it has replaced or removed, as they were
#   added        an empty file for each file that it has added
deployments=/var/lib/hopwire-deploy/deployments
packages=/var/lib/hopwire-deploy/packages
kept_deployments=10
kept_packages=3
program=hopwire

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

# hold_host TOKEN TEXT: keeps other runs out until its input ends, or is silent for a minute. So the
# lock outlives neither a run that is killed, nor the network of its machine.
hold_host() {
  exec 8>>$owner
  if ! flock -n 8; then
    sed 1d $owner | report busy
    return
  fi
  printf '%s\n' "$1" "$2" >$owner
  echo | report locked
  while [ -n "$(timeout 60 head -c 1 8>&-)" ]; do :; done
}

# still_held TOKEN: a run that was suspended must not go on after another run has had the host.
still_held() {
  [ "$(head -n 1 $owner 2>/dev/null)" = "$1" ] ||
    fail "the host has rebooted, or another deployment has begun there; repeat the command"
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
  if [ -d $etc ] && command -v hopwire >/dev/null; then echo | report installed; fi
  if systemctl is-enabled --quiet hopwire 2>/dev/null; then echo | report enabled; fi
  if is_restart_due; then echo | report due; fi
  systemctl show --property ActiveState hopwire | cut -d= -f2 | report state
  if ! may_open_low_ports; then
    cat /proc/sys/net/ipv4/ip_unprivileged_port_start 2>/dev/null | report lowest-port
  fi
  unit_variables | variable_names | report unit-variables
  cat $etc/environment 2>/dev/null | variable_names | report file-variables
}

may_open_low_ports() {
  { systemctl show --property User,AmbientCapabilities hopwire; getcap /usr/bin/hopwire; } \
    2>/dev/null | grep -q '^User=\(root\|0\|\)$\|cap_net_bind_service'
}

# unit_variables prints the variables of the unit and its drop-ins, without those in $etc.
unit_variables() {
  systemctl show --property Environment hopwire | cut -d= -f2- | xargs -r printf '%s\n'
  systemctl show --property EnvironmentFiles hopwire |
    sed -n 's/^EnvironmentFiles\?=\(.*\) (ignore_errors=.*/\1/p' | while read -r path; do
    if [ "$path" != $etc/environment ] && [ -f "$path" ]; then cat "$path"; echo; fi
  done
}

variable_names() { sed -n 's/^[[:space:]]*\([A-Za-z_][A-Za-z0-9_]*\)[[:space:]]*=.*/\1/p'; }

report_variable() { unit_variables | grep "^[[:space:]]*$1[[:space:]]*=" | report content; }

report_digests() {
  set --
  for path in "$conf"/*; do
    if [ -f "$path" ]; then set -- "$@" "$path"; fi
  done
  [ $# = 0 ] || sha256sum "$@" | report digests
}

report_file() { if [ -f "$1" ]; then head -c 4194304 "$1" | report content; fi; }

report_records() {
  if [ -f $etc/$current ]; then report current <$etc/$current; fi
  grep -sH '' "$deployments"/*/record.json "$deployments"/*/state | report records
  ls $packages 2>/dev/null | report packages
}

# report_clients counts the connections of each user and of each connector.
report_clients() {
  HOPWIRE_RUNTIME_DIR=/run/hopwire hopwire list connections --json --pid "$(main_pid)" 2>/dev/null |
    grep '^ *"\(user\|connector\)": ' | sort | uniq -c | report clients
}

# report_formats DIRECTORY: the log of a replicated store has a format file of its own.
# On a migrated host, the service's user reads them, because that user could put a link there.
report_formats() { ${as_service:-} cat "$1/format" "$1/raft/format" 2>/dev/null | report formats; }

receive_package() {
  folder=$(mktemp -d)
  trap 'rm -rf "$folder" "${tree:-}"' EXIT
  package=$folder/hopwire.$1
  base64 -d >"$package"
}

use_kept_package() {
  trap 'rm -rf "${tree:-}"' EXIT
  package=$packages/$1
}

installed_deb() {
  dpkg-query --show --showformat '${db:Status-Status} ${Package} ${Version}' hopwire 2>/dev/null |
    sed -n 's/^installed //p'
}

rpm_format='%{NAME} %{VERSION}-%{RELEASE}'

installed_rpm() { rpm --query --queryformat "$rpm_format" hopwire 2>/dev/null | sed -n '/^hopwire /p'; }

report_installed() { { installed_deb | grep . || installed_rpm; } | report package; }

# The start of a package is enough for these two.
report_deb() {
  offered=$(dpkg-deb --show --showformat '${Package} ${Version}' "$package")
  printf %s "$offered" | report offered
}

report_rpm() {
  offered=$(rpm --query --nosignature --nodigest --queryformat "$rpm_format" --package "$package")
  printf %s "$offered" | report offered
}

# unpack FORMAT: makes check_files ask the program in the package. /tmp may forbid running it.
unpack() {
  tree=$(mktemp -d /var/lib/hopwire-unpacked.XXXXXX)
  if [ "$1" = deb ]; then
    dpkg-deb --extract "$package" "$tree"
  elif command -v rpm2archive >/dev/null; then
    rpm2archive - <"$package" | tar -xzC "$tree"
  else
    rpm2cpio "$package" | (cd "$tree" && cpio --extract --make-directories --quiet)
  fi
  program=$tree/usr/bin/hopwire
  [ -x "$program" ] || fail "the package cannot be unpacked here, so it cannot check the files"
}

# quietly COMMAND...: the command writes nothing to the connection, and so outlives its loss.
quietly() { output=$("$@" 2>&1 9>&-) || fail "$output"; }

install_deb() { quietly dpkg --force-confold --force-downgrade --install "$package"; }

install_rpm() { quietly rpm --upgrade --oldpackage "$package"; }

# keep_package NAME: a rollback can do without the copy, so a failure is no error.
keep_package() {
  mkdir -p $packages && cp "$package" $packages/.new && mv $packages/.new "$packages/$1" || true
  ls -t $packages | tail -n +$((kept_packages + 1)) | (cd $packages && xargs -r rm -f) || true
}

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

# run_check PROGRAM FILE NAME=VALUE...: the variables reach only the program, so they cannot change
# what this script does. As arguments of env, their secrets would show in the list of processes.
run_check() (
  for deploy_argument; do
    case $deploy_argument in /*) ;; *) export "${deploy_argument?}" ;; esac
  done
  exec "$1" check --one-hop "$2"
)

# check_files NAME=VALUE...: asks the host's own version, which may be older. 1 stands for warnings.
check_files() {
  output=$(run_check "$(command -v "$program")" $deploy_stage/activemq.xml "$@" 2>&1) || [ $? = 1 ] || {
    rm -r $deploy_stage
    fail "$("$program" version | cut -d' ' -f1,2) refuses the files:" \
      "$(echo "$output" | sed "s,$deploy_stage/,," | head -n 5)"
  }
}

discard_files() { rm -r $deploy_stage; }

# open_entry NAME: its input is the record. An unfinished deployment goes on where it has stopped.
open_entry() {
  entry=$deployments/$1
  if [ -f "$entry/state" ]; then rm -r "$entry"; fi
  mkdir -p "$entry/before" "$entry/added"
  base64 -d >"$entry/record.new"
  mv "$entry/record.new" "$entry/record.json"
  remember $current
}

# place_of NAME: prints where a file is installed.
place_of() { echo "$conf/$1"; }

# keep_file NAME COPY: copies an installed file, with its owner and mode, to a place of root's.
keep_file() { cp -pT --remove-destination "$(place_of "$1")" "$2"; }

# put_file SOURCE PLACE: replaces a file by a rename.
put_file() {
  next=${2%/*}/.hopwire-next
  cp -pT --remove-destination "$1" "$next"
  sync "$next"
  mv -fT "$next" "$2"
}

# publish_record shows the broker the current record, if that is not beside its configuration.
publish_record() { :; }

# remember NAME...: notes how some files were before the deployment first changed them.
remember() {
  for name; do
    if [ -e "$entry/before/$name" ] || [ -e "$entry/added/$name" ]; then
      continue
    elif [ -f "$(place_of "$name")" ]; then
      keep_file "$name" "$entry/copy"
      sync "$entry/copy"
      mv "$entry/copy" "$entry/before/$name"
    else
      : >"$entry/added/$name"
    fi
  done
}

install_files() {
  remember "$@"
  mkdir -p $conf/.previous
  for name; do
    sync "$deploy_stage/$name"
    if [ -f "$conf/$name" ]; then cp -p "$conf/$name" $conf/.previous/; fi
  done
  for name; do mv -f "$deploy_stage/$name" $conf/; done
  rm -r $deploy_stage
  sync $conf
}

remove_files() {
  remember "$@"
  for name; do rm -f "$(place_of "$name")"; done
}

# finish_entry NAME...: keeps these files, and makes the open deployment the current one.
finish_entry() {
  mkdir -p "$entry/conf"
  for name; do keep_file "$name" "$entry/conf/$name"; done
  install -o hopwire -m 600 "$entry/record.json" $etc/$current.new
  sync $etc/$current.new "$entry/record.json" "$entry"/conf/*
  mv $etc/$current.new $etc/$current
  publish_record
  echo done >"$entry/state"
  # Failed deployments do not count, or a series of them would displace all the good ones.
  count=0
  for old in $(ls -r $deployments); do
    if [ $count -ge $kept_deployments ]; then rm -r "${deployments:?}/$old"; fi
    if grep -qsx done "$deployments/$old/state"; then count=$((count + 1)); fi
  done
}

# restore_entry NAME: takes back the files of a deployment. As in install_files, a running broker must
# find what activemq.xml refers to, so that file follows the others, and precedes the removals.
restore_entry() {
  entry=$deployments/$1
  [ -d "$entry" ] || return 0
  for name in $(ls -A "$entry/before" | grep -vx activemq.xml) activemq.xml; do
    [ -f "$entry/before/$name" ] || continue
    put_file "$entry/before/$name" "$(place_of "$name")"
  done
  for name in $(ls -A "$entry/added"); do rm -f "$(place_of "$name")"; done
  publish_record
  sync $conf $etc
  echo failed >"$entry/state"
}

report_version() { hopwire version | cut -d' ' -f2 | report version; }

note_restart() { main_pid >$due; }

# note_restart_unless PID: the process from before a deployment has not started with its files.
note_restart_unless() { if [ "$(main_pid)" != "$1" ]; then note_restart; fi; }

restart() {
  quietly systemctl restart hopwire
  rm -f $due
}

restart_if_due() { if is_restart_due; then restart; fi; }

# revive makes the broker run with the files that it has now.
revive() { if is_restart_due || [ "$(main_pid)" = 0 ]; then restart; fi; }

# stop also ends systemd's attempts to start a failing broker, which would read the old files.
stop() { systemctl stop hopwire 2>/dev/null 9>&- || true; } # a fresh host has no unit

# keep_stopped leaves alone a broker that somebody has started since the survey.
keep_stopped() {
  pid=$(main_pid)
  if [ "$pid" != 0 ] && status "$pid" >/dev/null; then
    fail "its broker has started meanwhile; repeat the command"
  fi
  stop
}

start() { quietly systemctl enable --now hopwire; }
