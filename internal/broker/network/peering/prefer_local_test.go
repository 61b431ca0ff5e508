package peering

import (
	"testing"
	"time"

	"hopwire/internal/domain/network"
)

func TestTheLoadOfAnOlderPeerFollowsFromItsRoom(t *testing.T) {
	s := creditPool{prefetch: 2000, consumers: 2}
	for text, want := range map[string]int{"2002 0": 0, "1972 0": 30, "-5 0": 2007, "4000 0": 0,
		"2 0 trial": 0, "0 0 trial": 2, "0 0 load 7 trial": 7} {
		r, ok := network.ParseCapacityReport("hopwire/3 capacity 1 " + text)
		if got := s.loadIn(r); !ok || got != want {
			t.Errorf("%s: the load is %d, want %d", text, got, want)
		}
	}
}

func TestABacklogThatABrokerHandsToOthersDoesNotCountAsFinished(t *testing.T) {
	const round = 40 * time.Millisecond
	for perSecond, wantsStock := range map[int64]bool{0: false, 5: false, 2000: true} {
		l := remoteLoad{reported: 90}
		l.update(20, 0, 3600*perSecond, round, round)
		if (l.stock > l.reported) != wantsStock {
			t.Errorf("at %d a second, the stock is %d", perSecond, l.stock)
		}
	}
}
