package protocols

import (
	"context"
	"fmt"
	"net"
	"net/url"
	"strconv"
	"strings"
	"testing"

	"github.com/Azure/go-amqp"
	"github.com/eclipse/paho.golang/packets"
	paho5 "github.com/eclipse/paho.golang/paho"
	paho3 "github.com/eclipse/paho.mqtt.golang"
	"github.com/go-stomp/stomp/v3"
	"github.com/go-stomp/stomp/v3/frame"

	"hopwire/test/interop/jms"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

func deadline(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), wait.Timeout)
	t.Cleanup(cancel)
	return ctx
}

// jmsClient is ActiveMQ's Java client.
type jmsClient struct {
	t       *testing.T
	conn    *jms.Conn
	session *jms.Session
}

func connectJMS(t *testing.T, at site, id string) client {
	url := at.URL()
	if at.via == "auto" {
		url = fmt.Sprint("tcp://127.0.0.1:", at.PortOf("auto"))
	}
	conn, err := jms.Start(t, jms.V5).Dial(jms.ConnectOptions{URL: url, ClientID: id})
	must.OK(t, err)
	return &jmsClient{t, conn, conn.Session(jms.Auto)}
}

func (c *jmsClient) send(topic string, m content) {
	o := jms.SendOptions{Dest: "topic://" + topic, Kind: "bytes", Body: m.body, Type: m.kind,
		CorrelationID: m.correlation, Priority: m.priority,
		Props: map[string]string{"note": "string:" + m.property}}
	if m.text {
		o.Kind = "text"
	}
	if m.replyTo != "" {
		o.ReplyTo = "topic://" + m.replyTo
	}
	c.session.Send(o)
}

func (c *jmsClient) subscribe(topic string) func() content {
	consumer, n := c.session.Consumer(jms.ConsumerOptions{Dest: "topic://" + topic, Durable: "s"}), 0
	return func() content {
		n++
		m := consumer.Wait(n, wait.Timeout)[n-1]
		return content{body: m.Body, text: m.Kind == "text", correlation: m.CorrelationID, kind: m.Type,
			replyTo: strings.TrimPrefix(m.ReplyTo, "topic://"), property: m.Prop("note"),
			priority: m.Priority}
	}
}

func (c *jmsClient) close() { must.OK(c.t, c.conn.Close()) }

// stompClient is go-stomp.
type stompClient struct {
	t    *testing.T
	conn *stomp.Conn
}

func connectSTOMP(t *testing.T, at site, id string) client {
	conn, err := stomp.Connect(at.dial(t, "stomp"), stomp.ConnOpt.Header("client-id", id),
		stomp.ConnOpt.HeartBeat(0, 0))
	must.OK(t, err)
	return &stompClient{t, conn}
}

func (c *stompClient) send(topic string, m content) {
	header := stomp.SendOpt.Header
	options := []func(*frame.Frame) error{stomp.SendOpt.Receipt, header("persistent", "true"),
		header("correlation-id", m.correlation), header("reply-to", "/topic/"+m.replyTo),
		header("note", m.property), header("type", m.kind), header("priority", fmt.Sprint(m.priority))}
	if m.text {
		options = append(options, stomp.SendOpt.NoContentLength)
	}
	must.OK(c.t, c.conn.Send("/topic/"+topic, "", []byte(m.body), options...))
}

func (c *stompClient) subscribe(topic string) func() content {
	s, err := c.conn.Subscribe("/topic/"+topic, stomp.AckClientIndividual,
		stomp.SubscribeOpt.Header("activemq.subscriptionName", "s"))
	must.OK(c.t, err)
	return func() content {
		m := next(c.t, s.C)
		must.OK(c.t, m.Err)
		must.OK(c.t, c.conn.Ack(m))
		h := m.Header.Get
		priority, _ := strconv.Atoi(h("priority"))
		return content{body: string(m.Body), text: h("content-length") == "", kind: h("type"),
			correlation: h("correlation-id"), replyTo: strings.TrimPrefix(h("reply-to"), "/topic/"),
			property: h("note"), priority: priority}
	}
}

func (c *stompClient) close() { must.OK(c.t, c.conn.Disconnect()) }

// amqpClient is Azure's go-amqp.
type amqpClient struct {
	t       *testing.T
	conn    *amqp.Conn
	session *amqp.Session
}

func connectAMQP(t *testing.T, at site, id string) client {
	conn, err := amqp.NewConn(deadline(t), at.dial(t, "amqp"),
		&amqp.ConnOptions{ContainerID: id, SASLType: amqp.SASLTypeAnonymous()})
	must.OK(t, err)
	session, err := conn.NewSession(deadline(t), nil)
	must.OK(t, err)
	return &amqpClient{t, conn, session}
}

func (c *amqpClient) send(topic string, m content) {
	sender, err := c.session.NewSender(deadline(c.t), "topic://"+topic, nil)
	must.OK(c.t, err)
	out := &amqp.Message{Header: &amqp.MessageHeader{Durable: true, Priority: uint8(m.priority)},
		Properties: &amqp.MessageProperties{CorrelationID: m.correlation, Subject: &m.kind,
			ReplyTo: new("topic://" + m.replyTo)},
		ApplicationProperties: map[string]any{"note": m.property}}
	if m.text {
		out.Value = m.body
	} else {
		out.Data = [][]byte{[]byte(m.body)}
	}
	must.OK(c.t, sender.Send(deadline(c.t), out, nil))
}

