package server

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// This file has the standing faults of applications, whose messages often vanish instead of
// waiting.

func misspelledQueue(p *plan) staged {
	f := &p.flows[aQueue]
	f.isAbsent = true
	return staged{begin: "sub " + f.to + " eu.ordes as Misspelled stays", end: "close Misspelled",
		victim: f, culprits: []string{f.name(), "eu.ordes"}, reasons: "NO_CONSUMER SIMILAR_NAME"}
}

// Another service reads the virtual topic, so its messages go somewhere.
func misspelledVirtualTopic(p *plan) staged {
	name := pick(p.rnd, p.names)
	return staged{begin: fmt.Sprintf(
		"sub %s Consumer.shipping.VirtualTopic.Orders as Shipping stays\n"+
			"sub %[1]s Consumer.billing.VirtualTopic.Order as Billing stays\nrun 1s\n"+
			"send %[1]s topic://VirtualTopic.Orders as Shop n=40 every=4s", name),
		end: "close Billing", isUnseen: true, culprits: []string{"Consumer.billing.VirtualTopic.Order"},
		reasons: "SIMILAR_NAME"}
}

func missingCommit(p *plan) staged {
	f := &p.flows[aQueue]
	f.options += " ack=transacted batch=100000"
	return staged{culprits: []string{f.name()}, reasons: "IN_FLIGHT IN_TRANSACTION",
		isUnseen: true, advises: "commit"}
}

func preparedBranch(p *plan) staged {
	f := &p.flows[aQueue]
	return staged{begin: "send " + f.from + " " + f.destination + " as T n=3 prepare",
		end: "send " + f.from + " " + f.destination + " as T n=0 rollback", isUnseen: true,
		culprits: []string{f.name()}, reasons: "IN_TRANSACTION"}
}

// The worker takes 10 s for each message, and one arrives every 4 s.
func slowWorkerBesideExpiry(p *plan) staged {
	f := &p.flows[aQueue]
	f.options += " prefetch=1 work=10s"
	f.sends = "expires=5s"
	return staged{victim: f, culprits: []string{f.name()}, reasons: "EXPIRED"}
}

// One message crashes its worker, which a supervisor restarts on any broker that it can reach.
func poisonUnderAMovingWorker(p *plan) staged {
	from := p.flows[aQueue].from
	return staged{begin: "send " + from + " za.scans as Poison", isUnseen: true,
		culprits: []string{"za.scans"}, reasons: "REDELIVERY_LOOP", act: func(r *standingRun) func() {
			hosts := slices.DeleteFunc(slices.Clone(p.names), func(name string) bool {
				return name != from && !p.areLinked(from, name)
			})
			for i := range 14 {
				r.play(fmt.Sprintf("sub %s za.scans as Worker%d ack=manual\nrun 3s\nkill Worker%[2]d",
					hosts[i%len(hosts)], i))
			}
			r.play("sub " + from + " za.scans as Last ack=manual")
			return func() {} // the finding's fix is the repair
		}}
}

// A worker fails at every other message, which its client library then rejects.
func rejectingWorker(p *plan) staged {
	f := p.flows[aQueue]
	return staged{isUnseen: true, culprits: []string{"za.scans"}, reasons: "POISONED",
		act: func(r *standingRun) func() {
			r.beforeJudging = func() {
				for i := range 12 {
					r.play(fmt.Sprintf("sub %[2]s za.scans as Failing%[3]d ack=manual\nrun 1s\n"+
						"send %[1]s za.scans as Bad%[3]d\nrun 2s\nclose Failing%[3]d\n"+
						"sub %[2]s za.scans as Worker%[3]d rejectsMarked\nrun 1s\n"+
						"send %[1]s za.scans as Good%[3]d\nrun 6s\nclose Worker%[3]d", f.from, f.to, i))
				}
			}
			return func() { r.play("run 10m") }
		}}
}

// A worker hangs while it owns the message groups of producers on other brokers.
func hungOwnerOfGroups(p *plan) staged {
	f := &p.flows[aQueue]
	f.options += " ack=manual prefetch=5"
	f.sends = "groups=3"
	return staged{culprits: []string{f.name()}, reasons: "IN_FLIGHT", isUnseen: true,
		counts: int64(standingTime / sendEvery * 3 / 4),
		act: func(r *standingRun) func() {
			r.play("send " + f.from + " " + f.destination + " as First n=3 groups=3\nrun 2s")
			r.play("sub " + f.from + " " + f.destination + " as Healthy stays")
			return func() { r.play("close Healthy") }
		}}
}

// The address of one peer leads to another, which the same network connector reaches anyway.
func wrongAddress(p *plan) staged {
	f := &p.flows[aQueue]
	isThird := func(name string) bool { return name != f.from && name != f.to }
	other := p.names[slices.IndexFunc(p.names, isThird)]
	p.editLinks(f.from, f.to, func(_ string, l *plannedLink) { l.to = "" })
	p.editLinks(f.from, other, func(_ string, l *plannedLink) { l.to = "" })
	for _, peer := range []string{f.to, other} {
		p.edit(peer, func(b *plannedBroker) { b.links = append(b.links, plannedLink{to: f.from}) })
	}
	wrong := "tcp://" + other + ".example:61616"
	p.edit(f.from, func(b *plannedBroker) {
		b.links = append(b.links, plannedLink{to: other, alsoDials: wrong})
	})
	p.flows = []flow{*f}
	return staged{victim: &p.flows[0], culprits: []string{wrong}, reasons: "SAME_PEER",
		isInFiles: true, neverAdvises: "TTL"}
}

// The bridges' password is changed on one broker, for its own connectors and for its peers'.
func changedPassword(p *plan) staged {
	name := p.flows[aQueue].to
	for _, each := range p.names {
		p.edit(each, func(b *plannedBroker) {
			b.elements = fmt.Sprintf(securedElements, `<authorizationEntry topic=">" read="*" write="*"`+
				` admin="*"/><authorizationEntry queue=">" read="*" write="*" admin="*"/>`)
		})
	}
	return staged{victim: &p.flows[aQueue], culprits: []string{name}, isInFiles: true,
		act: func(r *standingRun) func() {
			r.sendFor(p, 20*time.Second)
			b := p.brokers[name]
			b.password = "changed"
			b.elements = strings.Replace(b.elements, `"bridge" password="secret"`,
				`"bridge" password="changed"`, 1)
			r.configure(name, b.xml(name), p.oneHop)
			r.play("run 10s")
			return func() {}
		}}
}

// Clean restarts are no fault. They end just before the findings are judged.
func cleanRestarts(p *plan) staged {
	name := pick(p.rnd, p.names)
	return staged{act: func(r *standingRun) func() {
		r.beforeJudging = func() {
			for range 3 {
				r.play("stop " + name + " for=2s\nrun " + (40 * time.Second).String())
			}
		}
		return func() {}
	}}
}
