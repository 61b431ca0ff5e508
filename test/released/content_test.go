package released

import (
	"archive/tar"
	"compress/gzip"
	"crypto/sha256"
	"errors"
	"flag"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/internal/store/disk"
	"hopwire/test/kit/must"
)

// The flag is not called -update: a listing that today's code wrote would prove nothing.
var record = flag.Bool("record", false, "write the listings; only in a checkout of the release")

var archives = []string{"format1", "format2", "format3", "format4", "format5", "format6", "network"}

func TestReleasedStoresHaveTheContentThatTheReleaseRead(t *testing.T) {
	for _, name := range archives {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			data := unpack(t, name)
			formats, err := filepath.Glob(filepath.Join(data, "*", "format"))
			if err != nil || len(formats) == 0 {
				t.Fatal("no store in the archive:", err)
			}
			got := &listing{t: t}
			for _, format := range formats {
				got.store(filepath.Dir(format))
			}
			golden := filepath.Join("testdata", name+".txt")
			if *record {
				must.OK(t, os.WriteFile(golden, []byte(got.String()), 0o600))
			}
			want, err := os.ReadFile(golden)
			must.OK(t, err)
			if got.String() != string(want) {
				t.Errorf("the content differs from %s:\n%s", golden, got)
			}
		})
	}
}

// listing describes everything that stores return. It prints values and never the names of Go
// fields, so that it stays the same when those are renamed.
type listing struct {
	strings.Builder
	t *testing.T
}

func (l *listing) line(format string, args ...any) { fmt.Fprintf(l, format+"\n", args...) }

func (l *listing) store(dir string) {
	s, err := disk.Open(l.t.Context(), disk.Options{Dir: dir, NoWait: true, ReserveBytes: -1,
		OnWarning: func(line string) { l.t.Error(line) }})
	must.OK(l.t, err)
	defer s.Close()
	// Read after Open, to show that opening does not raise the format.
	format, err := os.ReadFile(filepath.Join(dir, "format"))
	must.OK(l.t, err)
	l.line("== %s: %s", filepath.Base(dir), strings.TrimSpace(string(format)))
	headers, err := s.Headers()
	must.OK(l.t, err)
	for _, h := range headers {
		l.header(&h)
		page, err := s.Page(store.PageRequest{Dest: h.ID, To: math.MaxUint64})
		must.OK(l.t, err)
		for _, stored := range page {
			must.OK(l.t, stored.Damage)
			l.line("  message %d, redelivered %d", stored.Seq, stored.Redelivery)
			l.message(stored.Message)
		}
		l.dedup(s, h.ID)
	}
	expiring, err := s.Expired(nil, math.MaxInt64, 100)
	must.OK(l.t, err)
	for _, e := range expiring {
		l.line("expiration of message %d in %d: %d", e.Seq, e.Dest, e.Expiration)
	}
	must.OK(l.t, s.Close())
	l.keys(dir)
}

func (l *listing) header(h *store.Header) {
	l.line("destination %d %q: head %d, reserved %d, count %d, bytes %d, delivered %d, forwarded %v",
		h.ID, h.Destination, h.Head, h.Reserved, h.Count, h.Bytes, h.DeliveredBelow, h.ForwardedBelow)
	if s := h.Subscription; s != nil {
		l.line("  subscription %q %q, selector %q, no local %v", s.ClientID, s.Name, s.Selector,
			s.NoLocal)
	}
	if p := h.Prepared; p != nil {
		l.line("  prepared %v at %d: acks %v, in chunks %d, lost %d, resent %v", p.ID, p.Time, p.Acks,
			p.Ahead, p.Lost, p.Resent)
	}
}

func (l *listing) message(m *message.Message) {
	l.line("    id %v, producer %v, transaction %v, path %v", m.ID, m.Producer, m.Transaction,
		m.BrokerPath)
	l.line("    to %q, originally %q, reply to %q, correlation %q, type %q, group %q %d, user %q",
		m.Destination, m.OriginalDestination, m.ReplyTo, m.CorrelationID, m.Type, m.GroupID,
		m.GroupSequence, m.UserID)
	l.line("    persistent %v, priority %d, sent %d, expires %d, in %d, out %d, broker sequence %d",
		m.Persistent, m.Priority, m.Timestamp, m.Expiration, m.BrokerInTime, m.BrokerOutTime,
		m.BrokerSequence)
	content := fmt.Sprintf("%q", m.Content)
	if len(m.Content) > 100 {
		content = fmt.Sprintf("of %d bytes, SHA-256 %x", len(m.Content), sha256.Sum256(m.Content))
	}
	l.line("    properties %q, body kind %d, content %s", m.Properties, m.Body, content)
}

func (l *listing) dedup(s *disk.Store, id store.DestID) {
	state, err := s.Dedup(id)
	must.OK(l.t, errors.Join(err, state.Damage))
	for _, p := range state.Peers {
		sum := sha256.New()
		for _, r := range p.List {
			fmt.Fprintf(sum, "%d %x\n", r.N, r.Key[:])
		}
		l.line("  %d dedup records of %s, next %d, SHA-256 %x", len(p.List), p.Peer, p.Next,
			sum.Sum(nil))
	}
	for _, p := range state.Producers {
		must.OK(l.t, p.Damage)
		l.line("  window of %v: %x", p.Producer, p.Window.Append(nil))
	}
}

// keys lists the metadata, whose names only pebble can enumerate, and counts the keys of each kind.
// The counts show which kinds of record the test data covers.
func (l *listing) keys(dir string) {
	db, err := pebble.Open(filepath.Join(dir, "db"), &pebble.Options{ReadOnly: true})
	must.OK(l.t, err)
	it, err := db.NewIter(nil)
	must.OK(l.t, err)
	counts := map[string]int{}
	var names []string
	for ok := it.First(); ok; ok = it.Next() {
		counts[string(it.Key()[:1])]++
		if name, isMeta := strings.CutPrefix(string(it.Key()), "M"); isMeta {
			names = append(names, name)
		}
	}
	must.OK(l.t, errors.Join(it.Close(), db.Close()))

	s, err := disk.Open(l.t.Context(), disk.Options{Dir: dir, NoWait: true, ReserveBytes: -1})
	must.OK(l.t, err)
	defer s.Close()
	for _, name := range names {
		value, err := s.Meta(name)
		must.OK(l.t, err)
		l.line("metadata %s: %#q", name, value)
	}
	l.line("keys by kind: %v", counts)
}

// unpack extracts an archive into a new directory, which then has one directory per broker.
func unpack(t *testing.T, name string) (data string) {
	t.Helper()
	f, err := os.Open(filepath.Join("testdata", name+".tar.gz"))
	must.OK(t, err)
	defer f.Close()
	zip, err := gzip.NewReader(f)
	must.OK(t, err)
	data = t.TempDir()
	for r := tar.NewReader(zip); ; {
		h, err := r.Next()
		if errors.Is(err, io.EOF) {
			return data
		}
		must.OK(t, err)
		content, err := io.ReadAll(r)
		must.OK(t, err)
		path := filepath.Join(data, h.Name)
		must.OK(t, os.MkdirAll(filepath.Dir(path), 0o700))
		must.OK(t, os.WriteFile(path, content, 0o600))
	}
}
