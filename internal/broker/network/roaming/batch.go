package roaming

import "hopwire/internal/domain/message"

// When a link opens, each broker claims all its sessions again. When a broker dies, each neighbour
// claims all the sessions that it keeps for that broker. Such claims share one command on each
// link, and the receiver handles them as if they had come one by one.

// idStep is the difference between consecutive IDs in a batch of claims. It keeps the IDs odd.
const idStep = 2

// maxBatchBytes limits the client ids and logins of a batch, which a client can make long.
const maxBatchBytes = 64 << 10

type batch struct {
	isOpen bool
	links  []*neighbour // the links that may have unsent claims
	floods int          // calls of channels.Table.NoteFlood, deferred until the claims are sent
}

// unsentClaims is a link's command that is not sent yet, so that further claims can be added to it.
type unsentClaims struct {
	*command // nil if no claim waits
	bytes    int
}

// inBatch calls f, and combines the claims that f floods into one command for each link.
func (w *Network) inBatch(f func()) {
	if w.batch.isOpen {
		f()
		return
	}
	w.batch.isOpen = true
	f()
	b := w.batch
	w.batch = batch{}
	for _, n := range b.links {
		n.sendUnsent()
	}
	for range b.floods {
		w.channels.NoteFlood()
	}
}

// addToBatch adds a flooded claim to the command that inBatch will send to a neighbour. If it
// returns false, the caller must send x.
func (w *Network) addToBatch(n *neighbour, x *command) bool {
	if !w.batch.isOpen || x.Claim == nil || x.Echo {
		return false
	}
	// Consecutive IDs are from one batch of one broker, so the claims have the same path.
	u := &n.unsent
	isNext := u.command != nil && x.ID == u.idOfMore(len(u.More))
	if isNext && x.IsCovered == u.IsCovered && x.Claim.For == u.Claim.For && u.bytes < maxBatchBytes {
		u.More = append(u.More, x.Claim.withFor(""))
		u.bytes += x.Claim.nameBytes()
		return true
	}
	n.sendUnsent()
	u.command = new(*x)
	w.batch.links = append(w.batch.links, n)
	return true
}

func (n *neighbour) sendUnsent() {
	if x := n.unsent.command; x != nil {
		n.unsent = unsentClaims{}
		n.send(x)
	}
}

func (x *command) idOfMore(i int) uint64 { return x.ID + idStep*uint64(i+1) }

func (c *Claim) withFor(absent message.BrokerID) Claim {
	changed := *c
	changed.For = absent
	return changed
}

func (c *Claim) nameBytes() int {
	bytes := len(c.ClientID) + len(c.Login) + len(c.User)
	if c.Connection != nil {
		bytes += len(c.Connection.ID)
	}
	if c.Namesake != nil {
		bytes += len(c.Namesake.Topic) + len(c.Namesake.User)
	}
	return bytes
}

// onClaims handles a flooded claim, and the other claims of its batch (command.More).
func (w *Network) onClaims(from *neighbour, x *command) (valid bool) {
	more := x.More
	if more == nil {
		w.onFlood(from, x)
		return true
	}
	for i := range more {
		if x.Echo || !more[i].valid() {
			return false
		}
	}
	x.More = nil
	w.inBatch(func() {
		w.onFlood(from, x)
		for i, c := range more {
			next := *x
			next.ID = x.idOfMore(i)
			next.Claim = new(c.withFor(x.Claim.For))
			w.onFlood(from, &next)
		}
	})
	return true
}
