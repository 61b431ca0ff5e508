package journal

import (
	"testing"

	"hopwire/internal/store"
)

// Each batch has one large write, such as a commit, at another place among many small ones.
func TestPooledGroupsDoNotAllGrowToTheLargestWrite(t *testing.T) {
	const groups, largeOps = 200, 500
	var j Journal
	for large := range 5 * groups {
		for i := range groups {
			ops := 1
			if i == large%groups {
				ops = largeOps
			}
			opened := j.Begin()
			for range ops {
				j.change(nil, nil, &store.Op{Kind: store.PutMessage}, 0)
			}
			j.End(opened)
		}
		written := j.next
		j.next = j.newBatch()
		j.recycle(&written)
	}
	room := 0
	for _, g := range j.freeGroups.free {
		room += cap(g.ops)
	}
	if want := groups*smallGroupOps + 2*largeOps; room > want {
		t.Errorf("the pooled groups have room for %d ops, want at most %d", room, want)
	}
}
