package statistics

import (
	"math"

	"hopwire/internal/broker/dest"
	"hopwire/internal/store"
)

// noMessage is the timestamp of a destination that holds no message.
const noMessage = math.MaxInt64

// readFirstTimestamp calls done with the time at which the broker received the oldest message of a
// queue, or of a topic's durable subscriptions. The call is immediate unless the store is read.
func (p *Plugin) readFirstTimestamp(d *dest.Destination, done func(ms int64)) {
	queues := []*dest.Destination{d}
	for _, b := range d.Bindings {
		queues = append(queues, b.Sub.Dest)
	}
	first, awaited := int64(noMessage), 1
	finishOne := func() {
		if awaited--; awaited == 0 {
			done(first)
		}
	}
	for _, q := range queues {
		if q.Queue == nil {
			continue
		}
		inMemory := q.Queue.OldestInMemory()
		if inMemory != nil {
			first = min(first, inMemory.Message.BrokerInTime)
		}
		seq, isPagedOut := q.Queue.NextPagedOut(0)
		if !isPagedOut || (inMemory != nil && inMemory.Seq < seq) {
			continue
		}
		awaited++
		request := store.PageRequest{Dest: q.ID, From: store.Seq(seq), To: math.MaxUint64, Count: 1}
		p.host.Journal.ReadPage(request, func(page []store.Stored, err error) {
			// A failed read is reported when the queue loads the message.
			if err == nil && len(page) > 0 && page[0].Message != nil {
				first = min(first, page[0].Message.BrokerInTime)
			}
			finishOne()
		})
	}
	finishOne()
}
