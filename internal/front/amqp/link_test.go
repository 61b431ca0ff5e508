package amqp_test

import (
	"bytes"
	"strconv"
	"strings"
	"testing"

	"hopwire/client"
	"hopwire/internal/front/amqp/codec"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
)

func TestAConsumerHoldsNoMoreThanItsCredit(t *testing.T) {
	b := start(t, "", "")
	publish(t, b, "q", "1", "2", "3", "4", "5")
	p := connect(t, b)
	link := p.receiver(source("queue://q"), 2)
	first := p.message("1", 0)
	p.message("2", 0)
	p.send(settle(first.id, accepted)) // settling gives no credit
	stale := p.flow(link, 2)           // nor does a flow that crossed the transfers
	stale.DeliveryCount = codec.Some(0)
	p.send(stale)
	p.sync()
	holds(t, b, "q", "3 4 5")

	p.send(p.flow(link, 5), p.flow(link, 0))
	p.sync()
	publish(t, b, "q", "6")
	holds(t, b, "q", "6")
}

func TestADrainDeliversWhatThereIsAndUsesUpTheCredit(t *testing.T) {
	b := start(t, "", "")
	browser := source("q")
	browser.Source.DistributionMode = "copy"
	durable := source("topic://durable")
	durable.Source.Durable = 2
	big := strings.Repeat("x", 1<<20) // six of them fill the connection's output
	for i, a := range []codec.Attach{browser, source("q2"), source("topic://t"), durable} {
		p, from := dial(t, b).open("user", container(strconv.Itoa(i))), a.Source.Address
		if a.Source == browser.Source {
			publish(t, b, from, big, big, big, big, big, big, "end")
		}
		link := p.receiver(a, 0)
		if a.Source != browser.Source {
			p.wantBodies(p.drain(link), "")
			publish(t, b, from, big, big, big, big, big, big, "end")
		}
		p.wantBodies(p.drain(link), strings.Repeat(big+" ", 6)+"end")
		p.wantBodies(p.drain(link), "")
		publish(t, b, from, "late")
		p.sync()
	}
	holds(t, b, "q", strings.Repeat(big+" ", 6)+"end late")
}

func TestADrainEndsWhenTheCreditIsUsed(t *testing.T) {
	b := start(t, "", "")
	publish(t, b, "q", "1", "2")
	p := connect(t, b)
	f := p.flow(p.receiver(source("q"), 0), 1)
	f.Drain = true
	p.send(f)
	p.message("1", 0)
	if f := expect[*codec.Flow](p); f.DeliveryCount.N != 1 || f.Credit.N != 0 {
		t.Errorf("got %+v", f)
	}
	holds(t, b, "q", "2")
}

func TestOutcomes(t *testing.T) {
	b := start(t, "", "")
	for _, from := range []string{"queue://q", "topic://t", "queue://mixed,topic://other"} {
		p := connect(t, b)
		link := p.receiver(source(from), 100)
		p.sync()
		publish(t, b, from[strings.Index(from, ",")+1:], "m")
		p.send(settle(p.message("m", 0).id, codec.State{Outcome: codec.Released}))
		p.send(settle(p.message("m", 0).id, codec.State{Outcome: codec.Modified}))
		p.send(settle(p.message("m", 0).id, codec.State{Outcome: codec.Modified, DeliveryFailed: true}))
		m := p.message("m", 1)
		if !m.header.Durable {
			t.Errorf("a redelivery has the header %+v", m.header)
		}
		p.send(&codec.Disposition{Receiver: true, First: m.id, Last: m.id, State: accepted})
		if d := expect[*codec.Disposition](p); !d.Settled || d.First != m.id || d.State != accepted {
			t.Errorf("the broker settles with %+v", d)
		}
		p.wantBodies(p.drain(link), "")
	}
	publish(t, b, "poison", "1", "2")
	p := connect(t, b)
	p.receiver(source("poison"), 2)
	p.send(settle(p.message("1", 0).id, codec.State{Outcome: codec.Rejected}),
		settle(p.message("2", 0).id, codec.State{Outcome: codec.Modified, UndeliverableHere: true}),
		&codec.Close{})
	expect[*codec.Close](p)
	holds(t, b, "poison", "")
	holds(t, b, "ActiveMQ.DLQ", "1 2")
}

