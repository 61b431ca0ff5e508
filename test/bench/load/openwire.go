package load

import (
	"encoding/binary"
	"fmt"
	"time"

	"hopwire/openwire"
	"hopwire/openwire/primitive"
)

// format is what both sides use: loose without a cache is the cheapest for any broker.
var format = openwire.Format{Version: openwire.MaxVersion}

// openWire is a client of ActiveMQ's protocol.
type openWire struct {
	*conn
	o        Options
	id       string // of the connection
	dests    []*openwire.Destination
	keys     [][]byte // the properties for each of Options.Keys
	commands int32
	encoder  *openwire.Encoder
	decoder  *openwire.Decoder
	message  openwire.Message    // that a producer sends, again and again
	ack      openwire.MessageAck // that a consumer sends
	received openwire.Message
}

func newOpenWire(socket *conn, o Options) *openWire {
	c := &openWire{conn: socket, o: o, id: "ID:" + socket.name,
		encoder: openwire.NewEncoder(format), decoder: openwire.NewDecoder(format)}
	for i := range o.Queues {
		d := &openwire.Destination{Type: openwire.TypeQueue,
			PhysicalName: numbered(o.name(), i, o.Queues)}
		if o.topic() {
			d.Type = openwire.TypeTopic
		}
		c.dests = append(c.dests, d)
	}
	producer := &openwire.ProducerId{ConnectionID: c.id, SessionID: 1, Value: 1}
	c.message = openwire.Message{Type: openwire.TypeBytesMessage, ProducerID: producer,
		MessageID: &openwire.MessageId{ProducerID: producer}, Persistent: o.Persistent, Priority: 4,
		Timestamp: time.Now().UnixMilli()}
	c.ack = openwire.MessageAck{ConsumerID: c.consumerID(0), AckType: openwire.AckStandard,
		MessageCount: 1}
	return c
}

func (c *openWire) consumerID(subscription int) *openwire.ConsumerId {
	return &openwire.ConsumerId{ConnectionID: c.id, SessionID: 1, Value: int64(subscription)}
}

// command is the head of the next command.
func (c *openWire) command() openwire.BaseCommand {
	c.commands++
	return openwire.BaseCommand{CommandID: c.commands}
}

// question is the head of the next command, which is to be confirmed.
func (c *openWire) question() openwire.BaseCommand {
	head := c.command()
	head.ResponseRequired = true
	return head
}

func (c *openWire) write(command openwire.DataStructure) (err error) {
	c.out, err = c.encoder.Append(c.out, command)
	return err
}

func (c *openWire) ask(command openwire.DataStructure) error {
	if err := c.write(command); err != nil {
		return err
	}
	return c.confirmation()
}

// await returns the next frame of a type, without its length; others are dropped.
func (c *openWire) await(kind byte) ([]byte, error) {
	for {
		size, err := c.next(4)
		if err != nil {
			return nil, err
		}
		f, err := c.next(int(binary.BigEndian.Uint32(size)))
		if err != nil {
			return nil, err
		}
		switch f[0] {
		case kind:
			return f, nil
		case openwire.TypeExceptionResponse, openwire.TypeConnectionError:
			return nil, fmt.Errorf("the broker answered with an exception: %.200q", f)
		}
	}
}

func (c *openWire) greet() error {
	hello, err := openwire.NewHello(openwire.MaxVersion, openwire.HelloOptions{
		TCPNoDelayEnabled: true, MaxFrameSize: maxFrame})
	if err != nil {
		return err
	}
	if c.out, err = hello.AppendFrame(c.out); err != nil {
		return err
	}
	if _, err := c.await(openwire.TypeWireFormatInfo); err != nil {
		return err
	}
	err = c.ask(&openwire.ConnectionInfo{BaseCommand: c.question(),
		ConnectionID: &openwire.ConnectionId{Value: c.id}, ClientID: c.id, ClientMaster: true})
	if err != nil {
		return err
	}
	return c.write(&openwire.SessionInfo{BaseCommand: c.command(),
		SessionID: &openwire.SessionId{ConnectionID: c.id, Value: 1}})
}

func (c *openWire) announce() error {
	for k := range c.o.Keys {
		raw, err := primitive.AppendMap(nil, primitive.Map{{Key: "k", Value: int32(k)}})
		if err != nil {
			return err
		}
		c.keys = append(c.keys, raw)
	}
	info := &openwire.ProducerInfo{BaseCommand: c.question(), ProducerID: c.message.ProducerID,
		DispatchAsync: true}
	if len(c.dests) == 1 {
		info.Destination = c.dests[0]
	}
	return c.ask(info)
}

func (c *openWire) subscribe() error {
	n := max(c.o.Queues, c.o.Selectors)
	for i := range n {
		info := &openwire.ConsumerInfo{BaseCommand: c.command(), ConsumerID: c.consumerID(i),
			Destination: c.dests[i%len(c.dests)], PrefetchSize: prefetch, DispatchAsync: true}
		info.ResponseRequired = i == n-1
		if c.o.Selectors > 0 {
			info.Selector = fmt.Sprint("k = ", i)
		}
		if err := c.write(info); err != nil {
			return err
		}
	}
	return nil
}

func (c *openWire) send(body []byte) error    { return c.publish(c.command(), body) }
func (c *openWire) request(body []byte) error { return c.publish(c.question(), body) }

func (c *openWire) publish(head openwire.BaseCommand, body []byte) error {
	m := &c.message
	m.MessageID.ProducerSequenceID++
	n := int(m.MessageID.ProducerSequenceID)
	m.BaseCommand, m.Content, m.Destination = head, body, c.dests[n%len(c.dests)]
	if len(c.keys) > 0 {
		m.MarshalledProperties = c.keys[n%len(c.keys)]
	}
	return c.write(m)
}

func (c *openWire) confirmation() error {
	_, err := c.await(openwire.TypeResponse)
	return err
}

func (c *openWire) receive() ([]byte, error) {
	f, err := c.await(openwire.TypeMessageDispatch)
	if err != nil {
		return nil, err
	}
	if c.ack.ConsumerID.Value, err = c.dispatched(f); err != nil {
		return nil, err
	}
	m := &c.received
	c.ack.BaseCommand, c.ack.Destination = c.command(), m.Destination
	c.ack.FirstMessageID, c.ack.LastMessageID = m.MessageID, m.MessageID
	return m.Content, c.write(&c.ack)
}

// dispatched decodes the message of a MessageDispatch into c.received. What stands before the
// message has the same length in each, and is not decoded.
func (c *openWire) dispatched(f []byte) (subscription int64, err error) {
	// Bytes of: type, id and flag; presence and type; presence and length; numbers.
	const command, object, text, long, redeliveries = 6, 2, 3, 8, 4
	value := command + object + text + len(c.id) + long
	present := value + long + object + text + len(c.dests[0].PhysicalName)
	if len(f) <= present+redeliveries || f[present] == 0 {
		return 0, fmt.Errorf("a dispatch of %d bytes has no message", len(f))
	}
	err = c.decoder.DecodeMessage(f[present+1:len(f)-redeliveries], &c.received)
	return int64(binary.BigEndian.Uint64(f[value:])), err
}
