package disk

import (
	"maps"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/test/kit/need"
)

func inBand(band int, position store.Seq) store.Seq {
	return store.Seq(message.BandStart(band)) + position
}

// withAllBands lets a header's destination have any position in each priority band.
func withAllBands(h *store.Header) {
	for b := 1; b < message.Bands; b++ {
		h.Bands = append(h.Bands, store.Band{Head: inBand(b, 1), Reserved: inBand(b, 1<<40)})
	}
}

func TestATopicMessageStaysExactlyWhileAnyBandRefersToIt(t *testing.T) {
	fs := vfs.NewMem()
	s := openMem(t, fs)
	s.stopTidying(t)
	ops, kept := topicHeaders(), map[store.Seq]store.Seq{}
	for _, op := range ops {
		if op.Header.ID == slowOne {
			withAllBands(op.Header)
		}
	}
	for i := range 110 {
		position := store.Seq(1 + i*windowSeqs/20) // over several windows
		kept[position] = inBand(i%message.Bands, position)
		ops = append(append(ops, published(position, 10)...),
			store.Op{Kind: store.PutReference, Dest: slowOne, Seq: kept[position], Source: theLog})
	}
	s.mustApply(t, ops...)
	check := func(when string) {
		t.Helper()
		s.reclaimAll(t)
		if got, want := s.seqsOf(t, theLog), slices.Sorted(maps.Keys(kept)); !slices.Equal(got, want) {
			t.Fatalf("%s the log has %v, want %v", when, got, want)
		}
	}
	check("at first")
	for position, seq := range kept {
		if seq.Band()%2 == 1 {
			s.mustApply(t, store.Op{Kind: store.DeleteMessage, Dest: slowOne, Seq: seq})
			delete(kept, position)
		}
	}
	check("after acknowledgements")
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	s = openMem(t, fs)
	defer s.Close()
	s.stopTidying(t)
	s.reclaimer.pass = []span{allSeqs}
	check("after a restart")
	s.mustApply(t, store.Op{Kind: store.DropDestination, Dest: slowOne})
	clear(kept)
	check("after the unsubscribe")
}

func TestABacklogOfTenPrioritiesIsNotWrittenAgainAndAgain(t *testing.T) {
	need.Long(t)
	l := newBacklogs(t, 1, 1<<20)
	for range 96 {
		b := l.batch(256, 1<<10)
		for i := range b.Ops {
			if op := &b.Ops[i]; op.Kind == store.PutHeader {
				withAllBands(op.Header)
				op.Header.Bytes = int64(l.next) << 10
			} else {
				op.Seq = inBand(1+i%10, op.Seq)
			}
		}
		l.commit(b)
	}
	m := l.db.Metrics()
	if flushed, again := m.Levels[0].TableBytesFlushed,
		m.Total().TableBytesCompacted; again > flushed/2 {
		t.Errorf("of %d bytes, compactions wrote %d\n%s", flushed, again, m)
	}
}
