package check

import (
	"testing"

	"hopwire/internal/domain/message"
	"hopwire/internal/sim"
)

func TestOnlyForwardsThatAFullQueueBlocksMayStay(t *testing.T) {
	queue := message.Destination{Kind: message.Queue, Name: "Q"}
	here, peer := place{&sim.Node{}, queue}, place{&sim.Node{}, queue}
	otherQueue := place{peer.node, message.Destination{Kind: message.Queue, Name: "R"}}
	for name, c := range map[string]struct {
		inFlight int
		other    backlog
		mayStay  bool
	}{
		"all are blocked":       {3, backlog{place: peer, size: 9, blocked: 3}, true},
		"one is not forwarded":  {2, backlog{place: peer, size: 9, blocked: 3}, false},
		"one is not blocked":    {3, backlog{place: peer, size: 9, blocked: 2}, false},
		"another queue is full": {3, backlog{place: otherQueue, size: 9, blocked: 3}, false},
		"both wait":             {3, backlog{place: peer, size: 9, inFlight: 9, blocked: 3}, false},
	} {
		b := backlog{place: here, size: 3, inFlight: c.inFlight}
		if got := b.isBlockedByPeers([]backlog{b, c.other}); got != c.mayStay {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
