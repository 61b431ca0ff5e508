package admin

import (
	"slices"

	"hopwire/internal/base/plural"
	"hopwire/internal/broker/dest"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// Comparison asks which messages of a durable subscription its namesakes have consumed. Those are
// the subscriptions with the same client id and name on other brokers.
type Comparison struct {
	Durable network.DurableKey
	// Cutoff leaves out the messages that have arrived after it. Take it before Namesakes, because a
	// namesake's consumer needs a moment for each new message.
	Cutoff    dest.Cutoff
	Namesakes []dest.Use
	// IsMoving reports whether a deletion could also delete messages outside the subscription's queue.
	IsMoving func(*dest.Durable) bool
	// Removes deletes the subscription, unless Compared.Refusal gives a reason.
	Removes bool
	By      string
}

// Compared counts the messages of a subscription that no namesake is known to have consumed.
type Compared struct {
	Unconsumed int64 // no namesake has consumed them
	Unknown    int64 // a namesake may have consumed them, but does not remember that
	IsMoving   bool
	Removed    Removed
}

// Refusal says what a deletion could lose, or returns "".
func (c *Compared) Refusal() string {
	const consumed = " no namesake that was used later has consumed"
	unknown := "it is unknown whether a namesake has consumed " + plural.Of(c.Unknown, "message")
	switch {
	case c.Unconsumed > 0 && c.Unknown > 0:
		return "it has " + plural.Of(c.Unconsumed, "message") + " that" + consumed + ", and " + unknown
	case c.Unconsumed > 0:
		return "it has " + plural.Of(c.Unconsumed, "message") + " that" + consumed
	case c.Unknown > 0:
		return unknown
	case c.IsMoving:
		return "it may still be taking over messages from another broker, which would be deleted too"
	}
	return ""
}

// Compare reads the subscription's messages, and then calls done. Only a namesake's own record of
// a message counts as proof: a TTL or an outage may have kept any other message from it. The scan
// is nil if the request was refused.
func (a *Admin) Compare(c Comparison, done func(Compared, error)) *Scan {
	var out Compared
	now := a.rt.Wall()
	visit := func(x Listed) bool {
		m := x.Message
		published := m.BrokerInTime
		if sent := network.SentAt(m); sent != 0 {
			published = min(published, sent)
		}
		hasConsumed := func(u dest.Use) bool { return u.Consumed.Has(m) }
		mayHaveConsumed := func(u dest.Use) bool {
			return u.HasForgotten && published <= now-u.Forgotten.Milliseconds()
		}
		switch {
		case m.Expired(now), slices.ContainsFunc(c.Namesakes, hasConsumed):
		case slices.ContainsFunc(c.Namesakes, mayHaveConsumed):
			out.Unknown++
		default:
			out.Unconsumed++
		}
		return true
	}
	s := a.dests.FindDurable(c.Durable.ClientID, c.Durable.Name)
	if s != nil && !c.Cutoff.IsOfSameQueue(new(a.dests.Cutoff(s.Dest))) {
		done(out, errCountedEarlier(s.Dest.Name))
		return nil
	}
	request := Request{Action: List, Durable: &c.Durable, Cutoff: c.Cutoff, Visit: visit}
	return a.Apply(request, func(_ Result, err error) {
		if err == nil && s.Dest.Gone {
			err = errCountedEarlier(s.Dest.Name)
		}
		if err != nil {
			done(out, err)
			return
		}
		// A scan skips damaged messages, and those that a prepared XA branch may still roll back.
		out.Unknown += s.Dest.Queue.Damage().Count + s.Dest.Queue.Withheld()
		out.IsMoving = c.IsMoving(s)
		switch {
		case !c.Removes:
			done(out, nil)
		case out.Refusal() != "":
			done(out, message.Errorf(message.IllegalState, "durable subscription %s was not deleted: %s",
				s, out.Refusal()))
		default:
			a.RemoveSubscription(c.Durable.ClientID, c.Durable.Name, c.By, func(r Removed, err error) {
				out.Removed = r
				done(out, err)
			})
		}
	})
}
