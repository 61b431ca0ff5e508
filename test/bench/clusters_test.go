package bench

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"hopwire/test/bench/load"
	"hopwire/test/interop/broker"
	"hopwire/test/interop/membership"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// replicas is the size of each cluster.
const replicas = 3

// cluster is the running processes of a broker that replicates. Each is one column of a table.
type cluster struct {
	name, terms string
	// aim directs a load at a new queue, on the process that leads it.
	aim func(load.Options) load.Options
}

// members is a replicated store.
type members struct {
	*lab
	all []*broker.Broker
}

func (l *lab) startMembers(k broker.Kind) *members {
	m, o := &members{lab: l}, l.options()
	var addresses []string
	for range replicas {
		addresses = append(addresses, fmt.Sprint("tcp://127.0.0.1:", broker.FreePort(l.t)))
	}
	for _, address := range addresses {
		o.Member = &broker.Member{Bind: address, Advertise: address, Members: addresses}
		b := broker.New(l.t, k, o)
		b.Launch()
		m.all, l.pids = append(m.all, b), append(l.pids, b.PID())
	}
	return m
}

// roles waits until each member has a copy and a vote, and returns the master and a slave.
func (m *members) roles() (master, slave *broker.Broker) {
	for _, b := range m.all {
		wait.For(m.t, wait.Timeout, "a whole group", func() (string, bool) {
			return membership.SeesWhole(m.t.Context(), b, replicas)
		})
	}
	at := -1
	wait.For(m.t, wait.Timeout, "a master", func() (string, bool) {
		g, err := membership.View(m.t.Context(), m.all[0])
		at = slices.IndexFunc(m.all, func(b *broker.Broker) bool { return b.Member() == g.Master })
		return fmt.Sprint(err), at >= 0
	})
	_, err := load.Greeted(m.step(), m.lab.aim(load.Options{}, m.all[at]))
	must.OK(m.t, err)
	return m.all[at], m.all[(at+1)%replicas]
}

func (m *members) aim(o load.Options) load.Options {
	master, _ := m.roles()
	o = m.lab.aim(o, m.all...)
	o.ProducerAddr, o.ConsumerAddr = master.Addr(), master.Addr()
	return o
}

// clusters starts those of the named peers that replicate and are installed.
func (l *lab) clusters(keys []string) (all []cluster) {
	for _, p := range peers {
		start := l.jetStreams
		switch {
		case !slices.Contains(keys, p.key):
			continue
		case p.key == "rabbitmq": // quorum queues have become much faster since Debian's version
			start, p = l.quorumQueues, newerRabbitMQ(p)
		case p.key != "jetstream":
			continue
		}
		if _, err := exec.LookPath(p.program); err != nil {
			fmt.Fprintf(l.out, "Skipped: %s is not installed; run: %s\n\n", p.name, p.install)
			continue
		}
		all = append(all, start(p))
	}
	return all
}

// startNodes starts a peer three times at once, each as adapt has changed it.
func (l *lab) startNodes(p peer, adapt func(node *peer, i int)) (nodes []rival) {
	var launched []func() rival
	for i := range replicas {
		node := p
		adapt(&node, i)
		launched = append(launched, l.launchPeer(node, p.program))
	}
	for _, ready := range launched {
		nodes = append(nodes, ready())
	}
	return nodes
}

// aimAtNodes directs a load at a new queue, on the first node.
func (l *lab) aimAtNodes(o load.Options, nodes []rival) load.Options {
	o = l.aim(nodes[0].load(o))
	o.Replicas = replicas
	for _, other := range nodes[1:] {
		o.PIDs = append(o.PIDs, other.pid)
	}
	return o
}

func nodeName(i int) string { return fmt.Sprint("node", i) }

func (l *lab) jetStreams(p peer) cluster {
	var routes []string
	for range replicas {
		routes = append(routes, fmt.Sprint("127.0.0.1:", broker.FreePort(l.t)))
	}
	nodes := l.startNodes(p, func(node *peer, i int) {
		node.config += fmt.Sprintf("server_name: %s\ncluster { name: bench, listen: %q, routes: [%s] }\n",
			nodeName(i), routes[i], `"nats://`+strings.Join(routes, `", "nats://`)+`"`)
	})
	aim := func(o load.Options) load.Options {
		o = l.aimAtNodes(o, nodes)
		wait.For(l.t, wait.Timeout, "a leader of the stream", func() (string, bool) {
			// A cluster that is still forming does not answer.
			ctx, cancel := context.WithTimeout(l.t.Context(), 3*time.Second)
			defer cancel()
			leader, err := load.StreamLeader(ctx, o)
			for i, node := range nodes {
				if leader == nodeName(i) {
					o.ProducerAddr = node.addr
				}
			}
			return fmt.Sprint(err), leader != ""
		})
		return o
	}
	return cluster{nodes[0].name, strings.Replace(p.terms, "one replica", "three replicas", 1), aim}
}

var rabbitPrefix = filepath.Join(need.Cache(), "rabbitmq")

// newerRabbitMQ replaces Debian's RabbitMQ with that of make deps-bench.
func newerRabbitMQ(p peer) peer {
	p.install = "make deps-bench, with micromamba"
	p.program = filepath.Join(rabbitPrefix, "lib", "rabbitmq", "sbin", "rabbitmq-server")
	return p
}

func (l *lab) quorumQueues(p peer) cluster {
	bin := filepath.Join(rabbitPrefix, "bin")
	names := l.nameServer(filepath.Join(bin, "epmd"))
	p.config += "cluster_formation.peer_discovery_backend = classic_config\n"
	for i := range replicas {
		p.config += fmt.Sprintf("cluster_formation.classic_config.nodes.%d = %s@localhost\n", i+1,
			nodeName(i))
	}
	nodes := l.startNodes(p, func(node *peer, i int) {
		node.prepare = func(l *lab, cmd *exec.Cmd, config string) string {
			l.rabbitNode(cmd, config, nodeName(i), names)
			must.OK(l.t, os.WriteFile(filepath.Join(cmd.Dir, ".erlang.cookie"), []byte("bench"+names),
				0o600))
			cmd.Env = append(cmd.Env, "PATH="+bin+":"+os.Getenv("PATH"))
			return ""
		}
	})
	// A queue is led by the node on which it is declared.
	aim := func(o load.Options) load.Options { return l.aimAtNodes(o, nodes) }
	return cluster{nodes[0].name, strings.Replace(p.terms, "classic", "quorum", 1), aim}
}
