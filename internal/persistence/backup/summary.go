package backup

import (
	"fmt"
	"strings"

	"hopwire/internal/base/plural"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// Summary describes a backup that has been read to its end.
type Summary struct {
	Info
	BrokerID message.BrokerID // "" if the broker has never started
	Bytes    int64            // of the backup
	// Items lists the queues, durable subscriptions and prepared branches, and the jobs of each
	// destination.
	Items []Item
	// Messages counts a topic's message once, however many subscriptions await it.
	Messages                       int64
	Queues, Subscriptions          int64
	Branches, Jobs, Records, Dedup int64
	Consumed                       int64 // the messages of keepConsumed, which Messages leaves out
	// Losses lists the first maxLosses losses. LossCount counts them all.
	Losses    []Loss
	LossCount int64
}

const maxLosses = 1000

// Item is one line of a backup's listing.
type Item struct {
	Name     string
	Messages int64
}

// Loss is a part of the source that could not be read, and is missing in the backup.
type Loss struct {
	What     string
	Messages int64 // 0 if the number is unknown, or the part has no messages
	Why      string
}

// Error implements error.
func (l *Loss) Error() string {
	if l.Messages > 0 {
		return fmt.Sprintf("%s: %s could not be read (%s)", l.What, plural.Of(l.Messages, "message"),
			l.Why)
	}
	return fmt.Sprintf("%s could not be read completely (%s)", l.What, l.Why)
}

// String returns the totals in one line.
func (s *Summary) String() string {
	texts := []string{plural.Of(s.Messages, "message")}
	for _, part := range []struct {
		count int64
		noun  string
	}{{s.Queues, "queue"}, {s.Subscriptions, "durable subscription"}, {s.Consumed, "consumed message"},
		{s.Branches, "prepared transaction"}, {s.Jobs, "scheduled message"},
		{s.Records, "retained or MQTT record"}, {s.Dedup, "duplicate-detection record"}} {
		if part.count > 0 {
			texts = append(texts, plural.Of(part.count, part.noun))
		}
	}
	return strings.Join(texts, ", ")
}

func nameOf(h *store.Header) string {
	switch queue, isKept := h.KeptOf(); {
	case isKept:
		return "consumed of " + queue.String()
	case h.Prepared != nil:
		return "transaction " + h.Prepared.ID.String()
	case h.Subscription != nil:
		return fmt.Sprintf("subscription %s:%s to %s", h.Subscription.ClientID, h.Subscription.Name,
			h.Destination)
	}
	return h.Destination.String()
}

func nameOfJobs(to message.Destination) string { return "scheduled for " + to.String() }
