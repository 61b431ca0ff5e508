package topology

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"hopwire/internal/broker/access"
	"hopwire/internal/config"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
	"hopwire/internal/setup/settings"
)

// Block is the reason why a bridge does not carry a queue, whatever the TTLs are.
type Block int

// The reasons.
const (
	Open         Block = iota // the bridge carries the queue
	LoginRefused              // the peer does not accept the connector's user
	Excluded                  // excludedDestinations has the queue
	NotStatic                 // a staticBridge does not list the queue
	NotIncluded               // neither list of includes has the queue
	NoAdvisories              // the receiving broker has advisorySupport="false"
	FilteredOut               // destinationFilter hides the queue's consumers
	TLSMismatch               // no address of the bridge agrees with the peer's listener about TLS
)

// Carriage says how a bridge treats one queue.
type Carriage struct {
	// Static is set if the bridge forwards without demand, Dynamic if it forwards on demand.
	Static, Dynamic bool
	// Block is Open if one of the two is set.
	Block Block
}

// Carries applies the connector's login and lists to a queue.
func (b *Bridge) Carries(queue message.Destination) Carriage {
	c := b.Connector
	switch {
	case len(b.Dials) > 0 && !slices.ContainsFunc(b.Dials, Dial.fits):
		return Carriage{Block: TLSMismatch}
	case b.LoginRefused:
		return Carriage{Block: LoginRefused}
	case config.Patterns(c.Excluded).Matches(queue):
		return Carriage{Block: Excluded}
	}
	static, block := config.Patterns(c.Static).Matches(queue), Open
	switch {
	case c.StaticBridge:
		block = NotStatic
	case len(c.Dynamic) > 0 && !config.Patterns(c.Dynamic).Matches(queue):
		block = NotIncluded
	case !b.To.AdvisorySupport:
		block = NoAdvisories
	case !filterShows(c.DestinationFilter, queue):
		block = FilteredOut
	}
	if static {
		return Carriage{Static: true, Dynamic: block == Open}
	}
	return Carriage{Dynamic: block == Open, Block: block}
}

func refusesLogin(peer *config.Broker, c *config.Network) bool {
	if peer.Auth == nil {
		return false
	}
	users, err := settings.Authenticator(peer.Auth)
	if err != nil {
		return false // reported as an error of the peer's file
	}
	user, password := c.UserName, c.Password
	if c.RemoteUserName != "" {
		user, password = c.RemoteUserName, c.RemotePassword
	}
	_, err = users.Authenticate(access.Login{UserName: user, Password: password})
	return err != nil || c.Token != nil
}

// filterShows reports whether a destinationFilter subscribes to the consumer advisories of a queue.
func filterShows(filter string, queue message.Destination) bool {
	if filter == "" {
		return true
	}
	if !strings.HasPrefix(filter, network.ConsumerAdvisory) {
		filter = network.ConsumerAdvisory + filter
	}
	topics := policy.List(message.Destination{Kind: message.Topic, Name: filter}.Split())
	kind := "Queue."
	if queue.IsTopic() {
		kind = "Topic."
	}
	return topics.Matches(message.Destination{Kind: message.Topic,
		Name: network.ConsumerAdvisory + kind + queue.Name})
}

// TTLRule says how the TTLs of connectors are read.
type TTLRule int

// The rules.
const (
	AsConfigured TTLRule = iota // connectors without a TTL route, unless --one-hop was given
	OneHop                      // connectors without a TTL reach one hop, as in ActiveMQ
	Unlimited                   // TTLs are ignored
	// OnlyConsumerTTL is AsConfigured without the messageTTLs. It says how far a consumer is known.
	OnlyConsumerTTL
)

// Flow is a network as the messages of one queue see it.
type Flow struct {
	key      []byte
	carriage map[*Bridge]Carriage
	in       map[*Node][]*Bridge // the bridges that carry the queue, by receiver
}

// For applies the lists of all connectors to a queue.
func (n *Network) For(queue message.Destination) *Flow {
	f := &Flow{carriage: map[*Bridge]Carriage{}, in: map[*Node][]*Bridge{}}
	for _, b := range n.Bridges {
		c := b.Carries(queue)
		f.key = strconv.AppendBool(strconv.AppendBool(f.key, c.Static), c.Dynamic)
		f.carriage[b] = c
		if c.Block == Open {
			f.in[b.To] = append(f.in[b.To], b)
		}
	}
	return f
}

// Key is equal for queues that have the same routes.
func (f *Flow) Key() string { return string(f.key) }

// NeedsReplay reports whether a neighbour forwards the queue to a broker, and a consumer on that
// neighbour would draw it back.
func (f *Flow) NeedsReplay(n *Node) bool {
	senders := map[*Node]bool{}
	for _, b := range f.in[n] {
		senders[b.From] = true
	}
	return slices.ContainsFunc(n.Out,
		func(b *Bridge) bool { return senders[b.To] && f.carriage[b].Dynamic })
}

// Carriage returns how a bridge treats the queue.
func (f *Flow) Carriage(b *Bridge) Carriage { return f.carriage[b] }

