package routing

import (
	"encoding/base64"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
	"hopwire/internal/sim"
)

// retainer publishes and clears retained messages, and knows which may be the latest. A payload is
// a number that grows with time.
type retainer struct {
	*mesh
	published int
	// latest has, by topic, the last confirmed payload and all later ones. "" is a cleared topic.
	latest      map[string][]string
	subscribers []*sim.Device
	persistent  map[*sim.Device]bool
	publishers  map[*sim.Node]*sim.Device
}

var retainedTopics = []string{"t/a", "t/b", "t/c"}

func newRetainer(m *mesh) *retainer {
	r := &retainer{mesh: m, latest: map[string][]string{}, persistent: map[*sim.Device]bool{},
		publishers: map[*sim.Node]*sim.Device{}}
	for _, topic := range retainedTopics {
		r.latest[topic] = []string{""}
	}
	for _, n := range m.Nodes() {
		n.Skew(pick(m, []time.Duration{0, 0, time.Hour, -time.Hour}))
		r.publishers[n] = r.device(n, 0)
		r.publishers[n].Publish(retainedAs("own/"+n.Name(), "x"), nil)
	}
	m.Run(2 * time.Second)
	return r
}

func retainedAs(topic, payload string) sim.Publication {
	return sim.Publication{Topic: topic, Payload: payload, QoS: 1, Retain: true}
}

func (m *mesh) device(at *sim.Node, expiry uint32) *sim.Device {
	m.clients++
	d := m.Device(fmt.Sprint("d", m.clients))
	d.Connect(at, sim.DeviceSpec{CleanStart: true, Expiry: expiry})
	return d
}

// publish replaces or clears a topic's message at any broker.
func (r *retainer) publish(topic string) {
	r.published++
	payload := strconv.Itoa(r.published)
	if r.Rand().IntN(4) == 0 {
		payload = ""
	}
	r.latest[topic] = append(r.latest[topic], payload)
	r.publishNow(retainedAs(topic, payload), func() { r.latest[topic] = []string{payload} })
}

// publishNow publishes at any broker, unless its publisher is not connected. A CONNACK can wait for
// other brokers, and the payloads would then no longer grow with time.
func (r *retainer) publishNow(p sim.Publication, confirmed func()) {
	n := pick(r.mesh, r.Nodes())
	if c := r.publishers[n].Current(); c != nil && c.Accepted {
		r.publishers[n].Publish(p, confirmed)
	}
}

// publishUnretained publishes a message that no older retained one may follow.
func (r *retainer) publishUnretained() {
	r.published++
	r.publishNow(sim.Publication{Topic: pick(r.mesh, retainedTopics),
		Payload: strconv.Itoa(r.published), QoS: 1}, nil)
	r.Run(100 * time.Millisecond)
}

func (r *retainer) subscribe(at *sim.Node, filter string) *sim.Device {
	expiry := pick(r.mesh, []uint32{0, 0, 3600})
	d := r.device(at, expiry)
	r.persistent[d] = expiry > 0
	d.Subscribe(filter, 1, nil)
	r.subscribers = append(r.subscribers, d)
	return d
}

// race publishes and subscribes at almost the same moment.
func (r *retainer) race() {
	for _, n := range r.Nodes() {
		if r.publishers[n].Current() == nil {
			r.publishers[n] = r.device(n, 0)
		}
	}
	for _, topic := range retainedTopics {
		r.After(time.Duration(r.Rand().IntN(60))*time.Millisecond, func() { r.publish(topic) })
		r.subscribe(pick(r.mesh, r.Nodes()), pick(r.mesh, []string{"t/#", "t/+", topic}))
	}
	r.Run(400 * time.Millisecond) // the brokers' clocks differ by less than this
}

func lastHeard(d *sim.Device, topic string) (payload string) {
	for _, p := range d.Heard {
		if p.Topic == topic {
			payload = p.Payload
		}
	}
	return payload
}

