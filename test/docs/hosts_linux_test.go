package docs

import (
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"hopwire/test/kit/child"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// hostNames are the machines of docs/start/production.md.
var hostNames = []string{"mq1", "mq2", "mq3", "mq4"}

// standIns replace the programs by which the page reaches its machines. Each machine has a home
// directory in /mnt/hosts, and beside it the id of a process in its namespaces.
var standIns = map[string]string{
	"ssh": `host=$1; shift
exec nsenter --net --mount --pid --target "$(cat /mnt/hosts/$host.pid)" env -i PATH="$PATH" \
  HOME=/mnt/hosts/$host sh -c "cd; $*"`,
	"scp":  `exec cp -r "$2" "/mnt/hosts/${3%:}/"`,
	"sudo": `exec "$@"`,
	// It runs the packaged unit's command, as its user and with its variables, and restarts it.
	"systemctl": `unit() { sed -n "s/^$1=//p" /mnt/hopwire.service; }
case "$*" in
"enable --now hopwire")
  install -d -o hopwire -m 700 /run/hopwire /var/lib/hopwire
  log=$HOME.log
  cd "$(unit WorkingDirectory)"
  while :; do
    env $(unit Environment) setpriv --reuid "$(unit User)" --regid "$(unit Group)" --clear-groups \
      $(unit ExecStart | sed s,/usr/bin/,,) &
    echo $! > /run/hopwire.pid
    wait $! || sleep "$(unit RestartSec)"
  done < /dev/null >> "$log" 2>&1 &
  until grep -qs 'ready\|waiting' "$log"; do sleep 0.1; done ;;
"kill --signal KILL hopwire") kill -KILL "$(cat /run/hopwire.pid)" || true ;;
*) exit 2 ;;
esac`,
}

// prepareSandbox gives the sandbox the user hopwire, the names of the machines, and a switch at
// which the test has 192.0.2.100. All its changes are to private mounts.
const prepareSandbox = `mount -t tmpfs -o mode=755 none /mnt
mkdir /mnt/bin /mnt/hosts
cp "$1" /mnt/bin/hopwire
cp "$2" /mnt/hopwire.service
cp -a /etc /mnt/etc
mount --bind /mnt/etc /etc
mkdir -p /etc/hopwire
sed -i /^hopwire:/d /etc/passwd /etc/group
echo hopwire:x:4242:4242::/var/lib/hopwire:/bin/false >> /etc/passwd
echo hopwire:x:4242: >> /etc/group
echo 127.0.0.1 localhost "$(hostname)" > /etc/hosts
ip link add name switch type bridge
ip address add 192.0.2.100/24 dev switch
ip link set switch up`

// plugHost gives machine $1, which process $2 holds, the address 192.0.2.$3, and the directories
// that the package leaves.
const plugHost = `echo 192.0.2.$3 $1 >> /etc/hosts
mkdir /mnt/hosts/$1
echo $2 > /mnt/hosts/$1.pid
ip link add $1 type veth peer name eth0 netns $2
ip link set $1 master switch up
ssh $1 "set -e; ip link set lo up; ip link set eth0 up; ip address add 192.0.2.$3/24 dev eth0
  for dir in /run /tmp /var/lib; do mount -t tmpfs none \$dir; done
  mount -t tmpfs -o mode=750,gid=4242 none /etc/hopwire"`

func runScript(t *testing.T, script string, args ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "sh", append([]string{"-ec", script, "sh"}, args...)...)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s\n%v\n%s", script, err, out)
	}
}

// startHosts makes a machine for each name, as network, mount and process namespaces inside the
// sandbox. The end of the test ends all their processes.
func startHosts(t *testing.T) {
	runScript(t, prepareSandbox, must.Get(os.Executable())(t), root+"/packaging/hopwire.service")
	for name, script := range standIns {
		must.OK(t, os.WriteFile("/mnt/bin/"+name, []byte("#!/bin/sh -e\n"+script+"\n"), 0o755))
	}
	t.Setenv("PATH", "/mnt/bin:"+os.Getenv("PATH")+":/usr/sbin")
	for i, name := range hostNames {
		holder := child.Start(t, exec.Command("unshare", "--net", "--mount", "--pid", "--kill-child",
			"sleep", "infinity"))
		t.Cleanup(func() {
			holder.Kill()
			if log, err := os.ReadFile("/mnt/hosts/" + name + ".log"); t.Failed() && err == nil {
				t.Logf("the log of %s:\n%s", name, log[max(0, len(log)-3000):])
			}
		})
		pid := strconv.Itoa(holder.PID())
		var first string
		wait.For(t, wait.Timeout, "the first process of "+name, func() (string, bool) {
			children, _ := os.ReadFile("/proc/" + pid + "/task/" + pid + "/children") // not yet there
			first = strings.TrimSpace(string(children))
			return first, first != ""
		})
		runScript(t, plugHost, name, first, strconv.Itoa(i+1))
	}
}
