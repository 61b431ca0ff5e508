package session

import (
	"cmp"
	"errors"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"hopwire/internal/domain/message"
)

// item is one queued command, response or delivery. Responses and deliveries are stored by their
// fields, so that queueing them allocates nothing.
type item struct {
	kind        itemKind
	correlation int32
	redelivery  int32
	size        int32
	class       trafficClass
	consumer    message.ConsumerID
	from        message.Destination
	msg         *message.Message
	cmd         message.Command
}

type itemKind uint8

const (
	commandItem itemKind = iota
	responseItem
	deliveryItem
	markItem // see WhenSent
)

// trafficClass selects the limit that a queued item counts against.
type trafficClass uint8

const (
	answers  trafficClass = iota // AnswerLimit
	messages                     // MessageLimit
	forwards                     // MessageLimit; see Forward
	classes                      // the number of classes
)

// Estimated memory of a queued item, rounded up: its slot in a list that grows by doubling, the
// command or message that it points to, and the header of each string.
const (
	itemBytes    = 224
	commandBytes = 128
	messageBytes = 640
	stringBytes  = 16
)

// Sized is a protocol's own frame that holds memory of a size that the peer can choose.
type Sized interface{ QueuedBytes() int }

// cost returns the memory that a queued command holds in addition to its item.
func cost(c message.Command) (bytes int, of trafficClass) {
	switch c := c.(type) {
	case Sized:
		return commandBytes + c.QueuedBytes(), answers
	case *message.Message:
		return messageBytes + len(c.Content) + len(c.Properties), messages
	case *message.Piece:
		return commandBytes + len(c.Data), messages
	case *message.MessageDispatch:
		if c.Message == nil {
			return commandBytes, messages
		}
		bytes, of = cost(c.Message)
		return commandBytes + bytes, of
	case *message.Response:
		n := commandBytes + causeBytes(c.Exception)
		if c.Data != nil {
			more, _ := cost(c.Data)
			n += more
		}
		return n, answers
	case *message.ControlCommand:
		if c.Optional { // its sender watches Room
			return commandBytes + len(c.Command), messages
		}
	case *message.ConnectionError:
		return commandBytes + causeBytes(c.Exception), answers
	case *message.ConsumerInfo:
		return 2*commandBytes + len(c.Selector) + len(c.Destination.Name), answers
	}
	return 2 * commandBytes, answers
}

func causeBytes(t *message.Throwable) int {
	n := 0
	for ; t != nil; t = t.Cause {
		n += 3*stringBytes + len(t.Class) + len(t.Message)
	}
	return n
}

// pingID marks a KeepAliveInfo that asks for an answer. The peer echoes the id, which distinguishes
// the answer from a periodic keep-alive.
const pingID = 1

// Room reports whether more messages should be delivered now. Once it has returned false, it does
// so until half of MessageBudget is free; then the OnRoom callbacks run.
func (s *Session) Room() bool {
	if !s.full.Load() && s.queuedBytes(messages) < s.budget {
		return true
	}
	s.publishBytes()
	s.full.Store(true)
	return s.drained() // the writer may have drained the queue since the first check
}

// queuedBytes returns the unsent bytes of a traffic class.
func (s *Session) queuedBytes(of trafficClass) int64 {
	return s.unsent[of].Load() + s.pendingBytes[of]
}

func (s *Session) allQueuedBytes() int64 {
	return s.queuedBytes(answers) + s.queuedBytes(messages) + s.queuedBytes(forwards)
}

// publishBytes adds the bytes queued in this loop iteration to the counter that is shared with the
// writer. Doing so once for many items avoids contention between the two CPUs.
func (s *Session) publishBytes() {
	for of, n := range s.pendingBytes {
		if n != 0 {
			s.unsent[of].Add(n)
		}
	}
	s.pendingBytes = [classes]int64{}
}

// drained ends the back-pressure if half of the budget is free, and reports whether it did. It may
// be called on any goroutine.
func (s *Session) drained() bool {
	if s.unsent[messages].Load() >= s.budget/2 || !s.full.CompareAndSwap(true, false) {
		return false
	}
	s.cfg.Hub.loop.Post(s.notifyRoom)
	return true
}

// OnRoom registers a callback that runs on the loop whenever the back-pressure ends.
func (s *Session) OnRoom(f func()) { s.onRoom = append(s.onRoom, f) }

