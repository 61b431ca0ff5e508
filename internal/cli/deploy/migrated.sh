# These functions follow those of host.sh on a migrated host, and replace some of them. The
# service's user may own the directory of the configuration, and could put a link there at any time.
# So its files are read as that user, and root neither writes through a name there nor follows one.

deploy_stage=/var/lib/hopwire-deploy/stage
# The copy of the directory that a check sees.
view=/var/lib/hopwire-deploy/view

# activemq_instances prints the units that were made from the template activemq@.service. systemd
# need not have loaded a stopped one, so the links that enable such units count too.
activemq_instances() {
  systemctl list-units --plain --no-legend 'activemq@*' 2>/dev/null | cut -d' ' -f1
  find /etc/systemd/system /run/systemd/system -mindepth 2 -name 'activemq@?*.service' \
    -printf '%f\n' 2>/dev/null
}

report_unit() {
  systemctl cat hopwire 2>/dev/null | report unit
  if systemctl show --property NeedDaemonReload hopwire | grep -q =yes; then
    echo | report unit-edited
  fi
  for unit in activemq $(activemq_instances); do
    if systemctl is-active "$unit" 2>/dev/null | grep -qx 'active\|activating\|reloading'; then
      echo "$unit runs" | report activemq
    elif systemctl is-enabled "$unit" 2>/dev/null | grep -q '^enabled'; then
      echo "$unit is enabled" | report activemq
    fi
  done
  if [ -f $etc/environment ]; then sha256sum <$etc/environment | cut -c-64 | report environment; fi
}

# use_service USER GROUP OTHER-GROUP...: GROUP may be empty.
use_service() {
  command -v setpriv >/dev/null ||
    fail "it lacks the program setpriv, which acts as the service's user; install util-linux"
  service_uid=$(id -u -- "$1")
  service_gid=$(id -g -- "$1")
  groups=$(id -G -- "$1")
  home=$(getent passwd "$service_uid" | cut -d: -f6)
  [ -z "$2" ] || service_gid=$(getent group -- "$2" | cut -d: -f3)
  shift 2
  for name; do groups="$groups $(getent group -- "$name" | cut -d: -f3)"; done
  as_service="setpriv --reuid $service_uid --regid $service_gid --groups $(echo $groups | tr ' ' ,)"
}

# use_directory PATH: the script stays in that directory, even if its name is given to another.
use_directory() {
  cd -P "$1"
  [ "$(pwd -P)" = "$1" ] || fail "$1 has become a link; repeat the command"
  conf=.
}

# find_directory PATH: reports where the links in the path lead, and what that directory contains.
find_directory() {
  [ -d "$1" ] || fail "its service's directory $1 does not exist; correct the unit"
  use_directory "$(readlink -f "$1")"
  pwd -P | report directory
  echo "$home" | report home
  stat -f -c %T . | report file-system
  [ -w . ] || echo | report read-only
  find . -maxdepth 5 '(' -name db.data -o -name hopwire-db -o -name activemq.jar ')' -print -quit |
    report misplaced
  # ActiveMQ may run under another name than that of its usual service.
  if find /proc -maxdepth 1 -name '[0-9]*' -uid "$service_uid" -printf '%p/cmdline\n' 2>/dev/null |
    xargs -r grep -lsz '/activemq\.jar' | grep -q .; then echo | report activemq; fi
  {
    find "$(pwd -P)" -mindepth 1 -maxdepth 1 ! -name $current -print0
    find $etc -maxdepth 1 -name environment -print0
  } | report entries
}

# A second copy of the record lies beside the configuration, but only for the broker to read.
place_of() {
  case $1 in environment | "$current") echo "$etc/$1" ;; *) echo "./$1" ;; esac
}

keep_file() {
  cp -pPT --remove-destination "$(place_of "$1")" "$2"
  if [ -L "$2" ] || [ ! -f "$2" ]; then
    rm -f "$2"
    fail "$1 is no longer a regular file; repeat the command"
  fi
}

