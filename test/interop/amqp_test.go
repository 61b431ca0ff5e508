package interop

import (
	"context"
	"fmt"
	"os/exec"
	"reflect"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/Azure/go-amqp"

	"hopwire/test/interop/broker"
	"hopwire/test/interop/jms"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// amqpClient is a session of Azure's go-amqp.
type amqpClient struct {
	t       *testing.T
	ctx     context.Context
	session *amqp.Session
}

// dialAMQP connects to one of the broker's entries of Options.Protocols.
func dialAMQP(t *testing.T, b *broker.Broker, protocol string) *amqpClient {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), wait.Timeout)
	t.Cleanup(cancel)
	c := &amqpClient{t: t, ctx: ctx}
	conn, err := amqp.Dial(ctx, fmt.Sprint("amqp://127.0.0.1:", b.PortOf(protocol)),
		&amqp.ConnOptions{SASLType: amqp.SASLTypeAnonymous()})
	must.OK(c.t, err)
	t.Cleanup(func() { _ = conn.Close() })
	c.session, err = conn.NewSession(ctx, nil)
	must.OK(c.t, err)
	return c
}

func (c *amqpClient) send(address string, messages ...*amqp.Message) {
	c.t.Helper()
	sender, err := c.session.NewSender(c.ctx, address, nil)
	must.OK(c.t, err)
	for _, m := range messages {
		must.OK(c.t, sender.Send(c.ctx, m, nil))
	}
	must.OK(c.t, sender.Close(c.ctx))
}

func (c *amqpClient) receive(address string, n int) (messages []*amqp.Message) {
	c.t.Helper()
	receiver, err := c.session.NewReceiver(c.ctx, address, &amqp.ReceiverOptions{Credit: 100})
	must.OK(c.t, err)
	for range n {
		m, err := receiver.Receive(c.ctx, nil)
		must.OK(c.t, err)
		must.OK(c.t, receiver.AcceptMessage(c.ctx, m))
		messages = append(messages, m)
	}
	must.OK(c.t, receiver.Close(c.ctx))
	return messages
}

// sections returns what a message's sender has put into it, in a comparable form.
func sections(m *amqp.Message) []any {
	return []any{*m.Header, m.Annotations, *m.Properties, m.ApplicationProperties, m.Data, m.Value,
		m.Sequence, m.Footer}
}

// richMessage has every section, and a body that needs many frames.
func richMessage() *amqp.Message {
	return &amqp.Message{Header: &amqp.MessageHeader{Durable: true, Priority: 7},
		Annotations: amqp.Annotations{"x-opt-a": int64(1)},
		Properties: &amqp.MessageProperties{MessageID: amqp.UUID{1, 2}, CorrelationID: uint64(7),
			Subject: new("subject"), ReplyTo: new("replies"), GroupID: new("g")},
		ApplicationProperties: map[string]any{"n": uint16(5), "s": "Zażółć 😀", "b": []byte{1}},
		Value:                 []any{strings.Repeat("x", 300_000), amqp.UUID{3}, []int32{1, 2}},
		Footer:                amqp.Annotations{"x-opt-hash": "h"}}
}

const (
	amqpNative = "amqp"
	amqpJMS    = "amqp?transport.transformer=jms"
	amqpRaw    = "amqp?transport.transformer=raw"
)

func TestAMQPClientsReachJMSAndEachOtherAcrossABridgeToActiveMQ(t *testing.T) {
	t.Parallel()
	python := need.Python(t, "proton")
	protocols := []string{amqpNative, amqpJMS, amqpRaw}
	theirs := broker.Start(t, broker.ActiveMQ6, broker.Options{Name: "theirs", Protocols: protocols})
	ours := broker.Start(t, broker.Hopwire, broker.Options{Name: "ours", Protocols: protocols,
		Persistent: true, Compat: 6, Connectors: []broker.Connector{
			{Name: "link", URI: broker.Static(theirs), Attributes: `duplex="true"`}}})
	// Each way has its own queues, so that no consumer of an earlier one attracts its messages.
	ways := [][2]*broker.Broker{{ours, ours}, {ours, theirs}, {theirs, ours}, {theirs, theirs}}

	t.Run("unchanged", func(t *testing.T) {
		for i, way := range ways {
			for j, protocol := range protocols {
				queue, sent := fmt.Sprint("unchanged.", i, ".", j), richMessage()
				dialAMQP(t, way[0], protocol).send(queue, sent)
				got := dialAMQP(t, way[1], amqpNative).receive(queue, 1)[0]
				if !reflect.DeepEqual(sections(got), sections(sent)) {
					t.Errorf("way %d, %s: got %.40v", i, protocol, sections(got))
				}
			}
		}
	})
	t.Run("JMS", func(t *testing.T) {
		for i, way := range ways {
			amqpToJMSAndBack(t, way[0], way[1], strconv.Itoa(i))
		}
	})
	t.Run("example", func(t *testing.T) {
		for _, way := range ways[:3] {
			out, err := exec.CommandContext(t.Context(), python, "../../examples/amqp/request.py",
				strconv.Itoa(way[0].PortOf(amqpNative)),
				strconv.Itoa(way[1].PortOf(amqpNative))).CombinedOutput()
			if err != nil || string(out) != "hello, world\n" {
				t.Errorf("from %s to %s: %v\n%s", way[0].Name(), way[1].Name(), err, out)
			}
			awaitNothingLeft(ours.For(t), theirs.For(t))
		}
	})
}

