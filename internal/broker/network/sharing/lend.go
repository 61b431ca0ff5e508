package sharing

import (
	"fmt"
	"time"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/queue"
	"hopwire/internal/broker/trace"
	"hopwire/internal/broker/traffic"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

const (
	// maxLentBytes limits the unanswered loans of a route, which stay in memory on its brokers.
	maxLentBytes = 4 << 20
	// A route pauses its lending when a loan is given back. The pause doubles within these limits.
	firstPause, longestPause = 20 * time.Millisecond, time.Second
	// cautionTime is how long after a pause a route's loans are limited by lender.limit. A loan that
	// is not back by then is with a member, which may want many more before it acknowledges any.
	cautionTime = loanWait + 2*loanSweep
	// roomPoll is how often a route checks whether its congested link has drained.
	roomPoll = 10 * time.Millisecond
	// deniedWait is how long a route lends no message of a topic after the peer has denied access.
	deniedWait = 10 * time.Second
	// maxDenied limits how many denied topics a route remembers.
	maxDenied = 1000
)

// lender reads a group's subscription for the members behind one route. It implements
// queue.Subscriber.
type lender struct {
	g *group
	path
	cursor *queue.Cursor // nil once the route is gone; its loans may still be answered

	lent  int
	bytes int64
	// limit caps the unanswered loans until cautiousUntil. It restarts at 1 when a loan is given back,
	// and grows by 1 with each consumed loan.
	limit         int
	cautiousUntil time.Duration

	pause  time.Duration
	resume time.Duration // when the pause after a returned loan ends
	denied map[message.Destination]time.Duration
}

func (p *path) lenderKey() string {
	return fmt.Sprintf("%p %q %s %d", p.link, p.Path, p.terms(), p.Hops)
}

// updateLenders gives each route with connected members a lender.
func (g *group) updateLenders() {
	q, before := g.sub.Dest.Queue, g.lenders
	old := map[string]*lender{}
	for _, x := range before {
		old[x.lenderKey()] = x
	}
	g.lenders = nil
	kept := map[*lender]bool{}
	members := 0
	for _, p := range g.routes {
		if p.Window == 0 {
			break // the routes with windows are first
		}
		x := old[p.lenderKey()]
		if x == nil || kept[x] {
			// The limit starts at 1, or members that close after one message would each get a whole window.
			x = &lender{g: g, path: p, limit: 1, cautiousUntil: g.cautiousUntil}
			// The lender has a client's traits, so that it owns message groups, and so that its loans get
			// the redelivered flag after a crash.
			x.cursor = q.Attach(x, queue.Traits{})
			g.noteBorrower(p.link)
		}
		x.path = p
		kept[x] = true
		members += max(1, p.Members)
		x.cursor.SetWeight(max(1, p.Members))
		x.cursor.Ready()
		g.lenders = append(g.lenders, x)
	}
	for _, x := range before {
		if !kept[x] {
			q.Detach(x.cursor)
			x.cursor = nil
		}
	}
	g.sub.SetRemoteMembers(members)
	g.sub.Elsewhere = len(g.routes) > 0
}

// Label names the lender in explanations.
func (x *lender) Label() string {
	return "members of " + x.g.name + " on or behind broker " + x.link.PeerName
}

// FreeSlots implements queue.Prefetcher.
func (x *lender) FreeSlots() int { return max(0, x.Window-x.lent) }

// Gate implements queue.Subscriber.
func (x *lender) Gate(now time.Duration) message.Decision {
	switch {
	case x.link.Closed:
		return message.RefusedUntilReady(message.BridgeDown)
	case x.lent >= x.Window, x.bytes >= maxLentBytes:
		return message.RefusedUntilReady(message.RemoteWindowFull)
	case now < x.resume:
		return message.RefusedUntil(message.RemoteWindowFull, x.resume)
	case now < x.cautiousUntil && x.lent >= x.limit:
		return message.RefusedUntil(message.RemoteWindowFull, x.cautiousUntil)
	case !x.link.Out.Room():
		return message.RefusedUntil(message.LinkFull, now+roomPoll)
	}
	return message.Decision{}
}

// DecideEntry implements queue.Subscriber.
func (x *lender) DecideEntry(e *queue.Entry, now time.Duration) message.Decision {
	m := e.Message
	if b, ok := e.Arrival.(*loan); ok && !b.mayTake(x) {
		return message.Refused(message.OtherRoute)
	}
	switch until := x.denied[m.Destination]; {
	case !x.carries(m.Destination):
		return message.Refused(message.NotIncluded)
	case !x.takes(m, x.g.t.Runtime.ID):
		return message.Refused(message.TTLMessage)
	case !x.link.Permissions.Has(access.Read, m.Destination):
		return message.Refused(message.AccessDenied)
	case !x.link.Lender.Fits(m):
		return message.Refused(message.FrameTooBig)
	case now < until:
		return message.RefusedUntil(message.RemoteDenied, until)
	}
	return message.Decision{}
}

// Declines implements queue.Relay. Without it, two brokers that each assign a JMSXGroupID to their
// route to the other would return each other's loans for ever.
func (x *lender) Declines(e *queue.Entry) bool {
	v := x.DecideEntry(e, x.g.t.Runtime.Mono())
	return v.Outcome == message.Refuse && v.Wake == message.WakeNever
}

// Take implements queue.Subscriber.
func (x *lender) Take(e *queue.Entry) bool {
	rt, sub := x.g.t.Runtime, x.g.sub
	e.HandTo(x)
	x.lent++
	x.bytes += e.Message.Size()
	sub.Dest.CountDispatched()
	if rt.Trace.Follows(e.Message) {
		rt.Trace.Finish(e.Message, trace.Step{Kind: trace.Forwarded, Dest: e.Message.Destination,
			Party: "broker " + x.link.PeerName, Subscription: sub.Dest.TracedSubscription()})
	}
	m := network.Loan{Group: x.g.name, Target: x.origin()}.Of(e.Message)
	x.link.Lender.Lend(m, e.RedeliveryCount(), func(a network.LoanAnswer) {
		if x.g.sub == sub { // otherwise the subscription was removed, and the entry with it
			x.answered(e, a)
		}
	})
	return x.Gate(rt.Mono()).Outcome == message.Deliver
}

func (x *lender) answered(e *queue.Entry, a network.LoanAnswer) {
	t, d := x.g.t, x.g.sub.Dest
	x.lent--
	x.bytes -= e.Message.Size()
	switch now := t.Runtime.Mono(); {
	case e.Removed(): // the entry was deleted meanwhile, for example by an operator
	case a.Refusal == "":
		x.limit = min(x.limit+1, maxWindow)
		x.pause = 0
		x.g.consumeLent(e, x.link.Peer)
	default:
		if a.Delivered {
			d.Redeliver(e)
		}
		x.backOff(e.Message.Destination, a.Refusal, now)
		x.g.takeBack(e)
	}
	if x.cursor != nil {
		x.cursor.Ready()
	}
}

func (x *lender) backOff(topic message.Destination, refusal message.Reason, now time.Duration) {
	switch {
	case refusal == message.RemoteDenied:
		if x.denied == nil || len(x.denied) == maxDenied {
			x.denied = map[message.Destination]time.Duration{}
		}
		x.denied[topic] = now + deniedWait
	case now >= x.resume: // the loans that come back together cause one pause
		x.pause = min(max(firstPause, 2*x.pause), longestPause)
		x.resume = now + x.pause
		x.limit = 1
		x.cautiousUntil = x.resume + cautionTime
		x.g.cautiousUntil = max(x.g.cautiousUntil, x.cautiousUntil)
	}
}

// consumeLent deletes an entry that a member on or behind a peer has consumed.
func (g *group) consumeLent(e *queue.Entry, peer message.BrokerID) {
	if e.Removed() {
		return
	}
	d := g.sub.Dest
	d.CountDeparture(traffic.Exit{How: traffic.Forwarded, Peer: peer}, 1)
	d.Counts.Forwarded++
	g.t.Runtime.Counts.Forwarded++
	d.Consume(e)
	g.t.Dests.SpaceFreed()
}

// takeBack makes a lent entry available to other members.
func (g *group) takeBack(e *queue.Entry) {
	g.sub.Dest.Queue.Place(e)
	if b, ok := e.Arrival.(*loan); ok {
		b.returnIfUnwanted()
	}
}

// abandonLoans handles the loans in both directions of a link that has closed.
func (g *group) abandonLoans(l *link) {
	if g.sub == nil {
		return
	}
	var lent []*queue.Entry
	g.sub.Dest.Queue.EachHeld(func(e *queue.Entry) {
		if x, ok := e.Owner.(*lender); ok && x.link == l {
			lent = append(lent, e)
		}
	})
	if l.Forwards {
		g.doubtLoans(l, lent)
	}
	g.returnUnwanted()
}
