package sessions

import (
	"cmp"
	"maps"
	"slices"

	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/network/roaming"
	"hopwire/internal/domain/message"
)

// maxAttempts limits how often a connect sends its claim because another broker's clock is ahead.
const maxAttempts = 3

// noConnection is a roaming.Claim.Will that matches no will's topic. The claim of an adopted
// session has it, so that the will of the client's last connection is still published.
const noConnection = 1

// lineage is the part of a header that relates a session to those of its client on other brokers.
type lineage struct {
	Login       string              `json:"login,omitempty"` // the user, with or without an authorizer
	ConnectTime roaming.ConnectTime `json:"stamp,omitempty"` // of the latest connection here
	Born        roaming.ConnectTime `json:"born,omitempty"`  // when the last clean start connected
	// Native means that the session was created before its broker could move sessions. That is also
	// true of a session without a ConnectTime.
	Native bool `json:"native,omitempty"`
	// Pinned means that the session never moves, because the connector has allowLinkStealing=false or
	// the client has no id of its own.
	Pinned bool `json:"pinned,omitempty"`
	// Doubted, if not 0, is when the client id of an MQTT session was marked; see device_namesake.go.
	// ApartUntil, in ms since the epoch, is then distant. It keeps the session here after a rollback.
	Doubted    roaming.ConnectTime `json:"doubted,omitempty"`
	ApartUntil int64               `json:"apartUntil,omitempty"`
	// SharedUntil is the latest time at which an MQTT client may have consumed from a namesake, in ms
	// since the epoch. Older messages get the DUP flag.
	SharedUntil int64 `json:"sharedUntil,omitempty"`

	// Merged is the highest connect time of a session whose subscriptions this one has taken.
	Merged roaming.ConnectTime `json:"merged,omitempty"`
	// Asked is the connect time of the latest MQTT connection here that got no Session Present, and so
	// was asked to subscribe (preview_missed.go). It is 0 in the records of release 0.10.0.
	Asked roaming.ConnectTime `json:"asked,omitempty"`
	// ClosedToAsk is the connect time of the latest MQTT connection that was closed for a missed
	// filter. While it exceeds Asked, the device has still to be asked.
	ClosedToAsk roaming.ConnectTime `json:"closedToAsk,omitempty"`
	// Sources hold the messages that have not arrived yet, in their order.
	Sources []source `json:"sources,omitempty"`

	// Follows, if not 0, is the connect time of the latest connection elsewhere: the session has left.
	Follows roaming.ConnectTime `json:"follows,omitempty"`
	// LeftAt is when the session left, in ms since the epoch. The successor gets later messages too.
	LeftAt int64 `json:"leftAt,omitempty"`
	// Taken means that a successor has stored the subscriptions, which may be outdated here.
	Taken bool `json:"taken,omitempty"`
	// Divided means that only some filters have moved to or from this session; see divided.go.
	Divided bool `json:"divided,omitempty"`

	// Adopted means that an MQTT session has moved here without its client, so ConnectTime is not that
	// of a connection. Partial means that the session was rebuilt from listings, and so lacks its
	// packet ids and the filters that keep no messages.
	Adopted bool `json:"adopted,omitempty"`
	Partial bool `json:"partial,omitempty"`

	// Unsettled means that another broker may have an older copy of the session; see history.go.
	Unsettled bool `json:"unsettled,omitempty"`
	// Generation is the connect time at which the history's newer half began. When the next half
	// begins, the older half is forgotten.
	Generation roaming.ConnectTime `json:"generation,omitempty"`
	// Created is when the session began on this broker, in ms since the epoch; 0 if that is unknown.
	Created int64 `json:"created,omitempty"`
}

func (l *lineage) left() bool                  { return l.Follows != 0 }
func (l *lineage) latest() roaming.ConnectTime { return max(l.ConnectTime, l.Follows) }

func (l *lineage) native() bool { return !l.left() && (l.Native || l.ConnectTime == 0) }

