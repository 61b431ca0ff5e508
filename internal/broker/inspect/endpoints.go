package inspect

import (
	"slices"
	"strings"

	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/consumer"
	"hopwire/internal/broker/dest"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// EndpointQuery selects connections, consumers, producers and durable subscriptions, at a cost that
// depends on the result and not on the size of the broker. The zero value selects all.
//
// Its texts come from the names of MBeans, in which an underscore stands for any character that
// such a name cannot contain. The result may therefore have more than the caller asked for.
type EndpointQuery struct {
	// Destination selects the consumers and durable subscriptions of a queue or topic. The other
	// fields are then ignored.
	Destination message.Destination

	// Connection, or else ClientID and the end of an Address, select connections. Each may be "".
	Connection        message.ConnectionID
	ClientID, Address string
	Part              Part
	// Session and Value are the end of the id, for OneEndpoint.
	Session, Value int64
	// Subscription is the name of the durable subscription, for OneDurable.
	Subscription string
}

// Part says what an EndpointQuery returns of the clients that it selects.
type Part uint8

// The parts.
const (
	AllEndpoints Part = iota // with the offline durable subscriptions only if no client is named
	NoEndpoints
	OneEndpoint // a consumer or a producer
	OneDurable  // and its consumer
)

// Endpoints is the result of an EndpointQuery. A connection may occur several times in Clients,
// each time with other consumers.
type Endpoints struct {
	Clients  []Client
	Durables []DurableCounts
}

// DurableCounts is a durable subscription with its counters.
type DurableCounts struct {
	Key                            network.DurableKey
	Destination                    message.Destination
	Selector                       string
	NoLocal, InUse, ForPeer        bool
	Size, InFlight                 int64
	Enqueued, Dispatched, Dequeued int64
}

// Endpoints answers a query.
func (in *Inspector) Endpoints(q EndpointQuery) (out Endpoints) {
	addConsumer := func(k *consumer.Consumer) {
		x := in.client(k.Conn())
		x.Consumers = []ClientConsumer{{*k.Info(), k.Prefetch(), k.Stats()}}
		out.Clients = append(out.Clients, x)
	}
	addDurable := func(s *dest.Durable) {
		out.addDurable(s)
		if k, isOnline := s.Consumer.(*consumer.Consumer); isOnline {
			addConsumer(k)
		}
	}
	switch d := in.Dests.Find(q.Destination); {
	case q == EndpointQuery{}:
		out.Clients = in.Clients()
		for _, s := range in.Dests.Durables() {
			out.addDurable(s)
		}
	case d != nil:
		for _, c := range d.Consumers {
			if k := c.(*consumer.Consumer); k.Durable() == nil {
				addConsumer(k)
			}
		}
		for _, k := range in.Consumers.BrowsersOf(d) {
			addConsumer(k)
		}
		for _, b := range d.Bindings {
			addDurable(b.Sub)
		}
	case !q.Destination.IsZero():
	case q.Connection != "":
		if c := in.Conns.ByID(q.Connection); c != nil {
			in.addConnection(&out, c, q)
		}
	case q.Part == OneDurable:
		for _, s := range in.durablesLike(q.ClientID, q.Subscription) {
			addDurable(s)
		}
	default:
		for _, c := range in.connectionsLike(q.ClientID, q.Address) {
			in.addConnection(&out, c, q)
		}
	}
	return out
}

// addConnection adds a connection with those of its endpoints that the query asks for.
func (in *Inspector) addConnection(out *Endpoints, c *conn.Conn, q EndpointQuery) {
	x := in.client(c)
	var consumers []*consumer.Consumer
	switch q.Part {
	case AllEndpoints:
		consumers = in.Consumers.Of(c)
		for _, p := range in.Ingress.Producers(c) {
			x.Producers = append(x.Producers, ClientProducer{*p.Info, p.Sent})
		}
	case OneEndpoint:
		id := message.ConsumerID{Connection: c.ID, Session: q.Session, Value: q.Value}
		if k := in.Consumers.Find(c, id); k != nil {
			consumers = append(consumers, k)
		}
		producerID := message.ProducerID{Connection: c.ID, Session: q.Session, Value: q.Value}
		if p := in.Ingress.FindProducer(c, producerID); p != nil {
			x.Producers = append(x.Producers, ClientProducer{*p.Info, p.Sent})
		}
	case NoEndpoints, OneDurable:
	}
	for _, k := range consumers {
		if isListed(k.Info()) {
			x.Consumers = append(x.Consumers, ClientConsumer{*k.Info(), k.Prefetch(), k.Stats()})
		}
		if k.Durable() != nil {
			out.addDurable(k.Durable())
		}
	}
	out.Clients = append(out.Clients, x)
}

func (e *Endpoints) addDurable(s *dest.Durable) {
	d := s.Dest
	e.Durables = append(e.Durables, DurableCounts{Key: s.Key, Destination: d.Name,
		Selector: d.Record.Selector, NoLocal: d.Record.NoLocal, InUse: s.InUse(),
		ForPeer: s.Metadata.PeerName != "", Size: d.Queue.Len(), InFlight: int64(d.Queue.HeldCount()),
		Enqueued: d.Counts.Enqueued, Dispatched: d.Counts.Dispatched, Dequeued: d.Counts.Dequeued})
}

// connectionsLike searches only if the client id is none of its likely spellings.
func (in *Inspector) connectionsLike(clientID, address string) (list []*conn.Conn) {
	for _, id := range likelySpellings(clientID) {
		if c := in.Conns.ByClientID(id); c != nil {
			list = append(list, c)
		}
	}
	if len(list) > 0 {
		return list
	}
	for _, c := range in.Conns.All() {
		from := c.Remote.Address
		if isLike(c.ClientID, clientID) && isLike(from[max(0, len(from)-len(address)):], address) {
			list = append(list, c)
		}
	}
	return list
}

// durablesLike searches only if the key is none of its likely spellings.
func (in *Inspector) durablesLike(clientID, name string) (list []*dest.Durable) {
	for _, id := range likelySpellings(clientID) {
		for _, spelling := range likelySpellings(name) {
			if s := in.Dests.FindDurable(id, spelling); s != nil {
				list = append(list, s)
			}
		}
	}
	if len(list) > 0 {
		return list
	}
	for _, s := range in.Dests.Durables() {
		if isLike(s.Key.ClientID, clientID) && isLike(s.Key.Name, name) {
			list = append(list, s)
		}
	}
	return list
}

// likelySpellings returns a text as it is, and with colons, which generated ids contain.
func likelySpellings(text string) []string {
	return slices.Compact([]string{text, strings.ReplaceAll(text, "_", ":")})
}

// isLike reports whether a text equals a pattern in which an underscore stands for any byte. The
// empty pattern matches every text.
func isLike(text, pattern string) bool {
	if len(text) != len(pattern) {
		return pattern == ""
	}
	for i := len(text) - 1; i >= 0; i-- { // ids differ at their ends
		if text[i] != pattern[i] && pattern[i] != '_' {
			return false
		}
	}
	return true
}
