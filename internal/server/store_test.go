package server

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"hopwire/client"
	"hopwire/internal/broker/journal"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/internal/store/mem"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// Leftovers of a deleted destination, such as its expiry index, must not apply to a new one.
func TestAnEmptiedStoreReusesNoDestinationID(t *testing.T) {
	st := mem.New()
	apply := func(ops ...store.Op) {
		t.Helper()
		if err := st.Apply([]*store.Batch{{Ops: ops}}); err != nil {
			t.Fatal(err)
		}
	}
	next := func() store.DestID {
		t.Helper()
		if err := deleteAll(st); err != nil {
			t.Fatal(err)
		}
		if left, err := st.Headers(); err != nil || len(left) > 0 {
			t.Fatalf("%d destinations are left: %v", len(left), err)
		}
		n, err := journal.ReadNextID(st)
		if err != nil {
			t.Fatal(err)
		}
		return n
	}
	put := func(id store.DestID) store.Op {
		return store.Op{Kind: store.PutHeader, Dest: id, Header: &store.Header{ID: id,
			Destination: message.Destination{Kind: message.Queue, Name: "q"}}}
	}
	if n := next(); n != 0 {
		t.Errorf("an empty store says that %d is next", n)
	}
	apply(put(3), put(7))
	if n := next(); n != 8 {
		t.Errorf("3 and 7 were there, next is %d", n)
	}
	apply(put(8), store.Op{Kind: store.PutMeta, Name: "nextDest", Value: []byte("12")})
	if n := next(); n != 12 {
		t.Errorf("12 was to be next, and is %d", n)
	}
}

// NetTxConnection of Apache.NMS parses the last four numbers as Int32, Int64, Int16 and Int16.
func TestNewBrokerIDsAreUniqueAndHaveTheNumbersThatNMSParses(t *testing.T) {
	shape := regexp.MustCompile(`^ID:.+-(\d+)-(\d+)-(\d+):(\d+)$`)
	now, seen := time.Now(), map[message.BrokerID]bool{}
	for range 1<<15 + 1 {
		id := newBrokerID(now)
		numbers := shape.FindStringSubmatch(string(id))
		if numbers == nil || seen[id] {
			t.Fatalf("%s has another shape, or was made before", id)
		}
		for i, bits := range []int{32, 64, 16, 16} {
			if _, err := strconv.ParseInt(numbers[i+1], 10, bits); err != nil {
				t.Fatalf("%s: %v", id, err)
			}
		}
		seen[id] = true
	}
}

// If the store or the temp store loses its directory, the broker stops without waiting for the
// disk.
func TestAFailureOfTheDiskEndsTheBrokerSoon(t *testing.T) {
	for _, c := range []struct{ name, folder string }{
		{"the spool", "tmp/b.hopwire"}, {"the store", "data"},
	} {
		dir := t.TempDir()
		var log bytes.Buffer
		s, err := Load(file(t, fmt.Sprintf(`dataDirectory="%s" tmpDataDirectory="%s/tmp"`, dir, dir),
			`<persistenceAdapter><kahaDB directory="`+dir+`/data"/></persistenceAdapter>`+narrow),
			Options{NoControl: true, Log: slog.New(slog.NewTextHandler(&log, nil))})
		if err != nil {
			t.Fatal(err)
		}
		b, err := s.Start(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		sent := new(atomic.Int64)
		go flood(t.Context(), b, c.folder == "data", sent)
		gone := filepath.Join(dir, filepath.FromSlash(c.folder))
		wait.For(t, wait.Timeout, "messages, and their folder", func() (string, bool) {
			// The temp store opens on demand, and an open that fails is merely repeated. A table
			// shows that it is open.
			tables, _ := filepath.Glob(filepath.Join(gone, "db", "*.sst")) // the pattern is valid
			open := c.folder == "data" || len(tables) > 0
			return fmt.Sprint(sent.Load(), " sent; ", tables), sent.Load() > 300 && open
		})
		// The removal fails if the broker creates a file in the middle of it.
		wait.For(t, wait.Timeout, "removed", func() (string, bool) {
			err := os.RemoveAll(gone)
			return fmt.Sprint(err), err == nil
		})
		removed := time.Now()
		select {
		case <-b.done:
			if b.err == nil || !strings.Contains(b.err.Error(), "the disk failed") {
				t.Errorf("%s: it ends with %v", c.name, b.err)
			}
		case <-time.After(wait.Timeout):
			t.Fatalf("%s is gone, and after %d messages the broker runs: %s", c.name, sent.Load(), &log)
		}
		t.Run("in time", func(t *testing.T) {
			need.Idle(t)
			if took := time.Since(removed); took > 15*time.Second {
				t.Errorf("%s: it ended after %v", c.name, took)
			}
		})
	}
}

// flood sends and counts messages until the broker stops.
func flood(ctx context.Context, b *Broker, durable bool, sent *atomic.Int64) {
	conn, err := client.Dial(ctx, "tcp://b", client.WithDialer(b.Dial))
	if err != nil {
		return
	}
	defer conn.Close(context.Background())
	s, err := conn.Session(ctx, client.AutoAck)
	if err != nil {
		return
	}
	o := []client.SendOption{client.NonPersistent()}
	if durable {
		o = nil
	}
	p, err := s.Producer(ctx, client.Queue("Q"), o...)
	for err == nil {
		if err = p.Send(ctx, client.NewText(strings.Repeat("x", 10_000))); err == nil {
			sent.Add(1)
		}
	}
}
