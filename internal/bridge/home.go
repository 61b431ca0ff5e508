package bridge

import (
	"fmt"
	"slices"
	"strings"

	"hopwire/internal/loop"
	"hopwire/internal/message"
	"hopwire/internal/network"
)

// Config is what the bridges of one broker need of the house around them.
type Config struct {
	Local  Local
	Env    loop.Env
	Dialer Dialer
	// Observe may be nil.
	Observe Observer
	// Selectors parses a selector; nil takes each selector for "anything".
	Selectors func(text string) (Selector, error)
	// Guarded says that the broker holds users to their rights.
	Guarded bool
}

// Home is what all bridges of one broker share. Its methods, and those of what it makes, are
// called on the loop.
type Home struct {
	local     Local
	env       loop.Env
	dialer    Dialer
	observe   Observer
	selectors func(text string) (Selector, error)
	guarded   bool
	bridges   []*Bridge // live links, in order of their making
	accepted  []*Acceptor
	away      []*Away // by Since, the first first
	// connectors are all that were made, in the order of their making.
	connectors []*Connector
	routes     map[routeKey]*route
	seeds      int
	compressor message.Compressor
	absences   absences
	surveys    surveys

	orphanWatch loop.Timer

	again []message.Destination // whose suppressed demand is to be looked at again
}

// NewHome makes the bridges' side of a broker.
func NewHome(c Config) *Home {
	h := &Home{local: c.Local, env: c.Env, dialer: c.Dialer, observe: c.Observe,
		selectors: c.Selectors, guarded: c.Guarded, routes: map[routeKey]*route{}}
	if h.observe == nil {
		h.observe = func(Event) {}
	}
	h.absences = absences{home: h, peers: map[message.BrokerID]*absence{}}
	h.surveys.later = map[message.Destination]bool{}
	h.watchOrphans(orphanWait)
	return h
}

// seed begins the connection ids of one link: unique over restarts, readable in a peer's lists.
func (h *Home) seed(remote string) string {
	h.seeds++
	name := strings.ReplaceAll(h.local.Info().Name+"->"+remote, ":", "_")
	return fmt.Sprintf("%s-%d-%d-%d", name, 10000+h.env.Rand()%50000, h.env.Wall(), h.seeds)
}

// linksTo lists this broker's connections at a peer; none when they are too many to tell.
func (h *Home) linksTo(peer message.BrokerID) []message.ConnectionID {
	var out []message.ConnectionID
	for _, b := range h.bridges {
		if b.peer.ID == peer {
			out = append(out, b.remote)
		}
	}
	if !network.LinksFit(out) {
		return nil
	}
	return out
}

// EndOthers ends the duplex links to a peer whose connection here is not among links: the peer has
// them no more. It gives how many the asker may not end: they are not of its user.
func (h *Home) EndOthers(from network.Asker, links []message.ConnectionID) (left int) {
	for _, b := range slices.Clone(h.bridges) {
		if b.peer.ID != from.Peer || b.mirrored == "" || slices.Contains(links, b.mirrored) {
			continue
		}
		if !from.MayEnd(b.user()) {
			left++
			continue
		}
		b.fail(message.Unavailable, "the peer has reconnected and no longer uses this connection")
	}
	return left
}

// user is who the link is of: who it logs in as at the peer, or who the peer logged in as here.
func (b *Bridge) user() string {
	if b.accepted {
		return b.hello.As.User
	}
	user, _ := b.opts.remoteLogin()
	return user
}

func (h *Home) leave(b *Bridge) {
	for i, x := range h.bridges {
		if x == b {
			h.bridges = append(h.bridges[:i:i], h.bridges[i+1:]...)
			h.pair(b.peer.ID)
			if h.orphanWatch == nil {
				h.watchOrphans(orphanAway + orphanWait)
			}
			return
		}
	}
}

// redundant reports whether all consumers behind d are served by other demand, of any bridge, that
// has at least the priority given; more than it when above is set.
func (h *Home) redundant(d *demand, priority int8, above bool) bool {
	if !d.bridge.opts.suppresses(d.dest) && !h.local.BestWayOnly(d.dest) || len(d.members) == 0 ||
		d.keepsItsWay() {
		return false
	}
	if above {
		priority++
	}
	for i := range d.members {
		if !h.served(d, d.members[i].origins, priority) {
			return false
		}
	}
	return true
}

func (h *Home) served(d *demand, origins []message.ConsumerID, priority int8) bool {
	for _, b := range h.bridges {
		for _, x := range b.table.by[d.dest] {
			if x == d || x.state != active || x.priority < priority || !x.mayServe(d) {
				continue
			}
			if slices.ContainsFunc(origins, x.standsFor) {
				return true
			}
		}
	}
	return false
}

// mayServe reports whether the demand can make another redundant. Among ways to a far broker its
// route chooses the peer: what is left is to choose among links to that peer. A longer way to a
// queue does not stand for a shorter one: it uses up TTL that brokers behind this one need.
func (d *demand) mayServe(x *demand) bool {
	if d.dest.IsQueue() && len(d.path) > len(x.shortest()) {
		return false
	}
	return (d.durable || !x.durable) && d.origin == x.origin && (!d.far() || d.rank() == x.rank())
}

// outdone suppresses demand that d, just opened, makes redundant. A longer way outdoes none: two
// brokers that preferred each other to their own ways would change their minds without end.
func (h *Home) outdone(d *demand) {
	for _, b := range h.bridges {
		for _, x := range slices.Clone(b.table.by[d.dest]) {
			shorter := d.dest.IsQueue() && len(d.path) < len(x.path)
			if x.state == active && (shorter || x.priority < d.priority && len(d.path) <= len(x.path)) &&
				h.redundant(x, x.priority, !shorter) {
				b.windUp(x, yielding)
			}
		}
	}
}

// reconsider looks at suppressed demand for a destination again, after what suppressed it may have
// gone.
func (h *Home) reconsider(dest message.Destination) {
	if h.again = append(h.again, dest); len(h.again) > 1 {
		return
	}
	h.env.Soon(func() {
		again := slices.Compact(h.again)
		h.again = nil
		for _, b := range slices.Clone(h.bridges) {
			for _, dest := range again {
				for _, d := range slices.Clone(b.table.by[dest]) {
					b.open(d)
				}
			}
		}
	})
}
