package permissions

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/Azure/go-amqp"

	"hopwire/openwire"
	"hopwire/openwire/primitive"
	"hopwire/test/kit/mqttraw"
	"hopwire/test/kit/must"
	"hopwire/test/kit/openwireraw"
	"hopwire/test/kit/wait"
)

// This file has the clients of the test for leaks. They see the bytes on their sockets, so a mark
// counts even in a field that a library would not show.

// ports is a broker with a port for each protocol.
type ports struct {
	*node
	numbers map[string]int
	dialled int
}

// tap is a socket that records what it reads, and may damage what it writes.
type tap struct {
	net.Conn
	t      *testing.T
	id     string
	damage *damage
	read   wait.Output
}

const (
	// Each listener also subscribes to lastTopic, whose only message comes after all others.
	lastTopic = "topic://red.last"
	lastText  = "the last message"
	endOfTap  = "the end of the connection"
)

// dial gives each client its own address, because the log holds back the repeated errors of one.
func (p *ports) dial(protocol string, d *damage) *tap {
	p.dialled++
	from := &net.TCPAddr{IP: net.IPv4(127, 1, byte(p.dialled/250), byte(1+p.dialled%250))}
	conn := must.Get((&net.Dialer{LocalAddr: from}).Dial("tcp",
		fmt.Sprint("127.0.0.1:", p.numbers[protocol])))(p.t)
	p.t.Cleanup(func() { _ = conn.Close() })
	return &tap{Conn: conn, t: p.t, id: fmt.Sprint("client", p.dialled), damage: d}
}

func (c *tap) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	_, _ = c.read.Write(b[:n]) // it cannot fail
	if err != nil {
		_, _ = c.read.Write([]byte(endOfTap))
	}
	return n, err
}

func (c *tap) Write(b []byte) (int, error) {
	if c.damage == nil || !bytes.Contains(b, []byte(secret)) {
		return c.Conn.Write(b)
	}
	defer c.closeWrite() // The broker may wait for the rest of the damaged message.
	return c.Conn.Write(c.damage.apply(b))
}

// The broker may have closed the connection, as it does after a refusal.
func (c *tap) closeWrite()         { _ = c.Conn.(*net.TCPConn).CloseWrite() }
func (c *tap) send(text ...string) { _, _ = c.Write([]byte(strings.Join(text, ""))) }
func (c *tap) drain()              { _, _ = io.Copy(io.Discard, c) }

// finish waits until the broker has executed all that was sent.
func (c *tap) finish() {
	c.closeWrite()
	must.OK(c.t, c.SetReadDeadline(time.Now().Add(wait.Timeout)))
	c.drain()
}

// await returns all that has been read, once that contains one of some texts.
func (c *tap) await(texts ...string) (read string) {
	c.t.Helper()
	wait.For(c.t, wait.Timeout, fmt.Sprint(c.id, " to read ", texts), func() (string, bool) {
		read = c.read.String()
		for _, text := range texts {
			if strings.Contains(read, text) {
				return "", true
			}
		}
		return fmt.Sprintf("%.300q", read[max(0, len(read)-300):]), false
	})
	return read
}

func (c *tap) awaitEnd() string { return c.await(lastText, endOfTap) }

// damage replaces one byte in front of one mark, which is a length, a type or a separator.
type damage struct {
	number int  // selects the mark, the place and the new byte
	isDone bool // false if the message has too few marks for the number
}

func (d *damage) apply(b []byte) []byte {
	ways := []struct {
		before int
		with   byte
	}{{1, 0}, {1, '\\'}, {1, 5}, {2, 0xff}}
	marks, way := anyMark.FindAllIndex(b, -1), ways[d.number%len(ways)]
	if n := d.number / len(ways); n < len(marks) {
		b = bytes.Clone(b)
		b[marks[n][0]-way.before] = way.with
		d.isDone = true
	}
	return b
}

// senders send one message as bea, on a connection of its own. d may be nil.
var senders = map[string]func(p *ports, f fate, d *damage){
	"openwire": sendOpenWire, "stomp": sendSTOMP, "mqtt": sendMQTT, "amqp": sendAMQP}

func openWireName(name string) *openwire.Destination {
	kind, name, _ := strings.Cut(name, "://")
	return &openwire.Destination{PhysicalName: name, Type: map[string]byte{
		"queue": openwire.TypeQueue, "topic": openwire.TypeTopic,
		"temp-queue": openwire.TypeTempQueue, "temp-topic": openwire.TypeTempTopic}[kind]}
}

func (c *tap) logInOpenWire(user string, first ...openwire.DataStructure) *openwireraw.Conn {
	raw := openwireraw.Greet(c.t, c, openwireraw.Hello(func(o *openwire.HelloOptions) {
		o.MaxInactivityDuration = 0
	}))
	raw.Send(append(first, &openwire.ConnectionInfo{ConnectionID: &openwire.ConnectionId{Value: c.id},
		ResponseRequired: true,
		ClientID:         c.id, UserName: user, Password: user})...)
	openwireraw.Await[*openwire.Response](raw)
	raw.Send(&openwire.SessionInfo{SessionID: &openwire.SessionId{ConnectionID: c.id, Value: 1}},
		&openwire.ProducerInfo{ProducerID: c.producer()})
	return raw
}

