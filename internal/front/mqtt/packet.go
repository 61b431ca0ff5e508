package mqtt

import (
	"errors"
	"fmt"
	"time"

	"hopwire/internal/broker/network/sessions"
	"hopwire/internal/domain/message"
)

// version is a protocol level.
type version uint8

const (
	v31  version = 3
	v311 version = 4
	v5   version = 5
)

// kind is the type of a packet.
type kind uint8

const (
	connect kind = iota + 1
	connAck
	publish
	pubAck
	pubRec
	pubRel
	pubComp
	subscribe
	subAck
	unsubscribe
	unsubAck
	pingReq
	pingResp
	disconnect
	auth
)

func (k kind) String() string {
	return [...]string{"packet type 0", "CONNECT", "CONNACK", "PUBLISH", "PUBACK", "PUBREC", "PUBREL",
		"PUBCOMP", "SUBSCRIBE", "SUBACK", "UNSUBSCRIBE", "UNSUBACK", "PINGREQ", "PINGRESP",
		"DISCONNECT", "AUTH"}[k]
}

// flags returns the flags that a packet other than PUBLISH must have.
func (k kind) flags() byte {
	if k == pubRel || k == subscribe || k == unsubscribe {
		return 2
	}
	return 0
}

// The flags of PUBLISH, beside its QoS.
const (
	retainFlag = 1
	dupFlag    = 8
)

// The limits of the protocol, and those of this front.
const (
	maxRemaining = 1<<28 - 1
	maxPacket    = maxRemaining + 5
	maxString    = 1<<16 - 1
	maxConnect   = 64 << 10
	// maxFilters limits the filters of one packet, and maxSubscriptions those of a session.
	maxFilters       = 10_000
	maxSubscriptions = 100_000
	// maxUserProperties and maxPropertyBytes limit the properties of one packet.
	maxUserProperties = 1000
	maxPropertyBytes  = 1 << 20
	// maxAliases limits the topic aliases in each direction.
	maxAliases = 64
	// receiveMaximum is the broker's Receive Maximum: the number of unacknowledged QoS 1 and 2 PUBLISH
	// packets that an MQTT 5 client is asked to keep to.
	receiveMaximum = 1024
)

// code is an MQTT 5 reason code. Values of 0x80 and above are failures.
type code uint8

const (
	success             code = 0
	noSubscription      code = 0x11
	unspecified         code = 0x80
	malformed           code = 0x81
	protocolError       code = 0x82
	implementationLimit code = 0x83
	unsupportedVersion  code = 0x84
	invalidClientID     code = 0x85
	badCredentials      code = 0x86
	notAuthorized       code = 0x87
	unavailable         code = 0x88
	shuttingDown        code = 0x8b
	badAuthMethod       code = 0x8c
	keepAliveTimeout    code = 0x8d
	takenOver           code = 0x8e
	invalidFilter       code = 0x8f
	invalidTopic        code = 0x90
	idNotFound          code = 0x92
	tooManyInFlight     code = 0x93
	invalidAlias        code = 0x94
	tooLarge            code = 0x95
	quotaExceeded       code = 0x97
	administrative      code = 0x98
	invalidPayload      code = 0x99
)

// refusal is an error with an MQTT reason code. The reader also emits it as a frame, in place of an
// invalid packet that must end the connection.
type refusal struct {
	message.Header
	code  code
	text  string
	cause error // the broker's error, or nil
	// version is that of the client's CONNECT, or 0 if it is unknown. Only the reader sets it.
	version version
}

func (r *refusal) Error() string { return r.text }

func (r *refusal) Unwrap() error { return r.cause }

// withReason returns the refusal with the broker's reason code for it, if there is one.
func (r *refusal) withReason() error {
	if r.code == tooLarge {
		return message.WithReason(message.FrameTooBig, r)
	}
	return r
}

func refuse(c code, format string, args ...any) *refusal {
	return &refusal{code: c, text: fmt.Sprintf(format, args...)}
}

// refusalOf converts an error to a refusal. byKind maps error kinds to the reason codes that suit
// the packet being answered.
func refusalOf(err error, byKind map[message.ErrorKind]code) *refusal {
	if r, ok := errors.AsType[*refusal](err); ok {
		return r
	}
	c, ok := byKind[message.Exception(err).Kind]
	if !ok {
		c = unspecified
	}
	return &refusal{code: c, text: err.Error(), cause: err}
}

// peer holds the version and limits that the client declared in its CONNECT. It is immutable, so
// any goroutine may read it.
type peer struct {
	version     version
	packetLimit int  // Maximum Packet Size, in bytes
	aliases     int  // Topic Alias Maximum, at most maxAliases
	window      int  // Receive Maximum
	noReasons   bool // Request Problem Information is 0: no reason strings in acknowledgements
	// isBridge is set by bridgeFlag. Such a client must not receive its own messages, and needs the
	// retain flag of live messages. With MQTT 5, a bridge asks for both in each SUBSCRIBE.
	isBridge bool
}

// The reader's frames. A PUBLISH of QoS 0 is a plain *message.Message.
type (
	connectPacket struct {
		message.Header
		peer                     *peer
		clientID, user, password string
		keepAlive                time.Duration
		session                  sessions.Request
		willRefused              *refusal // why the will cannot be published
	}

	// publishPacket is a PUBLISH of QoS 1 or 2, or a refused one of QoS 0. Exactly one of message and
	// refused is set.
	publishPacket struct {
		message.Header
		id      uint16
		qos     uint8
		dup     bool
		message *message.Message
		refused *refusal
	}

	// ackPacket is a PUBACK, PUBREC, PUBREL, PUBCOMP or PINGREQ.
	ackPacket struct {
		message.Header
		kind kind
		id   uint16
		code code
	}

	// subscribePacket is a SUBSCRIBE or UNSUBSCRIBE.
	subscribePacket struct {
		message.Header
		kind     kind
		id       uint16
		requests []request
	}

	disconnectPacket struct {
		message.Header
		code      code
		expiry    uint32
		hasExpiry bool
	}
)

// request is one topic filter of a subscribePacket. Its Subscription holds only the filter and the
// options from the packet.
type request struct {
	sessions.Subscription
	retained retainHandling
}

// retainHandling says when a subscription gets retained messages.
type retainHandling uint8

const (
	retainedAlways retainHandling = iota
	retainedIfNew
	retainedNever
)
