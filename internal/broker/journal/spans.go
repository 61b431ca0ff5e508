package journal

import (
	"encoding/binary"
	"fmt"
	"slices"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// Each Span has a record under "failures/span/DESTINATION/FROM". Its value is spanVersion, and then
// To and Oldest in 8 bytes each. The records only save reads, so it does no harm that releases up
// to 0.6.0 delete them.
const (
	spanPrefix  = failuresPrefix + "span/"
	spanKey     = spanPrefix + "%d/%d"
	spanVersion = 1
	spanBytes   = 17
)

// Span says that no message of a queue with From <= sequence < To has an order time before Oldest.
// After a restart, package network/groups thus knows which parts of a backlog it need not read yet.
type Span struct {
	From, To uint64
	Oldest   int64
}

// Spans returns the spans of a queue, in no particular order. Callers must not modify the result.
func (d *State) Spans() []Span { return d.spans }

// PutSpan stores a span, which must not overlap another.
func (j *Journal) PutSpan(d *State, s Span) {
	d.spans = append(d.spans, s)
	if j.rt.Persistent {
		value := binary.BigEndian.AppendUint64([]byte{spanVersion}, s.To)
		value = binary.BigEndian.AppendUint64(value, uint64(s.Oldest))
		j.PutRecord(fmt.Sprintf(spanKey, d.ID, s.From), value, nil)
	}
}

// DeleteSpans deletes the spans that isObsolete selects.
func (j *Journal) DeleteSpans(d *State, isObsolete func(Span) bool) {
	d.spans = slices.DeleteFunc(d.spans, func(s Span) bool {
		if !isObsolete(s) {
			return false
		}
		if j.rt.Persistent {
			j.DeleteRecord(fmt.Sprintf(spanKey, d.ID, s.From))
		}
		return true
	})
}

// restoreSpan reads the record of a span, and reports whether the span is still of use.
func restoreSpan(r *store.Record, find func(store.DestID) *State) bool {
	var id store.DestID
	var s Span
	_, err := fmt.Sscanf(r.Key, spanKey, &id, &s.From)
	if err != nil || len(r.Value) != spanBytes || r.Value[0] != spanVersion {
		return false
	}
	s.To = binary.BigEndian.Uint64(r.Value[1:])
	s.Oldest = int64(binary.BigEndian.Uint64(r.Value[9:]))
	d, band := find(id), message.BandOf(s.From)
	if d == nil || d.Queue == nil || band >= d.Queue.Bands() {
		return false
	}
	// The sequences from NextSeq on were not stored, and will be given to other messages.
	if s.To <= max(s.From, d.Queue.OldestStored(band)) || s.To > d.Queue.NextSeq(band) {
		return false
	}
	d.spans = append(d.spans, s)
	return true
}
