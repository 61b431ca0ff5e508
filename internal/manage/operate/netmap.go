package operate

import (
	"cmp"
	"maps"
	"slices"

	"hopwire/internal/bridge"
	"hopwire/internal/manage"
)

// Map is a network of brokers, as far as some of its brokers know it.
type Map struct {
	Brokers manage.List[MapBroker] `json:"brokers"`
	Bridges manage.List[MapBridge] `json:"bridges"`
	// Unanswered has the Hopwire brokers whose own report is missing.
	Unanswered manage.List[Unanswered] `json:"unanswered"`
}

// MapBroker is a broker, or the address of one that has never been reached.
type MapBroker struct {
	Name string `json:"name"`
	// Kind is "hopwire", "activemq" or "unknown".
	Kind string `json:"kind"`
	// Asked is set if the map has the broker's own report, and so all its bridges.
	Asked bool `json:"asked"`
	// Local is set for the broker that has made the map.
	Local bool `json:"local,omitempty"`
	// Report is nil unless Asked is set.
	Report *MapReport `json:"report,omitempty"`
}

// MapReport is what a broker says about itself on a map.
type MapReport struct {
	Version     string               `json:"version"`
	Connections int                  `json:"connections"`
	Counts      Counts               `json:"counts"`
	Totals      manage.Totals        `json:"totals"`
	Problems    manage.List[Problem] `json:"problems"`
	// Busiest has its few largest queues, and then those with the most traffic.
	Busiest manage.List[MapQueue] `json:"busiest"`
}

// MapQueue is a queue of a broker on a map.
type MapQueue struct {
	Name      string              `json:"name"`
	Size      int64               `json:"size"`
	Consumers int                 `json:"consumers"`
	Waits     manage.List[string] `json:"waits"` // reason codes
}

// MapBridge is a bridge. From has the network connector, and forwards to To.
type MapBridge struct {
	From      string `json:"from"`
	To        string `json:"to"`
	Connector string `json:"connector,omitempty"` // "" if only To has reported the bridge
	Duplex    bool   `json:"duplex"`
	State     string `json:"state"`
	Error     string `json:"error,omitempty"`
	Forwarded int64  `json:"forwarded"` // messages from From to To
	Returned  int64  `json:"returned"`  // messages from To to From, if Duplex
	Out       Flow   `json:"out"`       // from From to To
	Back      Flow   `json:"back"`      // from To to From, if Duplex
}

// NewMap joins the reports of brokers. A bridge that both its ends report is taken from the end
// that has the connector.
func NewMap(reports []*manage.Status) Map {
	var m Map
	brokers := map[string]MapBroker{}
	for _, s := range reports {
		brokers[s.Broker] = MapBroker{Name: s.Broker, Kind: "hopwire", Asked: true}
	}
	add := func(x MapBridge, peer, kind string) {
		if b, seen := brokers[peer]; !seen || b.Kind == "unknown" {
			brokers[peer] = MapBroker{Name: peer, Kind: kind}
		}
		m.Bridges = append(m.Bridges, x)
	}
	for _, s := range reports {
		for i := range s.Bridges {
			switch b := &s.Bridges[i]; {
			case b.State == manage.Discovering:
			case !b.Accepted:
				to := cmp.Or(b.Peer, b.URI)
				add(MapBridge{From: s.Broker, To: to, Connector: b.Name, Duplex: b.Duplex, State: b.State,
					Error: b.Error, Forwarded: b.Forwarded, Returned: b.Received}, to,
					kindOf(b.Peer, b.Hopwire))
			case !brokers[b.Peer].Asked:
				add(MapBridge{From: b.Peer, To: s.Broker, Connector: b.Name, Duplex: true, State: b.State,
					Error: b.Error, Forwarded: b.Received, Returned: b.Forwarded}, b.Peer,
					kindOf(b.Peer, b.Hopwire))
			}
		}
		for _, x := range s.Incoming {
			state := bridge.Running
			if x.Away {
				state = bridge.Gone
			}
			if !brokers[x.Peer].Asked {
				add(MapBridge{From: x.Peer, To: s.Broker, State: state.String(), Forwarded: x.Received},
					x.Peer, kindOf(x.Peer, x.Hopwire))
			}
		}
	}
	m.Brokers = slices.SortedFunc(maps.Values(brokers), func(x, y MapBroker) int {
		return cmp.Compare(x.Name, y.Name)
	})
	slices.SortStableFunc(m.Bridges, func(x, y MapBridge) int {
		return cmp.Or(cmp.Compare(x.From, y.From), cmp.Compare(x.To, y.To))
	})
	return m
}

func kindOf(name string, hopwire bool) string {
	switch {
	case name == "":
		return "unknown"
	case hopwire:
		return "hopwire"
	}
	return "activemq"
}
