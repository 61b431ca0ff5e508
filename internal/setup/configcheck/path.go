package configcheck

import (
	"fmt"

	"hopwire/internal/config"
	"hopwire/internal/domain/message"
	"hopwire/internal/setup/topology"
)

// Path answers whether messages of a queue that are sent to one broker reach a consumer on another.
type Path struct {
	Queue, From, To string
	Found           bool
	// Hops is the route if one was found; it is empty if From and To are the same broker.
	Hops []Hop
	// Obstacles say why there is no route.
	Obstacles []Finding
}

// Hop is one bridge of a route.
type Hop struct {
	From, To  string
	Connector *config.Network
	Reverse   bool // the reverse half of a duplex bridge
	Static    bool // forwards without demand
}

// Path finds the route of a queue between two brokers, each given by its name or its file.
func (r *Report) Path(queue, from, to string) (*Path, error) {
	d, _ := message.ParseDestination(queue, message.Queue)
	if d.Kind != message.Queue || d.Name == "" || d.IsPattern() || d.IsComposite() {
		return nil, fmt.Errorf("%q is not the name of one queue", queue)
	}
	source, err := r.node(from)
	if err != nil {
		return nil, err
	}
	target, err := r.node(to)
	if err != nil {
		return nil, err
	}
	p := &Path{Queue: d.Name, From: source.Name, To: target.Name}
	flow := r.network.For(d)
	route := flow.RoutesTo(target, topology.AsConfigured)[source]
	if route == nil {
		p.Obstacles = r.obstacles(flow, d, source, target)
		return p, nil
	}
	p.Found = true
	for _, b := range route.Bridges() {
		p.Hops = append(p.Hops, Hop{From: b.From.Name, To: b.To.Name, Connector: b.Connector,
			Reverse: b.Reverse, Static: flow.Carriage(b).Static})
	}
	return p, nil
}

func (r *Report) node(name string) (*topology.Node, error) {
	members := make([]topology.Member, len(r.network.Nodes))
	for i, n := range r.network.Nodes {
		members[i] = topology.Member{File: n.File, Broker: n.Broker}
	}
	i, err := findMember(members, name)
	if err != nil {
		return nil, err
	}
	return r.network.Nodes[i], nil
}

// obstacles lists what blocks the path that comes closest to working.
func (r *Report) obstacles(flow *topology.Flow, queue message.Destination,
	from, to *topology.Node,
) (out []Finding) {
	path := flow.Nearest(from, to)
	if path == nil {
		return r.missingBridge(from, to)
	}
	for _, b := range path {
		if block := flow.Carriage(b).Block; block != topology.Open {
			text, fix := blockText(b, block, queue.Name)
			out = append(out, Finding{Level: Risk, Pos: b.Connector.Pos, Text: text, Fix: fix,
				Consequence: fmt.Sprintf("%s does not forward the queue to %s", b.From.Name, b.To.Name)})
		}
	}
	for _, b := range flow.LimitedBy(path) {
		out = append(out, Finding{Level: Risk, Rule: LowTTL, Pos: b.Connector.Pos,
			Text: fmt.Sprintf("%s, but %s has %d hops", ttlText(b.Connector), pathText(path),
				len(path)),
			Consequence: fmt.Sprintf("%s does not forward these messages to %s", b.From.Name, b.To.Name),
			Fix:         fmt.Sprintf(`set networkTTL="%d" on every connector of that path`, len(path))})
	}
	return out
}

// missingBridge explains two brokers that no chain of bridges joins in this direction.
func (r *Report) missingBridge(from, to *topology.Node) []Finding {
	f := Finding{Level: Risk, Rule: NotLinked, Pos: from.Pos,
		Text:        fmt.Sprintf("no bridges lead from %s to %s", from.Name, to.Name),
		Consequence: "messages stay on " + from.Name,
		Fix:         "add a networkConnector to this broker"}
	for _, b := range to.Out {
		if b.To == from {
			f.Rule, f.Pos = OneWay, b.Connector.Pos
			f.Text = fmt.Sprintf("network connector %s forwards only from %s to %s", b.Connector.Name,
				to.Name, from.Name)
			f.Fix = `set duplex="true" on it`
		}
	}
	out := []Finding{f}
	for _, other := range r.Findings {
		if other.Rule == UnknownPeer {
			out = append(out, other)
		}
	}
	return out
}

func blockText(b *topology.Bridge, block topology.Block, queue string) (text, fix string) {
	connector := "network connector " + b.Connector.Name
	switch block {
	case topology.LoginRefused:
		return loginText(b), loginFix(b)
	case topology.TLSMismatch:
		text, fix = b.Dials[0].Mismatch()
		return connector + ": " + text, fix
	case topology.Excluded:
		return connector + " excludes " + queue, "take it out of excludedDestinations"
	case topology.NotStatic:
		return connector + " is a static bridge and does not list " + queue,
			"add it to staticallyIncludedDestinations"
	case topology.NotIncluded:
		return connector + " does not include " + queue, "add it to dynamicallyIncludedDestinations"
	case topology.NoAdvisories:
		return fmt.Sprintf(`broker %s has advisorySupport="false", and %s does not list %s statically`,
				b.To.Name, connector, queue),
			"turn advisories on in " + b.To.File + ", or add the queue to staticallyIncludedDestinations"
	}
	return "the destinationFilter of " + connector + " hides the consumers of " + queue,
		"widen or remove destinationFilter"
}
