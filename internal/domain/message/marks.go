package message

import (
	"slices"
	"strconv"
	"strings"
)

// Marks are facts that brokers record about a message. No client can see or set them. The bits are
// stored and sent, so new bits go at the end.
type Marks uint8

const (
	// StoredUnasked means that the message is persistent only because its sender has asked for a
	// confirmation. It is stored, but it expires and is discarded as a non-persistent message.
	StoredUnasked Marks = 1 << iota
	// ConsumerFailed means that a consumer's failure has raised the message's RedeliveryCounter.
	// Without this mark, a count of 1 only says that the message may be a repeat.
	ConsumerFailed
)

// Has reports whether a mark is set.
func (all Marks) Has(mark Marks) bool { return all&mark != 0 }

// In a store and between brokers, the marks are this entry of the cluster field:
//
//	fed marks NUMBER
//
// Release 0.10.0 takes it for an invalid network.FedQueue. So it ignores the entry, shows it to no
// client, and has never stored one that a client has sent.
const marksPrefix = "fed marks "

func isMarks(entry BrokerID) bool { return strings.HasPrefix(string(entry), marksPrefix) }

// AddTo returns a cluster field with the entry for the marks, or without such an entry if no mark
// is set. It does not modify its argument.
func (all Marks) AddTo(cluster []BrokerID) []BrokerID {
	cluster = without(cluster, isMarks)
	if all == 0 {
		return cluster
	}
	return withEntry(cluster, BrokerID(marksPrefix+strconv.Itoa(int(all))))
}

// CutMarks removes the entry of the marks from a cluster field. An invalid entry has no marks.
func CutMarks(cluster []BrokerID) (rest []BrokerID, all Marks) {
	i := slices.IndexFunc(cluster, isMarks)
	if i < 0 {
		return cluster, 0
	}
	bits, _ := strconv.ParseUint(strings.TrimPrefix(string(cluster[i]), marksPrefix), 10, 64)
	return slices.Concat(cluster[:i], cluster[i+1:]), Marks(bits) & (StoredUnasked | ConsumerFailed)
}

// ResetRedeliveries gives the message the state of one that has never been delivered. The message
// must not be shared.
func (m *Message) ResetRedeliveries() {
	m.RedeliveryCounter = 0
	m.Marks &^= ConsumerFailed
}
