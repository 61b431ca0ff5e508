package mbean

import (
	"context"
	"slices"
	"strings"
	"sync"

	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
)

// View is the broker as one request sees it. It asks the broker only for what the request
// reads, and for each thing once, until the request changes something.
//
// A query that fails sets err and returns an empty result, so that attributes need no error
// handling. FirstError reports err instead of their values.
type View struct {
	ctx    context.Context
	server *Server
	ops    operate.Operations // nil while the broker waits to start
	domain string             // of the names of the broker's MBeans; see Find
	nowMs  int64              // when the request began, since 1970
	err    error
	spent  int // see MaxValues
	cache
}

type cache struct {
	overviewOnce     *operate.Overview
	statusOnce       *manage.Status
	bridgesOnce      *manage.Status
	countsOnce       *operate.Counts
	settingsOnce     *operate.Settings
	tempUsageOnce    *operate.TempSpace
	jobsOnce         *manage.List[operate.Job]
	destinationLists map[operate.Kind][]operate.Destination
	endpointLists    map[operate.EndpointQuery]*endpoints
}

// forget drops the answers that a change has outdated.
func (v *View) forget() { v.cache = cache{} }

// ask runs a query unless slot has its answer.
func ask[T any](v *View, slot **T, query func(context.Context) (*T, error)) *T {
	if *slot == nil && v.err == nil {
		*slot, v.err = query(v.ctx)
	}
	if *slot == nil {
		return new(T)
	}
	return *slot
}

func (v *View) overview() *operate.Overview   { return ask(v, &v.overviewOnce, v.ops.Overview) }
func (v *View) settings() *operate.Settings   { return ask(v, &v.settingsOnce, v.ops.Settings) }
func (v *View) tempUsage() *operate.TempSpace { return ask(v, &v.tempUsageOnce, v.ops.TempUsage) }
func (v *View) counts() *operate.Counts       { return ask(v, &v.countsOnce, v.ops.Counts) }

// status has no limits, bridges, destinations or durable subscriptions.
func (v *View) status() *manage.Status {
	return ask(v, &v.statusOnce, func(ctx context.Context) (*manage.Status, error) {
		return v.ops.PartialStatus(ctx, operate.StatusQuery{})
	})
}

func (v *View) bridges() []manage.Bridge {
	return ask(v, &v.bridgesOnce, func(ctx context.Context) (*manage.Status, error) {
		return v.ops.PartialStatus(ctx, operate.StatusQuery{Bridges: true})
	}).Bridges
}

func (v *View) jobs() []operate.Job {
	return *ask(v, &v.jobsOnce, func(ctx context.Context) (*manage.List[operate.Job], error) {
		jobs, err := v.ops.Jobs(ctx, "")
		return &jobs, err
	})
}

// queryCost is the weight of a query against MaxValues. Even if it finds nothing, the broker has
// looked at every destination.
const queryCost = 500

// query returns the destinations that q selects, including advisory topics.
func (v *View) query(q operate.DestinationQuery) []operate.Destination {
	if !v.Spend(queryCost) {
		return nil
	}
	q.Advisories = true
	page, err := v.ops.Destinations(v.ctx, q)
	v.err = err
	if err != nil {
		return nil
	}
	return page.Items
}

func (v *View) destinations(kind operate.Kind) []operate.Destination {
	list, known := v.destinationLists[kind]
	if known {
		return list
	}
	list = v.query(operate.DestinationQuery{Kinds: []operate.Kind{kind}})
	if v.err == nil {
		if v.destinationLists == nil {
			v.destinationLists = map[operate.Kind][]operate.Destination{}
		}
		v.destinationLists[kind] = list
	}
	return list
}

// identity is what never changes about a broker.
type identity struct {
	name    ObjectName // of the Broker MBean
	broker  string
	version string

	// templates has a name for each of the families, which stands for all of its members.
	templates     []ObjectName
	templatesOnce sync.Once
}

// identity asks the broker once in the life of the server, so that the name of one queue can be
// checked without a snapshot of the broker.
func (v *View) identity() *identity {
	if known := v.server.identity.Load(); known != nil {
		return known
	}
	var s *manage.Status
	if v.ops != nil {
		s = v.status()
	} else {
		s, v.err = v.server.subject.Status(v.ctx)
	}
	if v.err != nil {
		return &identity{}
	}
	id := &identity{broker: s.Broker, version: s.Version,
		name: ObjectName{domain: activeMQDomain}.with("type", "Broker", "brokerName", s.Broker)}
	v.server.identity.Store(id)
	return id
}

