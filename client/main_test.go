package client

import (
	"context"
	"testing"
	"time"

	"go.uber.org/goleak"

	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// TestMain fails the package when a goroutine outlives its connection.
func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func bound(t testing.TB) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), wait.Timeout)
	t.Cleanup(cancel)
	return ctx
}

// open dials and closes at the end of the test.
func open(t testing.TB, uri string, opts ...Option) *Conn {
	t.Helper()
	c := must.Get(Dial(bound(t), uri, opts...))(t)
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), wait.Timeout)
		defer cancel()
		if err := c.Close(ctx); err != nil {
			t.Errorf("close: %v", err)
		}
	})
	return c
}

func session(t testing.TB, c *Conn, mode AckMode) *Session {
	t.Helper()
	return must.Get(c.Session(bound(t), mode))(t)
}

func producer(t testing.TB, s *Session, d *Destination, opts ...SendOption) *Producer {
	t.Helper()
	return must.Get(s.Producer(bound(t), d, opts...))(t)
}

func consumer(t testing.TB, s *Session, d *Destination, opts ...ConsumerOption) *Consumer {
	t.Helper()
	return must.Get(s.Consumer(bound(t), d, opts...))(t)
}

// texts receives n messages and returns their texts.
func texts(t testing.TB, k *Consumer, n int) []string {
	t.Helper()
	var all []string
	for range n {
		m, err := k.Receive(bound(t))
		if err != nil {
			t.Fatalf("after %q: %v", all, err)
		}
		all = append(all, must.Get(m.Text())(t))
	}
	return all
}

func send(t testing.TB, p *Producer, texts ...string) {
	t.Helper()
	for _, text := range texts {
		must.OK(t, p.Send(bound(t), NewText(text)))
	}
}

// none fails if there is still a message.
func none(t testing.TB, k *Consumer, d time.Duration) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), d)
	defer cancel()
	if m, err := k.Receive(ctx); err == nil {
		text, _ := m.Text()
		t.Fatalf("got %q, delivery %d; want nothing", text, m.DeliveryCount)
	}
}
