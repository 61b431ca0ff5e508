package inspect

import (
	"cmp"
	"fmt"
	"slices"

	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/consumer"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/network/peering"
	"hopwire/internal/broker/network/peers"
	"hopwire/internal/broker/queue"
	"hopwire/internal/broker/txn"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/store"
)

// nextQueue starts on the next queue, or goes on to the rest of the explanation. It reads the
// oldest paged-out entry first, so that all counts afterwards are from about the same moment.
func (x *explainer) nextQueue() {
	if len(x.queues) == 0 {
		x.explainWaitingSends()
		if x.named.Queue == nil {
			x.explainBacklogs(x.named.Subscribers())
		} else {
			x.explainBacklogs(nil)
		}
		return
	}
	x.d, x.queues = x.queues[0], x.queues[1:]
	x.next, x.first, x.readErr = 0, nil, false
	if x.id != nil || x.avoidsStore || x.d.Queue.PagedOut() == 0 {
		x.scanMemory()
		return
	}
	x.view = x.d.Queue.Browse()
	x.readPage(1, x.takeFirst, x.scanMemory)
}

// takeFirst keeps the oldest of the first paged-out entries of all bands.
func (x *explainer) takeFirst(page []*queue.Entry) {
	if len(page) > 0 && x.d.Queue.IsPagedOut(page[0].Seq) {
		e := page[0]
		if x.first == nil || e.Arrived < x.first.Arrived {
			x.first = e
		}
		x.view.Advance(message.BandStart(message.BandOf(e.Seq) + 1))
	}
	x.readPage(1, x.takeFirst, x.scanMemory)
}

// readPage calls take with the next readable page of paged-out entries, or end if there is none.
func (x *explainer) readPage(count int, take func([]*queue.Entry), end func()) {
	from, to := x.view.NextStored()
	if to == 0 {
		end()
		return
	}
	x.Journal.ReadPage(store.PageRequest{Dest: x.d.ID, From: store.Seq(from), To: store.Seq(to),
		Count: count, Bytes: queue.PageBytes}, func(page []store.Stored, err error) {
		switch {
		case x.named.Gone:
			x.done(nil)
		case x.d.Gone:
			x.nextQueue()
		case err != nil || len(page) == 0:
			x.readErr = x.readErr || err != nil // dispatch logs the error when it needs the page
			x.view.Advance(to)
			x.readPage(count, take, end)
		default:
			x.view.Advance(uint64(page[len(page)-1].Next()))
			take(x.d.Entries(page))
		}
	})
}

// scanMemory examines one slice of the entries in memory.
func (x *explainer) scanMemory() {
	switch {
	case x.named.Gone:
		x.done(nil)
		return
	case x.d.Gone:
		x.nextQueue()
		return
	}
	x.refusals = newRefusals(x.d.Queue)
	entries := explainSlice
	if x.id == nil {
		entries = min(entries, x.refusals.entriesFor(decisionsPerSlice))
	}
	x.next = x.d.Queue.Walk(x.next, entries, func(e *queue.Entry) {
		if x.id == nil && x.d.Durable != nil && e.Message.Destination != x.named.Name {
			x.otherTopics.add(e)
		} else if x.id == nil || e.Message.ID.Is(*x.id) {
			x.found = true
			x.explainEntry(e)
		}
	})
	x.addBusyWorkers()
	switch {
	case x.next > 0:
		x.Runtime.Soon(x.scanMemory)
	case x.id == nil:
		x.explainWithheld()
		if e := loopingEntry(x.d); e != nil {
			x.addLoop(e)
		}
		x.finishQueue()
	case x.found:
		x.finishQueue()
	default:
		x.view, x.withheld = x.d.Queue.Browse(), x.Transactions.WithheldOf(x.d)
		x.readPage(queue.PageEntries, x.searchPage, x.searchWithheld)
	}
}

func (x *explainer) explainWithheld() {
	for _, w := range x.Transactions.WithheldOf(x.d) {
		row := x.row(message.InTransaction, w.Tx.String())
		row.Count++
		row.Oldest.Age = max(row.Oldest.Age, w.Tx.Age())
	}
}

func (x *explainer) searchPage(page []*queue.Entry) {
	i := slices.IndexFunc(page, func(e *queue.Entry) bool { return e.Message.ID.Is(*x.id) })
	if i < 0 {
		x.readPage(queue.PageEntries, x.searchPage, x.searchWithheld)
		return
	}
	x.found = true
	if e := page[i]; e.InDoubt() {
		x.add(message.InDoubt, "peer "+x.Peers.Label(e.InDoubtPeers[0]), e)
	} else {
		x.explainEntry(e)
	}
	x.finishQueue()
}

