package amqp_test

import (
	"bufio"
	"encoding/binary"
	"io"
	"math"
	"net"
	"strings"
	"testing"
	"time"

	"hopwire/internal/front/amqp/codec"
	"hopwire/internal/server"
	"hopwire/test/kit/inproc"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// start runs a broker with an AMQP and an OpenWire connector until the test ends.
func start(t *testing.T, options, elements string) *server.Broker {
	t.Helper()
	return startWith(t, "amqp://127.0.0.1:0"+options, elements, nil)
}

func startWith(t *testing.T, uri, elements string, defines map[string]string) *server.Broker {
	t.Helper()
	t.Parallel()
	return inproc.Start(t, `<broker xmlns="http://activemq.apache.org/schema/core"
		dataDirectory="`+t.TempDir()+`" schedulerSupport="true">`+elements+`<transportConnectors>
		<transportConnector name="amqp" uri="`+uri+`"/>
		<transportConnector name="openwire" uri="tcp://127.0.0.1:0"/>
		</transportConnectors></broker>`, server.Options{Defines: defines})
}

// address returns the address of the connector with a scheme, without the scheme.
func address(b *server.Broker, scheme string) string {
	for _, c := range b.Connectors() {
		if rest, ok := strings.CutPrefix(c.Address, scheme+"://"); ok {
			return rest
		}
	}
	return ""
}

// peer is a client that writes and reads single frames, and has one session.
type peer struct {
	t       *testing.T
	conn    net.Conn
	in      *bufio.Reader
	payload []byte // of the last frame that was read

	window           uint32 // the incoming window that its flow frames announce
	framesIn         uint32
	sent             uint32            // deliveries
	received         map[uint32]uint32 // the delivery count, by handle
	nextHandle       uint32
	brokerHandles    map[uint32]uint32 // the peer's own handle for each of the broker's
	expectedDelivery uint32
}

func dial(t *testing.T, b *server.Broker) *peer {
	t.Helper()
	conn, err := net.Dial("tcp", address(b, "amqp"))
	must.OK(t, err)
	return newPeer(t, conn)
}

func newPeer(t *testing.T, conn net.Conn) *peer {
	t.Helper()
	t.Cleanup(func() { conn.Close() })
	must.OK(t, conn.SetDeadline(time.Now().Add(wait.Timeout)))
	return &peer{t: t, conn: conn, in: bufio.NewReader(conn), window: math.MaxInt32,
		received: map[uint32]uint32{}, brokerHandles: map[uint32]uint32{}}
}

// sasl runs the SASL layer with PLAIN, and returns its outcome.
func (p *peer) sasl(user, password string) codec.SASLCode {
	p.t.Helper()
	p.exchangeHeader(codec.SASLHeader)
	expect[*codec.SASLMechanisms](p)
	p.send(&codec.SASLInit{Mechanism: "PLAIN", Response: []byte("\x00" + user + "\x00" + password)})
	return expect[*codec.SASLOutcome](p).Code
}

// open logs in and begins the session.
func (p *peer) open(user string, open codec.Open) *peer {
	p.t.Helper()
	if code := p.sasl(user, "secret"); code != codec.SASLOK {
		p.t.Fatalf("SASL outcome %d", code)
	}
	p.exchangeHeader(codec.AMQPHeader)
	p.send(&open, &codec.Begin{IncomingWindow: p.window, HandleMax: math.MaxUint32})
	expect[*codec.Open](p)
	expect[*codec.Begin](p)
	return p
}

func container(id string) codec.Open {
	return codec.Open{ContainerID: id, MaxFrameSize: math.MaxUint32, ChannelMax: math.MaxUint16}
}

func connect(t *testing.T, b *server.Broker) *peer {
	t.Helper()
	return dial(t, b).open("user", container(""))
}

func (p *peer) write(b []byte) {
	p.t.Helper()
	_, err := p.conn.Write(b)
	must.OK(p.t, err)
}

func (p *peer) exchangeHeader(header string) {
	p.t.Helper()
	p.write([]byte(header))
	p.expectHeader(header)
}

func (p *peer) expectHeader(want string) {
	p.t.Helper()
	got := make([]byte, len(want))
	if _, err := io.ReadFull(p.in, got); err != nil || string(got) != want {
		p.t.Fatalf("got the header %q, %v; want %q", got, err, want)
	}
}

// send writes frames without a payload, in one piece.
func (p *peer) send(frames ...codec.Performative) {
	p.t.Helper()
	var b []byte
	for _, f := range frames {
		b = codec.AppendFrame(b, 0, f, 0)
	}
	p.write(b)
}

func (p *peer) sendWith(t *codec.Transfer, payload []byte) {
	p.t.Helper()
	p.write(append(codec.AppendFrame(nil, 0, t, len(payload)), payload...))
}

// read returns the next frame, or nil for an empty one. It checks that delivery ids have no gaps.
func (p *peer) read() codec.Performative {
	p.t.Helper()
	head, err := p.in.Peek(codec.FrameHeaderBytes)
	must.OK(p.t, err)
	buf := make([]byte, binary.BigEndian.Uint32(head))
	_, err = io.ReadFull(p.in, buf)
	must.OK(p.t, err)
	f, _, err := codec.SplitFrame(buf, len(buf))
	must.OK(p.t, err)
	if len(f.Body) == 0 {
		return nil
	}
	body, payload, err := f.Parse()
	must.OK(p.t, err)
	p.payload = payload
	if t, ok := body.(*codec.Transfer); ok {
		p.framesIn++
		if t.DeliveryID.N != p.expectedDelivery {
			p.t.Fatalf("got delivery %d, want %d", t.DeliveryID.N, p.expectedDelivery)
		}
		if !t.More {
			p.expectedDelivery++
			p.received[p.brokerHandles[t.Handle]]++
		}
	}
	return body
}

// expect reads a frame that must have the type P.
func expect[P codec.Performative](p *peer) P {
	p.t.Helper()
	got := p.read()
	frame, ok := got.(P)
	if !ok {
		p.t.Fatalf("got %T %+[1]v, want %T", got, frame)
	}
	return frame
}

// skipTo reads frames until one has the type P.
func skipTo[P codec.Performative](p *peer) P {
	p.t.Helper()
	for {
		if frame, ok := p.read().(P); ok {
			return frame
		}
	}
}

func (p *peer) expectEOF() {
	p.t.Helper()
	if rest, err := io.ReadAll(p.in); err != nil || len(rest) > 0 {
		p.t.Fatalf("got %q, %v; want the end", rest, err)
	}
}

func (p *peer) wantError(got *codec.Error, condition codec.Condition, part string) {
	p.t.Helper()
	if got == nil || got.Condition != condition || !strings.Contains(got.Description, part) {
		p.t.Fatalf("got the error %#v, want %s with %q", got, condition, part)
	}
}

// attach attaches a link, and returns its handle and the broker's answer.
func (p *peer) attach(a codec.Attach) (uint32, *codec.Attach) {
	p.t.Helper()
	a.Handle = p.nextHandle
	p.nextHandle++
	p.send(&a)
	answer := expect[*codec.Attach](p)
	p.brokerHandles[answer.Handle] = a.Handle
	return a.Handle, answer
}

func target(address string) codec.Attach {
	return codec.Attach{Name: "to " + address, SenderMode: codec.Mixed,
		Target: &codec.Terminus{Kind: codec.Target, Address: address}}
}

func source(address string) codec.Attach {
	return codec.Attach{Name: "from " + address, Receiver: true,
		Source: &codec.Terminus{Kind: codec.Source, Address: address}}
}

// sender attaches a link, and waits for its credit.
func (p *peer) sender(a codec.Attach) uint32 {
	p.t.Helper()
	handle, _ := p.attach(a)
	expect[*codec.Flow](p)
	return handle
}

func (p *peer) receiver(a codec.Attach, credit uint32) uint32 {
	p.t.Helper()
	handle, answer := p.attach(a)
	if answer.Source == nil {
		p.t.Fatalf("the link was refused: %v", expect[*codec.Detach](p).Error)
	}
	p.send(p.flow(handle, credit))
	return handle
}

func (p *peer) flow(handle, credit uint32) *codec.Flow {
	return &codec.Flow{NextIncomingID: codec.Some(p.framesIn), IncomingWindow: p.window,
		Handle: codec.Some(handle), DeliveryCount: codec.Some(p.received[handle]),
		Credit: codec.Some(credit)}
}

// sync waits until the broker has executed all frames. No other frame may come first.
func (p *peer) sync() {
	p.t.Helper()
	p.send(&codec.Flow{NextIncomingID: codec.Some(p.framesIn), IncomingWindow: p.window, Echo: true})
	expect[*codec.Flow](p)
}

// text returns a durable message with a string.
func text(body string) []byte {
	header := codec.Header{Durable: true, Priority: codec.DefaultPriority}
	return codec.AppendString(codec.AppendDescriptor(header.Append(nil), codec.ValueSection), body)
}

// transfer begins a delivery, without waiting. A large payload takes several frames.
func (p *peer) transfer(t codec.Transfer, payload []byte) {
	p.t.Helper()
	t.DeliveryID, t.Tag = codec.Some(p.sent), []byte("tag")
	p.sent++
	const perFrame = 125 << 10
	for ; len(payload) > perFrame; payload = payload[perFrame:] {
		part := t
		part.More = true
		p.sendWith(&part, payload[:perFrame])
	}
	p.sendWith(&t, payload)
}

// deliver sends a message and returns its outcome. tx may be "".
func (p *peer) deliver(handle uint32, tx string, payload []byte) codec.State {
	p.t.Helper()
	p.transfer(codec.Transfer{Handle: handle, State: codec.State{Transaction: tx}}, payload)
	return skipTo[*codec.Disposition](p).State
}

// publish sends texts on a new connection, and waits until they are accepted.
func publish(t *testing.T, b *server.Broker, address string, bodies ...string) {
	t.Helper()
	p := connect(t, b)
	handle := p.sender(target(address))
	for _, body := range bodies {
		p.transfer(codec.Transfer{Handle: handle}, text(body))
	}
	for accepted := 0; accepted < len(bodies); {
		d := skipTo[*codec.Disposition](p)
		accepted += int(d.Last-d.First) + 1
		if d.State.Outcome != codec.Accepted {
			t.Fatalf("outcome %s: %v", d.State.Outcome, d.State.Error)
		}
	}
}

// got is a message that the peer has received.
type got struct {
	id      uint32
	payload []byte
	body    string
	header  codec.Header
}

// receive reads the rest of a delivery, of which first has been read.
func (p *peer) receive(first *codec.Transfer) got {
	p.t.Helper()
	m := got{id: first.DeliveryID.N, payload: p.payload}
	for t := first; t.More; {
		t = expect[*codec.Transfer](p)
		m.payload = append(m.payload, p.payload...)
	}
	s, err := codec.SplitMessage(m.payload)
	must.OK(p.t, err)
	m.header, err = codec.ParseHeader(s.Header)
	must.OK(p.t, err)
	if s.Body.IsText() || s.Body.Type() == codec.Binary {
		m.body = string(s.Body.Bytes())
	}
	return m
}

// message reads a delivery that must have this body and delivery count.
func (p *peer) message(body string, deliveryCount uint32) got {
	p.t.Helper()
	m := p.receive(expect[*codec.Transfer](p))
	if m.body != body || m.header.DeliveryCount != deliveryCount {
		p.t.Fatalf("got %.80q with delivery-count %d, want %.80q with %d", m.body,
			m.header.DeliveryCount, body, deliveryCount)
	}
	return m
}

var accepted = codec.State{Outcome: codec.Accepted}

func settle(id uint32, state codec.State) *codec.Disposition {
	return &codec.Disposition{Receiver: true, First: id, Last: id, Settled: true, State: state}
}

// drain returns all messages that a link can get now.
func (p *peer) drain(handle uint32) (messages []got) {
	p.t.Helper()
	const credit = 100_000
	f, end := p.flow(handle, credit), p.received[handle]+credit
	f.Drain = true
	for p.send(f); ; {
		switch f := p.read().(type) {
		case *codec.Transfer:
			messages = append(messages, p.receive(f))
		case *codec.Flow:
			if f.Credit.N != 0 || f.DeliveryCount.N != end || !f.Drain {
				p.t.Fatalf("the drain ends with %+v, want delivery-count %d", f, end)
			}
			p.received[handle] = end
			return messages
		default:
			p.t.Fatalf("got %T %+[1]v during a drain", f)
		}
	}
}

func (p *peer) wantBodies(messages []got, want string) {
	p.t.Helper()
	var bodies []string
	for _, m := range messages {
		bodies = append(bodies, m.body)
	}
	if got := strings.Join(bodies, " "); got != want {
		p.t.Fatalf("got the messages %.200q, want %.200q", got, want)
	}
}

// holds checks the messages that a queue has for a new consumer, and consumes them.
func holds(t *testing.T, b *server.Broker, address, want string) []got {
	t.Helper()
	p := connect(t, b)
	messages := p.drain(p.receiver(source(address), 0))
	p.wantBodies(messages, want)
	p.send(&codec.Disposition{Receiver: true, Last: math.MaxInt32, Settled: true, State: accepted},
		&codec.Close{})
	expect[*codec.Close](p)
	return messages
}
