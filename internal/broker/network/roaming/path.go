package roaming

import (
	"encoding/json"
	"slices"
	"strings"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/network/channels"
	"hopwire/internal/domain/message"
)

// A claim takes the fastest path, on which a connector may exclude a topic. A broker knows only the
// lists of its own links, so it finds another path with a search. The search is flooded over the
// links that carry the topic. A broker whose link to the target carries the topic sends the path
// back. There is no negative answer. The command has a kind of its own, which 0.10.0 ignores.

const (
	// pathSuffix follows the scope in the kind of a pathSearch.
	pathSuffix = "-path"
	// maxSearchBytes limits the JSON of a search, and so its broker ids. A search is not fragmented,
	// and a command that is too large would close the link.
	maxSearchBytes = 20_000
)

// pathSearch is the JSON form of a search and of its answer.
type pathSearch struct {
	ID     uint64           `json:"id"`
	Topic  string           `json:"topic"`
	Filter string           `json:"filter"` // the subscription's topic, which may be a pattern
	Target message.BrokerID `json:"target"`
	// Path has the brokers that have passed the search on, beginning with the one that searches.
	Path    []message.BrokerID `json:"path"`
	Hops    int                `json:"hops"`            // the lowest reach of the links so far
	IsFound bool               `json:"found,omitempty"` // the command is on its way back along Path
}

// openSearch is a search of this broker that has no answer yet.
type openSearch struct {
	pathSearch
	found func(path []message.BrokerID)
}

// FindPath searches for a path to a broker on which all links carry one topic of a subscription to
// filter. If there is one, it calls found once in a later event, unless cancel is called first. A
// link that fails may lose the search, so the caller must repeat it.
func (w *Network) FindPath(to message.BrokerID, filter message.Destination, topic string,
	found func(path []message.BrokerID)) (cancel func()) {
	x := pathSearch{ID: w.newID(), Topic: topic, Filter: filter.Name, Target: to, Hops: maxHops}
	w.searches[x.ID] = openSearch{x, found}
	w.passSearch(x)
	return func() { delete(w.searches, x.ID) }
}

func (w *Network) onPathSearch(l *channels.Link, body string) (valid bool) {
	var x pathSearch
	if len(body) > maxSearchBytes || json.Unmarshal([]byte(body), &x) != nil || len(x.Path) == 0 ||
		len(x.Path) > maxHops {
		return false
	}
	from := w.byLink[l] // nil if the link is outside this network's scope
	hasNames := dest.CheckName(topicNamed(x.Topic)) == nil &&
		dest.CheckName(topicNamed(x.Filter)) == nil
	if from == nil || !hasNames || !from.mayTakePartIn(x) {
		return true
	}
	switch i := slices.Index(x.Path, w.rt.ID); {
	case x.IsFound:
		if i >= 0 && i+1 < len(x.Path) && x.Path[i+1] == l.Peer {
			w.returnSearch(x)
		}
	case i < 0 && x.Path[len(x.Path)-1] == l.Peer:
		x.Hops = min(x.Hops, from.reach)
		if x.Hops <= len(x.Path) {
			break
		}
		// With a TTL, the first copy may have come by a longer path, and had fewer hops left.
		left := x.Hops - len(x.Path)
		if before, seen := w.seenSearches.get(x.ID); !seen || (before < left && x.Hops < maxHops) {
			w.seenSearches.put(x.ID, left)
			w.passSearch(x)
		}
	}
	return true
}

// mayTakePartIn reports whether a search and its answer may cross the link. A broker on a detour
// can confirm messages without passing them on. So a peer that is not trusted must be permitted to
// read the whole subscription, as it must for a claim.
func (n *neighbour) mayTakePartIn(x pathSearch) bool {
	return n.Permissions.Has(access.Read, topicNamed(x.Topic)) &&
		(n.Trusted || n.Permissions.HasAll(access.Read, []string{x.Filter}))
}

// passSearch answers a search, or sends it to the peers to which a link carries its topic.
func (w *Network) passSearch(x pathSearch) {
	x.Path = append(x.Path, w.rt.ID)
	mayCross := func(n *neighbour) bool {
		return n != nil && len(x.Path) <= min(x.Hops, n.reach) && !slices.Contains(x.Path, n.Peer) &&
			n.mayTakePartIn(x)
	}
	probe := &message.Message{Destination: topicNamed(x.Topic)}
	if n, _ := w.carrierOf(x.Target, probe); mayCross(n) {
		x.IsFound = true
		w.returnSearch(x)
		return
	}
	for _, peer := range w.Peers() {
		if n, _ := w.carrierOf(peer, probe); mayCross(n) && !n.LeadsToSpoke() {
			next := x
			next.Hops = min(x.Hops, n.reach)
			n.sendSearch(next)
		}
	}
}

// returnSearch passes an answer one hop towards the broker that searches.
func (w *Network) returnSearch(x pathSearch) {
	if i := slices.Index(x.Path, w.rt.ID); i > 0 {
		for _, n := range slices.Backward(w.byPeer[x.Path[i-1]]) {
			if n.mayTakePartIn(x) {
				n.sendSearch(x)
				break
			}
		}
		return
	}
	w.rt.Soon(func() {
		// The links on the way have checked their permissions against the answer's names.
		s, isOpen := w.searches[x.ID]
		if isOpen && s.Target == x.Target && s.Topic == x.Topic && s.Filter == x.Filter {
			delete(w.searches, x.ID)
			s.found(append(x.Path[1:], x.Target))
		}
	})
}

func (n *neighbour) sendSearch(x pathSearch) {
	var body strings.Builder
	e := json.NewEncoder(&body)
	e.SetEscapeHTML(false) // or a name of legal length could grow sixfold, and exceed the limit
	_ = e.Encode(x)        // strings and numbers cannot fail
	if body.Len() <= maxSearchBytes {
		n.Send(string(n.scope)+pathSuffix, strings.TrimSpace(body.String()))
	}
}
