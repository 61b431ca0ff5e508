package message

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Origin is a broker's own record of where a dead letter has failed. Unlike OriginalDestination, no
// client can set it or see it. It is immutable.
type Origin struct {
	Destination Destination // a queue, or the topic of a durable subscription
	// ClientID and Subscription name the durable subscription. Subscription is "" if there was none.
	ClientID, Subscription string
	// Moved means that an operator has moved or copied the dead letter to another destination. It
	// belongs to that destination now, and the record only tells a retry where to return it.
	Moved bool
}

// Origin returns the record of a dead letter, or nil if the message has none.
func (m *Message) Origin() *Origin {
	if m.Extra == nil {
		return nil
	}
	return m.Extra.Origin
}

// SetOrigin replaces the record of a message, which must not be shared. o may be nil.
func (m *Message) SetOrigin(o *Origin) {
	extra := m.Extras()
	extra.Origin = o
	m.SetExtra(extra)
}

// BelongsTo returns the destination whose permissions decide which operators may see and change a
// message in the destination at. For a dead letter, that is its origin.
func (m *Message) BelongsTo(at Destination) Destination {
	if o := m.Origin(); o != nil && !o.Moved {
		return o.Destination
	}
	return at
}

// AfterMove returns the record for a message that an operator moves or copies. o may be nil.
func (o *Origin) AfterMove() *Origin {
	if o == nil {
		return nil
	}
	moved := *o
	moved.Moved = true
	return &moved
}

// In a store and between brokers, an Origin is this entry of the cluster field:
//
//	fed dead "DESTINATION" "CLIENT ID" "SUBSCRIPTION" [moved]
//
// Release 0.9.0 takes it for an invalid network.FedQueue. So it ignores the entry, shows it to no
// client, and has never stored one that a client has sent.
const (
	originPrefix = "fed dead"
	movedSuffix  = " moved"
)

// The prefixes of a network.Publication, which must stay the last entry of the cluster field.
const (
	AgePrefix       = "<age "
	PublishedPrefix = "<published "
)

// IsPublication reports whether an entry of the cluster field is a network.Publication.
func IsPublication(entry BrokerID) bool {
	text := string(entry)
	return strings.HasPrefix(text, AgePrefix) || strings.HasPrefix(text, PublishedPrefix)
}

func isOrigin(entry BrokerID) bool { return strings.HasPrefix(string(entry), originPrefix) }

// Entry returns the record as an entry of the cluster field.
func (o *Origin) Entry() BrokerID {
	entry := fmt.Sprintf("%s %+q %+q %+q", originPrefix, o.Destination, o.ClientID, o.Subscription)
	if o.Moved {
		entry += movedSuffix
	}
	return BrokerID(entry)
}

// ClusterWithOrigin returns the cluster field with the entry for Origin. It leaves out any other
// entry of that form, such as one that a client of ActiveMQ has put into an imported store.
func (e Extra) ClusterWithOrigin() []BrokerID {
	all := without(e.Cluster, isOrigin)
	if e.Origin == nil {
		return all
	}
	return withEntry(all, e.Origin.Entry())
}

// without returns a cluster field without some entries. It does not modify its argument.
func without(cluster []BrokerID, drops func(BrokerID) bool) []BrokerID {
	if !slices.ContainsFunc(cluster, drops) {
		return cluster
	}
	return slices.DeleteFunc(slices.Clone(cluster), drops)
}

// withEntry returns a cluster field with one more entry, which only a publication follows. It does
// not modify its argument.
func withEntry(cluster []BrokerID, entry BrokerID) []BrokerID {
	at := len(cluster)
	if at > 0 && IsPublication(cluster[at-1]) {
		at--
	}
	return slices.Insert(slices.Clip(cluster), at, entry)
}

// CutOrigin removes the entry of an Origin from a cluster field. It returns a nil record if there
// is no valid entry.
func CutOrigin(cluster []BrokerID) (rest []BrokerID, o *Origin) {
	i := slices.IndexFunc(cluster, isOrigin)
	if i < 0 {
		return cluster, nil
	}
	return slices.Concat(cluster[:i], cluster[i+1:]), parseOrigin(string(cluster[i]))
}

func parseOrigin(entry string) *Origin {
	var fields [3]string
	rest := strings.TrimPrefix(entry, originPrefix)
	for i := range fields {
		rest = strings.TrimPrefix(rest, " ")
		quoted, err := strconv.QuotedPrefix(rest)
		if err != nil {
			return nil
		}
		fields[i], _ = strconv.Unquote(quoted) // QuotedPrefix has checked it
		rest = rest[len(quoted):]
	}
	for kind := Queue; kind <= TempTopic; kind++ {
		if name, is := strings.CutPrefix(fields[0], kindPrefix[kind]); is {
			return &Origin{Destination: Destination{Kind: kind, Name: name}, ClientID: fields[1],
				Subscription: fields[2], Moved: rest == movedSuffix}
		}
	}
	return nil
}
