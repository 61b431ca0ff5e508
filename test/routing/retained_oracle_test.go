package routing

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/internal/bridge/options"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/sim"
	"hopwire/test/kit/need"
)

// The runs of this file compare a network with one broker, which is a map from topics to payloads.

const (
	// smallMemory holds about 20 retained messages.
	smallMemory = 48 << 10
	// settleTime covers reconnects, and the time for which a restored will waits.
	settleTime = 90 * time.Second
	day        = 24 * time.Hour

	// meter is a user who may read only the topics below meterTopics.
	meter       = "meter"
	meterTopics = "m/b0/"
)

// The differences from one broker that an outage makes unavoidable, while it lasts.
const (
	behindTheFault = "the message was published on the other side of the fault"
	spokeAlone     = "a spoke without its hub has only its own messages and its cache"
	noRoomForCopy  = "the broker has no memory for a copy, and its source may be away"
)

// retainedValue is a topic's retained message on one broker that all clients share.
type retainedValue struct {
	payload string // "" if it is cleared
	at      *sim.Node
	settled bool // the network has been whole since it was published
}

// willOwner is a device that keeps "online" retained, and has the retained will "offline".
type willOwner struct {
	*sim.Device
	spec  sim.DeviceSpec
	at    *sim.Node // nil while it is dead
	died  bool      // ever
	topic string
}

// retainedRun is one random run.
type retainedRun struct {
	*mesh
	values   map[string]retainedValue
	small    map[*sim.Node]bool
	watchers map[*sim.Node]*sim.Device // stay subscribed to everything
	sessions map[*sim.Node]*sim.Device // persistent, and subscribe again at each connect
	owners   []*willOwner
	cut      [2]*sim.Node // the edge that is cut, if any
	payloads int
	allowed  map[string]int
}

func newRetainedRun(t *testing.T, seed uint64, allowed map[string]int) *retainedRun {
	o := sim.Options{Jitter: 8 * time.Millisecond, DiskJitter: 4 * time.Millisecond, Trusted: true,
		UncheckedStores: true}
	if *trace {
		o.Trace = func(line string) { t.Log(line) }
	}
	r := &retainedRun{
		mesh:     &mesh{World: sim.New(seed, o), t: t},
		values:   map[string]retainedValue{},
		small:    map[*sim.Node]bool{},
		watchers: map[*sim.Node]*sim.Device{},
		sessions: map[*sim.Node]*sim.Device{},
		allowed:  allowed,
	}
	s, size := pick(r.mesh, shapes[:3]), pick(r.mesh, []int{2, 2, 3, 4})
	for j := range size {
		n := r.addBroker(fmt.Sprint("b", j))
		for i, other := range r.Nodes()[:j] {
			if s.linked(i, j, size, r.Rand()) {
				r.join(other, n)
			}
		}
	}
	r.Run(5 * time.Second)
	return r
}

func (r *retainedRun) addBroker(name string) *sim.Node {
	readable := message.Destination{Kind: message.Topic, Name: "m.b0.>"}
	c := sim.NodeConfig{Name: name,
		Permissions: sim.Permissions{meter: {{Letters: "rf", To: readable}}}}
	if r.Rand().IntN(3) == 0 {
		c.MemoryLimit = smallMemory
	}
	n := r.Broker(c)
	r.small[n] = c.MemoryLimit > 0
	return n
}

// join links two brokers with a duplex bridge that has the default delays.
func (r *retainedRun) join(a, b *sim.Node) {
	r.edges = append(r.edges, [2]*sim.Node{a, b})
	if r.Rand().IntN(2) == 0 {
		a, b = b, a
	}
	o := options.Default(6)
	o.Duplex = true
	connect(a, b, o)
}

func (r *retainedRun) isSpoke(n *sim.Node) bool {
	links := 0
	for _, e := range r.edges {
		if slices.Contains(e[:], n) {
			links++
		}
	}
	return links == 1 && len(r.Nodes()) > 2
}

func (r *retainedRun) running() []*sim.Node {
	return slices.DeleteFunc(slices.Clone(r.Nodes()), func(n *sim.Node) bool { return !n.Up() })
}

// retain publishes a retained message to each topic, and waits for the confirmations.
func (r *retainedRun) retain(at *sim.Node, clears bool, topics ...string) {
	d := r.device(at, 0)
	unconfirmed := len(topics)
	for _, topic := range topics {
		r.payloads++
		payload := fmt.Sprint(r.payloads)
		if clears {
			payload = ""
		}
		r.values[topic] = retainedValue{payload: payload, at: at}
		d.Publish(retainedAs(topic, payload), func() { unconfirmed-- })
	}
	r.Run(3 * time.Second)
	d.Disconnect(false)
	if unconfirmed > 0 {
		r.t.Fatalf("%s has not confirmed %d retained messages", at.Name(), unconfirmed)
	}
}

