package hopwire_test

import (
	"strings"
	"testing"

	"hopwire"
	"hopwire/client"
)

func TestAConnectionOpensNoMoreThanItsConnectorAllows(t *testing.T) {
	ctx := t.Context()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	setup, err := hopwire.Parse("q.xml", `<broker persistent="false"
		xmlns="http://activemq.apache.org/schema/core" brokerName="q"><transportConnectors>
		<transportConnector uri="tcp://127.0.0.1:0" maximumProducersAllowedPerConnection="0"
			maximumConsumersAllowedPerConnection="1"/></transportConnectors></broker>`, hopwire.Options{})
	check(err)
	b, err := setup.Start(ctx)
	check(err)
	t.Cleanup(func() { check(b.Wait()) })
	conn, err := client.Dial(ctx, b.URL())
	check(err)
	defer conn.Close(ctx)
	s, err := conn.Session(ctx, client.AutoAck)
	check(err)
	first, err := s.Consumer(ctx, client.Queue("Q"))
	check(err)
	_, ofConsumer := s.Consumer(ctx, client.Queue("Q"))
	_, ofProducer := s.Producer(ctx, client.Queue("Q"))
	for what, err := range map[string]error{"Consumers": ofConsumer, "Producers": ofProducer} {
		if err == nil || !strings.Contains(err.Error(), "maximum"+what+"AllowedPerConnection") {
			t.Errorf("one more of its %s: %v", what, err)
		}
	}
	check(first.Close())
	_, err = s.Consumer(ctx, client.Queue("Q"))
	check(err)
}
