package session

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"hopwire/internal/base/loop"
	"hopwire/internal/bridge/selectorset"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// GroupConfig holds the arguments of NewGroup.
type GroupConfig struct {
	Local   Local
	Env     loop.Env
	Outages Outages
	Orphans Orphans
	// Observe receives the events of all sessions.
	Observe func(*Session, Event)
	// ParseSelector parses a JMS selector. If it is nil, every selector matches every message.
	ParseSelector func(text string) (selectorset.Selector, error)
	// Guarded means that the local broker enforces authorization.
	Guarded bool
	// Roaming means that the local broker has roamingClients.
	Roaming bool
	// OnSurvey may be nil.
	OnSurvey network.SurveyReceiver
}

// Group holds the state that the sessions of one broker share: the list of sessions, and the routes
// that choose among their subscriptions.
type Group struct {
	local         Local
	env           loop.Env
	outages       Outages
	orphans       Orphans
	observe       func(*Session, Event)
	parseSelector func(text string) (selectorset.Selector, error)
	guarded       bool
	roaming       bool
	onSurvey      network.SurveyReceiver

	sessions []*Session // those that are set up and have not ended, oldest first
	ended    []*Session // see rememberEnded

	warnedOfVersion map[string]bool // see warnOfLostAdvisories

	byPeer       sessionIndex[message.BrokerID]
	byDemand     sessionIndex[message.Destination] // by the destinations of their demands
	farReaching  int                               // how many have a consumerTTL other than 1
	sessionCount int                               // how many were ever named
	routes       map[routeKey]*route
	heldBack     map[message.BrokerID]*route // by origin: the latest whose hold-down keeps a path back
	routeUpdates routeUpdates
	newPeers     map[message.BrokerID]bool // those that have replaced another within relinkWait
	toReconsider []message.Destination     // see reconsider
	toClose      []*demandSub              // of ended sessions; see closeSubscriptions
	compressor   message.Compressor
}

// NewGroup returns an empty group.
func NewGroup(c GroupConfig) *Group {
	return &Group{local: c.Local, env: c.Env, outages: c.Outages, orphans: c.Orphans,
		observe: c.Observe, parseSelector: c.ParseSelector, guarded: c.Guarded, onSurvey: c.OnSurvey,
		roaming: c.Roaming, newPeers: map[message.BrokerID]bool{},
		byPeer: sessionIndex[message.BrokerID]{}, byDemand: sessionIndex[message.Destination]{},
		routes:       map[routeKey]*route{},
		heldBack:     map[message.BrokerID]*route{},
		routeUpdates: routeUpdates{later: map[message.Destination]bool{}}}
}

// Find returns the oldest live session that matches, or nil. A session is live from the moment it
// knows its peer until it ends.
func (g *Group) Find(match func(*Session) bool) *Session {
	if i := slices.IndexFunc(g.sessions, match); i >= 0 {
		return g.sessions[i]
	}
	return nil
}

// RouteCount returns the number of routes, including those in hold-down.
func (g *Group) RouteCount() int { return len(g.routes) }

// hasManyLinks reports whether there are so many sessions that their periodic work adds up.
func (g *Group) hasManyLinks() bool { return len(g.sessions) > network.HubLinks }

// FindTo is Find among the sessions with one peer.
func (g *Group) FindTo(peer message.BrokerID, match func(*Session) bool) *Session {
	if i := slices.IndexFunc(g.byPeer[peer], match); i >= 0 {
		return g.byPeer[peer][i]
	}
	return nil
}

// sessionIndex has lists of live sessions, oldest first. A change makes a new list, because callers
// may be iterating over the old one.
type sessionIndex[K comparable] map[K][]*Session

func (x sessionIndex[K]) set(key K, s *Session, present bool) {
	list := x[key]
	i, found := slices.BinarySearchFunc(list, s.number, func(s *Session, number int) int {
		return cmp.Compare(s.number, number)
	})
	switch {
	case found == present:
	case present && i == len(list):
		x[key] = append(list, s) // beyond the end of the old list
	case present:
		x[key] = slices.Insert(slices.Clip(list), i, s)
	case len(list) == 1:
		delete(x, key)
	default:
		x[key] = slices.Concat(list[:i], list[i+1:])
	}
}

// index enters a session in the indexes, or takes it out.
func (g *Group) index(s *Session, live bool) {
	s.indexed = live
	if far := s.opts.ConsumerTTL != 1; far && live {
		g.farReaching++
	} else if far {
		g.farReaching--
	}
	g.byPeer.set(s.peer.ID, s, live)
	for _, d := range s.table.All() {
		g.byDemand.set(d.Dest, s, live)
	}
	g.updateParallel(s.peer.ID)
}

// onDestination keeps byDemand up to date; see demand.Config.
func (s *Session) onDestination(d message.Destination, has bool) {
	if s.indexed {
		s.group.byDemand.set(d, s, has)
	}
}

func (g *Group) join(s *Session) {
	s.number = g.sessionCount
	g.sessions = append(g.sessions, s)
	g.index(s, true)
}

func (g *Group) leave(s *Session) {
	if i := slices.Index(g.sessions, s); i >= 0 {
		// A new slice, because callers may be iterating over the old one.
		g.sessions = append(g.sessions[:i:i], g.sessions[i+1:]...)
		g.index(s, false)
		g.rememberEnded(s)
		g.orphans.LinkEnded()
	}
}

// newConnectionPrefix returns the prefix of one session's connection ids. It is unique across
// restarts and readable in the peer's connection list.
func (g *Group) newConnectionPrefix(remote string) string {
	g.sessionCount++
	name := strings.ReplaceAll(g.local.Info().Name+"->"+remote, ":", "_")
	return fmt.Sprintf("%s-%d-%d-%d", name, 10000+g.env.Rand()%50000, g.env.Wall(), g.sessionCount)
}

// connectionsAt lists this broker's connections on a peer, or nil if they do not fit in a query.
func (g *Group) connectionsAt(peer message.BrokerID) []message.ConnectionID {
	var out []message.ConnectionID
	for _, s := range g.byPeer[peer] {
		out = append(out, s.remoteConn)
	}
	if !network.LinksFit(out) {
		return nil
	}
	return out
}

// EndOthers ends the duplex sessions with a peer whose connection is not among links, because the
// peer has abandoned them. It returns how many it left open because they belong to another user.
func (g *Group) EndOthers(from network.Asker, links []message.ConnectionID) (left int) {
	for _, s := range g.byPeer[from.Peer] {
		if s.peerConn == "" || slices.Contains(links, s.peerConn) {
			continue
		}
		if !from.MayEnd(s.User()) {
			s.withdrawn.Add(from.Keys)
			left++
			continue
		}
		s.Fail(message.Unavailable, "the peer has reconnected and no longer uses this connection")
	}
	return left
}
