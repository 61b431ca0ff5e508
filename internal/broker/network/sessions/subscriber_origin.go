package sessions

import (
	"cmp"
	"slices"

	"hopwire/internal/broker/network/roaming"
	"hopwire/internal/domain/message"
)

// Subscriptions that were separate have collected the same messages, and share no history. When
// they are merged, all their messages get the redelivered flag. This file tells such namesakes from
// the copies that one subscription leaves behind as it moves, which need no flag.

// origin identifies the subscription from which a session descends. Sessions with one origin are no
// namesakes. Sessions with different origins may be.
type origin struct {
	connect roaming.ConnectTime
	broker  message.BrokerID // another broker, and only if connect is not unique among brokers
}

func originOf(continued, connect roaming.ConnectTime, broker message.BrokerID) origin {
	if connect = cmp.Or(continued, connect); connect > standInTime {
		return origin{connect: connect}
	}
	return origin{connect, broker}
}

func (s *subscriber) ownOrigin() origin {
	return originOf(s.continued, s.header.ConnectTime, "")
}

func (st *sessionState) origin() origin {
	var broker message.BrokerID
	if !st.isOwn() {
		broker = st.from.Broker()
	}
	return originOf(st.Continued, st.ConnectTime, broker)
}

// countOrigins returns the number of origins among the session and the session states of a claim.
// A broker may have sent its state several times, over different paths.
func (s *subscriber) countOrigins(cl *claim) int {
	// A session that is Taken has the origin of its successor. It counts only as a sign of a
	// successor that may not have answered.
	haveAllAnswered := !cl.incomplete && !s.t.network.Directory().AnyAway()
	origins := map[origin]bool{}
	if len(s.subscriptions) > 0 && (!s.header.Taken || !haveAllAnswered) {
		origins[s.ownOrigin()] = true
	}
	for _, st := range cl.states {
		isSuccessorKnown := haveAllAnswered || st.ConnectTime <= s.header.Merged
		if len(st.Subscriptions) > 0 && (!st.Taken || !isSuccessorKnown) {
			origins[st.origin()] = true
		}
	}
	return len(origins)
}

// continuedAfter returns the value of continued for when the session has taken over for a claim.
func (s *subscriber) continuedAfter(cl *claim) roaming.ConnectTime {
	var all []roaming.ConnectTime
	if len(s.subscriptions) > 0 && !s.header.Taken {
		all = append(all, s.continued)
	}
	for _, st := range cl.states {
		if len(st.Subscriptions) > 0 && !st.Taken {
			all = append(all, st.Continued)
		}
	}
	for _, st := range cl.kept {
		if !st.Taken {
			all = append(all, st.ConnectTime)
		}
	}
	if all = slices.Compact(all); len(all) != 1 || all[0] <= standInTime {
		return 0
	}
	return all[0]
}