func (c *tap) producer() *openwire.ProducerId {
	return &openwire.ProducerId{ConnectionID: c.id, SessionID: 1, Value: 1}
}

func (c *tap) openWireMessage(to string, properties primitive.Map) *openwire.Message {
	return &openwire.Message{ResponseRequired: true,
		Type: openwire.TypeTextMessage, ProducerID: c.producer(), Destination: openWireName(to),
		MessageID:            &openwire.MessageId{ProducerID: c.producer(), ProducerSequenceID: 1},
		MarshalledProperties: must.Get(primitive.AppendMap(nil, properties))(c.t)}
}

func sendOpenWire(p *ports, f fate, d *damage) {
	c := p.dial("openwire", d)
	raw := c.logInOpenWire("bea")
	var properties primitive.Map
	properties.Set(mark("openwire", "name"), mark("openwire", "property"))
	if f.property != "" {
		properties.Set(f.property, f.value)
	}
	m := c.openWireMessage(f.to, properties)
	for field, value := range reflect.ValueOf(m).Elem().Fields() {
		if value.Kind() == reflect.String {
			value.SetString(mark("openwire", field.Name))
		}
	}
	m.MessageID.TextView = mark("openwire", "id")
	m.ReplyTo = openWireName("queue://" + mark("openwire", "replyTo"))
	m.Content = primitive.AppendText(nil, mark("openwire", "body"))
	m.Persistent = f.isPersistent
	if f.expires {
		m.Expiration = 1
	}
	raw.Send(m)
	c.finish()
}

func stompName(name string) string {
	kind, name, _ := strings.Cut(name, "://")
	return "/" + strings.Replace(kind, "temp-", "remote-temp-", 1) + "/" +
		strings.ReplaceAll(name, ":", `\c`)
}

func (c *tap) logInSTOMP(user string) {
	c.send("CONNECT\naccept-version:1.2\nclient-id:", c.id, "\nlogin:", user, "\npasscode:", user,
		"\n\n\x00")
}

func sendSTOMP(p *ports, f fate, d *damage) {
	frame := fmt.Sprintf("SEND\nreceipt:r\ndestination:%s\n", stompName(f.to))
	if f.property != "" { // The first of two equal headers counts.
		frame += f.property + ":" + f.value + "\n"
	}
	if f.expires {
		frame += "expires:1\n"
	}
	for _, name := range []string{"correlation-id", "type", "JMSXGroupID", "content-type",
		"message-id", mark("stomp", "name")} {
		frame += name + ":" + mark("stomp", "header") + "\n"
	}
	frame += fmt.Sprintf("persistent:%t\nreply-to:/queue/%s\n\n%s %s\n\n\x00", f.isPersistent,
		mark("stomp", "replyTo"), mark("stomp", "body"), mark("stomp", "rest"))
	c := p.dial("stomp", d)
	c.logInSTOMP("bea")
	c.send(frame)
	c.finish()
}

func mqttName(name string) string {
	kind, name, _ := strings.Cut(name, "://")
	name = strings.NewReplacer(".", "/", ">", "#").Replace(name)
	if kind == "topic" {
		return name
	}
	return "$jms/" + kind + "/" + name
}

func (c *tap) logInMQTT(user string) {
	login := mqttraw.Login{Version: 5, ID: c.id, User: user, Password: user}
	c.send(new(mqttraw.Client).Connect(login))
}

func sendMQTT(p *ports, f fate, d *damage) {
	c := p.dial("mqtt", d)
	c.logInMQTT("bea")
	text := func(field string) string { return mqttraw.Text(mark("mqtt", field)) }
	properties := "\x03" + text("contentType") + "\x08" + text("responseTopic") +
		"\x09" + text("correlation") + "\x26" + text("name") + text("property")
	first, id := byte(mqttraw.QoS0), ""
	if f.isPersistent {
		first, id = mqttraw.QoS1, mqttraw.Short(1)
	}
	if f.expires {
		properties += "\x02" + mqttraw.Long(1)
	}
	if f.property == "ActiveMQ.Retain" {
		first |= mqttraw.Retain
	} else if f.property != "" {
		properties += "\x26" + mqttraw.Text(f.property) + mqttraw.Text(f.value)
	}
	c.send(mqttraw.Packet(first, mqttraw.Text(mqttName(f.to)), id, mqttraw.Sized(properties),
		mark("mqtt", "body")))
	c.finish()
}

func (c *tap) logInAMQP(user string) (*amqp.Conn, *amqp.Session) {
	conn := must.Get(amqp.NewConn(c.t.Context(), c, &amqp.ConnOptions{ContainerID: c.id,
		SASLType: amqp.SASLTypePlain(user, user)}))(c.t)
	c.t.Cleanup(func() { _ = conn.Close() })
	return conn, must.Get(conn.NewSession(c.t.Context(), nil))(c.t)
}

