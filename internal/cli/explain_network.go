package cli

import (
	"context"
	"io"
	"slices"
	"strings"

	"hopwire/internal/base/plural"
	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/command"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
)

// This file is the part of hopwire explain that concerns the other brokers of the network.

// explained is an element of the output of hopwire explain --json.
type explained struct {
	*manage.Explanation
	Remote bool           `json:"remote,omitempty"` // it came over a bridge
	Cause  *operate.Cause `json:"cause,omitempty"`  // if it is on this broker
}

// located is the state of a destination in the networks of the local brokers.
type located struct {
	causes     []*operate.Cause
	remote     []operate.Whereabouts // on the brokers that the command has not asked itself
	unanswered []operate.Unanswered
}

// locate asks the networks of the local brokers, first those of the brokers that have explanations.
// It leaves out a broker that fails, such as an older version: its own explanation stands.
func (c *explainCommand) locate(ctx context.Context, brokers []*localBroker,
	found []*manage.Explanation) (l located) {
	local, covered := map[string]bool{}, map[string]bool{}
	listed := map[operate.Unanswered]bool{}
	var order []*localBroker
	for _, x := range found {
		order = append(order, brokers[slices.IndexFunc(brokers,
			func(a *localBroker) bool { return a.among(brokers) == x.Broker })])
	}
	for _, a := range brokers {
		local[a.Name] = true
	}
	if len(order) == 0 {
		order = brokers
	}
	for _, a := range order {
		if a.err != nil || covered[a.among(brokers)] {
			continue
		}
		x, err := a.Locate(ctx, c.Queue, c.Message)
		if err != nil {
			continue
		}
		if x.Cause != nil && !covered[x.Cause.Broker] {
			l.causes = append(l.causes, x.Cause)
		}
		for _, w := range x.Brokers {
			if !covered[w.Broker] && !local[w.Broker] {
				l.remote = append(l.remote, w)
			}
			covered[w.Broker] = true
		}
		for _, u := range x.Unanswered {
			if !local[u.Broker] && !listed[u] {
				listed[u], l.unanswered = true, append(l.unanswered, u)
			}
		}
	}
	return l
}

func printCause(out io.Writer, c *operate.Cause) {
	because := " because" // unless that would repeat the word; nothing else depends on this
	if strings.Contains(c.Text, " because ") {
		because = ":"
	}
	terminal.Fprintf(out, "Cause: %s on %s %s%s %s (%s).\n", plural.Of(c.Count, "message"),
		c.Broker, plural.Form(c.Count, "waits", "wait"), because, c.Text, c.Reason)
	if c.Fix != "" {
		terminal.Fprintf(out, "To fix: %s.\n", c.Fix)
	}
	terminal.Fprintln(out, "")
}

// printRemote prints the brokers that have answered over bridges, those with most messages first.
func (c *explainCommand) printRemote(out io.Writer, destination string, l located) {
	slices.SortStableFunc(l.remote, func(x, y operate.Whereabouts) int {
		return slices.Compare([]int64{y.Size, int64(y.ConsumerCount)},
			[]int64{x.Size, int64(x.ConsumerCount)})
	})
	shown, more := firstFew(c.All, l.remote, maxListed)
	for _, w := range shown {
		if w.Explanation != nil {
			x := *w.Explanation
			if len(x.Rows) == 0 && !c.All {
				x.Ways = nil // nothing waits for these bridges
			}
			c.print(out, &x)
			c.collected[len(c.collected)-1].Remote = true
		} else {
			terminal.Fprintf(out, "broker %s  %s: %s, according to its advisories\n", w.Broker,
				destination, plural.Of(w.ConsumerCount, "consumer"))
		}
		consumers, _ := firstFew(c.All, w.Consumers, maxListed)
		for _, k := range consumers {
			terminal.Fprintf(out, "  consumer %s%s%s\n", k.ID,
				command.TextIf(k.ClientID != "", " of client "+k.ClientID),
				describeConsumer(k.Address, k.Selector))
		}
	}
	andMore(out, more, "broker", " with "+destination, "hopwire explain --all")
	printUnanswered(out, l.unanswered)
	for i := range c.collected {
		for _, cause := range l.causes {
			if c.collected[i].Broker == cause.Broker {
				c.collected[i].Cause = cause
			}
		}
	}
}

func printUnanswered(out io.Writer, all []operate.Unanswered) {
	var list []operate.Unanswered
	// Group the lines that read the same but for the name, whatever their wording.
	for _, k := range groupRows(all, false, func(u operate.Unanswered) string {
		return strings.ReplaceAll(u.Why, u.Broker, "")
	}) {
		list = append(list, k.shown...)
	}
	shown, _ := firstFew(false, list, maxListed)
	for _, u := range shown {
		terminal.Fprintf(out, "No answer from %s: %s.\n", u.Broker, u.Why)
	}
	more := len(all) - len(shown)
	andMore(out, more, "broker", " without an answer", "hopwire map --json")
}
