package drain

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
	"hopwire/internal/domain/selector"
)

// Subscription is a durable subscription as ActiveMQ is to have it.
type Subscription struct {
	network.DurableKey
	Topic message.Destination
	// Messages is the size of its backlog on Hopwire.
	Messages int
	// Surplus counts the messages that it gets on ActiveMQ although it has had them; see trim.
	Surplus int
	// Stays says why it cannot be moved, or is "".
	Stays string

	info *message.ConsumerInfo
	// sources are the subscriptions on Hopwire: none if only ActiveMQ has it, and two if a bridge's
	// has both client ids.
	sources  []network.DurableKey
	selector *selector.Selector
	exists   bool           // on ActiveMQ
	unwanted map[idKey]bool // messages that it gets there, but does not have on Hopwire
}

// String names the subscription as the drain's other lists do.
func (s *Subscription) String() string {
	return fmt.Sprintf("%s of %s on %s", s.Name, s.ClientID, s.Topic)
}

func newSubscription(k network.DurableKey, c *message.ConsumerInfo) *Subscription {
	sel, _ := selector.Parse(c.Selector) // without one it counts as selecting every message
	return &Subscription{DurableKey: k, Topic: c.Destination, info: c, selector: sel}
}

// consumer returns a consumer of the subscription under one of its keys.
func (s *Subscription) consumer(k network.DurableKey, prefetch int) *message.ConsumerInfo {
	return &message.ConsumerInfo{Destination: s.Topic, ClientID: k.ClientID, SubscriptionName: k.Name,
		Selector: s.info.Selector, NoLocal: s.info.NoLocal, PrefetchSize: int32(prefetch)}
}

func (s *Subscription) isLike(c *message.ConsumerInfo) bool {
	return s.Topic == c.Destination && s.info.Selector == c.Selector && s.info.NoLocal == c.NoLocal
}

// keyOnActiveMQ returns the key under which ActiveMQ's clients and bridges look for a subscription.
func (d *Drain) keyOnActiveMQ(k network.DurableKey, topic message.Destination) network.DurableKey {
	id, ok := network.ParseBridgeClientID(k, topic)
	if !ok || id.Broker != d.from.info.Name {
		return k
	}
	id.Broker = d.to.info.Name
	return id.Key(topic)
}

// listSubscriptions returns Hopwire's subscriptions, sorted by key.
func (d *Drain) listSubscriptions(ctx context.Context) (all []*Subscription, err error) {
	infos, err := d.Durables(ctx)
	byKey := map[network.DurableKey]*Subscription{}
	for _, c := range infos {
		source := network.DurableKey{ClientID: c.ClientID, Name: c.SubscriptionName}
		// With useVirtualDestSubs, the list also has each virtual destination that leads to one.
		if strings.HasSuffix(string(c.ID.Connection), "<"+c.Destination.String()) {
			continue
		}
		k := d.keyOnActiveMQ(source, c.Destination)
		s := byKey[k]
		if s == nil {
			s = newSubscription(k, c)
			byKey[k], all = s, append(all, s)
		}
		s.sources = append(s.sources, source)
		switch {
		case c.ClientID == message.SharedClientID:
			s.Stays = "ActiveMQ has no shared subscriptions"
		case c.ID.Connection != network.Offline:
			s.Stays = "its subscriber or bridge is connected"
		}
	}
	slices.SortFunc(all, func(a, b *Subscription) int {
		return strings.Compare(a.String(), b.String())
	})
	return all, err
}

