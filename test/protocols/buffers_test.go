package protocols

import (
	"fmt"
	"strings"
	"testing"

	"hopwire/test/interop/broker"
	"hopwire/test/kit/need"
)

// The broker reads large frames into buffers that it reuses. A message that kept a part of its
// frame would get the bytes of a later one.
func TestALargeMessageKeepsItsContentWhileLaterOnesAreRead(t *testing.T) {
	need.Slow(t)
	// Without a store, the subscriber gets the messages that the parsers have made.
	at := site{Broker: broker.Start(t, broker.Hopwire, broker.Options{Name: "buffers",
		Protocols: []string{"stomp", "mqtt", "amqp?transport.transformer=jms"}})}
	for _, p := range all {
		t.Run(p.name, func(t *testing.T) {
			topic := "buffers." + p.name
			subscriber := p.connect(t, at, p.name+"-subscriber")
			subscriber.subscribe(topic)
			subscriber.close()

			sender := p.connect(t, at, p.name+"-sender")
			defer sender.close()
			var sent []content
			for n := range 8 {
				digit := fmt.Sprint(n)
				m := content{body: strings.Repeat(digit, 200_000), text: n%2 == 0, correlation: digit,
					replyTo: "replies." + digit, property: digit, kind: digit, priority: 4}
				sender.send(topic, m)
				sent = append(sent, m)
			}

			subscriber = p.connect(t, at, p.name+"-subscriber")
			defer subscriber.close()
			next := subscriber.subscribe(topic)
			for _, m := range sent {
				if got, want := next().only(p.features), m.only(p.features); got != want {
					t.Errorf("\n got %v\nwant %v", got, want)
				}
			}
		})
	}
}
