package groups

import (
	"cmp"
	"slices"
	"strings"

	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
)

func (t *Table) nameOf(broker message.BrokerID) string {
	return cmp.Or(t.Channels.Directory().Name(broker), string(broker)) // Only neighbours have names.
}

// Explain implements queue.Order.
func (o *order) Explain(c *queue.Cursor, e *queue.Entry) (remark, remedy string) {
	w := o.waitOf(c, e)
	isHere := w.broker == "" || w.broker == o.self()
	broker := "broker " + o.t.nameOf(w.broker)
	switch w.cause {
	case forCensus:
		return "the message group waits for an answer from " + o.awaitedBrokers(), ""
	case forStore:
		return "this broker is looking for earlier messages of the group in its store", ""
	case forEarlier:
		if !isHere {
			return "an earlier message of the group is on " + broker + ", or on its way from there",
				"run hopwire explain on " + broker
		}
	case forRoute, forLease:
		if isHere {
			return "this broker has just started, and the group may have a consumer elsewhere", ""
		}
		return "the message group may have a consumer on " + broker + ", which is out of reach", ""
	case forOwner:
		if isHere {
			return "", ""
		}
		return "the message group goes to " + broker, ""
	case forPause:
		return "an earlier message of the group is on " + broker + ", where the queue is paused",
			"run hopwire resume QUEUE on " + broker
	case forStop:
		return broker + " was stopped with earlier messages of the group",
			"start " + broker + ", retire it, or wait for networkGroupStopWait to pass"
	case noWait:
	}
	return "the message follows an earlier one that waits", ""
}

func (o *order) awaitedBrokers() string {
	var names []string
	isOfQueue := func(v *visit) bool { return v.queue == o.dest.Name.Name }
	for _, n := range o.t.neighbours {
		if slices.ContainsFunc(n.awaitedBy, isOfQueue) {
			names = append(names, "broker "+n.PeerName)
		}
	}
	if len(names) == 0 {
		return "the other brokers"
	}
	slices.Sort(names)
	return strings.Join(slices.Compact(names), " and ")
}
