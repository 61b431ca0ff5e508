package ingress

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/broker/core"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/journal"
	"hopwire/internal/broker/network/peers"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
	"hopwire/internal/store"
)

// idleWorld is a clock that stands still, an empty store and an empty commit queue.
type idleWorld struct {
	loop.Env
	journal.Storage
}

func (idleWorld) Mono() time.Duration { return 0 }

func (idleWorld) Wall() int64 { return 0 }

func (idleWorld) Space() store.Space { return store.Space{FreeBytes: -1} }

func (idleWorld) CommitsQueued() bool { return false }

// newBlockedSends returns an Ingress and the empty list of one of its queues.
func newBlockedSends() (*Ingress, *blockedSends) {
	rt := &core.Runtime{Env: idleWorld{}, Persistent: true, Observe: func(event.Event) {}}
	j := journal.New(rt, idleWorld{}, nil, journal.Config{})
	dests := dest.New(rt, j, dest.Config{Policies: &policy.Map{}})
	in := New(Deps{Runtime: rt, Journal: j, Dests: dests, Peers: peers.New(rt, j, nil)}, Config{})
	in.SetHooks(nil, idleWorld{})
	return in, &in.stateOf(dests.Get(message.Destination{Kind: message.Queue, Name: "q"})).blocked
}

// searchPredecessor is the model for predecessor: it searches all blocked sends.
func searchPredecessor(q *blockedSends, s *Send) *Send {
	overtakes := s.Peer != nil && q.dest.Stores(s.Message)
	for _, p := range slices.Backward(q.sends) {
		if q.has(p) && p.Message.ID.Producer == s.Message.ID.Producer && (!overtakes || p.wait.stored) {
			return p
		}
	}
	return nil
}

func TestPredecessorIsLastBlockedSendOfProducer(t *testing.T) {
	for seed := range uint64(20) {
		r := rand.New(rand.NewPCG(seed, 1))
		in, q := newBlockedSends()
		var blocked []*Send
		for range 2000 {
			p := message.ProducerID{Connection: "c", Session: 1, Value: r.Int64N(3)}
			s := in.newSend(&message.Message{ID: message.MessageID{Producer: p}, Persistent: r.IntN(2) == 0})
			if r.IntN(2) == 0 {
				s.Peer = &network.Peer{}
			}
			if got, want := q.predecessor(s), searchPredecessor(q, s); got != want {
				t.Fatalf("seed %d: the predecessor is %p, want %p", seed, got, want)
			}
			switch n := r.IntN(len(blocked) + 1); {
			case n == len(blocked) || r.IntN(2) == 0:
				in.block(q, s, classOf(q.dest, s), message.MemoryFull)
				blocked = append(blocked, s)
			case r.IntN(5) == 0:
				q.reclassify(blocked[n], inMemoryTx&^blocked[n].wait.class, r.IntN(2) == 0)
			default:
				q.remove(blocked[n])
				blocked = slices.Delete(blocked, n, n+1)
			}
		}
		for _, s := range blocked {
			q.remove(s)
		}
		if len(q.byProducer) != 0 {
			t.Fatalf("seed %d: no send is blocked, but these producers are listed: %v", seed, q.byProducer)
		}
	}
}
