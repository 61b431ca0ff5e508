package interop

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"hopwire/test/interop/broker"
	"hopwire/test/interop/jms"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/proxy"
	"hopwire/test/kit/wait"
)

func TestManyGroupsKeepTheirOrderWhenTheirConsumerOnAnotherBrokerCloses(t *testing.T) {
	need.Idle(t) // a peer that does not answer within seconds counts as unreachable
	for _, roaming := range []bool{false, true} {
		t.Run(fmt.Sprint("roamingClients=", roaming), func(t *testing.T) {
			o := broker.Options{Name: "b", Persistent: true,
				Attributes: fmt.Sprintf(`roamingClients="%t"`, roaming)}
			b := broker.Start(t, broker.Hopwire, o)
			link := proxy.Start(t, b.Addr())
			link.Delay(20 * time.Millisecond)
			o.Name = "a"
			o.Connectors = []broker.Connector{{Name: "ab", URI: "static:(" + link.URL() + ")",
				Attributes: `duplex="true"`}}
			a := broker.Start(t, broker.Hopwire, o)
			redeployGroupsConsumer(t, a, b)
		})
	}
}

// redeployGroupsConsumer closes a consumer on b that has a backlog in many groups, while a producer
// on a goes on sending to them.
func redeployGroupsConsumer(t *testing.T, a, b *broker.Broker) {
	const groups = 40
	d := jms.Start(t, jms.V5)
	producer := d.Connect(a.URL())
	sent := map[string][]string{}
	total := 0
	sendRound := func(n int) {
		for i := range groups {
			group := fmt.Sprint("customer-", i)
			sent[group] = append(sent[group], producer.Put(jms.SendOptions{Dest: "queue://G", N: n,
				Body: group, Props: map[string]string{"JMSXGroupID": "string:" + group}})...)
			total += n
		}
	}
	// It acknowledges nothing, so all that it has got is left behind.
	first := d.Connect(b.URL()).Session(jms.Client).Consumer(jms.ConsumerOptions{Dest: "queue://G"})
	a.WaitConsumers("G", 1, wait.Timeout)
	sendRound(5)
	first.Wait(total, wait.Timeout)
	second := d.Connect(a.URL()).Consumer("queue://G")

	closed := make(chan error, 1)
	go func() { closed <- first.Close() }()
	for range 3 {
		sendRound(1)
	}
	must.OK(t, <-closed)

	received := map[string][]string{}
	for _, m := range second.Wait(total, wait.Timeout) {
		received[m.Body] = append(received[m.Body], m.ID)
	}
	for group, want := range sent {
		if got := received[group]; !slices.Equal(got, want) {
			t.Errorf("%s: received %q, want %q", group, got, want)
		}
	}
}
