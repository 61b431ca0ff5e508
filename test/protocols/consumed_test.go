package protocols

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/Azure/go-amqp"
	"github.com/go-stomp/stomp/v3"

	"hopwire/test/interop/broker"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

func consumeBySTOMP(mode stomp.AckMode, isTransacted bool) func(*testing.T, site, string) {
	return func(t *testing.T, at site, queue string) {
		c := connectSTOMP(t, at, queue).(*stompClient)
		defer c.close()
		m := next(t, must.Get(c.conn.Subscribe("/queue/"+queue, mode))(t).C)
		if !isTransacted {
			must.OK(t, c.conn.Ack(m))
			return
		}
		tx := c.conn.Begin()
		must.OK(t, tx.Ack(m))
		must.OK(t, tx.CommitWithReceipt())
	}
}

func consumeByAMQP(mode amqp.SenderSettleMode) func(*testing.T, site, string) {
	return func(t *testing.T, at site, queue string) {
		c := connectAMQP(t, at, queue).(*amqpClient)
		defer c.close()
		r := must.Get(c.session.NewReceiver(deadline(t), queue,
			&amqp.ReceiverOptions{RequestedSenderSettleMode: &mode}))(t)
		must.OK(t, r.AcceptMessage(deadline(t), must.Get(r.Receive(deadline(t), nil))(t)))
		must.OK(t, r.Close(deadline(t)))
	}
}

// The message is in AMQP's own encoding, which has the expiry a second time.
func TestAMessageThatEachProtocolConsumesIsKeptAndReplayedWithoutItsExpiry(t *testing.T) {
	t.Parallel()
	at := site{Broker: broker.Start(t, broker.Hopwire, broker.Options{Persistent: true,
		Protocols: []string{"stomp", "amqp"},
		Policy:    `<policyEntry queue="&gt;" keepConsumed="3600000"/>`})}
	operator := connectAMQP(t, at, "operator").(*amqpClient)
	defer operator.close()
	hopwire := func(line string) string {
		out, _ := broker.Command(t, append(strings.Fields(line), "--broker", at.Name())...).
			CombinedOutput()
		return string(out)
	}
	for queue, consume := range map[string]func(*testing.T, site, string){
		"stomp-auto":       consumeBySTOMP(stomp.AckAuto, false),
		"stomp-client":     consumeBySTOMP(stomp.AckClient, false),
		"stomp-individual": consumeBySTOMP(stomp.AckClientIndividual, false),
		"stomp-transacted": consumeBySTOMP(stomp.AckClient, true),
		"amqp-accepted":    consumeByAMQP(amqp.SenderSettleModeUnsettled),
		"amqp-presettled":  consumeByAMQP(amqp.SenderSettleModeSettled),
	} {
		sender := must.Get(operator.session.NewSender(deadline(t), queue, nil))(t)
		must.OK(t, sender.Send(deadline(t), &amqp.Message{Value: "order",
			Header:                &amqp.MessageHeader{Durable: true, TTL: time.Hour},
			Annotations:           amqp.Annotations{"x-note": queue},
			ApplicationProperties: map[string]any{"note": queue},
			Properties: &amqp.MessageProperties{AbsoluteExpiryTime: new(time.Now().Add(time.Hour)),
				Subject: &queue, GroupID: &queue}}, nil))
		consume(t, at, queue)
		wait.For(t, wait.Timeout, "keeping the message of "+queue, func() (string, bool) {
			out := hopwire("browse --consumed --grep order " + queue)
			return out, strings.Contains(out, "ConsumedBy = "+queue+"\n")
		})

		if out := hopwire("copy --consumed " + queue + " again"); !strings.Contains(out, " 1 consumed") {
			t.Fatalf("the replay of %s prints %s", queue, out)
		}
		r := must.Get(operator.session.NewReceiver(deadline(t), "again", nil))(t)
		m := must.Get(r.Receive(deadline(t), nil))(t)
		must.OK(t, r.AcceptMessage(deadline(t), m))
		must.OK(t, r.Close(deadline(t)))
		if m.Header.TTL != 0 || m.Properties.AbsoluteExpiryTime != nil {
			t.Errorf("the replay of %s expires: %+v, %+v", queue, m.Header, m.Properties)
		}
		got := fmt.Sprintln(m.Value, m.Header.Durable, m.Annotations["x-note"],
			textOf(m.Properties.Subject), textOf(m.Properties.GroupID), m.ApplicationProperties["note"])
		if want := fmt.Sprintln("order", true, queue, queue, queue, queue); got != want {
			t.Errorf("the replay has %s, want %s", got, want)
		}
	}
}
