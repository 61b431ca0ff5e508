package mqtt

import (
	"cmp"
	"hash/fnv"
	"math"
	"slices"
	"time"

	"hopwire/internal/broker/network/sessions"
	"hopwire/internal/domain/message"
	"hopwire/internal/front"
	"hopwire/internal/front/converter"
)

// connection is the converter.Protocol of MQTT.
type connection struct {
	*Settings
	client   *converter.Client
	peer     *peer
	clientID string
	origin   int64            // marks the client's messages; see originOf
	state    *sessions.Device // nil before the CONNACK
	closing  bool             // no more packets are executed; state must not be used
	leaving  bool             // DISCONNECT has arrived
	claiming *claiming        // set while the other brokers are asked for the session
	// leftSession means that the client has asked to resume a session, which this connection yields.
	leftSession bool

	subscriptions map[string]*subscription // subscriptions that have a consumer, by filter
	consumers     map[int64]*subscription  // the same subscriptions, by ConsumerID.Value
	in            inbound
	out           outbound
	held          *held // nil unless a SUBSCRIBE waits for retained messages
}

// claiming is a CONNECT that waits for the other brokers, and the frames that have followed it.
type claiming struct {
	connect *connectPacket
	frames  []message.Command
	down    func() // set if the socket has closed
}

func newConnection(conn *front.Conn, s *Settings) *connection {
	c := &connection{Settings: s}
	c.client = converter.New(conn, c)
	return c
}

// Frame implements converter.Protocol. Frame never runs within a call of the broker to the client,
// so Client.Execute executes each command before it returns, although the response may come later.
func (c *connection) Frame(frame message.Command) {
	if c.closing {
		return
	}
	if c.claiming != nil {
		c.claiming.frames = append(c.claiming.frames, frame)
		c.client.Session.Hold(true)
		return
	}
	switch f := frame.(type) {
	case *refusal:
		c.executeHeld()
		if c.peer == nil && f.version != 0 {
			c.peer = &peer{version: f.version, packetLimit: maxPacket}
		}
		c.client.Refuse(f.withReason())
		c.abort(f)
	case *connectPacket:
		c.connect(f)
	default:
		if c.state != nil { // nil if a stopping broker has not answered the login
			c.state.Heard()
			c.executeOrHold(frame)
		}
	}
}

func (c *connection) execute(frame message.Command) {
	switch f := frame.(type) {
	case *message.Message:
		c.number(f)
		c.client.Execute(f, nil)
	case *publishPacket:
		// The client repeats QoS 2 in its session, which could not recognise the duplicate.
		if f.qos < 2 || !c.leftSession {
			c.publish(f)
		}
	case *ackPacket:
		switch f.kind {
		case pingReq:
			c.send(&reply{kind: pingResp})
		case pubRel:
			c.release(f.id)
		default:
			c.acknowledged(f)
		}
	case *subscribePacket:
		if !c.client.Core.YieldsClientID() {
			c.changeSubscriptions(f)
		}
	case *disconnectPacket:
		c.disconnect(f)
	}
}

func (c *connection) send(r *reply) {
	r.peer = c.peer
	c.client.Session.Send(r)
}

var connectCodes = map[message.ErrorKind]code{message.Denied: notAuthorized,
	message.InvalidClientID: invalidClientID, message.Limit: quotaExceeded,
	message.Unavailable: unavailable}

func (c *connection) connect(p *connectPacket) {
	c.peer, c.clientID = p.peer, cmp.Or(p.clientID, string(c.client.ID))
	// By default, a bridge of Mosquitto has a will below $SYS. That is dropped in every version.
	if p.willRefused != nil && p.willRefused != errDollarTopic && p.peer.version == v5 {
		c.client.Refuse(p.willRefused)
		c.abort(p.willRefused)
		return
	}
	c.client.Login(c.clientID, p.user, p.password, func(err *message.Throwable) {
		if err == nil {
			c.client.Defer(func() { c.claimSession(p) })
			return
		}
		r := refusalOf(err, connectCodes)
		if r.code == notAuthorized && p.user != "" && p.peer.version == v5 { // ActiveMQ sends 5
			r.code = badCredentials
		}
		c.abort(r)
	})
}