func (c *amqpClient) subscribe(topic string) func() content {
	receiver, err := c.session.NewReceiver(deadline(c.t), "topic://"+topic, &amqp.ReceiverOptions{
		Name: "s", SourceDurability: amqp.DurabilityUnsettledState,
		SourceExpiryPolicy: amqp.ExpiryPolicyNever})
	must.OK(c.t, err)
	return func() (got content) {
		m, err := receiver.Receive(deadline(c.t), nil)
		must.OK(c.t, err)
		must.OK(c.t, receiver.AcceptMessage(deadline(c.t), m))
		if got.body, got.text = m.Value.(string); !got.text {
			got.body = string(m.GetData())
		}
		got.property, _ = m.ApplicationProperties["note"].(string)
		if m.Header != nil {
			got.priority = int(m.Header.Priority)
		}
		if p := m.Properties; p != nil {
			got.correlation, _ = p.CorrelationID.(string)
			got.kind, got.replyTo = textOf(p.Subject), strings.TrimPrefix(textOf(p.ReplyTo), "topic://")
		}
		return got
	}
}

func textOf(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

func (c *amqpClient) close() { must.OK(c.t, c.conn.Close()) }

func slashes(topic string) string { return strings.ReplaceAll(topic, ".", "/") }

// mqtt3Client is Paho for MQTT 3.1.1.
type mqtt3Client struct {
	t        *testing.T
	conn     paho3.Client
	received chan content
}

func connectMQTT3(t *testing.T, at site, id string) client {
	c, socket := &mqtt3Client{t: t, received: make(chan content, 100)}, at.dial(t, "mqtt")
	c.conn = paho3.NewClient(paho3.NewClientOptions().AddBroker("tcp://unused:1").SetClientID(id).
		SetProtocolVersion(4).SetCleanSession(false).SetAutoReconnect(false).SetKeepAlive(0).
		SetCustomOpenConnectionFn(func(*url.URL, paho3.ClientOptions) (net.Conn, error) {
			return socket, nil
		}).
		SetDefaultPublishHandler(func(_ paho3.Client, m paho3.Message) {
			c.received <- content{body: string(m.Payload())}
		}))
	c.await(c.conn.Connect())
	return c
}

func (c *mqtt3Client) await(token paho3.Token) {
	next(c.t, token.Done())
	must.OK(c.t, token.Error())
}

func (c *mqtt3Client) send(topic string, m content) {
	c.await(c.conn.Publish(slashes(topic), 1, false, m.body))
}

func (c *mqtt3Client) subscribe(topic string) func() content {
	c.await(c.conn.Subscribe(slashes(topic), 1, nil))
	return func() content { return next(c.t, c.received) }
}

func (c *mqtt3Client) close() { c.conn.Disconnect(uint(wait.Timeout.Milliseconds())) }

// mqtt5Client is Paho for MQTT 5.
type mqtt5Client struct {
	t        *testing.T
	conn     *paho5.Client
	received chan content
}

func connectMQTT5(t *testing.T, at site, id string) client {
	c := &mqtt5Client{t: t, received: make(chan content, 100)}
	// Paho writes a packet in parts, and those of two packets would mix on a WebSocket.
	socket := packets.NewThreadSafeConn(at.dial(t, "mqtt"))
	c.conn = paho5.NewClient(paho5.ClientConfig{Conn: socket, PacketTimeout: wait.Timeout,
		OnPublishReceived: []func(paho5.PublishReceived) (bool, error){c.receive}})
	_, err := c.conn.Connect(deadline(t), &paho5.Connect{ClientID: id,
		Properties: &paho5.ConnectProperties{SessionExpiryInterval: new(uint32(3600))}})
	must.OK(t, err)
	return c
}

func (c *mqtt5Client) receive(r paho5.PublishReceived) (bool, error) {
	p := r.Packet.Properties
	c.received <- content{body: string(r.Packet.Payload), correlation: string(p.CorrelationData),
		replyTo: strings.ReplaceAll(p.ResponseTopic, "/", "."), property: p.User.Get("note")}
	return true, nil
}

func (c *mqtt5Client) send(topic string, m content) {
	_, err := c.conn.Publish(deadline(c.t), &paho5.Publish{Topic: slashes(topic), QoS: 2,
		Payload: []byte(m.body), Properties: &paho5.PublishProperties{
			CorrelationData: []byte(m.correlation), ResponseTopic: slashes(m.replyTo),
			User: paho5.UserProperties{{Key: "note", Value: m.property}}}})
	must.OK(c.t, err)
}

func (c *mqtt5Client) subscribe(topic string) func() content {
	_, err := c.conn.Subscribe(deadline(c.t), &paho5.Subscribe{
		Subscriptions: []paho5.SubscribeOptions{{Topic: slashes(topic), QoS: 2}}})
	must.OK(c.t, err)
	return func() content { return next(c.t, c.received) }
}

func (c *mqtt5Client) close() { must.OK(c.t, c.conn.Disconnect(&paho5.Disconnect{})) }
