package failover

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"hopwire/test/kit/child"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// sickness is a fault of one host that lasts until it is healed.
type sickness struct {
	name string
	// begin applies the fault. The caller starts the broker again after heal, if it has exited.
	begin func(c *cluster, victim *host) (heal func())
	// every repeats begin at this interval, unless it is 0.
	every time.Duration
	// needsBacklog means that the fault shows only when the victim reads old messages.
	needsBacklog bool
	// isOfLink means that the fault lies between the victim and the cluster's partner.
	isOfLink bool
	// says is a regular expression for the finding, which must also name the host.
	says string
}

var (
	killed       = sickness{name: "kill", begin: kill}
	frozen       = sickness{name: "freeze", begin: freeze}
	failingReads = sickness{name: "failing-reads", begin: failReads, needsBacklog: true,
		says: "cannot read|failing to read"}
	hangingSyncs = sickness{name: "hanging-syncs", begin: hangSyncs,
		says: "disk that does not respond|finished no write"}
	largePackets = sickness{name: "large-packets", begin: dropLargePackets,
		says: "large packets are dropped|the bridge from .* is down"}
	packetLoss = sickness{name: "packet-loss", begin: losePackets, says: "packets are lost"}
	fullDisk   = sickness{name: "full-disk", begin: fillDisk, says: "full disk|disk is full"}
	cutLink    = sickness{name: "cut-link", begin: cutFromPartner, isOfLink: true}
	crashing   = sickness{name: "crashes", begin: crash, every: 20 * time.Second, says: "crashed"}
	pausing    = sickness{name: "pauses", begin: pause, every: 12 * time.Second, says: "stood still"}
)

func kill(_ *cluster, victim *host) func() {
	victim.process.Kill()
	return func() {}
}

func crash(_ *cluster, victim *host) func() {
	victim.process.Kill()
	victim.start()
	return func() {}
}

// freeze stops the process. Its kernel still accepts connections.
func freeze(c *cluster, victim *host) func() {
	must.OK(c.t, victim.process.Signal(syscall.SIGSTOP))
	return func() { must.OK(c.t, victim.process.Signal(syscall.SIGCONT)) }
}

// pause freezes the process for a few seconds, as happens to a starved virtual machine.
func pause(c *cluster, victim *host) func() {
	thaw := freeze(c, victim)
	<-time.After(4 * time.Second)
	thaw()
	return func() {}
}

func failReads(c *cluster, victim *host) func() {
	stop := inject(c.t, victim.process.PID(), "pread64", "error=EIO")
	return func() {
		stop()
		if !c.isMesh {
			victim.process.Kill() // a member exits if it cannot open its store again, and may be about to
		}
	}
}

func hangSyncs(c *cluster, victim *host) func() {
	return delaySyncs(c.t, victim.process.PID(), time.Hour)
}

func delaySyncs(t *testing.T, pid int, delay time.Duration) (heal func()) {
	return inject(t, pid, "fsync,fdatasync", fmt.Sprint("delay_enter=", delay.Milliseconds(), "ms"))
}

// inject lets strace change some system calls of a process.
func inject(t *testing.T, pid int, calls, effect string) (heal func()) {
	need.Root(t)
	_, err := exec.LookPath("strace")
	need.Feature(t, err == nil, "strace")
	var log wait.Output
	cmd := exec.Command("strace", "-f", "-o", os.DevNull, "-p", strconv.Itoa(pid),
		"-e", "trace="+calls, "-e", "inject="+calls+":"+effect)
	cmd.Stderr = &log
	tracer := child.Start(t, cmd)
	t.Cleanup(tracer.Kill)
	wait.For(t, wait.Timeout, "strace attached", func() (string, bool) {
		return log.String(), strings.Contains(log.String(), "attached")
	})
	return func() { tracer.Stop(t) }
}

// dropLargePackets is an MTU black hole between the victim and the other hosts: a switch drops what
// exceeds the MTU of a port, and tells nobody.
func dropLargePackets(c *cluster, victim *host) func() {
	c.own.run("ip link set %s mtu 1400", victim.port())
	return func() { c.own.run("ip link set %s mtu 1500", victim.port()) }
}

// losePackets drops a quarter of the packets from the victim to the other hosts. It selects them by
// their IP identification, because not every kernel has netem.
func losePackets(c *cluster, victim *host) func() {
	c.own.run("tc qdisc add dev %s ingress; tc filter add dev %[1]s ingress protocol ip u32"+
		" match u16 1 3 at 4 action mirred egress redirect dev lo", victim.port())
	return func() { c.own.run("tc qdisc delete dev %s ingress", victim.port()) }
}

// fillDisk shrinks the file system to what is in use, and fills the rest with another file.
func fillDisk(c *cluster, victim *host) func() {
	const spare = 8 << 20 // for what the broker writes meanwhile
	dir, filler := victim.path("data"), victim.path("data/filler")
	var fs unix.Statfs_t
	must.OK(c.t, unix.Statfs(dir, &fs))
	size := int(fs.Blocks-fs.Bfree)*os.Getpagesize() + spare // the blocks of a tmpfs are pages
	must.OK(c.t, unix.Mount("", dir, "", unix.MS_REMOUNT, fmt.Sprint("size=", size)))
	file, err := os.Create(filler)
	must.OK(c.t, err)
	defer file.Close()
	for piece := make([]byte, 1<<20); err == nil; { // the broker may free some space meanwhile
		_, err = file.Write(piece)
	}
	if !errors.Is(err, unix.ENOSPC) {
		c.t.Fatalf("filling the disk: %v, want ENOSPC", err)
	}
	return func() {
		must.OK(c.t, os.Remove(filler))
		must.OK(c.t, unix.Mount("", dir, "", unix.MS_REMOUNT, "size="+diskSize))
	}
}

// cutFromPartner drops all packets between two hosts. Both still reach the third.
func cutFromPartner(c *cluster, victim *host) func() {
	isolate := func(state string) {
		for _, h := range []*host{victim, c.partner} {
			c.own.run("ip link set %s type bridge_slave isolated %s", h.port(), state)
		}
	}
	isolate("on")
	return func() { isolate("off") }
}
