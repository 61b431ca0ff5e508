package inspect

import (
	"fmt"
	"slices"
	"time"

	"hopwire/internal/base/advice"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/failure"
	"hopwire/internal/broker/ingress"
	"hopwire/internal/broker/traffic"
	"hopwire/internal/domain/message"
)

// This file finds destinations that keep losing messages. Such a queue is often empty, so its
// verdict comes from what has left it.

const (
	// A series of losses is steady from minLosses messages and maxWait on.
	minLosses = 3
	// Beside consumers that work, the losses must be this share of all messages.
	minLossPercent = 20
	// It has ended after three of its usual pauses, within these bounds. The lower one spans several
	// scans for expired messages.
	minLossPause = 2 * time.Minute
	maxLossPause = ingress.SkewMemory
	// pastLoss is how long a skew that is not steady is a notice.
	pastLoss = 10 * time.Minute
)

// series counts events between two times.
type series struct {
	count       int64
	first, last time.Duration
}

func (s *series) add(d traffic.Departure) {
	if s.count == 0 || d.First < s.first {
		s.first = d.First
	}
	s.last = max(s.last, d.Last)
	s.count += d.Count
}

// maxIdleGap returns the silence after which the series has ended.
func (s series) maxIdleGap() time.Duration {
	usual := (s.last - s.first) / time.Duration(max(1, s.count-1))
	return min(max(3*usual, minLossPause), maxLossPause)
}

func (s series) goesOn(now time.Duration) bool {
	return s.count >= minLosses && s.last-s.first >= maxWait && now-s.last <= s.maxIdleGap()
}

// skewedSender finds a sender whose clock makes its messages expire on arrival.
func (j *judge) skewedSender(d *dest.Destination) verdict {
	k := j.Ingress.SkewAt(d.Name)
	if k == nil || d.Durable != nil {
		return verdict{}
	}
	v := verdict{severity: Warning, reason: message.ClockSkew, count: k.Count,
		describe: func(x *explainer, _ verdict) *ExplainRow { return x.addSkew(k) }}
	if (series{k.Count, k.First, k.Last}).goesOn(j.now) {
		return v
	}
	if j.now-k.Last > pastLoss {
		return verdict{}
	}
	v.severity = Notice
	return v
}

func (x *explainer) addSkew(k *ingress.Skew) *ExplainRow {
	row := x.row(message.ClockSkew, k.Sender)
	row.Count = k.Count
	row.Remedy = k.Fix()
	row.Remark = "its clock is about " + Roughly(k.Behind) + " behind, unless the messages were in" +
		" transit that long; the last one came " + Roughly(x.now-k.Last) + " ago"
	return row
}

// steadyExpiry finds a queue or a subscription that keeps losing a large part of its messages to
// expiry.
func (j *judge) steadyExpiry(d *dest.Destination) verdict {
	if d.Counts.Expired < minLosses || !isMeantToBeRead(d) || j.hasSkewedConsumer(d) {
		return verdict{}
	}
	var expired, taken series
	for _, x := range d.Traffic.AppendDepartures(nil) {
		switch x.How {
		case traffic.Expired:
			expired.add(x)
		case traffic.Consumed, traffic.Forwarded:
			taken.add(x)
		}
	}
	isRead := taken.count > 0 && j.now-taken.last <= expired.maxIdleGap()
	lately, takenLately := d.Traffic.RecentLosses()
	isLargePart := lately >= minLosses && lately*100 >= (lately+takenLately)*minLossPercent
	if !expired.goesOn(j.now) || (isRead && !isLargePart) {
		return verdict{}
	}
	return verdict{severity: Warning, reason: message.Expired, count: expired.count,
		describe: func(x *explainer, v verdict) *ExplainRow {
			row := x.row(message.Expired, x.durableLabel())
			row.Count = v.count
			row.Remark = "the last one " + Roughly(x.now-expired.last) + " ago"
			row.Remedy = "raise their time to live, or find out why no consumer takes them"
			switch {
			case len(d.Queue.Cursors()) == 0:
				row.Remark += ", and the queue has no consumer"
				row.Remedy = "connect a consumer, or stop the producer"
			case isRead:
				row.Remark += fmt.Sprintf(", and lately %d of %d messages", lately, lately+takenLately)
				row.Remedy = "add consumers or speed them up, or raise the time to live"
			}
			row.Remedy += "; while messages wait, hopwire explain " +
				advice.Argument(ShortName(d.Name)) + " says what keeps them"
			return row
		}}
}

// isMeantToBeRead reports whether a destination's messages should be consumed now. In the others,
// messages are meant to wait, and to expire meanwhile.
func isMeantToBeRead(d *dest.Destination) bool {
	if sub := d.Durable; sub != nil {
		return !sub.IsOffline() && !sub.Key.IsProxy()
	}
	return d.IsPlainQueue() && !d.Queue.Suspended() && !IsDeadLetterQueue(d.Name) &&
		!isSessionQueue(d.Name)
}

// hasSkewedConsumer reports whether a consumer keeps discarding messages that have not expired.
func (j *judge) hasSkewedConsumer(d *dest.Destination) bool {
	return slices.ContainsFunc(j.repeatingAt(d.Name), func(s *failure.Series) bool {
		return s.Reason == message.ClockSkew
	})
}
