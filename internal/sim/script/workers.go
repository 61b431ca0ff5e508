package script

import (
	"errors"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/sim"
)

// receiver is an application that opens a consumer for each message, as Spring does.
type receiver struct {
	*client
	w       *sim.World
	visit   int         // of the client, when the command was given
	brokers []*sim.Node // it uses them in turn
	calls   int
	left    int // messages that it still wants
	timeout time.Duration
	pause   time.Duration
}

// receive starts a receiver.
func (s *Script) receive(l line) error {
	r := &receiver{w: s.w, left: l.amount("n", maxMessages, maxMessages),
		timeout: max(time.Millisecond, l.time("timeout", time.Second)), pause: l.time("pause", 0)}
	var err error
	if r.brokers, err = s.nodes(l.word(0)); err != nil {
		return err
	}
	mode, known := ackModes[l.option("ack", "transacted")]
	if !known || mode == sim.Manual {
		return errors.New("ack is one of auto, client, individual and transacted")
	}
	name := l.as()
	if s.clients[name] == nil {
		s.clients[name] = &client{c: s.w.Client(name)}
	}
	r.client = s.clients[name]
	r.leave()
	r.c.Close()
	r.visit = r.client.visit
	r.spec = sim.ConsumerSpec{From: destination(l.word(1)), Prefetch: l.number("prefetch", 1000),
		Work: l.time("work", 0), Selector: l.option("selector", ""), Mode: mode,
		Handle: r.record, Once: r.finish}
	r.c.OnDown(func() { r.callAfter(retryAfter) })
	r.call()
	return nil
}

// call opens the next consumer, and closes it if it gets no message in time.
func (r *receiver) call() {
	r.at = r.brokers[r.calls%len(r.brokers)]
	r.calls++
	if r.c.Node() != r.at && !r.c.Connect(r.at) {
		r.callAfter(retryAfter)
		return
	}
	consumer := r.c.Consume(r.spec)
	r.s = consumer
	r.w.After(r.timeout, func() {
		if consumer.Free() {
			consumer.Close()
			r.callAfter(0)
		}
	})
}

// callAfter schedules the next call, unless another one is made first or the application leaves.
func (r *receiver) callAfter(d time.Duration) {
	calls := r.calls
	r.w.After(d, func() {
		if r.client.visit == r.visit && r.calls == calls && r.left > 0 {
			r.call()
		}
	})
}

func (r *receiver) record(m *message.Message) {
	r.left--
	r.got = append(r.got, received{m.ID, r.w.Now(), m.RedeliveryCounter > 0, len(m.BrokerPath)})
}

func (r *receiver) finish() { r.callAfter(r.pause) }
