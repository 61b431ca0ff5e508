package platforms

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"hopwire/test/kit/must"
)

// The two ends of the guest's only link; see scripts/platforms.sh.
const (
	hostIP  = "192.0.2.1"
	guestIP = "192.0.2.2"
)

// qemu is the guest's process, if this process has started it.
var qemu *exec.Cmd

// guest is a test's access to the emulated Debian machine, which all tests share.
type guest struct{ t *testing.T }

// useGuest boots the guest, unless it runs. Its changes to the disk are not kept.
func useGuest(t *testing.T) guest {
	t.Helper()
	g := guest{t}
	if _, err := net.InterfaceByName("tap0"); err != nil {
		g.boot()
	}
	g.await("the guest is up", "true")
	return g
}

func (g guest) boot() {
	run(g.t, exec.Command("sh", "-ec", "ip tuntap add tap0 mode tap; ip link set tap0 up;"+
		"ip address add "+hostIP+"/24 dev tap0"))
	// The host should be idle, or each emulated CPU mostly waits for the locks of the other.
	// Under QEMU 7.2 the kernel has crashed with corrupt flags after a CMPXCHG16B, so cx16 is off.
	qemu = exec.Command("qemu-system-x86_64", "-nodefaults", "-display", "none",
		"-accel", "tcg,thread=multi", "-cpu", "Westmere,-cx16", "-smp", "2", "-m", "4096",
		"-serial", "file:"+installed("console.log"),
		"-kernel", installed("root/vmlinuz"), "-initrd", installed("root/initrd.img"),
		"-append", "root=/dev/vda rw console=ttyS0 net.ifnames=0 mitigations=off quiet"+
			" cryptomgr.notests no_timer_check nowatchdog",
		"-drive", "file="+installed("disk.img")+",format=raw,if=virtio,snapshot=on",
		"-netdev", "tap,id=n,ifname=tap0,script=no,downscript=no",
		"-device", "virtio-net-pci,netdev=n,romfile=", "-device", "virtio-rng-pci")
	qemu.Stderr = os.Stderr
	must.OK(g.t, qemu.Start())
}

// command returns a command that runs a shell script in the guest. All use one SSH connection.
func (guest) command(script string) *exec.Cmd {
	return exec.Command("ssh", "-F", "/dev/null", "-i", installed("key"), "-o", "BatchMode=yes",
		"-o", "StrictHostKeyChecking=no", "-o", "UserKnownHostsFile=/dev/null", "-o", "LogLevel=ERROR",
		"-o", "ControlMaster=auto", "-o", "ControlPersist=yes", "-o", "ControlPath="+installed("ssh"),
		"root@"+guestIP, "set -e\n"+script)
}

// run runs a script that must succeed, and returns its output.
func (g guest) run(script string) string {
	g.t.Helper()
	return run(g.t, g.command(script))
}

// await repeats a script until it succeeds.
func (g guest) await(what, script string) {
	g.t.Helper()
	await(g.t, what, func() (string, bool) { return try(g.command(script)) })
}

// atEnd runs a script after the test, and shows its output if the test has failed.
func (g guest) atEnd(script string) {
	g.t.Cleanup(func() {
		if out, _ := try(g.command("set +e\n" + script)); g.t.Failed() {
			g.t.Log(out)
		}
	})
}

// write creates a file in the guest.
func (g guest) write(path, text string) {
	g.t.Helper()
	cmd := g.command("install -D -m 644 /dev/stdin " + path)
	cmd.Stdin = strings.NewReader(text)
	run(g.t, cmd)
}

// upload copies a file to the guest, and returns its path there. SSH's cipher is too slow for that.
func (g guest) upload(file string) string {
	g.t.Helper()
	data := must.Get(os.ReadFile(file))(g.t)
	listener := must.Get(net.Listen("tcp", hostIP+":0"))(g.t)
	defer listener.Close()
	go func() {
		if conn, err := listener.Accept(); err == nil {
			_, _ = conn.Write(data) // the guest reports a failure
			conn.Close()
		}
	}()
	path := "/var/tmp/" + filepath.Base(file)
	from := strings.Replace(listener.Addr().String(), ":", "/", 1)
	g.run(fmt.Sprintf("cat </dev/tcp/%s >%s; chmod +x %[2]s", from, path))
	return path
}

// extract unpacks an archive on the host, and returns its directory.
func extract(t *testing.T, archive string) string {
	t.Helper()
	dir := t.TempDir()
	run(t, exec.Command("tar", "-xzf", archive, "-C", dir, "--strip-components=1"))
	return dir
}