func TestADeliveryThatIsSettledWithoutAnOutcomeReturnsWhenItsLinkEnds(t *testing.T) {
	b := start(t, "", "")
	for from, left := range map[string]string{"queue://q": "m", "topic://t": ""} {
		p := connect(t, b)
		link := p.receiver(source(from), 100)
		p.sync()
		publish(t, b, from, "m")
		p.send(settle(p.message("m", 0).id, codec.State{}))
		p.wantBodies(p.drain(link), "")
		p.send(&codec.Detach{Handle: link, Closed: true})
		expect[*codec.Detach](p)
		holds(t, b, from, left)
	}
}

func TestUnsettledMessagesReturnHoweverALinkEnds(t *testing.T) {
	b := start(t, "", "")
	for name, end := range map[string]codec.Performative{"detach": &codec.Detach{},
		"QpidJMS": &codec.Detach{}, "end": &codec.End{}, "close": &codec.Close{}} {
		publish(t, b, name, "1", "2", "3")
		product := codec.BeginMap(nil)
		product.Symbol("product")
		product.String(name)
		hello := container("")
		hello.Properties = product.End()
		p, a := dial(t, b).open("user", hello), source(name)
		a.Source.DefaultOutcome = accepted
		link, answer := p.attach(a)
		if got := answer.Source.DefaultOutcome.Outcome; got != codec.Released {
			t.Errorf("the default outcome is %s", got)
		}
		p.send(settle(p.drain(link)[1].id, accepted), end)
		if got := p.read(); got.Descriptor() != end.Descriptor() {
			t.Fatalf("%s is answered with %+v", name, got)
		}
		for _, m := range holds(t, b, name, "1 3") {
			// Only Qpid JMS would have said that its application has seen them.
			if (m.header.DeliveryCount == 0) != (name == "QpidJMS") {
				t.Errorf("after %s: %+v", name, m.header)
			}
		}
	}
}

// The client does not read, so most of its deliveries are still queued when it leaves.
func TestQueuedSettledDeliveriesAreNotLost(t *testing.T) {
	b := start(t, "", "")
	const count = 200
	filler := strings.Repeat("x", 100<<10)
	var bodies []string
	for i := range count {
		bodies = append(bodies, strconv.Itoa(i)+filler)
	}
	for name, end := range map[string]codec.Performative{"detach": &codec.Detach{},
		"end": &codec.End{}, "close": &codec.Close{}, "window": &codec.Close{}} {
		publish(t, b, name, bodies...)
		p, a := dial(t, b), source(name)
		a.SenderMode = codec.Settled
		if name == "window" {
			p.window = 1
		}
		link := p.open("user", container("")).receiver(a, count)
		p.message(bodies[0], 0)
		p.window = count
		p.send(p.flow(link, count), end)
		arrived := 1
		for f := p.read(); f.Descriptor() != end.Descriptor(); f = p.read() {
			if f := f.(*codec.Transfer); !f.More && !f.Aborted {
				arrived++
			}
		}
		holds(t, b, name, strings.Join(bodies[arrived:], " "))
	}
}

func TestSendsInFlightAreAnsweredBeforeTheEnd(t *testing.T) {
	b := start(t, "", "")
	for name, end := range map[string]codec.Performative{"detach": &codec.Detach{},
		"end": &codec.End{}, "close": &codec.Close{}} {
		p := connect(t, b)
		link := p.sender(target(name))
		p.transfer(codec.Transfer{Handle: link, Settled: true}, text("1"))
		p.transfer(codec.Transfer{Handle: link}, text("2"))
		p.send(end)
		got := p.read()
		// On a very slow disk, a detach or an end stops waiting.
		if d, ok := got.(*codec.Disposition); ok && d.First == 1 && d.State == accepted {
			got = p.read()
		} else if name == "close" {
			t.Fatalf("got %+v before the outcome", got)
		}
		if got.Descriptor() != end.Descriptor() {
			t.Fatalf("%s is answered with %+v", name, got)
		}
		holds(t, b, name, "1 2")
	}
}

