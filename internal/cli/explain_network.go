package cli

import (
	"context"
	"io"
	"slices"
	"strings"

	"hopwire/internal/base/plural"
	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/command"
	"hopwire/internal/cli/explanation"
	"hopwire/internal/cli/target"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
)

// This file is the part of hopwire explain that concerns the other brokers of the network.

// explained is an element of the output of hopwire explain --json.
type explained struct {
	*manage.Explanation
	Remote bool           `json:"remote,omitempty"` // it came over a bridge
	Cause  *operate.Cause `json:"cause,omitempty"`  // if it is on this broker
	// Differences concern all brokers, and are set only in the first element.
	Differences []operate.Difference `json:"differences,omitempty"`
}

// located is the state of a destination in the networks of the local brokers.
type located struct {
	causes      []*operate.Cause
	remote      []operate.Whereabouts         // on the brokers that the command has not asked itself
	consumers   map[string][]operate.Consumer // of the brokers that it has asked, by their names
	unanswered  []operate.Unanswered
	differences []operate.Difference
}

// locate asks the networks of the local brokers, first those of the brokers that have explanations.
// It leaves out a broker that fails: its own explanation stands.
func (c *explainCommand) locate(ctx context.Context, brokers []*target.Broker,
	found []*manage.Explanation) (l located) {
	ctx, cancel := target.ForAddition(ctx)
	defer cancel()
	local, covered := map[string]bool{}, map[string]bool{}
	listed := map[operate.Unanswered]bool{}
	l.consumers = map[string][]operate.Consumer{}
	var order []*target.Broker
	for _, x := range found {
		order = append(order, brokers[slices.IndexFunc(brokers,
			func(a *target.Broker) bool { return a.Among(brokers) == x.Broker })])
	}
	for _, a := range brokers {
		local[a.Name] = true
	}
	if len(order) == 0 {
		order = brokers
	}
	for _, a := range order {
		if a.Err != nil || covered[a.Among(brokers)] {
			continue
		}
		x, err := a.Locate(ctx, c.name, c.Message)
		if err != nil {
			continue
		}
		if x.Cause != nil && x.Cause.Unseen {
			x = c.askDirectly(ctx, a, x)
		}
		if x.Cause != nil && !covered[x.Cause.Broker] {
			l.causes = append(l.causes, x.Cause)
		}
		if l.differences == nil { // brokers without the destination are not covered, and would repeat
			l.differences = x.Differences
		}
		for _, w := range x.Brokers {
			if !covered[w.Broker] && !local[w.Broker] {
				l.remote = append(l.remote, w)
			} else if len(x.Brokers) > 1 {
				l.consumers[w.Broker] = w.Consumers
			}
			covered[w.Broker] = true
		}
		for _, u := range x.Unanswered {
			if !local[u.Broker] && !covered[u.Broker] && !listed[u] {
				listed[u], l.unanswered = true, append(l.unanswered, u)
			}
		}
	}
	// A broker that another one could not ask may have answered for itself.
	l.causes = slices.DeleteFunc(l.causes, func(cause *operate.Cause) bool {
		return cause.Unseen && (covered[cause.Broker] || c.Message != "")
	})
	return l
}

// askDirectly completes the answer of a broker whose cause is on a broker that it cannot ask. That
// one may run on this machine, where the user has the permission to ask it.
func (c *explainCommand) askDirectly(ctx context.Context, asked *target.Broker, x *operate.Location,
) *operate.Location {
	if asked.URL != "" {
		return x
	}
	other, err := target.Flags{Broker: []string{x.Cause.Broker}, DataDir: c.DataDir}.FindOne(ctx)
	if err != nil {
		return x
	}
	y, err := other.Locate(ctx, c.name, c.Message)
	if err != nil {
		return x
	}
	x.Brokers = append(x.Brokers, y.Brokers...)
	if y.Cause != nil && !y.Cause.Unseen {
		x.Cause = y.Cause
	}
	return x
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
		c.printConsumers(out, w.Consumers)
	}
	andMore(out, more, "broker", " with "+destination, "hopwire explain --all")
	printUnanswered(out, l.unanswered)
	c.printDifferences(out, l.differences)
	if len(c.collected) > 0 {
		c.collected[0].Differences = l.differences
	}
	for i := range c.collected {
		for _, cause := range l.causes {
			if c.collected[i].Broker == cause.Broker {
				c.collected[i].Cause = cause
			}
		}
	}
}

func (c *explainCommand) printConsumers(out io.Writer, all []operate.Consumer) {
	shown, _ := firstFew(c.All, all, maxListed)
	for _, k := range shown {
		terminal.Fprintf(out, "  consumer %s%s%s\n", k.ID,
			command.TextIf(k.ClientID != "", " of client "+k.ClientID),
			explanation.DescribeConsumer(k.Address, k.Selector))
	}
}

func (c *explainCommand) printDifferences(out io.Writer, all []operate.Difference) {
	if len(all) > 0 {
		terminal.Fprintln(out, "The brokers treat this destination differently:")
	}
	for _, d := range all {
		var parts []string
		values, moreValues := firstFew(c.All, d.Values, maxListed)
		for _, v := range values {
			names, more := firstFew(c.All, v.Brokers, maxListed)
			parts = append(parts, v.Value+" on "+strings.Join(names, ", ")+
				command.TextIf(more > 0, " and "+plural.Of(more, "other broker")))
		}
		terminal.Fprintf(out, "  %s: %s%s\n", d.Setting, strings.Join(parts, "; "),
			command.TextIf(moreValues > 0, "; and "+plural.Of(moreValues, "other value")))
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
