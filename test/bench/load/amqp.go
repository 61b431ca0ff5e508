package load

import (
	"encoding/binary"
	"fmt"
	"math"

	"hopwire/internal/front/amqp/codec"
)

// amqp is a client of AMQP 1.0 with one session and one link. It sends settled unless it wants a
// confirmation, and accepts each message with a frame of its own.
type amqp struct {
	*conn
	address   string
	header    []byte // the header section of each message
	frameSize int    // the broker's limit
	parts     []byte // of a delivery that has many frames

	framesIn, framesOut uint32
	count               uint32 // the link's delivery-count
	limit               uint32 // the count at which its credit is used up
	confirmed           uint32 // sends that confirmation has not reported yet
}

func newAMQP(c *conn, o Options) *amqp {
	header := codec.Header{Durable: o.Persistent, Priority: codec.DefaultPriority}
	return &amqp{conn: c, address: o.Dest, header: header.Append(nil)}
}

func (c *amqp) write(p codec.Performative) { c.out = codec.AppendFrame(c.out, 0, p, 0) }

// read returns the next frame, which is nil if it is empty, and notes credit and confirmations.
func (c *amqp) read() (codec.Performative, []byte, error) {
	head, err := c.in.Peek(codec.FrameHeaderBytes)
	if err != nil {
		return nil, nil, err
	}
	buf, err := c.next(int(binary.BigEndian.Uint32(head)))
	if err != nil {
		return nil, nil, err
	}
	f, _, err := codec.SplitFrame(buf, len(buf))
	if err != nil || len(f.Body) == 0 {
		return nil, nil, err
	}
	body, payload, err := f.Parse()
	switch p := body.(type) {
	case *codec.Flow:
		if p.Credit.Set {
			c.limit = p.DeliveryCount.N + p.Credit.N
		}
	case *codec.Disposition:
		c.confirmed += p.Last - p.First + 1
		if p.State.Outcome != codec.Accepted {
			err = fmt.Errorf("the broker refused a message: %+v", p.State)
		}
	case *codec.Detach, *codec.End, *codec.Close:
		err = fmt.Errorf("the broker sent %s: %.300q", p.Descriptor(), f.Body)
	}
	return body, payload, err
}

func awaitFrame[P codec.Performative](c *amqp) (frame P, payload []byte, err error) {
	for ok := false; !ok && err == nil; {
		var body codec.Performative
		body, payload, err = c.read()
		frame, ok = body.(P)
	}
	return frame, payload, err
}

func (c *amqp) exchangeHeader(header string) error {
	c.out = append(c.out, header...)
	_, err := c.next(len(header))
	return err
}

func (c *amqp) greet() error {
	if err := c.exchangeHeader(codec.SASLHeader); err != nil {
		return err
	}
	c.write(&codec.SASLInit{Mechanism: "ANONYMOUS"})
	if _, _, err := awaitFrame[*codec.SASLOutcome](c); err != nil {
		return err
	}
	if err := c.exchangeHeader(codec.AMQPHeader); err != nil {
		return err
	}
	c.write(&codec.Open{ContainerID: c.name, MaxFrameSize: 1 << 20})
	c.write(&codec.Begin{IncomingWindow: math.MaxInt32, OutgoingWindow: math.MaxInt32})
	open, _, err := awaitFrame[*codec.Open](c)
	if err == nil {
		c.frameSize = int(open.MaxFrameSize)
	}
	return err
}

func (c *amqp) announce() error {
	c.write(&codec.Attach{Name: c.name, SenderMode: codec.Mixed,
		Source: &codec.Terminus{Kind: codec.Source},
		Target: &codec.Terminus{Kind: codec.Target, Address: c.address}})
	_, _, err := awaitFrame[*codec.Attach](c)
	return err
}

func (c *amqp) subscribe() error {
	c.write(&codec.Attach{Name: c.name, Receiver: true, Target: &codec.Terminus{Kind: codec.Target},
		Source: &codec.Terminus{Kind: codec.Source, Address: c.address}})
	_, _, err := awaitFrame[*codec.Attach](c)
	c.grant()
	c.confirmed++
	return err
}

func (c *amqp) grant() {
	c.limit = c.count + prefetch
	c.write(&codec.Flow{NextIncomingID: codec.Some(c.framesIn), IncomingWindow: math.MaxInt32,
		NextOutgoingID: c.framesOut, OutgoingWindow: math.MaxInt32, Handle: codec.Some(0),
		DeliveryCount: codec.Some(c.count), Credit: codec.Some(prefetch)})
}

func (c *amqp) send(body []byte) error    { return c.transfer(body, true) }
func (c *amqp) request(body []byte) error { return c.transfer(body, false) }

func (c *amqp) transfer(body []byte, settled bool) error {
	for c.count == c.limit {
		if _, _, err := c.read(); err != nil {
			return err
		}
	}
	t := &codec.Transfer{DeliveryID: codec.Some(c.count), Settled: settled,
		Tag: binary.BigEndian.AppendUint32(nil, c.count)}
	c.count++
	c.parts = codec.AppendDescriptor(append(c.parts[:0], c.header...), codec.DataSection)
	c.parts = codec.AppendBinary(c.parts, body)
	for rest := c.parts; len(rest) > 0; c.framesOut++ {
		n := min(len(rest), c.frameSize-codec.MaxTransferBytes)
		t.More = n < len(rest)
		c.out, rest = append(codec.AppendFrame(c.out, 0, t, n), rest[:n]...), rest[n:]
	}
	return nil
}

func (c *amqp) confirmation() error {
	for c.confirmed == 0 {
		if _, _, err := c.read(); err != nil {
			return err
		}
	}
	c.confirmed--
	return nil
}

func (c *amqp) receive() ([]byte, error) {
	t, payload, err := awaitFrame[*codec.Transfer](c)
	if err != nil {
		return nil, err
	}
	id := t.DeliveryID.N
	for c.parts = c.parts[:0]; t.More; c.framesIn++ {
		c.parts = append(c.parts, payload...)
		if t, payload, err = awaitFrame[*codec.Transfer](c); err != nil {
			return nil, err
		}
	}
	c.framesIn++
	if len(c.parts) > 0 {
		c.parts = append(c.parts, payload...)
		payload = c.parts
	}
	c.write(&codec.Disposition{Receiver: true, First: id, Last: id, Settled: true,
		State: codec.State{Outcome: codec.Accepted}})
	if c.count++; c.limit-c.count <= prefetch/2 {
		c.grant()
	}
	s, err := codec.SplitMessage(payload)
	if err != nil || s.Body.Type() != codec.Binary {
		return nil, fmt.Errorf("a message without a binary body: %.80q", payload)
	}
	return s.Body.Bytes(), nil
}
