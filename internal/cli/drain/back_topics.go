package drain

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
)

// A message reaches a durable subscription of ActiveMQ only by being published to its topic, and
// KahaDB stores an id only once. So the backlogs move together, in three steps:
//
//  1. copy publishes each message once, in order. A subscription is created just before its first
//     message, so most get exactly their backlog.
//  2. trim acknowledges on ActiveMQ the messages that a subscription got although it has had them.
//  3. release acknowledges the copied messages on Hopwire, which is unchanged until then.

// expiryTimeout is how long release waits for a message before it counts the backlog again.
const expiryTimeout = 5 * time.Second

// topicProgress is the part of the receipt that concerns durable subscriptions.
type topicProgress struct {
	// Basis is a digest of the subscriptions and prepared transactions. With others, Hopwire may
	// have messages below Copied that were not copied.
	Basis string `json:"basis"`
	// Skipped lists the subscriptions that take no part.
	Skipped []network.DurableKey `json:"skipped"`
	// Until and Copied are the broker sequences of the last message to copy and the last one copied.
	Until   int64 `json:"until"`
	Copied  int64 `json:"copied"`
	Trimmed bool  `json:"trimmed"`

	// Mixed means that ActiveMQ had subscriptions to these topics, and so perhaps messages with the
	// same ids. All messages then get new ids.
	Mixed bool `json:"mixed"`
	// Producer is part of each new id.
	Producer message.ProducerID `json:"producer"`
	// Gaps means that ActiveMQ's store can have a gap in a backlog.
	Gaps bool `json:"gaps"`
}

// Topics is a plan to move the durable subscriptions.
type Topics struct {
	// Subscriptions are Hopwire's, including those that stay.
	Subscriptions []*Subscription
	// Restarted means that an interrupted move cannot be continued, so its messages are copied again.
	Restarted bool
	// Mixed means that a new plan adds messages to subscriptions that ActiveMQ already has.
	Mixed bool
	// More means that newer messages are left for another plan.
	More bool

	d       *Drain
	moving  []*Subscription
	theirs  []*Subscription // only on ActiveMQ
	spool   *spool
	at      *topicProgress
	resumed bool // an interrupted run has begun the plan
}

// Topics reads the backlogs of the durable subscriptions, and changes neither broker's messages.
// The caller must close the result.
func (d *Drain) Topics(ctx context.Context, prepared []message.TransactionID) (*Topics, error) {
	t := &Topics{d: d}
	var err error
	t.Subscriptions, err = d.listSubscriptions(ctx)
	if err != nil || len(t.Subscriptions) == 0 {
		d.back.Topics = nil
		return t, err
	}
	if t.spool, err = newSpool(); err == nil {
		err = t.read(ctx)
	}
	if err == nil {
		err = t.plan(prepared)
	}
	return t, err
}

// Close deletes the temporary copy of the messages.
func (t *Topics) Close() {
	if t.spool != nil {
		t.spool.close()
	}
}

// read fills the spool from the subscriptions that can be moved.
func (t *Topics) read(ctx context.Context) (err error) {
	d := t.d
	if err := d.readReceipt(ctx); err != nil {
		return err
	}
	var obstacle string
	if t.theirs, obstacle, err = d.compareWithActiveMQ(ctx, t.Subscriptions); err != nil {
		return err
	}
	for _, s := range t.Subscriptions {
		switch earlier := d.back.Topics; {
		case s.Stays != "":
		case obstacle != "":
			s.Stays = obstacle
		case earlier != nil && slices.Contains(earlier.Skipped, s.DurableKey):
			s.Stays, t.More = "it was not part of the interrupted drain", true
		default:
			err = t.readBacklog(ctx, s)
		}
		if err != nil {
			return err
		}
		if s.Stays == "" {
			t.moving = append(t.moving, s)
		} else if s.exists {
			t.theirs = append(t.theirs, s)
		}
	}
	return nil
}

func (t *Topics) readBacklog(ctx context.Context, s *Subscription) error {
	for _, k := range s.sources {
		err := t.d.browseSubscription(ctx, s, k, func(m *message.Message) error {
			isNew, err := t.spool.add(m, s)
			if isNew {
				s.Messages++
			}
			return err
		})
		if IsRefusal(err) && s.Messages == 0 {
			s.Stays = err.Error()
			return nil
		} else if err != nil {
			return fmt.Errorf("%s: %w", s, err)
		}
	}
	return nil
}

// plan continues the receipt's progress if it still applies, or else starts afresh.
func (t *Topics) plan(prepared []message.TransactionID) error {
	at := &topicProgress{Mixed: len(t.theirs) > 0,
		Producer: message.ProducerID{Connection: newConnectionID(), Session: 1, Value: 1}}
	var names []string
	for _, id := range prepared {
		names = append(names, id.String())
	}
	for _, s := range t.Subscriptions {
		if s.Stays != "" {
			at.Skipped = append(at.Skipped, s.DurableKey)
			continue
		}
		names, at.Mixed = append(names, s.String()), at.Mixed || s.exists
	}
	slices.Sort(names)
	at.Basis = fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "%q", names)))
	for sequence := range t.spool.rows {
		at.Until = max(at.Until, sequence)
	}
	earlier := t.d.back.Topics
	if earlier != nil && earlier.Basis == at.Basis {
		t.at, t.More = earlier, t.More || at.Until > earlier.Until
		return nil
	}
	for _, s := range t.Subscriptions {
		if earlier != nil && s.Stays != "" && !slices.Contains(earlier.Skipped, s.DurableKey) {
			return fmt.Errorf("the interrupted drain cannot go on with %s: %s", s, s.Stays)
		}
	}
	t.at, t.Restarted, t.Mixed = at, earlier != nil, at.Mixed && at.Until > 0
	return nil
}

