// Package clientids lets a client id be connected only once in a network whose brokers have
// roamingClients. It serves OpenWire, STOMP and AMQP. An MQTT client id is claimed with its session
// (package sessions).
//
// A login floods a claim (package roaming), and waits for its echo. A broker on which the id is
// connected answers the claim, and the login is then refused, as on one broker. Only a connection
// that the login would replace on one broker is closed instead.
//
// Nothing is stored, and a broker that cannot be reached is not waited for. So a partition can
// admit a second connection. The brokers repeat their claims when they are linked again, and the
// younger connection is then closed.
package clientids

import (
	"maps"
	"slices"
	"strings"

	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/core"
	"hopwire/internal/broker/network/channels"
	"hopwire/internal/broker/network/roaming"
	"hopwire/internal/domain/message"
)

const (
	// keyPrefix distinguishes the claim of a client id from that of a durable subscription.
	keyPrefix = "id:"
	// generatedPrefix begins the client ids that libraries and this broker generate.
	generatedPrefix = "ID:"
)

// holder is a connection that has a client id, or wants it.
type holder struct {
	roaming.Claim
	conn  *conn.Conn
	rival *roaming.Connection // the connection to which a login has lost, or nil
	// next are the logins that wait for this one, whose client has closed its connection.
	next    []func()
	refused []roaming.ConnectTime // of the later logins that this login has kept out
}

// Table has the client ids of one broker's connections.
type Table struct {
	roaming.Sessions // gets all other claims of the network

	rt      *core.Runtime
	network *roaming.Network
	open    map[string]*holder // by Claim.ClientID
	pending map[string]*holder // logins that wait for an echo
	// outranked counts the recent logins that have lost to a waiting login on another broker.
	outranked map[string]int
}

// New creates the table, and makes it the receiver of a network's claims. It passes those that are
// not for a client id to others.
func New(rt *core.Runtime, conns *conn.Table, w *roaming.Network, others roaming.Sessions) *Table {
	t := &Table{Sessions: others, rt: rt, network: w, open: map[string]*holder{},
		pending: map[string]*holder{}, outranked: map[string]int{}}
	w.SetSessions(t)
	conns.Opened.Add(t.opened)
	conns.Closed.Add(t.closed)
	return t
}

// isClaimed reports whether other brokers may ask for a connection's client id. Only the client
// itself asks for a generated id, when it fails over and its old connection still seems open.
func (t *Table) isClaimed(c *conn.Conn, info *message.ConnectionInfo) bool {
	isClient := !c.IsBridge && c.Remote.Protocol != conn.MQTT && !c.YieldsClientID
	failsOver := info.FaultTolerant || info.FailoverReconnect
	return t.network.Scope() == roaming.Clients && isClient && (failsOver || !isGenerated(info))
}

func isGenerated(info *message.ConnectionInfo) bool {
	return strings.HasPrefix(info.ClientID, generatedPrefix) || info.ClientID == string(info.ID)
}

func (t *Table) newHolder(c *conn.Conn, info *message.ConnectionInfo, user string) *holder {
	return &holder{conn: c,
		ClientID:    keyPrefix + info.ClientID,
		Login:       user,
		State:       roaming.Connecting,
		ConnectTime: t.network.NextConnectTime(0),
		Connection: &roaming.Connection{ID: info.ID, Address: c.Remote.Address, Broker: t.rt.Name,
			Resumes: info.FailoverReconnect, Steals: c.Remote.LinkStealing}}
}

// Claim asks the other brokers for the client id of a login. If it returns true, it calls done in a
// later event, with an error of kind InvalidClientID if the id is in use. done must open the
// connection before it returns, or not at all.
func (t *Table) Claim(c *conn.Conn, info *message.ConnectionInfo, user string,
	done func(error)) (waits bool) {
	if !t.isClaimed(c, info) || (isGenerated(info) && !info.FailoverReconnect) {
		return false
	}
	h := t.newHolder(c, info, user)
	key := h.ClientID
	if earlier := t.pending[key]; earlier != nil {
		if !replaces(&h.Claim, &earlier.Claim) {
			t.refuseOrFollow(earlier, done, func() bool { return t.Claim(c, info, user, done) })
			return true
		}
		earlier.rival = h.Connection
	}
	t.pending[key] = h
	finish := func(bool) {
		if h.rival != nil {
			// The connect times may be wrong about which attempt of a failover client is its last. It
			// survives a closed connection, but not a refusal.
			if h.rival.ID == info.ID && info.FailoverReconnect {
				c.Close("replaced by another connection of the same client")
			}
			done(t.errInUse(key, h.rival))
		} else {
			done(nil)
		}
		if t.pending[key] == h {
			delete(t.pending, key)
			t.network.Release(key)
		}
		for _, claim := range h.next {
			t.rt.Soon(claim)
		}
	}
	linked := func() {
		if h.rival != nil || !t.network.Flood(h.Claim, finish) {
			finish(false)
		}
	}
	awaitsPeers := !isGenerated(info) && t.network.AwaitPeers(linked)
	if awaitsPeers || t.network.Flood(h.Claim, finish) {
		return true
	}
	delete(t.pending, key)
	return false
}

