package protocols

import (
	"testing"
	"time"

	"github.com/go-stomp/stomp/v3/frame"

	"hopwire/test/interop/broker"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/proxy"
	"hopwire/test/kit/wait"
)

func TestASubscriptionOfEachProtocolGetsWhatIsPublishedTwoHopsAwayAtOnce(t *testing.T) {
	need.Idle(t) // a subscribe waits only 2 s for the other brokers
	start := func(name string, peers ...site) site {
		o := broker.Options{Name: name, Persistent: true, Attributes: `roamingClients="true"`,
			Protocols: []string{"auto?transport.transformer=jms"}}
		for _, p := range peers {
			link := proxy.Start(t, p.Addr())
			link.Delay(50 * time.Millisecond)
			o.Connectors = append(o.Connectors, broker.Connector{Name: "to-" + p.Name(),
				URI: "static:(" + link.URL() + ")", Attributes: `duplex="true"`})
		}
		return site{broker.Start(t, broker.Hopwire, o), "auto"}
	}
	near, far := start("near"), start("far")
	middle := start("middle", near, far)
	for _, end := range []site{near, far} {
		wait.For(t, wait.Timeout, "a link to "+end.Name(), func() (string, bool) {
			return middle.Log(2 << 10), middle.LogHas("peer="+end.Name(), "state=RUNNING")
		})
	}
	publisher := connectSTOMP(t, far, "publisher")
	defer publisher.close()
	t.Run("stomp", func(t *testing.T) { subscribeWithReceipts(t, near, publisher) })
	for _, p := range all {
		if p.name == "stomp" { // that client asks for no receipt
			continue
		}
		t.Run(p.name, func(t *testing.T) {
			topic := "roaming." + p.name
			c := p.connect(t, near, p.name)
			defer c.close()
			next := c.subscribe(topic)
			sent := contents(p)[0]
			publisher.send(topic, sent)
			if got := next(); got.body != sent.body {
				t.Errorf("got %v, want %v", got, sent)
			}
		})
	}
}

// subscribeWithReceipts checks that a STOMP receipt waits for the other brokers, and that a waiting
// message does not overtake it.
func subscribeWithReceipts(t *testing.T, at site, publisher client) {
	conn := at.dial(t, "stomp")
	must.OK(t, conn.SetDeadline(time.Now().Add(wait.Timeout)))
	in, out := frame.NewReader(conn), frame.NewWriter(conn)
	expect := func(command string) {
		t.Helper()
		var f *frame.Frame
		for f == nil { // nil is an empty line between frames
			f = must.Get(in.Read())(t)
		}
		if f.Command != command {
			t.Fatalf("got %s %q, want %s", f.Command, f.Body, command)
		}
	}
	ask := func(answer, command string, headers ...string) {
		t.Helper()
		must.OK(t, out.Write(frame.New(command, headers...)))
		expect(answer)
	}
	ask("CONNECTED", "CONNECT", "accept-version", "1.2", "host", "localhost")
	ask("RECEIPT", "SUBSCRIBE", "id", "1", "destination", "/topic/roaming.stomp", "receipt", "1")
	publisher.send("roaming.stomp", contents(all[0])[0])
	expect("MESSAGE")

	const queue = "/queue/Consumer.X.VirtualTopic.V"
	ask("RECEIPT", "SEND", "destination", queue, "receipt", "2")
	ask("RECEIPT", "SUBSCRIBE", "id", "2", "destination", queue, "receipt", "3")
	expect("MESSAGE")
}
