package server

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"hopwire/internal/base/progress"
)

// standingFault is one fault that lasts until it is repaired.
//
// These faults are left out, because no broker can know them:
//   - A store that is restored from an older backup has the id that its peers know.
//   - A broker that returns with an empty store is new to a peer that has lost its own store too.
//   - A subscriber on a broker to which no bridge leads may be meant to be apart.
type standingFault struct {
	name   string
	shapes []string // nil for all
	// stage changes the files and the applications of a plan, and returns the rest of the fault.
	stage func(p *plan) staged
}

// staged is a fault in one plan, with what the findings must say about it.
type staged struct {
	// begin and end are commands of a script. The files and the consumers are repaired in any case.
	begin, end string
	// act is the part of the beginning that a script cannot express. It returns that of the end.
	act func(*standingRun) (end func())

	// The finding must name one of the culprits, and have one of the reasons if any is given.
	culprits []string
	reasons  string
	// Its fix must contain advises, and no fix may contain neverAdvises. It must count at least counts
	// messages.
	advises, neverAdvises string
	counts                int64
	// victim is the flow that is sure to suffer, or nil.
	victim *flow
	// mayBeIntended means that a notice is enough, and isOnlyNotice that nothing more is right.
	mayBeIntended, isOnlyNotice bool
	// isUnseen means that a finding is due although no application misses a message.
	isUnseen bool
	// mayBeHidden means that a list may keep the subscriber from the knowledge of the publisher.
	mayBeHidden bool
	// isInFiles means that all brokers must start anew with the fault, and with its repair. A broker
	// would otherwise miss a connector that has been removed from its peer's file.
	isInFiles bool
}

var (
	withoutLoops = []string{"pair", "hub", "chain", "tree"}
	handWritten  = []string{"pair", "hub", "full", "chain"}
)

var standingFaults = []standingFault{
	{"none", nil, func(*plan) staged { return staged{} }},
	{"dead broker", nil, brokerFault("crash %s", "start %s")},
	{"dead machine", nil, brokerFault("crash %s noticed=30s", "start %s")},
	{"stopped broker", nil, brokerFault("stop %s", "start %s")},
	{"emptied store", nil, emptiedStore},
	{"full disk", nil, fullDisk},
	{"stalled disk", nil, stalledDisk},
	{"wrong clock", nil, wrongClock},
	{"cut link", nil, linkFault("cut %s-%s", "heal %s-%s")},
	{"muted link", nil, linkFault("mute %s->%s", "heal %s-%s")},
	{"clogged link", nil, linkFault("clog %s->%s", "heal %s-%s")},
	{"stopped connector", nil, linkFault("pause %s-%s for=190s", "# %s-%s starts by itself")},
	{"refused bridge", nil, refusedBridge},
	{"full store", nil, fullStore},
	{"full queue", nil, fullQueue(`storeLimit="20kb"`, "")},
	{"full memory", nil, fullQueue(`memoryLimit="20kb"`, "volatile")},
	{"absent consumer", nil, absentConsumer},
	{"hanging consumer", nil, consumerFault(aQueue, "ack=manual prefetch=5", "IN_FLIGHT")},
	{"hanging subscriber", nil, consumerFault(aDurable, "ack=manual prefetch=5", "IN_FLIGHT")},
	{"wrong selector", nil, consumerFault(aQueue, "selector=(color='red')", "SELECTOR_NO_MATCH")},
	{"offline subscriber", nil, offlineSubscriber},
	{"open transaction", nil, openTransaction},
	{"paused queue", nil, pausedQueue},
	{"TTL of a queue", []string{"hub", "chain"}, shortTTL(aQueue)},
	{"TTL of a topic", []string{"hub", "chain"}, shortTTL(aTopic)},
	{"messageTTL of a queue", []string{"chain"}, shortMessageTTL(aQueue)},
	{"messageTTL of a topic", []string{"chain"}, shortMessageTTL(aTopic)},
	{"excluded queue", withoutLoops, listFault(aQueue, excluding)},
	{"excluded topic", withoutLoops, listFault(aTopic, excluding)},
	{"unlisted queue", withoutLoops, listFault(aQueue, includingOthers)},
	{"unlisted topic", withoutLoops, listFault(aTopic, includingOthers)},
	{"one-way link for a queue", handWritten, oneWay(aQueue)},
	{"one-way link for a topic", handWritten, oneWay(aTopic)},
	{"one-way link for replies", []string{"pair", "hub"}, oneWay(aRequest)},
	{"no advisories", handWritten, noAdvisories},
	{"consumer without permission", nil, missingPermission("app", "read")},
	{"producer without permission", nil, missingPermission("app", "write")},
	{"bridge that may not write", nil, missingPermission("bridge", "write")},
	{"bridge that may not read", nil, missingPermission("bridge", "read")},
	{"misspelled queue", nil, misspelledQueue},
	{"misspelled virtual topic", nil, misspelledVirtualTopic},
	{"missing commit", nil, missingCommit},
	{"prepared branch", nil, preparedBranch},
	{"slow worker beside expiry", nil, slowWorkerBesideExpiry},
	{"poison under a moving worker", []string{"pair", "full", "mesh"}, poisonUnderAMovingWorker},
	{"hung owner of groups", nil, hungOwnerOfGroups},
	{"wrong address", []string{"full"}, wrongAddress},
	{"changed password", nil, changedPassword},
	{"clean restarts", nil, cleanRestarts},
	{"rejecting worker", nil, rejectingWorker},
	{"misnamed consumer of a virtual topic", nil, misnamedConsumer},
	{"misnamed producer of a virtual topic", nil, misnamedProducer},
	{"topic and queue with one name", nil, wrongKind},
	{"virtual topic without a queue", nil, virtualTopicWithoutQueue},
	{"composite topic without a subscriber", nil, compositeWithoutSubscriber},
	{"stopped service with selectorAware", nil, stoppedSelectorAwareService},
	{"filters and quiet topics", nil, intendedFilters},
	{"missing rule", nil, missingRule},
	{"deleted backlog", nil, deletedBacklog},
}

