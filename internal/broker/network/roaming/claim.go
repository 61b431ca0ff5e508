package roaming

import (
	"hash/fnv"
	"slices"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/broker/failure"
	"hopwire/internal/broker/network/channels"
	"hopwire/internal/domain/message"
)

// AnswerTime is how long a broker may take for its own answer to a claim. After that time it
// confirms the claim as incomplete, so that its full disk does not keep the client out elsewhere.
const AnswerTime = 2 * time.Second

// ConnectTime orders the connections of one client id. It is the time of the connect on the
// brokers' shared clock in ms, followed by 16 bits that tell brokers apart. 0 is the oldest.
type ConnectTime int64

const (
	brokerBits     = 16
	maxConnectTime = 1 << 62
)

// NextConnectTime returns the ConnectTime of a connect that happens now. The result is later than
// after.
func (w *Network) NextConnectTime(after ConnectTime) ConnectTime {
	return max(w.timeAt(ConnectTime(w.channels.Clock.Millis())), w.ConnectTimeAfter(after))
}

// ConnectTimeAfter returns this broker's lowest ConnectTime that is certain to be later than t.
func (w *Network) ConnectTimeAfter(t ConnectTime) ConnectTime { return w.timeAt(t>>brokerBits + 1) }

func (w *Network) timeAt(ms ConnectTime) ConnectTime {
	return ms<<brokerBits | ConnectTime(hashOf(string(w.rt.ID))%(1<<brokerBits))
}

// WallTimeOf returns a connect time by this broker's wall clock, in milliseconds since 1970.
func (w *Network) WallTimeOf(t ConnectTime) int64 {
	return int64(t>>brokerBits) - w.channels.Clock.LeadMs()
}

// ClockLeadMs returns how far the network's clock is ahead of this broker's wall clock.
func (w *Network) ClockLeadMs() int64 { return w.channels.Clock.LeadMs() }

// Valid reports whether a connect time from a peer is low enough to leave room for later ones.
func (t ConnectTime) Valid() bool { return t >= 0 && t < maxConnectTime }

// Since returns the time from an earlier connect to t.
func (t ConnectTime) Since(earlier ConnectTime) time.Duration {
	return time.Duration(t>>brokerBits-earlier>>brokerBits) * time.Millisecond
}

// State is the state of a claimed session.
type State string

// The states.
const (
	Connecting State = "connecting" // an MQTT CONNECT or a login waits for the claim's echo
	Connected  State = "connected"
	Offline    State = "offline"
	Left       State = "left" // the client has moved; ConnectTime is that of its new connection
	Ended      State = "ended"
)

// Claim is a broker's statement about a session.
type Claim struct {
	ClientID    string      `json:"clientId"`
	Login       string      `json:"login,omitempty"` // the user's name
	State       State       `json:"state"`
	ConnectTime ConnectTime `json:"stamp,omitempty"`
	// Born is the connect time of the client's latest known clean start, which ends older sessions.
	Born ConnectTime `json:"born,omitempty"`
	// Age is how long the connection has been open, if the state is Connected.
	Age time.Duration `json:"age,omitempty"`
	// Native means that the session was created before its broker could move sessions.
	Native bool `json:"native,omitempty"`
	// Doubted, if not 0, is when an MQTT client id was marked because it may belong to two devices.
	// Such a claim has no ConnectTime. Its State is Offline, or Left if the session has ended.
	Doubted ConnectTime `json:"doubted,omitempty"`
	// TakesPreviews means that the claiming broker can take single filters of an MQTT session.
	// IsSeparate means that it has a session with filters of its own, which has never moved.
	TakesPreviews bool `json:"previews,omitempty"`
	IsSeparate    bool `json:"separate,omitempty"`
	// Will is the hash of the connection's will topic (WillTopic), or 0 if it has no will.
	Will uint64 `json:"will,omitempty"`
	// Ending is set if the broker wants to delete a session that has left, or to end a backlog's copy.
	Ending *Ending `json:"ending,omitempty"`
	// User, if set, is a user whose permission to take the session has not been checked yet. Only a
	// session of the same user moves for such a claim.
	User string `json:"user,omitempty"`
	// For names an absent neighbour that has the session. The claiming broker keeps messages for it.
	For message.BrokerID `json:"for,omitempty"`
	// Connection is set if the claim is for the client id alone (package clientids).
	Connection *Connection `json:"connection,omitempty"`
	// Refuses is set if this claim refuses another broker's login, because the client id is in use. It
	// is the connect time of that login.
	Refuses ConnectTime `json:"refuses,omitempty"`
	// Namesake is set in the scope Failover.
	Namesake *Namesake `json:"namesake,omitempty"`
	// IsOfSeparateSite, in the scope Failover, means that the subscription has no namesakes.
	IsOfSeparateSite bool `json:"ownBroker,omitempty"`
	// HasNeverMoved is only set with IsOfSeparateSite, if the subscription has begun on the claiming
	// broker and is still there. Two such subscriptions cannot be one client's.
	HasNeverMoved bool `json:"unmoved,omitempty"`
}