// name returns the name of an MBean of the broker.
func (v *View) name(pairs ...string) ObjectName {
	name := v.identity().name.with(pairs...)
	name.domain = v.domain
	return name
}

const activeMQDomain = "org.apache.activemq"

// family is a set of MBeans whose names have the same keys.
type family struct {
	// keys are the keys after those of the broker: NAME=VALUE, or NAME if it can have any value.
	keys string
	// beans returns at least the members that match the pattern.
	beans func(v *View, pattern ObjectName) []Bean
}

// families returns all kinds of MBean of a running broker.
func families() []family {
	return []family{
		{"", brokerBeans},
		{"destinationType,destinationName", destinationBeans},
		{"destinationType,destinationName,endpoint=Consumer,clientId,consumerId", subscriptionBeans},
		{"destinationType,destinationName,endpoint=Producer,clientId,producerId", producerBeans},
		{"endpoint=dynamicProducer,clientId,producerId", dynamicProducerBeans},
		{"connector=clientConnectors,connectorName", connectorBeans},
		{"connector=clientConnectors,connectorName,connectionViewType,connectionName", connectionBeans},
		{"connector=networkConnectors,networkConnectorName", networkConnectorBeans},
		{"connector,networkConnectorName,networkBridge", bridgeBeans},
		{"service=Health", healthBeans},
		{"service=JobScheduler,name=JMS", schedulerBeans},
		{"transactionType=RecoveredXaTransaction,xid", transactionBeans},
	}
}

// Find returns the MBeans that a name or pattern matches. It does not ask the broker about
// families that the pattern cannot match.
//
// A broker with a jmxDomainName answers in ActiveMQ's default domain too. A pattern that matches
// both domains finds each MBean once, so that no tool counts a queue twice.
func (v *View) Find(pattern ObjectName) []Bean {
	var beans []Bean
	if pattern.domain != activeMQDomain {
		beans = processBeans(&v.server.process)
	}
	domain := v.server.domain
	if !Glob(pattern.domain, domain) {
		domain = activeMQDomain
	}
	if domain != v.domain {
		v.domain = domain
		v.endpointLists = nil // they contain names
	}
	switch {
	case !Glob(pattern.domain, domain):
	case v.ops == nil:
		beans = append(beans, brokerBeans(v, pattern)...)
	default:
		id := v.identity()
		id.templatesOnce.Do(func() {
			for _, f := range families() {
				id.templates = append(id.templates, f.template(id.name))
			}
		})
		for i, f := range families() {
			template := id.templates[i]
			template.domain = domain
			if pattern.Matches(template) {
				beans = append(beans, f.beans(v, pattern)...)
			}
		}
	}
	if !v.Spend(len(beans)) {
		return nil
	}
	return slices.DeleteFunc(beans, func(b Bean) bool { return !pattern.Matches(b.Name) })
}

// template returns a name that stands for all members.
func (f family) template(broker ObjectName) ObjectName {
	broker.keys = slices.Clone(broker.keys)
	for k := range strings.FieldsFuncSeq(f.keys, func(c rune) bool { return c == ',' }) {
		name, value, fixed := strings.Cut(k, "=")
		if !fixed {
			value = anyValue
		}
		broker.keys = append(broker.keys, key{name, value})
	}
	return broker
}

// kinds are the kinds of destination, each with its destinationType.
var kinds = []struct {
	core     message.Kind
	model    operate.Kind
	typeName string
}{
	{message.Queue, operate.Queue, "Queue"},
	{message.Topic, operate.Topic, "Topic"},
	{message.TempQueue, operate.TempQueue, "TempQueue"},
	{message.TempTopic, operate.TempTopic, "TempTopic"},
}

// parseDestination parses a name of the model, such as queue://ORDERS.
func parseDestination(text string) message.Destination {
	d, _ := message.ParseDestination(text, message.Queue)
	return d
}

// destinationName returns the name of a destination's MBean.
func (v *View) destinationName(d message.Destination) ObjectName {
	var typeName string
	for _, k := range kinds {
		if k.core == d.Kind {
			typeName = k.typeName
		}
	}
	return v.name("destinationType", typeName, "destinationName", d.Name)
}
