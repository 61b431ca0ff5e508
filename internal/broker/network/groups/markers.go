package groups

import (
	"slices"
	"time"

	"hopwire/internal/broker/network/channels"
	"hopwire/internal/domain/message"
)

// A marker tells a neighbour that a census is running. It only has to arrive before the
// confirmation of that neighbour's next message. So a broker sends its markers when such a message
// arrives, and none over other links. In a full mesh, a marker for each pair of brokers would
// otherwise be most of a census's cost.

// maxOwed limits the censuses of one queue whose markers are delayed. Further markers go at once.
const maxOwed = 256

// owedMarker is a census that may still be running, and the neighbours that lack its marker.
type owedMarker struct {
	id     uint64
	asker  message.BrokerID
	number uint64 // the census's serial number at its asker
	since  time.Duration
	to     []*neighbour
}

// oweMarkers records that some neighbours must get the marker of a census, or sends it at once.
func (t *Table) oweMarkers(v *visit, to []*neighbour) {
	q := v.question
	owed := slices.DeleteFunc(t.owed[v.queue], func(m owedMarker) bool {
		return m.asker == q.Asker && m.number < q.Oldest
	})
	mayWait := len(owed) < maxOwed && len(t.owed) < maxVisits
	m := owedMarker{id: v.id, asker: q.Asker, number: q.Number, since: t.Runtime.Mono()}
	for _, n := range to {
		if mayWait {
			m.to = append(m.to, n)
		} else {
			t.send(n, command{ID: v.id, Queue: v.queue})
		}
	}
	if len(m.to) > 0 {
		owed = append(owed, m)
	}
	t.setOwed(v.queue, owed)
}

func (t *Table) setOwed(queue string, owed []owedMarker) {
	if len(owed) == 0 {
		delete(t.owed, queue)
		return
	}
	t.owed[queue] = owed
	if t.owedTimer == nil {
		t.owedTimer = t.Runtime.After(channels.MaxWait, t.dropOldMarkers)
	}
}

// dropOldMarkers drops the unsent markers of censuses so old that their askers have given up.
func (t *Table) dropOldMarkers() {
	t.owedTimer = nil
	for queue, owed := range t.owed { // the order of iteration has no effect
		t.setOwed(queue, slices.DeleteFunc(owed, func(m owedMarker) bool {
			return t.Runtime.Mono()-m.since >= channels.MaxWait
		}))
	}
}

// sendMarkers sends a peer its delayed markers, before a message from that peer enters a queue.
func (t *Table) sendMarkers(queue string, peer message.BrokerID) {
	owed := t.owed[queue]
	if len(owed) == 0 {
		return
	}
	for _, l := range t.Channels.To(peer) {
		n := t.byLink[l]
		var ids []uint64
		for i := range owed {
			if at := slices.Index(owed[i].to, n); at >= 0 {
				owed[i].to = slices.Delete(owed[i].to, at, at+1)
				ids = append(ids, owed[i].id)
			}
		}
		if len(ids) > 0 {
			t.send(n, command{Queue: queue, Markers: ids})
		}
	}
}

// onMarkers begins to record confirmed forwards for the censuses whose queries are still to come.
func (t *Table) onMarkers(from *neighbour, queue string, ids []uint64) {
	if !from.shares(queue) || !t.Dests.Exists(queueNamed(queue)) {
		return
	}
	for _, id := range ids[:min(len(ids), maxOwed)] {
		wasAsked := slices.ContainsFunc(t.owed[queue], func(m owedMarker) bool { return m.id == id })
		if !wasAsked {
			t.visit(id, queue)
		}
	}
}
