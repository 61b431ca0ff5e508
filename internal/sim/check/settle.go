package check

import (
	"fmt"
	"slices"
	"time"

	"hopwire/internal/base/plural"
	"hopwire/internal/domain/message"
	"hopwire/internal/sim"
)

// SettleOptions say what Settle requires.
type SettleOptions struct {
	// At, if not nil, is the broker that at first has the only queue consumers. Every message with a
	// route there must arrive.
	At *sim.Node
	// All requires every message to reach At if it was sent on a broker with a route there, wherever
	// it has gone since.
	All bool
	// Connected requires a route from every broker to At.
	Connected bool
	// Paths requires a route to At from every broker that has a path within the TTLs and lists.
	Paths bool
	// Replays says that no policy keeps a message from going back. All then applies to each queue
	// for which every broker has such a path to every other.
	Replays bool
	// Probe, if not zero, is a topic whose open subscribers must then get a message from every broker
	// that has such a path to them.
	Probe message.Destination
}

const (
	// reconnectTime is how long bridges take to reconnect with the usual settings.
	reconnectTime = 45 * time.Second
	// demandTime is how long a new consumer is given to become known to all brokers.
	demandTime = 10 * time.Second
	// progressTimeout is how long brokers may hold messages without delivering any, in addition to
	// their configured delays.
	progressTimeout = 10 * time.Minute
)

// place is a destination of one broker.
type place struct {
	node *sim.Node
	dest message.Destination
}

// backlog is the content of a non-empty queue.
type backlog struct {
	place
	size     int64
	inFlight int
	blocked  int // sends that wait to enter the queue
	waits    []message.Reason
	next     *sim.Node // the broker to which the queue has last forwarded a message, or nil
}

// Settle runs the second phase, after the faults have ended. All messages must arrive, first at
// o.At and then wherever they are, and none may be missing afterwards. If some faults last, the
// healthy brokers must first make progress beside them.
func (m *Monitor) Settle(o SettleOptions) {
	m.settling = true
	if m.w.HasLastingFaults() {
		m.requireProgress(o.At)
		m.w.EndLastingFaults() // to see that nothing is lost behind them
	}
	if o.At != nil {
		g := m.newGathering(o)
		m.await(g.complaint)
		if o.Paths {
			g.requirePaths()
		}
	}
	for done := false; !done; done = m.undrained() == nil { // a slow disk admits sends late
		m.await(m.undrained)
		if len(m.found) > 0 {
			return
		}
		m.w.Run(time.Second)
	}
	if !o.Probe.IsZero() {
		m.probe(o.Probe)
	}
	m.await(m.unsettledGroup)
	m.countNoWayOn()
	for _, c := range m.checkers {
		c.poll()
		c.end()
	}
}

// unsettledGroup describes a replicated store whose members do not all have the same content.
func (m *Monitor) unsettledGroup() *Violation {
	for _, n := range m.w.Nodes() {
		if n.Group() == nil {
			continue
		}
		n.Start()
		if err := n.Group().Unsettled(); err != nil {
			return &Violation{Kind: Stuck, Text: fmt.Sprintf("the store of %s: %v", n.Name(), err)}
		}
	}
	return nil
}

// await advances time until complaint returns nil. A complaint that outlasts the timeout without
// progress becomes a violation.
func (m *Monitor) await(complaint func() *Violation) {
	progress, jobs, since := -1, int64(0), m.w.Now()
	for len(m.found) == 0 {
		v := complaint()
		if v == nil {
			return
		}
		// A job that has just fired is progress: its message has had no time to reach a consumer.
		if n, left := m.w.Ledger().Reached(), m.jobCount(); n != progress || left < jobs {
			progress, jobs, since = n, left, m.w.Now()
		}
		idle := m.w.Now() - since
		if idle > progressTimeout && idle > progressTimeout+m.delays() {
			m.add(*v)
			return
		}
		m.w.Run(time.Second + idle/2)
		m.pollAll()
	}
}

// delays returns how long the configuration may delay the remaining messages.
func (m *Monitor) delays() (sum time.Duration) {
	for _, l := range m.w.Links() {
		sum = max(sum, l.Options.MaxReconnectDelay)
	}
	backlogs, _ := m.remaining()
	for _, b := range backlogs {
		p := b.node.Policy(b.dest)
		sum += (p.Bridge.ReplayDelay + p.Bridge.RateDuration + p.Dispatch.TimeBeforeStart) *
			time.Duration(len(m.w.Nodes()))
	}
	return sum + m.scheduledDelay()
}

