package bench

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"hopwire/test/bench/load"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/child"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
)

// peer describes a broker of another maker, and how to start it.
type peer struct {
	key        string // selects it in PEERS
	name       string
	program    string // path of the executable; the PATH is searched if it is not there
	install    string // the command that installs it
	protocol   load.Protocol
	transient  bool   // runs the cases with non-persistent messages
	persistent bool   // runs those with persistent messages
	jvm        bool   // needs a long warm-up
	terms      string // how its workload differs from the others'
	version    string // pattern that finds the version in its log
	config     string // {port} and {dir} are filled in
	// prepare completes the command, given the path of the configuration file. It returns the terms
	// that depend on this machine.
	prepare func(l *lab, cmd *exec.Cmd, config string) string
}

var natsServer = filepath.Join(need.Cache(), "nats", "bin", "nats-server")

var peers = []peer{{
	key: "artemis", name: "Artemis", install: "make deps-bench",
	program:   filepath.Join(need.Cache(), "artemis", "bin", "artemis"),
	transient: true, persistent: true, jvm: true,
	version: `Message Broker version (\S+)`, prepare: artemis,
	terms: openWireTerms + "; as `artemis create` sets it up, without the web console",
	config: "--silent --user bench --password bench --allow-anonymous --no-web --no-amqp-acceptor " +
		"--no-mqtt-acceptor --no-stomp-acceptor --no-hornetq-acceptor " +
		"--host 127.0.0.1 --default-port {port}",
}, {
	key: "nats", name: "core NATS", program: natsServer, install: "make deps-bench",
	protocol: load.NATS, transient: true, version: `Version: +(\S+)`, prepare: configFlag,
	terms: "its own protocol; it keeps nothing for an absent consumer, and has no acknowledgements; " +
		"a queue is a queue group",
	config: "listen: 127.0.0.1:{port}\n",
}, {
	key: "jetstream", name: "JetStream", program: natsServer, install: "make deps-bench",
	protocol: load.NATS, persistent: true, version: `Version: +(\S+)`, prepare: configFlag,
	terms: "a work queue in files with one replica and `sync_interval: always`, " +
		"without which it confirms before it syncs; consumers acknowledge each message",
	config: "listen: 127.0.0.1:{port}\njetstream { store_dir: \"{dir}\", sync_interval: always }\n",
}, {
	key: "rabbitmq", name: "RabbitMQ", program: "/usr/lib/rabbitmq/bin/rabbitmq-server",
	install:  "apt-get install rabbitmq-server",
	protocol: load.STOMP, transient: true, persistent: true,
	version: `RabbitMQ\S* (\d[\d.]+)`, prepare: rabbitMQ,
	terms: "classic queues through its STOMP plugin, which costs more than its own AMQP; " +
		"consumers acknowledge each message",
	config: "listeners.tcp = none\nstomp.listeners.tcp.1 = 127.0.0.1:{port}\n",
}, {
	key: "mosquitto", name: "mosquitto", program: "/usr/sbin/mosquitto", install: "make deps",
	protocol: load.MQTT, transient: true, version: `version (\S+)`, prepare: configFlag,
	terms: "MQTT at QoS 0, which has no acknowledgements; a queue is a shared subscription; " +
		"no persistent cases, as it saves only snapshots",
	config: "listener {port} 127.0.0.1\nallow_anonymous true\nmax_queued_messages 0\n" +
		"set_tcp_nodelay true\nuser root\n", // switching user would let it outlive this process
}}

const openWireTerms = "OpenWire; consumers acknowledge each message"

// peerOf returns the peer with a key of PEERS.
func peerOf(key string) peer {
	return peers[slices.IndexFunc(peers, func(p peer) bool { return p.key == key })]
}

// takes reports whether the peer runs a load.
func (p peer) takes(o load.Options) bool {
	if o.Persistent {
		return p.persistent
	}
	return p.transient
}

// find returns the path of the peer's executable.
func (p peer) find() (string, error) {
	if path, err := exec.LookPath(p.program); err == nil {
		return path, nil
	}
	return exec.LookPath(filepath.Base(p.program))
}

