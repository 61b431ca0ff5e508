package amqp_test

import (
	"bytes"
	"fmt"
	"testing"

	"hopwire/internal/front/amqp/codec"
	"hopwire/internal/server"
	"hopwire/test/kit/inproc"
)

func TestTheLastTransfersOfAConnectionPrecedeTheNextConnection(t *testing.T) {
	const rounds, burst = 10, 100
	b := inproc.Start(t, `<broker xmlns="http://activemq.apache.org/schema/core" persistent="false"
		dataDirectory="`+t.TempDir()+`"><transportConnectors>
		<transportConnector uri="amqp://127.0.0.1:0" allowLinkStealing="true"/>
		</transportConnectors></broker>`, server.Options{})
	body := func(n int) string { return fmt.Sprintf("%500d", n) }
	// The next connection has passed SASL already, so that its login follows the close at once.
	prepare := func() *peer {
		p := dial(t, b)
		p.sasl("user", "secret")
		p.exchangeHeader(codec.AMQPHeader)
		return p
	}
	p := prepare()
	for round := range rounds {
		p.send(new(container("meter")), &codec.Begin{IncomingWindow: p.window, HandleMax: 1})
		skipTo[*codec.Begin](p)
		handle := p.sender(target("q"))
		next := prepare()
		for i := range burst {
			p.transfer(codec.Transfer{Handle: handle, Settled: true}, text(body(round*burst+i)))
		}
		p.send(&codec.Close{})
		p.conn.Close()
		p = next
	}
	consumer := connect(t, b)
	consumer.receiver(source("q"), rounds*burst)
	for n := range rounds * burst {
		skipTo[*codec.Transfer](consumer)
		if !bytes.HasSuffix(consumer.payload, []byte(body(n))) {
			t.Fatalf("message %d is %q", n, consumer.payload)
		}
	}
}
