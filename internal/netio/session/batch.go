package session

import (
	"sync"

	"hopwire/internal/domain/message"
)

// maxKeptCommands is the largest capacity that a batch keeps for its next use.
const maxKeptCommands = 1024

// Batch is the commands of one socket read, which the loop handles as one event. A Reader may use
// it only during its call of ReadBatch.
type Batch struct {
	s           *Session
	cmds        []message.Command
	next        int // the first of cmds that has not been handled
	acks        Acks
	run         func()       // b.handle, bound once to save an allocation per batch
	lockstep    bool         // the reader waits until the loop has handled this batch
	frame       *reservation // of a large frame in it; released once it is handled
	queuedBytes int64        // its part of pressure.queuedBytes
	closeReason string
	idle        bool                   // see PeerIdle
	decoded     func(*message.Message) // see Hub.OnDecoded
}

// batches are pooled across sessions, so that an idle session holds only the one that it is reading
// into.
var batches sync.Pool

func newBatch(s *Session) *Batch {
	b, ok := batches.Get().(*Batch)
	if !ok {
		b = new(Batch)
		b.run = b.handle
	}
	b.s = s
	b.decoded = s.cfg.Hub.decoded
	return b
}

// Add appends a command. The session itself answers a *message.KeepAliveInfo that requires a
// response; all other commands go to Handler.Receive.
func (b *Batch) Add(c message.Command) {
	b.cmds = append(b.cmds, c)
	if b.decoded != nil {
		if m, ok := c.(*message.Message); ok {
			b.decoded(m)
		}
	}
}

// Acks returns pooled memory for the acknowledgements of this batch.
func (b *Batch) Acks() *Acks { return &b.acks }

// PeerIdle reports that the read held a keep-alive, which a peer sends when it has nothing else to
// send. The session then gives back the memory that it needed while the peer was busy.
func (b *Batch) PeerIdle() { b.idle = true }

// CloseAfter closes the session once the commands of this batch are handled. Unlike an error from
// ReadBatch, it lets their responses reach the peer. why must not be empty.
func (b *Batch) CloseAfter(why string) { b.closeReason = why }

// enterQueue counts a batch that is passed to the loop.
func (b *Batch) enterQueue() {
	b.queuedBytes = batchBytes + int64(len(b.cmds))*messageBytes
	b.s.cfg.Hub.pressure.queuedBytes.Add(b.queuedBytes)
}

// leaveQueue undoes enterQueue, if that is still to do.
func (b *Batch) leaveQueue() {
	if b.queuedBytes > 0 {
		b.s.cfg.Hub.pressure.queuedBytes.Add(-b.queuedBytes)
		b.queuedBytes = 0
	}
}

// handle runs on the loop.
func (b *Batch) handle() {
	b.leaveQueue() // a batch that waits for a login must not restrain other sessions
	if s := b.s; s.suspended || !b.execute() {
		s.stalled = append(s.stalled, b)
	}
}

// Suspend stops passing commands to the handler, from the next command on, while a command waits.
// A guarded session reads nothing more meanwhile, and any other at most readAhead batches.
func (s *Session) Suspend() {
	s.suspended = true
	s.watchLogin(minAbandonPoll)
}

// Resume passes on the commands that have arrived since Suspend, in order.
func (s *Session) Resume() {
	s.suspended = false
	for len(s.stalled) > 0 && s.stalled[0].execute() {
		s.stalled = s.stalled[1:]
	}
	if down := s.lateDown; down != nil && !s.suspended {
		s.lateDown = nil
		down()
	}
}

// execute handles the remaining commands and lets the reader fill another batch. It reports false
// if a command has suspended the session before that.
func (b *Batch) execute() bool {
	s := b.s
	for b.next < len(b.cmds) && !s.closed {
		c := b.cmds[b.next]
		b.next++
		if k, ok := c.(*message.KeepAliveInfo); ok && k.ResponseRequired {
			// The answer carries the id of the request, as ActiveMQ's does.
			answer := &message.KeepAliveInfo{}
			answer.CommandID = k.CommandID
			s.Send(answer)
			continue
		}
		if run, ok := c.(*ackRun); ok {
			s.receiveRun(run)
		} else {
			s.cfg.Handler.Receive(c)
		}
		if s.suspended {
			return false
		}
	}
	if b.closeReason != "" {
		s.Close(b.closeReason)
	}
	lockstep := b.lockstep
	b.release()
	if s.isPaused() {
		s.heldBatches++
	} else {
		s.free <- struct{}{}
	}
	if lockstep {
		select {
		case s.orders <- readOn:
		default: // the connection is closed, and the reader no longer waits
		}
	}
	return true
}

// release frees everything that the batch holds, and returns it to the pool.
func (b *Batch) release() {
	b.s.cfg.Hub.frames.release(b.frame)
	b.leaveQueue()
	b.acks.Reset()
	clear(b.cmds)
	if b.cmds = b.cmds[:0]; cap(b.cmds) > maxKeptCommands || b.idle && cap(b.cmds) > 1 {
		b.cmds = nil
	}
	b.s, b.frame, b.closeReason, b.next, b.idle = nil, nil, "", 0, false
	batches.Put(b)
}
