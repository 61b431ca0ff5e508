package target

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"hopwire/internal/base/plural"
	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/command"
	"hopwire/internal/manage/operate"
)

// This file tells an operator what a command without --all-brokers has left out. The line is an
// addition, so it changes no exit code, and is omitted if the network cannot be asked.

// The peers have surveyTime to answer, and the broker that asks them has noteTime.
const (
	surveyTime = time.Second
	noteTime   = 3 * time.Second
)

// maxLocated limits the queues that one line is about.
const maxLocated = 10

// elsewhere is what the brokers have that a command has not asked.
type elsewhere struct {
	asked   []*Broker
	counts  map[string]int64 // by broker
	unknown []string
}

// askAround calls ask with one of the brokers that a command has asked, and with a time limit.
func askAround(ctx context.Context, asked []*Broker, ask func(context.Context, *Broker, *elsewhere),
) *elsewhere {
	e := &elsewhere{asked: asked, counts: map[string]int64{}}
	if i := slices.IndexFunc(asked, func(a *Broker) bool { return a.Err == nil }); i >= 0 {
		ctx, cancel := context.WithTimeout(operate.WithPeerTimeout(ctx, surveyTime), noteTime)
		defer cancel()
		ask(ctx, asked[i], e)
	}
	return e
}

func (e *elsewhere) isAsked(name string) bool {
	return slices.ContainsFunc(e.asked, func(a *Broker) bool { return a.Name == name })
}

func (e *elsewhere) add(broker string, n int64) {
	if n > 0 && !e.isAsked(broker) {
		e.counts[broker] += n
	}
}

func (e *elsewhere) addUnknown(broker string) {
	if !e.isAsked(broker) && !slices.Contains(e.unknown, broker) {
		e.unknown = append(e.unknown, broker)
	}
}

func (e *elsewhere) addRoster(ctx context.Context, a *Broker,
	count func(*operate.RosterEntry) int64,
) {
	roster, err := a.Roster(ctx)
	if err != nil {
		return
	}
	for i := range roster.Brokers {
		if x := &roster.Brokers[i]; x.Silent == "" {
			e.add(x.Name, count(x))
		} else {
			e.addUnknown(x.Name)
		}
	}
}

// describe returns the line, or "". found describes the brokers that have something.
func (e *elsewhere) describe(found func(names []string) string) string {
	var text string
	switch {
	case len(e.counts) > 0:
		text = found(slices.Sorted(maps.Keys(e.counts)))
		if len(e.unknown) > 0 {
			text += ", and nothing is known of " + operate.SomeNames(e.unknown)
		}
		return text + "; use --all-brokers"
	case len(e.unknown) > 0:
		return "this leaves out " + operate.SomeNames(e.unknown) + ", of which nothing is known"
	}
	return ""
}

func (e *elsewhere) describeCounts(noun, of string) string {
	return e.describe(func(names []string) string {
		var total int64
		for i, name := range names {
			total += e.counts[name]
			names[i] = fmt.Sprintf("%s (%d)", name, e.counts[name])
		}
		return "other brokers have " + plural.Of(total, noun) + of + ": " + operate.SomeNames(names)
	})
}

func note(errOut io.Writer, line string) {
	if line != "" {
		terminal.Fprintln(errOut, "hopwire:", line)
	}
}

// NoteMessages says how many messages of some queues are on other brokers than those asked.
func NoteMessages(ctx context.Context, errOut io.Writer, asked []*Broker, queues ...string) {
	note(errOut, messagesElsewhere(ctx, asked, queues))
}

func messagesElsewhere(ctx context.Context, asked []*Broker, queues []string) string {
	e := askAround(ctx, asked, func(ctx context.Context, a *Broker, e *elsewhere) {
		for _, queue := range queues[:min(len(queues), maxLocated)] {
			l, err := a.Count(ctx, queue)
			if err != nil {
				continue
			}
			for _, w := range l.Brokers {
				e.add(w.Broker, w.Size)
				if w.SizeUnknown {
					e.addUnknown(w.Broker)
				}
			}
			for _, u := range l.Unanswered {
				e.addUnknown(u.Broker)
			}
		}
	})
	if len(queues) == 1 {
		return e.describeCounts("message", " of "+queues[0])
	}
	return e.describeCounts("message", " of these queues")
}

// NoteCounts says how many things of one kind are on other brokers than those asked.
func NoteCounts(ctx context.Context, errOut io.Writer, asked []*Broker, noun string,
	count func(*operate.RosterEntry) int64,
) {
	e := askAround(ctx, asked,
		func(ctx context.Context, a *Broker, e *elsewhere) { e.addRoster(ctx, a, count) })
	note(errOut, e.describeCounts(noun, ""))
}

// NoteUnread names the other brokers that have any messages, for a command that cannot tell in
// which queues to look. what names the messages that the command is about.
func NoteUnread(ctx context.Context, errOut io.Writer, asked []*Broker, what string) {
	noteHolders(ctx, errOut, asked, what,
		func(x *operate.RosterEntry) int64 { return x.Counts.Messages })
}

// NoteConsumed names all other brokers, because each keeps what its own clients have consumed.
func NoteConsumed(ctx context.Context, errOut io.Writer, asked []*Broker) {
	noteHolders(ctx, errOut, asked, "consumed messages", func(*operate.RosterEntry) int64 { return 1 })
}

func noteHolders(ctx context.Context, errOut io.Writer, asked []*Broker, what string,
	count func(*operate.RosterEntry) int64) {
	e := askAround(ctx, asked, func(ctx context.Context, a *Broker, e *elsewhere) {
		e.addRoster(ctx, a, count)
	})
	note(errOut, e.describe(func(names []string) string {
		return "other brokers may have " + what + " too: " + operate.SomeNames(names)
	}))
}

// NotePause names the other brokers on which a queue is not as paused, or as resumed, as it now is
// on those asked.
func NotePause(ctx context.Context, errOut io.Writer, asked []*Broker, queue string, paused bool) {
	e := askAround(ctx, asked, func(ctx context.Context, a *Broker, e *elsewhere) {
		if paused { // a broker would deliver even if it does not have the queue yet
			e.addRoster(ctx, a, func(*operate.RosterEntry) int64 { return 1 })
		}
		l, err := a.Count(ctx, queue)
		if err != nil {
			return
		}
		for _, w := range l.Brokers {
			switch {
			case w.Explanation == nil || !w.Explanation.Destination.Paused:
			case paused:
				delete(e.counts, w.Broker)
			default:
				e.add(w.Broker, 1)
			}
		}
		for _, u := range l.Unanswered {
			e.addUnknown(u.Broker)
		}
	})
	note(errOut, e.describe(func(names []string) string {
		return queue + " is " + command.TextIf(paused, "not") + command.TextIf(!paused, "still") +
			" paused on " + operate.SomeNames(names)
	}))
}
