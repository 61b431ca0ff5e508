package protocols

import (
	"strconv"
	"testing"
	"time"

	"github.com/Azure/go-amqp"
	"github.com/go-stomp/stomp/v3"

	"hopwire/test/interop/broker"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
)

// groupSender connects, and returns a function that sends to one group and waits for the broker.
type groupSender func(t *testing.T, at site, queue string) (send func(body []byte) error)

func TestAPoolOfEachProtocolKeepsAGroupsOrder(t *testing.T) {
	need.Idle(t) // a peer that does not answer within seconds counts as unreachable
	const messages = 90
	brokers := broker.StartRoamingTriangle(t, broker.Options{Persistent: true,
		Protocols: []string{"auto?transport.transformer=jms"}}, 5*time.Millisecond)
	for name, connect := range map[string]groupSender{"stomp": stompGroup, "amqp": amqpGroup} {
		t.Run(name, func(t *testing.T) {
			reader := connectSTOMP(t, site{brokers[0], "auto"}, "reader-"+name).(*stompClient)
			received := must.Get(reader.conn.Subscribe("/queue/"+name, stomp.AckAuto))(t)
			var pool []func([]byte) error
			for _, b := range brokers {
				pool = append(pool, connect(t, site{b, "auto"}, name))
			}
			for i := range messages {
				must.OK(t, pool[i%len(pool)]([]byte(strconv.Itoa(i))))
			}
			for i := range messages {
				m := next(t, received.C)
				must.OK(t, m.Err)
				if string(m.Body) != strconv.Itoa(i) {
					t.Fatalf("got message %s, want %d", m.Body, i)
				}
			}
			reader.close()
		})
	}
}

func stompGroup(t *testing.T, at site, queue string) func([]byte) error {
	c := connectSTOMP(t, at, "stomp-"+at.Name()).(*stompClient)
	return func(body []byte) error {
		return c.conn.Send("/queue/"+queue, "", body, stomp.SendOpt.Receipt,
			stomp.SendOpt.Header("persistent", "true"), stomp.SendOpt.Header("JMSXGroupID", "customer"))
	}
}

func amqpGroup(t *testing.T, at site, queue string) func([]byte) error {
	c := connectAMQP(t, at, "amqp-"+at.Name()).(*amqpClient)
	sender := must.Get(c.session.NewSender(deadline(t), "queue://"+queue, nil))(t)
	return func(body []byte) error {
		m := amqp.NewMessage(body)
		m.Header = &amqp.MessageHeader{Durable: true}
		m.Properties = &amqp.MessageProperties{GroupID: new("customer")}
		return sender.Send(deadline(t), m, nil)
	}
}
