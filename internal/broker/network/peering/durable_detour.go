package peering

import (
	"maps"
	"slices"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/broker/network/channels"
	"hopwire/internal/broker/network/roaming"
	"hopwire/internal/domain/message"
)

// A link on the path of a handover may exclude some topics of the subscription. Each such topic
// takes a detour of its own, while the other topics go on. A topic for which no path is known
// waits, with the reason that the link has given.

// A wildcard may have very many such topics, so they take turns. Each step floods a few searches,
// and rescans the backlog once for all the paths that have been found since the last step.
const (
	searchesPerStep = 8
	detourStep      = 250 * time.Millisecond
)

// A search has no negative answer, so each round gives the waiting topics another turn. The pause
// between two rounds grows.
const (
	firstDetourRound = 5 * time.Second
	lastDetourRound  = 5 * time.Minute
)

// detour is the state of a topic that a link on a handover's path does not carry.
type detour struct {
	topic        string
	path         []message.BrokerID   // nil while none is known
	why          message.Reason       // of the latest refusal
	refused      [][]message.BrokerID // the paths that have not carried the topic
	hasTurn      bool                 // the detour is in remoteHandover.turns
	isNeeded     bool                 // a message has asked for the path since the last round
	cancelSearch func()
}

// pathOf returns the path for a topic's messages, or nil and why they must wait.
func (h *remoteHandover) pathOf(topic message.Destination) ([]message.BrokerID, message.Reason) {
	d := h.detours[topic.Name]
	if d == nil {
		return h.path, ""
	}
	d.isNeeded = true
	return d.path, d.why
}

// whyToAvoid returns a reason if the error of a message means that its topic must leave a path.
func (h *remoteHandover) whyToAvoid(topic message.Destination, path []message.BrokerID,
	err error) message.Reason {
	switch why := roaming.WhyNotCarried(err); {
	case roaming.ConcernsTopic(why):
		return why
	case why != "" && !slices.Equal(path, h.path):
		// The detour is unusable. A new handover would only choose the same detour again.
		return h.detours[topic.Name].why
	default:
		return ""
	}
}

// avoid takes a topic off a path that does not carry it, and looks for another path.
func (h *remoteHandover) avoid(topic message.Destination, path []message.BrokerID,
	why message.Reason) {
	h.noteRefusal()
	d := h.detours[topic.Name]
	if d == nil {
		d = &detour{topic: topic.Name, cancelSearch: func() {}}
		h.detours[topic.Name] = d
	}
	d.path = nil
	d.why = why
	d.isNeeded = true
	// A path that refuses again may be the answer to the next search too, so that search must wait.
	if !d.hasTried(path) {
		d.refused = append(d.refused, path)
		h.giveTurn(d)
	}
	h.roundLater()
}

func (d *detour) hasTried(path []message.BrokerID) bool {
	return slices.ContainsFunc(d.refused, func(x []message.BrokerID) bool {
		return slices.Equal(x, path)
	})
}

func (h *remoteHandover) giveTurn(d *detour) {
	if !d.hasTurn {
		d.hasTurn = true
		h.turns = append(h.turns, d)
		h.stepSoon()
	}
}

// offer notes a path for a topic that has none. The next step begins to use the path.
func (h *remoteHandover) offer(d *detour, path []message.BrokerID) {
	if d.path == nil {
		h.found[d.topic] = path
		h.stepSoon()
	}
}

func (h *remoteHandover) stepSoon() {
	if h.stepTimer == nil {
		h.stepTimer = h.p.rt.After(0, h.step) // the queue may be dispatching
	}
}