// wantAgreement subscribes on each broker, and returns what they all retain.
func (r *retainer) wantAgreement() map[string]string {
	agreed := map[string]string{}
	for i, n := range r.Nodes() {
		d := r.subscribe(n, "t/#")
		r.Run(200 * time.Millisecond)
		count := 0
		for _, topic := range retainedTopics {
			got := lastHeard(d, topic)
			if i == 0 {
				agreed[topic] = got
			}
			if got != agreed[topic] || !slices.Contains(r.latest[topic], got) {
				r.t.Errorf("%s retains %q in %s, the first broker %q, and the latest is one of %q",
					n.Name(), got, topic, agreed[topic], r.latest[topic])
			}
			if got != "" {
				count++
			}
		}
		if len(d.Heard) != count ||
			slices.ContainsFunc(d.Heard, func(p sim.Publication) bool { return !p.Retain }) {
			r.t.Errorf("a new subscriber of %s heard %v", n.Name(), d.Heard)
		}
	}
	return agreed
}

// wantOnceAndInOrder checks that no subscriber got a message twice, or a retained one after a newer
// one. A persistent session gets a retained message again after older ones that it had overtaken.
func (r *retainer) wantOnceAndInOrder() {
	for _, d := range r.subscribers {
		seen, newest := map[int]bool{}, map[string]int{}
		last := map[string]sim.Publication{}
		for _, p := range d.Heard {
			before := last[p.Topic]
			last[p.Topic] = p
			n, err := strconv.Atoi(p.Payload)
			if err != nil {
				continue
			}
			corrects := r.persistent[d] && !p.Retain && !before.Retain && before.Payload != p.Payload
			if seen[n] && !corrects || p.Retain && n < newest[p.Topic] {
				r.t.Errorf("a subscriber of %s got %d again or too late: %v",
					d.Connections[0].Node.Name(), n, d.Heard)
			}
			seen[n], newest[p.Topic] = true, max(n, newest[p.Topic])
		}
	}
}

// wantNoCopiesOnSpokes checks the topics that nobody subscribes to.
func (r *retainer) wantNoCopiesOnSpokes() {
	for _, n := range r.Nodes() {
		neighbours := 0
		for _, hops := range r.distances(n) {
			if hops == 1 {
				neighbours++
			}
		}
		for _, other := range r.Nodes() {
			name := message.Destination{Kind: message.Topic, Name: "own." + other.Name()}
			if has := status(n, name).Name == name; has != (neighbours > 1 || other == n) {
				r.t.Errorf("%s with %d neighbours has %v: %t", n.Name(), neighbours, name, has)
			}
		}
	}
}

func TestBrokersAgreeOnRetainedMessagesAfterCrashesAndCuts(t *testing.T) {
	eachMesh(t, policy.NewEntry(), func(m *mesh) {
		r := newRetainer(m)
		m.injectFaults(nil, func() {
			r.race()
			r.publishUnretained()
		})
		r.wantAgreement()
		r.wantOnceAndInOrder()
		r.wantNoCopiesOnSpokes()
	})
}

func TestASubscriberThatRacesWithAPublisherEndsWithTheLatestRetainedMessage(t *testing.T) {
	eachMesh(t, policy.NewEntry(), func(m *mesh) {
		r := newRetainer(m)
		for range 4 {
			r.race()
			m.Run(3 * time.Second)
			for i, d := range r.subscribers[len(r.subscribers)-len(retainedTopics):] {
				topic := retainedTopics[i]
				if got := lastHeard(d, topic); got != r.latest[topic][0] {
					m.t.Errorf("%s is %q, but a subscriber heard %v", topic, r.latest[topic], d.Heard)
				}
			}
			for _, d := range r.subscribers {
				if m.Rand().IntN(2) == 0 {
					d.Disconnect(false)
				}
			}
		}
		r.wantAgreement()
		r.wantOnceAndInOrder()
	})
}

// retainedTraffic counts the bytes that package retained sends to each broker.
func (m *mesh) retainedTraffic() map[string]int {
	bytes := map[string]int{}
	m.Tap(func(_, to string, cmd any) {
		if c, ok := cmd.(*message.ControlCommand); ok {
			if kind, body, _ := network.ParseLevel4(c.Command); kind == "retained" {
				bytes[to] += len(body)
			}
		}
	})
	return bytes
}

