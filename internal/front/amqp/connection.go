package amqp

import (
	"maps"
	"math"
	"slices"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/front"
	"hopwire/internal/front/amqp/codec"
	"hopwire/internal/front/amqp/mapping"
	"hopwire/internal/front/converter"
)

// The limits of one connection.
const (
	maxChannel = 32767 // as in ActiveMQ
	maxLinks   = 65536
	maxName    = 4096 // bytes of a link's name or a container id
)

const (
	// minKeepAlive is the shortest interval between empty frames that a client can request.
	minKeepAlive = 50 * time.Millisecond
	// answerDelay is the longest that a detach, an end or an error waits for the outcomes of earlier
	// transfers, which flow control may block.
	answerDelay = 2 * time.Second
)

// phase is the state of a connection's handshake.
type phase uint8

const (
	awaitsHeader phase = iota
	awaitsMechanism
	awaitsResponse
	awaitsOutcome // the credential check is running
	awaitsSecondHeader
	awaitsOpen
	awaitsLogin
	opened
)

// connection is the converter.Protocol of AMQP.
type connection struct {
	*Settings
	client         *converter.Client
	phase          phase
	user, password string // cleared when the login starts
	containerID    string
	reportsSeen    bool // see isJMSClient
	peerFrameSize  int  // maximum size of a frame to the client
	closing        bool // no further frame is executed
	leaving        bool // the client has sent close
	closed         bool // nothing more is sent

	sessions     map[uint16]*amqpSession // by the client's channel
	channels     numbers
	links        int
	consumers    map[int64]*consumer // by ConsumerID.Value
	transactions map[string]*transaction
	keptBytes    int // see maxKeptBytes
}

func newConnection(conn *front.Conn, s *Settings) *connection {
	c := &connection{Settings: s, peerFrameSize: codec.MinMaxFrameSize,
		sessions: map[uint16]*amqpSession{}, consumers: map[int64]*consumer{},
		transactions: map[string]*transaction{}}
	c.client = converter.New(conn, c)
	return c
}

// Frame implements converter.Protocol.
func (c *connection) Frame(cmd message.Command) {
	if c.closing {
		return
	}
	var err error
	switch f := cmd.(type) {
	case *arrival:
		if s := c.sessions[f.channel]; s == nil {
			err = noSession(f.channel)
		} else {
			s.arrive(f)
		}
	case *frame:
		if !c.fetchesDurable(f) {
			err = c.execute(f)
		}
	}
	c.failOn(err)
}

// fetchesDurable reports whether a frame waits for a durable subscription from another broker. A
// receiving link without a source asks for the subscription that has its name.
func (c *connection) fetchesDurable(f *frame) (waits bool) {
	a, isAttach := f.body.(*codec.Attach)
	if !isAttach || f.err != nil || !a.Receiver || a.Source != nil || c.phase != opened {
		return false
	}
	return c.client.Core.FetchDurable(a.Name, func() {
		if !c.closing {
			c.failOn(c.execute(f))
		}
	})
}

func (c *connection) failOn(err error) {
	if err != nil {
		c.client.Refuse(err)
		c.abort(err)
	}
}

func noSession(channel uint16) error {
	return codec.Errorf(codec.IllegalState, "no session has begun on channel %d", channel)
}

func (c *connection) execute(f *frame) error {
	switch {
	case f.err != nil:
		return f.err
	case f.body == nil && (c.phase == awaitsHeader || c.phase == awaitsSecondHeader):
		return c.header(f.protocol)
	case f.body == nil:
		return codec.Errorf(codec.IllegalState, "a protocol header came out of turn")
	}
	switch p := f.body.(type) {
	case *codec.SASLInit:
		if c.phase == awaitsMechanism {
			return c.saslInit(p)
		}
	case *codec.SASLResponse:
		if c.phase == awaitsResponse {
			return c.saslPlain(p.Response)
		}
	case *codec.Open:
		if c.phase == awaitsOpen {
			return c.open(p)
		}
	case *codec.Close:
		if c.phase == opened {
			for _, s := range inOrder(c.sessions) {
				s.withholdOversized(p.Error, nil)
			}
			c.leave()
			return nil
		}
	case *codec.Begin:
		if c.phase == opened {
			return c.begin(f.channel, p)
		}
	case *codec.Attach, *codec.Flow, *codec.Disposition, *codec.Detach, *codec.End:
		if s := c.sessions[f.channel]; s != nil {
			return s.execute(p)
		}
		return noSession(f.channel)
	}
	return codec.Errorf(codec.IllegalState, "%s came out of turn", f.body.Descriptor())
}

