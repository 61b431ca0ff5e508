package disk_test

import (
	"math"
	"os"
	"path/filepath"
	"testing"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/internal/store/disk/repair"
)

// prioritizedStore has queue 1, topic log 2 and its subscription 3, with 50 messages each over all
// priority bands. The headers and the messages are in separate tables, and it returns the former.
func prioritizedStore(t *testing.T) (f *testStore, headers string) {
	f = newTestStore(t)
	f.settleAndHold()
	queue := message.Destination{Kind: message.Queue, Name: "q"}
	topic := message.Destination{Kind: message.Topic, Name: "t"}
	var bands []store.Band
	for b := 1; b < message.Bands; b++ {
		start := store.Seq(message.BandStart(b))
		bands = append(bands, store.Band{Head: start + 1, Reserved: start + 51})
	}
	sub := store.Op{Kind: store.PutHeader, Header: &store.Header{ID: 3, Destination: topic, Head: 1,
		Reserved: 1, Count: 50, Bands: bands, Subscription: &store.Subscription{Name: "s"}}}
	f.apply([]store.Op{sub}) // its definition must outlive its header
	before, _ := filepath.Glob(filepath.Join(f.dir, "db", "*.sst"))
	f.apply([]store.Op{
		{Kind: store.PutHeader, Header: &store.Header{ID: 1, Destination: queue, Head: 1, Reserved: 1,
			Count: 50, Bands: bands}},
		{Kind: store.PutHeader, Header: &store.Header{ID: 2, Destination: topic, Head: 1,
			Reserved: 51}}})
	after, _ := filepath.Glob(filepath.Join(f.dir, "db", "*.sst"))
	if len(before) != 1 || len(after) != 2 {
		t.Fatalf("the tables are %v and then %v", before, after)
	}
	var ops []store.Op
	for position := store.Seq(1); position <= 50; position++ {
		seq := bands[position%10].Head - 1 + position
		ops = append(ops,
			store.Op{Kind: store.PutMessage, Dest: 1, Seq: seq,
				Message: &message.Message{Destination: queue, Timestamp: int64(position)}},
			store.Op{Kind: store.PutMessage, Dest: 2, Seq: position,
				Message: &message.Message{Destination: topic, Timestamp: int64(position)}},
			store.Op{Kind: store.PutReference, Dest: 3, Seq: seq, Source: 2})
	}
	f.apply(ops)
	f.close()
	return f, after[1]
}

func TestARepairRebuildsTheBandsOfALostHeader(t *testing.T) {
	f, headers := prioritizedStore(t)
	if err := os.Remove(headers); err != nil {
		t.Fatal(err)
	}
	if _, err := repair.Run(t.Context(), repair.Options{Dir: f.dir}); err != nil {
		t.Fatal(err)
	}
	f.open()
	all, err := f.s.Headers()
	if err != nil || len(all) != 3 {
		t.Fatalf("the headers are %+v, %v", all, err)
	}
	for _, h := range []store.Header{all[0], all[2]} {
		messages, unreadable := f.all(h.ID, math.MaxUint64)
		if len(messages) != 50 || h.Count != 50 || len(h.Bands) != 10 || len(unreadable) > 0 {
			t.Errorf("%d messages and %d unreadable ranges under %+v", len(messages), len(unreadable), h)
		}
		for seq, s := range messages {
			if !h.Allows(seq) || s.Message.Timestamp != int64(seq.Position()) {
				t.Errorf("position %d of band %d has message %d, under %+v", seq.Position(), seq.Band(),
					s.Message.Timestamp, h)
			}
		}
	}
	for _, b := range all[0].Bands { // it is unknown which messages were delivered
		if b.DeliveredBelow != b.Reserved || b.Reserved.Position() <= 1<<20 {
			t.Errorf("a rebuilt band is %+v", b)
		}
	}
}