func (s *Session) notifyRoom() {
	if s.closed {
		return
	}
	for _, f := range s.onRoom {
		f()
	}
}

// cutBit is set in Session.written once Cut was called: no more deliveries are encoded.
const cutBit = 1 << 63

// Written returns the number of deliveries that were encoded, and so may reach the peer.
func (s *Session) Written() uint64 {
	if s.cutDeliveries {
		return s.finalWritten
	}
	return s.written.Load()
}

// Cut drops all deliveries that are not encoded yet, and all later ones. This makes Written final,
// even while the writer is still sending other commands.
func (s *Session) Cut() {
	if !s.cutDeliveries {
		s.cutDeliveries, s.finalWritten = true, s.written.Or(cutBit)
	}
}

// Deliver queues a message for a consumer.
func (s *Session) Deliver(to message.ConsumerID, from message.Destination, m *message.Message,
	redelivery int32,
) {
	size := itemBytes
	if m != nil {
		n, _ := cost(m)
		size += n
	}
	s.put(item{
		kind: deliveryItem, consumer: to, from: from, msg: m, redelivery: redelivery,
		size: int32(size), class: messages,
	})
}

// DeliverFrame is Deliver for a protocol that wraps the message in a frame of its own, which goes
// to Encoder.Append.
func (s *Session) DeliverFrame(frame message.Command, m *message.Message) {
	n, _ := cost(m)
	s.put(item{kind: deliveryItem, cmd: frame, size: int32(itemBytes + commandBytes + n),
		class: messages})
}

// Revocable wraps a frame for DeliverFrame that the loop may take back until it is encoded. Written
// counts it in either case.
type Revocable struct {
	message.Command
	taken atomic.Bool // by the writer or by Revoke, whichever came first
}

// Replaceable is a frame that cannot simply be left out, because its protocol numbers frames.
type Replaceable interface {
	// Replacement returns the frame to send if this one was revoked. The writer calls it.
	Replacement() message.Command
}

// Revoke reports whether it has prevented the frame from being sent.
func (r *Revocable) Revoke() bool { return !r.taken.Swap(true) }

// OnWritten registers the callback that runs on the loop after Written has grown. Call it before
// the first delivery.
func (s *Session) OnWritten(f func()) {
	s.onWritten = func() {
		s.writtenDue.Store(false)
		if !s.closed {
			f()
		}
	}
}

// Respond queues the plain success response to a command.
func (s *Session) Respond(correlation int32) {
	s.put(item{kind: responseItem, correlation: correlation, size: itemBytes})
}

// Send queues any other command. The answer to a KeepAliveInfo that requires one is passed to
// Handler.Receive.
func (s *Session) Send(c message.Command) {
	if k, ok := c.(*message.KeepAliveInfo); ok && k.ResponseRequired {
		k.CommandID = pingID
	}
	n, of := cost(c)
	s.put(item{kind: commandItem, cmd: c, size: int32(itemBytes + n), class: of})
}

func (s *Session) put(it item) {
	if s.closed || s.finished {
		return
	}
	if err := s.checkLimits(&it); err != nil {
		s.closed = true
		s.fail(err)
		return
	}
	if s.out == nil {
		s.out = newItemList()
	}
	s.out.all = append(s.out.all, it)
	s.cfg.Hub.markDirty(s)
}

// checkLimits counts an item that is about to be queued. It returns an error if the peer has too
// much unread output and must be disconnected.
func (s *Session) checkLimits(it *item) error {
	s.pendingBytes[it.class] += int64(it.size)
	n := s.queuedBytes(it.class)
	switch {
	case !s.trusted.Load():
		if n := s.allQueuedBytes(); n > PreLoginLimit {
			return message.Errorf(message.Limit, "%w, and %d bytes are waiting because the other side"+
				" does not read", ErrNoLogin, n)
		}
	case it.class != answers && n > MessageLimit, it.class == answers && n > AnswerLimit:
		return message.Errorf(message.Limit,
			"%d bytes are waiting because the other side reads too slowly; closing the connection", n)
	}
	return nil
}

