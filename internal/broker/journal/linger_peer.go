package journal

import (
	"slices"

	"hopwire/internal/domain/message"
)

// A Hopwire peer keeps a queue message on its own disk until it is confirmed, so the write here can
// linger: several messages then share a sync, and those that are consumed meanwhile are never
// written. But a peer that has used up its window sends nothing until the confirmation, and a
// policy on its side can make that window as small as two. So the journal waits only for as many
// messages as a peer has shown that it sends without a confirmation.

const (
	// leastPeerWindow is what every peer with a prefetchSize above 1 allows; see peering.windowOf.
	leastPeerWindow = 2
	// maxPeerWindow limits how many messages of a peer a sync waits for. More would save little.
	maxPeerWindow = 16
	// proofsPerStep slows the growth, because the message that seems to prove a larger window may be
	// from another subscription.
	proofsPerStep = 4
)

// peerWindow estimates how many messages are sent without a confirmation.
type peerWindow struct {
	proofs    int  // how often a message has arrived while a full batch was being written
	collected int  // messages in the collected batch
	wasFull   bool // the previous batch had at least limit of them
}

func (w *peerWindow) limit() int {
	return min(leastPeerWindow+w.proofs/proofsPerStep, maxPeerWindow)
}

// add counts a message, and reports whether the batch is full.
func (w *peerWindow) add(isWriting bool) bool {
	if isWriting && w.wasFull && w.collected == 0 && w.limit() < maxPeerWindow {
		w.proofs++
	}
	w.collected++
	return w.collected >= w.limit()
}

// endBatch is called as the collected batch is written. If it has waited in vain, the sender may
// have been held up, so the limit falls to the number that it has sent.
func (w *peerWindow) endBatch(hasTimedOut bool) {
	w.wasFull = w.collected >= w.limit()
	if hasTimedOut && w.collected > 0 && !w.wasFull {
		w.proofs = max(0, w.collected-leastPeerWindow) * proofsPerStep
	}
	w.collected = 0
}

// peerStream is the messages of one peer for one queue.
type peerStream struct {
	peer  message.BrokerID
	queue message.Destination
	peerWindow
}

// peerWindows has an estimate for each stream, so that a busy one cannot hide another's small
// window. It has one for all together too, because the queues of a wildcard share a window.
type peerWindows struct {
	all     peerWindow
	streams []peerStream // of this batch and the one before, so at most 2*maxPeerWindow
}

// add counts a message, and reports whether the batch is full.
func (p *peerWindows) add(peer message.BrokerID, queue message.Destination, isWriting bool) bool {
	if p.all.collected >= p.all.limit() {
		return true
	}
	i := slices.IndexFunc(p.streams, func(s peerStream) bool {
		return s.peer == peer && s.queue == queue
	})
	if i < 0 {
		i = len(p.streams)
		p.streams = append(p.streams, peerStream{peer: peer, queue: queue})
	}
	isStreamFull := p.streams[i].add(isWriting)
	return p.all.add(isWriting) || isStreamFull
}

func (p *peerWindows) endBatch(hasTimedOut bool) {
	p.all.endBatch(hasTimedOut)
	p.streams = slices.DeleteFunc(p.streams, func(s peerStream) bool { return s.collected == 0 })
	for i := range p.streams {
		p.streams[i].endBatch(hasTimedOut)
	}
}

// LingerForPeer declares that the open write group has a peer's message, whose callbacks can wait
// until the batch has enough such groups.
func (j *Journal) LingerForPeer(peer message.BrokerID, queue message.Destination) {
	l := &j.linger
	if isFull := l.peers.add(peer, queue, j.busy); isFull {
		j.Hurry()
		return
	}
	j.AllowLinger()
	if isAlone := len(j.next.groups) == 1 && j.next.groups[0] == j.open; isAlone {
		l.until = j.rt.Mono() + l.delay
	}
	for _, w := range j.next.waits {
		if w.group == j.open {
			l.patientWaits++
		}
	}
}
