package mqtt

import (
	"cmp"
	"time"

	"hopwire/internal/broker/network/sessions"
	"hopwire/internal/domain/message"
	"hopwire/internal/netio/session"
	"hopwire/openwire/primitive"
)

// stream is what the reader needs of a session.Stream.
type stream interface {
	session.Source
	ReserveBeforeLogin(n int64) bool
	ReleaseBeforeLogin()
}

// reader is the session.Reader of one connection.
type reader struct {
	*Settings
	stream stream
	input  *session.Input
	parse  session.Parser        // r.packet, bound once
	add    func(message.Command) // receives each frame; r.addToBatch except in tests
	batch  *session.Batch

	version  version // 0 before the CONNECT
	reserved bool    // memory is reserved for a large CONNECT
	broken   bool    // after a refusal, the input is discarded
	now      int64   // ms since the epoch, for all packets of one read; 0 until it is needed
	last     topic   // topic of the previous PUBLISH
	aliases  map[uint32]topic
}

func newReader(from stream, s *Settings) *reader {
	r := &reader{Settings: s, stream: from, input: session.NewInput(from)}
	r.parse, r.add = r.packet, r.addToBatch
	return r
}

func (r *reader) addToBatch(frame message.Command) {
	if p, ok := frame.(*ackPacket); ok && p.kind == pingReq {
		r.batch.PeerIdle()
	}
	r.batch.Add(frame)
}

// ReadBatch implements session.Reader.
func (r *reader) ReadBatch(b *session.Batch) error {
	if r.reserved && r.stream.Trusted() {
		r.reserved = false
		r.stream.ReleaseBeforeLogin()
	}
	r.batch, r.now = b, 0
	return r.input.ReadFrames(r.parse)
}

// HasMore implements session.Lookahead.
func (r *reader) HasMore() bool { return r.input.HasMore("") }

// packet is a session.Parser. It emits an invalid packet as a refusal frame instead of returning an
// error, so that the reason can be sent to the client.
func (r *reader) packet(buf []byte) (used, size int, err error) {
	if r.broken {
		return len(buf), 0, nil
	}
	k := kind(buf[0] >> 4)
	remaining, n := varint(buf[1:])
	if n == 0 {
		return 0, len(buf) + 1, nil
	}
	size = 1 + n + remaining
	var frame message.Command
	var bad *refusal
	if n < 0 {
		bad = refuse(malformed, "its remaining length has more than 4 bytes")
	} else if bad = r.checkSize(size); bad == nil {
		if len(buf) < size {
			return 0, size, nil
		}
		f := fields{rest: buf[1+n : size], lenient: r.version < v5}
		frame = r.decode(k, buf[0]&0xf, &f)
		bad = f.end()
	}
	if bad != nil {
		r.broken, size = true, len(buf)
		frame = &refusal{code: bad.code, text: "invalid " + k.String() + ": " + bad.text,
			version: r.version}
	}
	if frame != nil {
		r.add(frame)
	}
	return size, 0, nil
}

func (r *reader) checkSize(size int) *refusal {
	switch {
	case size > r.packetLimit:
		return refuse(tooLarge, "it has %d bytes, and the limit is %d (wireFormat.maxFrameSize)", size,
			r.packetLimit)
	case size <= session.PreLoginFrame || r.stream.Trusted():
	case size > maxConnect || r.version != 0:
		return refuse(tooLarge, "it has %d bytes, and the limit before the login is %d", size,
			maxConnect)
	case !r.reserved:
		if r.reserved = r.stream.ReserveBeforeLogin(maxConnect); !r.reserved {
			return refuse(unavailable, "too many clients are sending a large CONNECT: try again")
		}
	}
	return nil
}

// decode returns the frame of a packet, or nil if it needs none. An error is left in f.
func (r *reader) decode(k kind, flags byte, f *fields) message.Command {
	if f.lenient && k != publish {
		flags = k.flags() // 3.1 sets DUP in other packets too, and clients of 3.1.1 have kept that
	}
	switch {
	case k == connect && r.version != 0:
		f.fail(protocolError, "the client has already connected")
	case k == publish:
		return r.publish(flags, f)
	case flags != k.flags():
		f.fail(malformed, "its flags are %#x instead of %#x", flags, k.flags())
	case k == connect:
		return r.connect(f)
	case pubAck <= k && k <= pubComp:
		p := &ackPacket{kind: k, id: f.id()}
		p.code, _ = r.reason(f, ackProperties)
		return p
	case k == subscribe, k == unsubscribe:
		return r.subscribe(k, f)
	case k == pingReq:
		return &ackPacket{kind: k}
	case k == disconnect:
		c, props := r.reason(f, disconnectProperties)
		return &disconnectPacket{code: c, expiry: props.numbers[sessionExpiry],
			hasExpiry: props.has(sessionExpiry)}
	default:
		f.fail(protocolError, "a client must not send it")
	}
	return nil
}

