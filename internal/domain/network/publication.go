package network

import (
	"encoding/base64"
	"slices"
	"strconv"
	"strings"
	"time"

	"hopwire/internal/domain/message"
)

// Publication says when a stored topic message was published, and which subscribers were known.
// Brokers on the message's path use it to serve durable subscribers that the origin did not know.
//
// It is the last entry of the message's cluster field, and is lost when the targets are changed.
type Publication struct {
	// Time is the message's age while it crosses a link. In a network durable it is the time of
	// publication, on the monotonic clock of the process that stored the message. Errors can only make
	// the message seem younger, never older. Time is kept in whole milliseconds.
	Time time.Duration
	// Known lists the brokers whose durable subscribers were known along the message's path. Each of
	// them receives a copy unless a connector forbids it. The empty set stands for all brokers.
	Known BrokerSet
}

// The prefixes of a Publication on a link, and in a network durable.
const (
	agePrefix       = message.AgePrefix
	publishedPrefix = message.PublishedPrefix
)

// maxPublicationMs bounds Publication.Time at some 70 years, so that sums cannot overflow.
const maxPublicationMs = 1 << 41

// HasPublication reports whether a message has a Publication in either form.
func HasPublication(m *message.Message) bool {
	if m.Extra == nil || len(m.Extra.Cluster) == 0 {
		return false
	}
	return message.IsPublication(m.Extra.Cluster[len(m.Extra.Cluster)-1])
}

// Send adds the publication to a message that is about to cross a link. m must not be shared.
func (p Publication) Send(m *message.Message) { p.addTo(m, agePrefix) }

// Store adds the publication to a message for a network durable. The message must not be shared.
func (p Publication) Store(m *message.Message) { p.addTo(m, publishedPrefix) }

func (p Publication) addTo(m *message.Message, prefix string) {
	entry := prefix + strconv.FormatInt(p.Time.Milliseconds(), 10) + " " + string(p.Known)
	targets, fed := cluster(m)
	extra := m.Extras()
	extra.Cluster = slices.Concat(targets, fed, []message.BrokerID{message.BrokerID(entry)})
	m.SetExtra(extra)
}

// SentPublication returns what Publication.Send has added. An invalid entry counts as absent.
func SentPublication(m *message.Message) (Publication, bool) { return publication(m, agePrefix) }

// StoredPublication returns what Publication.Store has added.
func StoredPublication(m *message.Message) (Publication, bool) {
	return publication(m, publishedPrefix)
}

func publication(m *message.Message, prefix string) (p Publication, ok bool) {
	if !HasPublication(m) {
		return p, false
	}
	text, ok := strings.CutPrefix(string(m.Extra.Cluster[len(m.Extra.Cluster)-1]), prefix)
	number, known, _ := strings.Cut(text, " ")
	ms, err := strconv.ParseInt(number, 10, 64)
	inRange := -maxPublicationMs <= ms && ms <= maxPublicationMs
	if !ok || err != nil || !inRange || len(known)%brokerHashBytes != 0 {
		return p, false
	}
	return Publication{Time: time.Duration(ms) * time.Millisecond, Known: BrokerSet(known)}, true
}

// BrokerSet is a set of brokers in the form in which it is sent: a sequence of their hashes.
type BrokerSet string

// BrokerHash stands for a broker in a BrokerSet. It is the upper 48 bits of the 64-bit FNV-1a hash
// of the broker's id and a zero byte, in URL base64.
type BrokerHash [brokerHashBytes]byte

const brokerHashBytes = 8

// MaxSetBrokers is the most brokers in a BrokerSet. OpenWire's strings have at most 32,767 bytes.
const MaxSetBrokers = 4000

// HashOf returns the hash of a broker.
func HashOf(id message.BrokerID) (hash BrokerHash) {
	const offset, prime = 14695981039346656037, 1099511628211
	sum := uint64(offset)
	for i := range len(id) {
		sum = (sum ^ uint64(id[i])) * prime
	}
	sum *= prime // hashes an appended zero byte, so that the id's last byte affects the upper bits
	upper := [6]byte{byte(sum >> 56), byte(sum >> 48), byte(sum >> 40), byte(sum >> 32),
		byte(sum >> 24), byte(sum >> 16)}
	base64.RawURLEncoding.Encode(hash[:], upper[:])
	return hash
}

// All yields the hashes of the set.
func (s BrokerSet) All(yield func(BrokerHash) bool) {
	for ; len(s) >= brokerHashBytes; s = s[brokerHashBytes:] {
		var hash BrokerHash
		copy(hash[:], s)
		if !yield(hash) {
			return
		}
	}
}

// Has reports whether a broker is in the set.
func (s BrokerSet) Has(hash BrokerHash) bool {
	for ; len(s) >= brokerHashBytes; s = s[brokerHashBytes:] {
		if string(s[:brokerHashBytes]) == string(hash[:]) {
			return true
		}
	}
	return false
}
