package sim

import (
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
func (n *Node) Backlogs() (all []Backlog) {
	headers, err := n.disk.store.Headers()
	if err != nil {
		panic(err)
	}
	for i := range headers {
		h := &headers[i]
		if role := record.RoleOf(h); role != record.RoleQueue && role != record.RoleSubscription {
			continue
		}
		b := Backlog{Destination: h.Destination, Subscription: h.Subscription}
		for band := range h.AllBands() {
			page, err := n.disk.store.Page(store.PageRequest{Dest: h.ID, From: band.Head,
				To: band.Reserved, Count: math.MaxInt32, Bytes: math.MaxInt64})
			if err != nil {
				panic(err)
			}
			for _, stored := range page {
				if stored.Message != nil {
					b.Messages = append(b.Messages, stored.Message)
				}
			}
		}
		all = append(all, b)
	}
	return all
}