// Connection describes the connection that has or wants a client id.
type Connection struct {
	ID      message.ConnectionID `json:"id"`
	Address string               `json:"address,omitempty"`
	Broker  string               `json:"broker,omitempty"` // the name of the connection's broker
	// Resumes means that a failover client has lost an earlier connection with this ID.
	Resumes bool `json:"resumes,omitempty"`
	Steals  bool `json:"steals,omitempty"` // the transport connector has allowLinkStealing
}

// Ending asks whether messages are still on their way to a session's durable subscriptions.
type Ending struct {
	Topics []string      `json:"topics,omitempty"`
	Age    time.Duration `json:"age,omitempty"` // the session's age on the asking broker
	// CopyPath is set if the asking broker is copying a backlog to other brokers. It lists the brokers
	// that those copies pass or reach. A spoke that is not in the list is not asked.
	CopyPath []message.BrokerID `json:"copyPath,omitempty"`
}

// LimitTo sets CopyPath to the brokers on the given routes. If there are more than maxHops such
// brokers, CopyPath stays empty, and no spoke is left out.
func (e *Ending) LimitTo(routes []Route) {
	var brokers []message.BrokerID
	for _, r := range routes {
		brokers = append(brokers, r.Path...)
	}
	slices.Sort(brokers)
	if brokers = slices.Compact(brokers); len(brokers) <= maxHops {
		e.CopyPath = brokers
	}
}

// concerns reports whether a claim must be passed to a neighbour that has listed its client id.
// The only exception is a spoke (a broker without other peers) that Ending.CopyPath does not list.
// Such a spoke sends all its messages through this broker, which forwards them to the new
// subscription anyway. If every copy asked every spoke, a hub with n namesakes would do n³ work.
func (c *Claim) concerns(n *neighbour) bool {
	path := c.copyPath()
	return len(path) == 0 || slices.Contains(path, n.Peer) || !n.LeadsToSpoke()
}

func (c *Claim) copyPath() []message.BrokerID {
	if c.Ending == nil {
		return nil
	}
	return c.Ending.CopyPath
}

func (c *Claim) valid() bool {
	return c.ClientID != "" && c.ConnectTime.Valid() && c.Born.Valid() && c.Doubted.Valid() &&
		c.Namesake.Valid() && len(c.copyPath()) <= maxHops &&
		slices.Contains([]State{Connecting, Connected, Offline, Left, Ended}, c.State)
}

func hashOf(parts ...string) uint64 {
	h := fnv.New64a()
	for _, p := range parts {
		_, _ = h.Write(append([]byte(p), 0)) // writing to a hash never fails
	}
	return h.Sum64()
}