// reason reads the reason code and the properties that may end a packet of MQTT 5.
func (r *reader) reason(f *fields, allowed []property) (code, *properties) {
	if r.version < v5 || len(f.rest) == 0 {
		return success, noProperties
	}
	c := code(f.number(1))
	if len(f.rest) == 0 {
		return c, noProperties
	}
	return c, f.properties(v5, allowed)
}

// The flags of CONNECT. The will's QoS is in two bits above willFlag.
const (
	reservedFlag   = 1
	cleanFlag      = 2
	willFlag       = 4
	willRetainFlag = 32
	passwordFlag   = 64
	userFlag       = 128
)

// bridgeFlag is the bit of the protocol level with which Mosquitto says that it is a bridge.
const bridgeFlag = 0x80

func (r *reader) connect(f *fields) message.Command {
	name, v := f.text(), version(f.number(1))
	isBridge := v == v31|bridgeFlag || v == v311|bridgeFlag
	if isBridge {
		v &^= bridgeFlag
	}
	switch {
	case name != "MQTT" && name != "MQIsdp":
		f.fail(malformed, "the protocol name is %.20q", name)
		return nil
	case v < v31 || v > v5:
		r.version = v311
		f.fail(unsupportedVersion, "the protocol level is %d; supported are 3, 4 and 5", v)
		return nil
	}
	r.version, f.lenient = v, v < v5
	flags := byte(f.number(1))
	p := &connectPacket{keepAlive: time.Duration(f.number(2)) * time.Second}
	props := f.properties(v, connectProperties)
	p.peer = &peer{version: v, window: int(cmp.Or(props.numbers[receiveMax], maxString)),
		packetLimit: int(min(maxPacket, cmp.Or(props.numbers[packetMax], maxPacket))),
		aliases:     int(min(maxAliases, props.numbers[aliasMax])),
		noReasons:   props.has(wantsProblems) && props.numbers[wantsProblems] == 0,
		isBridge:    isBridge}
	p.session.CleanStart, p.session.Expiry = flags&cleanFlag != 0, props.numbers[sessionExpiry]
	if v < v5 && !p.session.CleanStart {
		p.session.Expiry = sessions.Never
	}
	p.clientID = f.text()
	p.session.LacksExpiry = v == v5 && !p.session.CleanStart && !props.has(sessionExpiry)
	if flags&willFlag != 0 {
		r.will(p, flags, f)
	}
	if flags&userFlag != 0 && (v > v31 || len(f.rest) > 0) { // 3.1 may set the flag without a value
		p.user = f.text()
	}
	if flags&passwordFlag != 0 && (v > v31 || len(f.rest) > 0) {
		p.password = string(f.binary())
	}
	r.checkConnect(p, flags, props, f)
	return p
}

// maxShortText is the maximum length of an OpenWire string field, in bytes.
const maxShortText = 1<<15 - 2

func (r *reader) checkConnect(p *connectPacket, flags byte, props *properties, f *fields) {
	switch v := r.version; {
	case v == v5 && (flags&reservedFlag != 0 || flags&willFlag == 0 && flags>>3&7 != 0):
		f.fail(malformed, "its flags %#08b are not allowed", flags)
	case v == v311 && flags&(passwordFlag|userFlag) == passwordFlag:
		f.fail(malformed, "it has a password but no user name")
	case props.has(authMethod) || props.has(authData):
		f.fail(badAuthMethod, "enhanced authentication is not supported: send a user name and a"+
			" password")
	case p.clientID == "" && v < v5 && !p.session.CleanStart:
		f.fail(invalidClientID, "an empty client id needs a clean session")
	case len(p.clientID) > maxName:
		f.fail(invalidClientID, "the client id is longer than %d bytes", maxName)
	case primitive.ModifiedLen(p.user) > maxShortText:
		f.fail(badCredentials, "the user name is longer than %d bytes", maxShortText)
	}
}