func (c *connection) claimSession(p *connectPacket) {
	if c.client.Core.WasAbandoned() {
		p.session.Will = nil // the client has never been online through this connection
	}
	if c.client.Core.YieldsClientID() { // the client's session is left to its newer connection
		c.leftSession = !p.session.CleanStart
		p.session.Expiry = 0
	}
	if !c.closing && c.client.Core.ClaimMQTTSession(p.session, c.endClaim) {
		c.claiming = &claiming{connect: p}
	} else {
		c.openSession(p)
	}
}

// endClaim opens the session, and executes the frames that have waited for it.
func (c *connection) endClaim() {
	waited := c.claiming
	if waited == nil {
		return
	}
	c.claiming = nil
	c.client.Session.Hold(false)
	c.client.Defer(func() { c.openSession(waited.connect) })
	for _, f := range waited.frames {
		c.client.Receive(f)
	}
	if waited.down != nil {
		waited.down()
	}
}

// Linger implements converter.Lingerer. The other brokers give up the session and drop the will
// although the client has gone, so the connect is completed first. If the client has published, it
// is completed at once, because its next connection would discard those messages.
func (c *connection) Linger(down func()) bool {
	waits := c.claiming != nil && !c.closing &&
		!slices.ContainsFunc(c.claiming.frames, func(f message.Command) bool {
			_, atQoS0 := f.(*message.Message)
			_, above := f.(*publishPacket)
			return atQoS0 || above
		})
	if waits {
		c.claiming.down = down
	}
	return waits
}

func (c *connection) openSession(p *connectPacket) {
	if c.closing {
		return
	}
	if c.peer.version == v5 || c.peer.isBridge {
		c.origin = originOf(c.clientID)
	}
	if p.willRefused != nil {
		c.client.Warn(refuse(p.willRefused.code, "the will is dropped: %s", p.willRefused.text))
	}
	if will := p.session.Will; will != nil {
		c.number(will.Message)
	}
	p.session.Detached = func() { c.closing = true }
	p.session.Added = func(sub *sessions.Subscription) {
		if !c.closing {
			c.restore(sub)
		}
	}
	p.session.Removed = func(filter string) {
		if s := c.subscriptions[filter]; s != nil {
			c.close(s)
		}
	}
	p.session.Probe = func(id uint16) {
		if !c.closing {
			c.send(&reply{kind: pubRel, id: id})
		}
	}
	state, present, err := c.client.Core.OpenMQTTSession(p.session)
	if err != nil {
		c.client.Refuse(err)
		c.abort(refusalOf(err, connectCodes))
		return
	}
	c.state = state
	if state.MayLackHistory {
		c.out.repeatsBefore = c.client.Loop().Wall()
	}
	keepAlive := cmp.Or(p.keepAlive, c.keepAlive)
	ack := &reply{kind: connAck, details: &details{}}
	if present && c.peer.version > v31 {
		ack.id = 1
	}
	if c.peer.version == v5 {
		keepAlive = min((keepAlive+time.Second-1)/time.Second, math.MaxUint16) * time.Second
		ack.properties = c.connAckProperties(p, keepAlive)
	}
	c.send(ack)
	c.client.Session.OnSilence(keepAlive*3/2, func() {
		c.abort(refuse(keepAliveTimeout, "no packet received for %v, although the MQTT client's"+
			" keep-alive is %v", keepAlive*3/2, keepAlive))
	})
	c.resumeFlights()
	for _, sub := range state.Subscriptions() {
		c.restore(sub)
	}
}

