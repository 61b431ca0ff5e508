package bridge

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/bridge/session"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// The check for orphans runs orphanWait after the broker or a link starts, which gives other links
// time to connect. It repeats every orphanEvery while network durables exist.
const (
	orphanWait  = 5 * time.Second
	orphanEvery = time.Hour
)

// orphanAway is how long an inbound or discovered peer may be away before the operator is asked
// about its subscriptions. With roamingClients, only its retirement makes them orphans.
const orphanAway = time.Hour

// Proxy is the name under which Orphan embeds its subscription. The public API reaches Orphan, so
// the field keeps its released name.
type Proxy = network.NetworkDurable

// Orphan is a network durable subscription that no bridge will forward under the current
// configuration.
type Orphan struct {
	Proxy
	Why string
	// PeerIsRemoved means that the peer has left the network for good.
	PeerIsRemoved bool
}

// Orphans returns all orphans, oldest first.
func (m *Manager) Orphans() (all []Orphan) {
	for _, p := range m.local.NetworkDurables() {
		why := m.orphans.Reason(&p)
		if why == "" {
			continue
		}
		if s := m.sessionToPeerOf(&p); s != nil {
			p.PeerName = s.Peer().Name // an imported subscription has none yet
		}
		all = append(all, Orphan{p, why, m.isRemoved(p.Peer)})
	}
	return all
}

func (m *Manager) isRemoved(id message.BrokerID) bool {
	peer := m.local.KnownPeer(id)
	return peer.State == network.PeerRetired && peer.Cause == network.Removed
}

func (m *Manager) sessionToPeerOf(p *network.NetworkDurable) *session.Session {
	return m.sessions.Find(func(s *session.Session) bool { return s.LeadsToPeerOf(p) })
}

// Adopt makes a running bridge forward an orphan's messages and represent its subscribers. The
// orphan is removed once it is empty. peer names the broker to forward to; "" means the same as
// before. Adopt returns the orphan with its new connector and peer.
func (m *Manager) Adopt(k network.DurableKey, peer string) (network.NetworkDurable, error) {
	p, exists := m.local.NetworkDurable(k)
	// Nothing shows that the peer of an imported subscription has been renamed, so --peer suffices.
	imported := exists && k.IsProxy() && !p.Claimed()
	if m.orphans.Reason(&p) == "" && (!imported || peer == "") {
		return p, message.Errorf(message.IllegalState,
			"durable subscription %s is not an orphaned network durable subscription; hopwire status"+
				" marks those that are", k)
	}
	s := m.sessions.Find(func(s *session.Session) bool {
		return s.Phase() == session.Running && !s.Stopping() && s.MayAdopt(&p, peer)
	})
	if s == nil {
		return p, message.Errorf(message.IllegalState, "no running bridge forwards %s to %s; wait"+
			" for one, or name another broker with --peer", p.Topic, cmp.Or(peer, p.PeerName, "its peer"))
	}
	s.Adopt(&p)
	return p, nil
}

// orphans detects orphans and reports them periodically. It implements session.Orphans.
type orphans struct {
	manager *Manager
	timer   loop.Timer
}

// Reason returns why a network durable is an orphan, or "" if it may only be waiting for its link.
func (o *orphans) Reason(p *network.NetworkDurable) string {
	m := o.manager
	if p.Linked || !p.IsProxy() {
		return ""
	}
	if p.Name != session.DurableName(m.local.Info().Name, p.Topic) {
		return "this broker has been renamed"
	}
	owns := func(s *session.Session) bool { return s.LocalClientID() == p.ClientID }
	if s := m.sessions.Find(owns); s != nil {
		switch connector := "network connector " + s.Options().Name; {
		case !s.Includes(p.Topic):
			return connector + " no longer includes its topic"
		case !s.MayAdopt(p, s.Peer().Name):
			return "the user of " + connector + " needs permission to read all that it keeps"
		}
		return ""
	}
	if !p.Claimed() {
		return o.unclaimedReason(p)
	}
	peer := m.local.KnownPeer(p.Peer)
	// The successor of a replaced peer takes its subscriptions over.
	if m.isRemoved(p.Peer) {
		return p.PeerName + " is retired"
	}
	if p.Unlisted {
		s := m.sessions.Find(func(s *session.Session) bool { return s.MayAdopt(p, "") })
		switch {
		case s != nil:
			return s.Peer().Name + " is now connected by network connector " + s.Options().Name
		case m.roaming && peer.State == network.PeerAway: // its subscribers may come to any broker
		case m.env.Mono()-p.Since >= orphanAway:
			return p.PeerName + " has been disconnected for over an hour, and no network connector" +
				" names it"
		}
		return ""
	}
	why := "network connector " + p.Connector + " no longer exists"
	for _, c := range m.connectors {
		if c.opts.Name != p.Connector {
			continue
		}
		if c.session == nil || c.session.Phase() == session.AwaitingInfo {
			return ""
		}
		why = "network connector " + p.Connector + " now connects to " + c.session.Peer().Name
	}
	return why
}

// unclaimedReason is Reason for an imported subscription, which no session owns.
func (o *orphans) unclaimedReason(p *network.NetworkDurable) string {
	m := o.manager
	id, _ := network.ParseBridgeClientID(p.DurableKey, p.Topic)
	connecting := slices.ContainsFunc(m.connectors, func(c *Connector) bool {
		return strings.HasPrefix(id.Head, c.opts.Name+id.Token) &&
			(c.session == nil || c.session.Phase() == session.AwaitingInfo)
	})
	switch s := m.sessionToPeerOf(p); {
	case connecting:
	case s != nil:
		return s.Peer().Name + " is now connected by network connector " + s.Options().Name
	case m.env.Mono()-p.Since >= orphanAway:
		return "no bridge has claimed it for over an hour"
	}
	return ""
}

// LinkStarted schedules a check for when other links have had time to connect.
func (o *orphans) LinkStarted() { o.watch(orphanWait) }

// LinkEnded makes sure that a check runs once the peer is no longer expected back.
func (o *orphans) LinkEnded() {
	if o.timer == nil {
		o.watch(orphanAway + orphanWait)
	}
}

// watch reports the orphans after the given delay, and then periodically.
func (o *orphans) watch(wait time.Duration) {
	m := o.manager
	loop.Stop(&o.timer)
	if !m.local.HasNetworkDurables() {
		return
	}
	o.timer = m.env.After(wait, func() {
		for _, x := range m.Orphans() {
			m.observe(Event{Kind: session.DurableOrphaned, Reason: message.Orphaned, Connector: x.Connector,
				Peer: x.Peer, PeerName: x.PeerName, Destination: x.Topic, Count: int(x.Size),
				Text: fmt.Sprintf("%s has %d pending for %s, but %s; forward the messages with hopwire"+
					" adopt-durable, or delete them with hopwire remove-durable",
					x.DurableKey, x.Size, cmp.Or(x.PeerName, "its peer"), x.Why)})
		}
		o.watch(orphanEvery)
	})
}
