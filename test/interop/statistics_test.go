package interop

import (
	"maps"
	"slices"
	"strings"

	"hopwire/test/interop/jms"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// statisticsScenarios query the statistics plugin.
var statisticsScenarios = []scenario{
	{"statistics have the names and types of ActiveMQ", func(p *program) {
		p.send(p.queue(""), 1)
		for _, of := range []string{"Broker", "Destination." + p.name, "Destination" + p.name} {
			for _, m := range p.statistics(of) {
				p.say("%s, correlation id %q", of, m.CorrelationID)
				for _, name := range slices.Sorted(maps.Keys(m.Map)) {
					kind, _, _ := strings.Cut(m.Map[name], ":")
					p.say("  %s %s", name, kind)
				}
			}
		}
	}},
	{"statistics count as ActiveMQ does", func(p *program) {
		topic, queue := p.topic(".t"), p.queue(".q")
		offline := p.as("off").Session(jms.Auto).Consumer(p.durable(topic))
		must.OK(p.t, offline.Close())
		conn := p.as("on")
		options := p.durable(topic)
		options.Pull = true
		durable := conn.Session(jms.Client).Consumer(options)
		plain := p.pull(conn.Session(jms.Client), topic)
		worker := p.pull(conn.Session(jms.Client), queue)
		conn.Send(topic, 3, "m{}")
		conn.Send(queue, 4, "m{}")
		durable.Receive(3, wait.Timeout)
		worker.Receive(4, wait.Timeout)
		plain.Receive(3, wait.Timeout)
		p.counters(conn, "topic", ".t")
		p.counters(conn, "queue", ".q")
		must.OK(p.t, plain.Ack())
		must.OK(p.t, worker.Ack())
		p.counters(conn, "topic", ".t")
		p.counters(conn, "queue", ".q")
	}},
	{"statistics tell of subscriptions", func(p *program) {
		conn := p.as("r")
		s := conn.Session(jms.Client)
		q := s.Consumer(jms.ConsumerOptions{Dest: p.queue(".q?consumer.exclusive=true"), Pull: true,
			Selector: "JMSPriority > 1"})
		p.pull(s, p.topic(".t?consumer.prefetchSize=2"))
		conn.Session(jms.Auto).Consumer(p.durable(p.topic(".durable")))
		p.send(p.queue(".q"), 1)
		p.one(q)
		must.OK(p.t, q.Ack())
		conn.Send(p.queue(".q"), 2, "m{}") // ordered after the acknowledgement
		q.Receive(2, wait.Timeout)
		p.send(p.topic(".t"), 3)
		for _, m := range p.statistics("Subscription") {
			if !strings.HasPrefix(m.Entry("destinationName"), p.name) {
				continue
			}
			p.say("correlation id %q", m.CorrelationID)
			for _, name := range slices.Sorted(maps.Keys(m.Map)) {
				value := m.Map[name]
				if strings.HasPrefix(name, "broker") || name == "connectionId" {
					value, _, _ = strings.Cut(value, ":")
				}
				p.say("  %s %s", name, value)
			}
		}
	}},
}

func (p *program) statistics(of string) []jms.Msg {
	p.t.Helper()
	return p.conn.Ask(jms.SendOptions{Dest: "queue://ActiveMQ.Statistics." + of, Kind: "none",
		CorrelationID: "asked"}, wait.Timeout)
}

// counters queries statistics over conn, so that they include that connection's acknowledgements.
func (p *program) counters(conn *jms.Conn, kind, suffix string) {
	p.t.Helper()
	for _, m := range conn.Ask(jms.SendOptions{Kind: "none",
		Dest: kind + "://ActiveMQ.Statistics.Destination." + p.name + suffix}, wait.Timeout) {
		p.say("%s", kind)
		for _, name := range []string{"size", "enqueueCount", "dequeueCount", "dispatchCount",
			"inflightCount", "expiredCount", "consumerCount"} {
			p.say("  %s %s", name, m.Entry(name))
		}
	}
}
