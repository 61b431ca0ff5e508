package bridge

import (
	"maps"
	"slices"
	"time"

	"hopwire/internal/message"
	"hopwire/internal/network"
	"hopwire/internal/policy"
)

// A Hopwire peer answers a forward when it has room for it, which may be never once its consumers
// have left. So what stays unanswered then is asked about as copies in doubt are: the peer forgets
// those that wait there, and they are free for other consumers.

// recallWait is how long the answers for demand that ends are waited for before the peer is asked.
const recallWait = 5 * time.Second

// recall is the question about unanswered forwards that is on its way.
type recall struct {
	id     uint64
	asked  []int32               // their commands, as the keys are; nil: there is no question
	queues []message.Destination // of which nothing crosses meanwhile, as it would pass them
}

// holds reports whether a demand has to wait for the answer.
func (r *recall) holds(dest message.Destination) bool {
	return r.asked != nil &&
		slices.ContainsFunc(r.queues, func(q message.Destination) bool { return policy.Matches(dest, q) })
}

// recallLater has the peer asked again and again, until the demand has ended or is wanted anew.
func (b *Bridge) recallLater(d *demand) {
	d.drainTimer = b.home.env.After(recallWait, func() {
		d.drainTimer = nil
		if b.phase == running && d.state.ending() {
			b.recallLater(d)
			b.askBack()
		}
	})
}

// askBack asks about the forwards to queues that nobody wants over this link any more. The youngest
// come first, so that those which a question has no room for are passed by none.
func (b *Bridge) askBack() {
	if b.recall.asked != nil {
		return
	}
	var r recall
	var keys []network.DoubtKey
	wanted := map[message.Destination]bool{}
	for _, id := range slices.Backward(slices.Sorted(maps.Keys(b.pending))) {
		p := b.pending[id]
		q := p.destination()
		if q.Kind != message.Queue {
			continue
		}
		if _, looked := wanted[q]; !looked {
			if wanted[q] = b.wants(q); !wanted[q] {
				r.queues = append(r.queues, q)
			}
		}
		if !wanted[q] && len(keys) < network.MaxTalkKeys {
			keys = append(keys, network.KeyAt(b.peer.ID, q, p.msg, b.self.ID))
			r.asked = append(r.asked, id)
		}
	}
	if keys == nil {
		return
	}
	n := network.FitsTalk(nil, keys)
	b.doubts.id++
	r.id, r.asked = b.doubts.id, r.asked[:n]
	b.recall = r
	b.say(network.Talk{Kind: network.Ask, ID: r.id, Keys: keys[:n]})
}

// wants reports whether demand that goes on takes from a queue.
func (b *Bridge) wants(q message.Destination) bool {
	return slices.ContainsFunc(b.table.demands, func(d *demand) bool {
		return d.state == active && policy.Matches(d.dest, q)
	})
}

// recalled takes the peer's answer. It stands for those of the forwards that have none by now.
func (b *Bridge) recalled(t network.Talk) {
	asked := b.recall.asked
	if len(t.Known) != len(asked) {
		b.fail(message.Protocol, "asked the peer about %d forwarded messages and got %d answers",
			len(asked),
			len(t.Known))
		return
	}
	var ended []*demand
	for i, id := range slices.Backward(asked) {
		p, open := b.pending[id]
		if !open {
			continue
		}
		delete(b.pending, id)
		b.parked.unprobe(p.destination())
		if t.Known[i] {
			b.count.forwarded++
			b.settle(p.demand, p.ref, network.Acked)
		} else {
			b.count.add(message.RemoteWindowFull)
			b.settle(p.demand, p.ref, network.Returned)
		}
		if p.demand.inFlight--; p.demand.inFlight == 0 {
			ended = append(ended, p.demand)
		}
	}
	b.flush()
	b.recall = recall{}
	for _, d := range ended {
		b.drained(d)
	}
	b.roomy()
	if b.stopping && len(b.pending) == 0 {
		b.shutDown()
	}
}
