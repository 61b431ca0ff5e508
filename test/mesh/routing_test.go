package mesh

import (
	"context"
	"fmt"
	"testing"

	"hopwire/client"
	"hopwire/test/kit/must"
)

const duplex = `duplex="true"`

// keeps waits until the broker's durable subscriptions have these sizes.
func (n *node) keeps(sizes ...int64) {
	n.t.Helper()
	until(n.t, fmt.Sprint(sizes), func() string {
		var got []int64
		for _, s := range n.status().Subscriptions {
			got = append(got, s.Size)
		}
		return fmt.Sprint(got)
	})
}

func (n *node) subscriber() (*app, func(int) *client.Message) {
	a := dial(n.t, n.url, client.WithClientID("subscriber"))
	return a, a.consume("topic://T", client.WithDurable("s"))
}

// wantNumbers expects messages of app.send with these numbers.
func wantNumbers(t *testing.T, take func(int) *client.Message, numbers ...int) {
	t.Helper()
	for _, n := range numbers {
		if text, err := take(1).Text(); text != fmt.Sprint(n) {
			t.Fatalf("got %q (%v), want %d", text, err, n)
		}
	}
}

func TestAFarSubscribersMessagesOutliveTheBrokersOnTheWay(t *testing.T) {
	a, b, c := plan(t, "a"), plan(t, "b"), plan(t, "c").start()
	a.data, b.data = t.TempDir(), t.TempDir()
	b.link(static(c), duplex).start()
	a.link(static(b), duplex).start()
	_, take := c.subscriber()
	a.keeps(0)
	b.stop()
	for range 2 {
		sender := dial(t, a.url)
		sender.send("topic://T", 2)
		must.OK(t, sender.Close(bound(t)))
		a.stop()
		a.start()
	}
	a.keeps(4)
	b.start()
	wantNumbers(t, take, 0, 1, 0, 1)
	a.keeps(0)
}

func TestABacklogFollowsItsSubscriber(t *testing.T) {
	a, b := plan(t, "a"), plan(t, "b")
	a.attributes, b.attributes = `followDurable="true"`, `followDurable="true"`
	a.link(static(b.start()), duplex).start()
	first, _ := a.subscriber()
	must.OK(t, first.Close(bound(t)))
	sender := dial(t, a.url)
	sender.send("topic://T", 3)
	_, take := b.subscriber()
	wantNumbers(t, take, 0, 1, 2)
	a.keeps(0, 0)
	sender.send("topic://T", 3) // both subscriptions get these
	wantNumbers(t, take, 0, 1, 2)
	a.keeps(0, 0)
	sender.send("topic://T", 1)
	wantNumbers(t, take, 0)
}

func TestAGroupThatIsSentAtTwoBrokersHasOneOwner(t *testing.T) {
	const groups = 16
	a, b := plan(t, "a"), plan(t, "b")
	a.elements = `<destinationPolicy><policyMap><policyEntries>
		<policyEntry queue="Q" networkGroupLease="50"/></policyEntries></policyMap></destinationPolicy>`
	b.elements = a.elements
	a.link(static(b.start()), duplex).start()
	got := make(chan [2]string, 2*groups)
	for _, n := range []*node{a, b} {
		_, err := dial(t, n.url).session.Consume(bound(t), client.Queue("Q"),
			func(_ context.Context, m *client.Message) error {
				got <- [2]string{m.GroupID, n.name}
				return nil
			})
		must.OK(t, err)
	}
	a.demanded("queue://Q", 1)
	b.demanded("queue://Q", 1)
	for _, n := range []*node{a, b} {
		p, err := dial(t, n.url).session.Producer(bound(t), client.Queue("Q"))
		must.OK(t, err)
		for i := range groups {
			m := client.NewEmpty()
			m.GroupID = fmt.Sprint("g", i)
			must.OK(t, p.Send(bound(t), m))
		}
	}
	until(t, fmt.Sprint(2*groups), func() string { return fmt.Sprint(len(got)) })
	owned := map[[2]string]bool{}
	for range 2 * groups {
		owned[<-got] = true
	}
	if len(owned) != groups {
		t.Errorf("groups and their owners: %v", owned)
	}
}