// Finish half-closes the session: it sends the queued output, within 5 s, and then the peer reads
// the end of the stream. Commands are still received until the peer closes too, for at most 2 s
// more. Then Handler.Down is called.
func (s *Session) Finish() {
	if s.closed || s.finished {
		return
	}
	s.Hold(false)
	s.finished = true
	s.cfg.Hub.markDirty(s)
	s.mu.Lock()
	if !s.writerDone {
		s.awaited = true
		s.cfg.Hub.addClosing(1)
	}
	s.mu.Unlock()
	s.startCloseTimer(&s.closeTimer, closeTimeout, s.closeOverdue)
}

// startCloseTimer starts one of the timers that close the connection, unless the session has ended.
// stopWriter stops these timers, because a running timer keeps the session and its buffers alive.
func (s *Session) startCloseTimer(timer **time.Timer, d time.Duration, f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.writerDone {
		*timer = time.AfterFunc(d, f)
	}
}

// Close ends the session: the queued output is still sent, within 5 s, but nothing more is
// received, and Handler.Down is called without waiting for the peer.
func (s *Session) Close(why string) {
	if s.closed {
		return
	}
	s.Finish()
	s.closed = true
	why = cmp.Or(why, "closed")
	s.reportDown(s.causeOr(message.Errorf(message.Unavailable, "%s", why)))
}

// handOver passes the output of this loop iteration to the writer. If inline is set and the output
// is small, the loop writes it itself, as far as the socket accepts it without blocking.
func (s *Session) handOver(inline bool) {
	s.dirty = false
	s.publishBytes()
	s.mu.Lock()
	s.waiting, s.out = s.waiting.join(s.out), nil
	s.closing = s.closed || s.finished
	s.mu.Unlock()
	if inline && !s.closing && s.allQueuedBytes() <= inlineBytes {
		s.writer.Flush()
	} else {
		s.writer.Wake()
	}
}

// inlineBytes is the most output that the loop encodes and writes itself.
const inlineBytes = 16 << 10

// output is a Session as the transport.Source of its writer.
type output struct{ s *Session }

func (o output) Fill(b []byte, limit int) ([]byte, bool, error) { return o.s.fill(b, limit) }

// Ended closes the connection. If all output was sent, the peer gets some time to close first.
func (o output) Ended(err error) {
	switch s := o.s; {
	case errors.Is(err, syscall.ECONNRESET), errors.Is(err, syscall.EPIPE),
		errors.Is(err, syscall.ETIMEDOUT):
		s.wasReset.Store(true)
		s.peerLost(err)
	case !errors.Is(err, errFlushed):
		s.fail(err) // a peer that only fails to read could send for ever
	case s.conn.CloseWrite() || s.conn.CloseRead(): // after a reset, only the input is left
		s.startCloseTimer(&s.lingerTimer, closeLinger, s.closeConn)
	default:
		s.closeConn()
	}
}

// stopWriter ends the output of a closed connection, and reports that to the hub. The hub waits
// until then, because a process that exits before the peer has closed can discard data that the
// peer has not read.
func (s *Session) stopWriter() {
	s.writer.Stop()
	s.cfg.Hub.fence.forget(s)
	s.cfg.Hub.loop.Post(s.endMarks)
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, timer := range []*time.Timer{s.heartbeat, s.closeTimer, s.lingerTimer} {
		if timer != nil {
			timer.Stop()
		}
	}
	s.writerDone = true
	if s.awaited {
		s.awaited = false
		s.cfg.Hub.addClosing(-1)
	}
}

// fill appends encoded output to b, up to about limit bytes.
func (s *Session) fill(b []byte, limit int) ([]byte, bool, error) {
	now := time.Now()
	s.wallMS, s.apartBytes = now.UnixMilli(), 0
	if s.cfg.Hub.fence.holds(s, now) {
		s.mu.Lock()
		defer s.mu.Unlock()
		return s.appendKeepAlive(b, true), false, nil
	}
	var encoded [classes]int64
	defer s.subtractSent(&encoded)
	for len(b)+s.apartBytes < limit {
		if s.current == nil {
			var more bool
			var err error
			if b, more, err = s.take(b); !more {
				return b, false, err
			}
		}
		it := &s.current.all[s.next]
		if it.kind == markItem && len(b)+s.apartBytes > 0 {
			break // the next call comes when this output has been written
		}
		s.next++
		var err error
		switch {
		case it.kind == markItem:
			s.cfg.Hub.loop.Post(s.markReached)
		// A delivery is counted before it is encoded, so that an uncounted one can never be sent.
		case it.kind != deliveryItem || s.written.Add(1) < cutBit:
			if b, err = s.encode(b, it); err != nil {
				s.reportUnsent(*it, err)
			}
			if s.conn.SendsMessages() {
				s.writer.EndMessage(len(b))
			}
		}
		encoded[it.class] += int64(it.size)
		it.msg, it.cmd = nil, nil
		if s.next == len(s.current.all) {
			s.current.release()
			s.current = nil
		}
	}
	return b, true, nil
}

