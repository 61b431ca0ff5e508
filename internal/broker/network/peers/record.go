package peers

import (
	"fmt"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// Record is the text of a metadata record with lines of a number and a peer's quoted id. A peer's
// last line counts. A hub therefore appends a change, and only now and then prunes, sorts and
// formats all its peers again. The zero value is empty.
type Record struct {
	Text  []byte // never changed in place, so it can be passed to the store
	spare int    // lines that Append may still add
}

// Rewrite replaces the text with one line for each of the peers.
func (r *Record) Rewrite(peers []message.BrokerID, number func(message.BrokerID) int64) {
	r.Text, r.spare = nil, 0
	for _, peer := range peers {
		r.add(peer, number(peer))
	}
	if len(peers) > network.HubLinks {
		r.spare = len(peers) / 8
	}
}

// Append changes one peer's number. It reports false, and does nothing, if Rewrite is due.
func (r *Record) Append(peer message.BrokerID, number int64) bool {
	if r.spare == 0 {
		return false
	}
	r.spare--
	r.add(peer, number)
	return true
}

func (r *Record) add(peer message.BrokerID, number int64) {
	r.Text = fmt.Appendf(r.Text, "%d %q\n", number, string(peer))
}
