package bridge

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/base/loop/looptest"
	"hopwire/internal/bridge/options"
	"hopwire/internal/bridge/selectorset"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
)

// The timeouts and limits that the tests expect of a session.
const (
	tick              = time.Second
	infoTimeout       = 30 * time.Second
	queryTimeout      = 30 * time.Second
	stopTimeout       = 5 * time.Second
	probeTimeout      = 3 * time.Second
	probeAgain        = 30 * time.Second
	reclaimWait       = 5 * time.Second
	describeDelayStep = time.Microsecond
	initialWindow     = 128
	maxReachSteps     = 32
	syncVersion       = 12
)

// fakeEnv is a loop with a manual clock.
type fakeEnv struct {
	looptest.Clock
	soon []func()
	rand uint64
	idle bool // for benchmarks: forget new timers
}

func (e *fakeEnv) Wall() int64   { return 1_700_000_000_000 + e.Now.Milliseconds() }
func (e *fakeEnv) Soon(f func()) { e.soon = append(e.soon, f) }
func (e *fakeEnv) Rand() uint64  { e.rand += 0x9e3779b97f4a7c15; return e.rand }

func (e *fakeEnv) After(d time.Duration, f func()) loop.Timer {
	if e.idle {
		return forgottenTimer{}
	}
	return e.Clock.After(d, f)
}

type forgottenTimer struct{}

func (forgottenTimer) Stop() {}

// settle runs the functions queued with Soon.
func (e *fakeEnv) settle() {
	for len(e.soon) > 0 {
		f := e.soon[0]
		e.soon = e.soon[1:]
		f()
	}
}

// advance moves the clock and runs each timer at its time.
func (e *fakeEnv) advance(d time.Duration) {
	e.settle()
	e.AdvanceWith(d, e.settle)
}

// fakeLocal is a local broker that logs the calls it receives.
type fakeLocal struct {
	info    message.BrokerInfo
	subs    map[message.ConsumerID]*network.Subscription
	log     []string
	refuse  error
	inDoubt []network.InDoubtEntry
	// inDoubtPeer is the peer toward which inDoubt applies; "" means every peer.
	inDoubtPeer message.BrokerID
	known       map[message.DedupKey]bool
	restarted   bool                   // clients may have seen the unknown messages
	links       []message.ConnectionID // of the last Known
	asker       network.Asker
	got         []*message.Message
	dones       []func(error)
	hold        bool // Receive does not call done
	failure     []*message.Message
	durables    []network.NetworkDurable
	idle        bool // for benchmarks: record nothing about messages
}

func newFakeLocal(name string) *fakeLocal {
	return &fakeLocal{
		info: message.BrokerInfo{ID: message.BrokerID("ID:" + name), Name: name,
			URL: "tcp://" + name + ":61616"},
		subs:  map[message.ConsumerID]*network.Subscription{},
		known: map[message.DedupKey]bool{},
	}
}

func (h *fakeLocal) note(format string, args ...any) {
	h.log = append(h.log, fmt.Sprintf(format, args...))
}

func (h *fakeLocal) Info() message.BrokerInfo { return h.info }

func (h *fakeLocal) Subscribe(s *network.Subscription) error {
	if h.refuse != nil {
		return h.refuse
	}
	h.subs[s.Info.ID] = s
	h.note("subscribe %v", s.Info.Destination)
	return nil
}

func (h *fakeLocal) Serve(id message.ConsumerID) { h.Ready(id) }

func (h *fakeLocal) OldestWaiting(message.ConsumerID) (int64, bool) { return 0, false }

func (h *fakeLocal) Distance([]message.BrokerID, message.Destination,
	message.BrokerID) (int, bool) {
	return 0, false
}

func (h *fakeLocal) ReviewDirect(message.BrokerID) bool { return false }

func (h *fakeLocal) Trusts(*network.Channel) bool { return false }

func (h *fakeLocal) Ready(id message.ConsumerID) {
	if !h.idle {
		h.note("ready %v", h.name(id))
	}
}

func (h *fakeLocal) Describe(id message.ConsumerID, b network.RemoteDemand) {
	if h.subs[id].Selectors != b.Selectors {
		h.note("selectors %v %s", h.name(id), strings.ReplaceAll(string(b.Selectors), "\n", " "))
	}
	h.subs[id].RemoteDemand = b
}

