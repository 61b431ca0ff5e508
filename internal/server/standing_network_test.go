package server

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"hopwire/internal/sim/shipped"
	"hopwire/test/kit/must"
)

// This file generates the networks and the applications of the runs with a standing fault.

// No name of a broker is part of another word in a finding.
var cities = []string{"oslo", "lima", "kyiv", "doha", "baku", "suva"}

// plannedBroker is the file of one broker.
type plannedBroker struct {
	attributes string // of <broker>
	policy     string // the <destinationPolicy>
	elements   string // further children of <broker>
	virtual    string // the children of <virtualDestinations>; "" for ActiveMQ's default
	links      []plannedLink
	password   string // of its network connectors; "" is "secret"
}

// plannedLink is a network connector.
type plannedLink struct {
	to         string
	duplex     bool
	attributes string
	lists      string
	alsoDials  string // a further address
}

func (b *plannedBroker) xml(name string) string {
	var connectors strings.Builder
	for _, l := range b.links {
		addresses := strings.TrimSuffix("tcp://"+l.to+":61616,"+l.alsoDials, ",")
		fmt.Fprintf(&connectors, `<networkConnector name="to-%s" uri="static:(%s)" duplex="%v"`+
			` userName="bridge" password="%s" %s>%s</networkConnector>`, l.to, addresses, l.duplex,
			cmp.Or(b.password, "secret"), l.attributes, l.lists)
	}
	elements := b.elements
	if b.virtual != "" {
		elements += "<destinationInterceptors><virtualDestinationInterceptor><virtualDestinations>" +
			b.virtual + "</virtualDestinations></virtualDestinationInterceptor></destinationInterceptors>"
	}
	return fmt.Sprintf(`<broker xmlns="http://activemq.apache.org/schema/core" brokerName="%s"`+
		` dataDirectory="/data" %s>%s%s<networkConnectors>%s</networkConnectors><transportConnectors>`+
		`<transportConnector uri="tcp://0.0.0.0:61616"/></transportConnectors></broker>`, name,
		b.attributes, b.policy, elements, &connectors)
}

// flow is a producer and its consumer.
type flow struct {
	destination string
	from, to    string
	options     string // of the consumer
	sends       string // options of the producer
	isRequest   bool
	isAbsent    bool // the consumer is not to connect
}

func (f *flow) isTopic() bool { return strings.HasPrefix(f.destination, "topic://") }

// name is the destination without its kind.
func (f *flow) name() string { return f.destination[strings.Index(f.destination, "//")+2:] }

// plan is a healthy network with its applications, until a fault changes it.
type plan struct {
	rnd     *rand.Rand
	shape   string
	names   []string
	brokers map[string]plannedBroker
	oneHop  bool
	// routes has the pairs of brokers between which messages flow in both directions.
	routes [][2]string
	flows  []flow
}

var shapes = []string{"pair", "hub", "full", "chain", "mesh", "tree"}

func (r *standingRun) newPlan(rnd *rand.Rand, shape string) *plan {
	p := &plan{rnd: rnd, shape: shape, brokers: map[string]plannedBroker{},
		oneHop: shape != "mesh" && shape != "tree"}
	count := 3 + rnd.IntN(3)
	if shape == "pair" {
		count = 2
	}
	for _, i := range rnd.Perm(len(cities))[:count] {
		p.names = append(p.names, cities[i])
	}
	// A mesh has the files of hopwire init --mesh, and a tree those of a plain hopwire init.
	var files shipped.Settings
	if !p.oneHop {
		files = must.Get(shipped.Read(map[string]string{"mesh": "mesh", "tree": "init"}[shape]))(r.t)
	}
	attributes := strings.Join(quoteValues(strings.Fields(files.Link)), " ")
	if shape == "chain" {
		attributes = `networkTTL="4"`
	}
	for i, name := range p.names {
		b := plannedBroker{policy: files.Policy}
		if shape == "mesh" {
			b.attributes = `roamingClients="true"`
		}
		p.brokers[name] = b
		for _, peer := range p.peersOf(i) {
			p.link(name, peer, attributes)
		}
		for j, other := range p.names[:i] {
			if shape != "hub" || j == 0 {
				p.routes = append(p.routes, [2]string{name, other}, [2]string{other, name})
			}
		}
	}
	p.addFlows()
	return p
}

func quoteValues(options []string) []string {
	for i, option := range options {
		options[i] = strings.Replace(option, "=", `="`, 1) + `"`
	}
	return options
}

