package roaming

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"hopwire/internal/broker/network/channels"
	"hopwire/internal/broker/network/peers"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

const (
	// MaxPayloadBytes limits the argument of Send.
	MaxPayloadBytes = 4 << 20
	maxCommandBytes = MaxPayloadBytes + 1<<20
	maxHops         = 64
)

// command is the JSON form of a command. Exactly one of the fields from Role to Broadcast is set.
type command struct {
	Role      role            `json:"role,omitempty"`
	Release   string          `json:"release,omitempty"` // a client id to stop sending claims for
	Resync    uint64          `json:"resync,omitempty"`  // id of a request to repeat all claims
	Echoed    uint64          `json:"echoed,omitempty"`  // confirms the flooded command with this ID
	Claim     *Claim          `json:"claim,omitempty"`
	Payload   json.RawMessage `json:"note,omitempty"` // a session message
	Broadcast *broadcast      `json:"notice,omitempty"`

	Incomplete bool `json:"doubt,omitempty"` // with Echoed: a broker objected or did not answer
	// Others is sent with Role. It lists the brokers whose subscriptions the sender cannot pass on, so
	// that a receiver which is starting waits for those brokers itself (start.go).
	Others []message.BrokerID `json:"others,omitempty"`
	// Missed is set in a broadcast that was stored while the receiver was away. It is the number of
	// such broadcasts that remain, including this one.
	Missed int `json:"missed,omitempty"`

	// The remaining fields address a command. A command with an ID is flooded; others travel along To.
	ID   uint64             `json:"id,omitempty"`
	Echo bool               `json:"echo,omitempty"`
	To   []message.BrokerID `json:"to,omitempty"`   // the brokers after the receiver
	Path []message.BrokerID `json:"path,omitempty"` // the brokers before the sender, latest first
	Hops int                `json:"hops,omitempty"` // the lowest reach of the links so far
	// Reads has the readable topics of each link on the path whose user may not read all topics.
	Reads [][]string `json:"reads,omitempty"`
	// Excluded has the exclusions of the links on the path (excluded.go).
	Excluded policy.List `json:"excluded,omitempty"`
	// HasMetAuto says that a link on the path has followDevices="auto".
	HasMetAuto bool `json:"auto,omitempty"`

	// IsCovered means that the sender has reached all its direct peers, so the receiver need not pass
	// the flood on to them.
	IsCovered bool `json:"covered,omitempty"`
	// More holds further claims that are sent in this command. They all have the same For as Claim.
	More []Claim `json:"more,omitempty"`
	// Repeats is set in a flood that is repeated around a failed link (flood.go). It is the ID of the
	// first copy for a claim, and random for a broadcast.
	Repeats uint64 `json:"repeats,omitempty"`
}

// Route is the path back to the broker that sent a claim or a session message.
type Route struct {
	Path []message.BrokerID // begins with a neighbour and ends with the sending broker
	// Flooded means that the claim was for all brokers, and not an answer to this broker.
	Flooded bool
	// MayJoinTwins means that one MQTT client id may be two devices at the ends of the route: a link
	// has followDevices="auto".
	MayJoinTwins bool
	// Link is the link on which a session message arrived. Parallel links can reorder such messages.
	Link     *channels.Link
	reads    [][]string
	excluded policy.List
	hops     int // the lowest reach of its links
}

func (x *command) route() Route {
	return Route{Path: x.Path, Flooded: x.ID != 0, reads: x.Reads, excluded: x.Excluded,
		MayJoinTwins: x.HasMetAuto, hops: x.Hops}
}

// Broker returns the broker at the end of the route.
func (r Route) Broker() message.BrokerID { return r.Path[len(r.Path)-1] }

// MayRead reports whether the users of all links on the way may read all of a topic or pattern.
func (r Route) MayRead(topic string) bool {
	for _, readable := range r.reads {
		if !slices.ContainsFunc(readable, func(pattern string) bool {
			return policy.Covers(topicNamed(pattern), topicNamed(topic))
		}) {
			return false
		}
	}
	return true
}

func topicNamed(name string) message.Destination {
	return message.Destination{Kind: message.Topic, Name: name}
}

func (x *command) encode() string {
	encoded, _ := json.Marshal(x) // the raw fields come from json.Marshal, and the rest cannot fail
	return string(encoded)
}

func (n *neighbour) send(x *command) { n.sendText(x.encode()) }

func (n *neighbour) sendText(text string) {
	n.sendUnsent()
	n.SendInParts(string(n.scope), text, channels.Independent)
}

// sendBehindMessages sends a command that must not overtake a large message on the link. Later
// commands may overtake this command, so it must be short enough not to be fragmented.
func (n *neighbour) sendBehindMessages(x *command) {
	n.sendUnsent()
	n.SendInParts(string(n.scope), x.encode(), message.Order{FollowsAll: true})
}

// confirm sends the echo of a claim or a broadcast.
func (n *neighbour) confirm(x *command, incomplete bool) {
	echo := &command{Echoed: x.ID, Incomplete: incomplete}
	isProbe := x.Broadcast != nil && x.Broadcast.IsProbe
	isEnding := x.Claim != nil && x.Claim.Ending != nil
	if isProbe || isEnding { // these commands ask whether messages are still on their way
		n.sendBehindMessages(echo)
	} else {
		n.send(echo)
	}
}

// pass sends a claim or a session message over a link, if it may cross that link.
func (n *neighbour) pass(x *command) {
	if n.mayCross(x) {
		n.send(x)
	}
}

