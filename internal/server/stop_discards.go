package server

import (
	"context"
	"time"

	"hopwire/internal/base/plural"
	"hopwire/internal/broker/inspect"
)

// This file says which non-persistent messages a stop discards.

const (
	// discardsTimeout keeps a loop that is held up from delaying the stop.
	discardsTimeout = time.Second
	// maxLoggedDiscards limits the destinations that get a line of their own.
	maxLoggedDiscards = 100
)

func (b *Broker) discards() []inspect.Discard {
	ctx, cancel := context.WithTimeout(context.Background(), discardsTimeout)
	defer cancel()
	var all []inspect.Discard
	if !b.loop.Call(ctx, func() { all = b.core.Discards() }) {
		return nil // The loop may still write to all.
	}
	return all
}

func totalOf(all []inspect.Discard) (n int64) {
	for _, d := range all {
		n += d.Count
	}
	return n
}

// describeDiscards ends the history's text for a stop. The history ends before the bridges forward
// their last messages, so the count is an upper limit.
func (b *Broker) describeDiscards() string {
	all := b.discards()
	if len(all) == 0 {
		return ""
	}
	text := "; it discards up to " + plural.Of(totalOf(all), "non-persistent message") + " of " +
		all[0].Name
	if len(all) > 1 {
		text += " and " + plural.Of(len(all)-1, "other destination")
	}
	return text
}

func (b *Broker) logDiscards() {
	const line = "the stop discards non-persistent messages"
	all := b.discards()
	named := firstOf(all, maxLoggedDiscards)
	for _, d := range named {
		b.log.Info(line, "destination", d.Name, "count", d.Count)
	}
	if rest := all[len(named):]; len(rest) > 0 {
		b.log.Info(line, "otherDestinations", len(rest), "count", totalOf(rest))
	}
}
