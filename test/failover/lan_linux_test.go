package failover

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"hopwire/internal/manage/control"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/child"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// isolated runs the test again with a network and mounts of its own. It reports true in that run.
func isolated(t *testing.T) bool {
	const variable = "HOPWIRE_ISOLATED"
	if os.Getenv(variable) != "" {
		return true
	}
	need.Root(t)
	need.ActiveMQ(t) // a skip in the second run would pass unseen
	need.JMS6(t)
	_, subtests, _ := strings.Cut(flag.Lookup("test.run").Value.String(), "/")
	cmd := exec.CommandContext(t.Context(), "unshare", "--net", "--mount", os.Args[0], "-test.v",
		"-test.parallel=3", "-test.run=^"+t.Name()+"$/"+subtests)
	cmd.Env = append(os.Environ(), variable+"=1")
	out, err := cmd.CombinedOutput()
	t.Logf("%s", out)
	must.OK(t, err)
	return false
}

// machine is a network namespace, named by a process in it.
type machine struct {
	t   *testing.T
	pid string
}

func newMachine(t *testing.T) machine {
	holder := child.Start(t, exec.Command("unshare", "--net", "sleep", "infinity"))
	t.Cleanup(holder.Kill)
	m := machine{t, strconv.Itoa(holder.PID())}
	own := must.Get(os.Readlink("/proc/self/ns/net"))(t)
	wait.For(t, wait.Timeout, "in a new namespace", func() (string, bool) {
		its, err := os.Readlink("/proc/" + m.pid + "/ns/net")
		return fmt.Sprint(its, err), err == nil && its != own
	})
	return m
}

func (m machine) command(args ...string) *exec.Cmd {
	return exec.Command("nsenter", append([]string{"--net", "--target", m.pid}, args...)...)
}

func (m machine) run(format string, args ...any) {
	m.t.Helper()
	script := fmt.Sprintf(format, args...)
	if out, err := m.command("sh", "-ec", script).CombinedOutput(); err != nil {
		m.t.Fatalf("%s: %v\n%s", script, err, out)
	}
}

// lan is the group of hopwire init on three machines, and a switch that joins them with the test's
// own namespace. Machine n has the address 192.0.2.n, and the test is number 4.
type lan struct {
	*site
	own, netSwitch machine
	dir            string
	clientURL      string   // as hopwire init has printed it
	connectors     []string // the members' addresses for clients
}

const lanMembers, lanTester = 3, 4

func newLAN(t *testing.T) *lan {
	l := &lan{site: &site{t: t, tick: 5 * tick, progress: 3 * burst}, dir: t.TempDir(),
		own: machine{t, strconv.Itoa(os.Getpid())}, netSwitch: newMachine(t)}
	l.netSwitch.run("ip link add name switch type bridge; ip link set switch up")
	l.plug(l.own, lanTester)
	printed := must.Get(broker.Command(t, "init", "--replicated", l.dir).Output())(t)
	var moves []string
	for n := 1; n <= lanMembers; n++ {
		for _, port := range []int{61615 + n, 61618 + n} {
			moves = append(moves, fmt.Sprint("127.0.0.1:", port), fmt.Sprintf("192.0.2.%d:%d", n, port))
		}
		l.connectors = append(l.connectors, fmt.Sprintf("tcp://192.0.2.%d:%d", n, 61615+n))
	}
	move := strings.NewReplacer(moves...).Replace
	l.clientURL = move(string(regexp.MustCompile(`failover:\S+`).Find(printed)))
	for n := 1; n <= lanMembers; n++ {
		file := filepath.Join(l.dir, "conf", fmt.Sprintf("member-%d.xml", n))
		text := move(string(must.Get(os.ReadFile(file))(t)))
		must.OK(t, os.WriteFile(file, []byte(text), 0o600))
		m := newMachine(t)
		l.plug(m, n)
		start := broker.Command(t, "start", file)
		cmd := m.command(start.Args...)
		cmd.Env = start.Env
		t.Cleanup(child.Start(t, cmd).Kill)
	}
	return l
}

// plug connects a machine to the switch. Its neighbours are fixed, because a failed ARP request
// would tell a sender that an address is gone. Behind a router, nothing does.
func (l *lan) plug(m machine, n int) {
	l.netSwitch.run("ip link add port%d type veth peer name eth0 netns %s;"+
		" ip link set port%[1]d master switch up", n, m.pid)
	m.run("ip link set lo up; ip link set eth0 address 02:00:00:00:00:0%d up;"+
		" ip address add 192.0.2.%[1]d/24 dev eth0; for n in 1 2 3 4; do"+
		" ip neighbour replace 192.0.2.$n lladdr 02:00:00:00:00:0$n dev eth0; done", n)
}

// silence makes the switch drop all packets from and to a machine.
func (l *lan) silence(n int) { l.netSwitch.run("ip link set port%d nomaster", n) }

// throttle limits both directions of the test's own link, with a queue of a second in each.
func (l *lan) throttle(rate string) {
	const limit = "tc qdisc add dev %s root tbf rate %s burst 4kb latency 1s"
	l.own.run(limit, "eth0", rate)
	l.netSwitch.run(limit, fmt.Sprint("port", lanTester), rate)
}

// firstIsMaster waits until the first member is the master of a group that can lose it. Clients and
// bridges that keep to the order of their list then meet the silent address first.
func (l *lan) firstIsMaster() {
	l.until("the first member the master", func() (string, bool) {
		found, err := control.InDirectory(l.t.Context(), l.dir)
		for _, f := range found {
			p, err := f.Ping(l.t.Context())
			if err != nil || p.Group == nil || p.Group.Master != p.Group.Address {
				continue
			}
			if strings.HasPrefix(p.Group.Master, "192.0.2.1:") {
				return fmt.Sprint(p.Group), p.Group.SpareVoters == 1
			}
			out, err := broker.Command(l.t, "members", "transfer", "192.0.2.1:61619").CombinedOutput()
			return fmt.Sprint(string(out), err), false
		}
		return fmt.Sprint(len(found), " members, no master ", err), false
	})
}

// bridgeFrom starts a broker with a bridge to the group. Its URI is the manual's.
func (l *lan) bridgeFrom(kind broker.Kind) *broker.Broker {
	uri := "masterslave:(" + strings.Join(l.connectors, ",") + ")"
	if kind.Real() {
		const each = "?connectionTimeout=1000&soTimeout=7000"
		uri = "masterslave:(" + strings.Join(l.connectors, each+",") + each +
			")?initialReconnectDelay=100"
	}
	return broker.Start(l.t, kind, broker.Options{Name: "edge-" + kind.String(),
		Connectors: []broker.Connector{{Name: "up", URI: uri, Attributes: `duplex="true"`}}})
}