func (*fakeLocal) Capacity(network.Peer, network.CapacityQuery, func(network.CapacityReport)) {}

func (*fakeLocal) MaySkip(network.Peer, []string) network.SkipVerdict { return network.SkipNo }

func (*fakeLocal) OnCapacity(message.BrokerID, network.CapacityReport) {}

func (h *fakeLocal) BestRouteOnly(message.Destination) bool { return false }

func (h *fakeLocal) Seniority(_ *message.ConsumerInfo, _ message.Destination, given int64) int64 {
	return given
}

func (*fakeLocal) HasFreeRival(message.ConsumerID, message.EntryRef) bool { return false }

func (h *fakeLocal) Wake(id message.ConsumerID) { h.note("wake %v", h.name(id)) }

func (h *fakeLocal) name(id message.ConsumerID) string {
	if s := h.subs[id]; s != nil {
		return s.Info.Destination.String()
	}
	return id.String()
}

func (h *fakeLocal) Unsubscribe(id message.ConsumerID) {
	h.note("unsubscribe %v", h.name(id))
	delete(h.subs, id)
}

var settlementNames = [...]string{"acked", "returned", "redelivered", "doubted", "poisoned"}

func (h *fakeLocal) Settle(id message.ConsumerID, refs []message.EntryRef, how network.Settlement) {
	if h.idle {
		return
	}
	var seqs []string
	for _, r := range refs {
		seqs = append(seqs, fmt.Sprint(r.Seq))
	}
	h.note("%s %v %s", settlementNames[how], h.name(id), strings.Join(seqs, " "))
}

func (h *fakeLocal) Receive(m *message.Message, from network.Peer, done func(error)) {
	if !h.idle {
		h.got = append(h.got, m)
	}
	if h.hold {
		h.dones = append(h.dones, done)
		return
	}
	done(nil)
}

func (h *fakeLocal) InDoubt(peer message.BrokerID, after message.EntryRef, limit int,
	done func([]network.InDoubtEntry)) {
	var page []network.InDoubtEntry
	for _, d := range h.inDoubt {
		if (h.inDoubtPeer == "" || h.inDoubtPeer == peer) && d.Ref.Seq > after.Seq && len(page) < limit {
			page = append(page, d)
		}
	}
	done(page)
}

func (h *fakeLocal) Resolve(peer message.BrokerID, refs []message.EntryRef,
	how network.Resolution) {
	names := [...]string{"was-taken", "was-not-taken", "never-learned", "maybe-seen"}
	var seqs []string
	for _, r := range refs {
		seqs = append(seqs, fmt.Sprint(r.Seq))
		h.inDoubt = slices.DeleteFunc(h.inDoubt, func(d network.InDoubtEntry) bool { return d.Ref == r })
	}
	h.note("%s %s", names[how], strings.Join(seqs, " "))
}

func (h *fakeLocal) Known(from network.Asker, links []message.ConnectionID,
	keys []network.InDoubtKey, done func([]bool, bool)) {
	h.links, h.asker = links, from
	out := make([]bool, len(keys))
	for i, k := range keys {
		out[i] = h.known[k.Key]
	}
	done(out, h.restarted)
}

func (h *fakeLocal) TempBeyondTTL(network.Peer, message.Destination) {}

func (*fakeLocal) ConsumerHasClosed(*message.ConsumerInfo, message.BrokerID) {}

func (*fakeLocal) WithholdsTemp(message.ConsumerID, message.Destination) bool { return false }

func (h *fakeLocal) Temp(_ network.Peer, info *message.DestinationInfo, _ network.User) error {
	h.note("temp %v op %d path %v", info.Destination, info.Op, info.BrokerPath)
	return nil
}

func (*fakeLocal) OpenChannel(*network.Channel)                {}
func (*fakeLocal) CloseChannel(*network.Channel)               {}
func (*fakeLocal) OnInquiry(*network.Channel, network.Control) {}

func (*fakeLocal) ChannelCommand(*network.Channel, string) bool { return true }

func (h *fakeLocal) Mirror(_ network.Peer, info *message.DestinationInfo, _ bool) error {
	h.note("mirror %v op %d path %v", info.Destination, info.Op, info.BrokerPath)
	return nil
}

