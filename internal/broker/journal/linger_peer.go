package journal

// A Hopwire peer keeps a queue message on its own disk until it is confirmed, so the write here can
// linger: several messages then share a sync, and those that are consumed meanwhile are never
// written. But a peer that has used up its window sends nothing until the confirmation, and a
// policy on its side can make that window as small as two. So the journal waits only for as many
// messages as the peers have shown that they send without a confirmation.

const (
	// leastPeerWindow is what every peer with a prefetchSize above 1 allows; see peering.windowOf.
	leastPeerWindow = 2
	// maxPeerWindow is where a larger batch no longer saves much.
	maxPeerWindow = 16
	// proofsPerStep slows the growth, because the message that seems to prove a larger window may be
	// from another peer.
	proofsPerStep = 4
)

// peerWindow estimates how many messages the peers send without a confirmation.
type peerWindow struct {
	proofs    int  // how often a message has arrived while a full batch was being written
	collected int  // peers' messages in the collected batch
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

// endBatch is called as the collected batch is written. If it has waited in vain, the peers may
// have been held up, so the limit falls to the number that they have sent.
func (w *peerWindow) endBatch(hasTimedOut bool) {
	w.wasFull = w.collected >= w.limit()
	if hasTimedOut && w.collected > 0 && !w.wasFull {
		w.proofs = max(0, w.collected-leastPeerWindow) * proofsPerStep
	}
	w.collected = 0
}

// LingerForPeer declares that the open write group has a peer's message, whose callbacks can wait
// until the batch has enough such groups.
func (j *Journal) LingerForPeer() {
	l := &j.linger
	if isFull := l.peers.add(j.busy); isFull {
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