func brokerFault(begin, end string) func(*plan) staged {
	return func(p *plan) staged {
		f := &p.flows[aQueue]
		name := pick(p.rnd, p.path(f.from, f.to)[1:])
		return staged{begin: fmt.Sprintf(begin, name), end: fmt.Sprintf(end, name), victim: f,
			culprits: []string{name}}
	}
}

// The warning ends when the operator retires the lost store, as its fix says.
func emptiedStore(p *plan) staged {
	name := pick(p.rnd, p.names)
	peer := p.path(name, p.names[(slices.Index(p.names, name)+1)%len(p.names)])[1]
	return staged{begin: fmt.Sprintf("crash %s\nrun 5s\nstart %[1]s empty\nrun 1s", name),
		end: fmt.Sprintf("retire %s ID:%s", peer, name), culprits: []string{name}, isUnseen: true}
}

func fullDisk(p *plan) staged {
	f := &p.flows[aQueue]
	name := pick(p.rnd, p.path(f.from, f.to))
	return staged{begin: "disk " + name + " full", end: "disk " + name + " free", victim: f,
		culprits: []string{name}, reasons: "STORE_FULL", act: func(r *standingRun) func() {
			r.brokers[name].disks.storeBytes = 1 << 30 // other files have filled it
			return func() { r.brokers[name].disks.storeBytes = 0 }
		}}
}

func stalledDisk(p *plan) staged {
	f := &p.flows[aQueue]
	name := pick(p.rnd, p.path(f.from, f.to))
	return staged{begin: "disk " + name + " stalls=200s", culprits: []string{name},
		reasons: "DISK_STALLED", isUnseen: true, act: func(r *standingRun) func() {
			// The meter of a real store is outside the core, and so outside the simulation.
			st := r.brokers[name].timedStore
			write := st.begin(progress.Writing, 1)
			return func() {
				st.end(progress.Writing, write)
				r.do(func() { r.brokers[name].timedStore = newTimedStore(st.Store, nil) })
			}
		}}
}

func wrongClock(p *plan) staged {
	name := pick(p.rnd, p.names)
	return staged{begin: "clock " + name + " ahead=10m", end: "clock " + name + " ahead=0s",
		culprits: []string{name}, isOnlyNotice: true}
}

// hop returns the two brokers of one link of a flow, in the direction of its messages.
func (p *plan) hop(f *flow) (from, to string) {
	path := p.path(f.from, f.to)
	i := p.rnd.IntN(len(path) - 1)
	return path[i], path[i+1]
}

func linkFault(begin, end string) func(*plan) staged {
	return func(p *plan) staged {
		from, to := p.hop(&p.flows[aQueue])
		return staged{begin: fmt.Sprintf(begin, from, to), end: fmt.Sprintf(end, from, to),
			culprits: []string{from, to}}
	}
}

func refusedBridge(p *plan) staged {
	from, to := p.hop(&p.flows[aQueue])
	if !slices.ContainsFunc(p.brokers[from].links, func(l plannedLink) bool { return l.to == to }) {
		from, to = to, from
	}
	return staged{begin: fmt.Sprintf("lock %s\nreset %s-%[1]s", to, from), end: "unlock " + to,
		culprits: []string{from, to}}
}

const smallStore = `<systemUsage><systemUsage><storeUsage><storeUsage limit="2 mb"/></storeUsage>
	</systemUsage></systemUsage>`

