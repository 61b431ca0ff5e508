package interop

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"hopwire/test/interop/jms"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// soon is how long to wait for something that may never happen.
const soon = 2 * time.Second

// span describes a consumer of several destinations. A body's first letter selects its destination:
// a0 and a1 go to one queue, b0 to another, and capital letters go to topics.
type span struct {
	p     *program
	title string
	dest  string // of the consumer
	under string // the part of the name before the letter
	n     int    // prefetch
}

// pattern returns a span that uses a wildcard. members returns one that lists destinations by name.
func (p *program) pattern(title, letters string) span {
	s := span{p: p, title: title, under: "." + strings.ReplaceAll(title, " ", "-") + "."}
	s.dest = p.queue(s.under + ">")
	if isTopic(letters[:1]) {
		s.dest = p.topic(s.under + ">")
	}
	return s
}

func (p *program) members(title, letters string) span {
	s := span{p: p, title: title, under: "." + strings.ReplaceAll(title, " ", "-") + "."}
	var names []string
	for _, l := range letters {
		names = append(names, s.of(string(l)))
	}
	s.dest = strings.Join(names, ",")
	return s
}

func isTopic(body string) bool { return body[0] < 'a' }

// of returns the destination for a body.
func (s span) of(body string) string {
	if isTopic(body) {
		return s.p.topic(s.under + body[:1])
	}
	return s.p.queue(s.under + body[:1])
}

// spans calls play once per prefetch size with a span of queues a and b, alternating between a
// wildcard and a composite destination.
func (p *program) spans(play func(s span, conn *jms.Conn), prefetches ...int) {
	for i, n := range prefetches {
		s := p.pattern(fmt.Sprint("pattern ", n), "ab")
		if i%2 == 1 {
			s = p.members(fmt.Sprint("composite ", n), "ab")
		}
		s.n = n
		play(s, p.with(prefetch(n), atOnce))
	}
}

// with connects with the given client URL options.
func (p *program) with(options ...string) *jms.Conn {
	p.t.Helper()
	return p.d.Connect(p.b.URL() + "?" + strings.Join(options, "&"))
}

// atOnce makes clients redeliver without a delay.
const atOnce = "jms.redeliveryPolicy.initialRedeliveryDelay=0" +
	"&jms.redeliveryPolicy.redeliveryDelay=0"

// prefetch returns the URL option that sets the prefetch of all consumers of a connection.
func prefetch(n int) string { return fmt.Sprint("jms.prefetchPolicy.all=", n) }

func (s span) put(bodies ...string) {
	s.p.t.Helper()
	s.until(0, bodies...)
}

// until is like put, but the messages expire after ttl.
func (s span) until(ttl time.Duration, bodies ...string) {
	s.p.t.Helper()
	for _, body := range bodies {
		s.p.conn.Put(jms.SendOptions{Dest: s.of(body), Body: body, TTL: ttl,
			Props: map[string]string{"by": "string:" + s.p.name}})
	}
}

// pause waits for d.
func (p *program) pause(d time.Duration) {
	over := time.Now().Add(d)
	wait.For(p.t, wait.Timeout, "time to go by", func() (string, bool) {
		return "", time.Now().After(over)
	})
}

// feed sends and receives messages one at a time, so that their order is known.
func (s span) feed(c *jms.Consumer, bodies ...string) []jms.Msg {
	s.p.t.Helper()
	var got []jms.Msg
	due := strings.Fields(s.p.nextResult())
	within := soon
	for i, body := range bodies {
		s.put(body)
		if len(got) < len(due) && due[len(got)] == body {
			got = append(got, s.p.one(c))
			continue
		}
		got = append(got, c.Receive(1, within)...)
		if len(got) <= i {
			within = soon / 20 // the remaining messages will not arrive either
		}
	}
	s.got("fed", got)
	return got
}

// got records messages on one line. "!" marks a redelivery, and the delivery count is shown if it
// is above 1.
func (s span) got(label string, messages []jms.Msg) {
	s.p.say("%s, %s:%s", s.title, label, brief(messages))
}

// set is like got, for messages whose order is unspecified.
func (s span) set(label string, messages []jms.Msg) {
	messages = slices.Clone(messages)
	slices.SortStableFunc(messages, func(x, y jms.Msg) int {
		return strings.Compare(brief([]jms.Msg{x}), brief([]jms.Msg{y}))
	})
	s.got(label, messages)
}

func brief(messages []jms.Msg) string {
	line := ""
	for _, m := range messages {
		line += " " + m.Body
		if m.Redelivered {
			line += "!"
		}
		if n := m.Prop("JMSXDeliveryCount"); n != "" && n != "1" {
			line += n
		}
	}
	return line
}

func (s span) failed(what string, err error) { s.p.failed(s.title+", "+what, err) }