// step seeks paths for the topics whose turn it is, and begins to use the paths that are known.
func (h *remoteHandover) step() {
	// The path on which the successor's broker advertises the subscription comes first. It costs no
	// flood, and may lead through brokers of 0.10.0.
	advertised := h.p.pathForTopic(h.via, h.path, h.topic)
	searches := 0
	for searches < searchesPerStep && len(h.turns) > 0 {
		d := h.turns[0]
		h.turns = h.turns[1:]
		d.hasTurn = false
		switch {
		case d.path != nil || h.found[d.topic] != nil:
		case advertised != nil && !d.hasTried(advertised):
			h.found[d.topic] = advertised
		default:
			searches++
			d.cancelSearch()
			d.cancelSearch = h.via.FindPath(h.path[len(h.path)-1], h.topic, d.topic,
				func(path []message.BrokerID) { h.offer(d, path) })
		}
	}
	hasNewPath := false
	for name, path := range h.found {
		// Messages in flight on the refused path will come back, and later ones must not overtake them.
		if h.inFlight[name] == 0 {
			h.detours[name].path = path
			delete(h.found, name)
			hasNewPath = true
		}
	}
	h.stepTimer = nil
	if hasNewPath || searches > 0 {
		h.stepTimer = h.p.rt.After(detourStep, h.step)
	}
	if hasNewPath {
		h.rescan() // in this event, or a new message could go first
	}
}

func (h *remoteHandover) roundLater() {
	if h.roundTimer == nil {
		h.roundPause = min(max(firstDetourRound, 2*h.roundPause), lastDetourRound)
		h.roundTimer = h.p.rt.After(h.roundPause, h.round)
	}
}

// round deletes the detours whose messages have gone, and gives the waiting topics another turn.
func (h *remoteHandover) round() {
	h.roundTimer = nil
	for _, name := range slices.Sorted(maps.Keys(h.detours)) {
		d := h.detours[name]
		switch {
		case !d.isNeeded && h.inFlight[name] == 0:
			// The last round's rescan has passed no message of the topic, so none can be overtaken.
			d.cancelSearch()
			delete(h.detours, name)
			delete(h.found, name)
		case d.path == nil:
			h.giveTurn(d)
			h.roundLater()
		}
		d.isNeeded = false
	}
	h.turns = slices.DeleteFunc(h.turns, func(d *detour) bool { return h.detours[d.topic] != d })
	h.rescan()
}

// Retry implements sessions.Handover. The waiting topics begin again on the handover's own path,
// whose lists may have changed. They keep their turns, or frequent calls would starve the last.
func (h *remoteHandover) Retry() {
	for name, d := range h.detours {
		if d.path == nil && h.found[name] == nil && h.inFlight[name] == 0 {
			d.path = h.path
			d.refused = nil
		}
	}
	if h.hasRefused {
		h.rescan()
	}
}

// landed is called when a message of a topic is no longer in flight.
func (h *remoteHandover) landed(topic message.Destination) {
	h.inFlight[topic.Name]--
	if h.inFlight[topic.Name] > 0 {
		return
	}
	delete(h.inFlight, topic.Name)
	if h.found[topic.Name] != nil {
		h.stepSoon()
	}
}

func (h *remoteHandover) stopSearches() {
	loop.Stop(&h.stepTimer)
	loop.Stop(&h.roundTimer)
	for _, d := range h.detours {
		d.cancelSearch()
	}
}

func (h *remoteHandover) noteRefusal() {
	if !h.hasRefused {
		h.hasRefused = true
		h.p.refusing = append(h.p.refusing, h)
	}
}

// rescan offers the refused messages again.
func (h *remoteHandover) rescan() {
	if n := h.p.subs.byID[h.id]; n != nil {
		for _, c := range n.cursors {
			c.Rescan()
		}
	}
}

// offerRefused is called when a link opens. That link may begin a detour. Or it may belong to
// another connector than the earlier links to its peer, and carry what those have refused.
func (p *Peering) offerRefused(l *channels.Link) {
	for _, h := range p.refusing {
		if l.Forwards {
			h.Retry()
		}
	}
}

// rerouteRefusing is called when a network subscription for a destination has opened. Its path may
// carry the messages that a handover's path refuses.
func (p *Peering) rerouteRefusing(topic message.Destination) {
	for _, h := range p.refusing {
		if h.topic != topic {
			continue
		}
		path := p.pathForTopic(h.via, h.path, topic)
		for _, d := range h.detours {
			if path != nil && !d.hasTried(path) {
				h.offer(d, path)
			}
		}
	}
}