// claim is this broker's claim for a connect in progress, with the answers so far. It lasts from
// Devices.Claim to Devices.Open, or during Subscribers.Fetch.
type claim struct {
	roaming.Claim
	conn       *conn.Conn
	pinned     bool
	states     []*sessionState
	beaten     roaming.ConnectTime // the highest connect time of an earlier connection
	lost       bool                // a later connect is under way on another broker
	incomplete bool                // a broker has objected, or has not answered
	hasMoved   bool                // the client id has moved before
	isAnyAway  bool                // a neighbour of another broker is away
	hasOffers  bool                // a marked session on another broker has filters
	doubted    roaming.ConnectTime // when another broker has marked the client id, or 0

	wanted    *Subscription   // in Subscribers: what the client subscribes to, or nil
	kept      []*sessionState // the session states that stand for kept messages
	contested bool            // another broker has said that the session is connected there
	namesakes []heardClaim    // the claims with other logins, in the scope Failover
	// hasAbsentNamesake means that a broker which is away has a subscription of the same name.
	hasAbsentNamesake bool
	hasAbsentLogin    bool // such a subscription has another login than the claim
	hasHeardOfDistant bool // a hub has answered with a distantUse
	isUnanswered      bool // the command does not wait for the claim's echo, which is still to come
}

// ask floods a claim. If it returns true, it calls ready when the other brokers have answered.
func (t *table) ask(x *claim, ready func()) (waits bool) {
	isCleanStart := x.Born == x.ConnectTime
	attempts := 1
	var echoed func(incomplete bool)
	echoed = func(incomplete bool) {
		x.incomplete = x.incomplete || incomplete
		// An earlier connection has a higher connect time, so its broker's clock is ahead. Outbid it,
		// unless this connect has lost to a simultaneous one: the two would keep outbidding each other.
		if x.beaten >= x.ConnectTime && !x.lost && t.claims[x.ClientID] == x {
			x.ConnectTime = t.network.NextConnectTime(x.beaten)
			if isCleanStart {
				x.Born = x.ConnectTime
			}
			attempts++
			if attempts <= maxAttempts && t.network.Flood(x.Claim, echoed) {
				return
			}
			t.network.Flood(x.Claim, nil) // do not wait; the session states are merged when they come
		}
		ready()
	}
	return t.network.Flood(x.Claim, echoed)
}

// ClientIDs implements roaming.Sessions.
func (t *table) ClientIDs() []string {
	all := slices.AppendSeq(slices.Collect(maps.Keys(t.byClientID)), maps.Keys(t.claims))
	all = append(all, t.directory.keptClientIDs()...)
	slices.Sort(all)
	return slices.Compact(all)
}

// ClaimOf implements roaming.Sessions.
func (t *table) ClaimOf(clientID string) (c roaming.Claim, held bool) {
	if x := t.claims[clientID]; x != nil {
		return x.Claim, true
	}
	if s := t.byClientID[clientID]; s != nil && !s.header.Pinned {
		c = s.claim()
		held = true
	}
	kept := t.directory.keptOfAnyLogin(clientID)
	if held || !t.isMQTT() {
		kept = withLogin(kept, c.Login)
	}
	if len(kept) == 0 || !t.outlivesBrokers() {
		return c, held
	}
	if !held { // claim as a session that has left, so that the successor answers
		c = roaming.Claim{ClientID: clientID, Login: kept[0].Login, State: roaming.Left,
			ConnectTime: kept[0].ConnectTime}
	}
	c.For = kept[0].peer
	return c, true
}

// roams reports whether the session may move.
func (s *session) roams() bool { return !s.header.Pinned && !s.header.isMarked() }

func (s *session) claim() roaming.Claim {
	h := &s.header
	c := roaming.Claim{ClientID: h.ClientID, Login: h.Login, State: roaming.Offline,
		ConnectTime: h.latest(), Born: h.Born, Native: h.native() && !h.Provisional,
		Will: s.client.willTopic(), Namesake: h.claimedNamesake()}
	if h.ConnectTime == 0 { // the session was stored by a release without connect times
		c.Login = cmp.Or(h.Login, h.User)
	}
	if h.isMarked() { // without a connect time, the claim can move or end no session
		return roaming.Claim{ClientID: c.ClientID, Login: c.Login, State: roaming.Offline,
			Native: c.Native, Doubted: h.Doubted}
	}
	s.t.describeForPreviews(&c, s)
	if h.Failover != nil && s.t.rt.SeparateSites {
		c.IsOfSeparateSite = true
		c.HasNeverMoved = h.hasNeverMoved()
	}
	if h.left() {
		c.State = roaming.Left
	} else if s.conn != nil {
		c.State = roaming.Connected
		c.Age = s.t.rt.Mono() - s.since
	}
	return c
}

