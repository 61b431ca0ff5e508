package swarm

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"hopwire/internal/config"
	"hopwire/internal/message"
	"hopwire/internal/policy"
	"hopwire/internal/sim"
	"hopwire/internal/sim/check"
	"hopwire/internal/sim/script"
)

// Topology is a network that configuration files describe.
type Topology struct {
	// World has the brokers, to which nothing has happened.
	World *sim.World
	// Queues are those that applications use.
	Queues []string
	// Strands allows that messages stay where the configuration lets them go and no way leads on.
	Strands bool

	brokers Story
}

// NewTopology reads the files of a network by o.Load. hosts names the broker of a host, or of a
// host:port, where the files do not tell.
func NewTopology(files []string, hosts map[string]string, o script.Options) (*Topology, error) {
	t, fileOf := &Topology{}, map[string]string{}
	var brokers []*config.Broker
	for _, file := range files {
		c, err := o.Load(file)
		if err != nil {
			return nil, err
		}
		b := c.Broker()
		if other := fileOf[b.Name]; other != "" {
			return nil, fmt.Errorf("%s and %s both have a broker named %s; give each its own"+
				" brokerName",
				other, file, b.Name)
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
	t.World, t.Queues = s.World(), queuesOf(brokers)
	return t, nil
}

// queuesOf gives a queue for each name and pattern that connectors and policies have, and one more.
// Composite queues are left out: their filters decide what becomes of a message.
func queuesOf(brokers []*config.Broker) (queues []string) {
	named := []message.Destination{{Kind: message.Queue, Name: ">"}}
	var composites []policy.Composite
	for _, b := range brokers {
		for _, n := range b.Networks {
			named = append(named, config.Patterns(slices.Concat(n.Dynamic, n.Static, n.Excluded))...)
		}
		for _, e := range b.Policy.Entries {
			named = append(named, e.Destination)
		}
		composites = append(composites, b.Virtual.Composites...)
	}
	concrete := strings.NewReplacer("*", "any", ">", "any")
	for _, d := range named {
		for name := range strings.SplitSeq(concrete.Replace(d.Name), ",") {
			d.Name = strings.TrimSpace(name)
			if d.Kind == message.Queue && Usable(d.Name) && !slices.ContainsFunc(composites,
				func(c policy.Composite) bool { return policy.Matches(c.Name, d) }) {
				queues = append(queues, d.Name)
			}
		}
	}
	slices.Sort(queues)
	return slices.Compact(queues)
}

// Usable reports whether a name is that of one queue, and a word of a script.
func Usable(queue string) bool { return queue != "" && !strings.ContainsAny(queue, " \t\n=#*>,:?") }

// tell begins a story with the network.
func (t *Topology) tell(to *teller) {
	to.story = append(to.story, t.brokers...)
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

// Gaps tells from where the messages of a queue do not all come to its only consumer, even without
// faults: "from a, b to c".
func (t *Topology) Gaps(queue string) (gaps []string) {
	for _, to := range t.World.Nodes() {
		ways := check.Survey(t.World, message.Destination{Kind: message.Queue, Name: queue}, to.Name())
		maps.DeleteFunc(ways, func(_ string, open bool) bool { return open })
		if len(ways) > 0 {
			gaps = append(gaps, "from "+strings.Join(slices.Sorted(maps.Keys(ways)), ", ")+" to "+to.Name())
		}
	}
	return gaps
}
