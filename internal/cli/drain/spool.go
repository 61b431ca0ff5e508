package drain

import (
	"fmt"
	"os"
	"slices"

	"hopwire/internal/domain/message"
	"hopwire/internal/store/record"
)

// spool keeps the messages of durable subscriptions in a temporary file, once each, so that they
// can be published in one order although each subscription lists them in its own.
type spool struct {
	file *os.File
	size int64
	rows map[int64]*row // by broker sequence
}

// row is a message in the spool.
type row struct {
	sequence int64
	offset   int64
	length   int
	holders  []*Subscription // those that have it pending
}

func newSpool() (*spool, error) {
	f, err := os.CreateTemp("", "hopwire-drain-")
	if err != nil {
		return nil, spoolError(err)
	}
	_ = os.Remove(f.Name()) // so that a killed drain leaves nothing; on Windows close removes it
	return &spool{file: f, rows: map[int64]*row{}}, nil
}

func spoolError(err error) error {
	return fmt.Errorf("the subscriptions' messages need space in a temporary file (TMPDIR): %w", err)
}

func (s *spool) close() {
	s.file.Close()
	_ = os.Remove(s.file.Name())
}

// add records that a subscription has a message, and reports whether that is new.
func (s *spool) add(m *message.Message, holder *Subscription) (bool, error) {
	r := s.rows[m.BrokerSequence]
	if r == nil {
		rec, _ := record.AppendMessage(nil, nil, m, record.Inline)
		rec = append(append(rec, m.Properties...), m.Content...)
		if _, err := s.file.Write(rec); err != nil {
			return false, spoolError(err)
		}
		r = &row{sequence: m.BrokerSequence, offset: s.size, length: len(rec)}
		s.rows[r.sequence], s.size = r, s.size+int64(len(rec))
	}
	if n := len(r.holders); n > 0 && r.holders[n-1] == holder {
		return false, nil
	}
	r.holders = append(r.holders, holder)
	return true, nil
}

// until returns the rows up to a sequence, in order.
func (s *spool) until(last int64) (rows []*row) {
	for _, r := range s.rows {
		if r.sequence <= last {
			rows = append(rows, r)
		}
	}
	slices.SortFunc(rows, func(a, b *row) int { return int(a.sequence - b.sequence) })
	return rows
}

func (s *spool) read(r *row) (*message.Message, error) {
	rec := make([]byte, r.length)
	if _, err := s.file.ReadAt(rec, r.offset); err != nil {
		return nil, err
	}
	return record.DecodeMessage(rec, nil)
}
