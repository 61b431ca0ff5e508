package queue

import (
	"fmt"
	"testing"
	"time"

	"hopwire/internal/domain/message"
)

// eager takes or refuses every entry, and is never full.
type eager struct{ refuse bool }

func (*eager) Gate(time.Duration) message.Decision { return message.Decision{} }

func (s *eager) DecideEntry(*Entry, time.Duration) message.Decision {
	if s.refuse {
		return message.Refused(message.SelectorNoMatch)
	}
	return message.Decision{}
}

func (*eager) Take(c *Entry) bool { return true }

// BenchmarkDispatch measures one entry: it is added, refused by some subscriptions, taken by one,
// and removed.
func BenchmarkDispatch(b *testing.B) {
	const batch = 100
	for _, n := range []int{1, 10, 100} {
		for _, refusing := range []bool{false, true} {
			b.Run(fmt.Sprintf("slots=%d/refusing=%v", n, refusing), func(b *testing.B) {
				h := &testHost{stored: map[uint64]*Entry{}}
				h.q = New(message.Destination{Kind: message.Queue, Name: "q"}, &wall{}, h, 1)
				for i := range n {
					h.q.Attach(&eager{refuse: refusing && i > 0}, Traits{})
				}
				m := &message.Message{}
				entries := make([]*Entry, batch)
				for i := 0; i < b.N; i += batch {
					for k := range entries {
						entries[k] = h.q.Add(m, 0)
					}
					for h.woken {
						h.woken = false
						h.q.Dispatch(NewBudget(h.q.env))
					}
					for _, c := range entries {
						h.q.Remove(c)
					}
				}
			})
		}
	}
}

// wall is an Env over the real clock.
type wall struct{ clock }

var began = time.Now()

func (*wall) Look() time.Duration { return time.Since(began) }