// Route is a path from a broker to the consumer. The search extends routes backward from the
// consumer, which is the direction in which demand travels.
type Route struct {
	first *Bridge // nil at the consumer's own broker
	rest  *Route

	demandHops int  // how far the subscription at the start of the route has travelled
	routed     bool // that subscription came over routing connectors only
	spareHops  int  // how many bridges a message may have crossed before it enters the route
}

// Bridges returns the bridges in the order in which a message crosses them.
func (r *Route) Bridges() []*Bridge {
	var out []*Bridge
	for ; r.first != nil; r = r.rest {
		out = append(out, r.first)
	}
	return out
}

func (r *Route) visits(n *Node) bool {
	for ; r.first != nil; r = r.rest {
		if r.first.To == n {
			return true
		}
	}
	return false
}

// atLeast reports whether every extension of o also works for r.
func (r *Route) atLeast(o *Route) bool {
	return r.demandHops <= o.demandHops && r.spareHops >= o.spareHops && (r.routed || !o.routed)
}

// maxRoutedHops is the longest route that brokers accept.
const maxRoutedHops = 64

// RoutesTo returns, for each broker whose messages reach a consumer at target, a shortest route.
func (f *Flow) RoutesTo(target *Node, rule TTLRule) map[*Node]*Route {
	start := &Route{routed: true, spareHops: math.MaxInt}
	shortest := map[*Node]*Route{target: start}
	kept := map[*Node][]*Route{target: {start}}
	for pending := []*Route{start}; len(pending) > 0; pending = pending[1:] {
		rest, at := pending[0], target
		if rest.first != nil {
			at = rest.first.From
		}
		for _, b := range f.in[at] {
			for _, r := range f.extend(b, rest, rule) {
				if slices.ContainsFunc(kept[b.From], func(k *Route) bool { return k.atLeast(r) }) ||
					r.visits(b.From) {
					continue
				}
				kept[b.From], pending = append(kept[b.From], r), append(pending, r)
				if shortest[b.From] == nil {
					shortest[b.From] = r
				}
			}
		}
	}
	return shortest
}

// extend puts a bridge in front of a route. It returns a route for each subscription of the bridge
// that the TTLs allow: one on demand and one from the static list.
func (f *Flow) extend(b *Bridge, rest *Route, rule TTLRule) []*Route {
	r := Route{first: b, rest: rest, spareHops: oneHopLess(rest.spareHops)}
	if rule == Unlimited {
		return []*Route{&r}
	}
	c, carriage := b.Connector, f.carriage[b]
	var out []*Route
	add := func(r Route, demandHops int, routed bool) {
		r.demandHops, r.routed = demandHops, routed
		if !routed && c.MessageTTL >= 0 && rule != OnlyConsumerTTL {
			r.spareHops = min(r.spareHops, c.MessageTTL-1)
		}
		if r.spareHops >= 0 {
			out = append(out, &r)
		}
	}
	hops := rest.demandHops + 1
	routed := rule != OneHop && c.Routed && rest.routed && hops <= maxRoutedHops
	if carriage.Dynamic && (routed || c.ConsumerTTL < 0 || hops <= c.ConsumerTTL) {
		add(r, hops, routed)
	}
	if carriage.Static {
		add(r, 1, false)
	}
	return out
}

// oneHopLess subtracts a hop, unless there is no limit.
func oneHopLess(hops int) int {
	if hops == math.MaxInt {
		return hops
	}
	return hops - 1
}

// LimitedBy returns the bridges of a path whose TTLs are below its length, in a message's order.
// It is meant for a path that RoutesTo finds only with the rule Unlimited.
func (f *Flow) LimitedBy(path []*Bridge) []*Bridge {
	var out []*Bridge
	demandHops, routed := 0, true
	for i, b := range slices.Backward(path) {
		c, carriage := b.Connector, f.carriage[b]
		demandHops++
		onDemand := !c.StaticBridge && (carriage.Dynamic || !carriage.Static)
		if routed = routed && c.Routed && onDemand; routed {
			continue
		}
		if carriage.Static {
			demandHops = 1
		}
		if !carriage.Static && c.ConsumerTTL >= 0 && demandHops > c.ConsumerTTL ||
			c.MessageTTL >= 0 && i >= c.MessageTTL {
			out = append(out, b)
		}
	}
	slices.Reverse(out)
	return out
}

// Nearest returns the path between two brokers on which the fewest bridges block the queue, or nil
// if no bridges lead from one to the other.
func (f *Flow) Nearest(from, to *Node) []*Bridge {
	via := map[*Node]*Bridge{from: nil}
	// Each round follows the open bridges as far as they go, and then crosses one blocked bridge.
	for round := []*Node{from}; len(round) > 0; {
		var blocked []*Bridge
		for ; len(round) > 0; round = round[1:] {
			for _, b := range round[0].Out {
				if _, seen := via[b.To]; !seen && f.carriage[b].Block == Open {
					via[b.To], round = b, append(round, b.To)
				} else if !seen {
					blocked = append(blocked, b)
				}
			}
		}
		for _, b := range blocked {
			if _, seen := via[b.To]; !seen {
				via[b.To], round = b, append(round, b.To)
			}
		}
	}
	var path []*Bridge
	for b := via[to]; b != nil; b = via[b.From] {
		path = append(path, b)
	}
	slices.Reverse(path)
	return path
}