// peersOf returns the earlier brokers that a broker is linked with.
func (p *plan) peersOf(i int) []string {
	switch {
	case i == 0:
		return nil
	case p.shape == "full", p.shape == "mesh":
		return p.names[:i]
	case p.shape == "chain":
		return p.names[i-1 : i]
	case p.shape == "tree":
		return []string{p.names[p.rnd.IntN(i)]}
	}
	return p.names[:1]
}

// link adds a duplex connector, or in some hand-written networks one connector for each direction.
func (p *plan) link(from, to, attributes string) {
	duplex := !p.oneHop || p.shape == "hub" || p.rnd.IntN(3) > 0
	add := func(from, to string) {
		p.edit(from, func(b *plannedBroker) {
			b.links = append(b.links, plannedLink{to: to, duplex: duplex, attributes: attributes})
		})
	}
	add(from, to)
	if !duplex {
		add(to, from)
	}
}

// edit changes the file of a broker, but not that in a clone of the plan.
func (p *plan) edit(name string, change func(*plannedBroker)) {
	b := p.brokers[name]
	b.links = slices.Clone(b.links)
	change(&b)
	p.brokers[name] = b
}

// editLinks changes the connectors between two brokers.
func (p *plan) editLinks(x, y string, change func(owner string, l *plannedLink)) {
	for _, ends := range [][2]string{{x, y}, {y, x}} {
		p.edit(ends[0], func(b *plannedBroker) {
			for i := range b.links {
				if b.links[i].to == ends[1] {
					change(ends[0], &b.links[i])
				}
			}
			b.links = slices.DeleteFunc(b.links, func(l plannedLink) bool { return l.to == "" })
		})
	}
}

func (p *plan) areLinked(x, y string) bool {
	leadsTo := func(from, to string) bool {
		return slices.ContainsFunc(p.brokers[from].links, func(l plannedLink) bool { return l.to == to })
	}
	return leadsTo(x, y) || leadsTo(y, x)
}

// path returns the brokers of the shortest way between two, including both.
func (p *plan) path(from, to string) []string {
	for paths := [][]string{{from}}; ; paths = paths[1:] {
		last := paths[0][len(paths[0])-1]
		if last == to {
			return paths[0]
		}
		for _, next := range p.names {
			if p.areLinked(last, next) && !slices.Contains(paths[0], next) {
				paths = append(paths, append(slices.Clone(paths[0]), next))
			}
		}
	}
}

func (p *plan) clone() *plan {
	c := *p
	c.brokers = maps.Clone(p.brokers)
	c.flows = slices.Clone(p.flows)
	return &c
}

// The first flows of a plan, which faults choose among.
const (
	aQueue = iota
	aTopic
	aDurable
	aRequest
)

func (p *plan) addFlows() {
	all := []flow{{destination: "queue://eu.orders"}, {destination: "topic://eu.prices"},
		{destination: "topic://us.bills", options: "durable=ledger"},
		{destination: "queue://us.quotes", options: "reply", isRequest: true},
		{destination: "queue://in.stock"}, {destination: "queue://jp.sales"},
		{destination: "queue://br.mails"}, {destination: "topic://au.news"}}
	for _, f := range all[:aRequest+1+p.rnd.IntN(5)] {
		route := pick(p.rnd, p.routes)
		f.from = route[0]
		f.to = route[1]
		p.flows = append(p.flows, f)
	}
}

func pick[T any](rnd *rand.Rand, list []T) T { return list[rnd.IntN(len(list))] }

// sendEvery is the interval of each producer.
const sendEvery = 4 * time.Second

// subscribe connects the consumer of a flow, which then reconnects by itself.
func (r *standingRun) subscribe(f *flow) {
	r.play(fmt.Sprintf("sub %s %s as C.%s stays %s", f.to, f.destination, f.name(), f.options))
}

// sendFor runs all producers whose brokers are up, and returns how many messages each has sent.
func (r *standingRun) sendFor(p *plan, d time.Duration) (count int) {
	count = int(d / sendEvery)
	r.phase++
	running := r.running()
	for i := range p.flows {
		f := &p.flows[i]
		verb := "send"
		if f.isRequest {
			verb = "request"
		}
		if slices.Contains(running, f.from) {
			r.play(fmt.Sprintf("%s %s %s as P%d.%d n=%d every=%v %s", verb, f.from, f.destination, r.phase,
				i, count, sendEvery, f.sends))
		}
	}
	r.play(fmt.Sprint("run ", d-sendEvery/2))
	return count
}
