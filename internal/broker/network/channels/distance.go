package channels

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"maps"
	"math"
	"slices"
	"strconv"

	"hopwire/internal/broker/core"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// A messageTTL limits how far a message gets from its origin. A message that has taken a detour, or
// has followed a consumer that then left, has made more hops than that distance. To tell the two
// apart, the brokers tell each other of their connectors that do not route.
//
// The result describes the configuration, not the state of the links. So a connector stays known
// when its link closes, until its broker starts again. A missing connector can only make a distance
// longer, and a bridge then counts the message's own hops.
//
// Only a broker with several peers asks, and only once it has a link with a messageTTL above 1, or
// has been asked itself. Networks that route, or that are limited to one hop, send nothing.

// The kinds of command.
const (
	askConnectorsCommand = "connectors?"
	connectorCommand     = "connector"
)

const (
	// maxConnectorBytes limits the memory that a faulty peer can take. It suffices for the encodings
	// of some 100,000 connectors.
	maxConnectorBytes = 32 << 20
	// maxCachedSearches limits the results that are kept, because there may be one per destination.
	maxCachedSearches = 1024
)

// connector is one direction of a link, as the broker that forwards over it reports it.
type connector struct {
	From message.BrokerID `json:"from"`
	To   message.BrokerID `json:"to"`
	// Dialled tells a connector of From from the return direction of a duplex connector of To.
	Dialled bool `json:"dialled,omitempty"`
	// Version orders the configurations of From. A higher one replaces all its earlier connectors.
	Version int64             `json:"version"`
	Terms   network.LinkTerms `json:"terms"`
}

func (c *connector) encode() string {
	body, _ := json.Marshal(c) // It cannot fail for these types.
	return string(body)
}

func (c *connector) hash() uint64 {
	sum := sha256.Sum256([]byte(c.encode()))
	return binary.BigEndian.Uint64(sum[:])
}

// search identifies the messages that have the same distances.
type search struct {
	from message.BrokerID
	hops int                 // that they have made before from
	dest message.Destination // zero while no connector has lists
}

// Distances knows the connectors of the network that do not route.
type Distances struct {
	// Changed is notified soon after the result of Hops or Link.LeadsToSpoke may have changed.
	Changed core.Listeners[struct{}]
	// Answered is notified of a queue for which Link.Reaches should be called again.
	Answered core.Listeners[message.Destination]
	// HasMessages reports whether a queue of this broker has messages. Set it before a link opens.
	HasMessages func(queue message.Destination) bool

	t        *Table
	version  int64
	byBroker map[message.BrokerID][]*connector // by From; never empty
	bytes    int                               // of the encodings of all connectors
	sum      uint64                            // of the hashes of all connectors
	hasLists bool                              // some connector has had lists
	// isOfUse means that this broker has had a link with a messageTTL above 1, or has been asked.
	isOfUse bool
	asks    bool
	readers map[*Link]bool // their peers have asked
	cache   map[search]map[message.BrokerID]int

	// sources are the links on which messages arrive, or have arrived; see reach.go.
	sources []*Link
	removals
	queries     map[string]*queueQueries // by the name of the queue; see reach_standing.go
	isSweepDue  bool
	isReviewDue bool
	hasChanged  bool // the next review notifies Changed
}

func newDistances(t *Table) *Distances {
	d := &Distances{t: t, byBroker: map[message.BrokerID][]*connector{}, readers: map[*Link]bool{},
		cache: map[search]map[message.BrokerID]int{}, queries: map[string]*queueQueries{}}
	t.Handle(askConnectorsCommand, d.onAsk)
	t.Handle(connectorCommand, d.onConnector)
	t.Opened.Add(d.onOpened)
	t.Closed.Add(func(l *Link) { delete(d.readers, l) })
	d.handleReach()
	return d
}

func sharesConnectors(l *Link) bool {
	return l.Trusted && !l.Terms.Routed
}

func (d *Distances) onOpened(l *Link) {
	if d.asks && sharesConnectors(l) {
		l.Send(askConnectorsCommand, d.sumText())
	}
	c := connector{From: d.t.rt.ID, To: l.Peer, Dialled: l.Dialled, Terms: l.Terms}
	// A connector that has lost its TTL is reported once more. It then counts as one hop.
	if l.Forwards && (!l.Terms.Routed || slices.ContainsFunc(d.byBroker[c.From], c.isSameLink)) {
		d.addOwn(&c)
	}
	d.isOfUse = d.isOfUse || l.Terms.MessageTTL > 1
	d.askIfNeeded()
}

func (d *Distances) askIfNeeded() {
	if d.asks || !d.isOfUse || !d.t.RelaysRoutes() {
		return
	}
	d.asks = true
	for _, l := range d.t.all {
		if sharesConnectors(l) {
			l.Send(askConnectorsCommand, d.sumText())
		}
	}
}

func (d *Distances) sumText() string { return strconv.FormatUint(d.sum, 16) }

// onAsk sends a peer all connectors, unless it has the same. It then gets each new one.
func (d *Distances) onAsk(l *Link, peersSum string) (valid bool) {
	if !sharesConnectors(l) || d.readers[l] {
		return true
	}
	d.readers[l] = true
	if peersSum != d.sumText() {
		d.sendAll(l)
	}
	d.isOfUse = true
	d.askIfNeeded()
	return true
}