func TestAMessageOfManyFramesObeysFrameSizeAndWindow(t *testing.T) {
	b := start(t, "", "")
	body := strings.Repeat("0123456789", 30_000)
	sender, payload := connect(t, b), text(body)
	link, other := sender.sender(target("q")), sender.sender(target("other"))
	sender.transfer(codec.Transfer{Handle: link, More: true}, []byte("never completed"))
	sender.sendWith(&codec.Transfer{Handle: link, Aborted: true}, nil)
	sender.transfer(codec.Transfer{Handle: link, More: true}, payload[:100_000])
	sender.sendWith(&codec.Transfer{Handle: link, More: true}, payload[100_000:200_000])
	sender.deliver(other, "", text("between"))
	sender.sendWith(&codec.Transfer{Handle: link}, payload[200_000:])
	expect[*codec.Disposition](sender)

	p := dial(t, b)
	p.window = 100
	p.open("user", codec.Open{MaxFrameSize: codec.MinMaxFrameSize})
	p.receiver(source("q"), 10)
	var received []byte
	for more := true; more; {
		more = expect[*codec.Transfer](p).More
		received = append(received, p.payload...)
		if len(p.payload) > codec.MinMaxFrameSize {
			t.Fatalf("a frame has %d bytes", len(p.payload))
		}
		if p.framesIn == p.window { // with its window closed, the link takes nothing more
			p.window = 0
			p.sync()
			publish(t, b, "q", "for another")
			holds(t, b, "q", "for another")
			p.window = 50
		}
		if p.framesIn >= 100 && p.framesIn%50 == 0 && more {
			p.send(&codec.Flow{NextIncomingID: codec.Some(p.framesIn), IncomingWindow: p.window})
		}
	}
	if !bytes.Equal(received, payload) {
		t.Errorf("got %d other bytes, want %d", len(received), len(payload))
	}
	p.window = 100
	p.sync()
	publish(t, b, "q", "next")
	p.message("next", 0)
}

func TestAMessageThatWaitsForTheWindowReturnsUncounted(t *testing.T) {
	b := start(t, "", "")
	publish(t, b, "q", "1", "2", "3")
	p := dial(t, b)
	p.window = 1
	p.open("user", container(""))
	link := p.receiver(source("q"), 10)
	p.send(settle(p.message("1", 0).id, accepted), &codec.Detach{Handle: link, Closed: true})
	expect[*codec.Detach](p)
	if m := holds(t, b, "q", "2 3")[0]; m.header.DeliveryCount != 0 {
		t.Errorf("got %+v", m.header)
	}
}

func TestFlowControlWithholdsCredit(t *testing.T) {
	b := start(t, "?transport.producerCredit=4", `<destinationPolicy><policyMap><policyEntries>
		<policyEntry queue=">" memoryLimit="100kb"><pendingQueuePolicy><vmQueueCursor/>
		</pendingQueuePolicy></policyEntry></policyEntries></policyMap></destinationPolicy>`)
	p := connect(t, b)
	link := p.sender(target("q"))
	payload := codec.AppendBinary(codec.AppendDescriptor(nil, codec.DataSection),
		make([]byte, 120<<10))
	for range 4 {
		p.transfer(codec.Transfer{Handle: link, Settled: true}, payload)
	}
	p.sync() // no flow for the link has come
	consumer := connect(t, b)
	consumer.receiver(source("q"), 4)
	for range 4 {
		consumer.send(settle(consumer.receive(expect[*codec.Transfer](consumer)).id, accepted))
	}
	if f := expect[*codec.Flow](p); f.Credit.N == 0 || f.DeliveryCount.N != 4 {
		t.Errorf("got %+v", f)
	}
}

func TestCompressedMessagesDoNotPileUpForAClientThatDoesNotRead(t *testing.T) {
	need.Long(t) // the detector is slow to follow each byte through the compression
	const messages, size = 12, 6 << 20
	b, ctx := start(t, "", ""), t.Context()
	conn, err := client.Dial(ctx, "tcp://"+address(b, "tcp"), client.WithCompression())
	must.OK(t, err)
	defer conn.Close(ctx)
	session, err := conn.Session(ctx, client.AutoAck)
	must.OK(t, err)
	producer, err := session.Producer(ctx, client.Queue("q"))
	must.OK(t, err)
	for range messages {
		must.OK(t, producer.Send(ctx, client.NewBytes(make([]byte, size))))
	}
	stalled, other := connect(t, b), connect(t, b)
	stalled.receiver(source("q"), messages)
	expect[*codec.Transfer](stalled)
	f := other.flow(other.receiver(source("q"), 0), 1)
	f.Drain = true
	other.send(f)
	if m := other.receive(expect[*codec.Transfer](other)); len(m.body) != size {
		t.Errorf("got %d bytes, want %d", len(m.body), size)
	}
}
