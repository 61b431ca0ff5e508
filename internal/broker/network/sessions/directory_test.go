package sessions

import (
	"testing"

	"hopwire/internal/broker/network/channels"
)

func TestOnlyTheLatestListOfANeighbourCounts(t *testing.T) {
	current := &channels.Link{}
	parallel := &channels.Link{}
	p := &peerEntry{Run: 7, listNumber: 2, listLink: current}
	for _, c := range []struct {
		name      string
		mark      listMark
		link      *channels.Link
		isIgnored bool
	}{
		{"the list's own end", listMark{Ends: true}, current, false},
		{"another list's end", listMark{Ends: true}, parallel, true},
		{"an earlier list", listMark{Begins: true, Run: 7, Number: 1}, parallel, true},
		{"a later list", listMark{Begins: true, Run: 7, Number: 3}, parallel, false},
		{"a list after a restart", listMark{Begins: true, Run: 9, Number: 1}, parallel, false},
		{"a list after a downgrade", listMark{Begins: true, Run: 9}, parallel, false},
		{"a mark outside of any list", listMark{Relays: true}, parallel, false},
	} {
		if got := p.isOfOtherList(&c.mark, c.link); got != c.isIgnored {
			t.Errorf("%s: ignored is %v", c.name, got)
		}
	}
}
