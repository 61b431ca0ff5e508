package ageing

import (
	"bufio"
	"encoding/hex"
	"fmt"
	"net"
	"strings"

	"hopwire/test/kit/mqttraw"
	"hopwire/test/kit/must"
)

// perVisit is the number of messages of an MQTT or STOMP client.
const perVisit = 5

func (v *visit) address(protocol string, offset uint64) string {
	return fmt.Sprint("127.0.0.1:", v.load.site.serving(v.number+offset).PortOf(protocol))
}

func (v *visit) device(login mqttraw.Login, offset uint64, present bool) *mqttraw.Client {
	v.load.clients.Add(1)
	return mqttraw.Open(v, v.address("mqtt", offset), login, present)
}

// publish sends a batch at QoS 1 from a new device, which then vanishes and so leaves its will.
func publish(v *visit, l *ledger, topic string) {
	login := mqttraw.Login{ID: v.name("sensor-"), WillTopic: "app/wills", Will: "gone"}
	c := v.device(login, 0, false)
	l.expect(perVisit)
	for i := range perVisit {
		c.Publish(mqttraw.QoS1, topic, string(l.body(i, smallBytes)))
	}
	must.OK(v, c.Close())
}

// collect receives and acknowledges a batch.
func collect(c *mqttraw.Client, l *ledger, topic string) {
	for l.missing > 0 {
		_, packet := c.Next()
		id := packet[len(mqttraw.Text(topic)):][:2]
		l.arrive([]byte(packet[len(packet)-smallBytes:]))
		c.Send(mqttraw.Packet(mqttraw.PubAck, id))
	}
}

// cleanDevice is an MQTT 5 subscriber without a session.
func cleanDevice(v *visit) {
	topic := "app/" + v.lane
	l := v.load.newLedger()
	c := v.device(mqttraw.Login{ID: v.name("display-"), Version: 5}, 0, false)
	c.Subscribe(topic, 1)
	publish(v, l, topic)
	collect(c, l, topic)
	c.Leave()
}

// deviceWithSession is an MQTT 3.1.1 subscriber that collects its backlog over another connection,
// and then ends its session.
func deviceWithSession(v *visit) {
	topic := "app/" + v.lane
	l := v.load.newLedger()
	login := mqttraw.Login{ID: v.name("device-"), Resume: true}
	c := v.device(login, 0, false)
	c.Subscribe(topic, 1)
	c.Leave()
	publish(v, l, topic)
	v.load.clients.Add(1)
	c = mqttraw.Dial(v, v.address("mqtt", 1))
	c.Send(c.Connect(login))
	if flags := c.ExpectStart(mqttraw.ConnAck, "")[0]; flags == 0 { // it has come to another broker
		c.Subscribe(topic, 1)
	}
	collect(c, l, topic)
	c.Leave()
	login.Resume = false
	v.device(login, 1, false).Leave()
}

// stomp is a STOMP 1.2 connection.
type stomp struct {
	v    *visit
	conn net.Conn
	in   *bufio.Reader
}

func (v *visit) stomp(offset uint64) *stomp {
	v.load.clients.Add(1)
	conn := must.Get(net.Dial("tcp", v.address("stomp", offset)))(v)
	v.Cleanup(func() { _ = conn.Close() })
	deadline, _ := v.ctx.Deadline()
	must.OK(v, conn.SetDeadline(deadline))
	c := &stomp{v, conn, bufio.NewReader(conn)}
	c.send("CONNECT\naccept-version:1.2\nhost:/\nclient-id:%s\n\n", v.name("stomp-"))
	c.expect("CONNECTED")
	return c
}

func (c *stomp) send(format string, args ...any) {
	must.Get(fmt.Fprintf(c.conn, format+"\x00", args...))(c.v)
}

// expect reads a frame, which must have this command.
func (c *stomp) expect(command string) (head, body string) {
	frame := strings.Trim(must.Get(c.in.ReadString(0))(c.v), "\n\x00")
	if !strings.HasPrefix(frame, command+"\n") {
		c.v.Fatalf("got %q, want %s", frame, command)
	}
	head, body, _ = strings.Cut(frame, "\n\n")
	return head, body
}

// stompClient sends a transaction to a queue, and receives it on another connection.
func stompClient(v *visit) {
	l := v.load.newLedger()
	l.expect(perVisit)
	out := v.stomp(0)
	out.send("BEGIN\ntransaction:t\n\n")
	for i := range perVisit {
		out.send("SEND\ndestination:/queue/app.%s\npersistent:true\ntransaction:t\n"+
			"reply-to:/temp-queue/replies\n\n%x", v.lane, l.body(i, smallBytes))
	}
	out.send("COMMIT\ntransaction:t\nreceipt:r\n\n")
	out.expect("RECEIPT")

	in := v.stomp(1)
	in.send("SUBSCRIBE\nid:%s\ndestination:/queue/app.%s\nack:client-individual\n\n",
		v.name("subscription-"), v.lane)
	for l.missing > 0 {
		head, body := in.expect("MESSAGE")
		l.arrive(must.Get(hex.DecodeString(body))(v))
		_, rest, _ := strings.Cut(head, "\nack:")
		id, _, _ := strings.Cut(rest, "\n")
		in.send("ACK\nid:%s\n\n", id)
	}
	in.send("DISCONNECT\nreceipt:r\n\n")
	in.expect("RECEIPT")
}