func (h *fakeLocal) Advise(e network.Event) {
	if e.Failed != nil {
		h.failure = append(h.failure, e.Failed)
		return
	}
	h.note("peer %s started=%v", e.Peer.Name, e.Started)
}

func (h *fakeLocal) sub(t *testing.T, dest string) *network.Subscription {
	t.Helper()
	for _, s := range h.subs {
		if s.Info.Destination.String() == dest {
			return s
		}
	}
	t.Fatalf("no subscription to %s; the local broker has %v", dest, h.list())
	return nil
}

// list names all subscriptions, sorted.
func (h *fakeLocal) list() []string {
	var out []string
	for _, s := range h.subs {
		out = append(out, s.Info.Destination.String())
	}
	slices.Sort(out)
	return out
}

func (h *fakeLocal) take() []string {
	l := h.log
	h.log = nil
	return l
}

func (h *fakeLocal) NetworkDurables() []network.NetworkDurable { return h.durables }

func (h *fakeLocal) NetworkDurablesWith(match network.DurableMatcher) []network.NetworkDurable {
	return slices.DeleteFunc(slices.Clone(h.durables), func(p network.NetworkDurable) bool {
		return !match(&p.DurableKey, &p.Terms)
	})
}

func (h *fakeLocal) NetworkDurablesOn(topic message.Destination,
	match network.DurableMatcher) []network.NetworkDurable {
	return slices.DeleteFunc(h.NetworkDurablesWith(match), func(p network.NetworkDurable) bool {
		return !policy.Overlap(p.Topic, topic)
	})
}

func (h *fakeLocal) HasNetworkDurables() bool { return len(h.durables) > 0 }

func (*fakeLocal) NetworkDurable(network.DurableKey) (network.NetworkDurable, bool) {
	return network.NetworkDurable{}, false
}

func (*fakeLocal) SetDurableMetadata(network.DurableKey, network.DurableMetadata) {}
func (*fakeLocal) RemoveNetworkDurable(network.DurableKey, string)                {}

func (*fakeLocal) MayResumeDurable(network.DurableKey, *message.Principal, message.BrokerID) bool {
	return true
}

func (*fakeLocal) MayDeleteDurable(network.DurableKey, *message.Principal, message.BrokerID) bool {
	return true
}

func (*fakeLocal) Reader(*message.Principal) func(message.Destination) bool {
	return func(message.Destination) bool { return true }
}

func (*fakeLocal) SubscriberSeen(*message.ConsumerInfo, string) {}

func (*fakeLocal) Subscribers(network.Peer) *message.BrokerSubscriptionInfo {
	return &message.BrokerSubscriptionInfo{}
}

// fakeLink records the commands sent.
type fakeLink struct {
	// The ids that the session chose, read from its commands.
	conn              message.ConnectionID
	advisories, probe message.ConsumerID

	sent   []message.Command
	closed string
	full   bool
	onRoom func()
}

func (l *fakeLink) Send(c message.Command) {
	l.sent = append(l.sent, c)
	switch c := c.(type) {
	case *message.ConnectionInfo:
		l.conn = c.ID
	case *message.ConsumerInfo:
		if c.Destination.Name == message.AdvisoryPrefix+"Connection" {
			l.probe = c.ID
		} else {
			l.advisories = c.ID
		}
	}
}

func (l *fakeLink) WatchInput() func() bool { return func() bool { return false } }

func (l *fakeLink) Forward(c message.Command) { l.Send(c) }
func (l *fakeLink) ForwardBudget() int        { return 1 << 20 }
func (l *fakeLink) MayForward() bool          { return !l.full }
func (l *fakeLink) Room() bool                { return !l.full }
func (l *fakeLink) OnRoom(f func())           { l.onRoom = f }
func (l *fakeLink) Close(reason string)       { l.closed = reason }

func (l *fakeLink) take() []message.Command {
	s := l.sent
	l.sent = nil
	return s
}

// fakeDialer records the dials, which the test then completes.
type fakeDialer struct{ dials []*fakeDial }

type fakeDial struct {
	uri       string
	up        func(Link, Hello)
	receive   func(message.Command)
	down      func(error)
	cancelled bool
	link      *fakeLink // set by world.linked
}

