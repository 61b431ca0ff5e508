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
}

// DeferExpiry says whether the subscription keeps its expired messages. One that is being handed
// over does, because only its successor knows whether the subscriber has had them.
func (s *Durable) DeferExpiry(deferred bool) { s.Dest.Queue.KeepsExpired = deferred }

// SetSpareAfter says that the messages which have arrived after a time, in ms since the epoch, also
// go to another subscription of the same subscribers. With 0, none do.
func (s *Durable) SetSpareAfter(wall int64) { s.spares.after = wall }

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
	return s.spares.after != 0 && e.Message.BrokerInTime > s.spares.after && !goesFurther
}

// isUnselected reports whether the bridge of a network durable subscription would drop an entry.
// The subscription stores every message, because selectors apply only when it is about to cross.
func (s *Durable) isUnselected(e *queue.Entry) bool {
	if s.Bridge == nil || len(network.StoredTargets(e.Message)) > 0 {
		return false
	}
	sink, maySkip := s.Bridge.Subscription().Sink.(network.Skipper)
	return maySkip && sink.Skips(e.Message)
}

// wantsOnlySpares reports whether a peer's message has come to a topic only for subscribers that
// have left this broker.
func (d *Destination) wantsOnlySpares(m *message.Message) bool {
	if len(m.BrokerPath) == 0 || len(d.Bindings) == len(d.PeerBindings) || len(d.Consumers) > 0 {
		return false
	}
	return !slices.ContainsFunc(d.Bindings, func(h *Binding) bool {
		return h.Sub.spares.after == 0 && h.Sub.Refuses(m) == ""
	})
}
