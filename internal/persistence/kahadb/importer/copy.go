package importer

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"hopwire/internal/base/plural"
	"hopwire/internal/broker/journal"
	"hopwire/internal/broker/plugin/scheduler"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/domain/selector"
	"hopwire/internal/persistence/kahadb"
	"hopwire/internal/store"
)

// copier holds the state of one Copy.
type copier struct {
	writer
	content  *kahadb.Content
	report   *Report
	now      int64
	sequence int64 // the last broker sequence
	progress func(done int64)
	done     int64

	lists         map[message.Destination]*list
	subscriptions map[subscriptionKey]*subscription
	// preparedAcks has a key for each message that a prepared branch has acknowledged. The value is
	// nil until the message has been written to the new store.
	preparedAcks map[ackKey]*store.AckRef
}

type subscriptionKey struct{ clientID, name string }

type subscription struct {
	*list
	selector *selector.Selector // nil selects all
}

type ackKey struct {
	entry        *kahadb.Entry
	subscription *kahadb.Subscription
}

// Copy writes content to an empty store. now is the time in ms since the epoch. progress is called
// with the number of messages so far.
func Copy(ctx context.Context, content *kahadb.Content, to Target, now int64,
	progress func(done int64)) (*Report, error) {
	c := &copier{target: to, content: content, now: now, progress: progress,
		report: &Report{Warnings: slices.Clone(content.Warnings)},
		lists:  map[message.Destination]*list{}, subscriptions: map[subscriptionKey]*subscription{},
		preparedAcks: map[ackKey]*store.AckRef{}}
	for _, b := range content.Branches {
		for _, ack := range b.Acks {
			c.preparedAcks[ackKey{ack.Entry, ack.Subscription}] = nil
		}
	}
	c.defineSubscriptions()
	for _, d := range content.Destinations {
		if err := c.copyDestination(ctx, d); err != nil {
			return nil, err
		}
	}
	c.reportSubscriptions()
	// Branches come last, because committing one only reaches destinations created before it.
	for _, b := range content.Branches {
		if err := c.copyBranch(ctx, b); err != nil {
			return nil, err
		}
	}
	if err := c.copyJobs(ctx); err != nil {
		return nil, err
	}
	c.add(store.Op{Kind: store.PutMeta, Name: journal.MetaNextSequence,
		Value: strconv.AppendInt(nil, c.sequence+1, 10)}, 0)
	for _, damage := range content.Skipped {
		c.report.Skipped = append(c.report.Skipped, damage.Error())
	}
	c.report.SkippedCount = content.SkippedCount
	return c.report, c.flush(ctx)
}

// adopt gives a message a broker sequence, and clears the fields that only applied to its original
// send to ActiveMQ.
func (c *copier) adopt(m *message.Message) {
	c.sequence++
	m.BrokerSequence, m.Header, m.Transaction = c.sequence, message.Header{}, message.TransactionID{}
	m.ReceivedByDFBridge = false // KahaDB uses it as a flag of its own
}

func (c *copier) step(ctx context.Context) error {
	c.done++
	c.progress(c.done)
	return c.flushIfFull(ctx)
}

// defineSubscriptions creates each subscription once, although KahaDB has it in each of its topics.
func (c *copier) defineSubscriptions() {
	for _, d := range c.content.Destinations {
		for _, s := range d.Subscriptions {
			key := subscriptionKey{s.ClientID, s.Name}
			if c.subscriptions[key] != nil {
				continue
			}
			sel, err := selector.Parse(s.Selector)
			if err != nil {
				c.report.warn("%s gets all stored messages, because its selector is invalid: %v",
					subscriptionName(s.ClientID, s.Name, s.Destination), err)
			}
			c.subscriptions[key] = &subscription{selector: sel, list: c.newList(store.Header{
				Destination: s.Destination, Subscription: &store.Subscription{ClientID: s.ClientID,
					Name: s.Name, Selector: s.Selector, NoLocal: s.NoLocal}})}
		}
	}
}

