package released

import (
	"fmt"
	"strings"
	"testing"

	"hopwire/client"
	"hopwire/test/kit/must"
)

const (
	// roamingPair has the stores of a and b; testdata/README.md lists their content.
	roamingPair = "format8-roaming"
	// movingPair has the same brokers, killed while a subscription was moving from a to b.
	movingPair = "format8-moving-0.5.0"
	roaming    = `roamingClients="true"`
)

func TestASubscriptionThatHasReturnedKeepsItsNameAndItsBacklog(t *testing.T) {
	t.Parallel()
	for _, attributes := range []string{roaming, ""} {
		a := startWith(t, attributes, unpack(t, roamingPair), "a", "", "ledger")
		a.expect(client.Topic("prices"), []any{"first", "second"}, client.WithDurable("prices"))
	}
}

func TestAVirtualTopicsQueueFromAnotherBrokerIsStillFed(t *testing.T) {
	t.Parallel()
	a := startWith(t, roaming, unpack(t, roamingPair), "a", "", "publisher")
	p := must.Get(a.session.Producer(a.ctx, client.Topic("VirtualTopic.signup")))(t)
	must.OK(t, p.Send(a.ctx, client.NewText("welcome")))
	a.expectQueue("Consumer.mail.VirtualTopic.signup", "welcome")
}

func TestASubscriptionThatWasMovingGetsItsWholeBacklog(t *testing.T) {
	t.Parallel()
	var backlog []any
	for i := 1; i < 300; i++ {
		backlog = append(backlog, fmt.Sprint("price ", i, " ", strings.Repeat(".", 1000)))
	}
	for _, at := range []string{"a", "b"} {
		t.Run("the subscriber returns to "+at, func(t *testing.T) {
			t.Parallel()
			data := unpack(t, movingPair)
			clientIDs := map[string]string{"a": "on a", "b": "on b"}
			clientIDs[at] = "ledger"
			a := startWith(t, roaming, data, "a", "", clientIDs["a"])
			b := startLinked(t, roaming, data, "b",
				`duplex="true" uri="static:(`+a.URL()+`)"`, clientIDs["b"])
			subscriber := map[string]*testBroker{"a": a, "b": b}[at]
			subscriber.expect(client.Topic("prices"), backlog, client.WithDurable("consumer-1"))
		})
	}
}
