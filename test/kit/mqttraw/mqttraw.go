// Package mqttraw is an MQTT client for tests that need control over every packet. It builds
// packets from strings, and shares no code with the broker.
package mqttraw

import (
	"bufio"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"hopwire/test/kit/wait"
)

// The first bytes of packets. A PUBLISH adds Retain and Dup to its QoS.
const (
	ConnAck     = 0x20
	SubAck      = 0x90
	UnsubAck    = 0xb0
	QoS0        = 0x30
	QoS1        = 0x32
	QoS2        = 0x34
	Retain      = 1
	Dup         = 8
	PubAck      = 0x40
	PubRec      = 0x50
	PubRel      = 0x62
	PubComp     = 0x70
	Subscribe   = 0x82
	Unsubscribe = 0xa2
	PingReq     = 0xc0
	PingResp    = 0xd0
	Disconnect  = 0xe0
)

// Short encodes a number of two bytes.
func Short(n int) string { return string(binary.BigEndian.AppendUint16(nil, uint16(n))) }

// Long encodes a number of four bytes.
func Long(n int) string { return Short(n>>16) + Short(n) }

// Text encodes a string or binary data.
func Text(s string) string { return Short(len(s)) + s }

// Sized joins parts behind their length, as properties and packets have it.
func Sized(parts ...string) string {
	all := strings.Join(parts, "")
	return string(binary.AppendUvarint(nil, uint64(len(all)))) + all
}

// Packet encodes a packet.
func Packet(first byte, parts ...string) string { return string([]byte{first}) + Sized(parts...) }

// Login is the content of a CONNECT.
type Login struct {
	Version    byte // 4 by default
	ID         string
	Resume     bool // no clean session or clean start
	KeepAlive  int
	Properties string

	WillTopic, Will, WillProperties string // the will has QoS 1
	WillRetain                      bool
	User, Password                  string
}

// Client is one connection. Its methods end the test if something unexpected happens.
type Client struct {
	net.Conn
	t  testing.TB
	in *bufio.Reader
	v5 bool
}

// Dial opens a connection that lasts until the test ends.
func Dial(t testing.TB, address string) *Client {
	t.Helper()
	conn, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	if err := conn.SetDeadline(time.Now().Add(wait.Timeout)); err != nil {
		t.Fatal(err)
	}
	return &Client{Conn: conn, t: t, in: bufio.NewReader(conn)}
}

// Connect returns a CONNECT, whose version the client speaks from now on.
func (c *Client) Connect(l Login) string {
	c.v5 = l.Version == 5
	name, flags, payload := Text("MQTT")+string(max(l.Version, 4)), byte(2), Text(l.ID)
	if l.Version == 3 {
		name = Text("MQIsdp") + "\x03"
	}
	if l.Resume {
		flags = 0
	}
	if l.WillTopic != "" {
		flags |= 0x0c
		payload += c.properties(l.WillProperties) + Text(l.WillTopic) + Text(l.Will)
	}
	if l.WillRetain {
		flags |= 0x20
	}
	if l.User != "" {
		flags |= 0xc0
		payload += Text(l.User) + Text(l.Password)
	}
	return Packet(0x10, name, string([]byte{flags}), Short(l.KeepAlive), c.properties(l.Properties),
		payload)
}

// Open connects and logs in. present is the Session Present flag that the broker must answer with.
func Open(t testing.TB, address string, l Login, present bool) *Client {
	t.Helper()
	c, want := Dial(t, address), "\x00\x00"
	if present {
		want = "\x01\x00"
	}
	c.Send(c.Connect(l))
	c.ExpectStart(ConnAck, want)
	return c
}

func (c *Client) properties(parts ...string) string {
	if !c.v5 {
		return ""
	}
	return Sized(parts...)
}

// Send writes packets at once.
func (c *Client) Send(packets ...string) {
	c.t.Helper()
	if _, err := io.WriteString(c.Conn, strings.Join(packets, "")); err != nil {
		c.t.Fatal(err)
	}
}