func sendAMQP(p *ports, f fate, d *damage) {
	conn, session := p.dial("amqp", d).logInAMQP("bea")
	defer conn.Close()
	text := func(field string) *string { return new(mark("amqp", field)) }
	pair := func(field string) amqp.Annotations {
		return amqp.Annotations{"x-" + *text(field): *text(field)}
	}
	m := &amqp.Message{Header: &amqp.MessageHeader{Durable: f.isPersistent}, Value: *text("body"),
		Annotations: pair("annotation"), DeliveryAnnotations: pair("delivery"), Footer: pair("footer"),
		ApplicationProperties: map[string]any{*text("name"): *text("property")},
		Properties: &amqp.MessageProperties{MessageID: *text("id"), CorrelationID: *text("correlation"),
			UserID: []byte(*text("user")), Subject: text("subject"), ReplyTo: text("replyTo"),
			ContentType: text("type"), ContentEncoding: text("encoding"), GroupID: text("group"),
			ReplyToGroupID: text("replyGroup")}}
	if f.property != "" {
		m.ApplicationProperties[f.property] = f.value
	}
	if f.expires {
		m.Properties.AbsoluteExpiryTime = new(time.UnixMilli(1))
	}
	// Some fates are refusals, of the link or of the message.
	ctx, cancel := context.WithTimeout(p.t.Context(), wait.Timeout)
	defer cancel()
	if sender, err := session.NewSender(ctx, f.to, nil); err == nil {
		_ = sender.Send(ctx, m, nil)
	}
}

// use is how a listener reads.
type use int

const (
	consuming use = iota
	browsing
	watching
)

// listen subscribes to lastTopic and to a destination, and returns when the broker has accepted or
// refused that. The protocol "peer" is OpenWire on a connection that claims to be a bridge.
func (p *ports) listen(protocol, user, from string, how use) *tap {
	c := p.dial(protocol, nil)
	switch protocol {
	case "openwire", "peer":
		c.listenOpenWire(user, from, how, protocol == "peer")
	case "stomp":
		go c.drain()
		c.logInSTOMP(user)
		if user == "ray" {
			c.send("SUBSCRIBE\nid:1\ndestination:", stompName(lastTopic), "\n\n\x00")
		}
		c.send(fmt.Sprintf("SUBSCRIBE\nid:2\nreceipt:r\nbrowser:%t\ndestination:%s\n\n\x00",
			how == browsing, stompName(from)))
		c.await("RECEIPT", "ERROR")
	case "mqtt":
		go c.drain()
		c.logInMQTT(user)
		c.send(mqttraw.Packet(mqttraw.Subscribe, mqttraw.Short(0x4142), mqttraw.Sized(),
			mqttraw.Text(mqttName(lastTopic)), "\x00", mqttraw.Text(mqttName(from)), "\x00"))
		c.await("AB", endOfTap) // the id of the SUBACK
	case "amqp":
		_, session := c.logInAMQP(user)
		for _, address := range []string{lastTopic, from} { // The link may be refused.
			_, _ = session.NewReceiver(p.t.Context(), address, &amqp.ReceiverOptions{Credit: 30000})
		}
	}
	return c
}

func (c *tap) listenOpenWire(user, from string, how use, isPeer bool) {
	var first []openwire.DataStructure
	if isPeer {
		first = append(first, &openwire.BrokerInfo{BrokerID: &openwire.BrokerId{Value: c.id},
			BrokerName: c.id, NetworkConnection: true})
	}
	raw := c.logInOpenWire(user, first...)
	if how == watching {
		from += "?watch"
	}
	c.subscribe(raw, 1, lastTopic, false)
	c.subscribe(raw, 2, from, how != consuming)
	go c.drain()
}

func (c *tap) subscribe(raw *openwireraw.Conn, number int64, from string, isBrowser bool) {
	raw.Send(&openwire.ConsumerInfo{Destination: openWireName(from), PrefetchSize: 30000,
		CommandID: 7, ResponseRequired: true, Browser: isBrowser,
		ConsumerID: &openwire.ConsumerId{ConnectionID: c.id, SessionID: 1, Value: number}})
	c.awaitAnswer(raw)
}

func (c *tap) awaitAnswer(raw *openwireraw.Conn) {
	must.OK(c.t, c.SetReadDeadline(time.Now().Add(wait.Timeout)))
	for {
		switch must.Get(raw.Next())(c.t).(type) {
		case *openwire.Response, *openwire.ExceptionResponse:
			must.OK(c.t, c.SetReadDeadline(time.Time{}))
			return
		}
	}
}

// browseJobs asks the scheduler for all its messages, as ActiveMQ's clients do.
func (p *ports) browseJobs(user string) *tap {
	c := p.dial("openwire", nil)
	raw, replies := c.logInOpenWire(user), "temp-queue://"+c.id+":1"
	c.subscribe(raw, 1, lastTopic, false)
	c.subscribe(raw, 2, replies, false)
	var properties primitive.Map
	properties.Set("AMQ_SCHEDULER_ACTION", "BROWSE")
	m := c.openWireMessage("topic://ActiveMQ.Scheduler.Management", properties)
	m.ReplyTo = openWireName(replies)
	raw.Send(m)
	c.awaitAnswer(raw)
	go c.drain()
	return c
}
