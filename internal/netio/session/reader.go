package session

import (
	"context"
	"net"
	"time"

	"hopwire/internal/domain/message"
)

const (
	// readAhead is how many batches the reader may be ahead of the loop, including the one being read.
	readAhead = 5
	// lockstepBytes is the frame size from which the reader waits for the loop before it reads on,
	// because the loop may want to hold the peer after such a frame.
	lockstepBytes = 1 << 20
	// setupBatches is how many batches a client usually needs to log in and to subscribe. After any of
	// them it may stay idle for a long time.
	setupBatches = 8
	// maxGrownStacks is how many sessions of a hub may keep a grown stack during those batches. A
	// client that connects for a single send then never pays for a new goroutine. Silent
	// sessions without keep-alives can use them all up, which costs only that saving.
	maxGrownStacks = 16
)

// goRead continues to read on a new goroutine. The handshake and the loop's work make a stack grow
// to 8 KiB or more, and the runtime shrinks it late or never. So the reader moves to a new
// goroutine, with a small stack, whenever a long wait is likely. The calls from there down to the
// socket just fit into the smallest stack, of 2 KiB; a few more locals in them would double it.
func (s *Session) goRead() {
	if !s.cfg.Group.Go(s.cfg.Name, s.runReader) {
		s.stream.frames.releaseAll()
		s.end(ErrStopping)
	}
}

// runReader is a reader goroutine. It either starts its successor or ends the session.
func (s *Session) runReader(context.Context) error {
	var err error
	if s.reader != nil {
		err = s.read()
	} else if err = s.handshake(); err == nil && s.reserveStack() {
		err = s.read()
		s.releaseStack()
	}
	if err == nil {
		s.goRead()
	} else {
		s.stream.frames.releaseAll()
		s.end(err)
	}
	return nil
}

func (s *Session) handshake() error {
	cfg := &s.cfg
	timeout := time.AfterFunc(cfg.HandshakeTimeout, func() {
		s.fail(message.Errorf(message.Unavailable, "no %s handshake within %v: the other side is"+
			" overloaded or does not speak %[1]s", cfg.Codec.Name(), cfg.HandshakeTimeout))
	})
	a, err := cfg.Codec.Handshake(&s.stream)
	timeout.Stop()
	if err != nil {
		return err
	}
	s.mu.Lock()
	s.enc = a.Encoder
	s.mu.Unlock()
	s.writer.Wake()
	if cfg.Guarded {
		s.loginTimer = time.AfterFunc(cfg.HandshakeTimeout, s.loginExpired)
	}
	if !cfg.Hub.loop.Post(func() {
		if !s.closed {
			cfg.Handler.Up()
		}
	}) {
		return errLoopGone
	}
	s.conn.WatchWithTimeout(a.Inactivity, a.ReadTimeout, a.InitialDelay, s.requestKeepAlive,
		s.peerSilent)
	if a.Echo {
		s.conn.Echo(s.requestKeepAlive)
	}
	if a.NoDelay {
		s.conn.ExpectNoDelay()
	}
	s.conn.Hold(true) // see read
	s.reader = a.Reader
	for range readAhead {
		s.free <- struct{}{}
	}
	return nil
}

// read passes batches to the loop until an error occurs. It returns nil if its goroutine should be
// replaced; see goRead.
func (s *Session) read() error {
	for worked := false; ; {
		// The token is taken before the read: a frame that holds memory of the budget must not wait
		// for one, because other sessions may be waiting for that memory.
		select {
		case <-s.free:
		case <-s.connClosed:
			return net.ErrClosed
		}
		b := newBatch(s)
		guarded := !s.trusted.Load()
		// The peer can only be silent while the reader listens. At all other times the reader runs
		// the loop or waits for it, and the peer's keep-alives lie unread in the socket.
		s.conn.Hold(false)
		err := s.reader.ReadBatch(b)
		s.conn.Hold(true)
		b.frame = s.stream.frames.detach()
		b.lockstep = guarded || b.frame != nil && b.frame.held >= lockstepBytes
		idle := b.idle
		worked = worked || len(b.cmds) > 0
		if !s.post(b) {
			return errLoopGone
		}
		if err != nil || worked && s.leavesStack(idle) {
			return err
		}
	}
}