func (c *connection) open(p *codec.Open) error {
	switch {
	case len(p.ContainerID) > maxName || !mapping.IsShort(p.ContainerID):
		return codec.Errorf(codec.InvalidField, "the container-id must be UTF-8 of at most %d bytes",
			maxName)
	case p.MaxFrameSize < codec.MinMaxFrameSize:
		return codec.Errorf(codec.InvalidField, "the max-frame-size %d is below %d", p.MaxFrameSize,
			codec.MinMaxFrameSize)
	}
	c.phase, c.containerID = awaitsLogin, p.ContainerID
	c.reportsSeen = isJMSClient(p.Properties)
	c.peerFrameSize = int(min(p.MaxFrameSize, uint32(max(c.frameSize, defaultFrameSize))))
	c.channels.highest = uint32(min(p.ChannelMax, maxChannel))
	user, password := c.user, c.password
	c.user, c.password = "", ""
	c.client.Open(p.ContainerID, user, password, func(err *message.Throwable) {
		if err != nil {
			c.refuseLogin(err)
			return
		}
		c.phase = opened
		c.sendOpen()
		keepAlive := time.Duration(p.IdleTimeout) * time.Millisecond / 2
		if keepAlive > 0 {
			keepAlive = max(keepAlive, minKeepAlive)
		}
		c.client.Session.Watch(c.idleTimeout, keepAlive)
	})
	return nil
}

// isJMSClient reports whether the properties of an open frame are those of Qpid JMS. Before it
// detaches a link, that client gives an outcome for each message that its application has seen.
func isJMSClient(properties codec.Value) (is bool) {
	if properties.IsNull() {
		return false
	}
	err := properties.EachEntry(func(key, value codec.Value) error {
		if key.IsText() && value.IsText() && string(key.Bytes()) == "product" {
			is = string(value.Bytes()) == "QpidJMS"
		}
		return nil
	})
	return is && err == nil
}

// sendOpen sends the broker's open frame. If the login has not succeeded, the frame carries
// amqp:connection-establishment-failed, which announces that a close follows.
func (c *connection) sendOpen() {
	p := &codec.Open{MaxFrameSize: uint32(c.frameSize), ChannelMax: maxChannel}
	properties := codec.BeginMap(nil)
	if c.phase == opened {
		name := c.client.Options.Broker.Info().Name
		p.ContainerID = name[:min(len(name), codec.MinMaxFrameSize/4)]
		p.IdleTimeout = uint32(c.idleTimeout.Milliseconds() / 2) // as the standard recommends
		p.Offered = []string{"ANONYMOUS-RELAY", delayedDelivery, "sole-connection-for-container",
			sharedSubscriptions}
		for _, property := range [][2]string{{"product", "Hopwire"},
			{"version", c.client.Options.Version}, {"platform", "Go"}, {"queue-prefix", "queue://"},
			{"topic-prefix", "topic://"}} {
			properties.Symbol(property[0])
			properties.String(property[1])
		}
	} else {
		properties.Symbol("amqp:connection-establishment-failed")
		properties.Bool(true)
	}
	p.Properties = properties.End()
	c.send(0, p)
}

const delayedDelivery = "DELAYED_DELIVERY"

// send queues a frame other than a transfer.
func (c *connection) send(channel uint16, p codec.Performative) {
	const typicalFrame = 48
	b := codec.AppendFrame(make([]byte, 0, typicalFrame), channel, p, 0)
	switch {
	case c.closed:
	case len(b) > c.peerFrameSize:
		c.closeWith(codec.Errorf(codec.FrameSizeTooSmall, "%s needs a frame of %d bytes, but the"+
			" client's max-frame-size is %d", p.Descriptor(), len(b), c.peerFrameSize))
	default:
		c.client.Session.Send(&encoded{bytes: b})
	}
}

