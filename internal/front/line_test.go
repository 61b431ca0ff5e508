package front

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"strings"

	"hopwire/internal/domain/message"
	"hopwire/internal/netio/session"
	"hopwire/internal/netio/transport"
)

// lineProtocol is a complete protocol that shares nothing with OpenWire. The client opens with the
// line LINE/1 and then sends one request per line:
//
//	LOGIN clientID
//	SUBSCRIBE queue [selector]
//	SEND queue text
//
// An empty line is a keep-alive. The broker answers OK, ERROR kind, or MESSAGE queue text.
var lineProtocol = Protocol{Name: "LINE", Configure: func(transport.Options) (Acceptor, error) {
	return func(c *Conn) (session.Codec, session.Handler) { return &lineCodec{}, c }, nil
}}

// lineCodec is the Codec, Reader and Encoder of lineProtocol. Only the reader uses its fields.
type lineCodec struct {
	lines    *bufio.Scanner // limits a line to 64 KiB
	producer message.ProducerID
	requests int32
}

func (*lineCodec) Name() string { return "LINE" }

func (*lineCodec) Greeting(*session.Stream) ([]byte, error) { return nil, nil }

func (c *lineCodec) Handshake(s *session.Stream) (session.Agreement, error) {
	c.lines = bufio.NewScanner(s)
	if !c.lines.Scan() || c.lines.Text() != "LINE/1" {
		return session.Agreement{}, errors.New("expected LINE/1")
	}
	c.producer = message.ProducerID{Connection: message.ConnectionID(s.Remote()), Session: 1, Value: 1}
	return session.Agreement{Reader: c, Encoder: c}, nil
}

func (c *lineCodec) ReadBatch(b *session.Batch) error {
	if !c.lines.Scan() {
		return cmp.Or(c.lines.Err(), io.EOF)
	}
	verb, rest, _ := strings.Cut(c.lines.Text(), " ")
	name, text, _ := strings.Cut(rest, " ")
	queue, id := message.Destination{Kind: message.Queue, Name: name}, c.producer.Connection
	c.requests++
	header := message.Header{CommandID: c.requests, ResponseRequired: true}
	switch verb {
	case "":
	case "LOGIN":
		b.Add(&message.ConnectionInfo{Header: header, ID: id, ClientID: name})
		b.Add(&message.SessionInfo{ID: message.SessionID{Connection: id, Value: 1}})
		b.Add(&message.ProducerInfo{ID: c.producer})
	case "SUBSCRIBE":
		b.Add(&message.ConsumerInfo{Header: header, Destination: queue, Selector: text, PrefetchSize: 10,
			ID: message.ConsumerID{Connection: id, Session: 1, Value: int64(c.requests)}})
	case "SEND":
		b.Add(&message.Message{Header: header, Destination: queue, Producer: c.producer,
			ID:         message.MessageID{Producer: c.producer, Sequence: int64(c.requests)},
			Persistent: true, Body: message.BytesBody, Content: []byte(text)})
	default:
		b.CloseAfter("unknown request " + verb)
	}
	return nil
}

func (*lineCodec) AppendDelivery(dst []byte, _ message.ConsumerID, from message.Destination,
	m *message.Message, _ int32, _ int64) ([]byte, error) {
	return fmt.Appendf(dst, "MESSAGE %s %s\n", from.Name, m.Content), nil
}

func (*lineCodec) AppendResponse(dst []byte, _ int32) ([]byte, error) {
	return append(dst, "OK\n"...), nil
}

func (*lineCodec) Append(dst []byte, c message.Command) ([]byte, error) {
	if r, ok := c.(*message.Response); ok && r.Exception != nil {
		dst = fmt.Appendf(dst, "ERROR %d\n", r.Exception.Kind)
	}
	return dst, nil
}