// refuseOrFollow handles a login whose client id an earlier login is waiting for. The client may
// have given up on that login, because a link is slow. It must not be refused in favour of itself.
func (t *Table) refuseOrFollow(earlier *holder, done func(error), claim func() (waits bool)) {
	if c := earlier.conn; !c.Closed && !c.IsGone && !c.IsClosedByClient() {
		t.rt.Soon(func() { done(t.errInUse(earlier.ClientID, earlier.Connection)) })
		return
	}
	earlier.next = append(earlier.next, func() {
		if !claim() {
			done(nil)
		}
	})
}

// errInUse has ActiveMQ's text, which applications look for.
func (t *Table) errInUse(key string, by *roaming.Connection) error {
	return message.Errorf(message.InvalidClientID, "Broker: %s - Client: %s already connected from"+
		" %.200s, on broker %.200s (roamingClients)", t.rt.Name, strings.TrimPrefix(key, keyPrefix),
		by.Address, by.Broker)
}

func (t *Table) opened(c *conn.Conn) {
	if !t.isClaimed(c, c.Info) {
		return
	}
	h := t.pending[keyPrefix+c.ClientID]
	hasAsked := h != nil && h.conn == c
	if hasAsked {
		delete(t.pending, h.ClientID)
	} else {
		h = t.newHolder(c, c.Info, c.Principal.User)
	}
	h.State = roaming.Connected
	t.open[h.ClientID] = h
	if !hasAsked { // a hub passes a claim only to the spokes that have made one for its id
		t.network.Flood(h.Claim, nil)
	}
}

func (t *Table) closed(c *conn.Conn) {
	if len(t.open) == 0 {
		return
	}
	if h := t.open[keyPrefix+c.ClientID]; h != nil && h.conn == c {
		delete(t.open, h.ClientID)
		t.network.Release(h.ClientID)
	}
}

// ClientIDs implements roaming.Sessions.
func (t *Table) ClientIDs() []string {
	all := slices.AppendSeq(t.Sessions.ClientIDs(), maps.Keys(t.open))
	all = slices.AppendSeq(all, maps.Keys(t.pending))
	slices.Sort(all)
	return slices.Compact(all)
}

// ClaimOf implements roaming.Sessions.
func (t *Table) ClaimOf(key string) (c roaming.Claim, held bool) {
	if h := t.open[key]; h != nil {
		return h.Claim, true
	}
	if h := t.pending[key]; h != nil {
		return h.Claim, true
	}
	return t.Sessions.ClaimOf(key)
}

// Claimed implements roaming.Sessions.
func (t *Table) Claimed(c *roaming.Claim, from roaming.Route, answered func()) {
	if c.Connection == nil {
		t.Sessions.Claimed(c, from, answered)
		return
	}
	if h := t.pending[c.ClientID]; h != nil && h.rival == nil {
		t.judgeLogin(h, c, from)
	}
	switch h := t.open[c.ClientID]; {
	case h == nil:
	case c.State != roaming.Connecting:
		t.keepOne(h, c, from)
	default:
		t.judgeAfterInput(h, c, from, answered)
		return
	}
	answered()
}

// judgeAfterInput decides between an open connection and a login on another broker. The client may
// have closed that connection already, so its remaining input is executed first.
func (t *Table) judgeAfterInput(h *holder, c *roaming.Claim, from roaming.Route, answered func()) {
	limits := conn.BeforeRefusing()
	if replaces(c, &h.Claim) {
		limits = conn.BeforeReplacing(roaming.AnswerTime / 2)
	}
	judge := func() {
		switch current := t.open[c.ClientID]; {
		case current == nil:
		case current == h && replaces(c, &h.Claim):
			t.close(h, c)
		default:
			refusal := current.Claim
			refusal.Refuses = c.ConnectTime
			t.network.Answer(from, refusal)
		}
		answered()
	}
	if !h.conn.AwaitEnd(limits, judge) {
		judge()
	}
}