func (c *copier) reportSubscriptions() {
	for _, s := range slices.SortedFunc(maps.Values(c.subscriptions), func(a, b *subscription) int {
		return cmp.Compare(a.header.ID, b.header.ID)
	}) {
		h, note := &s.header, ""
		if h.Subscription.Selector != "" {
			note = "selector " + h.Subscription.Selector
		}
		c.report.Subscriptions++
		c.report.Items = append(c.report.Items, Item{Messages: h.Count, Note: note,
			Name: subscriptionName(h.Subscription.ClientID, h.Subscription.Name, h.Destination)})
	}
}

func (c *copier) copyDestination(ctx context.Context, d *kahadb.Destination) error {
	l := c.lists[d.Name]
	switch {
	case l != nil:
		c.report.warn("%s is in several stores of mKahaDB, of which ActiveMQ uses one; the messages in"+
			" %s follow the others", d.Name, d.Dir())
	case d.Name.IsQueue() || len(d.Messages) > 0:
		l = c.newList(store.Header{Destination: d.Name})
		c.lists[d.Name] = l
	}
	subscribers := c.subscribersOf(d)
	item := Item{Name: d.Name.String(), Files: d.Files(), Dir: d.Dir()}
	for _, e := range d.Messages {
		m, prioritized, err := c.content.Load(d, e)
		if err != nil {
			return err
		}
		if m == nil {
			continue
		}
		c.adopt(m)
		if d.Name.IsQueue() {
			seq := c.claim(l, m, l.next(m, prioritized), prioritized)
			c.put(l, seq, m)
			c.notePreparedAck(ackKey{entry: e}, l, seq, m)
			item.Messages++
			if len(m.BrokerPath) > 0 {
				c.report.Forwarded++
				c.report.ForwardedIn = cmp.Or(c.report.ForwardedIn, d.Name.Name)
			}
		} else if c.publish(l, subscribers, e, m, prioritized) {
			item.Messages++
		}
		if err := c.step(ctx); err != nil {
			return err
		}
	}
	c.report.Messages += item.Messages
	c.report.Items = append(c.report.Items, item)
	return nil
}

// subscriber pairs one topic's KahaDB entry for a subscription with the subscription in the new
// store.
type subscriber struct {
	stored *kahadb.Subscription
	*subscription
}

func (c *copier) subscribersOf(d *kahadb.Destination) (all []subscriber) {
	for _, s := range d.Subscriptions {
		to := c.subscriptions[subscriptionKey{s.ClientID, s.Name}]
		if slices.ContainsFunc(to.header.Destination.Split(), func(member message.Destination) bool {
			return member == d.Name || policy.Matches(member, d.Name)
		}) {
			all = append(all, subscriber{s, to})
			continue
		}
		c.report.warn("%s also has a record for %s, which is left out with its messages",
			subscriptionName(s.ClientID, s.Name, to.header.Destination), d.Name)
	}
	return all
}

// publish stores a topic message for the subscriptions that have not acknowledged it and whose
// selector matches. It stores nothing if there are none.
func (c *copier) publish(log *list, subscribers []subscriber, e *kahadb.Entry, m *message.Message,
	prioritized bool) (stored bool) {
	for _, s := range subscribers {
		if !s.stored.Awaits(e) || s.selector != nil && !s.selector.Matches(message.View{Message: m}) {
			continue
		}
		if !stored {
			c.put(log, c.claim(log, m, m.BrokerSequence, false), m)
			stored = true
		}
		seq := c.claim(s.list, m, m.BrokerSequence, prioritized)
		c.add(store.Op{Kind: store.PutReference, Dest: s.header.ID, Seq: seq, Source: log.header.ID,
			Expiration: m.Expiration}, 0)
		c.notePreparedAck(ackKey{e, s.stored}, s.list, seq, m)
	}
	return stored
}

