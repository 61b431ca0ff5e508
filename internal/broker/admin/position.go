package admin

import (
	"hash/crc32"
	"strconv"
	"strings"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// Position says how far a move, a copy or a retry has got, and names its next step. The caller
// holds it, and the broker stores nothing about it. Unlike a dest.Cutoff it stays valid after a
// restart. The zero value is no position.
type Position struct {
	series uint64 // random, not 0, and the same in all positions of one action
	broker uint32 // the checksum of the broker's id
	queue  store.DestID

	// The action covers the entries below ends that have arrived by newestMs. The store reuses no
	// sequence below ends. newestMs also leaves out the new messages of a store that has gone back
	// in time, as after a restore.
	ends     queue.Ends
	newestMs int64

	// The step handles the selected entries with from <= sequence < to, of which there were planned.
	// Sequences ascend through the bands, so the action is done with all bands below from.
	from, to uint64
	planned  int64
	// remaining counts the selected messages from this step on. With isLimited it is what is left of
	// the request's Limit.
	remaining int64
	isLimited bool
}

// IsZero reports whether there is no position.
func (p *Position) IsZero() bool { return p.series == 0 }

// firstPosition returns a position without a step that covers what a view of a queue has now. It
// is valid after a restart once the collected changes are durable.
func (a *Admin) firstPosition(d *dest.Destination, cutoff dest.Cutoff) Position {
	p := Position{series: a.rt.Rand()>>seriesShift | 1, broker: a.checksum(), queue: d.ID,
		newestMs: a.rt.Wall()}
	for band, end := range d.Queue.Ends() {
		if !cutoff.IsZero() {
			end = min(end, cutoff.Ends[band])
		}
		// The header lacks a band that has had no entry, so its sequences may begin lower next time.
		if end > 0 && d.Queue.BandUsed(band) {
			p.ends[band] = end
		}
	}
	if d.Reserved() > 0 {
		// A non-persistent message with a priority takes a sequence without a write of the header.
		a.journal.Touch(&d.State)
	}
	return p
}

// seriesShift shortens the text of a position. The other 40 bits tell a broker's actions apart.
const seriesShift = 24

func (a *Admin) checksum() uint32 { return crc32.ChecksumIEEE([]byte(a.rt.ID)) }

// checkPosition returns an error unless a position belongs to this broker and to that queue.
func (a *Admin) checkPosition(p *Position, d *dest.Destination) error {
	if p.IsZero() || (p.broker == a.checksum() && p.queue == d.ID) {
		return nil
	}
	return message.Errorf(message.IllegalState, "the action cannot be continued, because its messages"+
		" were in another queue or store than %s on broker %s has now", d.Name, a.rt.Name)
}

const (
	positionBase = 36
	// The text of a position has fixedNumbers numbers, and then the end of each band that it covers.
	fixedNumbers = 9
)

// String returns the text that ParsePosition reads, which is "" for the zero value.
func (p Position) String() string {
	if p.IsZero() {
		return ""
	}
	var isLimited uint64
	if p.isLimited {
		isLimited = 1
	}
	numbers := []uint64{p.series, uint64(p.broker), uint64(p.queue), uint64(p.newestMs), p.from, p.to,
		uint64(p.planned), uint64(p.remaining), isLimited}
	for _, end := range p.ends {
		if end > 0 {
			numbers = append(numbers, end)
		}
	}
	texts := make([]string, len(numbers))
	for i, n := range numbers {
		texts[i] = strconv.FormatUint(n, positionBase)
	}
	return strings.Join(texts, ".")
}

// ParsePosition reads the result of String.
func ParsePosition(text string) (Position, error) {
	if text == "" {
		return Position{}, nil
	}
	invalid := message.Errorf(message.IllegalState, "%.200q is not the position of an action", text)
	var numbers []uint64
	for part := range strings.SplitSeq(text, ".") {
		n, err := strconv.ParseUint(part, positionBase, 64)
		if err != nil || len(numbers) == fixedNumbers+message.Bands {
			return Position{}, invalid
		}
		numbers = append(numbers, n)
	}
	if len(numbers) <= fixedNumbers {
		return Position{}, invalid
	}
	p := Position{series: numbers[0], broker: uint32(numbers[1]), queue: store.DestID(numbers[2]),
		newestMs: int64(numbers[3]), from: numbers[4], to: numbers[5], planned: int64(numbers[6]),
		remaining: int64(numbers[7]), isLimited: numbers[8] == 1}
	for _, end := range numbers[fixedNumbers:] {
		if end >= message.BandStart(message.Bands) {
			return Position{}, invalid
		}
		p.ends[message.BandOf(end)] = end
	}
	hasStep := p.from <= p.to && p.to < message.BandStart(message.Bands) && p.planned >= 0
	hasRoom := p.remaining > 0 || (p.remaining == 0 && !p.isLimited)
	if p.IsZero() || !hasStep || !hasRoom {
		return Position{}, invalid
	}
	return p, nil
}