// sessionFor returns the session that another broker may act on, or nil. The login must be the
// same, and the bridges' users must be allowed to read all that the session subscribes to.
func (t *table) sessionFor(clientID, login string, from roaming.Route) *session {
	s := t.byClientID[clientID]
	if s == nil || s.header.Pinned || s.header.Provisional || s.claim().Login != login {
		return nil
	}
	for _, sub := range s.Subscriptions() {
		if sub.isExcludedFrom(from) {
			t.rt.Report(event.Event{Kind: event.PeerWarning, Reason: message.Excluded, Of: clientID,
				Text: s.client.label() + " does not follow its client to another broker, because a network" +
					` connector excludes one of its topics; set followDevices="true" there if it should`})
			return nil
		}
		if !s.isReadable(sub, from) {
			t.rt.Report(event.Event{Kind: event.PeerWarning, Reason: message.AccessDenied, Of: clientID,
				Text: s.client.label() + " does not follow its client to another broker, because the" +
					" user of a bridge on the way may not read all that it subscribes to"})
			return nil
		}
	}
	return s
}

func (s *Subscription) isExcludedFrom(r roaming.Route) bool {
	return r.Excludes(s.topic()) || (s.Queue != "" && r.Excludes(s.queue()))
}

func (s *session) isReadable(sub *Subscription, from roaming.Route) bool {
	if sub.isExcludedFrom(from) {
		return false
	}
	topics := sub.reads()
	if s.perms != nil {
		topics = s.perms.Readable(sub.topic())
	}
	return !slices.ContainsFunc(topics, func(topic string) bool { return !from.MayRead(topic) })
}

// noteClaim applies another broker's claim to this broker's own claim and to the directory.
func (t *table) noteClaim(c *roaming.Claim, from roaming.Route) {
	if x := t.claims[c.ClientID]; x != nil && x.Login == c.Login {
		// A connect is under way here. Its connect time must exceed those of earlier connections, but not
		// that of a simultaneous connect.
		if c.State != roaming.Connecting {
			x.beaten = max(x.beaten, c.ConnectTime)
			x.contested = x.contested || c.State == roaming.Connected
		}
		if c.ConnectTime > x.ConnectTime && (c.State == roaming.Connecting || t.hasOvertaken(c, x)) {
			x.lost = true
		}
	}
	t.directory.noteClaim(c, from)
	t.sendKept(c, from)
}

// claimedSession returns the session that must answer another broker's claim. If it returns nil, it
// has dealt with the claim itself.
func (t *table) claimedSession(c *roaming.Claim, from roaming.Route, answered func()) *session {
	s := t.sessionFor(c.ClientID, c.Login, from)
	if s != nil && t.rt.Evacuating() && t.takesNoPart() {
		return nil // leave the claim unanswered, so the link's end shows that a session may be here
	}
	if s == nil || t.takesNoPart() {
		answered()
		return nil
	}
	// An earlier broker is about to end its copy of this session, which has caught the messages that
	// arrived late. From now on this session must accept them itself.
	if c.Ending != nil && c.ConnectTime >= s.header.Born {
		s.continueFrom(c.Ending.Topics)
	}
	return s
}

// yieldsTo reports whether a claim is that of the session's successor. The known successor counts
// too, because it repeats its claim to get the session state again.
func (l *lineage) yieldsTo(c *roaming.Claim) bool {
	return c.State != roaming.Left && c.ConnectTime > l.ConnectTime && c.ConnectTime >= l.Follows
}

// mustAnswer reports whether this broker must send its own claim in reply to c, a claim to which
// the session does not yield.
func (l *lineage) mustAnswer(c *roaming.Claim) bool {
	if c.State == roaming.Connecting {
		return true // the claimant needs the connect time that it has to outbid
	}
	// In both cases the sender takes the answer as its successor's claim, and sends its session state.
	isOlder := c.ConnectTime < l.ConnectTime
	seeksThis := c.State == roaming.Left && c.ConnectTime == l.ConnectTime
	return !l.left() && (isOlder || seeksThis)
}

// announceEnd tells the earlier brokers of an expiring session to end their copies of it.
func (s *session) announceEnd() {
	hasMovedHere := s.header.Merged != 0 && !s.header.left()
	if hasMovedHere && s.roams() {
		c := s.claim()
		c.State = roaming.Ended
		s.t.network.Flood(c, nil)
	}
}
