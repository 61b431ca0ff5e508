package failover

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"hopwire/internal/base/rungroup"
	"hopwire/internal/manage"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/child"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// wan is the group of hopwire init --hosts, with a machine for each host. Each site has a switch in
// the test's own namespace, and the test is at the second site if there is one.
type wan struct {
	t             *testing.T
	dir           string
	own           machine
	first, second []*host
}

// host is a machine of a wan.
type host struct {
	w       *wan
	machine machine
	name    string
	process *child.Process
	log     wait.Output
}

// siteDelay is half of the round trip between the sites.
const siteDelay = 25 * time.Millisecond

func newWAN(t *testing.T, twoSites bool) *wan {
	w := &wan{t: t, dir: filepath.Join(t.TempDir(), "prod"),
		own: machine{t, strconv.Itoa(os.Getpid())}}
	w.first = w.addSite("first", 11)
	args, testers := []string{"init", "--replicated", "--hosts", names(w.first), w.dir}, "first"
	if twoSites {
		w.second = w.addSite("second", 21)
		w.linkSites()
		args = append(args, "--second-site", names(w.second))
		testers = "second"
	}
	w.own.run("ip link set lo up; ip address add 192.0.2.1/24 dev %s;"+
		" echo 1 > /proc/sys/net/ipv4/conf/all/arp_ignore", testers)
	w.expect(broker.Command(t, args...), 0)
	for _, h := range slices.Concat(w.first, w.second) {
		h.start()
	}
	w.first[0].awaitWhole()
	return w
}

func names(site []*host) string {
	var list []string
	for _, h := range site {
		list = append(list, h.name)
	}
	return strings.Join(list, ",")
}

func (w *wan) addSite(name string, from int) (site []*host) {
	w.own.run("ip link add name %s address 02:00:00:00:00:%d type bridge; ip link set %[1]s up",
		name, from)
	for n := from; n < from+3; n++ {
		h := &host{w: w, machine: newMachine(w.t), name: fmt.Sprint("192.0.2.", n)}
		w.own.run("ip link add port%d type veth peer name eth0 netns %s;"+
			" ip link set port%[1]d master %[3]s up", n, h.machine.pid, name)
		h.machine.run("ip link set lo up; ip link set eth0 up; ip address add %s/24 dev eth0", h.name)
		w.t.Cleanup(func() {
			if log := h.log.String(); w.t.Failed() {
				w.t.Logf("%s:\n%s", h.name, log[max(0, len(log)-4000):])
			}
		})
		site = append(site, h)
	}
	return site
}

// linkSites joins the switches by two TAP devices, because not every kernel has netem.
func (w *wan) linkSites() {
	group := rungroup.New(w.t.Context())
	w.t.Cleanup(func() { must.OK(w.t, group.Wait()) })
	first, second := w.openTAP("first"), w.openTAP("second")
	delayFrames(group, first, second)
	delayFrames(group, second, first)
}

func (w *wan) openTAP(site string) *os.File {
	fd := must.Get(unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0))(w.t)
	request := must.Get(unix.NewIfreq("tap-" + site))(w.t)
	request.SetUint16(unix.IFF_TAP | unix.IFF_NO_PI)
	must.OK(w.t, unix.IoctlIfreq(fd, unix.TUNSETIFF, request))
	tap := os.NewFile(uintptr(fd), site)
	w.t.Cleanup(func() { must.OK(w.t, tap.Close()) })
	w.own.run("ip link set tap-%s master %[1]s up", site)
	return tap
}

// delayFrames passes frames on until from is closed.
func delayFrames(group *rungroup.Group, from, to *os.File) {
	type frame struct {
		data []byte
		due  time.Time
	}
	line := make(chan frame, 10_000)
	group.Go("read frames", func(context.Context) error {
		defer close(line)
		buffer := make([]byte, 1<<16)
		for n, err := from.Read(buffer); err == nil; n, err = from.Read(buffer) {
			line <- frame{slices.Clone(buffer[:n]), time.Now().Add(siteDelay)}
		}
		return nil
	})
	group.Go("write frames", func(ctx context.Context) error {
		for f := range line {
			if rungroup.Sleep(ctx, time.Until(f.due)) == nil {
				_, _ = to.Write(f.data) // a network may lose frames
			}
		}
		return nil
	})
}