// compareWithActiveMQ marks the subscriptions that ActiveMQ has already, and returns those of its
// own that would get the same messages. obstacle says why no message can be published there.
func (d *Drain) compareWithActiveMQ(ctx context.Context, ours []*Subscription,
) (theirs []*Subscription, obstacle string, err error) {
	infos, err := d.durablesOf(ctx, d.to.login)
	if err != nil {
		return nil, "", err
	}
	byKey, topics := map[network.DurableKey]*Subscription{}, policy.List{}
	for _, s := range ours {
		byKey[s.DurableKey], topics = s, append(topics, s.Topic.Split()...)
	}
	for _, c := range infos {
		k := network.DurableKey{ClientID: c.ClientID, Name: c.SubscriptionName}
		s := byKey[k]
		switch {
		case s != nil && !s.isLike(c):
			return nil, "ActiveMQ has " + k.String() + " with another topic or selector; remove it", nil
		case s == nil && !slices.ContainsFunc(c.Destination.Split(), topics.Overlaps):
			continue
		case s == nil:
			s = newSubscription(k, c)
			theirs = append(theirs, s)
		}
		s.exists = true
		// ActiveMQ lists the subscription of a bridge that has run under another client id.
		if _, ok := network.ParseBridgeClientID(k, s.Topic); k.IsProxy() && !ok && s.sources == nil {
			return nil, "ActiveMQ would send the messages over a bridge; restart it without any", nil
		}
		if err := d.onActiveMQ(ctx, s, nil); IsRefusal(err) {
			return nil, fmt.Sprintf("%s would get their messages, and cannot be opened: %v", k, err), nil
		} else if err != nil {
			return nil, "", err
		}
	}
	return theirs, "", nil
}

// onActiveMQ opens a subscription on ActiveMQ, which creates it. work may be nil; its consumer has
// no prefetch.
func (d *Drain) onActiveMQ(ctx context.Context, s *Subscription,
	work func(*conn, message.ConsumerID) error) error {
	c, err := d.dialAs(ctx, d.to.login, s.ClientID)
	if err != nil {
		return err
	}
	defer c.logOut(ctx)
	id, err := c.consume(ctx, s.consumer(s.DurableKey, 0))
	if err == nil && work != nil {
		err = work(c, id)
	}
	return err
}

// create makes ActiveMQ have a subscription.
func (d *Drain) create(ctx context.Context, s *Subscription) error {
	if s.exists {
		return nil
	}
	// ActiveMQ stores a subscription with the topics that it matches, so a wildcard needs one.
	if first := s.Topic.Split()[0]; first.IsPattern() && s.Messages == 0 {
		first.Name = strings.NewReplacer("*", "hopwire-drain", ">", "hopwire-drain").Replace(first.Name)
		if _, err := d.to.ask(ctx, &message.DestinationInfo{Connection: d.to.id, Destination: first,
			Op: message.AddDestination}); err != nil {
			return fmt.Errorf("%s: %w", s, err)
		}
	}
	if err := d.onActiveMQ(ctx, s, nil); err != nil {
		return fmt.Errorf("%s: %w", s, err)
	}
	s.exists = true
	return nil
}

// browseSubscription passes the backlog of a subscription on Hopwire to each.
func (d *Drain) browseSubscription(ctx context.Context, s *Subscription, k network.DurableKey,
	each func(*message.Message) error) error {
	c, err := d.dialAs(ctx, d.old, k.ClientID)
	if err != nil {
		return err
	}
	defer c.logOut(ctx)
	return c.browse(ctx, s.consumer(k, 0), each)
}

// release acknowledges on Hopwire the messages of a subscription up to a broker sequence.
func (d *Drain) release(ctx context.Context, s *Subscription, k network.DurableKey,
	until int64) error {
	for before := -1; ; {
		left := 0
		err := d.browseSubscription(ctx, s, k, func(m *message.Message) error {
			if m.BrokerSequence <= until {
				left++
			}
			return nil
		})
		switch {
		case err != nil || left == 0:
			return err
		case left == before:
			return ErrHeld
		}
		before = left
		if left, err = d.consumeUntil(ctx, s.consumer(k, window), until, left); err != nil || left == 0 {
			return err
		}
	}
}

// consumeUntil acknowledges n messages up to a broker sequence, and returns how many did not come.
func (d *Drain) consumeUntil(ctx context.Context, of *message.ConsumerInfo, until int64, n int,
) (left int, err error) {
	c, err := d.dialAs(ctx, d.old, of.ClientID)
	if err != nil {
		return n, err
	}
	defer c.logOut(ctx)
	id, err := c.consume(ctx, of)
	for err == nil && n > 0 {
		var batch, copied []*message.MessageDispatch
		if batch, err = c.dispatchesWithin(ctx, id, expiryTimeout); len(batch) == 0 {
			break
		}
		for _, x := range batch {
			if x.Message.BrokerSequence <= until {
				copied = append(copied, x)
			} else {
				c.send(deliveredAckOf(x))
			}
		}
		n, err = n-len(copied), c.acknowledge(ctx, copied)
	}
	return n, err
}
