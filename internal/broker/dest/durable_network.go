package dest

import (
	"encoding/json"
	"slices"
	"strconv"

	"hopwire/internal/broker/journal"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
	"hopwire/internal/store"
)

// networkDurableMetaName is the name of the metadata record that holds a network durable
// subscription's Metadata as JSON.
func networkDurableMetaName(id store.DestID) string {
	return "proxy." + strconv.FormatUint(uint64(id), 10)
}

func isNetworkDurable(h *store.Header) bool {
	return h.Subscription != nil && network.DurableKey{Name: h.Subscription.Name}.IsProxy()
}

// ReadNetworkDurables reads the Metadata of all network durable subscriptions from a store.
func ReadNetworkDurables(st journal.MetaReader,
	headers []store.Header) (map[store.DestID]network.DurableMetadata, error) {
	all := map[store.DestID]network.DurableMetadata{}
	for i := range headers {
		if !isNetworkDurable(&headers[i]) {
			continue
		}
		id := headers[i].ID
		text, err := st.Meta(networkDurableMetaName(id))
		if err != nil {
			return nil, err
		}
		// Without valid Metadata the subscription keeps everything until its next link sets it.
		if t := (network.DurableMetadata{}); json.Unmarshal(text, &t) == nil {
			all[id] = t
		}
	}
	return all, nil
}

// DropAll returns the changes that empty a store (deleteAllMessagesOnStartup). next is the result
// of journal.ReadNextID. The ids of the dropped destinations are not reused.
func DropAll(headers []store.Header, next store.DestID) []store.Op {
	var ops []store.Op
	for i := range headers {
		h := &headers[i]
		ops = append(ops, store.Op{Kind: store.DropDestination, Dest: h.ID})
		if isNetworkDurable(h) {
			ops = append(ops, store.Op{Kind: store.PutMeta, Name: networkDurableMetaName(h.ID)})
		}
		next = max(next, h.ID+1)
	}
	return append(ops, journal.PutNextID(next))
}

// SetMetadata replaces and stores the Metadata of a network durable subscription. It sets
// t.Unaddressed.
func (s *Durable) SetMetadata(t *network.DurableMetadata) {
	r, old := s.Dest.r, &s.Metadata
	t.Unaddressed = old.Unaddressed
	if old.Peer != "" && !old.Routed && old.MessageTTL != 1 && (t.Routed || t.Heir != old.Heir) {
		t.Unaddressed = uint64(r.rt.Sequence())
	}
	before, _ := json.Marshal(old) // strings and numbers cannot fail
	after, _ := json.Marshal(t)
	s.Metadata = *t
	if !slices.Equal(before, after) {
		r.journal.PutMeta(networkDurableMetaName(s.Dest.ID), after)
		r.hooks.Router.RoutesChanged(s.Dest.Name)
	}
}

// notForPeer returns why a message is not for the subscription's peer itself, or "".
func (s *Durable) notForPeer(m *message.Message) message.Reason {
	switch t := &s.Metadata; {
	case t.Closed:
	case message.Visited(m.BrokerPath, t.Peer):
		return message.AlreadyVisited
	case t.Routed:
		addressed := len(m.BrokerPath) == 0 || slices.Contains(network.Targets(m), t.Peer)
		if !t.Direct() || t.Bypassed || !addressed {
			return message.OtherRoute
		}
	case t.MessageTTL > -1 && message.Brokers(m.BrokerPath) >= int(t.MessageTTL):
		return message.TTLMessage
	}
	return s.Excludes(m)
}

// Excludes returns why a network durable subscription keeps a message for no broker at all, or "".
func (s *Durable) Excludes(m *message.Message) message.Reason {
	if s.Metadata.Closed {
		return message.NoDemand
	}
	for _, name := range s.Metadata.Excluded {
		if policy.Matches(message.Destination{Kind: message.Topic, Name: name}, m.Destination) {
			return message.Excluded
		}
	}
	return ""
}
