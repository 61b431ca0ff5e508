package interop

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/test/interop/broker"
	"hopwire/test/interop/jms"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// migration is a hub with two spokes, and the ledger of their messages. The shop dials the hub with
// a duplex connector. The depot and the hub dial each other.
type migration struct {
	t                *testing.T
	d                *jms.Driver
	hub, shop, depot *broker.Broker
	round            int
	owed             map[reader][]string // the bodies that each reader must get
	got              map[reader]map[string]int
	farJobs          map[*broker.Broker]int
}

// reader is a consumer of a queue, or a durable subscriber.
type reader struct {
	at   *broker.Broker
	dest string
}

func startMigration(t *testing.T) *migration {
	m := &migration{t: t, d: jms.Start(t, jms.V5), owed: map[reader][]string{},
		got: map[reader]map[string]int{}, farJobs: map[*broker.Broker]int{}}
	hubPort := broker.FreePort(t)
	toHub := fmt.Sprintf("static:(tcp://127.0.0.1:%d)%s", hubPort, quick)
	options := func(name string, port int, c broker.Connector) broker.Options {
		return broker.Options{Name: name, Port: port, Persistent: true, Attributes: schedulerSupport,
			Connectors: []broker.Connector{c}}
	}
	m.shop = broker.New(t, broker.ActiveMQ, options("shop", 0,
		broker.Connector{Name: "up", URI: toHub, Attributes: `duplex="true" clientIdToken="-"`}))
	m.depot = broker.New(t, broker.ActiveMQ, options("depot", 0,
		broker.Connector{Name: "NC", URI: toHub}))
	m.hub = broker.New(t, broker.ActiveMQ, options("hub", hubPort,
		broker.Connector{Name: "NC", URI: broker.Static(m.depot) + quick}))
	for _, b := range m.brokers() {
		b.Restart()
	}
	for _, r := range m.readers() {
		m.owed[r], m.got[r] = nil, map[string]int{}
	}
	// ActiveMQ learns of a durable subscriber only while it is connected.
	m.withReaders(func(map[reader]*jms.Consumer) {
		for b, n := range map[*broker.Broker]int{m.hub: 3, m.shop: 1, m.depot: 1} {
			topic := map[bool]string{true: "prices", false: "sales"}[b == m.hub]
			wait.For(t, wait.Timeout, "the bridges' subscriptions", func() (string, bool) {
				s := b.Topic(topic)
				return fmt.Sprintf("%s: %+v", b.Name(), s), s.Consumers == n
			})
		}
		m.hub.WaitConsumers("Consumer.shop.VirtualTopic.events", 1, wait.Timeout)
		m.hub.WaitConsumers("Consumer.depot.VirtualTopic.events", 1, wait.Timeout)
	})
	return m
}

func (m *migration) brokers() []*broker.Broker { return []*broker.Broker{m.hub, m.shop, m.depot} }

func (m *migration) readers() []reader {
	all := []reader{{m.hub, "queue://orders"}, {m.hub, "topic://sales"}}
	for _, b := range m.brokers() {
		all = append(all, reader{b, "topic://prices"}, reader{b, "queue://reminders." + b.Name()})
	}
	for _, b := range m.brokers()[1:] {
		all = append(all, reader{b, "queue://jobs." + b.Name()},
			reader{b, "queue://Consumer." + b.Name() + ".VirtualTopic.events"})
	}
	return all
}

// produce sends from a broker to each of its destinations, and enters that in the ledger.
func (m *migration) produce(from *broker.Broker) {
	const each = 10
	m.round++
	c := m.d.Connect(from.URL())
	defer c.Close()
	s := c.Session(jms.Transacted)
	send := func(dest string, props map[string]string) {
		body := fmt.Sprintf("%d %s ", m.round, dest)
		s.Send(jms.SendOptions{Dest: dest, N: each, Body: body + "{}", Props: props})
		for r := range m.owed {
			if r.dest == dest || strings.HasSuffix(r.dest, "."+strings.TrimPrefix(dest, "topic://")) {
				for i := range each {
					m.owed[r] = append(m.owed[r], fmt.Sprint(body, i))
				}
			}
		}
	}
	dests := []string{"queue://orders", "topic://sales"}
	if from == m.hub {
		dests = []string{"queue://jobs.shop", "queue://jobs.depot", "topic://prices",
			"topic://VirtualTopic.events"}
	}
	for _, dest := range dests {
		send(dest, nil)
	}
	send("queue://reminders."+from.Name(), schedule("DELAY", "long:2000"))
	s.Send(jms.SendOptions{Dest: "queue://tomorrow", Props: schedule("DELAY", "long:86400000")})
	m.farJobs[from]++
	must.OK(m.t, s.Commit())
}

