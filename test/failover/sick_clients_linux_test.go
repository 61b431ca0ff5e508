package failover

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"hopwire/client"
	"hopwire/test/interop/jms"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

const (
	probeTick = 300 * time.Millisecond
	// probeBytes makes each message larger than a packet.
	probeBytes = 2000
)

// probe is a producer with its consumers, which measure how long an application stands still.
type probe struct {
	name   string // also that of its queue
	isSick bool   // its clients began on the sick host

	mu        sync.Mutex
	messages  []probeMessage // by number
	err       error          // the first failure of a client
	isStopped bool
}

type probeMessage struct {
	sent, arrived time.Time
	isConfirmed   bool
}

// sendNext sends one message, and reports whether the probe goes on.
func (p *probe) sendNext(size int, send func(body string) error) bool {
	p.mu.Lock()
	if p.isStopped {
		p.mu.Unlock()
		return false
	}
	number := len(p.messages)
	p.messages = append(p.messages, probeMessage{sent: time.Now()})
	p.mu.Unlock()
	// Noise keeps its size on the disk.
	err := send(fmt.Sprint(number, " ", base64.StdEncoding.EncodeToString(noise(byte(number), size))))
	p.mu.Lock()
	defer p.mu.Unlock()
	p.messages[number].isConfirmed = err == nil
	p.err = err
	return err == nil
}

func (p *probe) run(ctx context.Context, send func(body string) error) {
	for ticks := time.Tick(probeTick); ctx.Err() == nil && p.sendNext(probeBytes, send); {
		<-ticks
	}
}

func (p *probe) stop() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.isStopped = true
}

func (p *probe) receive(_ context.Context, m *client.Message) error {
	body, _ := m.Text() // another kind of message has no number
	word, _, _ := strings.Cut(body, " ")
	number, err := strconv.Atoi(word)
	p.mu.Lock()
	defer p.mu.Unlock()
	if err == nil && p.messages[number].arrived.IsZero() {
		p.messages[number].arrived = time.Now()
	}
	return err
}

// count returns the number of messages that pass a test.
func (p *probe) count(test func(probeMessage) bool) (n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, m := range p.messages {
		if test(m) {
			n++
		}
	}
	return n
}

func isUnderWay(m probeMessage) bool { return m.arrived.IsZero() }

// worksSince reports whether several messages that were sent after some time have arrived. For a
// probe that has stopped sending, all messages must have arrived.
func (p *probe) worksSince(t time.Time) bool {
	p.mu.Lock()
	isStopped := p.isStopped
	p.mu.Unlock()
	if isStopped {
		return p.count(isUnderWay) == 0
	}
	return p.count(func(m probeMessage) bool { return m.sent.After(t) && !isUnderWay(m) }) >= 5
}

// longestWait returns the longest time without an arrival, from some time until now.
func (p *probe) longestWait(from time.Time) (longest time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	times := []time.Time{from}
	for _, m := range p.messages {
		if m.arrived.After(from) {
			times = append(times, m.arrived)
		}
	}
	if slices.ContainsFunc(p.messages, isUnderWay) {
		times = append(times, time.Now())
	}
	slices.SortFunc(times, time.Time.Compare)
	for i := 1; i < len(times); i++ {
		longest = max(longest, times[i].Sub(times[i-1]))
	}
	return longest
}

func (p *probe) failure() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.err
}

// connect opens a connection of the Go client that lasts until the end of the test.
func (c *cluster) connect(order []*host) *client.Session {
	c.t.Helper()
	trusted := x509.NewCertPool()
	trusted.AppendCertsFromPEM([]byte(c.readApplicationFile("ca.pem")))
	ctx, cancel := context.WithTimeout(c.t.Context(), wait.Timeout)
	defer cancel()
	conn := must.Get(client.Dial(ctx, c.url(order), client.WithTLS(&tls.Config{RootCAs: trusted}),
		client.WithLogin("app", c.readApplicationFile("password")),
		client.WithRedelivery(client.Redelivery{Maximum: -1}),
		client.WithErrorHandler(func(error) {})))(c.t)
	c.t.Cleanup(func() { _ = conn.Close(c.t.Context()) }) // the context has ended, so it does not wait
	return must.Get(conn.Session(ctx, client.AutoAck))(c.t)
}

func (c *cluster) consume(p *probe, session *client.Session) {
	must.Get(session.Consume(c.t.Context(), client.Queue(p.name), p.receive))(c.t)
}

func (c *cluster) senderInGo(p *probe, order []*host) func(body string) error {
	producer := must.Get(c.connect(order).Producer(c.t.Context(), client.Queue(p.name)))(c.t)
	return func(body string) error { return producer.Send(c.t.Context(), client.NewText(body)) }
}

func (c *cluster) connectInJava(version jms.Version, url string) *jms.Conn {
	return must.Get(jms.Start(c.t, version).Dial(jms.ConnectOptions{URL: url, User: "app",
		Password:   c.readApplicationFile("password"),
		TrustStore: c.applicationFile("truststore.p12")}))(c.t)
}

func senderInJava(p *probe, conn *jms.Conn) func(body string) error {
	session := conn.Session(jms.Auto)
	return func(body string) error {
		_, err := session.TrySend(jms.SendOptions{Dest: "queue://" + p.name, Body: body,
			Blocked: 2 * wait.Timeout})
		return err
	}
}

// orderFrom returns the order of the hosts for a client of h. The victim comes next.
func (c *cluster) orderFrom(h, victim *host) []*host {
	rest := c.others(h)
	if rest[1] == victim {
		slices.Reverse(rest)
	}
	return append([]*host{h}, rest...)
}

// startProbes gives each host a Go producer and a Java producer, whose consumers are on that host
// too. One more producer is on a healthy host, and has a consumer on each of the other two.
func (c *cluster) startProbes(victim *host) (probes []*probe) {
	receivers := map[*host]*client.Session{}
	start := func(p *probe, send func(string) error, consumers ...*host) {
		for _, h := range consumers {
			c.consume(p, receivers[h])
		}
		probes = append(probes, p)
		go p.run(c.t.Context(), send)
	}
	for _, h := range c.first {
		order := c.orderFrom(h, victim)
		receivers[h] = c.connect(order)
		inGo := &probe{name: "go." + h.name, isSick: h == victim}
		start(inGo, c.senderInGo(inGo, order), h)
		inJava := &probe{name: "java." + h.name, isSick: h == victim}
		start(inJava, senderInJava(inJava, c.connectInJava(jms.V6, c.url(order))), h)
	}
	healthy := c.others(victim)[0]
	across := &probe{name: "across"}
	start(across, c.senderInGo(across, c.orderFrom(healthy, victim)), c.others(healthy)...)
	return probes
}

// storeBacklog leaves messages that are only on the victim's disk, and not in its memory. In a
// replicated group, the victim is the master afterwards.
func (c *cluster) storeBacklog(victim *host) *probe {
	p := &probe{name: "backlog", isSick: true}
	send := c.senderInGo(p, c.orderFrom(victim, victim))
	for range 1000 {
		p.sendNext(45_000, send)
		must.OK(c.t, p.failure())
	}
	p.stop()
	victim.process.Stop(c.t)
	victim.start()
	c.awaitHealth()
	if !c.isMesh {
		victim.poll("the role of the master", func() (string, bool) {
			out, _ := victim.local("members", "transfer", victim.address()).CombinedOutput()
			return string(out), c.awaitHealth() == victim
		})
	}
	return p
}
