package docs

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"hopwire/test/kit/child"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// hostNames are the machines of the manual. Their addresses begin at 192.0.2.1.
var hostNames = []string{"mq1", "mq2", "mq3", "mq4", "far1", "w1", "w2", "w3", "shop1", "shop2"}

// prepareSandbox gives the sandbox the names of the machines, a login for them, and a switch at
// which the test has 192.0.2.100. All its changes are to private mounts.
const prepareSandbox = `mount -t tmpfs -o mode=755 none /mnt
mkdir -p /mnt/bin /mnt/hosts /mnt/home/.ssh
cp "$1" /mnt/bin/hopwire
cp testdata/systemctl.sh /mnt
cp -a /etc /mnt/etc
mount --bind /mnt/etc /etc
rm -rf /etc/hopwire /etc/ssh/* /etc/systemd/system/hopwire*
sed -i '/^hopwire:/d; s,:/root:,:/mnt/home:,' /etc/passwd /etc/group /etc/shadow /etc/gshadow
echo ann:x:4242:100::/tmp:/bin/sh >> /etc/passwd
echo 'ann:*:::::::' >> /etc/shadow
printf '%s\n' 'Defaults secure_path=/usr/sbin:/usr/bin:/sbin:/bin' 'ann ALL=(ALL) NOPASSWD: ALL' \
  > /etc/sudoers
ssh-keygen -q -t ed25519 -N '' -f /mnt/home/.ssh/id_ed25519
install -m 644 /mnt/home/.ssh/id_ed25519.pub /etc/ssh/authorized_keys
printf '%s\n' 'AuthorizedKeysFile /etc/ssh/authorized_keys' 'HostKey /run/host_key' \
  > /etc/ssh/sshd_config
printf '%s\n' 'User ann' 'BatchMode yes' 'IdentityAgent none' 'StrictHostKeyChecking accept-new' \
  'LogLevel ERROR' 'KexAlgorithms curve25519-sha256' 'ControlMaster auto' 'ControlPersist 20' \
  'ControlPath /mnt/hosts/%h.ssh' > /etc/ssh/ssh_config
echo 127.0.0.1 localhost "$(hostname)" > /etc/hosts
n=0
for name in $2; do n=$((n + 1)); echo 192.0.2.$n $name >> /etc/hosts; done
ip link add name switch type bridge
ip address add 192.0.2.100/24 dev switch
ip link set switch up`

// bootHost is the first process of machine $1, which has a disk of its own and no package.
const bootHost = `hostname $1
for dir in /run /var/lib /var/log; do mount -t tmpfs -o mode=755 none $dir; done
mount -t tmpfs none /tmp
for dir in /etc /usr /opt; do
  mkdir -p /run/disk$dir /run/work$dir
  mount -t overlay -o userxattr,lowerdir=$dir,upperdir=/run/disk$dir,workdir=/run/work$dir \
    none $dir
done
rm -f /usr/bin/hopwire
install /mnt/systemctl.sh /usr/bin/systemctl
mkdir -p /run/sshd /run/systemd/system /var/lib/dpkg/info /var/lib/dpkg/updates
touch /var/lib/dpkg/status
ssh-keygen -q -t ed25519 -N '' -f /run/host_key
exec /usr/sbin/sshd -D -e`

// plugHost gives machine $1, whose first process is $2, the address 192.0.2.$3. A successor has the
// same hardware address, so that no machine waits for its ARP cache.
const plugHost = `echo $2 > /mnt/hosts/$1.pid
ip link add $1 type veth peer name eth0 address 02:00:00:00:00:$(printf %02x $3) netns $2
ip link set $1 master switch up
nsenter --net --target $2 sh -ec "ip link set lo up; ip link set eth0 up
  ip address add 192.0.2.$3/24 dev eth0"`

// packageScript writes version $1 of the Debian package into $3, with the real unit and scripts.
// Its executable is a link to $2, which saves copying that to each machine.
const packageScript = `tree=/mnt/package-$1
mkdir -p $tree/DEBIAN $tree/usr/bin $tree/usr/lib/systemd/system $tree/etc
install "$4"/debian/* $tree/DEBIAN
cp "$4/hopwire.service" $tree/usr/lib/systemd/system
ln -s $2 $tree/usr/bin/hopwire
$2 init $tree/new
mv $tree/new/conf $tree/etc/hopwire
rm -r $tree/new
printf '/etc/hopwire/%s\n' activemq.xml credentials.properties > $tree/DEBIAN/conffiles
printf '%s\n' 'Package: hopwire' "Version: $1" 'Architecture: all' 'Maintainer: test' \
  'Description: test' > $tree/DEBIAN/control
dpkg-deb --build $tree "$3/hopwire_$1_amd64.deb"`

func runScript(t *testing.T, script string, args ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "sh", append([]string{"-ec", script, "sh"}, args...)...)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s\n%v\n%s", script, err, out)
	}
}

// prepareNetwork prepares the sandbox for startHost.
func prepareNetwork(t *testing.T) {
	t.Setenv("PATH", "/mnt/bin:"+os.Getenv("PATH")+":/usr/sbin")
	runScript(t, prepareSandbox, must.Get(os.Executable())(t), strings.Join(hostNames, " "))
	t.Cleanup(func() {
		for _, name := range hostNames {
			log, err := os.ReadFile("/mnt/hosts/" + name + ".log")
			if t.Failed() && err == nil {
				t.Logf("the log of %s:\n%s", name, log[max(0, len(log)-3000):])
			}
		}
	})
}

func (o *operator) buildPackage(version, executable string) {
	runScript(o.t, packageScript, version, executable, o.dir, filepath.Join(root, "packaging"))
}

// startHost makes a fresh machine that runs sshd, as namespaces inside the sandbox. The end of the
// test ends all its processes.
func startHost(t *testing.T, name string) {
	var output wait.Output
	cmd := exec.Command("unshare", "--net", "--uts", "--pid", "--mount-proc", "--kill-child",
		"sh", "-ec", bootHost, "sh", name)
	cmd.Stderr = &output
	holder := child.Start(t, cmd)
	t.Cleanup(holder.Kill)
	wait.For(t, wait.Timeout, "sshd on "+name, func() (string, bool) {
		return output.String(), strings.Contains(output.String(), "Server listening")
	})
	pid := strconv.Itoa(holder.PID())
	first := must.Get(os.ReadFile("/proc/" + pid + "/task/" + pid + "/children"))(t)
	runScript(t, plugHost, name, strings.TrimSpace(string(first)),
		strconv.Itoa(slices.Index(hostNames, name)+1))
}

// destroyHost ends a machine, whose disk is lost.
func destroyHost(t *testing.T, name string) {
	runScript(t, `ssh -O exit $1 || true # there may be no connection
		ip link delete $1; kill -KILL "$(cat /mnt/hosts/$1.pid)"`, name)
}