func (w *wan) cut()  { w.own.run("ip link set tap-first nomaster") }
func (w *wan) heal() { w.own.run("ip link set tap-first master first") }

// expect runs a command, and checks its exit code and its output.
func (w *wan) expect(cmd *exec.Cmd, code int, texts ...string) string {
	w.t.Helper()
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != code || !containsAll(string(out), texts) {
		w.t.Fatalf("%q: %v, want exit code %d and %q in:\n%s", cmd.Args, err, code, texts, out)
	}
	return string(out)
}

func containsAll(out string, texts []string) bool {
	return !slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(out, text) })
}

// hopwire returns a command for a machine, after the env.sh of a folder if that is not "".
func (w *wan) hopwire(m machine, folder string, args ...string) *exec.Cmd {
	plain := broker.Command(w.t, args...)
	args = plain.Args
	if folder != "" {
		script := filepath.Join(w.dir, folder, "env.sh")
		args = append([]string{"bash", "-c", `. "$0" && exec "$@"`, script}, args...)
	}
	cmd := m.command(args...)
	cmd.Env = append(slices.Clone(plain.Env), "NO_PROXY=*", "no_proxy=*")
	return cmd
}

func (h *host) address() string { return h.name + ":61619" }

func (h *host) path(name string) string { return filepath.Join(h.w.dir, h.name, name) }

func (h *host) start() {
	cmd := h.w.hopwire(h.machine, "", "start", h.path("conf/activemq.xml"))
	cmd.Stdout = &h.log
	cmd.Stderr = &h.log
	h.process = child.Start(h.w.t, cmd)
	h.w.t.Cleanup(h.process.Kill)
}

// local returns a command for the broker of the host.
func (h *host) local(args ...string) *exec.Cmd {
	return h.w.hopwire(h.machine, "", append(args, "--data-dir", h.path("data"))...)
}

// client returns the command of a client that runs on the host, and uses its broker.
func (h *host) client(args ...string) *exec.Cmd {
	return h.w.hopwire(h.machine, "applications",
		append(args, "--brokerUrl", "failover:(ssl://"+h.name+":61617)")...)
}

// poll spaces the attempts, because each starts a process.
func (h *host) poll(what string, look func() (string, bool)) {
	h.w.t.Helper()
	pace := time.Tick(200 * time.Millisecond)
	wait.For(h.w.t, wait.Timeout, what+" on "+h.name, func() (string, bool) {
		<-pace
		return look()
	})
}

func (h *host) awaitOutput(command string, texts ...string) (out string) {
	h.w.t.Helper()
	h.poll(fmt.Sprintf("%q in %s", texts, command), func() (string, bool) {
		text, _ := h.local(command).CombinedOutput() // the exit code depends on the findings
		out = strings.Join(strings.Fields(string(text)), " ")
		return string(text), containsAll(out, texts)
	})
	return out
}

func (h *host) awaitView(what string, test func(*manage.Group) bool) (view *manage.Group) {
	h.w.t.Helper()
	h.poll(what, func() (string, bool) {
		out, err := h.local("members", "--json").Output()
		var views []*manage.Group
		if err != nil || json.Unmarshal(out, &views) != nil {
			return fmt.Sprint(err), false
		}
		view = views[0]
		return string(out), test(view)
	})
	return view
}

// awaitWhole waits until all members are ready and up to date, and returns the master.
func (h *host) awaitWhole() *host {
	h.w.t.Helper()
	view := h.awaitView("a whole group", func(g *manage.Group) bool {
		return g.Master != "" && !slices.ContainsFunc(g.Members, func(m manage.Member) bool {
			return !m.IsReady() || m.Role == manage.RoleJoining || m.BehindMs == nil || *m.BehindMs > 1000
		})
	})
	all := slices.Concat(h.w.first, h.w.second)
	return all[slices.IndexFunc(all, func(x *host) bool { return x.address() == view.Master })]
}

// moveStoreAside restarts the broker on an empty directory.
func (h *host) moveStoreAside() {
	h.process.Kill()
	must.OK(h.w.t, os.Rename(h.path("data/store"), filepath.Join(h.w.t.TempDir(), "store")))
	h.start()
}
