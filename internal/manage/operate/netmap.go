package operate

import (
	"hopwire/internal/broker/inspect"
	"hopwire/internal/manage"
)

// Map is a network of brokers, as far as some of its brokers know it.
type Map struct {
	Brokers manage.List[MapBroker] `json:"brokers"`
	Bridges manage.List[MapBridge] `json:"bridges"`
	// Unanswered has the Hopwire brokers whose own report is missing.
	Unanswered manage.List[Unanswered] `json:"unanswered"`
	// Silent has those of Unanswered that were asked, and have not refused.
	Silent []Unanswered `json:"-"`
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
	// Attention is the severity of its worst finding above a notice, or "". A finding about the
	// absence of a broker counts for that broker, which is then Absent.
	Attention string `json:"attention,omitempty"`
	Absent    bool   `json:"absent,omitempty"`
	// Report is nil unless Asked is set.
	Report *MapReport `json:"report,omitempty"`
}

// MapReport is a broker's own summary of its state.
type MapReport struct {
	Version     string               `json:"version"`
	Connections int                  `json:"connections"`
	Counts      Counts               `json:"counts"`
	Totals      manage.Totals        `json:"totals"`
	Problems    manage.List[Problem] `json:"problems"`
	// Busiest has its few largest queues, and then those with the most traffic.
	Busiest manage.List[MapQueue] `json:"busiest"`
	// Attention has at most MaxSharedFindings findings. It is set in each report of a Map.
	Attention *Attention `json:"attention,omitempty"`
	// Paused names the queues that an operator has paused.
	Paused *PausedQueues `json:"paused,omitempty"`
	// Console is "" if the broker has no HTTP port, or withholds it.
	Console ConsoleURL `json:"console,omitempty"`
	// Deployment is that of the broker's Status.
	Deployment *manage.Deployment `json:"deployment,omitempty"`
	// Machines is that of its Overview. It is empty if the broker withholds it, as it does Console.
	Machines []Machine `json:"machines,omitempty"`
	// Topics has some of the topics that its clients use.
	Topics []inspect.TopicUse `json:"topics,omitempty"`
	// VirtualTopics has the names and patterns of some of its virtual topics and composite topics.
	VirtualTopics []string `json:"virtualTopics,omitempty"`
	// Volatile means that the broker has no store.
	Volatile bool `json:"volatile,omitempty"`
}

// MapQueue is a queue of a broker on a map.
type MapQueue struct {
	Name      string              `json:"name"`
	Size      int64               `json:"size"`
	Consumers int                 `json:"consumers"`
	Waits     manage.List[string] `json:"waits"`               // reason codes
	Attention string              `json:"attention,omitempty"` // as for a Destination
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
