package failover

import (
	"context"
	"fmt"
	"sync"

	"hopwire/client"
	"hopwire/test/kit/proxy"
)

// witness is a client that stays with one master, to show that it does nothing once it is replaced.
// A message waits for its consumer, which has a prefetch of 0.
type witness struct {
	hub      *hub
	conn     *client.Conn
	producer *client.Producer
	consumer *client.Consumer
	attempts sync.WaitGroup
}

// witness connects a witness to the master.
func (s *site) witness() (w *witness) {
	s.t.Helper()
	s.until("a witness to connect", func() (string, bool) {
		w = &witness{hub: s.master()}
		err := w.connect(s.t.Context())
		if err != nil && w.conn != nil {
			_ = w.conn.Close(s.t.Context()) // err says why
		}
		return fmt.Sprint(err), err == nil
	})
	return w
}

func (w *witness) connect(ctx context.Context) (err error) {
	ctx, cancel := context.WithTimeout(ctx, attempt)
	defer cancel()
	var session *client.Session
	if w.conn, session, err = open(ctx, w.hub.front.URL()); err != nil {
		return err
	}
	queue := client.Queue("witness")
	if w.producer, err = session.Producer(ctx, queue); err != nil {
		return err
	}
	if w.consumer, err = session.Consumer(ctx, queue, client.WithPrefetchSize(0)); err != nil {
		return err
	}
	return w.producer.Send(ctx, client.NewEmpty())
}

// challenge asks the witness's hub, which has been replaced, for a delivery and a confirmation. It
// returns once both requests are at the hub's socket, or the hub has closed the connection.
func (s *site) challenge(w *witness) {
	s.t.Helper()
	for _, request := range []struct {
		what string
		do   func() error
	}{
		{"delivered", func() error { _, err := w.consumer.Receive(s.t.Context()); return err }},
		{"confirmed", func() error { return w.producer.Send(s.t.Context(), client.NewEmpty()) }},
	} {
		before := w.hub.front.Passed(proxy.Up)
		w.attempts.Go(func() {
			if request.do() == nil {
				s.t.Errorf("two masters: the replaced one has %s a message", request.what)
			}
		})
		s.until("the witness's request to leave", func() (string, bool) {
			return "", w.conn.Err() != nil || w.hub.front.Passed(proxy.Up) > before
		})
	}
}

// dismiss waits until the replaced master has closed the witness's connection.
func (s *site) dismiss(w *witness) {
	s.t.Helper()
	s.until("the replaced master to close its connections", func() (string, bool) {
		return "", w.conn.Err() != nil
	})
	w.attempts.Wait()
	_ = w.conn.Close(s.t.Context()) // it is broken
}