// searchWithheld looks for the message among those that prepared branches withhold.
func (x *explainer) searchWithheld() {
	if len(x.withheld) == 0 {
		x.finishQueue()
		return
	}
	w := x.withheld[0]
	x.withheld = x.withheld[1:]
	x.Journal.Storage().Page(store.PageRequest{Dest: x.d.ID, From: w.Seq, To: w.Seq + 1},
		func(page []store.Stored, err error) {
			switch {
			case x.named.Gone:
				x.done(nil)
				return
			case err == nil && len(page) > 0 && page[0].Message != nil && page[0].Message.ID.Is(*x.id):
				m := page[0].Message
				x.found, x.withheld = true, nil
				x.add(message.InTransaction, w.Tx.String(),
					&queue.Entry{Message: m, Arrived: x.Dests.ArrivalTime(m)})
			}
			x.searchWithheld()
		})
}

// finishQueue accounts for the current queue's paged-out and damaged messages.
func (x *explainer) finishQueue() {
	q := x.d.Queue
	damage := q.Damage()
	switch {
	case x.id == nil && damage.Ranges > 0:
		x.addDamage()
	case x.id != nil && !x.found:
		x.unreadable += damage.Count
	}
	x.spilled += q.PagedOutSpilled()
	if n := q.PagedOut() - damage.Count; n > 0 && x.id == nil {
		oldest := Oldest{Unknown: true}
		if e := x.first; e != nil && q.IsPagedOut(e.Seq) {
			oldest = Oldest{ID: e.Message.ID, Age: x.now - e.Arrived, Unknown: x.readErr}
		}
		if len(q.Cursors()) == 0 {
			row := x.row(x.reasonWithoutSubscriber(x.d), x.durableLabel())
			row.Count += n
			row.Oldest.merge(oldest)
		} else {
			x.stored += n
			x.oldest.merge(oldest)
		}
	}
	if x.id == nil {
		x.explainQueueRates()
	}
	x.nextQueue()
}

func (x *explainer) addDamage() *ExplainRow {
	damage := x.d.Queue.Damage()
	row := x.row(message.Unreadable, x.durableLabel())
	row.Count += damage.Count
	row.Oldest.Unknown = true
	row.Remark = damageText(damage)
	return row
}

func damageText(d queue.Damage) string {
	text := "at " + dest.SequenceRange(d.From, d.To)
	if d.Ranges > 1 {
		text += fmt.Sprintf(", in %d places", d.Ranges)
	}
	if !d.Exact {
		text += "; the exact number is known once the rest of the queue has been read"
	}
	return text
}

func (in *Inspector) reasonWithoutSubscriber(d *dest.Destination) message.Reason {
	s := d.Durable
	if s == nil || !s.Key.IsProxy() || slices.ContainsFunc(in.Peers.Links(),
		func(l peers.Link) bool { return l.Peer.ID == s.Metadata.Peer }) {
		return message.NoConsumer
	}
	return message.BridgeDown
}

// durableLabel names the current queue if it is a durable subscription.
func (x *explainer) durableLabel() string {
	if s := x.d.Durable; s != nil {
		return "durable subscription " + s.String()
	}
	return ""
}

// explainEntry adds an entry to the row of each reason that holds it.
func (x *explainer) explainEntry(e *queue.Entry) {
	switch {
	case e.Held():
		reason, who := x.holderOf(e)
		if row := x.add(reason, who, e); e.InDoubt() {
			row.Peer = x.Peers.Name(e.InDoubtPeers[0])
		} else {
			holder, _ := e.Owner.(queue.Subscriber)
			x.describe(row, holder)
			if row.Count == 1 && row.consumer != nil {
				row.Group = e.Message.GroupID
			}
			if row.Count == 1 && row.Peer != "" {
				x.describeDetour(row, e)
			}
		}
	case e.Message.Expired(x.Runtime.Wall()):
		x.add(message.Expired, "", e)
	case len(x.d.Queue.Cursors()) == 0:
		x.add(x.reasonWithoutSubscriber(x.d), x.durableLabel(), e)
	case e.AwaitsSpace() && x.d.Policy.DuplicateWindow > 0:
		x.add(message.StoreFull, "messages with an id that are not written yet", e)
	case e.AwaitsSpace(): // under concurrentStoreAndDispatchQueues="false"
		x.add(message.StoreFull, "messages that are not written yet", e)
	default:
		x.explainPending(e)
	}
}

