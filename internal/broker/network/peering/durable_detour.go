package peering

import (
	"maps"
	"slices"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/broker/network/channels"
	"hopwire/internal/domain/message"
)

// A link on the path of a handover may exclude some topics of the subscription. Each such topic
// takes a detour of its own, while the other topics go on. A topic for which no path is known
// waits, with the reason that the link has given.

// A search for a detour that has no answer is repeated at growing intervals.
const (
	firstDetourSearch = 5 * time.Second
	lastDetourSearch  = 5 * time.Minute
)

// detour is the state of a topic that a link on a handover's path does not carry.
type detour struct {
	path    []message.BrokerID   // nil while none is known
	why     message.Reason       // of the latest refusal
	refused [][]message.BrokerID // the paths that have not carried the topic
	// isDraining means that messages are still in flight on the refused path. They will come back, and
	// later messages of the topic must not overtake them.
	isDraining   bool
	cancelSearch func()
}

// pathOf returns the path for a topic's messages, or why they must wait.
func (h *remoteHandover) pathOf(topic message.Destination) ([]message.BrokerID, message.Reason) {
	switch d := h.detours[topic.Name]; {
	case d == nil:
		return h.path, ""
	case d.path == nil || d.isDraining:
		return nil, d.why
	default:
		return d.path, ""
	}
}

// avoid takes a topic off a path that does not carry it, and looks for another path.
func (h *remoteHandover) avoid(topic message.Destination, path []message.BrokerID,
	why message.Reason) {
	h.noteRefusal()
	d := h.detours[topic.Name]
	if d == nil {
		d = &detour{cancelSearch: func() {}}
		h.detours[topic.Name] = d
	}
	if d.isDraining { // an earlier message has had the same refusal
		return
	}
	d.path = nil
	d.why = why
	d.isDraining = h.inFlight[topic.Name] > 0
	// A path that refuses again may be the answer to the next search too, so that search must wait.
	if !d.hasTried(path) {
		d.refused = append(d.refused, path)
		h.seek(topic.Name)
	}
	h.seekLater()
}

func (d *detour) hasTried(path []message.BrokerID) bool {
	return slices.ContainsFunc(d.refused, func(x []message.BrokerID) bool {
		return slices.Equal(x, path)
	})
}

// seek looks for the detour of a topic. It first tries the path on which the successor's broker
// advertises the subscription, which costs no flood and may lead through brokers of 0.10.0.
func (h *remoteHandover) seek(name string) {
	d := h.detours[name]
	if h.tryAdvertised(d) {
		return
	}
	d.cancelSearch()
	topic := message.Destination{Kind: message.Topic, Name: name}
	d.cancelSearch = h.via.FindPath(h.path[len(h.path)-1], topic, func(path []message.BrokerID) {
		h.take(d, path)
	})
}

// tryAdvertised takes the advertised path as a detour, unless that path has refused the topic.
func (h *remoteHandover) tryAdvertised(d *detour) bool {
	path := h.p.pathForTopic(h.via, h.path, h.topic)
	if path == nil || d.hasTried(path) {
		return false
	}
	d.cancelSearch()
	timer := h.p.rt.After(0, func() { h.take(d, path) }) // the queue may be dispatching
	d.cancelSearch = func() { loop.Stop(&timer) }
	return true
}

// take begins to use a detour. It rescans in the same event, or a new message could go first.
func (h *remoteHandover) take(d *detour, path []message.BrokerID) {
	d.path = path
	h.rescan()
}

// waitingTopics returns the names of the topics that have no path, sorted.
func (h *remoteHandover) waitingTopics() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(h.detours)), func(name string) bool {
		return h.detours[name].path != nil
	})
}

func (h *remoteHandover) seekLater() {
	if h.searchTimer != nil {
		return
	}
	h.searchPause = min(max(firstDetourSearch, 2*h.searchPause), lastDetourSearch)
	h.searchTimer = h.p.rt.After(h.searchPause, func() {
		h.searchTimer = nil
		for _, name := range h.waitingTopics() {
			h.seek(name)
			h.seekLater()
		}
	})
}

// Retry implements sessions.Handover. The waiting topics begin again on the handover's own path,
// whose lists may have changed.
func (h *remoteHandover) Retry() {
	for _, name := range h.waitingTopics() {
		if d := h.detours[name]; !d.isDraining {
			d.cancelSearch()
			delete(h.detours, name)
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
	if d := h.detours[topic.Name]; d != nil && d.isDraining {
		d.isDraining = false
		if d.path != nil {
			h.rescan()
		}
	}
}

func (h *remoteHandover) stopSearches() {
	loop.Stop(&h.searchTimer)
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
func (p *Peering) rerouteRefusing(d message.Destination) {
	for _, h := range p.refusing {
		if h.topic == d {
			for _, name := range h.waitingTopics() {
				h.tryAdvertised(h.detours[name])
			}
		}
	}
}