// populate gives each broker its own topics, and starts the devices.
func (r *retainedRun) populate() {
	for _, n := range r.Nodes() {
		count := 40
		if r.small[n] && r.Rand().IntN(2) == 0 { // otherwise it pages some of its own messages out
			count = 8
		}
		topics := []string{"private/" + n.Name()}
		for i := range count {
			topics = append(topics, fmt.Sprint("m/", n.Name(), "/", i))
		}
		r.retain(n, false, topics...)
	}
	for i := range 3 {
		topic := fmt.Sprint("m/will/", i)
		r.owners = append(r.owners, &willOwner{Device: r.Device(fmt.Sprint("owner", i)), topic: topic,
			spec: sim.DeviceSpec{
				Will:       new(retainedAs(topic, "offline")),
				CleanStart: i == 0,
				Expiry:     uint32(i) * uint32(365*day/time.Second),
				WillDelay:  pick(r.mesh, []time.Duration{0, 20 * time.Second}),
			}})
	}
}

func (r *retainedRun) connectOwner(o *willOwner, at *sim.Node) {
	o.at = at
	o.Connect(at, o.spec)
	o.Publish(retainedAs(o.topic, "online"), nil)
	r.values[o.topic] = retainedValue{payload: "online", at: at}
}

// reconnect brings back the dead devices, and some of the watchers that have lost their broker.
func (r *retainedRun) reconnect() {
	for _, o := range r.owners {
		if o.at == nil {
			r.connectOwner(o, pick(r.mesh, r.Nodes()))
		}
	}
	for _, n := range r.Nodes() {
		if w := r.watchers[n]; w != nil && w.Current() != nil {
			continue
		}
		delete(r.watchers, n)
		if r.Rand().IntN(2) == 0 {
			r.watchers[n] = r.device(n, 0)
			r.watchers[n].Subscribe("m/#", 1, nil)
		}
	}
	r.Run(5 * time.Second)
}

// work replaces and clears a few messages, on any running broker.
func (r *retainedRun) work() {
	for range r.Rand().IntN(4) {
		at := pick(r.mesh, r.running())
		family := pick(r.mesh, []string{"m/b0/", "m/" + at.Name() + "/"})
		r.retain(at, r.Rand().IntN(2) == 0, fmt.Sprint(family, r.Rand().IntN(3)))
	}
}

// pass lets an outage last. Days pass only on the wall clocks, which is much cheaper.
func (r *retainedRun) pass(skew *time.Duration) {
	length := pick(r.mesh, []time.Duration{time.Second, 3 * time.Minute, 70 * time.Minute, 3 * day,
		40 * day})
	if length < day {
		r.Run(length)
		return
	}
	*skew += length
	for _, n := range r.Nodes() {
		n.Skew(*skew)
	}
	r.Run(3 * time.Minute)
}

// commitAndCrash retains a message in a JMS transaction, and crashes the broker when the client has
// the confirmation.
func (r *retainedRun) commitAndCrash(n *sim.Node) {
	r.payloads++
	payload := fmt.Sprint(r.payloads)
	topic := fmt.Sprint("m/", n.Name(), "/", r.Rand().IntN(3))
	var flag message.Message
	if err := flag.SetProperties(message.Property{Name: "ActiveMQ.Retain", Value: true}); err != nil {
		r.t.Fatal(err)
	}
	to := message.Destination{Kind: message.Topic, Name: strings.ReplaceAll(topic, "/", ".")}
	text := append([]byte{0, 0, 0, byte(len(payload))}, payload...) // with its length, as in JMS
	// The confirmation must arrive before the next write ends.
	n.Slow(500 * time.Millisecond)
	c := r.Client("committer" + payload)
	c.Connect(n)
	c.Begin()
	c.Send(sim.MessageSpec{To: to, Body: text, Properties: flag.Properties}, func(error) {})
	c.Commit(func(err error) {
		if err != nil {
			r.t.Fatal(err)
		}
		r.values[topic] = retainedValue{payload: payload, at: n}
		n.Crash(false, 0)
		n.Slow(0)
	})
}

// takeDown crashes or stops a broker. Each of its devices dies, moves or is returned.
func (r *retainedRun) takeDown(n *sim.Node) (returning []*willOwner) {
	switch r.Rand().IntN(3) {
	case 0:
		n.Crash(false, 0)
	case 1:
		r.commitAndCrash(n)
	default:
		n.Stop(func() {})
	}
	r.Run(10 * time.Second)
	for _, o := range r.owners {
		if o.at != n {
			continue
		}
		switch r.Rand().IntN(3) {
		case 0:
			o.at, o.died = nil, true
			r.values[o.topic] = retainedValue{payload: "offline", at: n}
		case 1:
			r.connectOwner(o, pick(r.mesh, r.running()))
		default:
			returning = append(returning, o)
		}
	}
	r.Run(3 * time.Second)
	return returning
}