// describeDetour names the TTL if a message is stuck on a bridge only because it may not take
// another one. Two full queues can block each other in this way.
func (x *explainer) describeDetour(row *ExplainRow, e *queue.Entry) {
	if x.now-e.Arrived < maxWait || len(e.Message.BrokerPath) == 0 {
		return
	}
	for _, b := range x.d.Bridges {
		if b.Decide(x.d, e.Message, e.Redelivery, e.Arrived, x.now).Reason == message.TTLMessage {
			row.Remark = "they take this detour because messageTTL keeps them from the consumers" +
				" behind the " + b.Label()
			row.Remedy = message.TTLMessage.Releases()
			return
		}
	}
}

// describeGroupWait says which broker the first entry of a row waits for.
func (x *explainer) describeGroupWait(row *ExplainRow, c *queue.Cursor, e *queue.Entry) {
	q := x.d.Queue
	isPausedElsewhere := row.Reason == message.Paused && !q.Suspended()
	isOfGroup := row.Reason == message.GroupElsewhere || isPausedElsewhere
	if q.Order() == nil || row.Count > 1 || !isOfGroup {
		return
	}
	remark, remedy := q.Order().Explain(c, e)
	row.Remark = remark
	row.Remedy = cmp.Or(remedy, row.Remedy)
}

func labelOf(s queue.Subscriber) string { return s.(interface{ Label() string }).Label() }

func (x *explainer) holderOf(e *queue.Entry) (reason message.Reason, who string) {
	if e.InDoubt() {
		return message.InDoubt, "peer " + x.Peers.Label(e.InDoubtPeers[0])
	}
	switch owner := e.Owner.(type) {
	case *txn.Tx:
		if owner.Committing() {
			return message.Committing, owner.ID().String()
		}
		return message.InTransaction, owner.String()
	case dest.Subscriber:
		switch tx, acked := e.Tx.(*txn.Tx); {
		case !acked:
			return message.InFlight, owner.Label()
		case tx.IsPrepared():
			return message.InTransaction, tx.String()
		}
		return message.InTransaction, owner.Label()
	case interface{ Label() string }: // members of a shared subscription on another broker
		return message.InFlight, owner.Label()
	}
	return message.Committing, ""
}

// describe adds a consumer's address and selector, or a bridge's remark, to a row.
func (x *explainer) describe(row *ExplainRow, s queue.Subscriber) {
	switch s := s.(type) {
	case *consumer.Consumer:
		row.setConsumer(s)
		row.Selector = s.Info().Selector
	case dest.Bridge:
		if row.Reason == message.InFlight || waitsForPeer(row.Reason) {
			row.Peer = x.Peers.Name(s.Subscription().Peer)
		}
		if row.Reason == message.InFlight && row.Count <= 1 {
			row.Remedy = "wait for the peer to confirm the message, or for the link to close"
		}
		if r, ok := s.Subscription().Sink.(network.Remarker); ok && row.Remark == "" {
			row.Remark, row.Fix = r.Remark(row.Reason, peering.ReplayPolicy(x.d.Policy), x.Runtime.Mono())
		}
	}
}

// waitsForPeer reports whether a bridge's refusal depends on its link or its peer, and not on the
// message.
func waitsForPeer(r message.Reason) bool {
	return lacksCapacity(r) || r == message.RemoteSilent || r == message.RemoteDenied
}

func (row *ExplainRow) setConsumer(c *consumer.Consumer) {
	if row.consumer != nil {
		return
	}
	row.consumer = c
	row.Address = c.Conn().Remote.Address
	row.Member = c.Conn().Remote.Member
	row.Protocol = c.Conn().Remote.Protocol
	row.Remedy = inTermsOf(row.Protocol, row.Remedy)
	switch {
	case row.Reason != message.WindowFull:
	case c.MustPull() && c.Info().PrefetchSize > 0:
		row.Remedy = "make the consumer call receive, or raise the prefetch of 0 in the policyEntry," +
			" with which a MessageListener receives nothing"
	case c.MustPull():
		row.Remedy = "make the consumer call receive, because its prefetch is 0"
	case row.Protocol == conn.MQTT:
		row.Remedy += "; if it acknowledges in larger batches, raise" +
			" transport.activeMQSubscriptionPrefetch on its connector"
	}
}

func (x *explainer) add(reason message.Reason, who string, e *queue.Entry) *ExplainRow {
	row := x.row(reason, who)
	if row.last != e {
		row.last = e
		row.Count++
		row.Oldest.merge(Oldest{ID: e.Message.ID, Age: x.now - e.Arrived})
	}
	return row
}