func (d *fakeDialer) Dial(uri string, up func(Link, Hello), receive func(message.Command),
	down func(error)) func() {
	x := &fakeDial{uri: uri, up: up, receive: receive, down: down}
	d.dials = append(d.dials, x)
	return func() {
		if !x.cancelled {
			x.cancelled = true
			down(message.Errorf(message.Unavailable, "cancelled"))
		}
	}
}

func (d *fakeDialer) last() *fakeDial { return d.dials[len(d.dials)-1] }

// world is a local broker with one connector. The test plays the network and the peer.
type world struct {
	t       *testing.T
	env     *fakeEnv
	local   *fakeLocal
	dialer  *fakeDialer
	manager *Manager
	c       *Connector
	events  []Event
	link    *fakeLink
	dial    *fakeDial
}

var peerInfo = message.BrokerInfo{ID: "ID:netB", Name: "netB", URL: "tcp://netB:61616"}

func newWorld(t *testing.T, change func(*options.Options)) *world {
	w := &world{t: t, env: &fakeEnv{}, local: newFakeLocal("netA"), dialer: &fakeDialer{}}
	w.manager = NewManager(Config{Local: w.local, Env: w.env, Dialer: w.dialer,
		Observe:   func(e Event) { w.events = append(w.events, e) },
		Selectors: fakeSelectors})
	o := options.Default(5)
	o.Name, o.URIs = "nc1", []string{"tcp://netB:61616"}
	if change != nil {
		change(&o)
	}
	c, err := w.manager.Connector(o)
	if err != nil {
		t.Fatal(err)
	}
	w.c = c
	return w
}

// connect simulates a peer up to its BrokerInfo.
func (w *world) connect(hello Hello) {
	w.t.Helper()
	if w.c.state == New {
		w.c.Start()
	}
	w.dial, w.link = w.dialer.last(), &fakeLink{}
	hello.Remote = "netB:61616"
	w.dial.up(w.link, hello)
	info := peerInfo
	w.dial.receive(&info)
	w.env.settle()
}

func (w *world) state(want State) {
	w.t.Helper()
	if got := w.c.Status().State; got != want {
		w.t.Fatalf("state %v, want %v (error %q)", got, want, w.c.Status().Error)
	}
}

// confirmLogin shows the session that the peer has accepted its login, by dispatching an advisory
// about an unrelated connection to the probe.
func (w *world) confirmLogin() {
	w.dial.receive(&message.MessageDispatch{Consumer: w.link.probe,
		Message: advisoryMessage("Connection", &message.ConnectionInfo{ID: "somebody"})})
}

// advise simulates an advisory from the peer.
func (w *world) advise(topic string, data message.Command) {
	m := advisoryMessage(topic, data)
	w.dial.receive(&message.MessageDispatch{Consumer: w.link.advisories,
		Destination: m.Destination, Message: m})
	w.env.settle()
}

func advisoryMessage(topic string, data message.Command) *message.Message {
	return &message.Message{Type: "Advisory", Data: data,
		ID: message.MessageID{Producer: message.ProducerID{Connection: "ID:netB-adv"},
			Sequence: 1},
		Destination: message.Destination{Kind: message.Topic,
			Name: message.AdvisoryPrefix + topic}}
}

func consumer(n int64, dest string) *message.ConsumerInfo {
	d, _ := message.ParseDestination(dest, message.Queue)
	return &message.ConsumerInfo{ID: message.ConsumerID{Connection: "ID:client", Session: 1,
		Value: n}, Destination: d, PrefetchSize: 1000}
}

func (w *world) consume(n int64, dest string) {
	c := consumer(n, dest)
	w.advise("Consumer."+c.Destination.Kind.String()+"."+c.Destination.Name, c)
}

func (w *world) unconsume(n int64) {
	w.advise("Consumer.Queue.x", &message.RemoveInfo{
		Object: message.ConsumerID{Connection: "ID:client", Session: 1, Value: n}})
}

func text(dest string, seq int64) *message.Message {
	d, _ := message.ParseDestination(dest, message.Queue)
	return &message.Message{Destination: d, Persistent: true, Body: message.TextBody,
		ID: message.MessageID{Producer: message.ProducerID{Connection: "ID:producer",
			Session: 1, Value: 1}, Sequence: seq}}
}

