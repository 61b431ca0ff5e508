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
	full := func(p place, inFlight, blocked int) backlog {
		return backlog{place: p, size: 9, inFlight: inFlight, blocked: blocked,
			waits: []message.Reason{message.DestinationFull}}
	}
	third := backlog{place: place{&sim.Node{}, queue}, size: 1, inFlight: 1}
	relay := func(from, to place) backlog {
		x := full(from, 9, 3)
		x.next = to.node
		return x
	}
	for name, c := range map[string]struct {
		inFlight int
		others   []backlog
		mayStay  bool
	}{
		"all are blocked":       {3, []backlog{full(peer, 0, 3)}, true},
		"one is not forwarded":  {2, []backlog{full(peer, 0, 3)}, false},
		"one is not blocked":    {3, []backlog{full(peer, 0, 2)}, false},
		"one may be another's":  {3, []backlog{full(peer, 0, 3), third}, false},
		"the peer is not full":  {3, []backlog{{place: peer, size: 9, blocked: 3}}, false},
		"another queue is full": {3, []backlog{full(otherQueue, 0, 3)}, false},
		"both wait":             {3, []backlog{full(peer, 9, 3)}, false},

		"the peer is blocked too": {3, []backlog{relay(peer, third.place), full(third.place, 0, 9)},
			true},
		"two wait for each other beside a full queue": {3, []backlog{relay(peer, third.place),
			relay(third.place, peer), full(place{&sim.Node{}, queue}, 0, 15)}, false},
	} {
		b := backlog{place: here, size: 3, inFlight: c.inFlight}
		if got := b.isBlockedByPeers(append(c.others, b)); got != c.mayStay {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