func (r *retainedRun) bringUp(n *sim.Node, returning []*willOwner) {
	n.Start()
	r.Run(time.Duration(r.Rand().IntN(5000)) * time.Millisecond)
	for _, o := range returning {
		r.connectOwner(o, n)
	}
}

// episode plays one ordinary event, and lets the network settle.
func (r *retainedRun) episode(skew *time.Duration) {
	switch r.Rand().IntN(3) {
	case 0:
		n := pick(r.mesh, r.Nodes())
		returning := r.takeDown(n)
		r.work()
		r.pass(skew)
		r.wantWhatIsInReach()
		r.bringUp(n, returning)
	case 1:
		e := pick(r.mesh, r.edges)
		r.Cut(e[0].Name(), e[1].Name(), 0)
		r.cut = e
		r.work()
		r.pass(skew)
		r.wantWhatIsInReach()
		r.Heal(e[0].Name(), e[1].Name())
		r.cut = [2]*sim.Node{}
	default: // a rolling restart, which waits for the links of each broker
		for _, n := range r.Nodes() {
			r.bringUp(n, r.takeDown(n))
			r.Run(settleTime)
		}
	}
	r.settle()
}

func (r *retainedRun) settle() {
	r.Run(settleTime)
	for topic, v := range r.values {
		v.settled = true
		r.values[topic] = v
	}
}

// read subscribes a device, and returns the messages that it gets by topic.
func (r *retainedRun) read(d *sim.Device, filter string) map[string]string {
	d.Heard = nil
	d.Subscribe(filter, 0, nil)
	r.Run(8 * time.Second)
	d.Disconnect(false)
	got := map[string]string{}
	for _, p := range d.Heard {
		if got[p.Topic] != "" || !p.Retain {
			r.t.Errorf("twice: %s gives a new subscriber %v", d.Connections[0].Node.Name(), p)
		}
		got[p.Topic] = p.Payload
	}
	return got
}

// differences returns the topics below a prefix in which a broker differs from one broker.
func (r *retainedRun) differences(got map[string]string, prefix string) (topics []string) {
	for _, topic := range slices.Sorted(maps.Keys(r.values)) {
		want := r.values[topic].payload
		if !strings.HasPrefix(topic, prefix) {
			want = ""
		}
		if got[topic] != want {
			topics = append(topics, topic)
		}
	}
	return topics
}

// fail reports the first of some differences. Its first word names the kind of the fault.
func (r *retainedRun) fail(n *sim.Node, who string, got map[string]string, topics []string) {
	if len(topics) == 0 {
		return
	}
	topic, kind := topics[0], "missing"
	v := r.values[topic]
	switch {
	case strings.HasPrefix(topic, "m/will/") && got[topic] != "":
		kind = "will"
	case v.payload == "":
		kind = "cleared"
	case v.at == n:
		kind = "own"
	case len(r.Nodes()) == 2 && !r.small[n]:
		kind = "pair"
	}
	r.t.Errorf("%s: on %s, %s has %q of %s, want %q of %s; %d topics differ", kind, n.Name(), who,
		got[topic], topic, v.payload, v.at.Name(), len(topics))
}

// wantWhatIsInReach checks the running brokers during an outage.
func (r *retainedRun) wantWhatIsInReach() {
	for _, n := range r.running() {
		got := r.read(r.device(n, 0), "m/#")
		unexplained := slices.DeleteFunc(r.differences(got, "m/"), func(topic string) bool {
			why := r.allowance(n, r.values[topic])
			r.allowed[why]++
			return why != ""
		})
		r.fail(n, "a subscriber during an outage", got, unexplained)
	}
}

// allowance returns why a broker may lack a message during an outage, or "".
func (r *retainedRun) allowance(n *sim.Node, v retainedValue) string {
	smallHub := slices.ContainsFunc(r.Nodes(), func(x *sim.Node) bool {
		return r.small[x] && !r.isSpoke(x)
	})
	switch {
	case v.at == n:
		return ""
	case !v.settled && !r.reaches(n, v.at):
		return behindTheFault
	case r.reaches(n, v.at):
		return ""
	case r.isSpoke(n) && !slices.ContainsFunc(r.Nodes(), func(x *sim.Node) bool {
		return x != n && r.reaches(n, x)
	}):
		return spokeAlone
	case r.small[n] && !r.isSpoke(n), smallHub && len(r.Nodes()) > 2:
		return noRoomForCopy
	}
	return ""
}

