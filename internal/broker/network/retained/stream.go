package retained

import (
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"strconv"
	"strings"

	"hopwire/internal/broker/event"
	"hopwire/internal/broker/network/channels"
)

// Each direction of a link is a stream of frames. A frame is its kind, and a payload with a length
// prefix. The stream is cut into chunks, because a control command is short and a message may be
// long. The command of a chunk is
//
//	NETWORK-TIME WALL-TIME ACKNOWLEDGED-BYTES BASE64
//
// with the network time in µs and the wall time in ms. The chunk may be empty.
const commandKind = "retained"

const (
	chunkBytes = 6 << 10
	// These windows limit a link's unacknowledged bytes. A hub with many links uses the smaller one.
	windowBytes    = 256 << 10
	hubWindowBytes = 48 << 10
	ackBytes       = 16 << 10 // the receiver acknowledges once this many bytes have arrived
	maxFrameBytes  = 128 << 20
	// untrustedBytes replaces maxFrameBytes and maxWantBytes for a peer that may be any client.
	untrustedBytes = 4 << 20
	// A frame of brokenBytes cannot be skipped: with its header, its length overflows 32 bits.
	brokenBytes = 1<<31 - binary.MaxVarintLen64 - 1
)

// manyLinks is the number of links above which each link's window is only hubWindowBytes.
const manyLinks = 32

// stream is the state of the frames that a link sends and receives.
type stream struct {
	out      []byte // frames that have not been sent completely
	inFlight int
	flushing bool

	in       []byte // the received beginning of an incomplete frame
	skip     int    // the bytes still to discard of a frame that is too large
	received int    // bytes received, and not acknowledged yet
	acks     int    // bytes to acknowledge with the next chunk
	broken   bool   // the frames cannot be told apart any more
	// peerAheadMs is how far the peer's wall clock is ahead, less the time in transit.
	peerAheadMs int64
}

func appendFrame(b []byte, kind frameKind, payload ...[]byte) []byte {
	size := 0
	for _, p := range payload {
		size += len(p)
	}
	b = binary.AppendUvarint(append(b, byte(kind)), uint64(size))
	for _, p := range payload {
		b = append(b, p...)
	}
	return b
}

// sendFrame queues a frame ahead of the entries that wait.
func (l *link) sendFrame(kind frameKind, payload string) {
	l.out = appendFrame(l.out, kind, []byte(payload))
	l.wake()
}

// wake makes the link send what waits, after the events that are queued now.
func (l *link) wake() {
	if !l.flushing {
		l.flushing = true
		l.t.Runtime.Soon(func() {
			l.flushing = false
			l.flush()
		})
	}
}

// flushSteps is the number of entries that one event examines.
const flushSteps = 500

// flush sends as much as the window allows.
func (l *link) flush() {
	window := windowBytes
	if len(l.t.links) > manyLinks {
		window = hubWindowBytes
	}
	for steps := flushSteps; !l.Closed && l.inFlight < window; {
		more := true
		for ; more && steps > 0 && len(l.out) < chunkBytes; steps-- {
			more = l.encodeNext()
		}
		if len(l.out) == 0 {
			l.out = nil
			if more { // flushSteps entries have been examined; go on in a later event
				l.wake()
			}
			return
		}
		n := min(len(l.out), chunkBytes)
		l.sendChunk(l.out[:n])
		l.out = l.out[n:]
	}
}

func (l *link) sendChunk(chunk []byte) {
	l.Send(commandKind, fmt.Sprintf("%d %d %d %s", l.t.now(), l.t.Runtime.Wall(), l.acks,
		base64.StdEncoding.EncodeToString(chunk)))
	l.inFlight += len(chunk)
	l.acks = 0
}

func (t *Table) sendTime(struct{}) {
	for _, l := range t.links {
		l.sendChunk(nil)
	}
}

// receive implements channels.Handler.
func (t *Table) receive(from *channels.Link, body string) (valid bool) {
	l := t.byChannel[from]
	var numbers [3]int64
	for i := range numbers {
		var word string
		word, body, _ = strings.Cut(body, " ")
		n, err := strconv.ParseInt(word, 10, 60)
		if err != nil {
			return false
		}
		numbers[i] = n
	}
	chunk, err := base64.StdEncoding.DecodeString(body)
	networkTime, wallTime, acks := numbers[0], numbers[1], numbers[2]
	if err != nil || acks < 0 || acks > int64(l.inFlight) {
		return false
	}
	if l.broken || t.Runtime.Stopping() {
		return true
	}
	if l.Trusted { // an untrusted peer must not move the clock of the whole network
		t.Channels.Clock.Follow(networkTime)
	}
	l.peerAheadMs = wallTime - t.Runtime.Wall()
	l.inFlight -= int(acks)
	group := t.Journal.Begin()
	valid = l.receiveChunk(chunk)
	t.Journal.AllowLinger()
	t.Journal.End(group)
	l.acknowledge(len(chunk))
	l.flush() // an answer goes ahead of the live messages for its subscriber
	return valid
}

// acknowledge confirms received bytes once they are stored, so the peer cannot outrun the disk.
func (l *link) acknowledge(bytes int) {
	l.received += bytes
	if l.received < ackBytes {
		return
	}
	n := l.received
	l.received = 0
	l.t.Journal.WhenDurable(func() {
		l.acks += n
		l.sendChunk(nil)
	})
}

// receiveChunk handles the frames that a chunk completes, and reports whether they are valid.
func (l *link) receiveChunk(chunk []byte) (valid bool) {
	l.in = append(l.in, chunk...)
	b := l.in
	valid = true
	for {
		skipped := min(l.skip, len(b))
		b = b[skipped:]
		l.skip -= skipped
		if len(b) == 0 {
			l.in = nil
			return valid
		}
		size, n := binary.Uvarint(b[1:])
		switch end := 1 + n + int(size); {
		case n < 0 || size >= brokenBytes:
			l.broken = true
			return false
		case n > 0 && int64(size) > l.frameLimit():
			l.skip = end
			l.t.Runtime.Emit(event.Event{Kind: event.PeerWarning, Of: string(l.Peer), Text: fmt.Sprintf(
				"%s: a retained message of %d bytes is too large to be shared; raise memoryUsage or, if"+
					" the bridge's user has limited permissions, set peerGroups", l.PeerName, size)})
		case n == 0 || len(b) < end: // the rest is in a later chunk
			l.in = b
			return valid
		default:
			valid = l.receiveFrame(frameKind(b[0]), b[1+n:end]) && valid
			b = b[end:]
		}
	}
}

// frameLimit returns the largest frame that is accepted. This broker could retain no larger
// message.
func (l *link) frameLimit() int64 {
	most := int64(l.limit(maxFrameBytes))
	if memory := l.t.Dests.Memory.Limit(); memory > 0 {
		return min(most, memory/2+chunkBytes)
	}
	return most
}

func (l *link) limit(bytes int) int {
	if l.Trusted {
		return bytes
	}
	return untrustedBytes
}
