package bridge

import (
	"cmp"
	"iter"
	"slices"
	"time"

	"hopwire/internal/base/advice"
	"hopwire/internal/bridge/options"
	"hopwire/internal/bridge/session"
	"hopwire/internal/domain/message"
)

// Acceptor is the accepting half of a duplex bridge. It lives as long as its connection; the
// connector on the peer makes the next one.
type Acceptor struct {
	manager  *Manager
	key      string
	opts     options.Options
	session  *session.Session
	counters *session.Counters
	history  History
	err      string
	// replaced is set when a new connection of the same connector has superseded this one.
	replaced bool
}

// Accept adopts a logged-in connection whose peer asked for a duplex bridge by sending info. The
// accepting half starts at once. An existing connection of the same connector is closed first if it
// belongs to the same user; if it belongs to another user, the new connection is refused.
func (m *Manager) Accept(l Link, hello Hello, info *message.BrokerInfo) (*Acceptor, error) {
	self := m.local.Info()
	if info.ID == "" || info.ID == self.ID {
		return nil, message.Errorf(message.Protocol,
			"duplex bridge from %s: its broker id %q is empty or the same as this broker's",
			hello.Remote, info.ID)
	}
	a := &Acceptor{manager: m, counters: session.NewCounters()}
	a.opts = options.FromProperties(info.NetworkProperties)
	if err := a.opts.Validate(); err != nil {
		return nil, message.Errorf(message.Protocol, "duplex bridge from %s (%s): %w", info.Name,
			hello.Remote, err)
	}
	a.key = a.opts.Name + "@" + string(info.ID)
	for _, old := range slices.Clone(m.accepted) {
		if old.key != a.key {
			continue
		}
		if old.session.User() != hello.As.User {
			old.counters.Add(message.LoginRefused)
			return nil, message.Errorf(message.Denied, "duplex bridge from %s (%s): that broker's"+
				" connector %s is already connected as another user", info.Name, hello.Remote,
				a.opts.Name)
		}
		old.replaced, a.history.Links = true, old.history.Links
		old.session.Fail(message.Unavailable, "a new connection replaced it")
	}
	m.accepted = append(m.accepted, a)
	a.history.Links = max(a.history.Links, m.forgetAway(a.opts.Name, info.Name))
	a.session = session.New(m.sessions, session.Config{Options: &a.opts, Link: l, Hello: hello,
		Counters: a.counters, OnPhase: a.onPhase, OnEnd: a.onEnd})
	a.session.Accept(info)
	a.history.note(a.session)
	return a, nil
}

// Receive handles a command from the peer.
func (a *Acceptor) Receive(c message.Command) { a.session.Receive(c) }

// Down reports that the connection has ended. err is nil if the reason is unknown.
func (a *Acceptor) Down(err error) {
	if err == nil {
		a.session.Fail(message.Unavailable, "the connection closed")
		return
	}
	a.session.End(err)
}

// Stop ends the bridge after waiting at most 5 s for outstanding responses, and then calls done,
// which may be nil.
func (a *Acceptor) Stop(done func()) {
	if done == nil {
		done = func() {}
	}
	a.session.Stop(done)
}

func (a *Acceptor) onEnd(err error) {
	if err != nil {
		a.err = err.Error()
	}
	a.manager.accepted = slices.DeleteFunc(a.manager.accepted,
		func(x *Acceptor) bool { return x == a })
	a.replaced = a.replaced || slices.ContainsFunc(a.manager.accepted, func(x *Acceptor) bool {
		return x.opts.Name == a.opts.Name && x.session.Peer().Name == a.session.Peer().Name
	})
	if a.state() == Gone {
		a.manager.rememberAway(a)
	}
	a.onPhase()
}

func (a *Acceptor) onPhase() {
	e := Event{Kind: session.StateChanged, State: a.state(), Text: a.err}
	if e.State == Running {
		e.Text = a.session.RoutingNote()
	}
	if a.session.Phase() == session.Ended && a.history.LastPeerName != "" {
		e.Ended = &a.history
	}
	a.manager.report(a.session, e)
}