// One queue without a consumer fills the store of a broker through which other messages pass. Its
// last message takes the store so far beyond the limit that peers' messages are blocked too.
func fullStore(p *plan) staged {
	f := &p.flows[aQueue]
	name := pick(p.rnd, p.path(f.from, f.to))
	p.edit(name, func(b *plannedBroker) { b.elements = smallStore })
	send := "send " + name + " no.audit as Audit "
	begin := send + "body=100000 n=19\n" + send + "body=1500000\n" +
		send + "body=100000 n=" + pick(p.rnd, []string{"0", "9"}) + "\nrun 1s"
	return staged{begin: begin, end: "sub " + name + " no.audit as Auditor stays",
		victim: f, culprits: []string{"no.audit"}, reasons: "STORE_FULL"}
}

// A queue reaches a limit of its own, because its consumer has hung.
func fullQueue(limit, sends string) func(*plan) staged {
	return func(p *plan) staged {
		f := &p.flows[aQueue]
		f.sends = "body=2000 " + sends
		f.options = "ack=manual prefetch=1000"
		p.edit(f.to, func(b *plannedBroker) {
			b.policy = `<destinationPolicy><policyMap><policyEntries><policyEntry queue="` + f.name() +
				`" ` + limit + `/></policyEntries></policyMap></destinationPolicy>`
		})
		return staged{isUnseen: true, culprits: []string{f.name()}}
	}
}

func absentConsumer(p *plan) staged {
	f := &p.flows[aQueue]
	f.isAbsent = true
	return staged{victim: f, culprits: []string{f.name()}, reasons: "NO_CONSUMER"}
}

func consumerFault(which int, options, reasons string) func(*plan) staged {
	return func(p *plan) staged {
		f := &p.flows[which]
		f.options += " " + options
		return staged{culprits: []string{f.name()}, reasons: reasons, isUnseen: true}
	}
}

func offlineSubscriber(p *plan) staged {
	f := &p.flows[aDurable]
	f.isAbsent = true
	return staged{victim: f, culprits: []string{f.name()}, reasons: "NO_CONSUMER", isOnlyNotice: true}
}

func openTransaction(p *plan) staged {
	f := &p.flows[aQueue]
	return staged{begin: "send " + f.from + " " + f.destination + " as T n=3 begin",
		end: "send " + f.from + " " + f.destination + " as T commit", isUnseen: true,
		culprits: []string{f.name()}, reasons: "UNCOMMITTED"}
}

func pausedQueue(p *plan) staged {
	f := &p.flows[aQueue]
	command := "pauseQueue " + pick(p.rnd, []string{f.from, f.to}) + " " + f.destination
	return staged{begin: command, end: command + " off", victim: f, culprits: []string{f.name()},
		reasons: "PAUSED", mayBeIntended: true}
}

// withheld is the result of a file that keeps a flow from its consumer.
func withheld(p *plan, f *flow, reasons string) staged {
	if f.isTopic() && p.rnd.IntN(2) == 0 {
		// Another subscriber does get the messages, so the topic looks healthy.
		other := *f
		other.to = pick(p.rnd, p.path(f.from, f.to)[:2])
		if other.to != f.to {
			return staged{victim: f, culprits: []string{f.name()}, reasons: reasons, isOnlyNotice: true,
				begin: "sub " + other.to + " " + f.destination + " as Near stays", end: "close Near"}
		}
	}
	return staged{victim: f, culprits: []string{f.name()}, reasons: reasons, isOnlyNotice: f.isTopic()}
}

// The consumer is further from its producer than the TTL allows. Nobody else is.
func shortTTL(which int) func(*plan) staged {
	return func(p *plan) staged {
		f := &p.flows[which]
		f.from = p.names[1]
		f.to = p.names[2]
		if p.shape == "chain" {
			f.from = p.names[0]
			f.to = p.names[2+p.rnd.IntN(len(p.names)-2)]
			for i := range p.flows {
				if other := &p.flows[i]; other != f {
					other.from, other.to = p.hop(other)
				}
			}
			for i, name := range p.names[1:] {
				p.editLinks(name, p.names[i], func(_ string, l *plannedLink) { l.attributes = "" })
			}
		}
		s := withheld(p, f, "TTL_CONSUMER")
		if p.shape == "hub" && !f.isTopic() { // the consumer of the repaired plan may be out of reach too
			s.end = "sub " + f.from + " " + f.destination + " as Local stays"
		}
		return s
	}
}

// The demand arrives, but the messages may not follow it.
func shortMessageTTL(which int) func(*plan) staged {
	return func(p *plan) staged {
		s := shortTTL(which)(p)
		for i, name := range p.names[1:] {
			p.editLinks(name, p.names[i], func(_ string, l *plannedLink) {
				l.attributes = `consumerTTL="4" messageTTL="1"`
			})
		}
		s.reasons = "TTL_MESSAGE TTL_CONSUMER"
		return s
	}
}

