package journal

import (
	"encoding/binary"
	"fmt"
	"math"

	"hopwire/internal/broker/queue"
	"hopwire/internal/store"
)

// The header has the bound of a band's cover. If the cover has gaps, because a selector or a
// message group has left messages behind, the same batch has a record under
// "failures/undelivered/DESTINATION/BAND". Its value is gapsVersion and then uvarints: the bound,
// and for each gap its distance from the previous one and its length.
//
// Without the record, too many messages are marked, which is the safe side. Version 0.3.0 delivers
// from a gap without closing it, but deletes the records under "failures/" that it cannot read.
const (
	gapsPrefix  = failuresPrefix + "undelivered/"
	gapsKey     = gapsPrefix + "%d/%d"
	gapsVersion = 1
)

// storeGaps adds the record of a band's current cover to the batch, if it has changed.
func (j *Journal) storeGaps(d *State, band int) {
	switch m := &d.marks[band]; {
	case m.current.Equal(m.handedOver):
	case m.current.HasGaps():
		j.PutRecord(fmt.Sprintf(gapsKey, d.ID, band), encodeGaps(m.current), nil)
	case m.handedOver.HasGaps():
		j.DeleteRecord(fmt.Sprintf(gapsKey, d.ID, band))
	}
}

func (j *Journal) forgetGaps(d *State) {
	for band := range d.marks {
		if d.marks[band].handedOver.HasGaps() {
			j.DeleteRecord(fmt.Sprintf(gapsKey, d.ID, band))
		}
	}
}

func encodeGaps(c queue.Cover) []byte {
	b := binary.AppendUvarint([]byte{gapsVersion}, c.Below())
	var end uint64
	for _, g := range c.Gaps() {
		b = binary.AppendUvarint(b, g.From-end)
		b = binary.AppendUvarint(b, g.To-g.From)
		end = g.To
	}
	return b
}

func decodeGaps(b []byte) (c queue.Cover, ok bool) {
	if len(b) == 0 || b[0] != gapsVersion {
		return c, false
	}
	var numbers []uint64
	for b = b[1:]; len(b) > 0; {
		n, size := binary.Uvarint(b)
		if size <= 0 || n > math.MaxInt64 {
			return c, false
		}
		numbers = append(numbers, n)
		b = b[size:]
	}
	if len(numbers)%2 == 0 {
		return c, false
	}
	below := numbers[0]
	var gaps []queue.Range
	var end uint64
	for pair := numbers[1:]; len(pair) > 0; pair = pair[2:] {
		from := end + pair[0]
		end = from + pair[1]
		if from > below || end > below {
			return c, false
		}
		gaps = append(gaps, queue.Range{From: from, To: end})
	}
	c = queue.NewCover(below, gaps...)
	return c, c.HasGaps()
}

// restoreGaps reads a record of gaps, and reports whether it belongs to its queue's header. A
// repair changes the header alone.
func restoreGaps(r *store.Record, find func(store.DestID) *State) bool {
	var id store.DestID
	var band int
	if _, err := fmt.Sscanf(r.Key, gapsKey, &id, &band); err != nil {
		return false
	}
	d := find(id)
	if d == nil || band < 0 || band >= len(d.marks) {
		return false
	}
	m := &d.marks[band]
	stored, ok := decodeGaps(r.Value)
	if !ok || stored.Below() != m.durable.Below() {
		return false
	}
	m.restore(stored, m.boot.Below())
	return true
}
