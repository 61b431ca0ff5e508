package server

import (
	"fmt"
	"slices"
	"strings"
)

// This file has the standing faults in which confirmed messages reach nobody, and the workloads
// that only look alike.

const (
	ordersTopic  = "topic://VirtualTopic.Orders"
	billingQueue = "Consumer.billing.VirtualTopic.Orders"
	threeOrders  = " run 1s; send a " + ordersTopic + " n=3; run 1s"
)

// ends returns the brokers of a producer and of its consumer, which may be the same.
func (p *plan) ends() (from, to string) {
	route := pick(p.rnd, p.routes)
	return route[0], pick(p.rnd, route[:])
}

func (p *plan) setVirtual(rules string, names ...string) {
	for _, name := range names {
		p.edit(name, func(b *plannedBroker) { b.virtual = rules })
	}
}

// publishing returns the command that publishes for as long as a fault stands.
func publishing(at, destination string) string {
	return fmt.Sprintf("run 2s\nsend %s %s as Shop n=%d every=%v", at, destination,
		standingTime/sendEvery, sendEvery)
}

// otherService returns commands that let another service read the virtual topic, in some runs.
func (p *plan) otherService(at, queue string) string {
	return pick(p.rnd, []string{"", "sub " + at + " " + queue + " as Shipping stays\n",
		"sub " + at + " " + ordersTopic + " as Dashboard stays\n"})
}

// starving makes sure that the service Billing gets none of the messages.
func starving(r *standingRun) func() {
	r.beforeJudging = func() {
		if got := r.play("count Billing"); !strings.Contains(got, " 0 ") {
			r.t.Errorf("the fault has not kept the messages from their service: %s", got)
		}
	}
	return func() {}
}

// settling ends a fault whose finding outlasts its last message by some minutes.
const settling = "run 11m"

func misnamedConsumer(p *plan) staged {
	from, to := p.ends()
	prefix := pick(p.rnd, []string{"Consumer.", "Client."})
	names := []string{"topic://" + prefix + "billing.VirtualTopic.Orders",
		"topic://" + prefix + "billing.VirtualTopic.Orders durable=billing",
		"queue://VirtualTopic.Orders", "queue://" + prefix + "VirtualTopic.Orders",
		"queue://" + strings.ToLower(prefix) + "billing.VirtualTopic.Orders",
		"queue://" + prefix + "billing.eu.VirtualTopic.Orders"}
	if prefix == "Client." {
		p.setVirtual(`<virtualTopic name="VirtualTopic.>" prefix="Client.*."/>`, p.names...)
		names = append(names, "queue://"+billingQueue)
	} else {
		names = append(names, "queue://Consumer.billing.Orders",
			"queue://Consumer.billing.virtualtopic.Orders")
	}
	name, options, _ := strings.Cut(pick(p.rnd, names), " ")
	return staged{isUnseen: true, culprits: []string{name}, reasons: "SIMILAR_NAME", act: starving,
		begin: p.otherService(to, prefix+"shipping.VirtualTopic.Orders") +
			fmt.Sprintf("sub %s %s as Billing stays %s\n", to, name, options) +
			publishing(from, ordersTopic),
		end: "close Billing\n" + settling}
}

func misnamedProducer(p *plan) staged {
	from, to := p.ends()
	name := pick(p.rnd, []string{"queue://VirtualTopic.Orders", "topic://Orders", "queue://Orders",
		"topic://virtualtopic.Orders", "topic://" + billingQueue, "topic://VirtualTopic.orders"})
	end := "close Billing"
	if strings.HasPrefix(name, "queue:") {
		end += "\nsub " + from + " " + name + " as Repair stays"
	}
	return staged{isUnseen: true, culprits: []string{billingQueue, name}, act: starving,
		reasons: "SIMILAR_NAME NO_CONSUMER", end: end,
		begin: "sub " + to + " " + billingQueue + " as Billing stays\n" + publishing(from, name)}
}

func wrongKind(p *plan) staged {
	from, to := p.ends()
	kinds := []string{"queue://za.bills", "topic://za.bills"}
	if p.rnd.IntN(2) == 0 {
		slices.Reverse(kinds)
	}
	return staged{isUnseen: true, culprits: []string{"za.bills"}, reasons: "SIMILAR_NAME NO_CONSUMER",
		act: starving, end: "close Billing\nsub " + from + " " + kinds[0] + " as Repair stays",
		begin: "sub " + to + " " + kinds[1] + " as Billing stays\n" + publishing(from, kinds[0])}
}

func virtualTopicWithoutQueue(p *plan) staged {
	return staged{isUnseen: true, culprits: []string{ordersTopic}, reasons: "NO_TARGET",
		advises: "Consumer.SERVICE.VirtualTopic.Orders",
		begin:   publishing(pick(p.rnd, p.names), ordersTopic)}
}