func (m *migration) withReaders(work func(map[reader]*jms.Consumer)) {
	consumers := map[reader]*jms.Consumer{}
	for _, b := range m.brokers() {
		c, err := m.d.Dial(jms.ConnectOptions{ClientID: "app-" + b.Name(),
			URL: b.URL() + "?jms.sendAcksAsync=false"})
		must.OK(m.t, err)
		defer func() { must.OK(m.t, c.Close()) }()
		for _, r := range m.readers() {
			o := jms.ConsumerOptions{Dest: r.dest}
			if topic, ok := strings.CutPrefix(r.dest, "topic://"); ok {
				o.Durable = topic
			}
			if r.at == b {
				consumers[r] = c.Session(jms.Auto).Consumer(o)
			}
		}
	}
	work(consumers)
}

// missing returns the messages of the ledger that a reader has not got.
func missing(owed []string, earlier map[string]int, now []jms.Msg) []string {
	bodies := jms.Bodies(now)
	return slices.DeleteFunc(slices.Clone(owed), func(body string) bool {
		return earlier[body] > 0 || slices.Contains(bodies, body)
	})
}

// settle connects all readers until they have every message, and checks that none is stranded.
func (m *migration) settle(step string) {
	m.withReaders(func(consumers map[reader]*jms.Consumer) {
		for r, c := range consumers {
			what := fmt.Sprintf("%s: the messages for %s at %s", step, r.dest, r.at.Name())
			wait.For(m.t, wait.Timeout, what, func() (string, bool) {
				lacks := missing(m.owed[r], m.got[r], c.Received())
				return fmt.Sprintf("%d are missing: %.300s", len(lacks), fmt.Sprint(lacks)), len(lacks) == 0
			})
		}
		for _, b := range m.brokers() {
			m.checkEmpty(b)
		}
		for r, c := range consumers {
			for _, body := range jms.Bodies(c.Received()) {
				m.got[r][body]++
			}
		}
	})
}

// checkEmpty waits until a broker has no message in a queue, nor Hopwire in a subscription.
func (m *migration) checkEmpty(b *broker.Broker) {
	if b.Kind() == broker.Hopwire {
		wait.Sparingly(m.t, wait.Timeout, b.Name()+" healthy and empty", func() (string, bool) {
			health, err := m.hopwire(b, "health").CombinedOutput()
			status, _ := m.hopwire(b, "status", "--json").CombinedOutput()
			return string(health) + string(status), err == nil &&
				!regexp.MustCompile(`"size": *[1-9]|"orphaned"`).Match(status)
		})
		return
	}
	for _, r := range m.readers() {
		if queue, ok := strings.CutPrefix(r.dest, "queue://"); ok {
			b.WaitQueue(queue, wait.Timeout, queue+" empty",
				func(s broker.Stats) bool { return s.Size == 0 })
		}
	}
}

// step changes one broker while a spoke is away and the others have backlogs.
func (m *migration) step(b, away *broker.Broker, change func(*broker.Broker)) {
	m.produce(away)
	away.Stop()
	produceAll := func() {
		for _, x := range m.brokers() {
			if x != away {
				m.produce(x)
			}
		}
	}
	produceAll()
	b.Stop()
	change(b)
	produceAll()
	away.Restart()
	m.settle(fmt.Sprintf("%s is %s", b.Name(), b.Kind()))
}

// service returns the settings of the packaged unit with the guide's drop-in, for a broker's
// folder.
func (m *migration) service(b *broker.Broker) (start, env []string, dir string) {
	unit, err := os.ReadFile("../../packaging/hopwire.service")
	must.OK(m.t, err)
	guide, err := os.ReadFile("../../docs/start/migrating.md")
	must.OK(m.t, err)
	dropIn := regexp.MustCompile("(?s)```ini\n(.*?)```").FindSubmatch(guide)[1]
	paths := strings.NewReplacer("/opt/activemq", b.Dir(), "/var/lib/hopwire",
		filepath.Join(b.Dir(), "empty"), "/run/hopwire", filepath.Join(b.Dir(), "run"))
	for line := range strings.Lines(paths.Replace(string(unit) + string(dropIn))) {
		switch key, value, _ := strings.Cut(strings.TrimSpace(line), "="); key {
		case "ExecStart":
			start = strings.Fields(value)
		case "Environment":
			env = append(env, strings.Fields(value)...)
		case "WorkingDirectory":
			dir = value
		}
	}
	return start[1:], env, dir
}

