package network

import (
	"encoding/json"
	"slices"

	"hopwire/internal/message"
)

// waysProperty has the ways of a proxy in its advisory, as JSON.
const waysProperty = "hopwireWays"

// Way leads to a broker with durable subscribers. Unlike a route it is stored, and outlives links.
type Way struct {
	// Path begins with that broker; it is never empty.
	Path []message.BrokerID `json:"path"`
	// Ruled is that of Behind.
	Ruled bool `json:"ruled,omitempty"`
}

// Origin is the broker where the subscribers are.
func (w Way) Origin() message.BrokerID { return w.Path[0] }

// Equal reports whether two ways are the same.
func (w Way) Equal(o Way) bool { return w.Ruled == o.Ruled && slices.Equal(w.Path, o.Path) }

// AllWays gives the ways of a proxy that routes, to its peer and beyond. Each ends with the peer.
func (t *Terms) AllWays() (all []Way) {
	if !t.Routed || t.Closed {
		return nil
	}
	if t.Direct() {
		all = append(all, Way{[]message.BrokerID{t.Peer}, t.Ruled})
	}
	for _, w := range t.Ways {
		all = append(all, Way{message.AppendPath(w.Path, t.Peer), w.Ruled})
	}
	return all
}

// Properties are what the advisory of a proxy tells of its terms.
func (t *Terms) Properties() []message.Property {
	if !t.Routed {
		return nil
	}
	text, _ := json.Marshal(t.AllWays()) // texts: it cannot fail
	return []message.Property{{Name: waysProperty, Value: text}}
}

// WaysOf reads the advisory of a proxy, and reports whether that routes. What makes no sense counts
// as not told.
func WaysOf(advisory *message.Message) (ways []Way, routes bool) {
	if json.Unmarshal(property[[]byte](advisory, waysProperty), &ways) != nil {
		return nil, false
	}
	return slices.DeleteFunc(ways, func(w Way) bool { return len(w.Path) == 0 }), true
}
