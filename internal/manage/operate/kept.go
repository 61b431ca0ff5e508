package operate

import (
	"cmp"

	"hopwire/internal/broker/admin"
	"hopwire/internal/broker/inspect"
	"hopwire/internal/domain/message"
)

// Consumption says when, where and by whom a kept message was consumed.
type Consumption struct {
	AtMs   int64  `json:"atMs"` // since 1970
	Broker string `json:"broker"`
	// ClientID is "" if the queue got its keepConsumed while the acknowledgement was prepared.
	ClientID string `json:"clientId"`
}

// ConsumptionOf returns nil for a message that has not been consumed.
func ConsumptionOf(x admin.Listed) *Consumption {
	if x.State != admin.Consumed {
		return nil
	}
	return &Consumption{AtMs: x.Message.BrokerInTime, Broker: x.Consumption.Broker,
		ClientID: x.Consumption.ClientID}
}

// Kept describes the consumed messages that a queue keeps.
type Kept struct {
	PeriodMs   int64 `json:"periodMs"`   // keepConsumed; 0 if the queue keeps none
	LimitBytes int64 `json:"limitBytes"` // keepConsumedLimit; 0 is none
	Messages   int64 `json:"messages"`
	Bytes      int64 `json:"bytes"`
	OldestAtMs int64 `json:"oldestAtMs"` // when the oldest was consumed, since 1970; or 0
	// Omitted counts the messages for whose copy there was no room, and Evicted those that were
	// deleted before their time.
	Omitted int64 `json:"omitted"`
	Evicted int64 `json:"evicted"`
	// Cutoff leaves out of a request the messages that are consumed after this answer.
	Cutoff string `json:"cutoff,omitempty"`
}

// keptOf returns nil unless the destination is an ordinary queue.
func keptOf(d *inspect.DestinationDetail) *Kept {
	if d.Name.Kind != message.Queue {
		return nil
	}
	s := &d.Kept
	return &Kept{PeriodMs: s.Period.Milliseconds(), LimitBytes: s.LimitBytes, Messages: s.Messages,
		Bytes: s.Bytes, OldestAtMs: s.OldestMs, Omitted: s.Omitted, Evicted: s.Evicted,
		Cutoff: d.KeptCutoff.String()}
}

// sumOfKept adds up the figures of two brokers. Either may be nil.
func sumOfKept(x, y *Kept) *Kept {
	if x == nil || y == nil {
		return cmp.Or(x, y)
	}
	return &Kept{PeriodMs: max(x.PeriodMs, y.PeriodMs), LimitBytes: x.LimitBytes + y.LimitBytes,
		Messages: x.Messages + y.Messages, Bytes: x.Bytes + y.Bytes,
		OldestAtMs: min(cmp.Or(x.OldestAtMs, y.OldestAtMs), cmp.Or(y.OldestAtMs, x.OldestAtMs)),
		Omitted:    x.Omitted + y.Omitted, Evicted: x.Evicted + y.Evicted}
}