// notePreparedAck records where a message is stored, if a prepared branch has acknowledged it.
func (c *copier) notePreparedAck(key ackKey, l *list, seq store.Seq, m *message.Message) {
	if _, ok := c.preparedAcks[key]; ok {
		c.preparedAcks[key] = &store.AckRef{Dest: l.header.ID, Seq: seq, Expiration: m.Expiration,
			Size: m.Size(), Redelivery: m.RedeliveryCounter}
	}
}

// copyBranch stores a prepared branch. The store takes it in one batch, so its messages are in
// memory together, as they were in ActiveMQ.
func (c *copier) copyBranch(ctx context.Context, b *kahadb.Branch) error {
	p := &store.Prepared{ID: b.ID, Time: c.now}
	for _, ack := range b.Acks {
		key := ackKey{ack.Entry, ack.Subscription}
		if ref := c.preparedAcks[key]; ref != nil {
			p.Acks = append(p.Acks, *ref)
			delete(c.preparedAcks, key)
		}
	}
	var sends []*message.Message
	for _, send := range b.Sends {
		m, _, err := c.content.Load(send.Destination, send.Entry)
		if err != nil {
			return err
		}
		if m == nil {
			p.Lost++
			continue
		}
		// An older ActiveMQ stores a virtual destination's copy with the original destination.
		if to := send.Destination.Name; m.Destination != to {
			m.Destination, m.OriginalDestination = to, m.Destination
		}
		sends = append(sends, m)
	}
	l := c.newList(store.Header{Prepared: p})
	for _, m := range withoutCopies(sends) {
		c.adopt(m)
		c.put(l, c.claim(l, m, l.next(m, false), false), m)
	}
	c.report.Prepared++
	c.report.Items = append(c.report.Items, Item{Name: "transaction " + b.ID.String(),
		Messages: l.header.Count, Files: b.Files(),
		Note: "prepared, with " + plural.Of(len(p.Acks), "acknowledgement")})
	return c.flushIfFull(ctx)
}

// withoutCopies drops the copies that a virtual destination made of a message, if the original is
// also among the sends. ActiveMQ makes the copies at the send and Hopwire at the commit, so they
// would otherwise be delivered twice.
func withoutCopies(sends []*message.Message) []*message.Message {
	type send struct {
		id message.MessageID
		to message.Destination
	}
	stored := map[send]bool{}
	for _, m := range sends {
		stored[send{m.ID, m.Destination}] = true
	}
	return slices.DeleteFunc(sends, func(m *message.Message) bool {
		return m.OriginalDestination != m.Destination && stored[send{m.ID, m.OriginalDestination}]
	})
}

func (c *copier) copyJobs(ctx context.Context) error {
	counts := map[message.Destination]int64{}
	for _, job := range c.content.Jobs {
		m, err := c.content.LoadJob(job)
		if err != nil {
			return err
		}
		if m == nil {
			continue
		}
		kind := store.JobSent
		if hasCron, err := scheduler.Check(m); err != nil {
			c.report.warn("scheduled message %s may not repeat as in ActiveMQ: %v", m.ID, err)
		} else if hasCron && !job.Cron {
			kind = store.JobSeries
		}
		for _, to := range m.Destination.Split() {
			own := m.Clone()
			c.adopt(own)
			own.Destination = to
			stored := &store.Job{Due: max(job.Due, 0), ID: store.JobID(c.sequence),
				Kind: kind, Fired: job.Fired, Message: own}
			c.add(store.Op{Kind: store.PutJob, Job: stored}, own.Size())
			counts[to]++
		}
		if err := c.step(ctx); err != nil {
			return err
		}
	}
	for _, to := range slices.SortedFunc(maps.Keys(counts), message.Destination.Compare) {
		c.report.Jobs += counts[to]
		c.report.Items = append(c.report.Items, Item{Name: fmt.Sprint("scheduled for ", to),
			Messages: counts[to]})
	}
	return nil
}
