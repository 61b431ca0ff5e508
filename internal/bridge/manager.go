package bridge

import (
	"hopwire/internal/base/loop"
	"hopwire/internal/bridge/selectorset"
	"hopwire/internal/bridge/session"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// What the owner of a Manager provides. These have a name here, because the packages that dial
// already import another package session.
type (
	// Local is the local broker as a bridge sees it.
	Local = session.Local
	// Link is the sending side of a connection to a peer.
	Link = session.Link
	// Hello holds the results of a link's handshake.
	Hello = session.Hello
)

// Config holds the arguments of NewManager.
type Config struct {
	Local  Local
	Env    loop.Env
	Dialer Dialer
	// Observe receives the events of all bridges. It may be nil.
	Observe Observer
	// Selectors parses a JMS selector. If it is nil, every selector matches every message.
	Selectors func(text string) (selectorset.Selector, error)
	// Guarded means that the broker enforces authorization.
	Guarded bool
	// Roaming means that the broker has roamingClients.
	Roaming bool
	// OnSurvey receives the survey commands of all links. It may be nil.
	OnSurvey network.SurveyReceiver
}

// Dialer opens links. It calls all callbacks on the loop.
type Dialer interface {
	// Dial begins to connect. Later it calls either down, or up and then down once when the link ends.
	// The returned cancel abandons the attempt, which also calls down.
	Dial(uri string, up func(Link, Hello), receive func(message.Command),
		down func(error)) (cancel func())
}

// Manager owns all bridges of one broker. Its methods, and those of its connectors and acceptors,
// must be called on the broker's loop.
type Manager struct {
	local   Local
	env     loop.Env
	dialer  Dialer
	observe Observer
	roaming bool // Config.Roaming

	sessions   *session.Group
	connectors []*Connector // oldest first
	accepted   []*Acceptor  // oldest first
	away       []*Away      // oldest first
	outages    outages
	orphans    orphans
}

// NewManager returns a manager without bridges.
func NewManager(c Config) *Manager {
	m := &Manager{local: c.Local, env: c.Env, dialer: c.Dialer, observe: c.Observe,
		roaming: c.Roaming}
	if m.observe == nil {
		m.observe = func(Event) {}
	}
	m.sessions = session.NewGroup(session.GroupConfig{Local: c.Local, Env: c.Env,
		Outages: &m.outages, Orphans: &m.orphans, Observe: m.onSessionEvent,
		ParseSelector: c.Selectors, Guarded: c.Guarded, Roaming: c.Roaming, OnSurvey: c.OnSurvey})
	m.outages = outages{local: c.Local, env: c.Env, observe: m.observe, sessions: m.sessions,
		peers: map[message.BrokerID]*outage{}}
	m.orphans = orphans{manager: m}
	m.orphans.watch(orphanWait)
	c.Local.OnRetired(m.onRetired)
	c.Local.WatchDials(m)
	return m
}

func (m *Manager) onRetired(p network.KnownPeer) {
	m.outages.peerRetired(p, m.roaming)
	m.orphans.watch(orphanWait)
}

// EndOthers ends the duplex links with a peer whose connection is not among links, because the peer
// has abandoned them. It returns how many it left open because they belong to another user.
func (m *Manager) EndOthers(from network.Asker, links []message.ConnectionID) (left int) {
	return m.sessions.EndOthers(from, links)
}

// Channels returns the links to Hopwire peers, oldest first.
func (m *Manager) Channels() []*network.Channel { return m.sessions.Channels() }

// Lost returns the histories of the bridges that have had a link and have none now.
func (m *Manager) Lost() (out []History) {
	for _, c := range m.connectors {
		if c.session == nil && c.history.LastPeer != "" {
			out = append(out, c.history)
		}
	}
	for _, a := range m.Away() {
		out = append(out, a.status.History)
	}
	return out
}

// UnsurveyedConsumers returns at most limit consumers of a destination that are on or behind
// ActiveMQ peers.
func (m *Manager) UnsurveyedConsumers(d message.Destination, limit int) []network.RemoteConsumer {
	return m.sessions.UnsurveyedConsumers(d, limit)
}

func (m *Manager) onSessionEvent(s *session.Session, e session.Event) {
	m.report(s, Event{Kind: e.Kind, Destination: e.Destination, Reason: e.Reason, Text: e.Text,
		Count: e.Count})
}

// report adds the connector and peer of a session to an event, and passes it to the observer.
func (m *Manager) report(s *session.Session, e Event) {
	e.Connector, e.Peer, e.PeerName = s.Options().Name, s.Peer().ID, s.Peer().Name
	if !s.Accepted() {
		e.URI = s.Options().URIs[0]
	}
	m.observe(e)
}
