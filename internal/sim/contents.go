package sim

import (
	"cmp"
	"math"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/internal/store/record"
)

// Backlog is a queue or a durable subscription on a broker's disk.
type Backlog struct {
	Destination  message.Destination
	Subscription *store.Subscription // nil for a queue
	Messages     []*message.Message
}

// Backlogs reads the broker's disk, also while the broker is down. It includes the empty queues and
// subscriptions. The store must not be replicated.
func (n *Node) Backlogs() []Backlog { return n.readDisk(false) }

// Kept is Backlogs for the consumed messages that queues keep.
func (n *Node) Kept() []Backlog { return n.readDisk(true) }

// HasLackedSpace reports whether one of the broker's disks has ever been given a limit.
func (n *Node) HasLackedSpace() bool {
	for _, m := range n.machines() {
		if m.HasLackedSpace() {
			return true
		}
	}
	return n.wasLimited
}

func (n *Node) readDisk(ofConsumed bool) (all []Backlog) {
	headers, err := n.disk.store.Headers()
	if err != nil {
		panic(err)
	}
	for i := range headers {
		h := &headers[i]
		if role := record.RoleOf(h); role != record.RoleQueue && role != record.RoleSubscription {
			continue
		}
		queue, isKept := h.KeptOf()
		if isKept != ofConsumed {
			continue
		}
		all = append(all, Backlog{Destination: cmp.Or(queue, h.Destination),
			Subscription: h.Subscription, Messages: n.readMessages(h)})
	}
	return all
}

// preparedSends returns the messages that the prepared XA branches on the broker's disk have sent.
func (n *Node) preparedSends() (all []*message.Message) {
	headers, err := n.disk.store.Headers()
	if err != nil {
		panic(err)
	}
	for i := range headers {
		if h := &headers[i]; record.RoleOf(h) == record.RolePrepared {
			all = append(all, n.readMessages(h)...)
		}
	}
	return all
}

func (n *Node) readMessages(h *store.Header) (all []*message.Message) {
	for band := range h.AllBands() {
		page, err := n.disk.store.Page(store.PageRequest{Dest: h.ID, From: band.Head,
			To: band.Reserved, Count: math.MaxInt32, Bytes: math.MaxInt64})
		if err != nil {
			panic(err)
		}
		for _, stored := range page {
			if stored.Message != nil {
				all = append(all, stored.Message)
			}
		}
	}
	return all
}