func (n *neighbour) mayCross(x *command) bool {
	if x.Resync != 0 { // a resync request has no path or hop limit
		return true
	}
	return len(x.Path) < min(x.Hops, n.reach) && !slices.Contains(x.Path, n.Peer) &&
		n.mayHearOfNamesake(x.Claim)
}

// linkTo returns the newest link to a peer, or nil. Answers use it, so that they stay in order.
func (w *Network) linkTo(peer message.BrokerID) *neighbour {
	if all := w.byPeer[peer]; len(all) > 0 {
		return all[len(all)-1]
	}
	return nil
}

// Send sends a session message, as JSON, to another broker. It is lost if a link on the route is
// down.
func (w *Network) Send(to Route, payload []byte) {
	w.sendAlong(&command{Payload: payload, Hops: maxHops}, to.Path)
}

// Tell sends a session message to a neighbour, if the link permits the given topics.
func (w *Network) Tell(peer message.BrokerID, payload []byte, topics ...string) {
	if n := w.linkTo(peer); n != nil && n.mayHearOf(topics) {
		n.send(&command{Payload: payload, Hops: maxHops})
	}
}

// TellAll is Tell for each neighbour.
func (w *Network) TellAll(payload []byte, topics ...string) {
	for _, n := range w.links {
		if n == w.linkTo(n.Peer) {
			w.Tell(n.Peer, payload, topics...)
		}
	}
}

// Peers returns the peers for which IsNeighbour is true, sorted.
func (w *Network) Peers() []message.BrokerID { return slices.Sorted(maps.Keys(w.byPeer)) }

// Neighbours returns the number of Peers.
func (w *Network) Neighbours() int { return len(w.byPeer) }

// Answer sends a claim to one broker only.
func (w *Network) Answer(to Route, c Claim) {
	w.sendAlong(&command{Claim: &c, Hops: maxHops}, to.Path)
}

func (w *Network) sendAlong(x *command, path []message.BrokerID) {
	if n := w.linkTo(path[0]); n != nil {
		x.To = path[1:]
		n.pass(x)
	}
}

func (w *Network) receive(l *channels.Link, body string) (valid bool) {
	n := w.byLink[l]
	if n == nil {
		// The link is outside this network's scope. Do not refuse a role command: the refusal is itself a
		// role, so two such brokers would answer each other for ever.
		if !strings.HasPrefix(body, channels.LastPart+`{"role"`) {
			w.refuse(l)
		}
		return true
	}
	text, valid := n.parts.Add(body, maxCommandBytes)
	if text == "" {
		return valid
	}
	x := &command{}
	return json.Unmarshal([]byte(text), x) == nil && w.execute(n, x)
}

func (w *Network) execute(from *neighbour, x *command) (valid bool) {
	switch {
	case w.scope == Demand:
		return w.executeForDemand(from, x)
	case x.Role == listed || x.Role == relay || x.Role == hub:
		w.noteOthers(x.Others)
		w.onRole(from, x.Role)
	case x.Role == none:
		w.closed(from.Link)
		w.Declined.Notify(from.Peer)
		w.noteOutside(from.Peer)
	case x.Release != "":
		w.onRelease(from, x.Release)
	case x.Resync != 0:
		w.onResync(from, &command{Resync: x.Resync, IsCovered: x.IsCovered})
	case x.Echoed != 0:
		w.echoed(x.Echoed, from.Peer, x.Incomplete)
	case x.Claim != nil && x.Claim.valid(), x.Claim == nil && x.Payload != nil, x.Broadcast != nil:
		return w.arrive(from, x)
	default:
		return false
	}
	return true
}

// arrive adds the link that a command came over to its path, and then handles or relays it.
func (w *Network) arrive(from *neighbour, x *command) (valid bool) {
	w.missed.noteSender(from, x)
	x.Path = slices.Insert(x.Path, 0, from.Peer)
	x.Hops = min(x.Hops, from.reach)
	if len(x.Path) > x.Hops || len(x.Reads) >= maxHops || slices.Contains(x.Path, w.rt.ID) {
		return false
	}
	from.noteExclusions(x)
	if from.Permissions != nil {
		if readable := from.Permissions.ReadableTopics(); !slices.Contains(readable, ">") {
			x.Reads = append(x.Reads, readable)
		}
	}
	switch {
	case x.Broadcast != nil:
		return w.onBroadcast(from, x)
	case x.Claim != nil && x.ID != 0:
		return w.onClaims(from, x)
	case len(x.To) > 0: // the command is for a broker further on
		w.sendAlong(x, x.To)
	case x.Claim != nil: // a claim from Network.Answer, which needs no confirmation
		w.remember(x.Claim)
		w.sessions.Claimed(x.Claim, x.route(), func() {})
	default:
		route := x.route()
		route.Link = from.Link
		return w.sessions.OnSessionMessage(x.Payload, route)
	}
	return true
}

// IsNeighbour reports whether a peer has an open link that takes part in this network's scope.
func (w *Network) IsNeighbour(peer message.BrokerID) bool { return w.linkTo(peer) != nil }

// IsKnown reports whether a peer is linked, or is disconnected and expected back.
func (w *Network) IsKnown(peer message.BrokerID) bool { return w.Directory().Counts(peer) }

// Directory returns the table of peers.
func (w *Network) Directory() *peers.Directory { return w.channels.Directory() }
