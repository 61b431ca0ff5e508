package sharing

import (
	"slices"
	"time"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/ingress"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

const (
	// A loan that no member has taken after loanWait goes back, because members elsewhere may be idle.
	loanWait  = 2 * time.Second
	loanSweep = 500 * time.Millisecond
	// maxWaiting is the number of pending messages from which a group accepts no more loans.
	maxWaiting = 2 * maxWindow
	// maxRemembered limits borrowed.failed and doubts.notFound, whose messages may since have been
	// consumed elsewhere.
	maxRemembered = 10 * maxWindow
)

// The errors with which a borrower gives a loan back. errDelivered means that a member has had it.
var (
	errReturned  = message.Errorf(message.Limit, "no member of the shared subscription is free here")
	errDelivered = message.Errorf(message.RolledBack, "a member has not acknowledged the message")
)

// loan is a message that a peer has lent to this broker. It is the Arrival of its queue entry, and
// implements journal.Waiter in order to learn when a member has consumed the entry.
type loan struct {
	g      *group
	send   *ingress.Send // the lender's send; nil once it is answered
	entry  *queue.Entry
	key    loanKey
	from   message.BrokerID
	target message.BrokerID
	// redelivery is the entry's redelivery count before any member here has received it.
	redelivery int32
	answers    *answers
	asker      *link // the link on which the lender has queried the loan in doubt, or nil
	removed    bool  // the entry has expired or become a dead letter; the answer awaits the disk
}

// borrowed has a group's loans from peers, oldest first. Answered loans are removed lazily.
type borrowed struct {
	all      []*loan
	open     map[loanKey]*loan // the loans that are not answered yet
	answered int
	sweeping bool
	// failed counts the failed deliveries (maxDeliveryAttempts) of each loan that was given back, in
	// case it is lent again. The lender cannot count them, because it does not learn why a loan comes
	// back, for example after the last member here has crashed.
	failed map[message.MessageID]int
}

// Borrow handles a peer's message for which network.IsLoan is true.
func (t *Table) Borrow(topic *dest.Destination, s *ingress.Send) {
	m := s.Message
	address := network.TakeLoan(m)
	g := t.byName[address.Group]
	if g == nil || g.sub == nil || topic.Name != s.Name {
		s.Answer(errReturned)
		return
	}
	key := g.keyOfLoan(m)
	if g.resumeLoan(key, s) {
		return
	}
	if g.isBusy() {
		s.Answer(errReturned)
		return
	}
	b := &loan{g: g, send: s, key: key, from: s.Peer.ID, target: address.Target,
		answers: t.answersTo(s.Peer.ID)}
	t.Ingress.Stamp(m, true)
	b.entry = g.sub.AddInMemory(topic, m)
	if b.entry == nil {
		s.Answer(errReturned)
		return
	}
	b.Await(b.entry)
	if n := g.loans.failed[m.ID]; n > 0 {
		delete(g.loans.failed, m.ID)
		g.sub.Dest.SetFailures(b.entry.Seq, uint16(n))
		g.sub.Dest.MarkRedelivered(b.entry)
	}
	b.redelivery = b.entry.RedeliveryCount()
	g.loans.add(b)
	b.returnIfUnwanted()
	g.scheduleSweep()
}

func (x *borrowed) add(b *loan) {
	if x.answered > len(x.all)/2 {
		x.compact()
	}
	x.all = append(x.all, b)
	if x.open == nil {
		x.open = map[loanKey]*loan{}
	}
	if x.open[b.key] == nil { // a loan can pass a broker twice while routes change
		x.open[b.key] = b
	}
}

// resumeLoan reports whether a loan repeats one that a member here received over an earlier link.
// It then gives the answer that the lender has missed, now or when the outcome is known. A lender
// repeats a loan after its inDoubtTimeout, or if its release cannot query loans.
func (g *group) resumeLoan(key loanKey, s *ingress.Send) bool {
	b := g.loans.open[key]
	switch {
	case s.Message.RedeliveryCounter == 0: // a repeated loan always has the redelivered flag
		return false
	case g.t.consumed.has(key):
		s.Answer(nil)
	case b != nil && b.answers.inDoubt && !b.hasComeRound(s.Message):
		b.send.Answer(errReturned) // ends the old send; the answer is lost with its link
		if b.asker != nil {
			g.t.reply(b.asker, g.name, key, false)
			b.asker = nil
		}
		b.send = s
		b.from = s.Peer.ID
	default:
		return false
	}
	return true
}

// hasComeRound reports whether m is this same loan, which other brokers have passed in a circle.
func (b *loan) hasComeRound(m *message.Message) bool {
	here := b.g.t.Runtime.ID
	return message.Visits(m.BrokerPath, here) > message.Visits(b.entry.Message.BrokerPath, here)
}

// isBusy reports whether the group must refuse loans, for a long backlog or full memory.
func (g *group) isBusy() bool {
	d := g.sub.Dest
	longBacklog := d.Queue.Pending() >= maxWaiting || d.Queue.PagedOut() > 0
	noMemory := d.MemoryFull() && g.sub.HasPage()
	return longBacklog || noMemory
}

// Await implements journal.Waiter.
func (b *loan) Await(e *queue.Entry) { e.Arrival = b }

// Safe implements journal.Waiter. dest.Destination.Consume calls it when a member has acknowledged
// the entry, or has committed the acknowledgement.
func (b *loan) Safe(*queue.Entry) { b.answer(nil) }

func (b *loan) answer(err error) {
	g, s, consumed := b.g, b.send, err == nil
	if s == nil {
		return
	}
	b.send = nil
	g.loans.answered++
	if g.loans.open[b.key] == b {
		delete(g.loans.open, b.key)
	}
	if consumed {
		g.t.noteConsumed(b.answers, b.key)
	}
	s.Answer(err)
	if b.asker != nil {
		g.t.reply(b.asker, g.name, b.key, consumed)
	}
}

// mayTake reports whether the loan may be lent on along x's route. The check keeps a loan from
// circling while brokers disagree about routes.
func (b *loan) mayTake(x *lender) bool {
	leadsToTarget := b.target == "" || b.target == x.origin()
	// One earlier visit is allowed, because a message may go back to a broker that has forwarded it.
	circles := x.link.Peer == b.from || message.Visits(b.entry.Message.BrokerPath, x.link.Peer) >= 2
	return leadsToTarget && !circles
}

// isWanted reports whether the lender still waits for the loan, and a member or a route takes it.
func (b *loan) isWanted() bool {
	g, now := b.g, b.g.t.Runtime.Mono()
	if !g.t.Channels.HasDynamic(b.from) {
		return false
	}
	return g.sub.ConnectedMayRead(b.entry.Message.Destination) ||
		slices.ContainsFunc(g.lenders, func(x *lender) bool {
			return !x.link.Closed && x.DecideEntry(b.entry, now).Outcome == message.Deliver
		})
}

func (b *loan) isWaiting() bool { return b.send != nil && !b.entry.Held() && !b.entry.Removed() }

func (b *loan) returnIfUnwanted() {
	if b.isWaiting() && !b.isWanted() {
		b.giveBack()
	}
}

func (b *loan) giveBack() {
	if x, n := &b.g.loans, b.g.sub.Dest.Failures(b.entry); n > 0 {
		if x.failed == nil || len(x.failed) == maxRemembered {
			x.failed = map[message.MessageID]int{}
		}
		x.failed[b.entry.Message.ID] = n
	}
	answer := errReturned
	if b.entry.RedeliveryCount() > b.redelivery {
		answer = errDelivered
	}
	b.g.sub.Dest.RemoveEntry(b.entry)
	b.g.t.Dests.SpaceFreed()
	b.answer(answer)
}

func (g *group) returnUnwanted() {
	for _, b := range g.loans.all {
		b.returnIfUnwanted()
	}
}

// returnAll gives back all loans of a subscription that is being removed with its messages.
func (g *group) returnAll() {
	for _, b := range g.loans.all {
		b.answer(errReturned)
	}
	g.loans.compact()
}

func (x *borrowed) compact() {
	x.all = slices.DeleteFunc(x.all, func(b *loan) bool { return b.send == nil })
	x.answered = 0
}

func (g *group) scheduleSweep() {
	if !g.loans.sweeping && len(g.loans.all) > 0 {
		g.loans.sweeping = true
		g.t.Runtime.After(loanSweep, g.sweep)
	}
}

func (g *group) sweep() {
	g.loans.sweeping = false
	if g.t.Runtime.Stopping() {
		return
	}
	for _, b := range g.loans.all {
		switch {
		case b.send == nil || b.removed:
		case b.entry.Removed():
			b.removed = true
			g.t.Journal.WhenAllDurable(func() { b.answer(nil) })
		case b.isWaiting() && g.t.Runtime.Mono()-b.entry.Arrived >= loanWait:
			b.giveBack()
		}
	}
	g.loans.compact()
	g.scheduleSweep()
}