// leave answers the client's close once all earlier frames have taken effect. The answer therefore
// confirms that persistent messages sent pre-settled are stored.
func (c *connection) leave() {
	c.closing, c.leaving = true, true
	c.client.Session.Cut() // the client may have stopped reading
	for _, s := range inOrder(c.sessions) {
		s.release()
	}
	c.client.WhenAnswered(func() {
		c.client.Logout(func(*message.Throwable) {
			c.flushAccepted()
			c.send(0, &codec.Close{})
			c.closed = true
			c.client.Execute(&message.ShutdownInfo{}, nil)
		})
	})
}

// abort closes the connection because of an error. The outcomes of earlier transfers go first, so
// that the client knows which messages it has to send again.
func (c *connection) abort(err error) {
	c.closing = true
	c.client.Session.Cut()
	c.client.WhenAnswered(func() { c.closeWith(err) })
	if !c.closed {
		c.client.Loop().After(answerDelay, func() { c.closeWith(err) })
	}
}

// closeWith reports an error in the way that the phase allows, and closes the connection.
func (c *connection) closeWith(err error) {
	if c.closed {
		return
	}
	c.closing = true
	switch c.phase {
	case awaitsMechanism, awaitsResponse, awaitsOutcome:
		c.send(0, &codec.SASLOutcome{Code: codec.SASLAuth})
	case awaitsOpen, awaitsLogin:
		c.sendOpen()
		fallthrough
	case opened:
		c.flushAccepted()
		c.send(0, &codec.Close{Error: amqpError(err)})
	}
	c.closed = true
	c.client.Session.Close(err.Error())
}

func (c *connection) flushAccepted() {
	for _, s := range c.sessions {
		s.flushAccepted()
	}
}

// Fail implements converter.Protocol.
func (c *connection) Fail(err *message.Throwable) {
	if err.Kind == message.Internal || err.Kind == message.Unavailable {
		c.closeWith(&codec.Error{Condition: codec.ConnectionForced, Description: err.Error()})
	} else {
		c.closeWith(err)
	}
}

// Down implements converter.Protocol. If the client sent close, the shutdown counts as clean even
// if the client did not wait for the answer, so its sends that are blocked by flow control are
// still delivered.
func (c *connection) Down(error) {
	c.closed = true
	if c.leaving {
		c.client.Execute(&message.ShutdownInfo{}, nil)
	}
}

// inOrder returns the values of a map in the order of its keys.
func inOrder[K uint16 | uint32 | int64 | string, V any](m map[K]V) []V {
	values := make([]V, 0, len(m))
	for _, key := range slices.Sorted(maps.Keys(m)) {
		values = append(values, m[key])
	}
	return values
}

// numbers allocates the broker's channel numbers, or its link handles in a session. The broker
// cannot mirror the client's numbers, because the client may reuse one before the broker has
// answered its end or detach.
type numbers struct {
	highest uint32 // the client's channel-max or handle-max
	next    int64
	free    []uint32
}

func (n *numbers) take() (number uint32, ok bool) {
	if last := len(n.free) - 1; last >= 0 {
		number, n.free = n.free[last], n.free[:last]
		return number, true
	}
	if n.next > int64(min(n.highest, math.MaxInt32)) {
		return 0, false
	}
	n.next++
	return uint32(n.next - 1), true
}

func (n *numbers) put(number uint32) { n.free = append(n.free, number) }

// outstanding counts the commands of a link, session or transaction that wait for their results.
type outstanding struct {
	count int
	then  func()
}

func (o *outstanding) done() {
	if o.count--; o.count == 0 {
		o.runThen()
	}
}

func (o *outstanding) runThen() {
	if f := o.then; f != nil {
		o.then = nil
		f()
	}
}

// whenDone calls f as soon as nothing is outstanding.
func (o *outstanding) whenDone(f func()) {
	o.then = f
	if o.count == 0 {
		o.runThen()
	}
}

// whenDoneOrTimeout calls f as soon as nothing is outstanding, or after answerDelay at the latest.
func (c *connection) whenDoneOrTimeout(o *outstanding, f func()) {
	o.whenDone(f)
	if o.then != nil {
		c.client.Loop().After(answerDelay, o.runThen)
	}
}
