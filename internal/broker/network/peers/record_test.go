package peers

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"hopwire/internal/domain/message"
)

// Meta implements journal.MetaReader.
func (r *Record) Meta(string) ([]byte, error) { return r.Text, nil }

func TestARecordOfManyPeersIsRarelyRewrittenAndReadsBack(t *testing.T) {
	var r Record
	days, lines := map[message.BrokerID]int64{}, 0
	const changes = 2000
	for i := range int64(changes) {
		peer := message.BrokerID(fmt.Sprint("ID:", i%900))
		days[peer] = i
		if !r.Append(peer, i) {
			r.Rewrite(slices.Sorted(maps.Keys(days)), func(p message.BrokerID) int64 { return days[p] })
			lines += len(days)
		}
		if i%100 != 99 {
			continue
		}
		if got, err := ReadLastSeen(&r); err != nil || !maps.Equal(got, days) {
			t.Fatalf("change %d: read %d of %d peers, or other days: %v", i, len(got), len(days), err)
		}
	}
	if lines > 10*changes {
		t.Errorf("%d changes formatted %d lines", changes, lines)
	}
}