func (r *reader) will(p *connectPacket, flags byte, f *fields) {
	props := f.properties(r.version, willProperties)
	to := r.topic(f)
	qos, payload := flags>>3&3, f.binary()
	switch {
	case to.name == "" || qos > 2:
		p.willRefused = refuse(malformed, "the will has no topic, or QoS 3")
		return
	case to.wildcard:
		p.willRefused = refuse(invalidTopic, "the will's topic %.80q contains a wildcard", to.name)
		return
	}
	var m *message.Message
	if m, p.willRefused = r.message(to, qos, flags&willRetainFlag != 0, props, payload); m != nil {
		p.session.Will = &sessions.Will{Message: m,
			Delay: time.Duration(props.numbers[willDelay]) * time.Second}
	}
}

// topic reads a topic name, which may be empty.
func (r *reader) topic(f *fields) topic {
	start := *f
	if name := f.binary(); string(name) != r.last.name {
		*f = start
		r.last = r.parseTopic(f.printable())
	}
	return r.last
}

func (r *reader) publish(flags byte, f *fields) message.Command {
	qos, to := flags>>1&3, r.topic(f)
	var id uint16
	if qos > 0 {
		id = f.id()
	}
	props := f.properties(r.version, publishProperties)
	if props.has(topicAlias) {
		to = r.alias(props.numbers[topicAlias], to, f)
	}
	switch {
	case qos > 2:
		f.fail(malformed, "its QoS is 3")
	case to.name == "":
		f.fail(protocolError, "it has no topic")
	case to.wildcard:
		f.fail(invalidTopic, "the topic %.80q contains a wildcard", to.name)
	}
	if f.err != nil {
		return nil
	}
	m, refused := r.message(to, qos, flags&retainFlag != 0, props, f.take(len(f.rest)))
	switch {
	case qos > 0:
		return &publishPacket{id: id, qos: qos, dup: flags&dupFlag != 0, message: m, refused: refused}
	case refused == nil:
		return m
	case refused == errDollarTopic:
	case f.lenient:
		return &publishPacket{refused: refused}
	default:
		f.err = refused
	}
	return nil
}

func (r *reader) alias(alias uint32, to topic, f *fields) topic {
	switch {
	case alias == 0 || alias > maxAliases:
		f.fail(invalidAlias, "the topic alias %d is not from 1 to %d", alias, maxAliases)
	case to.name == "":
		if to = r.aliases[alias]; to.name == "" {
			f.fail(protocolError, "the topic alias %d is not defined", alias)
		}
	case r.aliases == nil:
		r.aliases = map[uint32]topic{alias: to}
	default:
		r.aliases[alias] = to
	}
	return to
}

func (r *reader) subscribe(k kind, f *fields) message.Command {
	p := &subscribePacket{kind: k, id: f.id()}
	var allowed []property
	if k == subscribe {
		allowed = subscribeProperties
	}
	identifier := f.properties(r.version, allowed).numbers[subscriptionID]
	for len(f.rest) > 0 {
		var q request
		q.Filter, q.Identifier = f.printable(), identifier
		if k == subscribe {
			r.options(&q, f)
		}
		if p.requests = append(p.requests, q); len(p.requests) > maxFilters {
			f.fail(quotaExceeded, "it has more than %d topic filters", maxFilters)
		}
		if r.version < v5 && !validLevels(q.Filter) { // MQTT 5 refuses only this filter, in the ack
			f.fail(malformed, "%.80q is not a topic filter", q.Filter)
		}
	}
	if len(p.requests) == 0 {
		f.fail(protocolError, "it has no topic filter")
	}
	return p
}

func (r *reader) options(q *request, f *fields) {
	const noLocal, asPublished = 4, 8
	bits := byte(f.number(1))
	q.QoS, q.retained = bits&3, retainHandling(bits>>4)
	q.NoLocal, q.RetainAsPublished = bits&noLocal != 0, bits&asPublished != 0
	if q.QoS > 2 || q.retained > retainedNever || r.version < v5 && bits > 2 {
		f.fail(malformed, "the options %#08b of %.80q are not allowed", bits, q.Filter)
	}
	if _, shared := cutShare(q.Filter); shared && q.NoLocal {
		f.fail(protocolError, "the shared subscription %.80q must not have No Local", q.Filter)
	}
}
