package peering

import (
	"slices"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
)

// A group's later messages wait for those in doubt for as long as the peer seems reachable.

// doubtedGroups has the grouped messages in doubt of one queue. Some may have been settled since.
type doubtedGroups struct {
	entries map[string][]*queue.Entry
	// added is journal.Forwarding.Doubts at the time when entries was made.
	added uint64
}

// awaitsDoubt reports whether a message must wait for one of its group that is in doubt.
func (p *Peering) awaitsDoubt(d *dest.Destination, m *message.Message) bool {
	if m.GroupID == "" || d.Forwarding.Doubts == 0 {
		return false
	}
	st := p.state.Get(d)
	if st.doubted == nil || st.doubted.added != d.Forwarding.Doubts {
		st.doubted = doubtedGroupsOf(d)
	}
	groups := st.doubted
	list := groups.entries[m.GroupID]
	for len(list) > 0 && (list[0].Removed() || !list[0].InDoubt()) {
		list = list[1:]
		groups.entries[m.GroupID] = list
	}
	return len(list) > 0 && slices.ContainsFunc(list[0].InDoubtPeers,
		func(peer message.BrokerID) bool { return p.doubts.SeemsReachable(d, peer) })
}

func doubtedGroupsOf(d *dest.Destination) *doubtedGroups {
	g := &doubtedGroups{entries: map[string][]*queue.Entry{}, added: d.Forwarding.Doubts}
	d.Queue.EachHeld(func(e *queue.Entry) {
		if group := e.Message.GroupID; group != "" && e.InDoubt() {
			g.entries[group] = append(g.entries[group], e)
		}
	})
	return g
}

func (p *Peering) wakeGroupsOf(d *dest.Destination) {
	if st := p.state.Peek(d); st != nil && st.doubted != nil {
		st.doubted = nil
		d.ConsumersChanged()
	}
}