// reaches reports whether links that are up lead from one broker to another.
func (r *retainedRun) reaches(from, to *sim.Node) bool {
	seen := []*sim.Node{from}
	for i := 0; i < len(seen); i++ {
		for _, e := range r.edges {
			side := slices.Index(e[:], seen[i])
			if side >= 0 && e != r.cut && e[1-side].Up() && !slices.Contains(seen, e[1-side]) {
				seen = append(seen, e[1-side])
			}
		}
	}
	return slices.Contains(seen, to)
}

// wantOneBroker checks each broker of the settled network, with each kind of subscriber.
func (r *retainedRun) wantOneBroker() {
	for _, n := range r.Nodes() {
		if w := r.watchers[n]; w != nil && w.Current() != nil {
			r.wantWatcherCurrent(n, w)
		}
		limited := r.Device(fmt.Sprint(meter, r.payloads, n.Name()))
		limited.Connect(n, sim.DeviceSpec{CleanStart: true, User: meter})
		got := r.read(limited, "#")
		r.fail(n, "a user with few rights", got, r.differences(got, meterTopics))
		r.wantNoPrivateCopies(n)

		got = r.read(r.device(n, 0), "m/#")
		r.fail(n, "a new subscriber", got, r.differences(got, "m/"))

		if r.sessions[n] == nil {
			r.sessions[n] = r.Device("session" + n.Name())
		}
		r.sessions[n].Connect(n, sim.DeviceSpec{Expiry: uint32(365 * day / time.Second)})
		got = r.read(r.sessions[n], "m/+/+")
		r.fail(n, "a session that subscribes again", got, r.differences(got, "m/"))
	}
}

func (r *retainedRun) wantWatcherCurrent(n *sim.Node, w *sim.Device) {
	got := map[string]string{}
	for _, p := range w.Heard {
		got[p.Topic] = p.Payload
		isStale := func(o *willOwner) bool { return o.topic == p.Topic && !o.died }
		if p.Payload == "offline" && slices.ContainsFunc(r.owners, isStale) {
			r.t.Errorf("will: %s has published that of %s, which has returned", n.Name(), p.Topic)
		}
	}
	r.fail(n, "a subscriber that has stayed", got, r.differences(got, "m/"))
}

// wantNoPrivateCopies checks the topics that only the filter of a user without permission matches.
func (r *retainedRun) wantNoPrivateCopies(n *sim.Node) {
	for _, other := range r.Nodes() {
		name := message.Destination{Kind: message.Topic, Name: "private." + other.Name()}
		if r.isSpoke(n) && other != n && status(n, name).Name == name {
			r.t.Errorf("rights: the spoke %s has fetched %s", n.Name(), name.Name)
		}
	}
}

func TestANetworkRetainsWhatOneBrokerWould(t *testing.T) {
	allowed := map[string]int{}
	from, to := journeySeeds(t)
	for seed := from; seed <= to; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r := newRetainedRun(t, seed, allowed)
			r.populate()
			var skew time.Duration
			for range 3 {
				r.reconnect()
				r.work()
				r.settle()
				r.episode(&skew)
				r.wantOneBroker()
			}
			for _, note := range r.Notes() {
				t.Error(note)
			}
		})
	}
	for _, why := range []string{behindTheFault, spokeAlone, noRoomForCopy} {
		t.Logf("%d topics were allowed to differ during an outage: %s", allowed[why], why)
	}
}

func TestAClearingOutlastsAnyNumberOfOthersWhileAPeerIsAway(t *testing.T) {
	need.Soak(t)
	const clearings = 250_100 // more than a broker keeps for no peer
	m := meshIn(t, sim.Options{UncheckedStores: true}, 1, shapes[0], 2, policy.NewEntry())
	away, home := m.Nodes()[0], m.Nodes()[1]
	m.device(away, 0).Publish(retainedAs("old", "x"), nil)
	m.Run(time.Second)
	away.Crash(false, 0)
	d := m.device(home, 0)
	d.Publish(retainedAs("old", ""), nil)
	m.Run(time.Second)
	for i := range clearings {
		d.Publish(sim.Publication{Topic: fmt.Sprint("made/up/", i), Retain: true}, nil)
		if i%1000 == 0 {
			m.Run(10 * time.Millisecond)
		}
	}
	m.Run(3 * time.Minute)
	away.Start()
	m.Run(time.Minute)
	for _, n := range m.Nodes() {
		reader := m.device(n, 0)
		reader.Subscribe("old", 0, nil)
		m.Run(time.Second)
		if !reader.Current().Accepted || len(reader.Heard) > 0 {
			t.Errorf("a subscriber on %s heard %v", n.Name(), reader.Heard)
		}
	}
}