// replaces reports whether one broker would close an open connection for a later login.
func replaces(later, open *roaming.Claim) bool {
	sameClient := later.Connection.ID == open.Connection.ID
	return later.Login == open.Login && (sameClient || later.Connection.Steals)
}

// judgeLogin decides between a login on this broker and another broker's claim.
func (t *Table) judgeLogin(h *holder, c *roaming.Claim, from roaming.Route) {
	switch {
	case c.State != roaming.Connecting && from.Flooded:
		// That connection may have closed since. If not, its broker answers this login's claim, which
		// it has missed if their link is new.
		t.network.Answer(from, h.Claim)
	case c.Refuses != 0 && c.Refuses != h.ConnectTime:
		// This answers an earlier login, whose claim took a second path. The connection may have closed
		// since. If not, its broker answers this login too.
	case c.State != roaming.Connecting:
		if !replaces(&h.Claim, c) { // else that broker closes its connection
			h.rival = c.Connection
		}
	case slices.Contains(h.refused, c.ConnectTime) && !from.Flooded: // the refusal is on its way
	case from.Flooded && t.outranked[c.ClientID] > 0 && h.goesBefore(c):
		// If the later login won again, two applications that retry within a round trip would keep each
		// other out for ever. Every release yields to an open connection, so the answer describes one.
		// The answer arrives before the echo of that flood.
		h.refused = append(h.refused, c.ConnectTime)
		asOpen := h.Claim
		asOpen.State = roaming.Connected
		t.network.Answer(from, asOpen)
	case outranks(c, &h.Claim): // the client may have given up this login for the later one
		h.rival = c.Connection
		t.noteOutranked(c.ClientID)
	default: // this claim may have passed that broker before its login began
		t.network.Answer(from, h.Claim)
	}
}

// noteOutranked remembers a login that has lost, for as long as it and a retry may have to wait.
func (t *Table) noteOutranked(key string) {
	t.outranked[key]++
	t.rt.After(2*channels.MaxWait, func() {
		t.outranked[key]--
		if t.outranked[key] == 0 {
			delete(t.outranked, key)
		}
	})
}

// goesBefore reports whether one broker would have admitted this login, and refused a later one.
func (h *holder) goesBefore(c *roaming.Claim) bool {
	waitsLonger := !h.conn.Closed && !h.conn.YieldsClientID && h.ConnectTime < c.ConnectTime
	return waitsLonger && !c.Connection.Resumes && !replaces(c, &h.Claim)
}

// outranks orders two simultaneous logins. A failover client has had the id until now, so it goes
// before a standby.
func outranks(a, b *roaming.Claim) bool {
	if a.Connection.Resumes != b.Connection.Resumes && a.Connection.ID != b.Connection.ID {
		return a.Connection.Resumes
	}
	return a.ConnectTime >= b.ConnectTime // in a tie both are refused, and neither answers
}

// keepOne decides between two open connections, which a partition has allowed.
func (t *Table) keepOne(h *holder, c *roaming.Claim, from roaming.Route) {
	// A client's reconnect is later than its first connection, even if that broker's clock is ahead.
	// The new connect time makes the other broker agree.
	isSameClient := h.Connection.ID == c.Connection.ID && h.Login == c.Login
	if isSameClient && h.Connection.Resumes && !c.Connection.Resumes {
		h.ConnectTime = max(h.ConnectTime, t.network.ConnectTimeAfter(c.ConnectTime))
	}
	var keepsOwn bool
	if h.ConnectTime < c.ConnectTime {
		keepsOwn = !replaces(c, &h.Claim)
	} else if h.ConnectTime > c.ConnectTime {
		keepsOwn = replaces(&h.Claim, c)
	}
	if keepsOwn {
		t.network.Answer(from, h.Claim)
	} else {
		t.close(h, c)
	}
}

// close closes a connection in favour of another broker's.
func (t *Table) close(h *holder, winner *roaming.Claim) {
	c := h.conn
	if winner.Connection.ID == c.ID {
		c.Close("replaced by a new connection of the same client on another broker")
		return
	}
	err := t.errInUse(h.ClientID, winner.Connection)
	c.Out.Send(&message.ConnectionError{Exception: message.Exception(err)})
	c.Lost = true
	c.CloseFor(message.LinkStolen, err.Error())
}
