package hostile

import (
	"context"
	"crypto/rand"
	"fmt"
	"testing"
	"time"

	"hopwire/client"
	"hopwire/test/kit/wait"
)

const smallStore = `<systemUsage><systemUsage><storeUsage><storeUsage limit="20 mb"/>` +
	`</storeUsage></systemUsage></systemUsage>`

// durableConsumer subscribes to the topic T and acknowledges messages one by one.
func durableConsumer(ctx context.Context, t *testing.T, p *process) *client.Consumer {
	t.Helper()
	conn := dial(ctx, t, p.addr(), client.WithClientID("c"))
	t.Cleanup(func() { _ = conn.Close(context.Background()) })
	s, err := conn.Session(ctx, client.IndividualAck)
	if err != nil {
		t.Fatal(err)
	}
	k, err := s.Consumer(ctx, client.Topic("T"), client.WithDurable("s"))
	if err != nil {
		t.Fatal(err)
	}
	return k
}

// The messages are three times the store's limit, and random, so that they do not compress.
func TestOneUnacknowledgedDurableMessageDoesNotFillTheStore(t *testing.T) {
	const count, size = 500, 120_000
	p := newProcess(t, setup{body: smallStore})
	ctx, cancel := context.WithTimeout(t.Context(), wait.Timeout)
	defer cancel()
	k := durableConsumer(ctx, t, p)
	conn := dial(ctx, t, p.addr())
	defer conn.Close(context.Background())
	s, err := conn.Session(ctx, client.AutoAck)
	if err != nil {
		t.Fatal(err)
	}
	producer, err := s.Producer(ctx, client.Topic("T"))
	if err != nil {
		t.Fatal(err)
	}
	var open string
	longest := time.Duration(0)
	for i := range count {
		body, began := make([]byte, size), time.Now()
		_, _ = rand.Read(body)
		if err := producer.Send(ctx, client.NewBytes(body)); err != nil {
			t.Fatalf("message %d, with %d bytes stored: %v", i, p.status().StoreBytes, err)
		}
		longest = max(longest, time.Since(began))
		m, err := k.Receive(ctx)
		if err == nil && i > 0 {
			err = m.Ack()
		}
		if err != nil {
			t.Fatalf("message %d: %v", i, err)
		}
		if i == 0 {
			open = m.ID
		}
	}
	t.Logf("the slowest send took %v", longest)
	p.kill()
	p.start()
	wait.For(t, wait.Timeout, "mostly empty after the crash", func() (string, bool) {
		used := p.status().StoreBytes
		return fmt.Sprint(used, " bytes"), used < 15<<20
	})
	m, err := durableConsumer(ctx, t, p).Receive(ctx)
	if err != nil || m.ID != open {
		t.Errorf("after the crash the subscriber gets %v, %v; want %s", m, err, open)
	}
}