// remaining returns the non-empty queues, and describes any other unfinished work.
func (m *Monitor) remaining() (backlogs []backlog, other string) {
	if m.w.Deciding() {
		other = "a branch that is to be committed is not"
	}
	for _, n := range m.w.Nodes() {
		if n.IsGone() {
			continue
		}
		if !n.Up() {
			n.Start() // it was still stopping when the faults ended
		}
		if !n.Up() {
			other = n.Name() + " has no master"
			continue
		}
		status := n.Core().Status()
		if n.Stopping() {
			other = n.Name() + " does not finish stopping"
		}
		if len(status.Transactions) > 0 {
			other = "a branch stays prepared on " + n.Name()
		}
		for _, s := range status.Subscriptions {
			if s.Size > 0 && m.mesh.mayLeave(n, &s) == "" && !m.hasNoWayOn(n, &s) {
				other = fmt.Sprintf("subscription %s on %s keeps %s", s.Name, n.Name(),
					plural.Of(s.Size, "message"))
			}
		}
		for _, d := range status.Destinations {
			if d.Name.Kind == message.Queue && d.Size > 0 {
				at := place{n, d.Name}
				backlogs = append(backlogs, backlog{place: at, size: d.Size, inFlight: d.InFlight,
					blocked: d.Parked, waits: d.Waits, next: m.forwardedTo[at]})
			}
			if d.Scheduled > 0 {
				other = fmt.Sprintf("messages to %s stay scheduled on %s: %v", d.Name, n.Name(), d.Waits)
			}
			if d.Parked > 0 {
				other = fmt.Sprintf("sends to %s stay blocked on %s: %v", d.Name, n.Name(), d.Waits)
			}
			if d.Name.IsTemp() {
				other = fmt.Sprintf("%s outlives its owner on %s", d.Name, n.Name())
			}
		}
	}
	return backlogs, other
}

// ensureConsumer gives a queue a consumer, or as many as consumersBeforeDispatchStarts requires.
func (m *Monitor) ensureConsumer(p place) {
	c := m.consumers[p]
	if c == nil {
		c = m.w.Client("last-" + p.node.Name() + "-" + p.dest.Name)
		m.consumers[p] = c
	}
	if c.Node() == nil && c.Connect(p.node) {
		consume(c, p.dest)
	}
}

func consume(c *sim.Client, d message.Destination) {
	for range max(1, c.Node().Policy(d).Dispatch.ConsumersBeforeStart) {
		c.Consume(sim.ConsumerSpec{From: d, Prefetch: 100})
	}
}

// undrained opens a consumer wherever messages remain. It returns the violation that applies if
// they stay there, or nil if nothing is left.
func (m *Monitor) undrained() *Violation {
	backlogs, other := m.remaining()
	for _, b := range backlogs {
		m.ensureConsumer(b.place)
	}
	switch {
	case len(backlogs) > 0:
		return backlogs[0].violation(Stuck, backlogs[0].node)
	case other != "":
		return &Violation{Kind: Stuck, Text: other}
	}
	return nil
}

func (b backlog) violation(k Kind, consumer *sim.Node) *Violation {
	v := &Violation{Kind: k, Text: fmt.Sprintf("%s keeps %s of %s from the consumer on %s",
		b.node.Name(), plural.Of(b.size, "message"), b.dest, consumer.Name())}
	if len(b.waits) > 0 {
		v.Reason = b.waits[0]
		v.Text += ": " + string(v.Reason)
	}
	return v
}

// gathering is the first stage of Settle, in which the only consumers are on SettleOptions.At.
type gathering struct {
	*Monitor
	SettleOptions
	since   time.Duration
	surveys map[message.Destination]*surveyResult
}

func (m *Monitor) newGathering(o SettleOptions) gathering {
	return gathering{Monitor: m, SettleOptions: o, since: m.w.Now(),
		surveys: map[message.Destination]*surveyResult{}}
}

// survey returns the brokers from which a queue's messages can reach those consumers.
func (g gathering) survey(queue message.Destination) Reachable {
	return g.surveyOf(queue).reachable
}

func (g gathering) surveyOf(queue message.Destination) *surveyResult {
	if g.surveys[queue] == nil {
		g.surveys[queue] = runSurvey(g.w, queue, g.At.Name())
	}
	return g.surveys[queue]
}

// requirePaths looks for a path that the connectors allow, but on which not all messages arrive. A
// survey is costly, so it examines only the queues that still have a backlog.
func (g gathering) requirePaths() {
	backlogs, _ := g.remaining()
	for _, b := range backlogs {
		links := directionsOf(g.w, b.dest).permitted(b.dest)
		for _, n := range g.w.Nodes() {
			if n != g.At && links.mustReach(n, g.At) && g.surveyOf(b.dest).lacksPath[n.Name()] {
				g.violate(NoRoute, "even without faults, not all messages of %s get from %s to %s",
					b.dest, n.Name(), g.At.Name())
			}
		}
	}
}

// complaint opens those consumers, and describes a backlog that has yet to reach them, if any.
func (g gathering) complaint() *Violation {
	backlogs, _ := g.remaining()
	for _, b := range backlogs {
		g.ensureConsumer(place{g.At, b.dest})
	}
	for _, b := range backlogs {
		if b.isBlockedByPeers(backlogs) {
			continue // the full queues are classified instead
		}
		if k := g.classify(b); k != "" {
			return b.violation(k, g.At)
		}
	}
	return nil
}