func listEntry(destination string) string {
	kind, name, _ := strings.Cut(destination, "://")
	return "<" + kind + ` physicalName="` + name + `"/>`
}

func excluding(_ *plan, f *flow) string {
	return "<excludedDestinations>" + listEntry(f.destination) + "</excludedDestinations>"
}

// includingOthers lists the flow's destination with the wrong kind.
func includingOthers(p *plan, f *flow) string {
	entries := listEntry(strings.NewReplacer("queue:", "topic:", "topic:", "queue:").
		Replace(f.destination))
	for i := range p.flows {
		if other := &p.flows[i]; other != f {
			entries += listEntry(other.destination)
		}
	}
	return "<dynamicallyIncludedDestinations>" + entries + "</dynamicallyIncludedDestinations>"
}

func listFault(which int, lists func(*plan, *flow) string) func(*plan) staged {
	return func(p *plan) staged {
		p.flows = slices.Delete(p.flows, aRequest, aRequest+1) // a list would hold up the replies too
		f := &p.flows[which]
		from, to := p.hop(f)
		p.editLinks(from, to, func(_ string, l *plannedLink) { l.lists = lists(p, f) })
		s := withheld(p, f, "EXCLUDED NOT_INCLUDED")
		s.mayBeHidden = f.isTopic()
		return s
	}
}

// A link lacks one direction, which only one flow needs.
func oneWay(which int) func(*plan) staged {
	return func(p *plan) staged {
		f := p.flows[which]
		from, to := p.hop(&f)
		if f.isRequest {
			from, to = to, from
		}
		p.editLinks(from, to, func(_ string, l *plannedLink) { l.to = "" })
		p.edit(to, func(b *plannedBroker) {
			b.links = append(b.links, plannedLink{to: from})
			if p.shape == "chain" {
				b.links[len(b.links)-1].attributes = `networkTTL="4"`
			}
		})
		p.flows = slices.DeleteFunc(p.flows, func(other flow) bool {
			path := p.path(other.from, other.to)
			// A higher TTL would let a durable subscription use the added connector. The repair removes
			// that connector, and the orphaned subscription would be a further fault.
			mayDetour := p.shape == "full" && strings.Contains(other.options, "durable=")
			return other != f && (mayDetour || (slices.Contains(path, from) && slices.Contains(path, to)))
		})
		victim := &p.flows[slices.Index(p.flows, f)]
		reasons := "ONE_WAY"
		if p.shape == "full" { // a higher TTL would open a detour
			reasons += " TTL_CONSUMER"
		}
		if f.isRequest {
			return staged{culprits: []string{from, to}, reasons: reasons, isUnseen: true, isInFiles: true}
		}
		s := withheld(p, victim, reasons)
		s.isInFiles = true
		return s
	}
}

func noAdvisories(p *plan) staged {
	f := &p.flows[aQueue]
	p.edit(f.to, func(b *plannedBroker) { b.attributes = `advisorySupport="false"` })
	return staged{victim: f, culprits: []string{f.to}, reasons: "DEMAND_UNSEEN"}
}

// A user lacks one permission for one queue on one broker.
func missingPermission(user, perm string) func(*plan) staged {
	return func(p *plan) staged {
		f := &p.flows[aQueue]
		name := f.to
		switch {
		case user == "app" && perm == "write":
			name = f.from
			f.sends = "user=app password=secret"
		case user == "bridge" && perm == "read":
			name = f.from
		case user == "app":
			f.options = "user=app password=secret"
		}
		entries := `<authorizationEntry topic=">" read="*" write="*" admin="*"/>`
		for i := range p.flows {
			groups := map[string]string{"read": "*", "write": "*"}
			other := &p.flows[i]
			if other == f {
				groups[perm] = "guests," + map[string]string{"app": "bridge", "bridge": "app"}[user]
			}
			if !other.isTopic() {
				entries += fmt.Sprintf(`<authorizationEntry queue="%s" read="%s" write="%s" admin="*"/>`,
					other.name(), groups["read"], groups["write"])
			}
		}
		p.edit(name, func(b *plannedBroker) { b.elements = fmt.Sprintf(securedElements, entries) })
		return staged{victim: f, culprits: []string{f.name()}, reasons: "DENIED REMOTE_DENIED"}
	}
}

const securedElements = `<plugins><simpleAuthenticationPlugin anonymousAccessAllowed="true"
	anonymousGroup="guests"><users><authenticationUser username="app" password="secret" groups="app"/>
	<authenticationUser username="bridge" password="secret" groups="bridge"/></users>
	</simpleAuthenticationPlugin><authorizationPlugin><map><authorizationMap><authorizationEntries>%s
	</authorizationEntries></authorizationMap></map></authorizationPlugin></plugins>`

// standingTime is how long a fault stands before the findings are judged. It is longer than a
// queue's consumers may be away without a warning.
const standingTime = 3 * time.Minute
