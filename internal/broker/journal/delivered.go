package journal

import (
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
)

// The delivered mark advances by the consumer's prefetch, clamped to the first two values. It
// advances further, up to maxDeliveredLead, if consumers take more than that during one write.
const (
	minDeliveredStep = 32
	maxDeliveredStep = 1000
	maxDeliveredLead = 50_000
)

// deliveredMark is a high-water mark above every stored message of a band that a client may have
// received. After a crash, all remaining messages below it are marked as redelivered. The mark is
// part of the header, which nearly every batch contains anyway.
//
// durable <= handedOver <= current, except that a clean stop lowers current.
type deliveredMark struct {
	current    uint64
	handedOver uint64
	durable    uint64
	boot       uint64 // the value that the previous run left

	highest  uint64 // the highest sequence that a client has received
	raisedAt uint64 // the sequence that caused the last advance
	waited   bool   // a client has had to wait for the mark since then
	lead     uint64 // the wanted size of the next advance
}

// deliveredOf returns the mark of a band.
func (d *State) deliveredOf(band int) *deliveredMark {
	if band == 0 {
		return &d.delivered
	}
	if d.deliveredByPriority == nil {
		d.deliveredByPriority = new([message.Bands - 1]deliveredMark)
	}
	return &d.deliveredByPriority[band-1]
}

// eachDelivered calls f for the mark of each band.
func (d *State) eachDelivered(f func(*deliveredMark)) {
	f(&d.delivered)
	if marks := d.deliveredByPriority; marks != nil {
		for i := range marks {
			f(&marks[i])
		}
	}
}

func (m *deliveredMark) handOver() { m.handedOver = m.current }

func (m *deliveredMark) restore(mark uint64) {
	*m = deliveredMark{current: mark, handedOver: mark, durable: mark, boot: mark}
}

// committed records that the header is durable. The next advance is four times the distance that
// clients covered during the write, or twice the last advance if they had to wait.
func (m *deliveredMark) committed() {
	if m.handedOver == m.current && m.durable < m.handedOver {
		m.lead = 4 * (m.highest - min(m.highest, m.raisedAt))
		if m.waited {
			m.lead = 2 * (m.current - m.raisedAt)
		}
		m.lead = min(m.lead, maxDeliveredLead)
	}
	m.durable = m.handedOver
}

// MayDeliver reports whether a stored entry may go to a client now: after a crash it must be either
// absent or below the durable mark. If not, the queue is woken when it may. The mark is advanced
// when deliveries are halfway to it, so that they rarely wait.
func (j *Journal) MayDeliver(d *State, e *queue.Entry, prefetch int) bool {
	m := d.deliveredOf(message.BandOf(e.Seq))
	step := min(max(prefetch, minDeliveredStep), maxDeliveredStep)
	if lead := max(uint64(step), m.lead); e.Seq+lead/2 >= m.current {
		m.current, m.raisedAt, m.waited = e.Seq+lead, e.Seq, false
		j.Touch(d)
	}
	// In the last two cases the header is written no later than the entry's record.
	if e.Seq < m.durable || unwrittenPut(e) != nil || !e.Durable && e.Seq < m.handedOver {
		m.highest = max(m.highest, e.Seq)
		return true
	}
	m.waited = true
	j.WhenDurable(d.Queue.ResumeDispatch)
	return false
}

// DeliveredBeforeStart reports whether a client may have received a message in the previous run.
func (d *State) DeliveredBeforeStart(seq uint64) bool {
	return seq < d.deliveredOf(message.BandOf(seq)).boot
}

// ResetDelivered lowers a queue's marks at a clean stop, when all clients have returned their
// messages and the redelivery counts are exact. The mark of the previous run stays while messages
// below it remain.
func (j *Journal) ResetDelivered(d *State) {
	// If a delete is held, the consumed message will be back after the restart.
	if d.Queue == nil || j.HoldsMessagesOf(d) {
		return
	}
	for b := range d.Queue.Bands() {
		m := d.deliveredOf(b)
		mark := m.boot
		if d.count == 0 || d.Queue.OldestStored(b) >= mark {
			mark = 0
		}
		if m.current != 0 && m.current != mark {
			m.current = mark
			j.Touch(d)
		}
	}
}
