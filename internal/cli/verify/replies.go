package verify

import (
	"context"
	"maps"
	"sync"
	"time"

	"hopwire/client"
	"hopwire/internal/cli/verify/ledger"
)

// holdTime is how long a broker keeps a reply for a peer that is away. An outage that begins later
// cannot be why a reply is missing.
const holdTime = time.Minute

// dispatchTime is ample for a broker to pass a reply to a requester that is its own client.
const dispatchTime = 10 * time.Second

// request is one whose reply has not arrived.
type request struct {
	by     *requester
	link   *link // on which it was sent
	broker string
	sent   time.Time

	answered time.Time       // when a broker accepted or refused the reply; zero before that
	delivery ledger.Delivery // to the responder
	refused  bool
}

// replies records the requests that have no reply yet.
type replies struct {
	brokers *brokers

	mu      sync.Mutex
	open    map[int]*request // by number
	longest time.Duration
}

func (rs *replies) expect(number int, r *request) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	rs.open[number] = r
}

// abandon forgets the requests that a requester still awaits, because it ends with an error.
func (rs *replies) abandon(by *requester) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	maps.DeleteFunc(rs.open, func(_ int, r *request) bool { return r.by == by && rs.isAwaited(r) })
}

func (rs *replies) answer(number int, d ledger.Delivery, refused bool) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if r := rs.open[number]; r != nil {
		r.answered = time.Now()
		r.delivery = d
		r.refused = refused
	}
}

// arrive ignores a second reply, which a redelivered request causes.
func (rs *replies) arrive(number int) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if r := rs.open[number]; r != nil {
		rs.longest = max(rs.longest, time.Since(r.sent))
		delete(rs.open, number)
	}
}

// awaited reports whether a reply must still come for a requester, or with nil for any.
func (rs *replies) awaited(by *requester) bool {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	for _, r := range rs.open {
		if (by == nil || r.by == by) && rs.isAwaited(r) {
			return true
		}
	}
	return false
}

func (rs *replies) isAwaited(r *request) bool {
	return r.answered.IsZero() || rs.causeOf(r) == replyLost
}

// causeOf says why an answered request has no reply.
func (rs *replies) causeOf(r *request) *Cause {
	switch {
	case r.refused && r.link.outlived(r.answered):
		// The temporary queue existed from before the request until after the refusal.
		return replyRefused
	case r.link.outlived(r.answered.Add(dispatchTime)) && len(rs.brokers.names()) == 1:
		return replyLost
	case r.refused, rs.brokers.hadOutage(r.sent, r.answered.Add(holdTime)):
		return replyInOutage
	}
	return replyLost
}

// checkRequesters finds out whether the requesters of the last refused replies are still connected.
// Before the drain, their next request shows that.
func (rs *replies) checkRequesters(ctx context.Context) {
	affected := map[*requester]bool{}
	rs.mu.Lock()
	for _, r := range rs.open {
		if r.refused && r.link == r.by.link.Load() {
			affected[r.by] = true
		}
	}
	rs.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, closeTimeout)
	defer cancel()
	for r := range affected {
		// A success is recorded in the link.
		_, _ = r.send(ctx, r.toItself, newMessage(probeMark, 0), client.NonPersistent())
	}
}

// refused counts the replies that were refused although their requester was there.
func (rs *replies) refused() (n int) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	for _, r := range rs.open {
		if r.refused && rs.causeOf(r) == replyRefused {
			n++
		}
	}
	return n
}

func (rs *replies) longestWait() time.Duration {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	return rs.longest
}

// eachMissing calls f for each missing reply. A request that has reached no responder is an anomaly
// of the ledger instead.
func (rs *replies) eachMissing(f func(ledger.Anomaly, *Cause)) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	for number, r := range rs.open {
		if !r.answered.IsZero() {
			f(ledger.Anomaly{Kind: ledger.MissingReply, Number: number, Time: r.answered, Sent: r.sent,
				ID: r.delivery.ID, SentTo: r.broker, ReceivedFrom: r.delivery.Broker}, rs.causeOf(r))
		}
	}
}
