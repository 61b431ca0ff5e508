package sim

import (
	"slices"
	"time"

	"hopwire/internal/domain/message"
)

// This file models the bytes on a cable: how long a command takes to send, and how the receiver
// can tell meanwhile that the link is alive.

const (
	// DefaultBufferBytes is how much unsent data fills a link between two current brokers.
	DefaultBufferBytes = 64 << 10
	// turnsPerSecond sets how long one socket may send before the cable's next socket has its turn.
	turnsPerSecond = 20
	// budgetsPerSecond and minBudgetBytes give a link the ForwardBudget of a real one.
	budgetsPerSecond = 50
	minBudgetBytes   = 4 << 10
	// echoEvery and echoBytes are the interval and the threshold of transport.Conn.Echo.
	echoEvery = 500 * time.Millisecond
	echoBytes = 128
)

// Bandwidth limits each direction of the cable between two brokers; 0 removes the limit. A socket
// has no room from bufferBytes of unsent data on, until half of that is left. The limit is no
// fault, so EndFaults keeps it.
func (w *World) Bandwidth(a, b string, bytesPerSecond, bufferBytes int) {
	w.trace("%s-%s carries %d bytes a second", a, b, bytesPerSecond)
	c := w.cable(a, b)
	c.bytesPerSecond = bytesPerSecond
	c.bufferBytes = bufferBytes
}

// Slowed extends the time in which quick links open and pass on some news, by what Delay and
// Bandwidth add to those three round trips. It assumes the longest wait that each cable has had.
func (w *World) Slowed(quick time.Duration) time.Duration { return quick + 6*w.lag }

// noteWait records that a command has to wait for the cable's bandwidth.
func (c *cable) noteWait(wait time.Duration) {
	increase := max(0, c.delay+wait-c.lag)
	c.lag += increase
	c.w.lag += increase
}

// timeFor returns how long the cable takes to send some bytes.
func (c *cable) timeFor(bytes int) time.Duration {
	if c.bytesPerSecond == 0 {
		return 0
	}
	return time.Duration(bytes) * time.Second / time.Duration(c.bytesPerSecond)
}

// wireBytes estimates the size of a command in OpenWire.
func wireBytes(cmd message.Command) int {
	const frameBytes, idBytes, headerBytes = 16, 60, 200
	switch c := cmd.(type) {
	case nil, *message.Response, *message.KeepAliveInfo:
		return frameBytes
	case *message.ControlCommand:
		return frameBytes + len(c.Command)
	case *message.Piece:
		return frameBytes + len(c.Data)
	case *message.Message:
		return headerBytes + len(c.Properties) + len(c.Content)
	case *message.MessageDispatch:
		if c.Message != nil {
			return idBytes + wireBytes(c.Message)
		}
	}
	return frameBytes + 2*idBytes
}

// transmitter sends the packets of one direction of a cable that has a limited bandwidth.
type transmitter struct {
	ends      []*end // those with unsent packets; the first is sending
	turnBytes int    // what the first end has sent in its turn
	partBytes int    // what it is sending now
}

// add queues a packet behind the other unsent packets of its socket.
func (t *transmitter) add(p *packet) {
	e := p.from
	e.unsentBytes += p.bytes
	e.unsent = append(e.unsent, p)
	c := e.socket.cable
	c.noteWait(c.timeFor(e.unsentBytes * max(1, len(t.ends))))
	if len(e.unsent) > 1 {
		return
	}
	t.ends = append(t.ends, e)
	if len(t.ends) == 1 {
		t.sendPart()
	}
}

// sendPart begins to send as much of the next packet as fits into the turn.
func (t *transmitter) sendPart() {
	e := t.ends[0]
	c := e.socket.cable
	t.partBytes = e.unsent[0].bytes
	if c.bytesPerSecond > 0 {
		t.partBytes = min(t.partBytes, max(1, c.bytesPerSecond/turnsPerSecond-t.turnBytes))
	}
	c.w.after(c.timeFor(t.partBytes), t)
}

// run is called when the first end has sent a part.
func (t *transmitter) run() {
	e := t.ends[0]
	// TCP stops sending when nothing is acknowledged, so a broken socket takes no bandwidth.
	isBroken := e.severed || e.other().closed
	if !isBroken {
		e.transmit(t.partBytes)
	}
	t.turnBytes += t.partBytes
	switch {
	case isBroken || len(e.unsent) == 0:
		t.turnBytes = 0
		t.ends = t.ends[1:]
	case t.turnBytes >= e.socket.cable.bytesPerSecond/turnsPerSecond:
		t.turnBytes = 0
		t.ends = append(t.ends[1:], e)
	}
	if len(t.ends) > 0 {
		t.sendPart()
	}
}

// transmit puts some bytes of the oldest unsent packet on the cable.
func (e *end) transmit(bytes int) {
	p := e.unsent[0]
	e.unsentBytes -= bytes
	if p.bytes > bytes {
		p.bytes -= bytes
		e.launch(&packet{from: e, onlyBytes: true, bytes: bytes})
	} else {
		e.unsent = e.unsent[1:]
		e.launch(p)
	}
	e.checkRoom()
}

// joinPieces does what a real link's reader does. It reports whether the command is a piece, which
// the broker does not see.
func (e *end) joinPieces(cmd message.Command) (isPiece bool) {
	switch c := cmd.(type) {
	case *message.Piece:
		e.piecesOf = c.CommandID
		e.pieces = append(e.pieces, c.Data...)
		return true
	case *message.Message:
		if e.pieces != nil && e.piecesOf == c.CommandID {
			c.Content = slices.Concat(e.pieces, c.Content)
			e.pieces = nil
		}
	}
	return false
}

// watchInput returns a function that reports whether a byte has arrived since its last call.
func (e *end) watchInput() (heard func() bool) {
	last := e.reads
	return func() bool {
		before := last
		last = e.reads
		return last != before
	}
}

// onBytes records that bytes have arrived. Like transport.Conn.Echo, it sends a keep-alive at the
// end of each interval that brings more bytes than the peer's own keep-alive has.
func (e *end) onBytes(bytes int) {
	e.reads++
	if e.socket.level == 0 {
		return
	}
	w := e.socket.cable.w
	if w.now >= e.echoAt {
		e.echoAt = w.now.Truncate(echoEvery) + echoEvery
		e.recentBytes = 0
	}
	if e.recentBytes <= echoBytes && e.recentBytes+bytes > echoBytes {
		w.After(e.echoAt-w.now, e.echo)
	}
	e.recentBytes += bytes
}

// echo sends a keep-alive, unless other output is waiting.
func (e *end) echo() {
	master := e.env.master
	isMute := e.closed || e.ended || (master != nil && (master.Paused() || !master.Leased()))
	if !isMute && len(e.unsent) == 0 {
		e.launch(&packet{from: e, onlyBytes: true})
	}
}
