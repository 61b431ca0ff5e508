package amqp_test

import (
	"strings"
	"testing"

	"hopwire/internal/front/amqp/codec"
	"hopwire/internal/server"
	"hopwire/test/kit/inproc"
	"hopwire/test/kit/wait"
)

func (p *peer) coordinator() uint32 {
	p.t.Helper()
	return p.sender(codec.Attach{Name: "tx", Target: &codec.Terminus{Kind: codec.Coordinator}})
}

func (p *peer) declare(coordinator uint32) string {
	p.t.Helper()
	l := codec.BeginComposite(codec.AppendDescriptor(nil, codec.ValueSection), codec.Declare)
	state := p.deliver(coordinator, "", l.End())
	if state.Outcome != codec.Declared {
		p.t.Fatalf("declare: %+v", state)
	}
	return state.Transaction
}

func discharge(tx string, fail bool) []byte {
	l := codec.BeginComposite(codec.AppendDescriptor(nil, codec.ValueSection), codec.Discharge)
	l.Binary([]byte(tx))
	l.Bool(fail)
	return l.End()
}

func (p *peer) end(coordinator uint32, tx string, fail bool) {
	p.t.Helper()
	if state := p.deliver(coordinator, "", discharge(tx, fail)); state != accepted {
		p.t.Fatalf("discharge: %v", state.Error)
	}
}

func in(tx string, outcome codec.Descriptor) codec.State {
	return codec.State{Outcome: outcome, Transaction: tx}
}

func TestATransactionTakesEffectAsAWholeOrNotAtAll(t *testing.T) {
	b := start(t, "", "")
	for _, from := range []string{"queue://in", "topic://in"} {
		p := connect(t, b)
		coordinator, out, link := p.coordinator(), p.sender(target("out")), p.receiver(source(from), 0)
		publish(t, b, from, "1", "2", "3")
		for attempt, fail := range []bool{true, false} {
			tx, messages := p.declare(coordinator), p.drain(link)
			p.wantBodies(messages, "1 2 3")
			if messages[0].header.DeliveryCount != uint32(attempt) {
				t.Errorf("attempt %d has %+v", attempt, messages[0].header)
			}
			p.send(settle(messages[0].id, in(tx, codec.Accepted)),
				settle(messages[1].id, in(tx, codec.Rejected)), settle(messages[2].id, in(tx, codec.Released)))
			if state := p.deliver(out, tx, text("result")); state != in(tx, codec.Accepted) {
				t.Fatalf("a send has the outcome %+v", state)
			}
			holds(t, b, "out", "")
			holds(t, b, "ActiveMQ.DLQ", "")
			p.end(coordinator, tx, fail)
			p.wantError(p.deliver(out, tx, text("late")).Error, codec.UnknownTransaction, "")
		}
		p.wantBodies(p.drain(link), "3")
		holds(t, b, "out", "result")
		if from == "queue://in" {
			holds(t, b, "ActiveMQ.DLQ", "2")
		}
	}
}

func TestAnUnsettledDeliveryStaysWithItsClientAfterARollback(t *testing.T) {
	b := start(t, "", "")
	publish(t, b, "q", "m")
	p := connect(t, b)
	coordinator := p.coordinator()
	p.receiver(source("q"), 5)
	id := p.message("m", 0).id
	accept := func() string {
		tx := p.declare(coordinator)
		p.send(&codec.Disposition{Receiver: true, First: id, Last: id, State: in(tx, codec.Accepted)})
		expect[*codec.Disposition](p)
		return tx
	}
	p.end(coordinator, accept(), true)
	p.sync()
	if state := p.deliver(coordinator, "", discharge(accept(), false)); state != accepted {
		t.Fatalf("the delivery is settled with %+v", state)
	}
	p.send(&codec.Close{})
	skipTo[*codec.Close](p)
	holds(t, b, "q", "")
}

func TestWithRejectFailedDeliveriesARollbackUsesUpARetry(t *testing.T) {
	b := start(t, "?transport.rejectFailedDeliveries=true", `<plugins><redeliveryPlugin>
		<redeliveryPolicyMap><redeliveryPolicyMap><defaultEntry>
		<redeliveryPolicy maximumRedeliveries="1" initialRedeliveryDelay="10"/>
		</defaultEntry></redeliveryPolicyMap></redeliveryPolicyMap></redeliveryPlugin></plugins>`)
	publish(t, b, "q", "m")
	p := connect(t, b)
	coordinator := p.coordinator()
	p.receiver(source("q"), 5)
	tx := p.declare(coordinator)
	p.send(settle(p.message("m", 0).id, in(tx, codec.Accepted)))
	p.end(coordinator, tx, true)
	id := p.message("m", 1).id

	tx = p.declare(coordinator)
	p.send(settle(id, in(tx, codec.Accepted)))
	p.end(coordinator, tx, true)
	p.sync()
	holds(t, b, "ActiveMQ.DLQ", "m")
}