// subtractSent removes encoded bytes from the counters of queued output.
func (s *Session) subtractSent(bytes *[classes]int64) {
	s.unsent[answers].Add(-bytes[answers])
	s.unsent[messages].Add(-bytes[messages])
	if bytes[forwards] > 0 {
		s.beginWrite(bytes[forwards]) // they are subtracted after the write
	}
	if s.full.Load() {
		s.drained()
	}
	if bytes[messages] > 0 && s.onWritten != nil && !s.writtenDue.Swap(true) {
		s.cfg.Hub.loop.Post(s.onWritten)
	}
}

// take fetches the next list of items from the loop, and appends a keep-alive if one is due and
// there is nothing else to send.
func (s *Session) take(b []byte) ([]byte, bool, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	b = s.appendKeepAlive(b, s.waiting == nil)
	if s.enc == nil && !s.closing {
		return b, false, nil
	}
	if s.waiting == nil || s.enc == nil {
		if s.closing {
			return b, false, errFlushed
		}
		return b, false, nil
	}
	s.waiting, s.current, s.next = nil, s.waiting, 0
	return b, true, nil
}

// appendKeepAlive appends a keep-alive if one is due and the session is idle. s.mu must be held.
func (s *Session) appendKeepAlive(b []byte, idle bool) []byte {
	if s.keepAliveDue && s.enc != nil {
		s.keepAliveDue = false
		if idle && len(b) == 0 && !s.closing {
			// A keep-alive has no fields that could fail to encode.
			b, _ = s.enc.Append(b, &message.KeepAliveInfo{})
		}
	}
	return b
}

func (s *Session) encode(b []byte, it *item) ([]byte, error) {
	if r, ok := it.cmd.(*Revocable); ok {
		it.cmd = r.Command
		if r.taken.Swap(true) {
			revoked, ok := r.Command.(Replaceable)
			if !ok {
				return b, nil
			}
			it.cmd = revoked.Replacement()
		}
	}
	switch {
	case it.cmd != nil:
		return s.enc.Append(b, it.cmd)
	case it.kind == deliveryItem:
		return s.enc.AppendDelivery(b, it.consumer, it.from, it.msg, it.redelivery, s.wallMS)
	}
	return s.enc.AppendResponse(b, it.correlation)
}

// reportUnsent passes an item that could not be encoded for this peer to Handler.Unsent.
func (s *Session) reportUnsent(it item, err error) {
	c := it.cmd
	switch {
	case c != nil:
	case it.kind == deliveryItem:
		c = &message.MessageDispatch{
			Consumer: it.consumer, Destination: it.from,
			Message: it.msg, RedeliveryCounter: it.redelivery,
		}
	default:
		c = &message.Response{Correlation: it.correlation}
	}
	s.cfg.Hub.loop.Post(func() {
		if !s.closed {
			s.cfg.Handler.Unsent(c, err)
		}
	})
}

// itemList carries output from the loop to a writer. Lists are pooled across sessions, so that a
// busy session does not allocate in each iteration and an idle one holds no memory.
type itemList struct{ all []item }

// maxPooledItems is the largest capacity of a list that is returned to the pool.
const maxPooledItems = 4096

var itemLists = sync.Pool{New: func() any { return new(itemList) }}

func newItemList() *itemList { return itemLists.Get().(*itemList) }

// release returns the list to the pool.
func (l *itemList) release() {
	if cap(l.all) <= maxPooledItems {
		clear(l.all)
		l.all = l.all[:0]
		itemLists.Put(l)
	}
}

// join appends more to l and releases more. Either may be nil.
func (l *itemList) join(more *itemList) *itemList {
	if l == nil {
		return more
	}
	if more != nil {
		l.all = append(l.all, more.all...)
		more.release()
	}
	return l
}
