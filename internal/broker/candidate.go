package broker

import (
	"time"

	"hopwire/internal/message"
	"hopwire/internal/network"
)

// candidate is a copy as a bridge's filter sees it.
type candidate struct {
	b          *Broker
	dest       *destination
	m          *message.Message
	redelivery int32
	arrived    time.Duration
	now        time.Duration
	underway   bool
	standbys   bool // the local consumers wait behind an exclusive consumer of the peer
}

// Message implements network.Candidate.
func (k *candidate) Message() *message.Message { return k.m }

// Redelivery implements network.Candidate.
func (k *candidate) Redelivery() int32 { return k.redelivery }

// Arrived implements network.Candidate.
func (k *candidate) Arrived() time.Duration { return k.arrived }

// Now implements network.Candidate.
func (k *candidate) Now() time.Duration { return k.now }

// Wall implements network.Candidate.
func (k *candidate) Wall() int64 { return k.b.env.Wall() }

// Underway implements network.Candidate.
func (k *candidate) Underway() bool { return k.underway }

// Replay implements network.Candidate.
func (k *candidate) Replay() network.Replay { return replayOf(k.dest.policy) }

// LocalConsumer implements network.Candidate.
func (k *candidate) LocalConsumer(matching bool) bool {
	if k.standbys {
		return false
	}
	for _, s := range k.dest.consumers {
		if !matching || s.verdict(k.m, k.redelivery).Outcome == message.Deliver {
			return true
		}
	}
	return false
}

func (n *netSub) verdict(d *destination, m *message.Message, redelivery int32,
	arrived, now time.Duration) message.Decision {
	if !n.sub.Hopwire && d != nil && d.stores() { // a clock may have jumped before the start
		arrived = max(arrived, d.resent, n.b.networks.began)
	}
	k := &n.b.networks.cand
	*k = candidate{b: n.b, dest: d, m: m, redelivery: redelivery, arrived: arrived, now: now,
		standbys: n.passesStandbys(d, m)}
	return n.sub.Filter.Decide(k)
}