func TestManyRetainedMessagesCrossOnlyOnceAndAsFastAsTheLinkTakesThem(t *testing.T) {
	const topics, devices, size = 3000, 300, 1000
	m := newMesh(t, 1, shapes[2], 4, policy.NewEntry())
	hub, source, reader, idle := m.Nodes()[0], m.Nodes()[1], m.Nodes()[2], m.Nodes()[3]
	bytes := m.retainedTraffic()
	m.Clog(source.Name(), hub.Name())
	publisher := m.device(source, 0)
	for i := range topics {
		publisher.Publish(sim.Publication{Topic: fmt.Sprint("d/", i, "/state"), Retain: true,
			Payload: strings.Repeat("x", size)}, nil)
	}
	m.Run(5 * time.Second)
	if bytes[hub.Name()] > topics*size/5 {
		t.Errorf("%d bytes were sent into a clogged link", bytes[hub.Name()])
	}
	m.endFaults()
	m.Run(10 * time.Second)

	var all []*sim.Device
	for i := range devices {
		all = append(all, m.device(reader, 0))
		all[i].Subscribe(fmt.Sprint("d/", i/3, "/#"), 0, nil)
	}
	m.Run(5 * time.Second)
	if i := slices.IndexFunc(all, func(d *sim.Device) bool { return len(d.Heard) != 1 }); i >= 0 {
		t.Errorf("device %d heard %d messages", i, len(all[i].Heard))
	}
	if got := bytes[reader.Name()]; got > 2*size*devices/3 || bytes[idle.Name()] > size {
		t.Errorf("the spoke with subscribers got %d bytes, and the other %d", got, bytes[idle.Name()])
	}

	clear(bytes)
	hub.Crash(false, 0)
	hub.Start()
	m.Run(10 * time.Second)
	if bytes[hub.Name()] > topics*size/5 {
		t.Errorf("a hub that has all messages got %d bytes after its restart", bytes[hub.Name()])
	}
	everything := m.device(idle, 0)
	everything.Subscribe("#", 0, nil)
	m.Run(10 * time.Second)
	if len(everything.Heard) != topics {
		t.Errorf("a subscriber of all topics heard %d of %d", len(everything.Heard), topics)
	}
}

// deafPeer is the sending side of a link whose peer the test plays.
type deafPeer struct{}

func (deafPeer) Send(message.Command) {}

func (deafPeer) Room() bool { return true }

func TestABrokerOutlivesDamagedCommandsAboutRetainedMessages(t *testing.T) {
	m := newMesh(t, 1, shapes[2], 3, policy.NewEntry())
	hub := m.Nodes()[0]
	var chunks [][]byte
	m.Tap(func(_, _ string, cmd any) {
		if c, ok := cmd.(*message.ControlCommand); ok {
			kind, body, _ := network.ParseLevel4(c.Command)
			if words := strings.Fields(body); kind == "retained" && len(words) == 4 {
				chunk, _ := base64.StdEncoding.DecodeString(words[3])
				chunks = append(chunks, chunk)
			}
		}
	})
	r := newRetainer(m)
	r.race()
	m.Tap(nil)
	refused := 0
	for range 2000 {
		chunk := slices.Clone(pick(m, chunks))
		chunk[m.Rand().IntN(len(chunk))] = byte(m.Rand().IntN(256))
		c := &network.Channel{Peer: "ID:x", Forwards: true, Receives: true,
			Out: deafPeer{}}
		c.Terms.Routed = true
		hub.Operate(func() {
			hub.Core().OpenChannel(c)
			text := network.Level4("retained", "0 0 0 "+base64.StdEncoding.EncodeToString(chunk))
			if !hub.Core().ChannelCommand(c, text) {
				refused++
			}
			c.Closed = true
			hub.Core().CloseChannel(c)
		})
		m.Run(time.Millisecond)
	}
	if refused == 0 {
		t.Error("no command was refused")
	}
	m.device(m.Nodes()[1], 0).Publish(retainedAs("after", "x"), nil)
	m.Run(time.Second)
	d := r.subscribe(m.Nodes()[2], "after")
	m.Run(time.Second)
	if len(d.Heard) != 1 {
		t.Errorf("a subscriber heard %v", d.Heard)
	}
}
