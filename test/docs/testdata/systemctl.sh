#!/bin/sh -e
# Stands in for systemd, which cannot run in the tests' namespaces. It runs the installed unit's
# command, as its user and with its variables, and restarts it after a failure.
umask 022
unit() {
  cat /usr/lib/systemd/system/hopwire.service /etc/systemd/system/hopwire.service.d/*.conf \
    2>/dev/null | sed -n "s/^$1=//p"
}
log=/mnt/hosts/$(hostname).log

supervise() {
  exec </dev/null >>"$log" 2>&1
  cd "$(unit WorkingDirectory)"
  while [ -f /run/hopwire.wanted ]; do
    install -d -o hopwire -m 700 /run/hopwire
    env -i $(unit Environment) $(cat /etc/hopwire/environment 2>/dev/null) \
      setpriv --reuid "$(unit User)" --regid "$(unit Group)" --clear-groups $(unit ExecStart) &
    echo $! >/run/hopwire.new
    mv /run/hopwire.new /run/hopwire.pid
    wait $! || echo "the service has failed"
    rm -r /run/hopwire.pid /run/hopwire
    [ ! -f /run/hopwire.wanted ] || sleep "$(unit RestartSec)"
  done
  rm /run/hopwire.active
}

start() {
  [ ! -f /run/hopwire.pid ] || return 0
  stop
  touch /run/hopwire.wanted /run/hopwire.active "$log"
  from=$(($(wc -l <"$log") + 1))
  supervise &
  until tail -n +$from "$log" | grep -q '^ready\|waiting\|service has failed'; do sleep 0.1; done
  if tail -n +$from "$log" | grep -q 'service has failed'; then
    echo "Job for hopwire.service failed" >&2
    exit 1
  fi
}

stop() {
  rm -f /run/hopwire.wanted
  signalled=
  while [ -f /run/hopwire.active ]; do
    if [ -z "$signalled" ] && kill "$(cat /run/hopwire.pid)"; then signalled=yes; fi
    sleep 0.1
  done
} 2>/dev/null

case "$*" in
"daemon-reload") ;;
"show --property MainPID hopwire") echo "MainPID=$(cat /run/hopwire.pid 2>/dev/null || echo 0)" ;;
"show --property ActiveState hopwire")
  if [ -f /run/hopwire.pid ]; then echo ActiveState=active
  elif [ -f /run/hopwire.wanted ]; then echo ActiveState=activating
  else echo ActiveState=inactive; fi ;;
"show --property User,AmbientCapabilities hopwire") printf 'User=%s\nAmbientCapabilities=\n' "$(unit User)" ;;
"show --property Environment hopwire") echo Environment=$(unit Environment) ;;
"show --property EnvironmentFiles hopwire")
  echo "EnvironmentFiles=/etc/hopwire/environment (ignore_errors=yes)" ;;
"is-enabled --quiet hopwire") [ -f /etc/hopwire.enabled ] ;;
"enable --now hopwire") touch /etc/hopwire.enabled; start ;;
"disable --now hopwire") rm /etc/hopwire.enabled; stop ;;
"stop hopwire") stop ;;
"restart hopwire")
  # A test creates this file to halt a deployment between the new files and their restart.
  if mv /run/interrupt /run/halted 2>/dev/null; then
    while [ -f /run/halted ]; do sleep 0.1; done
    exit 1
  fi
  stop; start ;;
"try-restart hopwire.service") if [ -f /run/hopwire.active ]; then stop; start; fi ;;
"kill --signal KILL hopwire") kill -KILL "$(cat /run/hopwire.pid)" || true ;;
*) exit 2 ;;
esac