func TestATransactionEndsWithItsCoordinator(t *testing.T) {
	b := start(t, "", "")
	for name, end := range map[string]func(*peer){
		"detach": func(p *peer) { p.send(&codec.Detach{Handle: 1}, &codec.Detach{Handle: 0}) },
		"end":    func(p *peer) { p.send(&codec.End{}) },
		"close":  func(p *peer) { p.send(&codec.Close{}) },
		"loss":   func(p *peer) { p.sync(); p.conn.Close() },
	} {
		publish(t, b, name, "m")
		p := connect(t, b)
		tx := p.declare(p.coordinator())
		p.receiver(source(name), 1)
		p.send(settle(p.message("m", 0).id, in(tx, codec.Accepted)))
		p.deliver(p.sender(target("out")), tx, text("never"))
		end(p)
		other := connect(t, b)
		other.receiver(source(name), 1)
		other.message("m", 1)
		holds(t, b, "out", "")
	}
}

func TestACommitFailsIfAPartOfItHas(t *testing.T) {
	b := start(t, "", "")
	publish(t, b, "q", "1", "2")
	p := connect(t, b)
	coordinator, out := p.coordinator(), p.sender(target("out"))
	tx := p.declare(coordinator)
	p.deliver(out, tx, text("good"))
	p.deliver(p.sender(target("")), tx, text("to nowhere"))
	p.wantError(p.deliver(coordinator, "", discharge(tx, false)).Error, codec.TransactionRollback, "")
	p.wantError(p.deliver(coordinator, "", discharge(tx, false)).Error, codec.UnknownTransaction, "")
	holds(t, b, "out", "")

	// An outcome from before the detach counts. After it, the message is back in its queue.
	first, second := p.declare(coordinator), p.declare(coordinator)
	link := p.receiver(source("q"), 2)
	p.send(settle(p.message("1", 0).id, in(first, codec.Accepted)), &codec.Detach{Handle: link},
		settle(p.message("2", 0).id, in(second, codec.Accepted)))
	p.end(coordinator, first, false)
	p.wantError(p.deliver(coordinator, "", discharge(second, false)).Error,
		codec.TransactionRollback, "no attached link")
	holds(t, b, "q", "2")
}

// A client sends on a link until it sees the broker's detach, and may even ask for the commit.
func TestACommitFailsIfOneOfItsSendsCameOnADetachedLink(t *testing.T) {
	b := start(t, "?wireFormat.maxFrameSize=5000", "")
	p := connect(t, b)
	coordinator, out, broken := p.coordinator(), p.sender(target("out")), p.sender(target("other"))
	tx := p.declare(coordinator)
	p.deliver(out, tx, text("first half"))
	p.transfer(codec.Transfer{Handle: broken, Settled: true}, make([]byte, 6000))
	expect[*codec.Detach](p)
	p.transfer(codec.Transfer{Handle: broken, Settled: true, State: codec.State{Transaction: tx}},
		text("second half"))
	p.wantError(p.deliver(coordinator, "", discharge(tx, false)).Error, codec.TransactionRollback,
		"discarded")
	holds(t, b, "out", "")
}

func TestAReplyToARequesterWhoHasLeftDoesNotFailTheCommit(t *testing.T) {
	b := start(t, "", "")
	const gone = "temp-queue://ID:x:1"
	publish(t, b, "requests", "dead", "live")
	p := connect(t, b)
	coordinator, relay := p.coordinator(), p.sender(target(""))
	p.receiver(source("requests"), 1)
	tx := p.declare(coordinator)
	p.send(settle(p.message("dead", 0).id, in(tx, codec.Accepted)))
	if state := p.deliver(relay, tx, addressed(gone, "late")); state != in(tx, codec.Accepted) {
		t.Errorf("the reply has the outcome %+v", state)
	}
	p.deliver(relay, tx, addressed("audit", "answered"))
	p.end(coordinator, tx, false)
	holds(t, b, "requests", "live")
	holds(t, b, "audit", "answered")

	// A composite destination may have other readers, and a send without a transaction blocks nobody.
	tx = p.declare(coordinator)
	p.deliver(relay, tx, addressed("queue://audit,"+gone, "both"))
	p.wantError(p.deliver(coordinator, "", discharge(tx, false)).Error, codec.TransactionRollback, "")
	p.wantError(p.deliver(relay, "", addressed(gone, "late")).Error, codec.NotFound, "")
}

func TestAMessageThatKeepsComingBackIsLogged(t *testing.T) {
	t.Parallel()
	for _, from := range []string{"queue://q", "topic://t"} {
		var log wait.Output
		b := inproc.Start(t, `<broker persistent="false"><transportConnectors>
			<transportConnector uri="amqp://127.0.0.1:0"/></transportConnectors></broker>`,
			server.Options{Log: inproc.Log(&log)})
		p := connect(t, b)
		p.receiver(source(from), 100)
		publish(t, b, from, "m")
		const limit = 10
		for returns := range uint32(limit) {
			id := p.message("m", returns).id
			if strings.Contains(log.String(), "has come back") {
				t.Fatalf("%s: after %d returns the log has\n%s", from, returns, &log)
			}
			p.send(settle(id, codec.State{Outcome: codec.Modified, DeliveryFailed: true}))
		}
		wait.For(t, wait.Timeout, "a warning about "+from, func() (string, bool) {
			return log.String(), strings.Contains(log.String(), "come back from its consumers 10 times")
		})
		inproc.Stop(t, b)
	}
}
