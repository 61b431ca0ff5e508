package importer

import (
	"fmt"
	"strings"

	"hopwire/internal/base/plural"
	"hopwire/internal/domain/message"
)

// Report lists the data that an import has stored, or that a dry run has found.
type Report struct {
	Items []Item
	// Messages counts queue and topic messages; a topic message counts once, however many
	// subscriptions await it. Prepared counts prepared transactions.
	Messages, Subscriptions, Prepared, Jobs int64
	// Forwarded counts the queues' messages that another broker has forwarded. ForwardedIn is the
	// first queue with such a message.
	Forwarded   int64
	ForwardedIn string

	Warnings []string
	// Skipped describes the first damaged places that AcceptLoss skipped. SkippedCount counts them
	// all.
	Skipped      []string
	SkippedCount int
}

// Item is one line of a Report: a destination, a subscription, a transaction, or the scheduled
// messages of a destination.
type Item struct {
	Name     string
	Messages int64
	Note     string // may be ""
	// Files are the numbers of the journal files that hold data of this item, so that ActiveMQ
	// cannot delete them.
	Files []uint32
	Dir   string
}

// Summary returns the totals as one line.
func (r *Report) Summary() string {
	return fmt.Sprintf("%s, %s, %s, %s", plural.Of(r.Messages, "message"),
		plural.Of(r.Subscriptions, "durable subscription"),
		plural.Of(r.Prepared, "prepared transaction"), plural.Of(r.Jobs, "scheduled message"))
}

// ForwardedNote says what happens to the forwarded messages, or returns "" if there are none.
func (r *Report) ForwardedNote() string {
	if r.Forwarded == 0 {
		return ""
	}
	return fmt.Sprintf("another broker has forwarded %d of the messages, for example in the queue %q;"+
		" they follow their consumer once all brokers run Hopwire, and if hopwire explain then says that"+
		" their origin is unknown, release them with hopwire move QUEUE QUEUE",
		r.Forwarded, r.ForwardedIn)
}

// FileRanges returns the numbers of the item's files in the form "1-3, 7".
func (i *Item) FileRanges() string {
	var ranges []string
	for files := i.Files; len(files) > 0; {
		n := 1
		for n < len(files) && files[n] == files[n-1]+1 {
			n++
		}
		text := fmt.Sprint(files[0])
		if n > 1 {
			text += fmt.Sprint("-", files[n-1])
		}
		ranges, files = append(ranges, text), files[n:]
	}
	return strings.Join(ranges, ", ")
}

func (r *Report) warn(format string, args ...any) {
	r.Warnings = append(r.Warnings, fmt.Sprintf(format, args...))
}

func subscriptionName(clientID, name string, to message.Destination) string {
	return fmt.Sprintf("subscription %s:%s to %s", clientID, name, to)
}