// TryNext reads a packet.
func (c *Client) TryNext() (first byte, body string, err error) {
	if first, err = c.in.ReadByte(); err != nil {
		return 0, "", err
	}
	size, err := binary.ReadUvarint(c.in)
	if err != nil {
		return 0, "", err
	}
	b := make([]byte, size)
	_, err = io.ReadFull(c.in, b)
	return first, string(b), err
}

// Next reads a packet.
func (c *Client) Next() (first byte, body string) {
	c.t.Helper()
	first, body, err := c.TryNext()
	if err != nil {
		c.t.Fatal(err)
	}
	return first, body
}

// Expect reads exactly these packets.
func (c *Client) Expect(packets ...string) {
	c.t.Helper()
	for _, want := range packets {
		if first, body := c.Next(); Packet(first, body) != want {
			c.t.Fatalf("got  %.300q\nwant %.300q", Packet(first, body), want)
		}
	}
}

// ExpectStart reads a packet whose body begins with start, and returns the rest.
func (c *Client) ExpectStart(first byte, start string) string {
	c.t.Helper()
	got, body := c.Next()
	if got != first || !strings.HasPrefix(body, start) {
		c.t.Fatalf("got %#x %.300q, want %#x %.300q...", got, body, first, start)
	}
	return body[len(start):]
}

// ExpectClose waits until the broker closes the connection without a further packet.
func (c *Client) ExpectClose() {
	c.t.Helper()
	if first, body, err := c.TryNext(); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		c.t.Fatalf("the connection is not closed: %#x %.300q, %v", first, body, err)
	}
}

// Leave sends a DISCONNECT and waits for the close, whatever else arrives.
func (c *Client) Leave() {
	c.t.Helper()
	c.Send(Packet(Disconnect))
	if _, err := io.Copy(io.Discard, c.in); errors.Is(err, os.ErrDeadlineExceeded) {
		c.t.Fatal(err)
	}
}

// Ping checks that the broker has executed the earlier packets, and has nothing else to send.
func (c *Client) Ping() {
	c.t.Helper()
	c.Send(Packet(PingReq))
	c.Expect(Packet(PingResp))
}

// Message returns a PUBLISH. id is ignored at QoS 0.
func (c *Client) Message(first byte, id int, topic, payload string, properties ...string) string {
	head := Text(topic)
	if first&6 != 0 {
		head += Short(id)
	}
	return Packet(first, head, c.properties(properties...), payload)
}

// Ack returns a PUBACK, PUBREC, PUBREL or PUBCOMP.
func Ack(first byte, id int) string { return Packet(first, Short(id)) }

// Publish sends a message and completes its exchange. At QoS 0 it waits for a ping.
func (c *Client) Publish(first byte, topic, payload string, properties ...string) {
	c.t.Helper()
	c.Send(c.Message(first, 1, topic, payload, properties...))
	switch first &^ (Retain | Dup) {
	case QoS1:
		c.Expect(Ack(PubAck, 1))
	case QoS2:
		c.Expect(Ack(PubRec, 1))
		c.Send(Ack(PubRel, 1))
		c.Expect(Ack(PubComp, 1))
	default:
		c.Ping()
	}
}

// TrySubscribe subscribes with the options byte, and returns the code of the SUBACK.
func (c *Client) TrySubscribe(filter string, options byte, properties ...string) byte {
	c.t.Helper()
	c.Send(Packet(Subscribe, Short(1), c.properties(properties...), Text(filter), string(options)))
	rest := c.ExpectStart(SubAck, Short(1))
	return rest[len(rest)-1]
}

// Subscribe subscribes, and must be granted the QoS of the options byte.
func (c *Client) Subscribe(filter string, options byte, properties ...string) {
	c.t.Helper()
	if got := c.TrySubscribe(filter, options, properties...); got != options&3 {
		c.t.Fatalf("the SUBACK of %s has the code %#x", filter, got)
	}
}

// Unsubscribe returns an UNSUBSCRIBE with the packet id 1.
func (c *Client) Unsubscribe(filter string) string {
	return Packet(Unsubscribe, Short(1), c.properties(), Text(filter))
}