// pull opens a consumer without a listener, for use with Receive.
func (s span) pull(session *jms.Session) *jms.Consumer {
	return session.Consumer(jms.ConsumerOptions{Dest: s.dest, Pull: true})
}

// rest records the remaining messages, as received by a new consumer.
func (s span) rest() {
	s.p.t.Helper()
	s.set("left", s.left())
}

func (s span) left() []jms.Msg {
	s.p.t.Helper()
	conn := s.p.d.Connect(s.p.b.URL())
	got := s.p.take(s.pull(conn.Session(jms.Auto)), 100, 300*time.Millisecond)
	must.OK(s.p.t, conn.Close())
	return got
}

// dead records this run's messages in the dead letter queue.
func (s span) dead() {
	s.p.t.Helper()
	c := s.p.session(jms.Auto).Consumer(jms.ConsumerOptions{Dest: "queue://ActiveMQ.DLQ",
		Selector: "by = '" + s.p.name + "'", Pull: true})
	s.set("dead", s.p.take(c, 100, 300*time.Millisecond))
	must.OK(s.p.t, c.Close())
}

// spanScenarios are about acknowledgements of consumers of several queues.
var spanScenarios = []scenario{
	{"messages of several queues are acknowledged one by one", func(p *program) {
		p.spans(func(s span, conn *jms.Conn) {
			for _, mode := range []jms.Mode{jms.Auto, jms.DupsOK} {
				c := s.pull(conn.Session(mode))
				s.feed(c, "a0", "b0", "b1", "a1")
				s.put("a2", "b2")
				s.set(string(mode), p.take(c, 2, soon))
				must.OK(p.t, c.Close())
			}
			must.OK(p.t, conn.Close())
			s.rest()
		}, 1000, 1, 0)
	}},
	{"a client acknowledges all queues of its session", func(p *program) {
		p.spans(func(s span, conn *jms.Conn) {
			session := conn.Session(jms.Client)
			c := s.pull(session)
			got := s.feed(c, "a0", "b0", "a1")
			s.failed("ack of the one in the middle", c.AckID(got[1].ID))
			s.feed(c, "b1", "a2", "b2")
			s.failed("recover", session.Recover())
			s.got("again", p.take(c, 3, soon))
			s.failed("ack", c.Ack())
			s.feed(c, "b3", "a3")
			s.put("a4", "b4")
			s.failed("close", c.Close())
			s.rest()
		}, 1000, 3, 0)
	}},
	{"a client acknowledges all consumers of its session", func(p *program) {
		session := p.session(jms.Client)
		s := p.pattern("pattern", "ab")
		c := s.pull(session)
		other := p.pull(session, p.queue("-other"))
		s.feed(c, "a0", "b0")
		p.send(p.queue("-other"), 1)
		s.got("other", other.Receive(1, wait.Timeout))
		s.failed("ack", other.Ack())
		s.feed(c, "b1")
		s.failed("close", session.Close())
		s.rest()
	}},
	{"messages of several queues are acknowledged singly", func(p *program) {
		p.spans(func(s span, conn *jms.Conn) {
			c := s.pull(conn.Session(jms.Individual))
			for i := range 8 {
				got := s.feed(c, fmt.Sprint("a", i), fmt.Sprint("b", i))
				for j, m := range got {
					if i%4 != 3 || j == 1 {
						must.OK(p.t, c.AckID(m.ID))
					}
				}
			}
			p.say("exceptions: %d", len(conn.Faults()))
			must.OK(p.t, conn.Close())
			s.rest()
		}, 1000, 5, 1)
	}},
	{"a transaction of several queues", func(p *program) {
		p.spans(func(s span, conn *jms.Conn) {
			session := conn.Session(jms.Transacted)
			c := s.pull(session)
			s.feed(c, "a0", "b0", "a1", "b1")
			s.failed("rollback", session.Rollback())
			s.got("again", p.take(c, 2, soon))
			s.failed("rollback", session.Rollback())
			s.got("again", p.take(c, 3, soon))
			s.failed("commit", session.Commit())
			s.got("last", p.take(c, 1, soon))
			s.feed(c, "b2", "a2")
			s.failed("commit", session.Commit())
			s.feed(c, "b3", "a3")
			s.put("a4")
			must.OK(p.t, conn.Close())
			s.rest()
		}, 1000, 2, 0)
	}},
	{"what several queues gave is acknowledged late", func(p *program) {
		p.spans(func(s span, _ *jms.Conn) {
			conn := p.with(prefetch(s.n), "jms.optimizeAcknowledge=true")
			session := conn.Session(jms.Auto)
			c := s.pull(session)
			s.feed(c, "a0", "b0", "b1", "a1", "b2", "a2", "b3")
			s.failed("close", c.Close())
			s.rest()
			c = s.pull(session)
			s.feed(c, "b4", "a4", "a5")
			p.say("exceptions: %d", len(conn.Faults()))
			must.OK(p.t, conn.Close())
			s.rest()
		}, 1000, 5, 0)
	}},
	{"a pull from several queues", func(p *program) {
		p.spans(func(s span, conn *jms.Conn) {
			session := conn.Session(jms.Client)
			c := s.pull(session)
			s.got("empty", p.take(c, 1, 200*time.Millisecond))
			s.got("empty at once", c.Receive(1, 0))
			s.put("a0", "b0", "a1")
			s.set("pulled", append(c.Receive(1, 0), c.Receive(2, wait.Timeout)...))
			s.got("empty", c.Receive(1, 0))
			other := s.pull(p.with(prefetch(0)).Session(jms.Auto))
			s.got("other", other.Receive(1, 0))
			s.failed("ack", c.Ack())
			s.put("b1")
			s.got("other", p.take(other, 1, soon))
			s.feed(c, "a2")
			s.failed("close", session.Close())
			s.rest()
		}, 0, 0)
	}},
	{"expired messages amid those of several queues", func(p *program) {
		for i, mode := range modes {
			s := p.pattern(fmt.Sprint("pattern ", mode), "ab")
			if i%2 == 0 {
				s = p.members(fmt.Sprint("composite ", mode), "ab")
			}
			conn := p.with(prefetch(5))
			session := conn.Session(mode)
			c := s.pull(session)
			for n := range 2 {
				s.until(150*time.Millisecond, fmt.Sprint("a", n), fmt.Sprint("b", n))
				s.put(fmt.Sprint("a", n+2), fmt.Sprint("b", n+2))
			}
			p.pause(300 * time.Millisecond)
			s.set("timely", p.take(c, 4, soon))
			s.feed(c, "a4", "b4", "a5", "b5")
			s.settle(session, c, c.Received())
			p.say("exceptions: %d", len(conn.Faults()))
			must.OK(p.t, conn.Close())
			s.rest()
		}
		p.pattern("all", "ab").dead()
	}},
	{"poison of several queues goes to the dead letters", func(p *program) {
		for _, s := range []span{p.pattern("pattern", "ab"), p.members("composite", "ab")} {
			conn := p.with("jms.redeliveryPolicy.maximumRedeliveries=1",
				"jms.redeliveryPolicy.initialRedeliveryDelay=10")
			session := conn.Session(jms.Transacted)
			c := s.pull(session)
			s.feed(c, "a0", "b0", "a1")
			s.failed("rollback", session.Rollback())
			s.got("again", p.take(c, 2, soon))
			s.failed("rollback", session.Rollback())
			s.got("then", p.take(c, 1, soon))
			s.feed(c, "b1")
			s.failed("commit", session.Commit())
			p.say("exceptions: %d", len(conn.Faults()))
			must.OK(p.t, conn.Close())
			s.rest()
			s.dead()
			conn = p.with("jms.redeliveryPolicy.maximumRedeliveries=1",
				"jms.redeliveryPolicy.initialRedeliveryDelay=10")
			c = conn.Session(jms.Auto).Consumer(jms.ConsumerOptions{Dest: s.dest, Fail: 4})
			s.put("a5")
			c.Wait(2, wait.Timeout)
			s.put("b5")
			c.Wait(4, wait.Timeout)
			s.put("a6")
			s.got("heard", c.Wait(5, wait.Timeout))
			must.OK(p.t, conn.Close())
			s.rest()
			s.dead()
		}
	}},
	{"a composite is sent to several queues of one consumer", func(p *program) {
		for _, mode := range modes {
			for _, n := range []int{1000, 1} {
				if n == 1 && (mode != jms.Client || p.b.Kind().Real()) {
					continue
				}
				s := p.members(fmt.Sprint("three ", mode, " ", n), "abc")
				conn := p.with(prefetch(n), "jms.optimizeAcknowledge=true")
				session := conn.Session(mode)
				c := s.pull(session)
				p.conn.Send(s.dest, 3, "m{}")
				got := c.Receive(9, wait.Timeout)
				s.set("got", got)
				if p.b.Kind().Real() {
					// In ActiveMQ, the messages that an acknowledgement covers depend on a race in dispatch order.
					_ = conn.Close()
					continue
				}
				s.settle(session, c, got)
				p.say("exceptions: %d", len(conn.Faults()))
				must.OK(p.t, conn.Close())
				p.say("%s, some come again: %t", s.title, len(s.left()) > 0)
			}
		}
	}},
}

// settle acknowledges the last messages received, in the way that the session's mode requires.
func (s span) settle(session *jms.Session, c *jms.Consumer, got []jms.Msg) {
	s.p.t.Helper()
	switch session.Mode() {
	case jms.Client:
		s.failed("ack", c.Ack())
	case jms.Transacted:
		s.failed("commit", session.Commit())
	case jms.Individual:
		for _, m := range got {
			must.OK(s.p.t, c.AckCopy(m))
		}
	}
}
