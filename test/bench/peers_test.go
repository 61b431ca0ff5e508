package bench

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"hopwire/test/bench/load"
	"hopwire/test/interop/broker"
)

// peer describes a third-party broker that uses another protocol.
type peer struct {
	name     string
	debian   string // name of its Debian package and executable
	folder   string // directory of the executable
	protocol load.Protocol
	stores   bool   // supports persistent messages
	terms    string // how its workload differs from the others'
	version  string // pattern that finds the version in its log
	config   string // {port} and {dir} are filled in
	prepare  func(l *lab, cmd *exec.Cmd, config string)
}

var peers = []peer{{
	name: "RabbitMQ", debian: "rabbitmq-server", folder: "/usr/lib/rabbitmq/bin",
	protocol: load.STOMP, stores: true, version: `RabbitMQ\S* (\d[\d.]+)`, prepare: rabbitMQ,
	terms: "classic queues through its STOMP plugin, which costs more than its own AMQP; " +
		"consumers acknowledge each message",
	config: "listeners.tcp = none\nstomp.listeners.tcp.1 = 127.0.0.1:{port}\n",
}, {
	name: "NATS", debian: "nats-server", folder: "/usr/sbin",
	protocol: load.NATS, stores: true, version: `Version: +(\S+)`, prepare: configFlag,
	terms: "non-persistent is core NATS, which keeps nothing and has no acknowledgements; " +
		"persistent is a JetStream work queue in files, each message acknowledged, " +
		"which by default confirms before it syncs",
	config: "listen: 127.0.0.1:{port}\njetstream { store_dir: \"{dir}\" }\n",
}, {
	name: "mosquitto", debian: "mosquitto", folder: "/usr/sbin",
	protocol: load.MQTT, version: `version (\S+)`, prepare: configFlag,
	terms: "MQTT at QoS 0, which has no acknowledgements; a queue is a shared subscription; " +
		"no persistent cases, as it saves only snapshots",
	config: "listener {port} 127.0.0.1\nallow_anonymous true\nmax_queued_messages 0\n" +
		"set_tcp_nodelay true\nuser root\n", // switching user would let it outlive this process
}}

func configFlag(_ *lab, cmd *exec.Cmd, config string) { cmd.Args = append(cmd.Args, "-c", config) }

// rabbitMQ isolates the broker from any RabbitMQ already running on the machine. It starts a
// private name server (epmd), because the one that Erlang would start never exits.
func rabbitMQ(l *lab, cmd *exec.Cmd, config string) {
	names := fmt.Sprint(broker.FreePort(l.t))
	l.spawn(exec.Command("epmd", "-address", "127.0.0.1", "-port", names))
	plugins := filepath.Join(cmd.Dir, "plugins")
	l.check(os.WriteFile(plugins, []byte("[rabbitmq_stomp].\n"), 0o644))
	cmd.Env = append(cmd.Environ(), "HOME="+cmd.Dir, "ERL_EPMD_PORT="+names,
		"RABBITMQ_NODENAME=bench@localhost", "RABBITMQ_CONFIG_FILE="+config,
		"RABBITMQ_ENABLED_PLUGINS_FILE="+plugins, "RABBITMQ_MNESIA_BASE="+cmd.Dir,
		"RABBITMQ_LOG_BASE="+cmd.Dir, fmt.Sprint("RABBITMQ_DIST_PORT=", broker.FreePort(l.t)),
		"RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS=-noinput -kernel inet_dist_use_interface {127,0,0,1}",
		"RABBITMQ_ALLOW_INPUT=1") // makes the script exec the broker instead of forking it
}

// spawn starts a process that is killed when the test ends or this process exits.
func (l *lab) spawn(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	l.check(cmd.Start())
	l.pids = append(l.pids, cmd.Process.Pid)
	l.t.Cleanup(func() {
		_ = cmd.Process.Kill() // it may have exited already
		_ = cmd.Wait()
	})
}

// rival is a running broker. Each rival is one column of the table.
type rival struct {
	peer
	addr   string
	pid    int
	warmUp time.Duration // for each load
}

func (r rival) takes(o load.Options) bool { return r.stores || !o.Persistent }

