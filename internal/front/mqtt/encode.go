package mqtt

import (
	"encoding/binary"
	"math/bits"
	"strings"

	"hopwire/internal/broker/network/sessions"
	"hopwire/internal/domain/message"
	"hopwire/internal/netio/transport"
)

// reply is a packet to the client other than PUBLISH.
type reply struct {
	message.Header
	peer *peer
	kind kind
	code code
	id   uint16 // packet id being answered; in a CONNACK, the Session Present flag
	*details
}

// details holds the fields that most replies do not need.
type details struct {
	codes      []code // of a SUBACK or UNSUBACK
	reason     string
	properties []byte // encoded
}

// QueuedBytes implements session.Sized.
func (r *reply) QueuedBytes() int {
	if r.details == nil {
		return 0
	}
	return len(r.codes) + len(r.reason) + len(r.properties)
}

// encoder encodes the packets of one connection.
type encoder struct {
	apart   func(at int, body []byte) // session.Stream.WriteApart
	name    string                    // the last destination that was converted
	topic   string                    // its topic name
	aliases map[string]int
	scratch []byte
}

// maxScratch is the largest scratch buffer that an encoder keeps.
const maxScratch = 1024

// append is a session.FrameEncoder.
func (e *encoder) append(dst []byte, frame message.Command) ([]byte, error) {
	switch f := frame.(type) {
	case *delivery:
		if !f.skipped {
			return e.appendPublish(dst, f)
		}
	case *reply:
		return appendReply(dst, f), nil
	}
	return dst, nil
}

func varintBytes(n int) int { return max(1, (bits.Len(uint(n))+6)/7) }

func packetBytes(remaining int) int { return 1 + varintBytes(remaining) + remaining }

// publication is the content of a PUBLISH.
type publication struct {
	topic               string
	properties, payload []byte
}

func (e *encoder) publication(d *delivery) (p publication) {
	if name := d.sourceName(); name != e.name || e.topic == "" {
		e.name, e.topic = name, topicName(name)
	}
	var isText bool
	p.topic = lengthen(e.topic, d.Message)
	if d.to.verbatim {
		p.topic = verbatimTopic(e.name)
	}
	p.payload, isText = payloadOf(d.Message)
	if d.to.peer.version == v5 {
		p.properties = appendMessageProperties(e.scratch[:0], d.Message, isText, d.to.virtual)
		if id := d.options.Identifier; id != 0 {
			p.properties = appendVarint(append(p.properties, byte(subscriptionID)), int(id))
		}
	}
	return p
}

// sourceName returns the name of the topic that a message was published to, in the form that the
// subscriber uses: without a virtual topic prefix that the connector added.
func (d *delivery) sourceName() string {
	name := d.From.Name
	if original := d.Message.OriginalDestination; d.options.Queue != "" && original.IsTopic() &&
		!original.IsComposite() {
		name = original.Name
	}
	if d.to.prefixed {
		if _, rest, ok := strings.Cut(name, sessions.VirtualPrefix); ok {
			return rest
		}
	}
	return name
}

// remaining returns the remaining length of the packet.
func (p *publication) remaining(d *delivery) int {
	n := 2 + len(p.topic) + len(p.payload)
	if d.qos > 0 {
		n += 2
	}
	if d.to.peer.version == v5 {
		n += varintBytes(len(p.properties)) + len(p.properties)
	}
	return n
}

// size returns the bytes of a delivery's packet without a topic alias.
func (d *delivery) size() int {
	p := new(encoder).publication(d)
	return packetBytes(p.remaining(d))
}

func (e *encoder) appendPublish(dst []byte, d *delivery) ([]byte, error) {
	p, to := e.publication(d), d.to.peer
	const aliasBytes = 4 // the property, and one more byte for the length of the properties
	if to.aliases > 0 && packetBytes(p.remaining(d)+aliasBytes) <= to.packetLimit {
		e.useAlias(&p, to.aliases)
	}
	remaining := p.remaining(d)
	if remaining > maxRemaining {
		return dst, refuse(tooLarge, "message %s is too large for MQTT", d.Message.ID)
	}
	first := byte(publish)<<4 | d.qos<<1
	if m := d.Message; !isPlain(m) && (isSet(m, retainedProperty) ||
		d.options.RetainAsPublished && isSet(m, publishedProperty)) {
		first |= retainFlag
	}
	if d.dup {
		first |= dupFlag
	}
	dst = appendString(appendVarint(append(dst, first), remaining), p.topic)
	if d.qos > 0 {
		dst = binary.BigEndian.AppendUint16(dst, d.flight.ID)
	}
	if to.version == v5 {
		dst = append(appendVarint(dst, len(p.properties)), p.properties...)
		if cap(p.properties) <= maxScratch {
			e.scratch = p.properties
		}
	}
	if len(p.payload) >= transport.ApartBytes {
		e.apart(len(dst), p.payload)
		return dst, nil
	}
	return append(dst, p.payload...), nil
}

// useAlias assigns topic aliases to the first limit topics sent on a connection. Later packets for
// those topics carry the alias instead of the name.
func (e *encoder) useAlias(p *publication, limit int) {
	alias, known := e.aliases[p.topic]
	switch {
	case known:
		p.topic = ""
	case len(e.aliases) == limit:
		return
	default:
		if e.aliases == nil {
			e.aliases = map[string]int{}
		}
		alias = len(e.aliases) + 1
		e.aliases[p.topic] = alias
	}
	p.properties = appendShortProperty(p.properties, topicAlias, alias)
}

func appendReply(dst []byte, r *reply) []byte {
	dst = append(dst, byte(r.kind)<<4|r.kind.flags())
	switch {
	case r.kind == pingResp:
		return append(dst, 0)
	case r.details == nil && r.code == success:
		return binary.BigEndian.AppendUint16(append(dst, 2), r.id)
	}
	body := r.body(true)
	if packetBytes(len(body)) > r.peer.packetLimit {
		body = r.body(false)
	}
	return append(appendVarint(dst, len(body)), body...)
}

// body returns what follows the fixed header of a reply that has details or a failure.
func (r *reply) body(withReason bool) (b []byte) {
	var d details
	if r.details != nil {
		d = *r.details
	}
	switch r.kind {
	case connAck:
		b = append(b, byte(r.id))
	case disconnect:
	default:
		b = binary.BigEndian.AppendUint16(b, r.id)
	}
	if r.peer.version < v5 {
		return r.appendOldCodes(b, d.codes)
	}
	if d.codes == nil {
		b = append(b, byte(r.code))
	}
	if withReason && d.reason != "" && (!r.peer.noReasons || r.kind == connAck ||
		r.kind == disconnect) {
		d.properties = appendTextProperty(d.properties, reasonString, printable(d.reason))
	}
	b = append(appendVarint(b, len(d.properties)), d.properties...)
	for _, c := range d.codes {
		b = append(b, byte(c))
	}
	return b
}

// returnCodes maps reason codes to the CONNACK return codes of MQTT 3.1 and 3.1.1.
var returnCodes = map[code]byte{success: 0, unsupportedVersion: 1, invalidClientID: 2,
	unavailable: 3, quotaExceeded: 3, unspecified: 3, badCredentials: 4, notAuthorized: 5}

func (r *reply) appendOldCodes(b []byte, codes []code) []byte {
	switch r.kind {
	case connAck:
		b = append(b, returnCodes[r.code])
	case subAck:
		for _, c := range codes {
			b = append(b, byte(min(c, unspecified)))
		}
	}
	return b
}