// amqpToJMSAndBack has an AMQP client at one broker and a JMS client at the other exchange every
// kind of body.
func amqpToJMSAndBack(t *testing.T, atAMQP, atJMS *broker.Broker, suffix string) {
	t.Helper()
	c, java := dialAMQP(t, atAMQP, amqpJMS), jms.Start(t, jms.V6).Connect(atJMS.URL())
	header := &amqp.MessageHeader{Durable: true, Priority: 6, TTL: time.Hour}
	c.send("toJMS."+suffix, &amqp.Message{Header: header, Value: "Zażółć",
		Properties: &amqp.MessageProperties{CorrelationID: []byte{0xab}, Subject: new("order"),
			ReplyTo: new("topic://r")}, ApplicationProperties: map[string]any{"n": int32(5)}},
		&amqp.Message{Header: header, Data: [][]byte{[]byte("bytes")}},
		&amqp.Message{Header: header, Value: map[string]any{"k": int64(1)}},
		&amqp.Message{Header: header, Value: []any{true, "s"}})
	got := java.Consumer("queue://toJMS."+suffix).Wait(4, wait.Timeout)
	m := got[0]
	const want = "text Zażółć true 6 true AMQP_BINARY:AB order topic://r int:5\n" +
		"bytes bytes map[k:long:1] [bool:true string:s]\n"
	if text := fmt.Sprintln(m.Kind, m.Body, m.Persistent, m.Priority, m.Expires > 0, m.CorrelationID,
		m.Type, m.ReplyTo, m.Props["n"]) +
		fmt.Sprintln(got[1].Kind, got[1].Body, got[2].Map, got[3].Stream); text != want {
		t.Errorf("way %s: JMS got\n%swant\n%s", suffix, text, want)
	}

	to := "queue://fromJMS." + suffix
	for _, o := range []jms.SendOptions{
		{Body: "Zażółć", Priority: 6, CorrelationID: "AMQP_ULONG:7", Type: "order",
			ReplyTo: "topic://r", Props: map[string]string{"n": "short:5", "JMSXGroupID": "string:g"}},
		{Kind: "bytes", Body: "bytes"}, {Kind: "map", Map: map[string]string{"k": "long:1"}},
		{Kind: "stream", Stream: []string{"bool:true"}}, {Kind: "object", Body: "o"}, {Kind: "none"},
	} {
		o.Dest = to
		java.Put(o)
	}
	back := c.receive(to, 6)
	p := back[0].Properties
	if got, want := []any{back[0].Value, *back[0].Header, p.CorrelationID, *p.Subject, *p.To,
		*p.ReplyTo, *p.GroupID, back[0].ApplicationProperties["n"], back[1].GetData(), back[2].Value,
		back[3].Value, *back[4].Properties.ContentType, back[5].Value, back[5].Data == nil,
	}, []any{"Zażółć", amqp.MessageHeader{Durable: true, Priority: 6}, uint64(7), "order", to,
		"topic://r", "g", int16(5), []byte("bytes"), map[string]any{"k": int64(1)},
		[]any{true}, "application/x-java-serialized-object", nil, true,
	}; !reflect.DeepEqual(got, want) {
		t.Errorf("way %s: AMQP got\n%v, want\n%v", suffix, got, want)
	}
}

func TestAcceptedAMQPMessagesSurviveAKill(t *testing.T) {
	t.Parallel()
	need.Slow(t)
	b := broker.Start(t, broker.Hopwire, broker.Options{Persistent: true,
		Protocols: []string{amqpNative}})
	c := dialAMQP(t, b, amqpNative)
	c.send("rich", richMessage())
	sender, err := c.session.NewSender(c.ctx, "q", nil)
	must.OK(c.t, err)
	const confirmed = 300
	receipts := make([]amqp.SendReceipt, 2*confirmed)
	for i := range receipts {
		receipts[i], err = sender.SendWithReceipt(c.ctx,
			&amqp.Message{Header: &amqp.MessageHeader{Durable: true, Priority: 4}, Value: int64(i)}, nil)
		must.OK(c.t, err)
	}
	for i := range confirmed {
		state, err := receipts[i].Wait(c.ctx)
		if _, ok := state.(*amqp.StateAccepted); !ok {
			t.Fatalf("message %d: %v, %v", i, state, err)
		}
	}
	b.Kill9()
	b.Restart()

	c = dialAMQP(t, b, amqpNative)
	for i, m := range c.receive("q", confirmed) {
		if m.Value != int64(i) {
			t.Fatalf("message %d is %v", i, m.Value)
		}
	}
	if got := c.receive("rich", 1)[0]; !reflect.DeepEqual(sections(got), sections(richMessage())) {
		t.Errorf("got %.40v", sections(got))
	}
}