func (d *Distances) sendAll(l *Link) {
	for _, from := range slices.Sorted(maps.Keys(d.byBroker)) {
		for _, c := range d.byBroker[from] {
			if mayLearnOf(l, c) {
				l.Send(connectorCommand, c.encode())
			}
		}
	}
}

// mayLearnOf reports whether a connector names only destinations that a link's lists do not keep
// from its peer.
func mayLearnOf(l *Link, c *connector) bool {
	if l.Carries == nil {
		return true
	}
	own := slices.Concat(l.Terms.Dynamic, l.Terms.Static, l.Terms.Excluded)
	isHidden := func(d message.Destination) bool { return !l.Carries(d) && !slices.Contains(own, d) }
	return !slices.ContainsFunc(slices.Concat(c.Terms.Dynamic, c.Terms.Static, c.Terms.Excluded),
		isHidden)
}

func (d *Distances) onConnector(l *Link, body string) (valid bool) {
	c := &connector{}
	if json.Unmarshal([]byte(body), c) != nil || c.From == "" || c.To == "" {
		return false
	}
	switch {
	case !sharesConnectors(l):
	case c.From != d.t.rt.ID:
		d.add(c, l)
	case c.Version > d.version && c.Version < math.MaxInt64: // An earlier run's clock was ahead.
		d.renew(c.Version+1, d.byBroker[c.From])
	}
	return true
}

// addOwn records a connector of this broker. If its terms have changed, it needs a new version.
func (d *Distances) addOwn(c *connector) {
	own := d.byBroker[c.From]
	if len(own) == 0 {
		d.version = max(d.version, d.t.rt.Wall())
	}
	c.Version = d.version
	if i := slices.IndexFunc(own, c.isSameLink); i >= 0 && own[i].encode() != c.encode() {
		d.renew(d.version+1, slices.Concat(own[:i], own[i+1:], []*connector{c}))
	} else {
		d.add(c, nil)
	}
}

func (c *connector) isSameLink(other *connector) bool {
	return c.To == other.To && c.Dialled == other.Dialled && c.Terms.Connector == other.Terms.Connector
}

// renew reports this broker's connectors under a higher version.
func (d *Distances) renew(version int64, own []*connector) {
	d.version = version
	for _, c := range own {
		renewed := *c
		renewed.Version = version
		d.add(&renewed, nil)
	}
}

// add records a connector and passes it on, if it is new. source is nil for this broker's own.
func (d *Distances) add(c *connector, source *Link) {
	known := d.byBroker[c.From]
	switch {
	case len(known) > 0 && c.Version > known[0].Version:
		for _, old := range known {
			d.bytes -= len(old.encode())
			d.sum -= old.hash()
		}
		known = nil
	case len(known) > 0 && c.Version < known[0].Version,
		slices.ContainsFunc(known, c.isSameLink), d.bytes >= maxConnectorBytes:
		return
	}
	d.byBroker[c.From] = append(known, c)
	d.bytes += len(c.encode())
	d.sum += c.hash()
	d.hasLists = d.hasLists || c.Terms.HasLists()
	clear(d.cache)
	if len(d.readers) > 0 {
		body := c.encode()
		for _, l := range d.t.all {
			if d.readers[l] && l != source && mayLearnOf(l, c) {
				l.Send(connectorCommand, body)
			}
		}
	}
	if d.asks {
		d.hasChanged = true
		d.Review()
	}
}

// Hops returns the fewest hops in which the messageTTLs and lists of the known connectors let a
// message with the given broker path reach a broker. ok is false if they do not.
func (d *Distances) Hops(path []message.BrokerID, dest message.Destination,
	to message.BrokerID) (hops int, ok bool) {
	if !d.asks {
		return 0, false
	}
	// The message may have begun on ActiveMQ, whose connectors are unknown.
	first := slices.IndexFunc(path, func(id message.BrokerID) bool { return len(d.byBroker[id]) > 0 })
	if first < 0 {
		return 0, false
	}
	s := search{from: path[first], hops: first}
	if d.hasLists {
		s.dest = dest
	}
	if d.cache[s] == nil {
		if len(d.cache) >= maxCachedSearches {
			clear(d.cache)
		}
		d.cache[s] = d.explore(s)
	}
	hops, ok = d.cache[s][to]
	return hops, ok
}

// explore is a breadth-first search. Fewer hops pass every messageTTL that more hops pass, so the
// first visit of a broker is the best.
func (d *Distances) explore(s search) map[message.BrokerID]int {
	hops := map[message.BrokerID]int{s.from: s.hops}
	for todo := []message.BrokerID{s.from}; len(todo) > 0; todo = todo[1:] {
		made := hops[todo[0]]
		for _, c := range d.byBroker[todo[0]] {
			_, isKnown := hops[c.To]
			if !isKnown && made <= int(network.MaxHopsOf(c.Terms.MessageTTL)) && c.Terms.Permits(s.dest) {
				hops[c.To] = made + 1
				todo = append(todo, c.To)
			}
		}
	}
	return hops
}