// artemis creates an instance, with the configuration file as the options of `artemis create`. That
// command chooses the type of journal and measures the disk to set journal-buffer-timeout.
func artemis(l *lab, cmd *exec.Cmd, config string) string {
	options, err := os.ReadFile(config)
	must.OK(l.t, err)
	instance := filepath.Join(cmd.Dir, "instance")
	args := append(append([]string{"create"}, strings.Fields(string(options))...), instance)
	l.settle(l.pids...)
	if said, err := exec.CommandContext(l.step(), cmd.Path, args...).CombinedOutput(); err != nil {
		l.t.Fatalf("artemis create: %v\n%s", err, said)
	}
	cmd.Path = filepath.Join(instance, "bin", "artemis") // this script execs the JVM
	cmd.Args = []string{cmd.Path, "run"}

	file := filepath.Join(instance, "etc", "broker.xml")
	xml, err := os.ReadFile(file)
	must.OK(l.t, err)
	// By default it blocks producers once 90 % of the disk is used, however much is left.
	xml = regexp.MustCompile(`<max-disk-usage>\d+`).ReplaceAll(xml, []byte("<max-disk-usage>-1"))
	must.OK(l.t, os.WriteFile(file, xml, 0o644))
	var terms strings.Builder
	setting := regexp.MustCompile(`<(journal-(?:type|datasync|buffer-timeout))>(\w+)<`)
	for _, m := range setting.FindAllSubmatch(xml, -1) {
		fmt.Fprintf(&terms, "; %s %s", m[1], m[2])
	}
	return terms.String()
}

func configFlag(_ *lab, cmd *exec.Cmd, config string) string {
	cmd.Args = append(cmd.Args, "-c", config)
	return ""
}

func rabbitMQ(l *lab, cmd *exec.Cmd, config string) string {
	l.rabbitNode(cmd, config, "bench", l.nameServer("epmd"))
	return ""
}

// nameServer starts a private name server of Erlang, because the one that Erlang would start never
// exits. It returns the port.
func (l *lab) nameServer(epmd string) string {
	port := fmt.Sprint(broker.FreePort(l.t))
	l.spawn(exec.Command(epmd, "-address", "127.0.0.1", "-port", port))
	return port
}

// rabbitNode isolates a broker from any RabbitMQ already running on the machine. names is the port
// of its name server.
func (l *lab) rabbitNode(cmd *exec.Cmd, config, node, names string) {
	plugins := filepath.Join(cmd.Dir, "plugins")
	must.OK(l.t, os.WriteFile(plugins, []byte("[rabbitmq_stomp].\n"), 0o644))
	cmd.Env = append(cmd.Environ(), "HOME="+cmd.Dir, "ERL_EPMD_PORT="+names,
		"RABBITMQ_NODENAME="+node+"@localhost", "RABBITMQ_CONFIG_FILE="+config,
		"RABBITMQ_ENABLED_PLUGINS_FILE="+plugins, "RABBITMQ_MNESIA_BASE="+cmd.Dir,
		"RABBITMQ_LOG_BASE="+cmd.Dir, fmt.Sprint("RABBITMQ_DIST_PORT=", broker.FreePort(l.t)),
		"RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS=-noinput -kernel inet_dist_use_interface {127,0,0,1}",
		"RABBITMQ_ALLOW_INPUT=1") // makes the script exec the broker instead of forking it
}

// spawn starts a process that is killed when the test ends or this process exits.
func (l *lab) spawn(cmd *exec.Cmd) {
	p := child.Start(l.t, cmd)
	l.pids = append(l.pids, p.PID())
	l.t.Cleanup(p.Kill)
}

// rival is a running broker. Each rival is one column of the table.
type rival struct {
	peer
	addr string
	pid  int
}

func (r rival) load(o load.Options) load.Options {
	o.Protocol, o.ProducerAddr, o.PIDs = r.protocol, r.addr, []int{r.pid}
	return o
}

func (l *lab) startPeer(p peer, program string) rival { return l.launchPeer(p, program)() }

// launchPeer starts a peer, and returns a function that waits until it answers.
func (l *lab) launchPeer(p peer, program string) (ready func() rival) {
	dir, port := l.t.TempDir(), fmt.Sprint(broker.FreePort(l.t))
	config := filepath.Join(dir, "peer.conf")
	text := strings.NewReplacer("{port}", port, "{dir}", dir).Replace(p.config)
	must.OK(l.t, os.WriteFile(config, []byte(text), 0o644))
	log, err := os.Create(filepath.Join(dir, "out.log"))
	must.OK(l.t, err)
	defer log.Close()
	cmd := exec.Command(program)
	cmd.Dir, cmd.Stdout, cmd.Stderr = dir, log, log
	p.terms += p.prepare(l, cmd, config)
	l.spawn(cmd)
	r := rival{p, "127.0.0.1:" + port, cmd.Process.Pid}
	return func() rival {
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
}
