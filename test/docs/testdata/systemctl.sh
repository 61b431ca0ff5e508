#!/bin/sh -e
# Stands in for systemd, which cannot run in the tests' namespaces. It runs the installed unit's
# command, as its user and with its variables, and restarts it after a failure.
umask 022
unit_text() {
  cat /usr/lib/systemd/system/hopwire.service /etc/systemd/system/hopwire.service.d/*.conf \
    2>/dev/null || true
}
values() { unit_text | sed -n "s/^$1=//p"; }
unit() { values "$1" | tail -n 1; }
log=/mnt/hosts/$(hostname).log

supervise() {
  exec </dev/null >>"$log" 2>&1
  cd "$(unit WorkingDirectory)"
  while [ -f /run/hopwire.wanted ]; do
    install -d -o "$(unit User)" -m 700 /run/hopwire
    env -i $(values Environment) $(cat /etc/hopwire/environment 2>/dev/null) \
      env $(values UnsetEnvironment | sed 's/^/-u /') \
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

# ActiveMQ's service runs /usr/local/bin/run-activemq, which a test writes.
start_activemq() {
  setpriv --reuid activemq --regid activemq --clear-groups /usr/local/bin/run-activemq \
    </dev/null >>"${log%.log}-activemq.log" 2>&1 &
  echo $! >/run/activemq.pid
}

stop_activemq() {
  [ -f /run/activemq.pid ] || return 0
  kill "$(cat /run/activemq.pid)"
  while grep -qs activemq "/proc/$(cat /run/activemq.pid)/cmdline"; do sleep 0.1; done
  rm /run/activemq.pid
}

case "$*" in
"cat hopwire") unit_text ;;
"show --property NeedDaemonReload hopwire") echo NeedDaemonReload=no ;;
"is-active activemq") if [ -f /run/activemq.pid ]; then echo active; else echo inactive; fi ;;
"is-enabled activemq") cat /etc/activemq.enabled ;;
"enable activemq") echo enabled >/etc/activemq.enabled ;;
"enable --now activemq") echo enabled >/etc/activemq.enabled; start_activemq ;;
"start activemq") start_activemq ;;
"disable --now activemq") rm -f /etc/activemq.enabled; stop_activemq ;;
"daemon-reload") ;;
"show --property MainPID hopwire") echo "MainPID=$(cat /run/hopwire.pid 2>/dev/null || echo 0)" ;;
"show --property ActiveState hopwire")
  if [ -f /run/hopwire.pid ]; then echo ActiveState=active
  elif [ -f /run/hopwire.wanted ]; then echo ActiveState=activating
  else echo ActiveState=inactive; fi ;;
"show --property User,AmbientCapabilities hopwire") printf 'User=%s\nAmbientCapabilities=\n' "$(unit User)" ;;
"show --property Environment hopwire") echo Environment=$(values Environment) ;;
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