// echo is the state of a flooded command while this broker waits for its neighbours' confirmations.
type echo struct {
	waiting    []message.BrokerID // the peers that have not confirmed, once for each link
	waits      []peerWait
	incomplete bool
	done       func(incomplete bool)
	detour     *detour // nil unless the command is repeated around a link that fails
}

// peerWait is an echo's timeout on one link. A peer confirms over its newest link, so the timeouts
// on all its links run until its last confirmation.
type peerWait struct {
	peer message.BrokerID
	wait *channels.Wait
}

// Flood sends a claim to the brokers that may hold its client id, and returns false if there are
// none. Otherwise it calls done, if not nil, when each broker has answered or is unresponsive.
// incomplete says that a broker objects (Sessions.HasObjection), or has not answered.
func (w *Network) Flood(c Claim, done func(incomplete bool)) (sent bool) {
	if !w.joined {
		return false
	}
	x := w.newClaim(&c)
	x.Echo = done != nil
	return w.passClaim(x, nil, done)
}

func (w *Network) newClaim(c *Claim) *command {
	w.remember(c)
	return &command{Claim: c, ID: w.newID(), Hops: maxHops}
}

// newID returns a random id for a flooded command. It is never 0, which means none.
func (w *Network) newID() uint64 { return w.rt.Rand() | 1 }

// audience returns the links that get a claim. from is nil for this broker's own claim.
func (w *Network) audience(c *Claim, from *neighbour) (to []*neighbour) {
	for _, n := range w.flooded {
		betweenHubs := from != nil && from.ours == listed && n.ours == listed
		if !betweenHubs {
			to = append(to, n)
		}
	}
	id := hashOf(c.ClientID)
	for _, n := range w.byID[id] {
		// A hub whose n spokes share a client id would otherwise pass on n² claims when it starts.
		areUnrelated := c.HasNeverMoved && n.unmoved[id]
		if n.isChild() && !areUnrelated && c.concerns(n) {
			to = append(to, n)
		}
	}
	if c.Ending != nil && c.Namesake != nil {
		// A spoke of two hubs may have messages that it sends only to the hub of the ending subscription.
		for _, n := range w.links {
			if n.isChild() && !n.ids[id] && !n.LeadsToSpoke() {
				to = append(to, n)
			}
		}
	}
	return to
}

// await collects the confirmations of a claim or a broadcast from the links sentTo, if the command
// asks for an echo. d, which may be nil, records the peers that fail to confirm.
func (w *Network) await(x *command, sentTo []*neighbour, d *detour,
	done func(incomplete bool)) (sent bool) {
	if !x.Echo || len(sentTo) == 0 {
		return len(sentTo) > 0
	}
	e := &echo{done: done, detour: d}
	w.echoes[x.ID] = e
	for _, n := range sentTo {
		e.waiting = append(e.waiting, n.Peer)
		e.watch(n, x, func() {
			w.giveUp(x.ID, n.Peer)
			w.doubtPathBack(n, x.ID)
		})
		for _, other := range w.byPeer[n.Peer] {
			if other != n && !slices.Contains(sentTo, other) {
				e.watch(other, x, func() { w.doubtPathBack(other, x.ID) })
			}
		}
	}
	return true
}

func (e *echo) watch(n *neighbour, x *command, giveUp func()) {
	wait := n.AwaitForOthers(x.subject(), giveUp)
	if e.detour.leadsTo(n.Peer) {
		wait.WithDetour()
	}
	e.waits = append(e.waits, peerWait{peer: n.Peer, wait: wait})
}

// doubtPathBack is called when one of a peer's links is unresponsive. The peer may be sending all
// its confirmations over that link, so the echo waits only AnswerTime longer for them.
func (w *Network) doubtPathBack(silent *neighbour, id uint64) {
	isAwaited := func() bool {
		return w.echoes[id] != nil && slices.Contains(w.echoes[id].waiting, silent.Peer)
	}
	if !isAwaited() {
		return
	}
	w.rt.After(AnswerTime, func() {
		for isAwaited() && silent.IsSilent() {
			w.giveUp(id, silent.Peer)
		}
	})
}

