package inflight

import (
	"fmt"
	"testing"

	"hopwire/internal/domain/message"
)

// BenchmarkWindow measures one message in a full window: it is added, acknowledged as part of a
// range, and removed.
func BenchmarkWindow(b *testing.B) {
	const prefetch = 1000
	for _, each := range []int{1, 100} {
		b.Run(fmt.Sprintf("range=%d", each), func(b *testing.B) {
			w := New(prefetch, true)
			messages := make([]*message.Message, 2*prefetch)
			for i := range messages {
				messages[i] = &message.Message{ID: message.MessageID{Sequence: int64(i)}}
			}
			next := 0
			add := func() {
				w.Add(nil, messages[next%len(messages)], queueA, 0)
				next++
			}
			for range prefetch {
				add()
			}
			a := message.MessageAck{Destination: queueA, Type: message.StandardAck,
				HasFirst: true, HasLast: true, Count: int32(each)}
			b.ReportAllocs()
			for i := 0; i < b.N; i += each {
				first := next - prefetch
				a.First = messages[first%len(messages)].ID
				a.Last = messages[(first+each-1)%len(messages)].ID
				r, err := w.Find(&a)
				if err != nil {
					b.Fatal(err)
				}
				w.Take(r, func(*Entry) {})
				for range each {
					add()
				}
			}
		})
	}
}
