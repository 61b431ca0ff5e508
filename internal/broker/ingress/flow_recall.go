package ingress

import "hopwire/internal/broker/lists"

// With roamingClients, another broker may hold a grant to confirm the messages of a group at once
// (package network/groups). A send or a commit then waits until that grant has been recalled. The
// send waits in the list of its connection's resends, and so do the sends that follow either.

// Recall is that wait, for one send or one commit.
type Recall struct {
	hasBegun bool
	left     int     // the answers that are missing
	sender   *Sender // nil for sends that were read back from the store
	commit   func()  // nil for a send
}

// recalls is the part of a Sender with its recalls.
type recalls struct {
	open    []*Recall // oldest first
	commits int       // how many of them are for commits
	// isHolding means that the first waiting send waits for one of them.
	isHolding bool
	followers []func() // see AfterRecalls
}

// Await implements dest.Awaiter.
func (r *Recall) Await() (proceed func()) {
	r.left++
	if sd := r.sender; sd != nil && r.left == 1 {
		sd.recalls.open = append(sd.recalls.open, r)
		if r.commit != nil {
			sd.recalls.commits++
		}
	}
	return func() {
		r.left--
		if r.left == 0 {
			r.end()
		}
	}
}

func (r *Recall) end() {
	sd := r.sender
	if sd != nil {
		if open := &sd.recalls.open; (*open)[0] == r {
			*open = (*open)[1:]
		} else {
			lists.Remove(open, r)
		}
		if r.commit != nil {
			sd.recalls.commits--
		}
	}
	if r.commit != nil {
		r.commit()
	}
	if sd != nil && sd.recalls.isHolding {
		sd.recalls.isHolding = false
		sd.askAboutResends()
	}
	if sd != nil && !sd.HasRecalls() {
		for _, f := range sd.recalls.followers {
			sd.in.rt.Soon(f)
		}
		sd.recalls.followers = nil
	}
}

// awaitsRecall reports whether a client's send must wait. The first call begins the recall. A send
// in a transaction needs none, because it gets its order time at the commit.
func (s *Send) awaitsRecall() bool {
	sd := s.sender
	if !s.recall.hasBegun && s.tx == nil && s.purpose == Now {
		s.recall = Recall{hasBegun: true, sender: sd}
		s.in.dests.RecallSendGrants(s.Message, &s.recall)
	}
	return s.recall.left > 0 || sd.recalls.commits > 0
}

// AwaitsRecall reports whether the commit of some sends must wait. If so, retry is called later. r
// belongs to their transaction, which waits only once.
func (in *Ingress) AwaitsRecall(r *Recall, sends []*Send, retry func()) bool {
	if !in.rt.Roaming || len(sends) == 0 {
		return false
	}
	r.commit = retry
	if !r.hasBegun {
		r.hasBegun = true
		r.sender = sends[0].sender
		for _, s := range sends {
			if s.purpose == Now {
				in.dests.RecallSendGrants(s.Message, r)
			}
		}
	}
	return r.left > 0
}

// HasRecalls reports whether a send or a commit of the connection waits for a recall.
func (sd *Sender) HasRecalls() bool { return len(sd.recalls.open) > 0 }

// AfterRecalls calls f in a later event, once HasRecalls has become false. It must be true now.
func (sd *Sender) AfterRecalls(f func()) { sd.recalls.followers = append(sd.recalls.followers, f) }
