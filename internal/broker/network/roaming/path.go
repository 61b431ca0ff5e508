package roaming

import (
	"encoding/json"
	"slices"

	"hopwire/internal/broker/network/channels"
	"hopwire/internal/domain/message"
)

// A claim takes the fastest path, on which a connector may exclude a topic. A broker knows only the
// lists of its own links, so it finds another path with a search. The search is flooded over the
// links that carry the topic. A broker whose link to the target carries the topic sends the path
// back. There is no negative answer. The command has a kind of its own, which 0.10.0 ignores.

// pathSuffix follows the scope in the kind of a pathSearch.
const pathSuffix = "-path"

// pathSearch is the JSON form of a search and of its answer.
type pathSearch struct {
	ID     uint64           `json:"id"`
	Topic  string           `json:"topic"`
	Target message.BrokerID `json:"target"`
	// Path has the brokers that have passed the search on, beginning with the one that searches.
	Path    []message.BrokerID `json:"path"`
	Hops    int                `json:"hops"`            // the lowest reach of the links so far
	IsFound bool               `json:"found,omitempty"` // the command is on its way back along Path
}

// FindPath searches for a path to a broker on which all links carry a topic. If there is one, it
// calls found once in a later event, unless cancel is called first. A link that fails may lose the
// search, so the caller must repeat it.
func (w *Network) FindPath(to message.BrokerID, topic message.Destination,
	found func(path []message.BrokerID)) (cancel func()) {
	id := w.newID()
	w.searches[id] = found
	w.passSearch(pathSearch{ID: id, Topic: topic.Name, Target: to, Hops: maxHops})
	return func() { delete(w.searches, id) }
}

func (w *Network) onPathSearch(l *channels.Link, body string) (valid bool) {
	var x pathSearch
	if json.Unmarshal([]byte(body), &x) != nil || len(x.Path) == 0 || len(x.Path) > maxHops {
		return false
	}
	switch {
	case w.byLink[l] == nil: // the link is outside this network's scope
	case x.IsFound:
		w.returnSearch(x)
	case !slices.Contains(x.Path, w.rt.ID):
		// With a TTL, the first copy may have come by a longer path, and had fewer hops left.
		left := x.Hops - len(x.Path)
		if before, seen := w.seen.get(x.ID); !seen || (before < left && x.Hops < maxHops) {
			w.seen.put(x.ID, left)
			w.passSearch(x)
		}
	}
	return true
}

// passSearch answers a search, or sends it to the peers to which a link carries its topic.
func (w *Network) passSearch(x pathSearch) {
	x.Path = append(x.Path, w.rt.ID)
	mayCross := func(n *neighbour) bool {
		return n != nil && len(x.Path) <= min(x.Hops, n.reach) && !slices.Contains(x.Path, n.Peer)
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
	switch i := slices.Index(x.Path, w.rt.ID); {
	case i == 0:
		w.rt.Soon(func() {
			if found := w.searches[x.ID]; found != nil {
				delete(w.searches, x.ID)
				found(append(x.Path[1:], x.Target))
			}
		})
	case i > 0 && w.IsNeighbour(x.Path[i-1]):
		w.linkTo(x.Path[i-1]).sendSearch(x)
	}
}

func (n *neighbour) sendSearch(x pathSearch) {
	body, _ := json.Marshal(x) // strings and numbers cannot fail
	n.Send(string(n.scope)+pathSuffix, string(body))
}
