package sharing

import (
	"maps"
	"slices"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/broker/access"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/lists"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// This file has the lender's side of loans in doubt.

const (
	// restartTime is the least time after its start in which a broker expects queries about loans from
	// before the restart. Afterwards it forgets an absent borrower that has no loan in doubt.
	restartTime = 5 * time.Minute
	// maxPassedOn limits the peers' queries that a group has relayed and not answered yet. maxViaBytes
	// limits the list of brokers (keysCommand.Via) in each such query.
	maxPassedOn, maxViaBytes = 100 * maxWindow, 2048
	// maxLoadedBytes limits the messages that a restart puts in doubt, because these stay in memory.
	// The store may flag many more messages as delivered than really were, but those that really were
	// delivered come first.
	maxLoadedBytes = 16 * maxLentBytes
)

// borrower is a peer that may have loans of a group. It is stored, so that this broker knows which
// peers to query after a restart.
type borrower struct {
	peer    message.BrokerID
	name    string
	timeout time.Duration // the inDoubtTimeout of the last link to the peer
	absence network.Absence
	link    *link      // the link for queries; nil while the peer is away
	timer   loop.Timer // ends the wait for a peer that is away
	// restored means that the peer may have loans from before this broker's restart.
	restored bool
	queries  map[loanKey]*query
}

// query asks borrowers what has become of one loan. Either this broker has the message (entry), or
// it passes on the query of a peer (asker).
type query struct {
	key   loanKey
	via   []message.BrokerID // the brokers that the message or the query has passed
	peers []*borrower        // the borrowers that have not answered
	entry *queue.Entry
	asker *link
}

// doubts are the loans in doubt of a group.
type doubts struct {
	borrowers []*borrower
	queries   map[loanKey]*query
	// notFound has the keys of the relayed queries for which no borrower had the loan. If such a query
	// comes again by another path of a mesh, it is answered at once.
	notFound map[loanKey]bool
}

func (g *group) borrowerOf(peer message.BrokerID) *borrower {
	i := slices.IndexFunc(g.doubts.borrowers, func(p *borrower) bool { return p.peer == peer })
	if i < 0 {
		return nil
	}
	return g.doubts.borrowers[i]
}

func (g *group) addBorrower(peer message.BrokerID, name string) *borrower {
	p := &borrower{peer: peer, name: name, queries: map[loanKey]*query{}}
	g.doubts.borrowers = append(g.doubts.borrowers, p)
	return p
}

// noteBorrower stores a link's peer as a borrower. It is called before the group lends on the link.
func (g *group) noteBorrower(l *link) {
	if !l.Closed && g.borrowerOf(l.Peer) == nil {
		g.askOn(g.addBorrower(l.Peer, l.PeerName), l)
	}
}

// sorted returns the queries in a repeatable order, in which those with the same via are adjacent.
func (p *borrower) sorted() []*query {
	return slices.SortedFunc(maps.Values(p.queries), func(a, b *query) int {
		if order := slices.Compare(a.via, b.via); order != 0 {
			return order
		}
		return compareKeys(a.key, b.key)
	})
}

// ask registers a query, and sends it to those of its peers that are linked.
func (g *group) ask(q *query) {
	if g.doubts.queries == nil {
		g.doubts.queries = map[loanKey]*query{}
	}
	g.doubts.queries[q.key] = q
	for _, p := range slices.Clone(q.peers) {
		p.queries[q.key] = q
		if p.link != nil {
			g.sendQuery(p, q)
		}
	}
}

func (g *group) sendQuery(p *borrower, q *query) {
	if q.entry != nil && !p.link.Permissions.Has(access.Read, q.entry.Message.Destination) {
		g.takeAnswer(p, q, false) // a peer must not cause the deletion of a message it may not read
		return
	}
	g.t.sendKey(p.link, kindQuery, g.name, q.via, q.key)
}

// putInDoubt withholds a held entry from all members, and asks peers whether it was consumed.
func (g *group) putInDoubt(e *queue.Entry, peers []*borrower) {
	g.sub.Dest.MarkRedelivered(e) // a member may have received the message
	key := g.keyOfLoan(e.Message)
	if q := g.doubts.queries[key]; q != nil {
		if q.entry != nil { // an answer could not tell two messages with one id apart
			g.takeBack(e)
			return
		}
		g.conclude(q, false)
	}
	for _, p := range peers {
		e.MarkInDoubt(p.peer)
	}
	g.ask(&query{key: key, via: e.Message.BrokerPath, peers: peers, entry: e})
}

// Loaded implements dest.Sharing. The store shows which messages may have been delivered or lent
// before the restart, but not to whom, so they are in doubt toward each peer that had members then.
func (t *Table) Loaded(s *dest.Durable, page []*queue.Entry) {
	g := t.groupOf(s)
	if g == nil || len(g.doubts.borrowers) == 0 || s.Dest.Queue.ResidentBytes() > maxLoadedBytes {
		return
	}
	for _, e := range page {
		if !e.MaybeDelivered || !e.Stored { // the queue sets Stored if it accepts the entry
			continue
		}
		if peers := g.restoredBorrowers(nil); len(peers) > 0 {
			s.Dest.Queue.Hold(e, nil)
			g.putInDoubt(e, peers)
		}
	}
}

func (g *group) restoredBorrowers(except []message.BrokerID) (peers []*borrower) {
	for _, p := range g.doubts.borrowers {
		if p.restored && !slices.Contains(except, p.peer) {
			peers = append(peers, p)
		}
	}
	return peers
}

// passQueryOn relays a query to the peers to which this broker may have passed the loan before its
// restart. It reports whether the asker will get their answer.
func (g *group) passQueryOn(asker *link, key loanKey, via []message.BrokerID) bool {
	if q := g.doubts.queries[key]; q != nil {
		// A second asker is told that nobody has the loan. That is safe, because the original lender also
		// waits for the answer through the first asker.
		asksAgain := q.asker != nil && q.asker.Peer == asker.Peer
		if asksAgain {
			q.asker = asker
		}
		return asksAgain
	}
	peers := g.restoredBorrowers(via)
	if len(peers) == 0 || g.doubts.notFound[key] {
		return false
	}
	if len(g.doubts.queries) >= maxPassedOn || isLong(via) || !g.isVisibleOn(asker) {
		return false
	}
	g.ask(&query{key: key, via: via, peers: peers, asker: asker})
	return true
}

func isLong(via []message.BrokerID) bool {
	bytes := 0
	for _, id := range via {
		bytes += len(id)
	}
	return len(via) > maxHops || bytes > maxViaBytes
}

func (g *group) resolve(p *borrower, keys []loanKey, consumed bool) {
	for _, key := range keys {
		if q := p.queries[key]; q != nil {
			g.takeAnswer(p, q, consumed)
		}
	}
}

// takeAnswer records a borrower's answer. The query ends if the borrower has consumed the message,
// or was the last to answer.
func (g *group) takeAnswer(p *borrower, q *query, consumed bool) {
	delete(p.queries, q.key)
	lists.Remove(&q.peers, p)
	switch {
	case consumed && q.entry != nil:
		g.conclude(q, true)
		g.consumeLent(q.entry, p.peer)
	case consumed || len(q.peers) == 0:
		g.conclude(q, consumed)
	case q.entry != nil && !q.entry.Removed():
		g.sub.Dest.Queue.ClearDoubt(q.entry, p.peer)
	}
}

// conclude ends a query. It answers the peer whose query it was, or else releases this broker's
// message for redelivery, unless the message was consumed.
func (g *group) conclude(q *query, consumed bool) {
	delete(g.doubts.queries, q.key)
	for _, p := range q.peers {
		delete(p.queries, q.key)
	}
	if q.asker != nil {
		g.t.reply(q.asker, g.name, q.key, consumed)
	}
	switch x := &g.doubts; {
	case consumed:
	case q.entry != nil:
		g.takeBack(q.entry)
	case x.notFound == nil || len(x.notFound) == maxRemembered:
		x.notFound = map[loanKey]bool{q.key: true}
	default:
		x.notFound[q.key] = true
	}
}

// doubtLoans puts in doubt the entries that were lent on a link which has closed.
func (g *group) doubtLoans(l *link, lent []*queue.Entry) {
	p := g.borrowerOf(l.Peer)
	if p == nil {
		for _, e := range lent {
			g.sub.Dest.MarkRedelivered(e) // a member may have received the message
			g.takeBack(e)
		}
		return
	}
	if p.link == l {
		p.link = nil
	}
	now := g.t.Runtime.Mono()
	if len(p.queries) == 0 {
		p.absence = network.Absence{}
	}
	p.absence.LinkEnded(now, l.Address, l.Terms.InDoubtTimeout, len(lent) > 0)
	if l.hasSpoken { // queries stay open while members work, so any command resets the timeout
		p.absence.Restart(now)
	}
	for _, e := range lent {
		g.putInDoubt(e, []*borrower{p})
	}
	switch other := g.t.linkToAsk(p.peer); {
	case p.link != nil: // the borrower is already queried on another link
	case other != nil:
		g.askOn(p, other)
	default:
		g.awaitOrForget(p)
	}
}

// awaitOrForget waits for a borrower that has gone away, or forgets it if no message is in doubt.
// Soon after a restart the borrower is kept, because a lender may still ask about earlier loans.
func (g *group) awaitOrForget(p *borrower) {
	rt := g.t.Runtime
	left := g.t.started + max(restartTime, p.timeout) - rt.Mono()
	loop.Stop(&p.timer)
	switch {
	case len(p.queries) > 0:
		g.awaitPeer(p)
	case !p.restored || left <= 0:
		g.removeBorrower(p)
	default:
		p.timer = rt.After(left, func() {
			if !rt.Stopping() {
				g.awaitOrForget(p)
			}
		})
	}
}

// linkToAsk returns a link on which a peer can be asked, or nil.
func (t *Table) linkToAsk(peer message.BrokerID) *link {
	if !t.Channels.HasDynamic(peer) {
		return nil
	}
	return t.findLink(func(l *link) bool { return l.Peer == peer && l.Forwards })
}

func (g *group) askOn(p *borrower, l *link) {
	loop.Stop(&p.timer)
	p.link = l
	if p.timeout != l.Terms.InDoubtTimeout {
		p.timeout = l.Terms.InDoubtTimeout
		g.storeBorrower(p)
	}
	for _, q := range p.sorted() {
		g.sendQuery(p, q)
	}
}

// askReturningPeer repeats the open queries on a new link that forwards. It gives up on a borrower
// that has been replaced.
func (g *group) askReturningPeer(l *link) {
	for _, p := range slices.Clone(g.doubts.borrowers) {
		switch {
		case p.link != nil:
		case p.peer == l.Peer:
			g.askOn(p, l)
		case p.absence.IsReplacedBy(l.Address):
			g.giveUp(p)
		}
	}
}

// peerRetired releases the loans in doubt toward a peer that will not answer for them, or limits
// their wait if the peer has only lost its name.
func (t *Table) peerRetired(retired network.KnownPeer) {
	for _, name := range slices.Sorted(maps.Keys(t.byName)) {
		g := t.byName[name]
		if g == nil { // the group has ended during this loop
			continue
		}
		p := g.borrowerOf(retired.ID)
		isAbsent := p != nil && p.link == nil
		if isAbsent && p.absence.EndsWith(retired, t.Runtime.Roaming) {
			g.giveUp(p)
		} else if isAbsent && p.absence.Timeout == network.UntilRetired {
			g.awaitPeer(p)
		}
	}
}

// awaitPeer waits for what is left of the inDoubtTimeout of a peer that is away.
func (g *group) awaitPeer(p *borrower) {
	loop.Stop(&p.timer)
	p.absence.LimitFor(g.t.Channels.Directory().Peer(p.peer))
	left, isLimited := p.absence.Left(g.t.Runtime.Mono())
	if !isLimited {
		return
	}
	p.timer = g.t.Runtime.After(left, func() {
		p.timer = nil
		if !g.t.Runtime.Stopping() {
			g.giveUp(p)
		}
	})
}

// giveUp releases the messages in doubt toward a peer that is away. They may be duplicated.
func (g *group) giveUp(p *borrower) {
	for _, q := range p.sorted() {
		if e := q.entry; e != nil {
			g.t.Runtime.Report(event.Event{Kind: event.DoubtReleased, Reason: message.InDoubt,
				Dest: e.Message.Destination, Of: string(p.peer), Message: e.Message.ID, Count: 1,
				Text: e.Message.ID.String() + " was forwarded to members of " + g.name +
					" on or behind broker " + p.name})
		}
		g.takeAnswer(p, q, false)
	}
	g.removeBorrower(p)
}

// removeBorrower forgets a peer that is away without loans, so that a restart does not wait for it.
func (g *group) removeBorrower(p *borrower) {
	loop.Stop(&p.timer)
	lists.Remove(&g.doubts.borrowers, p)
	g.eraseBorrower(p)
}

// dropDoubts forgets the borrowers and queries of a group whose subscription is being removed.
func (g *group) dropDoubts() {
	for _, p := range g.doubts.borrowers {
		loop.Stop(&p.timer)
		g.eraseBorrower(p)
		for _, q := range p.sorted() {
			if q.asker != nil {
				g.conclude(q, false)
			}
		}
	}
	g.doubts = doubts{}
}
