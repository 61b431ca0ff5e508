package dest

import (
	"strconv"
	"strings"

	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// Cutoff separates the messages that a queue has at one moment from those that arrive later. An
// operator's action uses it to apply only to the messages that were counted. The zero value is no
// cutoff.
type Cutoff struct {
	// Sequences may be used again after a restart, or by a new queue with the same name.
	startedMs int64
	queue     store.DestID

	Ends queue.Ends
}

// Cutoff returns the cutoff of this moment. It is the zero value for a topic.
func (r *Registry) Cutoff(d *Destination) Cutoff {
	if d == nil || d.Queue == nil {
		return Cutoff{}
	}
	return Cutoff{startedMs: r.rt.StartedMs, queue: d.ID, Ends: d.Queue.Ends()}
}

// IsZero reports whether there is no cutoff.
func (c *Cutoff) IsZero() bool { return *c == Cutoff{} }

// IsOfSameQueue reports whether two cutoffs can be compared.
func (c *Cutoff) IsOfSameQueue(other *Cutoff) bool {
	return c.startedMs == other.startedMs && c.queue == other.queue
}

const cutoffBase = 36

// String returns the text that ParseCutoff reads, which is "" for the zero value.
func (c Cutoff) String() string {
	if c.IsZero() {
		return ""
	}
	numbers := []string{strconv.FormatUint(uint64(c.startedMs), cutoffBase),
		strconv.FormatUint(uint64(c.queue), cutoffBase)}
	for _, end := range c.Ends {
		if end > 0 { // the queue has this band
			numbers = append(numbers, strconv.FormatUint(message.Position(end), cutoffBase))
		}
	}
	return strings.Join(numbers, ".")
}

// ParseCutoff reads the result of String.
func ParseCutoff(text string) (c Cutoff, err error) {
	if text == "" {
		return c, nil
	}
	invalid := message.Errorf(message.IllegalState, "%.100q is not the cutoff of a queue", text)
	var numbers []uint64
	for part := range strings.SplitSeq(text, ".") {
		n, err := strconv.ParseUint(part, cutoffBase, 64)
		if err != nil || len(numbers) == 2+message.Bands {
			return c, invalid
		}
		numbers = append(numbers, n)
	}
	if len(numbers) < 3 {
		return c, invalid
	}
	c.startedMs = int64(numbers[0])
	c.queue = store.DestID(numbers[1])
	for band, position := range numbers[2:] {
		c.Ends[band] = message.BandStart(band) + message.Position(position)
	}
	if c.IsZero() {
		return c, invalid
	}
	return c, nil
}