// leavesStack counts a batch, and reports whether the reader should now move to a new goroutine.
func (s *Session) leavesStack(peerIdle bool) bool {
	if s.batches == setupBatches {
		return peerIdle
	}
	s.batches++
	return peerIdle || !s.keepsStack || s.batches == setupBatches
}

// reserveStack reports whether the session may keep its first goroutine; see maxGrownStacks.
func (s *Session) reserveStack() bool {
	s.keepsStack = true
	if s.cfg.Hub.grownStacks.Add(1) > maxGrownStacks {
		s.releaseStack()
	}
	return s.keepsStack
}

func (s *Session) releaseStack() {
	s.cfg.Hub.grownStacks.Add(-1)
	s.keepsStack = false
}

// post passes a batch to the loop. It reports false if the loop has stopped.
func (s *Session) post(b *Batch) bool {
	if len(b.cmds) == 0 && b.closeReason == "" {
		b.release()
		s.free <- struct{}{}
		return true
	}
	restrained := s.stream.Restrained()
	lockstep := b.lockstep || restrained
	b.lockstep = lockstep
	// A restrained reader may pass acknowledgements one by one although many have arrived.
	pause := s.trickle.observe(b.cmds, s.written.Load()) && !restrained
	b.enterQueue()
	if !s.cfg.Hub.loop.Do(b.run) {
		b.release()
		return false
	}
	if lockstep {
		s.awaitHandled()
	}
	if pause {
		s.conn.Pause(tricklePause)
	}
	return true
}

// Hold stops reading from the peer while on is true. Batches that were already read still
// arrive, and at most one more. Meanwhile a lost peer is detected by a failed write, or by the
// inactivity monitor when its machine stops acknowledging. Its remaining input is then read.
func (s *Session) Hold(on bool) {
	if s.held == on || on && (s.closed || s.finished) {
		return
	}
	s.held = on
	s.stream.frames.isPaused.Store(on)
	s.conn.Hold(on)
	if s.isPaused() {
		s.withholdBatches()
	} else {
		s.returnBatches()
	}
}

// returnBatches gives the withheld tokens back to the reader.
func (s *Session) returnBatches() {
	for ; s.heldBatches > 0; s.heldBatches-- {
		s.free <- struct{}{}
	}
}

// withholdBatches takes the free tokens away from the reader, which stops it.
func (s *Session) withholdBatches() {
	for {
		select {
		case <-s.free:
			s.heldBatches++
		default:
			return
		}
	}
}

// ackTrickle detects a consumer that works through its prefetched messages and acknowledges them
// one by one. Waking the reader for each acknowledgement costs more than handling it, so the reader
// pauses to let them accumulate.
type ackTrickle struct {
	acks    int    // consecutive ones without a response, since the last delivery
	written uint64 // the number of deliveries when the count began
}

const (
	// trickleAcks acknowledgements that caused no delivery show that no message waits for them.
	trickleAcks = 8
	// trickleFlood acknowledgements in one read need no pause to accumulate.
	trickleFlood = 128
	// tricklePause is the length of the pause. It also delays any command that follows.
	tricklePause = time.Millisecond
)

// observe takes the commands of one read and the session's number of deliveries, and reports
// whether the reader should pause before the next read.
func (t *ackTrickle) observe(cmds []message.Command, written uint64) (pause bool) {
	if written != t.written {
		*t = ackTrickle{written: written}
	}
	handled := t.acks // by the loop, before this read
	for _, c := range cmds {
		if run, ok := c.(*ackRun); ok {
			c = &run.MessageAck
			t.acks += int(run.more)
		}
		a, ok := c.(*message.MessageAck)
		if !ok || a.ResponseRequired || !a.Transaction.IsZero() {
			t.acks = 0
			return false
		}
	}
	t.acks += len(cmds)
	return handled >= trickleAcks && t.acks-handled < trickleFlood
}
