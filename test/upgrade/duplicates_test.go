package upgrade

import (
	"testing"

	"hopwire/client"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/must"
)

func TestBothVersionsRecogniseEachOthersApplicationIDs(t *testing.T) {
	t.Parallel()
	with := roaming
	with.policy = `<policyEntry queue="orders" duplicateWindow="3600000"/>`
	p := startPair(t, with, true)
	sendWithIDs(t, p.released, "old")
	sendWithIDs(t, p.current, "new")
	repeatAll := func(when string) {
		for _, b := range p.both() {
			sendWithIDs(t, b, "old", "new")
			if n, dead := b.Queue("orders").Size, b.Queue("ActiveMQ.DLQ").Size; n != 1 || dead > 0 {
				t.Errorf("%s, %s has %d messages and %d dead letters, want 1 and 0", when, b.Name(), n, dead)
			}
		}
	}
	repeatAll("over the link")

	p.upgrade()
	p.current.Stop()
	installRelease(t, p.current)
	p.current.Restart()
	p.awaitLink()
	repeatAll("after each version has opened the other's store")

	// The stored fingerprint shows that a consumer's forward of the message is no repeat.
	session, leave := connect(t, p.released.URL())
	defer leave()
	ctx, orders := deadline(t), client.Queue("orders")
	consumer := must.Get(session.Consumer(ctx, orders))(t)
	producer := must.Get(session.Producer(ctx, orders))(t)
	for seen := 0; seen < 2; {
		m := must.Get(consumer.Receive(ctx))(t)
		if text, _ := m.Text(); text != "order old" {
			continue
		}
		seen++
		if seen == 1 {
			must.OK(t, producer.Send(ctx, m))
		} else if m.Redelivered() {
			t.Error("a forward of an id that the release has stored has the redelivered flag")
		}
	}
}

func sendWithIDs(t *testing.T, b *broker.Broker, ids ...string) {
	t.Helper()
	ctx := deadline(t)
	session, leave := connect(t, b.URL())
	defer leave()
	producer := must.Get(session.Producer(ctx, client.Queue("orders")))(t)
	for _, id := range ids {
		m := client.NewText("order " + id)
		must.OK(t, m.SetProperty("_AMQ_DUPL_ID", id))
		must.OK(t, producer.Send(ctx, m))
	}
}
