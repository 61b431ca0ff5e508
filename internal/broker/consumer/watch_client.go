package consumer

import (
	"math"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/lists"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/selector"
)

// WatchOption asks for a Watcher, after the "?" in the destination of an OpenWire browser. Only
// Hopwire's client sends it. A broker that does not know it would browse, which consumes nothing.
//
// The client acknowledges by count. A dispatch without a message has the number of skipped messages
// in its RedeliveryCounter.
const WatchOption = "watch"

func asksToWatch(info *message.ConsumerInfo) bool {
	return info.Browser && info.DestinationOptions == WatchOption && info.SubscriptionName == ""
}

type clientWatch struct {
	watcher    *Watcher
	conn       *conn.Conn
	id         message.ConsumerID
	deliveries lists.FIFO[uint64] // the delivery numbers of the unacknowledged messages
}

func (s *Set) watch(info *message.ConsumerInfo) error {
	if s.watches[info.ID] != nil {
		return nil
	}
	if err := s.check(info); err != nil {
		return err
	}
	sel, err := selector.Parse(info.Selector)
	if err != nil {
		return message.Errorf(message.InvalidSelector, "%w", err)
	}
	w := &clientWatch{conn: s.conn, id: info.ID}
	what := WatchInfo{Destination: info.Destination, Selector: info.Selector, Conn: s.conn}
	if w.watcher, err = s.m.Watch(what, sel, w); err != nil {
		return err
	}
	if s.watches == nil {
		s.watches = map[message.ConsumerID]*clientWatch{}
	}
	s.watches[info.ID] = w
	return nil
}

func (s *Set) closeWatch(id message.ConsumerID) {
	if w := s.watches[id]; w != nil {
		w.watcher.Close()
		delete(s.watches, id)
	}
}

// MaySee implements Viewer. It hides what a consumer on the same connection could not get. It
// counts no denial, because hopwire explain would report that as a fault.
func (w *clientWatch) MaySee(t dest.Target) bool {
	name := t.Dest.Name
	forOneConsumer := t.Message.Extras().TargetConsumer != message.ConsumerID{}
	forOtherClient := name.IsTopic() && t.Dest.Withholds(t.Message, w.conn.ClientID)
	if forOneConsumer || forOtherClient {
		return false
	}
	return w.conn.Permissions.Has(access.Read, name)
}

// Show implements Viewer.
func (w *clientWatch) Show(t dest.Target) {
	w.deliveries.Push(w.conn.NextDelivery())
	w.conn.Deliver(w.id, t.Dest.Name, t.Message, t.Message.RedeliveryCounter)
}

// Skipped implements Viewer.
func (w *clientWatch) Skipped(n int64) {
	for ; n > 0; n -= math.MaxInt32 {
		w.conn.Out.Send(&message.MessageDispatch{Consumer: w.id,
			RedeliveryCounter: int32(min(n, math.MaxInt32))})
	}
}

// acknowledge frees the watcher's window. Messages that are not yet written to the socket stay in
// the window, or a client that acknowledges without reading could fill the broker's memory.
func (w *clientWatch) acknowledge(a *message.MessageAck) {
	written := w.conn.Out.Written()
	n := 0
	for n < int(a.Count) && w.deliveries.Len() > 0 && *w.deliveries.At(0) <= written {
		w.deliveries.Pop()
		n++
	}
	if a.Type == message.PoisonAck { // the protocol front end could not encode the message
		w.Skipped(int64(n))
	}
	w.watcher.Done(n)
}
