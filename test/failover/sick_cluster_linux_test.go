package failover

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"hopwire/internal/cli/verify"
	"hopwire/internal/manage/operate"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/child"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// cluster is three hosts with the files of hopwire init --hosts. A switch joins the hosts, and each
// has a separate link to the test, so that a fault between the hosts spares the clients. Each data
// directory is a tmpfs.
type cluster struct {
	*wan
	isMesh bool
	// partner is the other end of a faulty link: a slave, or a broker of the mesh.
	partner *host
	// adminEnv is the environment after admin/env.sh, or nil until it is needed.
	adminEnv []string
}

// clusters numbers the subnets, so that several clusters can share the test's namespace.
var clusters atomic.Int32

func newCluster(t *testing.T, isMesh bool) *cluster {
	c := &cluster{isMesh: isMesh, wan: &wan{t: t, dir: filepath.Join(t.TempDir(), "prod"),
		own: machine{t, strconv.Itoa(os.Getpid())}}}
	subnet := clusters.Add(1)
	c.own.run("ip link set lo up; ip address add 198.19.%d.1/32 dev lo;"+
		" ip link add name switch%[1]d up type bridge", subnet)
	for n := 11; n <= 13; n++ {
		c.addHost(subnet, n)
	}
	kind := "--replicated"
	if isMesh {
		kind = "--mesh"
	}
	c.expect(broker.Command(t, "init", kind, "--hosts", names(c.first), c.dir), 0)
	for _, h := range c.first {
		must.OK(t, os.MkdirAll(h.path("data"), 0o700))
		must.OK(t, unix.Mount("tmpfs", h.path("data"), "tmpfs", 0, "mode=700,size="+diskSize))
		t.Cleanup(func() { must.OK(t, unix.Unmount(h.path("data"), unix.MNT_DETACH)) })
		h.start()
	}
	c.awaitHealth()
	return c
}

// diskSize is what the generated limits are meant for.
const diskSize = "40g"

// addHost fixes the neighbours as lan.plug does. It also keeps TCP from joining segments, because
// an MTU does not apply to the joined ones.
func (c *cluster) addHost(subnet int32, n int) {
	h := &host{w: c.wan, machine: newMachine(c.t), name: fmt.Sprintf("198.18.%d.%d", subnet, n)}
	c.own.run("ip link add %s type veth peer name eth0 netns %s;"+
		" ip link set %[1]s master switch%[3]d up;"+
		" ip link add front%[3]d-%[4]d up type veth peer name eth1 netns %[2]s;"+
		" ip route add %[5]s dev front%[3]d-%[4]d src 198.19.%[3]d.1",
		h.port(), h.machine.pid, subnet, n, h.name)
	h.machine.run("ip link set lo up; ip link set eth0 address 02:00:00:00:00:%d gso_max_segs 1 up;"+
		" ip address add %s/24 dev eth0; ip link set eth1 up; ip route add 198.19.%d.1 dev eth1;"+
		" for n in 11 12 13; do"+
		" ip neighbour replace 198.18.%[3]d.$n lladdr 02:00:00:00:00:$n dev eth0; done",
		n, h.name, subnet)
	c.t.Cleanup(func() {
		if log := h.log.String(); c.t.Failed() {
			c.t.Logf("%s:\n%s", h.name, log[max(0, len(log)-6000):])
		}
	})
	c.first = append(c.first, h)
}

// port is the host's port on the switch of a cluster.
func (h *host) port() string { return "p" + h.name }

// others returns the two other hosts.
func (c *cluster) others(h *host) []*host {
	return slices.DeleteFunc(slices.Clone(c.first), func(other *host) bool { return other == h })
}

// awaitHealth waits until all hosts work together. It returns the master, or a broker of a mesh.
func (c *cluster) awaitHealth() *host {
	c.t.Helper()
	if !c.isMesh {
		return c.first[0].awaitWhole()
	}
	for _, h := range c.first {
		h.poll("two links", func() (string, bool) {
			out, _ := h.local("peers").CombinedOutput() // it fails while the broker starts
			return string(out), len(regexp.MustCompile(`(?m)^ +\S+ +linked`).FindAll(out, -1)) == 2
		})
	}
	return c.first[1] // it dials one peer, and the other peer dials it
}

// applicationFile returns a file of the folder for applications.
func (c *cluster) applicationFile(name string) string {
	return filepath.Join(c.dir, "applications", name)
}

func (c *cluster) readApplicationFile(name string) string {
	return strings.TrimSpace(string(must.Get(os.ReadFile(c.applicationFile(name)))(c.t)))
}

func (c *cluster) generatedURL() string {
	return regexp.MustCompile(`failover:[^"]+`).FindString(c.readApplicationFile("Hello.java"))
}

// url returns the generated URL, changed so that a client tries the hosts in this order.
func (c *cluster) url(order []*host) string {
	_, options, _ := strings.Cut(c.generatedURL(), "?")
	var addresses []string
	for _, h := range order {
		addresses = append(addresses, "ssl://"+h.name+":61617")
	}
	return "failover:(" + strings.Join(addresses, ",") + ")?randomize=false&" + options
}

// explain runs hopwire explain as the operator would, after admin/env.sh.
func (c *cluster) explain() (findings []operate.Finding, took time.Duration) {
	c.t.Helper()
	cmd := broker.Command(c.t, "explain", "--json")
	if c.adminEnv == nil { // the shell's time is not that of the command
		shell := exec.Command("bash", "-c", `. "$0" && env -0`, filepath.Join(c.dir, "admin/env.sh"))
		shell.Env = append(slices.Clone(cmd.Env), "NO_PROXY=*", "no_proxy=*")
		variables := string(must.Get(shell.Output())(c.t))
		c.adminEnv = strings.Split(strings.TrimSuffix(variables, "\x00"), "\x00")
	}
	cmd.Env = c.adminEnv
	began := time.Now()
	out, _ := cmd.Output() // it fails if a host does not answer
	took = time.Since(began)
	var all operate.NetworkAttention
	if err := json.Unmarshal(out, &all); err != nil {
		c.t.Errorf("hopwire explain has printed no findings: %v\n%s", err, out)
	}
	return all.Findings, took
}

// startVerify runs hopwire verify at a low rate. Its result ends the run, and returns the report.
func (c *cluster) startVerify() (finish func() verify.Report) {
	var out, log wait.Output
	cmd := c.hopwire(c.own, "applications", "verify", "--json", "--duration=1h", "--rate=4",
		"--only=queue,transactions,groups,durable")
	cmd.Stdout = &out
	cmd.Stderr = &log
	running := child.Start(c.t, cmd)
	c.t.Cleanup(running.Kill)
	wait.For(c.t, wait.Timeout, "hopwire verify running", func() (string, bool) {
		return log.String(), strings.Contains(log.String(), "queue, transactions, groups, durable.")
	})
	return func() (report verify.Report) {
		must.OK(c.t, running.Signal(syscall.SIGINT))
		running.Wait(c.t)
		if err := json.Unmarshal([]byte(out.String()), &report); err != nil {
			c.t.Fatalf("hopwire verify has printed no report: %v\n%s", err, log.String())
		}
		return report
	}
}
