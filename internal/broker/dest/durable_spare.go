package dest

import (
	"slices"

	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// While a subscriber moves, several subscriptions collect the same messages for it. Only one of
// them may turn an expired message into a dead letter, and only if the subscriber has not had it.
// The copies in the others are spare. Package sessions says which subscription has which.

// spares is what a subscription knows about its spare copies.
type spares struct {
	after    int64 // see SetSpareAfter
	unneeded bool  // see SetUnneeded
	isTaken  bool  // see SetTaken
	// takenUpTo is the broker's sequence when isTaken last ended.
	takenUpTo uint64
}

// DeferExpiry says whether the subscription keeps its expired messages. One that is being handed
// over does, because only its successor knows whether the subscriber has had them.
func (s *Durable) DeferExpiry(deferred bool) { s.Dest.Queue.KeepsExpired = deferred }

// SetSpareAfter says that the messages which have arrived after a time, in ms since the epoch, also
// go to another subscription of the same subscribers. With 0, none do.
func (s *Durable) SetSpareAfter(wall int64) { s.spares.after = wall }

// SetTaken says whether the subscribers of a network durable subscription get all that it keeps on
// their later brokers. The messages of that time stay spare afterwards, when the peer has returned.
func (s *Durable) SetTaken(isTaken bool) {
	if s.spares.isTaken && !isTaken {
		s.spares.takenUpTo = uint64(s.Dest.r.rt.Sequence())
	}
	s.spares.isTaken = isTaken
}

// SetUnneeded says whether other subscriptions have all that a network durable subscription keeps
// for its peer itself. It then drops those messages while it has no link.
func (s *Durable) SetUnneeded(unneeded bool) {
	if s.spares.unneeded != unneeded {
		s.spares.unneeded = unneeded
		s.Dest.r.hooks.Router.RoutesChanged(s.Dest.Name)
	}
}

// IsUnneeded returns the argument of SetUnneeded.
func (s *Durable) IsUnneeded() bool { return s.spares.unneeded }

// expiresAsSpare reports whether an expired entry must not become a dead letter.
func (s *Durable) expiresAsSpare(e *queue.Entry) bool {
	if s.History != nil {
		if s.History.Repeats(e) {
			return true
		}
		s.History.Consumed(e) // so that no other copy becomes a second dead letter
	}
	goesFurther := s.Metadata.Claimed() && len(network.StoredTargets(e.Message)) > 0
	isSpare := s.spares.after != 0 && e.Message.BrokerInTime > s.spares.after
	wasTaken := message.Position(e.Seq) <= s.spares.takenUpTo
	return (isSpare || wasTaken) && !goesFurther
}

// isUnselected reports whether a network durable subscription has a message for nobody: the
// subscribers on its peer do not select the message, or had moved away when the message arrived.
func (s *Durable) isUnselected(m *message.Message, arrived int64) bool {
	if s.Bridge == nil || len(network.StoredTargets(m)) > 0 {
		return false
	}
	sink, maySkip := s.Bridge.Subscription().Sink.(network.Skipper)
	return maySkip && sink.Skips(m, func(subscriber network.DurableKey) bool {
		return s.Dest.r.hooks.Moves.HadLeft(subscriber, s.Metadata.Peer, arrived)
	})
}

// IsForNobody reports whether a topic is sure to have no subscriber for a client's new message.
func (d *Destination) IsForNobody(m *message.Message) bool {
	rt := d.r.rt
	mayForward := func(b Bridge) bool {
		return b.Decide(d, m, 0, rt.Mono(), rt.Mono()).Reason != message.SelectorNoMatch
	}
	return d.isOnlyForBridges(m) && !slices.ContainsFunc(d.Bridges, mayForward)
}

// isOnlyForBridges reports whether a topic's message can have no receivers other than the
// non-durable subscribers on other brokers.
func (d *Destination) isOnlyForBridges(m *message.Message) bool {
	selects := func(c Consumer) bool { return c.Decide(m, 0).Outcome == message.Deliver }
	return d.Queue == nil && !d.passesOn(m) && !slices.ContainsFunc(d.Consumers, selects) &&
		!d.mayHaveDurableFor(m)
}

// mayHaveDurableFor reports whether a durable subscriber of a topic, here or on another broker, may
// get a message that is published on this broker now.
func (d *Destination) mayHaveDurableFor(m *message.Message) bool {
	// Routes carry a peer's message further only if it names targets.
	endsHere := len(m.BrokerPath) > 0 && len(network.Targets(m)) == 0
	return slices.ContainsFunc(d.Bindings, func(h *Binding) bool {
		if t := &h.Sub.Metadata; t.Peer != "" {
			if message.Visited(m.BrokerPath, t.Peer) || (t.Routed && endsHere) {
				return false
			}
			return len(t.Ways) > 0 || !h.Sub.isUnselected(m, d.r.rt.Wall())
		}
		return h.Sub.Refuses(m) == ""
	})
}

// wantsOnlySpares reports whether a peer's message has come to a topic only for subscribers that
// have left this broker.
func (d *Destination) wantsOnlySpares(m *message.Message) bool {
	return d.isOnlyFor(m, func(s *Durable) bool { return s.spares.after != 0 })
}

// isOnlyForMoving is like wantsOnlySpares, but allows subscriptions that are being handed over.
func (d *Destination) isOnlyForMoving(m *message.Message) bool {
	isMoving := func(s *Durable) bool { return s.spares.after != 0 || s.Dest.Queue.KeepsExpired }
	return d.isOnlyFor(m, isMoving) && !d.passesOn(m)
}

// isOnlyFor reports whether a topic has durable subscribers and no consumer, and all subscriptions
// that want a peer's message pass a test.
func (d *Destination) isOnlyFor(m *message.Message, test func(*Durable) bool) bool {
	if len(m.BrokerPath) == 0 || len(d.Bindings) == len(d.PeerBindings) || len(d.Consumers) > 0 {
		return false
	}
	return !slices.ContainsFunc(d.Bindings, func(h *Binding) bool {
		return !test(h.Sub) && h.Sub.Refuses(m) == ""
	})
}