func (r rival) load(o load.Options) load.Options {
	o.Protocol, o.ProducerAddr, o.PIDs = r.protocol, r.addr, []int{r.pid}
	return o
}

func (l *lab) startPeer(p peer, program string) rival {
	dir, port := l.t.TempDir(), fmt.Sprint(broker.FreePort(l.t))
	config := filepath.Join(dir, "peer.conf")
	text := strings.NewReplacer("{port}", port, "{dir}", dir).Replace(p.config)
	l.check(os.WriteFile(config, []byte(text), 0o644))
	log, err := os.Create(filepath.Join(dir, "out.log"))
	l.check(err)
	defer log.Close()
	cmd := exec.Command(program)
	cmd.Dir, cmd.Stdout, cmd.Stderr = dir, log, log
	p.prepare(l, cmd, config)
	l.spawn(cmd)
	r := rival{p, "127.0.0.1:" + port, cmd.Process.Pid, l.measure / 4}
	_, failed := load.Greeted(l.step(), l.aim(r.load(load.Options{})))
	said, err := os.ReadFile(log.Name())
	if err := cmp.Or(failed, err); err != nil {
		l.t.Fatalf("%s: %v\n%s", p.name, err, said)
	}
	if m := regexp.MustCompile(p.version).FindSubmatch(said); m != nil {
		r.name += " " + string(m[1])
	}
	return r
}

// rivals starts Hopwire, ActiveMQ and the peers that are installed.
func (l *lab) rivals() (all []rival) {
	for _, k := range []broker.Kind{broker.Hopwire, broker.ActiveMQ} {
		b := l.chain(k)[0]
		p := peer{name: l.title(k), stores: true, terms: "OpenWire; consumers acknowledge each message"}
		r := rival{p, b.Addr(), b.PID(), l.measure / 4}
		if k.Real() {
			r.warmUp = 2 * l.measure
		}
		all = append(all, r)
	}
	for _, p := range peers {
		program, err := exec.LookPath(filepath.Join(p.folder, p.debian))
		if err != nil {
			program, err = exec.LookPath(p.debian)
		}
		if err != nil {
			fmt.Fprintf(l.out, "Skipped: %s is not installed (Debian's %s).\n\n", p.name, p.debian)
			continue
		}
		all = append(all, l.startPeer(p, program))
	}
	return all
}

// peerLoads are the loads of rows 1, 2 and so on.
var peerLoads = []load.Options{
	transient, small, large, crowd, fanOut, persistent, synced, syncedCrowd, windowed,
}

// compare measures a load on every rival and returns one table cell for each.
func (l *lab) compare(number string, o load.Options, rivals []rival) (cells []string) {
	all := make([]samples, len(rivals))
	for round := range l.rounds {
		for i, r := range rivals {
			if r.takes(o) {
				all[i] = append(all[i], l.run(r.load(o)))
				fmt.Fprintf(l.log, "round %d, row %s, %-16s  %v\n", round+1, number, r.name, all[i][round])
			}
		}
	}
	for _, s := range all {
		text := ""
		if s != nil {
			text = cpu.show(s.median(cpu)) + ", " + rate.show(s.median(rate))
		}
		cells = append(cells, text)
	}
	return cells
}

func TestMeasurePeers(t *testing.T) {
	l := measuring(t)
	l.heading()
	rivals, columns := l.rivals(), []string{"#", "case: CPU, rate"}
	for _, r := range rivals {
		columns = append(columns, r.name)
		for _, o := range peerLoads {
			if r.takes(o) {
				l.unread(r.warmUp, func() { l.run(r.load(o)) })
			}
		}
	}
	l.columns(columns...)
	for i, o := range peerLoads {
		number := fmt.Sprint(i + 1)
		chosen, err := choose(number)
		l.check(err)
		l.cells(append([]string{number, chosen[0].rows[0].title}, l.compare(number, o, rivals)...)...)
	}
	fmt.Fprintln(l.out)
	for _, r := range rivals {
		fmt.Fprintf(l.out, "* %s: %s.", r.name, r.terms)
		if r.stores {
			fmt.Fprint(l.out, " ", tellSyncs(l.syncs(l.aim(r.load(synced)))))
		}
		fmt.Fprintln(l.out)
	}
}