func compositeWithoutSubscriber(p *plan) staged {
	kind := pick(p.rnd, []string{"Queue", "Topic"})
	p.setVirtual(fmt.Sprintf(`<composite%s name="za.bills"><forwardTo><topic physicalName="za.one"/>`+
		`<topic physicalName="za.two"/></forwardTo></composite%[1]s>`, kind), p.names...)
	name := strings.ToLower(kind) + "://za.bills"
	return staged{isUnseen: true, culprits: []string{name}, reasons: "NO_TARGET",
		begin: publishing(pick(p.rnd, p.names), name)}
}

const selectorAware = `<virtualTopic name="VirtualTopic.>" selectorAware="true"/>`

func stoppedSelectorAwareService(p *plan) staged {
	from, to := p.ends()
	p.setVirtual(selectorAware, p.names...)
	return staged{isUnseen: true, culprits: []string{billingQueue}, reasons: "QUEUE_SKIPPED",
		advises: "virtualSelectorCacheBrokerPlugin", act: starving,
		begin: p.otherService(to, "Consumer.shipping.VirtualTopic.Orders") +
			"sub " + to + " " + billingQueue + " as Billing\nrun 5s\nclose Billing\n" +
			publishing(from, ordersTopic)}
}

// None of these workloads is a fault, although their messages reach nobody.
func intendedFilters(p *plan) staged {
	from, to := p.ends()
	p.setVirtual(pick(p.rnd, []string{selectorAware, strings.Replace(selectorAware,
		`"VirtualTopic.>"`, `">"`, 1)}), p.names...)
	sub := func(name, options string) string {
		return fmt.Sprintf("sub %s %s stays %s\n", to, name, options)
	}
	const red = "selector=(color='red')"
	return staged{begin: pick(p.rnd, []string{
		publishing(from, "topic://za.bills"),
		publishing(from, ordersTopic) + " volatile",
		sub("topic://za.bills as Audit", "") + sub("queue://za.bills as Idle", "") +
			publishing(from, "topic://za.bills"),
		sub(billingQueue+" as Billing", red) + publishing(from, ordersTopic),
		sub(ordersTopic+" as Dashboard", red) + publishing(from, ordersTopic),
		sub(billingQueue+" as Billing", "") + sub("DLQ."+billingQueue+" as Repair", "") +
			sub("Consumer.billing.retry.VirtualTopic.Orders as Retry", "") + publishing(from, ordersTopic),
	})}
}

// The producer's broker lacks a rule that all other brokers have.
func missingRule(p *plan) staged {
	route := pick(p.rnd, p.routes)
	from, to := route[0], route[1]
	const forward = `<forwardTo><queue physicalName="za.billing"/></forwardTo>`
	c := pick(p.rnd, []struct{ rule, sent, queue string }{
		{`<virtualTopic name="Events.>"/>`, "topic://Events.Sold", "Consumer.billing.Events.Sold"},
		{`<virtualTopic name="Events.>" prefix="Client.*."/>`, "topic://Events.Sold",
			"Client.billing.Events.Sold"},
		{`<compositeTopic name="za.sold">` + forward + `</compositeTopic>`, "topic://za.sold",
			"za.billing"},
		{`<compositeQueue name="za.sold">` + forward + `</compositeQueue>`, "queue://za.sold",
			"za.billing"},
	})
	isLacking := func(name string) bool { return name == from }
	p.setVirtual(c.rule, slices.DeleteFunc(slices.Clone(p.names), isLacking)...)
	return staged{isUnseen: true, culprits: []string{c.sent}, reasons: "RULE_MISSING",
		advises: "in the file of " + from, act: starving,
		begin: "sub " + to + " " + c.queue + " as Billing stays\n" + publishing(from, c.sent),
		end:   "close Billing\nsub " + from + " " + c.sent + " as Repair stays\nrun 2s"}
}

// A backlog is deleted once, shortly before the findings are judged.
func deletedBacklog(p *plan) staged {
	at := pick(p.rnd, p.names)
	subscribe := "sub " + at + " topic://za.bills as Audit durable=audit"
	s := staged{isUnseen: true, culprits: []string{"za.bills"}, reasons: "UNSUBSCRIBED",
		begin: subscribe + "\nrun 1s\nclose Audit\nsend " + at + " topic://za.bills n=7\nrun 2s",
		end:   settling}
	if p.rnd.IntN(2) == 0 {
		if p.shape == "mesh" { // the subscription follows its subscriber
			subscribe = strings.Replace(subscribe, at, pick(p.rnd, p.names), 1)
		}
		s.begin += "\n" + subscribe + " stays selector=(color='red')"
		return s
	}
	s.reasons = "OFFLINE_TIMEOUT"
	p.edit(at, func(b *plannedBroker) {
		b.attributes += ` offlineDurableSubscriberTimeout="60000"` +
			` offlineDurableSubscriberTaskSchedule="10000"`
	})
	return s
}
