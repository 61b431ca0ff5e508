package journal

import (
	"encoding/binary"
	"fmt"
	"maps"
	"math"
	"slices"

	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// A failed delivery is one whose consumer lost its connection or was aborted (maxDeliveryAttempts).
// The redelivery count cannot stand in for their number, because clean closes raise it too.
//
// A stored message that has failed has a record under "failures/DESTINATION/SEQUENCE". Its value is
// failuresVersion and the number, in two bytes with the high one first. Sequences are never reused,
// so a record that outlives its message does no harm until the next start deletes it.
//
// The number is 0 if a consumer has only raised the redelivery count from 0 to 1. Such a record
// tells that count from one that only stands for the redelivered flag; see HasConsumerFailed.
const (
	failuresPrefix  = "failures/"
	failuresKey     = failuresPrefix + "%d/%d"
	failuresVersion = 1
	// failuresProperty carries the number over a bridge.
	failuresProperty = "hopwireFailedDeliveries"
)

// Failures returns the number of failed deliveries of an entry, here and on earlier brokers.
func (d *State) Failures(e *queue.Entry) int {
	n, m := int(d.failures[e.Seq]), e.Message
	// A message that is sent anew or dead-lettered may keep the property, but not these fields.
	if n == 0 && m.RedeliveryCounter > 0 && len(m.BrokerPath) > 0 {
		return int(max(0, min(carriedFailures(m), m.RedeliveryCounter)))
	}
	return n
}

func carriedFailures(m *message.Message) int32 {
	value, _ := m.Property(failuresProperty)
	n, _ := value.(int32)
	return n
}

// HasConsumerFailed reports whether a consumer, here or on an earlier broker, has caused an entry's
// redelivery count. Otherwise the count is 0, or only says that the message may be a repeat.
func (d *State) HasConsumerFailed(e *queue.Entry) bool {
	if e.Redelivery != 1 {
		return e.Redelivery > 1 // the redelivered flag alone never raises the count beyond 1
	}
	_, hasRecord := d.failures[e.Seq]
	return hasRecord || e.Message.Marks.Has(message.ConsumerFailed)
}

// WithFailureMark returns an entry's message for another queue, subscription or broker that also
// takes over the entry's redelivery count.
func (d *State) WithFailureMark(e *queue.Entry) *message.Message {
	m := e.Message
	if e.Redelivery == 1 && !m.Marks.Has(message.ConsumerFailed) && d.HasConsumerFailed(e) {
		m = m.Clone()
		m.Marks |= message.ConsumerFailed
	}
	return m
}

// WithFailures returns the message of a redelivered entry as a bridge forwards it.
func (d *State) WithFailures(e *queue.Entry) *message.Message {
	m, n := d.WithFailureMark(e), int32(d.Failures(e))
	if n != carriedFailures(m) {
		m = m.Clone()
		// After an error the message is unchanged, and the peer counts from 0.
		_ = m.SetProperties(message.Property{Name: failuresProperty, Value: n})
	}
	return m
}

// NoteConsumerFailed records that a consumer has raised the redelivery count of a message from 0 to
// 1. isStored says whether the store has that count.
func (j *Journal) NoteConsumerFailed(d *State, seq uint64, isStored bool) {
	if _, hasRecord := d.failures[seq]; !hasRecord {
		j.putFailures(d, seq, 0, isStored)
	}
}

// CountFailure adds a failed delivery to an entry, and returns their number.
func (j *Journal) CountFailure(d *State, e *queue.Entry) int {
	n := uint16(min(d.Failures(e)+1, math.MaxUint16))
	j.putFailures(d, e.Seq, n, e.Stored)
	return int(n)
}

func (j *Journal) putFailures(d *State, seq uint64, n uint16, isStored bool) {
	d.SetFailures(seq, n)
	if isStored {
		j.PutRecord(fmt.Sprintf(failuresKey, d.ID, seq),
			binary.BigEndian.AppendUint16([]byte{failuresVersion}, n), nil)
	}
}

// SetFailures sets the number of failed deliveries of an entry, in memory only.
func (d *State) SetFailures(seq uint64, n uint16) {
	if d.failures == nil {
		d.failures = map[uint64]uint16{}
	}
	d.failures[seq] = n
}

// ForgetFailures is for a message that leaves its queue.
func (j *Journal) ForgetFailures(d *State, seq uint64, stored bool) {
	if d.failures != nil {
		j.forgetFailures(d, seq, stored)
	}
}

func (j *Journal) forgetFailures(d *State, seq uint64, stored bool) {
	if _, hasRecord := d.failures[seq]; stored && hasRecord {
		j.DeleteRecord(fmt.Sprintf(failuresKey, d.ID, seq))
	}
	delete(d.failures, seq)
	if len(d.failures) == 0 {
		d.failures = nil
	}
}

func (j *Journal) forgetAllFailures(d *State) {
	for _, seq := range slices.Sorted(maps.Keys(d.failures)) {
		j.forgetFailures(d, seq, j.rt.Persistent)
	}
}

// restoreFailures reads the number in a record. It reports false if it cannot, or if the message is
// certainly gone.
func restoreFailures(r *store.Record, find func(store.DestID) *State) bool {
	var id store.DestID
	var seq uint64
	_, err := fmt.Sscanf(r.Key, failuresKey, &id, &seq)
	d, band := find(id), message.BandOf(seq)
	if err != nil || len(r.Value) != 3 || r.Value[0] != failuresVersion ||
		d == nil || d.Queue == nil || d.count == 0 ||
		band >= d.Queue.Bands() || seq < d.Queue.OldestStored(band) {
		return false
	}
	d.SetFailures(seq, binary.BigEndian.Uint16(r.Value[1:]))
	return true
}
