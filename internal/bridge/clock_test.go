package bridge

import (
	"math"
	"testing"
	"time"

	"hopwire/internal/bridge/options"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

const tenMinutes = 600_000

// moved forwards an expiring message and returns by how much its times were adjusted.
func (w *world) moved() int64 {
	w.t.Helper()
	m := text("Q", 1)
	m.Timestamp, m.Expiration = w.env.Wall(), w.env.Wall()+60_000
	w.link.take()
	w.deliver("queue://Q", 1, m)
	out := w.link.take()[0].(*message.Message)
	if out.Expiration-out.Timestamp != 60_000 {
		w.t.Errorf("it lives from %d to %d", out.Timestamp, out.Expiration)
	}
	return out.Expiration - m.Expiration
}

func TestExpirationsMoveWithThePeersClock(t *testing.T) {
	for _, c := range []struct {
		adjust             string
		hello, answer      int64         // the peer's lead in the handshake and in the reply
		late               time.Duration // transit time of the reply
		first, shown, then int64
	}{
		{options.AdjustLater, tenMinutes, tenMinutes, 0, tenMinutes, tenMinutes, tenMinutes},
		{options.AdjustLater, tenMinutes, tenMinutes, time.Minute, tenMinutes, tenMinutes, tenMinutes},
		{options.AdjustLater, tenMinutes, 0, 0, tenMinutes, 0, 0},
		{options.AdjustLater, -tenMinutes, -tenMinutes, 0, 0, -tenMinutes, 0},
		{options.AdjustAlways, -tenMinutes, -tenMinutes, 0, 0, -tenMinutes, -tenMinutes},
		{options.AdjustNever, tenMinutes, tenMinutes, 0, 0, tenMinutes, 0},
		{options.AdjustAlways, 0, 0, time.Minute, 0, 0, 0},
		{options.AdjustAlways, 999, -999, 0, 0, 0, 0},
		{options.AdjustAlways, math.MaxInt64 / 2, math.MinInt64, 0, 0, 0, 0},
	} {
		w := newWorld(t, func(o *options.Options) { o.AdjustExpiration = c.adjust })
		w.connect(Hello{HopwireLevel: network.OldestLevel, Clock: w.env.Wall() + c.hello})
		w.consume(1, "Q")
		first := w.moved()
		w.env.advance(tick)
		answer := network.TimeReply(w.env.Wall() + c.answer)
		w.env.advance(c.late)
		w.dial.receive(&message.ControlCommand{Command: answer})
		shown, then := w.c.Status().ClockAheadMs, w.moved()
		if first != c.first || shown != c.shown || then != c.then {
			t.Errorf("%+v: first %d, shown %d, then %d", c, first, shown, then)
		}
	}
}

func TestTheClockOfActiveMQIsReadOffItsAdvisories(t *testing.T) {
	w := newWorld(t, nil)
	w.connect(Hello{})
	for _, c := range []struct {
		to          message.ConsumerID
		data        message.Command
		ahead, want int64
	}{
		{w.link.probe, &message.ConnectionInfo{ID: w.link.conn}, -tenMinutes, -tenMinutes},
		{w.link.advisories, consumer(1, "Q"), tenMinutes, tenMinutes},
		{w.link.advisories, consumer(2, "Q"), -tenMinutes, 0}, // it may have been queued on the peer
	} {
		m := advisoryMessage("Consumer.Queue.Q", c.data)
		m.BrokerInTime = w.env.Wall() + c.ahead
		w.dial.receive(&message.MessageDispatch{Consumer: c.to, Message: m})
		if got := w.c.Status().ClockAheadMs; got != c.want {
			t.Errorf("%T at %d: ahead by %d, want %d", c.data, c.ahead, got, c.want)
		}
	}
}
