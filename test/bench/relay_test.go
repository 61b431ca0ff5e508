package bench

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"hopwire/client"
	"hopwire/internal/netio/transport"
	"hopwire/test/bench/load"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/certs"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
)

func TestMeasureRelay(t *testing.T) { measuring(t).relayTable() }

// relayTable compares the clients of a slave with those of its master, in one group.
func (l *lab) relayTable() {
	l.heading()
	m := &members{lab: l, all: broker.StartRelayingGroup(l.t, l.options())}
	for _, b := range m.all {
		l.pids = append(l.pids, b.PID())
	}
	master, slave := m.roles()
	at := func(name string, producer, consumer *broker.Broker) cluster {
		return cluster{name: name, aim: func(o load.Options) load.Options {
			o = l.aim(o, m.all...)
			o.ProducerAddr = producer.Addr()
			o.ConsumerAddr = consumer.Addr()
			return o
		}}
	}
	ways := []cluster{at("direct", master, master), at("producer relayed", slave, master),
		at("both relayed", slave, slave)}
	l.columns("case", ways[0].name, ways[1].name, ways[2].name)
	for _, r := range chooseReplicated("80,81") {
		l.printShares(r.title, l.compareClusters(r, ways))
		// A consumer that keeps up confirms many messages before the disks do.
		stored, n := make([]samples, 2), min(2000*r.load.Window, 30_000)/l.shrink
		for range l.rounds {
			for i := range stored {
				l.settle(l.pids...)
				took := l.fill(ways[i].aim(r.load), n)
				stored[i] = append(stored[i], figures{rate: float64(n) / millis(took)})
			}
		}
		l.printShares(r.title+", no consumer", stored)
	}
	fmt.Fprint(l.out, "\nThe target for a relayed client is 70 % of the direct rate.\n\n")
	for _, b := range m.all {
		discard(b)
	}
	l.columns("idle clients of a slave", "its memory for each", "target")
	l.idleRelayed(false)
	l.idleRelayed(true)
}

// printShares prints rates, each with its share of the first.
func (l *lab) printShares(title string, all []samples) {
	cells := []string{title, all[0].show(rate), "", ""}
	for i, s := range all[1:] {
		cells[2+i] = fmt.Sprintf("%s, %.0f %%", s.show(rate), 100*s.median(rate)/all[0].median(rate))
	}
	l.cells(cells...)
}

// idleRelayed measures a new slave with 10,000 clients, or as many as its open files allow.
func (l *lab) idleRelayed(withTLS bool) {
	const ownFiles = 200
	files := must.Get(transport.RaiseOpenFiles())(l.t)
	n := int(min(10_000, (files-transport.ReservedFiles(files)-ownFiles)/2)) / l.shrink
	ca, o := certs.NewCA(l.t, "ca"), l.options()
	o.TLS = "ssl"
	o.Elements = certs.SSLContext(l.t, ca.Issue("CN=broker", certs.Hosts("127.0.0.1")))
	m := &members{lab: l, all: broker.StartRelayingGroup(l.t, o)}
	_, slave := m.roles()
	url, title := slave.URL(), thousands(n)
	var options []client.Option
	if withTLS {
		url = slave.TLSURL("127.0.0.1")
		title += " with TLS"
		options = append(options, client.WithTLS(ca.ClientConfig()))
	}
	ctx, cost := l.step(), l.meter(slave)
	var idle []*client.Conn
	for range n {
		idle = append(idle, must.Get(client.Dial(ctx, url, options...))(l.t))
	}
	l.cells(title, samples{cost(n)}.show(rssEach), "100 kB")
	for _, conn := range idle {
		must.OK(l.t, conn.Close(ctx))
	}
	for _, b := range m.all {
		discard(b)
	}
}

func TestRelayedClientsCanBeMeasured(t *testing.T) {
	need.Soak(t)
	var out strings.Builder
	newLab(t, brief, &out, io.Discard).relayTable()
	for _, row := range []string{"100 sends in flight", "one send at a time", "with TLS"} {
		if !strings.Contains(out.String(), row+" |") {
			t.Errorf("no row %q in\n%s", row, &out)
		}
	}
}