func (c *connection) connAckProperties(p *connectPacket, keepAlive time.Duration) (b []byte) {
	b = appendShortProperty(b, receiveMax, receiveMaximum)
	b = appendShortProperty(b, aliasMax, maxAliases)
	if c.packetLimit < maxRemaining {
		b = appendLongProperty(b, packetMax, uint32(c.packetLimit))
	}
	if p.clientID == "" {
		b = appendTextProperty(b, assignedClientID, c.clientID)
	}
	if keepAlive != p.keepAlive {
		b = appendShortProperty(b, serverKeepAlive, int(keepAlive/time.Second))
	}
	return b
}

// originOf returns the producer number used in the message ids of an MQTT 5 client or a bridge. It
// depends only on the client id, so that the No Local option recognizes the client's own messages
// even after a reconnect or on another broker.
func originOf(clientID string) int64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(clientID)) // it never fails
	return int64(h.Sum64()>>2 | 1<<62)
}

// number assigns a message id to a message from the client.
func (c *connection) number(m *message.Message) {
	c.client.Number(m)
	if c.origin != 0 {
		m.ID.Producer.Value = c.origin
	}
	if c.state != nil {
		c.state.Publishes(m)
	}
}

// abort closes the connection. It first sends the reason, if the client's MQTT version has a packet
// for that.
func (c *connection) abort(why *refusal) {
	if c.closing && !c.leaving {
		return
	}
	c.closing = true
	c.client.Session.Cut()
	c.sendRefusal(why)
	c.client.Session.Close(why.text)
}

func (c *connection) sendRefusal(why *refusal) {
	r := &reply{kind: disconnect, code: why.code, details: &details{reason: why.text}}
	if c.state == nil {
		r.kind = connAck
	}
	if r.code == unavailable && !c.client.Core.Opened() {
		// The login has not been checked. MQTT.js takes every refusing CONNACK as final, but it
		// reconnects if the connection just ends.
		return
	}
	if _, known := returnCodes[r.code]; c.peer != nil &&
		(c.peer.version == v5 || r.kind == connAck && known) {
		c.send(r)
	}
}

// Fail implements converter.Protocol. A refused PUBLISH of QoS 0 does not end the connection; the
// broker has logged it.
func (c *connection) Fail(err *message.Throwable) {
	switch err.Kind {
	case message.InvalidClientID:
		c.abort(refuse(takenOver, "%s", err.Message))
	case message.Internal: // the broker closes the connection
		c.abort(refuse(administrative, "%s", err.Message))
	}
}

// Stopping implements converter.Stopper.
func (c *connection) Stopping() {
	if c.state != nil {
		c.sendRefusal(refuse(shuttingDown, "the broker is stopping"))
	}
}

// Notify implements converter.Protocol.
func (c *connection) Notify(cmd message.Command) {
	if control, ok := cmd.(*message.ConsumerControl); ok && control.Close {
		c.abort(refuse(quotaExceeded, "the subscription is too slow (slowConsumerStrategy)"))
	}
}

// Down implements converter.Protocol. If the client sent DISCONNECT, the shutdown counts as clean
// even if the client closed the socket early, so its sends that are blocked by flow control are
// still delivered.
func (c *connection) Down(error) {
	c.endClaim()
	c.executeHeld()
	c.closing = true
	if c.leaving {
		c.client.Execute(&message.ShutdownInfo{}, nil)
	}
}

func (c *connection) disconnect(p *disconnectPacket) {
	if p.hasExpiry && !c.client.Core.YieldsClientID() {
		if c.state.Expiry() == 0 && p.expiry != 0 {
			c.Frame(refuse(protocolError, "invalid DISCONNECT: it has a session expiry interval, but"+
				" the CONNECT had none"))
			return
		}
		c.state.SetExpiry(p.expiry)
	}
	if p.code == success {
		c.state.DropWill()
	}
	c.closing, c.leaving = true, true
	c.client.Session.Cut() // the client has stopped reading
	c.client.WhenAnswered(func() {
		c.client.Logout(nil)
		c.client.Execute(&message.ShutdownInfo{}, nil)
	})
}
