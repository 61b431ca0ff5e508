package released

import (
	"testing"

	"hopwire/client"
	"hopwire/test/kit/must"
)

const (
	// roamingPair has the stores of a and b; testdata/README.md lists their content.
	roamingPair = "format8-roaming"
	roaming     = `roamingClients="true"`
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