// deliver simulates the local broker delivering a message to a subscription.
func (w *world) deliver(dest string, seq uint64, m *message.Message) {
	w.t.Helper()
	s := w.local.sub(w.t, dest)
	s.Filter.Took(m.Destination, network.Replay{}, w.env.Mono())
	s.Sink.Deliver(network.Delivery{Message: m,
		Ref:   message.EntryRef{Destination: m.Destination, Seq: seq},
		Topic: m.Destination.IsTopic()})
	w.env.settle()
}

// answerAll simulates the peer's responses to all synchronous forwards, in order.
func (w *world) answerAll(x *message.Throwable) {
	for _, c := range w.link.take() {
		if m, ok := c.(*message.Message); ok && m.ResponseRequired {
			w.dial.receive(&message.Response{Correlation: m.CommandID, Exception: x})
		}
	}
	w.env.settle()
}

// fakeSelector supports selectors like "color=red". For brevity it compares CorrelationID.
type fakeSelector struct{ text string }

func (s fakeSelector) Matches(m *message.CachedView) bool {
	_, value, _ := strings.Cut(s.text, "=")
	return m.CorrelationID == value
}

func (s fakeSelector) Identifiers() []string {
	name, _, _ := strings.Cut(s.text, "=")
	return []string{name}
}

func (fakeSelector) Lookup() message.Lookup { return nil }

func fakeSelectors(text string) (selectorset.Selector, error) {
	if !strings.Contains(text, "=") {
		return nil, fmt.Errorf("bad selector")
	}
	return fakeSelector{text}, nil
}

// short formats a command on one line, with its type and its relevant fields.
func short(c message.Command) string {
	h := c.Head()
	ask := ""
	if h.ResponseRequired {
		ask = " ask"
	}
	name := strings.TrimPrefix(fmt.Sprintf("%T", c), "*message.")
	switch c := c.(type) {
	case *message.BrokerInfo:
		name += fmt.Sprintf(" %s network=%v duplex=%v", c.Name, c.NetworkConnection, c.Duplex)
	case *message.ConnectionInfo:
		name += fmt.Sprintf(" %s master=%v manageable=%v", c.ClientID, c.ClientMaster,
			c.Manageable)
	case *message.SessionInfo:
		name += fmt.Sprintf(" %d", c.ID.Value)
	case *message.ProducerInfo:
		name += fmt.Sprintf(" %d:%d %v", c.ID.Session, c.ID.Value, c.Destination)
	case *message.ConsumerInfo:
		name += fmt.Sprintf(" %d:%d %v prefetch=%d async=%v", c.ID.Session, c.ID.Value,
			c.Destination, c.PrefetchSize, c.DispatchAsync)
	case *message.RemoveInfo:
		name += fmt.Sprintf(" %v", c.Object.(message.ConsumerID).Value)
	case *message.Message:
		name += fmt.Sprintf(" %v %d path=%v producer=%d:%d", c.Destination, c.ID.Sequence,
			c.BrokerPath, c.Producer.Session, c.Producer.Value)
	case *message.MessageAck:
		name += fmt.Sprintf(" %d:%d type=%d count=%d first=%v", c.Consumer.Session,
			c.Consumer.Value, c.Type, c.Count, c.HasFirst)
	case *message.Response:
		name += fmt.Sprintf(" to=%d", c.Correlation)
		if c.Exception != nil {
			name += " " + c.Exception.Class
		}
	case *message.ControlCommand:
		name += " " + c.Command
	}
	return fmt.Sprintf("%d %s%s", h.CommandID, name, ask)
}

func shorts(cs []message.Command) []string {
	var out []string
	for _, c := range cs {
		out = append(out, short(c))
	}
	return out
}

func same(t *testing.T, what string, got, want []string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Fatalf("%s:\n got  %s\n want %s", what, strings.Join(got, "\n      "),
			strings.Join(want, "\n      "))
	}
}

func queue(name string) message.Destination {
	return message.Destination{Kind: message.Queue, Name: name}
}

func topic(name string) message.Destination {
	return message.Destination{Kind: message.Topic, Name: name}
}

func (*fakeLocal) KnownPeer(id message.BrokerID) network.KnownPeer {
	return network.KnownPeer{ID: id}
}

func (*fakeLocal) OnRetired(func(network.KnownPeer)) {}

func (*fakeLocal) WatchDials(network.Dials) {}