func (a *Acceptor) state() State {
	s := a.session
	switch {
	case s.Phase() == session.Ended && a.err != "" && !s.PeerShutDown() && !s.Stopping() &&
		!a.replaced:
		return Gone
	case s.Phase() == session.Ended:
		return Stopped
	case s.Stopping():
		return Stopping
	case s.Phase() == session.Resolving:
		return Resolving
	case s.Degraded() != "":
		return Degraded
	}
	return Running
}

// Status returns a snapshot of the bridge.
func (a *Acceptor) Status() Status {
	s := Status{Name: a.opts.Name, URI: a.session.Hello().Remote, State: a.state(), Error: a.err,
		Since: a.session.Began(), History: a.history}
	s.addSession(a.session)
	s.addCounters(a.counters)
	return s
}

// Explain returns the reason why messages of d cannot cross this bridge, or "" if they can.
func (a *Acceptor) Explain(d message.Destination) message.Reason {
	if a.session.Phase() == session.Ended {
		return message.BridgeDown
	}
	return a.session.Explain(d)
}

// Accepted returns the live acceptors, oldest first.
func (m *Manager) Accepted() []*Acceptor { return slices.Clone(m.accepted) }

// Detail returns an error text that supplements the reason code of Explain. It may be empty.
func (a *Acceptor) Detail(d message.Destination) advice.Advice { return a.session.Detail(d) }

// NearestTooFar is that of the session.
func (a *Acceptor) NearestTooFar(d message.Destination) int { return a.session.NearestTooFar(d) }

// Limits on the remembered Away bridges. The age is for peers that are not in the table of peers.
const (
	maxAway    = 2000
	maxAwayAge = 12 * time.Hour
)

// Away is the record of an inbound duplex bridge whose link ended without a clean shutdown, and
// which has not reconnected.
type Away struct {
	status Status
	rules  options.Rules
}

// Status returns the bridge's last status. Since is the time when its link ended.
func (a *Away) Status() Status { return a.status }

// Explain returns the reason why messages of d cannot cross this bridge.
func (a *Away) Explain(d message.Destination) message.Reason {
	return cmp.Or(a.rules.Refuses(d), message.BridgeDown)
}

// Away returns the lost inbound bridges, oldest first. A bridge is forgotten when its connector
// reconnects, when its peer is retired, or when there are more than maxAway.
func (m *Manager) Away() []*Away {
	m.away = slices.DeleteFunc(m.away, func(a *Away) bool {
		return !m.local.KnownPeer(a.status.Peer.ID).IsExpected(m.env.Mono()-a.status.Since, maxAwayAge)
	})
	return slices.Clone(m.away)
}

// Inbound iterates over the peer's name and the connector's name of each bridge of Accepted and
// Away.
func (m *Manager) Inbound() iter.Seq2[string, string] {
	return func(yield func(peer, connector string) bool) {
		for _, a := range m.accepted {
			if !yield(a.session.Peer().Name, a.opts.Name) {
				return
			}
		}
		for _, a := range m.Away() {
			if !yield(a.status.Peer.Name, a.status.Name) {
				return
			}
		}
	}
}

// rememberAway records an inbound bridge that was lost.
func (m *Manager) rememberAway(a *Acceptor) {
	s := a.Status()
	s.Since, s.InFlight, s.Silent, s.Demands, s.Suspended = m.env.Mono(), 0, 0, nil, nil
	m.forgetAway(s.Name, s.Peer.Name)
	m.away = append(m.Away(), &Away{status: s, rules: options.NewRules(&a.opts)})
	if n := len(m.away) - maxAway; n > 0 {
		m.away = slices.Delete(m.away, 0, n)
	}
}

// forgetAway removes the record of a peer's connector, and returns how many links it has had. The
// peer is matched by name, because its id may have changed.
func (m *Manager) forgetAway(connector, peer string) (links int64) {
	m.away = slices.DeleteFunc(m.away, func(a *Away) bool {
		same := a.status.Name == connector && a.status.Peer.Name == peer
		if same {
			links = a.status.Links
		}
		return same
	})
	return links
}
