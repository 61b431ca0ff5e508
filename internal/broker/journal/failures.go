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

// WithFailures returns the message of a redelivered entry as a bridge forwards it.
func (d *State) WithFailures(e *queue.Entry) *message.Message {
	n := int32(d.Failures(e))
	if n == carriedFailures(e.Message) {
		return e.Message
	}
	m := e.Message.Clone()
	err := m.SetProperties(message.Property{Name: failuresProperty, Value: n})
	if err != nil { // the peer then counts from 0
		return e.Message
	}
	return m
}

// CountFailure adds a failed delivery to an entry, and returns their number.
func (j *Journal) CountFailure(d *State, e *queue.Entry) int {
	n := uint16(min(d.Failures(e)+1, math.MaxUint16))
	d.SetFailures(e.Seq, n)
	if e.Stored {
		j.PutRecord(fmt.Sprintf(failuresKey, d.ID, e.Seq),
			binary.BigEndian.AppendUint16([]byte{failuresVersion}, n), nil)
	}
	return int(n)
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
	if stored && d.failures[seq] > 0 {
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