// hopwire returns a command that runs in the environment of a broker's service.
func (m *migration) hopwire(b *broker.Broker, args ...string) *exec.Cmd {
	cmd := broker.Command(m.t, args...)
	_, env, dir := m.service(b)
	cmd.Env, cmd.Dir = append(cmd.Environ(), env...), dir
	return cmd
}

func (m *migration) run(cmd *exec.Cmd, want string) {
	m.t.Helper()
	if out, err := cmd.CombinedOutput(); err != nil || !regexp.MustCompile(want).Match(out) {
		m.t.Fatalf("%v: %v, want %s:\n%s", cmd.Args[1:], err, want, out)
	}
}

// replace starts the service on the folders of a stopped ActiveMQ, and deletes KahaDB's files.
func (m *migration) replace(b *broker.Broker) {
	data, file := filepath.Join(b.Dir(), "data"), filepath.Join(b.Dir(), "conf", "activemq.xml")
	text, err := os.ReadFile(filepath.Join(b.Dir(), "activemq.xml"))
	must.OK(m.t, err)
	must.OK(m.t, os.Mkdir(filepath.Dir(file), 0o700))
	stock := strings.NewReplacer(data, "${activemq.data}", "<broker ", `<bean class="org.`+
		`springframework.beans.factory.config.PropertyPlaceholderConfigurer"/><broker `)
	must.OK(m.t, os.WriteFile(file, []byte(stock.Replace(string(text))), 0o600))

	m.run(m.hopwire(b, "check", "--one-hop", file), `served`)
	start, _, _ := m.service(b)
	m.run(m.hopwire(b, append(start, "--check")...), `the first start imports`)
	b.Become(broker.Hopwire, func() *exec.Cmd { return m.hopwire(b, start...) })
	b.Restart()
	m.run(m.hopwire(b, "import", "--clean-up", filepath.Join(data, "kahadb"), "--scheduler",
		filepath.Join(data, b.Name(), "scheduler")), `deleted \d+ files`)
}

// goBack drains a stopped Hopwire into ActiveMQ, both without connectors, and starts that.
func (m *migration) goBack(b *broker.Broker) {
	alone := broker.Options{Name: b.Name(), Persistent: true, Attributes: schedulerSupport}
	leaving := broker.New(m.t, broker.Hopwire, alone)
	returning := broker.New(m.t, broker.ActiveMQ, alone)
	data := func(b *broker.Broker) string { return filepath.Join(b.Dir(), "data") }
	must.OK(m.t, os.Rename(data(b), data(leaving)))
	leaving.Restart()
	returning.Restart()
	m.run(broker.Command(m.t, "drain", leaving.URL(), "--to", returning.URL()),
		`^subscription (?s:.*)queue://tomorrow: \d+ scheduled messages moved\n$`)
	leaving.Stop()
	returning.Stop()
	must.OK(m.t, os.Rename(data(returning), data(b)))
	b.Become(broker.ActiveMQ, nil)
	b.Restart()
}

// This follows docs/start/migrating.md.
func TestANetworkMovesToHopwireAndBackWithoutLosingOrStrandingAMessage(t *testing.T) {
	t.Parallel()
	m := startMigration(t)
	m.step(m.hub, m.shop, m.replace)
	m.step(m.shop, m.depot, m.replace)
	m.step(m.depot, m.shop, m.replace)

	m.step(m.hub, m.shop, m.goBack)
	m.step(m.depot, m.shop, m.goBack)
	m.step(m.shop, m.depot, m.goBack)

	total, twice := 0, 0
	for r, got := range m.got {
		total += len(m.owed[r])
		if want := slices.Sorted(slices.Values(m.owed[r])); len(want) == 0 ||
			!slices.Equal(slices.Sorted(maps.Keys(got)), want) {
			t.Errorf("%s at %s got %v, want %v", r.dest, r.at.Name(), got, want)
		}
		for body, n := range got {
			twice += n - 1
			if n > 1 {
				t.Logf("%s at %s got %q %d times", r.dest, r.at.Name(), body, n)
			}
		}
	}
	// ActiveMQ repeats what it was forwarding or firing when it stopped, which is a batch at most.
	if twice > total/20 {
		t.Errorf("%d of %d deliveries came twice", twice, total)
	}
	for b, want := range m.farJobs {
		if n := len(m.d.Connect(b.URL()).Ask(jobListRequest, time.Minute)); n != want {
			t.Errorf("%s has %d of %d scheduled messages", b.Name(), n, want)
		}
	}
	t.Logf("%d deliveries, %d of them twice", total, twice)
}
