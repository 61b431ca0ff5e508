package traffic

import (
	"slices"
	"time"

	"hopwire/internal/domain/message"
)

// How is a way in which messages leave a destination. Its values appear in JSON.
type How string

// The ways of leaving.
const (
	Consumed     How = "consumed"
	Forwarded    How = "forwarded"
	Expired      How = "expired"
	DeadLettered How = "deadLettered"
	Duplicate    How = "duplicate"
	Purged       How = "purged"
	Moved        How = "moved"
	Dropped      How = "dropped"
)

// Exit says how messages have left a destination, and where they went.
type Exit struct {
	How    How
	Reason message.Reason // for Dropped
	// To is the destination that has them now, if it is on this broker, and Peer the broker that
	// they were forwarded to.
	To   message.Destination
	Peer message.BrokerID
}

// DroppedFor returns the exit of messages that were discarded for a reason.
func DroppedFor(r message.Reason) Exit {
	switch r {
	case message.Expired:
		return Exit{How: Expired}
	case message.DuplicateMessage:
		return Exit{How: Duplicate}
	}
	return Exit{How: Dropped, Reason: r}
}

// Departure counts the messages that have taken one exit.
type Departure struct {
	Exit
	Count       int64
	First, Last time.Duration
}

// maxExits is the number of exits from which further ones are counted without their To and Peer.
const maxExits = 16

// Record is the traffic of one destination. The zero value is empty.
type Record struct {
	In, Out    Meter
	departures []Departure
	losses     *losses // nil before the first
}

// Left records that n messages have taken an exit.
func (r *Record) Left(now time.Duration, e Exit, n int64) {
	if n <= 0 {
		return
	}
	if e.How.isLoss() {
		r.noteLoss(now)
	}
	for i := range r.departures {
		if d := &r.departures[i]; d.Exit == e {
			d.Count, d.Last = d.Count+n, now
			return
		}
	}
	if general := (Exit{How: e.How, Reason: e.Reason}); len(r.departures) >= maxExits && e != general {
		r.Left(now, general, n)
		return
	}
	r.departures = append(r.departures, Departure{e, n, now, now})
}

// AppendDepartures adds the record's departures to those of other records.
func (r *Record) AppendDepartures(all []Departure) []Departure {
	for _, d := range r.departures {
		i := slices.IndexFunc(all, func(x Departure) bool { return x.Exit == d.Exit })
		if i < 0 {
			all = append(all, d)
			continue
		}
		x := &all[i]
		x.Count, x.First, x.Last = x.Count+d.Count, min(x.First, d.First), max(x.Last, d.Last)
	}
	return all
}

// Count returns the number of messages that have left in one way.
func (r *Record) Count(how How) (n int64) {
	for i := range r.departures {
		if d := &r.departures[i]; d.How == how {
			n += d.Count
		}
	}
	return n
}
