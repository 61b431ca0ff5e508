package retained

import (
	"cmp"
	"encoding/binary"
	"slices"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// version orders the retained messages of a topic.
type version struct {
	time   int64 // µs of the network's clock
	origin message.BrokerID
}

func (v version) compare(o version) int {
	return cmp.Or(cmp.Compare(v.time, o.time), cmp.Compare(v.origin, o.origin))
}

// liveCopies says which live copies of a retained message may be on their way to other brokers.
type liveCopies uint8

const (
	noCopies liveCopies = iota
	sentCopies
	storedCopies // in network durable subscriptions, so they can arrive at any time
)

const (
	maxHops     = 64
	maxIDLength = 1024
)

// header is what brokers exchange and store with a retained message, or in its place.
type header struct {
	version
	// wall is when the message was published, in ms of this broker's wall clock, which no peer can
	// move.
	wall int64
	live liveCopies
	path []message.BrokerID // the brokers before this one, beginning with the origin
	// As for live copies, a path consists either of links without a TTL or of links with one. routes
	// says whether the entry may cross further links without a TTL, and reach how many with a TTL.
	routes bool
	reach  int
}

func newHeader(v version, wall int64, live liveCopies) header {
	return header{version: v, wall: wall, live: live, routes: true, reach: maxHops}
}

// over returns the header that a message has after crossing a link from self, and whether the
// link's TTL lets it cross.
func (h header) over(t *network.LinkTerms, topic message.Destination,
	self message.BrokerID) (next header, ok bool) {
	hops := len(h.path)
	next = header{version: h.version, wall: h.wall, live: h.live,
		path: append(slices.Clip(h.path), self)}
	if t.Routed {
		next.routes = true
		return next, h.routes && hops < maxHops
	}
	next.reach = h.reach - 1
	if t.ConsumerTTL >= 0 && !t.Static.Matches(topic) { // consumerTTL limits the hops too
		next.reach = min(next.reach, max(0, int(t.ConsumerTTL)-1))
	}
	withinTTL := t.MessageTTL < 0 || hops < int(t.MessageTTL)
	return next, h.reach > 0 && hops < maxHops && withinTTL
}

// widen takes over the path of o, a header of the same version, if the entry can travel further by
// that path. It reports whether it has changed anything.
func (h *header) widen(o header) (wider bool) {
	if o.routes && !h.routes {
		h.routes = true
		wider = true
	}
	shorter := len(o.path) < len(h.path)
	reachesFurther := len(o.path) == len(h.path) && o.reach > h.reach
	better := h.reach == 0 || shorter || reachesFurther
	if o.reach > 0 && better {
		h.reach = o.reach
		h.path = o.path
		wider = true
	}
	return wider
}

// headerFormat is the first byte of an encoded header.
const headerFormat = 1

// encode returns the format, live, routes and reach as one byte each, then the time, wall, the
// origin and the path. Numbers are varints, and texts have a length prefix.
func (h header) encode() []byte {
	b := []byte{headerFormat, byte(h.live), 0, byte(h.reach)}
	if h.routes {
		b[2] = 1
	}
	b = binary.AppendUvarint(binary.AppendUvarint(b, uint64(h.time)), uint64(max(0, h.wall)))
	b = appendText(b, string(h.origin))
	for _, id := range h.path {
		b = appendText(b, string(id))
	}
	return b
}

func decodeHeader(b []byte) (h header, ok bool) {
	if len(b) < 4 || b[0] != headerFormat || liveCopies(b[1]) > storedCopies || b[3] > maxHops {
		return h, false
	}
	h.live = liveCopies(b[1])
	h.routes = b[2] != 0
	h.reach = int(b[3])
	time, n := binary.Uvarint(b[4:])
	if n <= 0 || time > maxTime {
		return h, false
	}
	b = b[4+n:]
	wall, n := binary.Uvarint(b)
	if n <= 0 || wall > maxTime {
		return h, false
	}
	var ids []message.BrokerID
	for b = b[n:]; len(b) > 0; {
		var id string
		if id, b, ok = cutText(b); !ok || len(id) > maxIDLength || len(ids) > maxHops {
			return h, false
		}
		ids = append(ids, message.BrokerID(id))
	}
	if ok { // there is at least the origin
		h.version = version{int64(time), ids[0]}
		h.wall = int64(wall)
		h.path = ids[1:]
	}
	return h, ok
}

func appendText(b []byte, s string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(s))), s...)
}

func cutText(b []byte) (s string, rest []byte, ok bool) {
	length, n := binary.Uvarint(b)
	if n <= 0 || length > uint64(len(b)-n) {
		return "", nil, false
	}
	return string(b[n : n+int(length)]), b[n+int(length):], true
}

const (
	maxTime     = 1 << 60 // the highest time that a header may have
	microsPerMs = 1000
)

func (t *Table) now() int64 {
	if t.linked && len(t.entries) > 0 {
		t.Channels.Clock.EnsureStored() // so that the next run also stores its tombstones
	}
	return t.Channels.Clock.Micros()
}
