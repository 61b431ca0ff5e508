package generate

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"hopwire/internal/config"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/sim"
	"hopwire/internal/sim/check"
	"hopwire/internal/sim/script"
)

// Topology is a network described by configuration files.
type Topology struct {
	// World holds the freshly started brokers.
	World *sim.World
	// Queues are the queues that the applications use.
	Queues []string
	// Topics are the topics that the applications use.
	Topics []string
	// WithoutDurables says why the runs have no durable subscribers of Topics, or is "".
	WithoutDurables string
	// Strands accepts messages that the configuration lets reach a dead end.
	Strands bool

	brokers Script
}

// NewTopology reads the files of a network with o.Load. hosts maps a host or host:port to a broker
// name, for addresses that the files leave ambiguous.
func NewTopology(files []string, hosts map[string]string, o script.Options) (*Topology, error) {
	t, fileOf := &Topology{}, map[string]string{}
	var brokers []*config.Broker
	for _, file := range files {
		c, err := o.Load(file)
		if err != nil {
			return nil, err
		}
		b := c.Broker()
		i := slices.IndexFunc(brokers, func(other *config.Broker) bool { return other.Name == b.Name })
		switch {
		case i < 0:
		case b.Persistence.Replication.SameGroup(brokers[i].Persistence.Replication):
			return nil, fmt.Errorf("%s and %s are members of one group, which is simulated as one broker;"+
				" give only one of its files", fileOf[b.Name], file)
		default:
			return nil, fmt.Errorf("%s and %s both have a broker named %s; give each its own brokerName",
				fileOf[b.Name], file, b.Name)
		}
		fileOf[b.Name], brokers = file, append(brokers, b)
		own := slices.DeleteFunc(slices.Sorted(maps.Keys(hosts)),
			func(host string) bool { return hosts[host] != b.Name })
		t.brokers = append(t.brokers, fmt.Sprintf("broker %s file=(%s)%s", b.Name, file,
			when(len(own) > 0, "hosts=(%s)", strings.Join(own, ","))))
	}
	for host, name := range hosts {
		if fileOf[name] == "" {
			return nil, fmt.Errorf("host %s: no file has a broker named %s", host, name)
		}
	}
	s := script.New(o)
	if _, err := s.Play("world trusted\n" + t.brokers.String()); err != nil {
		return nil, err
	}
	t.World = s.World()
	t.Queues = namesOf(message.Queue, brokers)
	t.Topics = namesOf(message.Topic, brokers)
	t.WithoutDurables = whyNoDurables(brokers)
	return t, nil
}

// whyNoDurables names a setting with which a durable subscriber is meant to miss messages.
func whyNoDurables(brokers []*config.Broker) string {
	isStatic := func(n *config.Network) bool { return n.StaticBridge }
	for _, b := range brokers {
		var why string
		switch {
		case b.Persistence.Memory:
			why = "has no store"
		case b.RejectDurableConsumers:
			why = "rejects them"
		case b.OfflineDurableTimeout > 0:
			why = "has an offlineDurableSubscriberTimeout"
		case slices.ContainsFunc(b.Networks, func(n *config.Network) bool { return n.DynamicOnly }):
			why = "has a connector with dynamicOnly"
		case !b.AdvisorySupport, slices.ContainsFunc(b.Networks, isStatic):
			why = "has a static bridge or no advisories, so a link does not learn of them"
		default:
			continue
		}
		return "broker " + b.Name + " " + why
	}
	return ""
}

