// Package journaltest writes KahaDB journals for tests, in the cases that a real broker does not
// produce on demand. test/interop has the tests with real brokers.
package journaltest

import (
	"encoding/binary"
	"fmt"
	"hash/adler32"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"hopwire/internal/domain/message"
	"hopwire/internal/netio/wire"
	"hopwire/openwire"
)

// Record is a command of a journal: its type, its length and its fields.
type Record []byte

func record(kind byte, fields ...[]byte) Record {
	body := slices.Concat(fields...)
	return append(binary.AppendUvarint([]byte{kind}, uint64(len(body))), body...)
}

func number(field byte, n int64) []byte {
	return binary.AppendUvarint([]byte{field << 3}, uint64(n))
}

func data(field byte, parts ...[]byte) []byte { return record(field<<3|2, parts...) }

func text(field byte, s string) []byte { return data(field, []byte(s)) }

func destination(field byte, d message.Destination) []byte {
	kind := int64(0)
	if d.IsTopic() {
		kind = 1
	}
	return data(field, number(1, kind), text(2, d.Name))
}

// Tx is an XA transaction with a format id. The zero value is no transaction.
type Tx struct {
	Format int64
	Name   string
}

func (tx Tx) field() []byte {
	if tx.Name == "" {
		return nil
	}
	return data(1, data(2, number(1, tx.Format), text(2, "b"), text(3, tx.Name)))
}

// Message returns a persistent text message with a number in its id.
func Message(to message.Destination, n int64, body string) *message.Message {
	producer := message.ProducerID{Connection: "ID:host.example-41234-1700000000000-1:1", Value: 1}
	return &message.Message{ID: message.MessageID{Producer: producer, Sequence: n},
		Producer: producer, Destination: to, Body: message.TextBody, Persistent: true, Priority: 4,
		Content: []byte(body)}
}

func stored(m *message.Message) []byte {
	frame, err := wire.NewEncoder(openwire.Format{Version: openwire.MaxVersion}).Append(nil, m)
	if err != nil {
		panic(err) // only a test's mistake can cause it
	}
	return frame
}

// Add stores a message.
func (tx Tx) Add(m *message.Message) Record {
	return record(1, tx.field(), destination(2, m.Destination), text(3, m.ID.String()),
		data(4, stored(m)), number(5, int64(m.Priority)), number(6, 0))
}

// Remove acknowledges a message of a queue.
func (tx Tx) Remove(m *message.Message) Record {
	return record(2, tx.field(), destination(2, m.Destination), text(3, m.ID.String()))
}

// Prepare prepares the transaction.
func (tx Tx) Prepare() Record { return record(3, tx.field()) }

// Commit commits the transaction.
func (tx Tx) Commit() Record { return record(4, tx.field()) }

// Trace is the record that a broker writes when it starts.
func Trace() Record { return record(0, text(1, "LOADED")) }

// Rewritten is the first record of a file that holds the compacted acknowledgements of the older
// file source.
func Rewritten(source int64) Record { return record(16, number(1, source)) }

// AddJob schedules a message.
func AddJob(id string, m *message.Message, due, repeat int64) Record {
	return record(11, text(2, id), text(4, ""), number(7, repeat), data(8, stored(m)), number(9, due))
}

// RescheduleJob moves a job that has fired.
func RescheduleJob(id string, was, due, fired int64) Record {
	return record(12, text(2, id), number(3, was), number(4, due), number(5, fired))
}

// RemoveJob removes the job that is due at a time, or -1 for any.
func RemoveJob(id string, due int64) Record { return record(13, text(2, id), number(3, due)) }

// RemoveJobs removes the jobs of a range of times.
func RemoveJobs(from, until int64) Record { return record(14, number(2, from), number(3, until)) }

// File returns a journal file with one batch for each record.
func File(records ...Record) (file []byte) {
	for _, r := range records {
		body := append(append(binary.BigEndian.AppendUint32(nil, uint32(5+len(r))), 1), r...)
		file = append(file, "\x00\x00\x00\x1c\x02WRITE BATCH"...)
		file = binary.BigEndian.AppendUint32(file, uint32(len(body)))
		file = append(binary.BigEndian.AppendUint64(file, uint64(adler32.Checksum(body))), body...)
	}
	return append(file, "-qMa4"...)
}

// Write writes journal files, by their numbers.
func Write(t testing.TB, dir string, files map[int][]byte) {
	t.Helper()
	if err := os.MkdirAll(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	for n, file := range files {
		path := filepath.Join(dir, fmt.Sprintf("db-%d.log", n))
		if err := os.WriteFile(path, file, 0o600); err != nil {
			t.Fatal(err)
		}
	}
}