// Move carries the plan out, and calls copied with the size of each batch.
func (t *Topics) Move(ctx context.Context, copied func(n int)) error {
	if len(t.moving) == 0 {
		return nil
	}
	d, b := t.d, t.d.back
	t.resumed = b.Topics == t.at
	if !t.resumed {
		t.at.Gaps = len(t.spool.rows) > 0 && t.keepsGaps(ctx)
		b.Topics = t.at
		if err := d.commit(ctx, nil); err != nil { // before ActiveMQ has a subscription of ours
			return err
		}
	}
	if !t.at.Trimmed {
		if err := t.copy(ctx, copied); err != nil {
			return err
		}
		for _, s := range slices.Concat(t.moving, t.theirs) {
			if err := t.trim(ctx, s); err != nil {
				return fmt.Errorf("%s: %w", s, err)
			}
		}
		t.at.Trimmed = true
		if err := d.commit(ctx, nil); err != nil {
			return err
		}
	}
	for _, s := range t.moving {
		for _, k := range s.sources {
			if s.Messages == 0 {
				continue
			}
			if err := d.release(ctx, s, k, t.at.Until); err != nil {
				return fmt.Errorf("%s: %w", s, err)
			}
		}
	}
	b.Topics = nil
	return d.commit(ctx, nil)
}

// copy publishes the messages that ActiveMQ has not got yet, and finds the unwanted ones among all.
func (t *Topics) copy(ctx context.Context, copied func(n int)) error {
	var batch batcher
	var last int64
	flush := func() error {
		if len(batch.messages) == 0 {
			return nil
		}
		t.at.Copied = last
		err := t.d.commit(ctx, batch.messages)
		if err == nil {
			copied(len(batch.messages))
		}
		batch = batcher{}
		return err
	}
	receivers := t.newAudience()
	ids := map[idKey]bool{}
	for _, r := range t.spool.until(t.at.Until) {
		m, err := t.messageOf(r, ids)
		if err != nil {
			return err
		}
		missing := slices.ContainsFunc(r.holders, func(s *Subscription) bool { return !s.exists })
		if missing || !batch.fits(m) {
			err = flush()
		}
		for _, s := range r.holders {
			if err == nil {
				err = t.d.create(ctx, s)
			}
		}
		if err != nil {
			return err
		}
		receivers.publish(m, r.holders)
		if last = r.sequence; last > t.at.Copied {
			batch.add(m)
		}
	}
	err := flush()
	for _, s := range t.moving {
		if err == nil {
			err = t.d.create(ctx, s)
		}
	}
	return err
}

// messageOf returns the message to publish for a row. ids has those of the earlier rows.
func (t *Topics) messageOf(r *row, ids map[idKey]bool) (*message.Message, error) {
	m, err := t.spool.read(r)
	if err != nil {
		return nil, err
	}
	m = t.d.resend(&message.MessageDispatch{Message: m, Destination: m.Destination})
	if k := keyOf(m.ID); !t.at.Mixed && !ids[k] {
		ids[k] = true
		return m, nil
	}
	m.ID = message.MessageID{Producer: t.at.Producer, Sequence: r.sequence}
	if r.sequence > t.at.Copied {
		t.d.back.renamed++
	}
	return m, nil
}

// audience follows which subscriptions ActiveMQ had when each message was published.
type audience struct {
	all     []*Subscription
	started map[*Subscription]bool
	byTopic map[message.Destination][]*Subscription
}

func (t *Topics) newAudience() *audience {
	a := &audience{all: slices.Concat(t.moving, t.theirs), started: map[*Subscription]bool{},
		byTopic: map[message.Destination][]*Subscription{}}
	for _, s := range a.all {
		// An interrupted run may have created it only later; trim then finds less than it looks for.
		a.started[s] = s.exists && (t.at.Mixed || s.sources == nil)
		s.unwanted = map[idKey]bool{}
	}
	return a
}

// publish notes a message as unwanted for the subscriptions that get it and are not its holders.
func (a *audience) publish(m *message.Message, holders []*Subscription) {
	holds := make(map[*Subscription]bool, len(holders))
	for _, s := range holders {
		a.started[s], holds[s] = true, true
	}
	matching, known := a.byTopic[m.Destination]
	if !known {
		matching = slices.DeleteFunc(slices.Clone(a.all), func(s *Subscription) bool {
			return !policy.List(s.Topic.Split()).Matches(m.Destination)
		})
		a.byTopic[m.Destination] = matching
	}
	for _, s := range matching {
		if a.started[s] && !holds[s] && s.selector.Matches(message.View{Message: m}) {
			s.unwanted[keyOf(m.ID)] = true
		}
	}
}