// namesOf returns one queue or topic for each name and pattern in the connectors and policies, plus
// one called "any". It leaves out advisory topics, and the virtual destinations, whose rules decide
// where a message goes.
func namesOf(kind message.Kind, brokers []*config.Broker) (names []string) {
	named := []message.Destination{{Kind: kind, Name: ">"}}
	var virtual policy.List
	for _, b := range brokers {
		for _, n := range b.Networks {
			named = append(named, config.Patterns(slices.Concat(n.Dynamic, n.Static, n.Excluded))...)
		}
		for _, e := range b.Policy.Entries {
			named = append(named, e.Destination)
		}
		for _, c := range b.Virtual.Composites {
			virtual = append(virtual, c.Name)
		}
		for _, v := range b.Virtual.Topics {
			virtual = append(virtual, message.Destination{Kind: message.Topic, Name: v.Name})
		}
	}
	concrete := strings.NewReplacer("*", "any", ">", "any")
	for _, d := range named {
		for name := range strings.SplitSeq(concrete.Replace(d.Name), ",") {
			d.Name = strings.TrimSpace(name)
			if d.Kind == kind && Usable(d.Name) && !d.IsAdvisory() && !virtual.Matches(d) {
				names = append(names, d.Name)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Usable reports whether a name denotes a single queue and is a valid word in a script.
func Usable(queue string) bool { return queue != "" && !strings.ContainsAny(queue, " \t\n=#*>,:?") }

// addTo begins a script with this network.
func (t *Topology) addTo(to *generator) {
	to.lines = append(to.lines, t.brokers...)
	for _, n := range t.World.Nodes() {
		to.brokers = append(to.brokers, n.Name())
	}
	for _, l := range t.World.Links() {
		if l.To != nil && l.To != l.From {
			to.pairs = append(to.pairs, [2]string{l.From.Name(), l.To.Name()})
		}
	}
	for range to.Queues {
		to.queues = append(to.queues, "queue://"+pick(to.dice, t.Queues...))
	}
	to.targets, to.ending = to.queues, when(!t.Strands, "all")
}

// topic returns the topic for the applications that use name in a generated network.
func (g *generator) topic(name string) string {
	if g.Given != nil {
		name = pick(g.dice, g.Given.Topics...)
	}
	return "topic://" + name
}

// Gaps lists the brokers from which a destination's messages do not all reach its only consumer,
// even without faults, as in "from a, b to c".
func (t *Topology) Gaps(d message.Destination) (gaps []string) {
	for _, to := range t.World.Nodes() {
		ways := check.Survey(t.World, d, to.Name())
		maps.DeleteFunc(ways, func(_ string, open bool) bool { return open })
		if len(ways) > 0 {
			gaps = append(gaps, "from "+strings.Join(slices.Sorted(maps.Keys(ways)), ", ")+" to "+to.Name())
		}
	}
	return gaps
}

// Mesh returns the events that move durable subscribers between the brokers. It returns nil if the
// files do not have roamingClients, and also an error if subscribers cannot move in spite of it.
func (t *Topology) Mesh(o script.Options) (*Mesh, error) {
	nodes := t.World.Nodes()
	if len(nodes) < 2 || !slices.ContainsFunc(nodes, (*sim.Node).Roams) {
		return nil, nil
	}
	for _, n := range nodes {
		if !n.Roams() || !n.Stores() {
			return nil, fmt.Errorf("broker %s lacks roamingClients or a store", n.Name())
		}
	}
	for _, l := range t.World.Links() {
		if l.To != nil && (!l.Options.Routed || l.Options.DynamicOnly) {
			return nil, fmt.Errorf("connector %s of %s does not route, or is dynamicOnly", l.Options.Name,
				l.From.Name())
		}
	}
	if len(Play(t.tour(), o).Violations) > 0 {
		return nil, fmt.Errorf("even without faults, a subscription to %s cannot follow its client to"+
			" every broker; check the connectors' destination lists and permissions", meshTopic)
	}
	return &Mesh{Events: []Event{Moves, Races}}, nil
}

// tour returns a script without faults, in which a durable subscriber visits every broker.
func (t *Topology) tour() Script {
	g := &generator{lines: slices.Concat(Script{"world trusted"}, t.brokers, Script{"run 10s"})}
	for i, n := range t.World.Nodes() {
		g.add("sub %s %s as R durable=s", n.Name(), meshTopic)
		g.add("run 2s")
		if i == 0 {
			g.add("send %s %s", n.Name(), meshTopic)
			g.add("run 2s")
			g.add("guarantees roaming kept=(%s)", meshTopic)
		}
		g.add("close R")
		for _, from := range t.World.Nodes() {
			g.add("send %s %s", from.Name(), meshTopic)
		}
		g.add("run 2s")
	}
	g.add("settle")
	return g.lines
}
