package network

import (
	"slices"
	"strconv"
	"strings"

	"hopwire/internal/message"
)

// Fed says of a virtual topic's message that a broker on its way has put a copy into a queue, and
// that bridges bring that copy to the queue's consumers here: another would be one too many.
type Fed struct {
	Queue message.Destination
	Reach Reach
	// Detour is how many hops that copy has made more than the message, which is its Shortcut.
	Detour int
}

// Reach is how many links behind a broker consumers may be for a copy to come to them.
type Reach int

// The reaches that are no number of links.
const (
	Nowhere  Reach = -1 // not even at the broker itself
	ByRoutes Reach = -2 // as far as routes go
	Anywhere Reach = -3
)

// Over gives what is left of a reach at the end of a link, which has its own.
func (r Reach) Over(link Reach) Reach {
	switch {
	case r == Anywhere:
		return link
	case r == ByRoutes && link == ByRoutes:
		return ByRoutes
	case r <= 0 || link == Nowhere:
		return Nowhere
	case link == Anywhere:
		return r - 1
	}
	return min(r-1, max(link, 0))
}

// Covers reports whether the consumers behind a subscription are within the reach.
func (r Reach) Covers(s *Subscription) bool {
	return r == Anywhere || r == ByRoutes && s.Routed || len(s.Info.BrokerPath) <= int(r)
}

// A Fed travels behind the Targets, as "fed REACH QUEUE" or "fed REACH+DETOUR QUEUE": an older
// broker finds no such target. fedBytes bounds those of one message.
const (
	fedPrefix = "fed "
	fedBytes  = 64 << 10
)

// cluster divides the field of that name.
func cluster(m *message.Message) (targets, fed []message.BrokerID) {
	if m.Rare == nil {
		return nil, nil
	}
	all := m.Rare.Cluster
	switch i := slices.IndexFunc(all, func(id message.BrokerID) bool {
		return strings.HasPrefix(string(id), fedPrefix)
	}); i {
	case -1:
		return all, nil
	case 0:
		return nil, all
	default:
		return all[:i:i], all[i:]
	}
}

// HasFed reports whether a message names queues that were fed.
func HasFed(m *message.Message) bool {
	_, fed := cluster(m)
	return fed != nil
}

// FedOf gives the queues that were fed; what cannot be read is left out.
func FedOf(m *message.Message) (all []Fed) {
	_, fed := cluster(m)
	for _, text := range fed {
		number, name, _ := strings.Cut(strings.TrimPrefix(string(text), fedPrefix), " ")
		number, more, _ := strings.Cut(number, "+")
		detour, _ := strconv.ParseUint(more, 10, 15) // as in ShortcutOf
		if n, err := strconv.Atoi(number); err == nil && name != "" {
			all = append(all, Fed{message.Destination{Kind: message.Queue, Name: name}, Reach(n),
				int(detour)})
		}
	}
	return all
}

// SetFed changes them, for a message that is not shared.
func SetFed(m *message.Message, all []Fed) {
	if len(all) == 0 && !HasFed(m) {
		return
	}
	r, size := m.Few(), 0
	targets, _ := cluster(m)
	r.Cluster = slices.Clip(targets)
	for _, f := range all {
		if f.Reach == Nowhere {
			continue
		}
		text := fedPrefix + strconv.Itoa(int(f.Reach))
		if f.Detour > 0 {
			text += "+" + strconv.Itoa(f.Detour)
		}
		text += " " + f.Queue.Name
		if size += len(text); size > fedBytes {
			break
		}
		r.Cluster = append(r.Cluster, message.BrokerID(text))
	}
	m.SetRare(r)
}