// isBlockedByPeers reports whether all the messages are in flight, and the full queues of that name
// block enough sends to account for all such backlogs. To give a blocked forward to another
// consumer would duplicate it.
func (b backlog) isBlockedByPeers(all []backlog) bool {
	unexplained := 0
	for _, x := range all {
		switch {
		case x.dest != b.dest:
		case x.isAllInFlight():
			unexplained += x.inFlight
			if x.passesOnBlock(all) { // Queues that only wait for each other are stuck.
				unexplained -= x.blocked
			}
		case x.isFull():
			unexplained -= x.blocked
		}
	}
	return b.isAllInFlight() && unexplained <= 0
}

// passesOnBlock reports whether a backlog begins a chain of full queues, each of which forwards to
// the next, and the last of which keeps messages for another reason.
func (b backlog) passesOnBlock(all []backlog) bool {
	for range all {
		if !b.isFull() || !b.isAllInFlight() {
			return b.isFull()
		}
		i := slices.IndexFunc(all, func(x backlog) bool { return x.place == place{b.next, b.dest} })
		if i < 0 {
			return false
		}
		b = all[i]
	}
	return false
}

func (b backlog) isAllInFlight() bool { return b.size == int64(b.inFlight) }

func (b backlog) isFull() bool {
	return slices.ContainsFunc(b.waits, func(r message.Reason) bool {
		return r == message.DestinationFull || r == message.MemoryFull || r == message.StoreFull ||
			r == message.TempFull
	})
}

// classify returns the kind of violation if a backlog stays where it is, or "" if it may.
func (g gathering) classify(b backlog) Kind {
	barred := slices.ContainsFunc(b.waits, func(r message.Reason) bool {
		return r == message.ReplayOff || r == message.TTLMessage || r == message.AlreadyVisited
	})
	links := directionsOf(g.w, b.dest).permitted(b.dest)
	all := g.All || (g.Replays && links.followConsumers(g.w.Nodes()))
	switch {
	case g.Paths && !b.isAllInFlight() && g.owesMessage(b, links):
		return Stranded
	case barred && !all:
		return ""
	case g.w.Now()-g.since < reconnectTime:
		return Stuck // keep waiting; it is too early for the costly survey
	}
	reachable := g.survey(b.dest)
	switch {
	case reachable[b.node.Name()] && !barred && !g.isFullOfUnreachable(b, links):
		return Stuck
	case !reachable[b.node.Name()] && g.Connected:
		return NoRoute
	case all && slices.ContainsFunc(g.w.Ledger().Order, func(h *sim.History) bool {
		return h.Dest == b.dest && reachable[h.At.Name()] && missing(h) && !h.Expires &&
			slices.Contains(h.Visited, b.node) && (g.All || !g.astray[h])
	}):
		return Stranded
	}
	return ""
}

// isFullOfUnreachable reports whether a queue is full of messages that the TTLs keep from the
// consumers. With replay, two such queues can block each other's forwards, and then no message
// shows the TTL as its reason. The result is false while any message with a path is undelivered.
func (g gathering) isFullOfUnreachable(b backlog, links directions) bool {
	var unreachable int64
	for _, h := range g.w.Ledger().Order {
		switch {
		case h.Dest != b.dest || !missing(h):
		case g.survey(b.dest)[h.At.Name()] || links.mustReach(h.At, g.At):
			return false
		case slices.Contains(h.Visited, b.node):
			unreachable++
		}
	}
	return b.isFull() && b.isAllInFlight() && unreachable >= b.size
}

// Reachable maps each broker's name to whether messages sent there reach a certain consumer.
type Reachable map[string]bool

// surveyMessages is the number of messages sent per broker. Parallel routes take turns, so one is
// not enough.
const surveyMessages = 6

// Survey finds out from which brokers messages reach the only consumer of a queue, by sending some
// in a clean copy of the network.
func Survey(of *sim.World, queue message.Destination, consumerAt string) Reachable {
	return runSurvey(of, queue, consumerAt).reachable
}

type surveyResult struct {
	reachable Reachable
	// lacksPath has the brokers of the missing messages that no static list has led astray.
	lacksPath map[string]bool
}

func runSurvey(of *sim.World, queue message.Destination, consumerAt string) *surveyResult {
	w := of.CleanCopy()
	astray := watchStaticLists(w)
	c := w.Client("consumer")
	c.Connect(w.Node(consumerAt))
	consume(c, queue)
	w.Run(demandTime)
	reachable := Reachable{}
	for _, n := range w.Nodes() {
		reachable[n.Name()] = n.Up()
		p := w.Client("producer-" + n.Name())
		p.Connect(n)
		for range surveyMessages {
			p.Send(sim.MessageSpec{To: queue}, func(error) {})
		}
		w.Run(time.Second)
	}
	w.Run(time.Minute)
	lacksPath := map[string]bool{}
	for _, h := range w.Ledger().Order {
		if name := h.At.Name(); len(h.Deliveries) == 0 {
			reachable[name] = false
			lacksPath[name] = lacksPath[name] || !astray[h]
		}
	}
	return &surveyResult{reachable, lacksPath}
}