publish_record() {
  if [ -f $etc/$current ]; then
    install -D -o "$service_uid" -m 600 $etc/$current $deploy_stage/$current
    put_file $deploy_stage/$current ./$current
    rm -r $deploy_stage
  else
    rm -f ./$current
  fi
}

report_digests() {
  {
    $as_service find . -maxdepth 1 -type f -readable -size -4097k ! -name environment \
      -exec sha256sum {} + || true
    find $etc -maxdepth 1 -type f -name environment -exec sha256sum {} +
  } | report digests
}

report_readable() {
  if $as_service test -f "$1" -a -r "$1"; then $as_service head -c 4194304 "$1" | report content; fi
}

begin_files() {
  rm -rf $deploy_stage $view
  mkdir -p $deploy_stage
}

# receive_file NAME: the new content goes into a copy of the old file, which has its owner and mode.
receive_file() {
  staged=$deploy_stage/$1
  if [ -e "$(place_of "$1")" ] || [ -L "$(place_of "$1")" ]; then
    keep_file "$1" "$staged"
  elif [ "$1" != environment ]; then # systemd reads the variables as root
    install -o "$service_uid" -g "$service_gid" -m 600 /dev/null "$staged"
  fi
  base64 -d >"$staged"
}

# fill_view REMOVED-NAME...: copies the directory as it will be after the deployment. Root adds the
# staged files first, and writes nothing into the copy once the service's user has it.
fill_view() (
  directory=$(pwd -P)
  staged=$(ls $deploy_stage | grep -vx environment || true)
  mkdir $view
  cd $view
  for name in $staged; do cp -p "$deploy_stage/$name" .; done
  left_out=
  for name in $staged "$@"; do [ "$name" = environment ] || left_out="$left_out ! -name $name"; done
  chown "$service_uid" .
  # The check has no use for a file that the service's user cannot read.
  problems=$(LC_ALL=C $as_service find "$directory" -mindepth 1 -maxdepth 1 $left_out \
    -exec cp -a -t . {} + 2>&1 | grep -v 'Permission denied$' || true)
  [ -z "$problems" ] ||
    fail_check "cannot copy $directory for the check: $(echo "$problems" | head -n 1)"
)

# in_view COMMAND...: runs a command that sees the copy in place of the directory.
in_view() {
  unshare --mount sh -ec 'mount --bind "$1" "$2"; shift 2; exec "$@"' sh $view "$(pwd -P)" "$@"
}

fail_check() {
  rm -rf $view $deploy_stage
  fail "$@"
}

# check_service REMOVED-NAME...: its input is a script that runs the program "$1" as the service
# would. That script alone sees the new files in place of the old, so every path means what it will.
check_service() {
  fill_view "$@"
  chown --reference=. $view
  chmod --reference=. $view
  [ -z "${tree:-}" ] || chmod 755 "$tree" "$tree/usr" "$tree/usr/bin"
  output=$(in_view true 2>&1) ||
    fail_check "the files cannot be checked without a mount namespace ($output); manage this host" \
      "by hand, and leave it out with --skip"
  output=$(base64 -d |
    in_view $as_service env -i "PATH=$PATH" sh -es "$(command -v "$program")" 2>&1) ||
    fail_check "$("$program" version | cut -d' ' -f1,2) refuses the files:" \
      "$(echo "$output" | grep -v '^warning: some of the service' | tail -n 5)"
  rm -rf $view
  echo "$output" | sed -n 's/^  messages  the broker //p' | report messages
  echo "$output" | sed -n 's/^  store  *//p' | report store
  echo "$output" | sed -n 's/^  console  *//p' | report consoles
}

install_files() {
  remember "$@"
  for name; do put_file "$deploy_stage/$name" "$(place_of "$name")"; done
  rm -r $deploy_stage
  sync $conf $etc
}