// subject describes an echoed command for the log.
func (x *command) subject() string {
	switch {
	case x.Broadcast == nil:
		return "a client id"
	case x.Broadcast.text() != nil:
		return "scheduled messages"
	}
	return "a subscription"
}

func (w *Network) echoed(id uint64, peer message.BrokerID, incomplete bool) {
	e := w.echoes[id]
	if e == nil {
		return
	}
	if i := slices.Index(e.waiting, peer); i >= 0 {
		e.waiting = slices.Delete(e.waiting, i, i+1)
		e.incomplete = e.incomplete || incomplete
	}
	if slices.Contains(e.waiting, peer) {
		return
	}
	for _, x := range e.waits {
		if x.peer == peer {
			x.wait.Stop()
		}
	}
	if len(e.waiting) == 0 {
		delete(w.echoes, id)
		w.rt.Soon(func() { e.done(e.incomplete) })
	}
}

// onFlood handles a flooded claim. It passes a duplicate on only if that has more hops left.
func (w *Network) onFlood(from *neighbour, x *command) {
	c := x.Claim
	unanswered := 2 // one for all neighbours together, and one for this broker's sessions
	incomplete := false
	confirm := func(more bool) {
		unanswered--
		incomplete = incomplete || more
		if n := w.linkTo(from.Peer); n != nil && unanswered == 0 && x.Echo {
			n.confirm(x, incomplete)
		}
	}
	if c.State != Ended {
		w.list(from, c)
	}
	left := x.Hops - len(x.Path)
	before, seen := w.seen.get(x.ID)
	// With a TTL, the first copy may have come by a longer path, and had fewer hops left. But a claim
	// is not passed on again while its first echo is still open.
	goesFurther := before < left && x.Hops < maxHops && w.echoes[x.ID] == nil
	isPassedOn := false
	if !seen || goesFurther {
		w.seen.put(x.ID, left)
		isPassedOn = w.passClaim(x, from, confirm)
	}
	if !isPassedOn {
		confirm(false)
	}
	if x.Repeats != 0 && !seen {
		// This claim repeats one whose link failed. If the original still arrives, it must count as seen.
		if _, seen = w.seen.get(x.Repeats); !seen {
			w.seen.put(x.Repeats, left)
		}
	}
	if seen { // the sessions have answered the first copy
		confirm(false)
		return
	}
	w.remember(c)
	w.answerWillQuestion(x)
	w.answerClaim(x, confirm)
}

// answerClaim hands a claim to the sessions. It calls confirm once, at the latest after AnswerTime
// if the claim is echoed.
func (w *Network) answerClaim(x *command, confirm func(incomplete bool)) {
	var timer loop.Timer
	isConfirmed := false
	once := func(incomplete bool) {
		if !isConfirmed {
			isConfirmed = true
			loop.Stop(&timer)
			confirm(incomplete)
		}
	}
	objects := x.Echo && w.sessions.HasObjection(x.Claim, x.route())
	w.sessions.Claimed(x.Claim, x.route(), func() { once(objects) })
	if isConfirmed || !x.Echo {
		return
	}
	timer = w.rt.After(AnswerTime, func() {
		w.rt.Count(message.NoAnswer)
		w.rt.Fail(failure.Failure{Reason: message.NoAnswer,
			Text: "this broker could not hand over a client's session in time; check its disk"})
		once(true)
	})
}

// generations is a map that keeps at least its latest generationSize entries.
type generations[V any] struct{ young, old map[uint64]V }

const generationSize = 1 << 17

func (g *generations[V]) put(key uint64, v V) {
	if g.young == nil || len(g.young) >= generationSize {
		g.old = g.young
		g.young = map[uint64]V{}
	}
	g.young[key] = v
}

func (g *generations[V]) get(key uint64) (v V, ok bool) {
	v, ok = g.young[key]
	if !ok {
		v, ok = g.old[key]
	}
	return v, ok
}
