package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"hopwire/internal/base/plural"
	"hopwire/internal/base/terminal"
	"hopwire/internal/bridge"
	"hopwire/internal/cli/command"
	"hopwire/internal/cli/explanation"
	"hopwire/internal/cli/target"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/manage"
	"hopwire/internal/manage/control"
	"hopwire/internal/manage/operate"
)

// explainCommand is hopwire explain.
type explainCommand struct {
	target.Flags
	// Name is a pointer, so that an empty name, as from an unset variable, is an error.
	Name    *string `arg:"" optional:"" name:"destination" help:"@explainDest"`
	Message string  `short:"m" help:"Explain only the message with this id." placeholder:"ID"`
	JSON    bool    `help:"Print a JSON array of explanations, or an object of findings."`
	All     bool    `short:"a" help:"Show the limits and every subscription and destination."`
	Local   bool    `help:"Do not ask the other brokers of the network."`

	name      string                 // as it is asked for
	collected manage.List[explained] // for JSON
	// staysLocal means that the network has been asked, and no other broker wants the messages.
	staysLocal bool
	hasCause   bool // it has been printed
}

// Run prints why the messages of a queue or topic are waiting, or what needs attention.
func (c *explainCommand) Run(ctx context.Context, s *command.Streams) error {
	if c.Message == "" { // the search for a message may have to read the whole queue
		ctx = target.WithDeadline(ctx, s.Err)
	}
	if c.Name == nil {
		return c.listAttention(ctx, s.Out)
	}
	c.name = c.ExistingName(ctx, *c.Name)
	name, err := command.ParseName(c.name)
	if err != nil {
		return err
	}
	c.name = command.Respell(c.name)
	several := name.IsPattern() || name.IsComposite()
	if several && c.Message != "" {
		return command.UsageError(fmt.Sprintf("--message needs a single destination, not %s", name))
	}
	if c.JSON {
		defer func(out io.Writer) { command.WriteJSON(out, c.collected) }(s.Out)
		s, c.All = &command.Streams{In: s.In, Out: io.Discard, Err: s.Err}, true
	}
	brokers, missing, err := c.Find(ctx)
	if err != nil {
		return err
	}
	return errors.Join(c.explainBestSpelling(ctx, s.Out, target.Running(brokers), name), missing)
}

// explainBestSpelling explains the name as it was typed, or else as MQTT means it. The
// denial of a wildcard concerns every spelling, so it is the answer only if none of them exists.
func (c *explainCommand) explainBestSpelling(ctx context.Context, out io.Writer,
	brokers []*target.Broker, name message.Destination,
) error {
	var text strings.Builder
	err := c.explain(ctx, &text, brokers, name)
	for _, other := range explanation.Spellings(c.name) {
		if c.hasFound() || len(c.collected) == 0 && message.KindOf(err) != message.NotFound {
			break
		}
		try := *c
		try.name, try.collected, try.hasCause = other.String(), nil, false
		var otherText strings.Builder
		if try.explain(ctx, &otherText, brokers, other) == nil && (try.hasFound() || err != nil) {
			text.Reset()
			text.WriteString(otherText.String())
			c.collected, err = try.collected, nil
		}
	}
	_, failed := terminal.Fprintf(out, "%s", terminal.Text(text.String())) // it is escaped
	return cmp.Or(err, failed)
}

// hasFound reports whether a destination has been explained that a broker has.
func (c *explainCommand) hasFound() bool {
	return slices.ContainsFunc(c.collected,
		func(x explained) bool { return !explanation.HasOnlyDenials(x.Explanation) })
}

func (c *explainCommand) explain(ctx context.Context, out io.Writer, brokers []*target.Broker,
	name message.Destination,
) error {
	if name.IsPattern() || name.IsComposite() {
		return c.explainAll(ctx, out, brokers, name)
	}
	found, err := target.Explanations(ctx, brokers, c.name, c.Message)
	sortByBacklog(found)
	var l located
	if !c.Local {
		l = c.locate(ctx, brokers, found)
	}
	for _, cause := range l.causes {
		c.staysLocal = cause.Reason == string(message.NoConsumer)
		c.hasCause = true
		shown := *cause
		if len(brokers) > 1 {
			shown.Fix, _ = operate.SelectBrokers(cause.Fix, cause.Commands, []string{cause.Broker})
		}
		explanation.PrintCause(out, &shown)
	}
	for _, x := range found {
		c.print(out, x)
		c.printConsumers(out, l.consumers[x.Broker])
	}
	c.printRemote(out, name.String(), l)
	if len(found) > 0 || err != nil || len(l.remote) > 0 && c.Message == "" || len(c.collected) > 0 {
		return err
	}
	return c.notFound(ctx, brokers, name)
}

// sortByBacklog sorts by the number of messages and blocked sends, largest first.
func sortByBacklog(found []*manage.Explanation) {
	slices.SortStableFunc(found, func(x, y *manage.Explanation) int {
		return cmp.Compare(y.Destination.Size+int64(y.Destination.Parked),
			x.Destination.Size+int64(x.Destination.Parked))
	})
}

// explainAll explains the destinations of a pattern or list that have messages or blocked sends.
// For each broker the largest come first.
func (c *explainCommand) explainAll(ctx context.Context, out io.Writer, brokers []*target.Broker,
	name message.Destination,
) error {
	type taken struct {
		of    *target.Broker
		dests []manage.Destination // those with something to explain
		all   int
	}
	list, err := target.AskAll(ctx, brokers,
		func(ctx context.Context, a *target.Broker) (t taken, err error) {
			st, err := a.Status(ctx)
			if err != nil {
				return t, err
			}
			t.of = a
			for _, d := range (statusView{All: true}).destinations(st.Destinations) {
				if !matchesName(name, d.Name) {
					continue
				}
				t.all++
				if d.Size+d.Scheduled > 0 || d.Parked > 0 || strings.HasPrefix(d.Name, "topic://") &&
					slices.ContainsFunc(st.Subscriptions, func(x manage.Subscription) bool {
						to, _ := message.ParseDestination(x.Destination, message.Topic)
						return x.Size > 0 && matchesName(to, d.Name)
					}) {
					t.dests = append(t.dests, d)
				}
			}
			return t, nil
		})
	all := 0
	for _, t := range list {
		all += t.all
		shown, more := firstFew(c.All, t.dests, maxListed)
		for _, d := range shown {
			found, failed := target.Explanations(ctx, []*target.Broker{t.of}, d.Name, "")
			err = errors.Join(err, failed)
			if failed != nil {
				break // continue with the other brokers
			}
			for _, x := range found {
				x.Broker = t.of.Among(brokers)
				c.print(out, x)
			}
		}
		andMore(out, more, "destination", " on broker "+t.of.Among(brokers)+" matching "+c.name,
			"hopwire explain --all")
		if quiet := t.all - len(t.dests); quiet > 0 {
			terminal.Fprintf(out, "broker %s  %s matches %s without messages\n", t.of.Among(brokers), name,
				plural.Of(quiet, command.TextIf(len(t.dests) > 0, "more ")+"destination"))
		}
	}
	if all == 0 && err == nil {
		return message.Errorf(message.NotFound, "no running broker has a destination matching %s"+
			" (asked: %s)", name, target.Names(brokers))
	}
	return err
}

// matchesName reports whether a pattern or list matches a destination.
func matchesName(name message.Destination, dest string) bool {
	d, _ := message.ParseDestination(dest, message.Queue)
	return slices.ContainsFunc(name.Split(), func(m message.Destination) bool {
		return m == d || policy.Matches(m, d)
	})
}

// notFound returns the error for a missing destination or message, with hints about similar names.
func (c *explainCommand) notFound(ctx context.Context, brokers []*target.Broker,
	name message.Destination,
) error {
	what := name.String()
	if !strings.Contains(c.name, "://") {
		what = "queue " + c.name
	}
	if c.Message != "" {
		return message.Errorf(message.NotFound, "no running broker has message %s on %s (asked: %s);"+
			" hopwire trace shows where a message has gone", c.Message, what, target.Names(brokers))
	}
	list, err := target.StatusOfAll(ctx, brokers)
	if err != nil {
		return err
	}
	other := message.Destination{Kind: message.Topic, Name: name.Name}
	if name.IsTopic() {
		other.Kind = message.Queue
	}
	var near, have, subs []string
	topic := ""
	for _, st := range list {
		dests := target.DestinationsOf(st)
		near = append(near, dests...)
		if slices.Contains(dests, other.String()) {
			have = append(have, st.Broker)
		}
		for i := range st.Subscriptions {
			if x := &st.Subscriptions[i]; x.Name == c.name || x.ClientID == c.name {
				topic = x.Destination
				subs = append(subs, fmt.Sprintf("%s of %s", x.Name, x.ClientID))
			}
		}
	}
	switch {
	case len(have) > 0 && !name.IsTopic():
		return message.Errorf(message.NotFound, "%s no queue %s, but a topic of that name; hopwire"+
			" explain %s shows its durable subscriptions", haveOf(have), name.Name, other)
	case len(have) > 0:
		return message.Errorf(message.NotFound, "%s no topic %s, but a queue of that name; see hopwire"+
			" explain %[2]s", haveOf(have), name.Name)
	case len(subs) > 0:
		return message.Errorf(message.NotFound, "no running broker has %s, but there is durable"+
			" subscription %s; see hopwire explain '%s'", what, strings.Join(subs, ", "), topic)
	}
	if other, found := otherLeadingSlash(c.name, near); found {
		return message.Errorf(message.NotFound, "no running broker has an MQTT topic that %s matches,"+
			" but %s matches one; in MQTT, a leading slash is part of the name", c.name, other)
	}
	if strings.ContainsAny(name.Name, "*>") {
		what += " (a wildcard must be a whole element: A.* matches one element, A.> any number)"
	}
	return message.Errorf(message.NotFound, "no running broker has %s (asked: %s)%s%s", what,
		target.Names(brokers), command.DidYouMean(name.String(),
			near), target.OtherUsersHint(control.Others(ctx)))
}

// otherLeadingSlash adds a leading slash to an MQTT filter or removes it, and reports whether the
// result matches one of the destinations.
func otherLeadingSlash(filter string, dests []string) (other string, found bool) {
	other, hadSlash := strings.CutPrefix(filter, "/")
	if !hadSlash {
		other = "/" + filter
	}
	if len(explanation.Spellings(filter)) == 0 {
		return "", false
	}
	return other, slices.ContainsFunc(explanation.Spellings(other), func(d message.Destination) bool {
		return slices.ContainsFunc(dests, func(dest string) bool { return matchesName(d, dest) })
	})
}

// haveOf returns "broker a has" or "brokers a, b have".
func haveOf(brokers []string) string {
	return plural.Form(len(brokers), "broker", "brokers") + " " + strings.Join(brokers, ", ") + " " +
		plural.Form(len(brokers), "has", "have")
}

func (c *explainCommand) print(out io.Writer, x *manage.Explanation) {
	c.collected = append(c.collected, explained{Explanation: x})
	d := &x.Destination
	terminal.Fprintf(out, "broker %s  %s: %s, %d in flight, %s, %s\n", x.Broker, d.Name,
		plural.Of(d.Size, "message"), d.InFlight, plural.Of(d.Consumers, "consumer"),
		plural.Of(d.Networks, "network consumer"))
	if x.Remark != "" {
		terminal.Fprintf(out, "  %s\n", x.Remark)
	}
	if strings.HasPrefix(d.Name, "topic://") && d.Size == 0 {
		terminal.Fprintf(out, "  No messages are waiting for durable subscriptions. Other subscribers"+
			" only receive messages while they are connected.\n")
	}
	most := maxListed
	if c.All {
		most = len(x.Rows)
	}
	explanation.PrintRows(out, x.Rows, most)
	if n := x.Spooled; n > 0 {
		terminal.Fprintf(out, "  %6d  of the total %s only in the temp store, which is cleared when the"+
			" broker stops\n", n, plural.Form(n, "is", "are"))
	}
	if n := x.StoredOnly; n > 0 {
		where := "the store"
		if x.Spooled > 0 {
			where = "the store or the temp store"
		}
		terminal.Fprintf(out, "  %6d  waiting in %s, not yet loaded for dispatch\n", n, where)
		if x.StoredOldest != nil {
			explanation.PrintOldest(out, n, *x.StoredOldest)
		}
	}
	if x.Policy != "" && (c.All || d.Parked > 0) {
		terminal.Fprintf(out, "  Limits: %s.\n", x.Policy)
	}
	for _, hint := range x.Hints {
		terminal.Fprintf(out, "  Note: %s.\n", hint)
	}
	c.printIdleBridges(out, x)
	for _, r := range x.Refused {
		user := "user " + r.User
		if r.User == "" {
			user = "an anonymous user"
		}
		terminal.Fprintf(out, "  DENIED since start: %d, last %s ago: %s may not %s (%s)\n",
			r.Count, age(r.AgoMs), user, r.What, r.Who)
		terminal.Fprintf(out, "          To fix: %s.\n", r.Releases)
	}
	explanation.PrintDepartures(out, x.Departures)
}

// printIdleBridges leaves out the advice to open a way for messages that do not need one.
func (c *explainCommand) printIdleBridges(out io.Writer, x *manage.Explanation) {
	d, ways := &x.Destination, x.Ways
	unserved := func(r manage.ExplanationRow) bool { return !r.Working && r.Rates == nil }
	needed := slices.ContainsFunc(x.Rows, unserved) ||
		strings.HasPrefix(d.Name, "topic://") && d.Enqueued > d.Received
	isGeneral := func(w manage.ExplanationOfWay) bool {
		return w.Reason == string(message.NoDemand) || w.Reason == string(message.OneWay)
	}
	// Most queues are meant to stay outside a connector's lists. The cause says if this one is not.
	isListed := func(w manage.ExplanationOfWay) bool {
		return w.Reason == string(message.NotIncluded) || w.Reason == string(message.Excluded)
	}
	if c.staysLocal && !c.All {
		ways = slices.DeleteFunc(slices.Clone(ways), isListed)
	}
	if !needed && !c.All {
		ways = slices.DeleteFunc(slices.Clone(ways), isGeneral)
	}
	reasonOf := func(w manage.ExplanationOfWay) string { return w.Reason }
	for _, k := range groupRows(ways, c.All, reasonOf) {
		for i, w := range k.shown {
			// The general advice for NO_DEMAND would contradict a cause further away.
			// OTHER_ROUTE is normal in a mesh while no message waits.
			advise := needed && (!c.hasCause || w.Reason != string(message.NoDemand)) &&
				(len(x.Rows) > 0 || w.Reason != string(message.OtherRoute))
			printIdleBridge(out, &w, advise && (k.key == "" || i == 0))
		}
		andMore(out, k.more, "bridge", " with "+k.key, "hopwire explain --all")
	}
}

// printIdleBridge prints why a bridge forwards nothing from the destination.
func printIdleBridge(out io.Writer, w *manage.ExplanationOfWay, advise bool) {
	why := []string{w.Reason}
	if w.Text != "" {
		why = append(why, w.Text)
	}
	if w.State == bridge.Stopped.String() {
		why = append(why, "the bridge is "+w.State)
	}
	if w.State == bridge.Gone.String() {
		why = append(why, "the peer has been AWAY for "+age(w.SinceMs))
	}
	if w.Error != "" {
		why = append(why, lastTry(w.State, w.Error, w.Attempt, w.NextTryMs)...)
	}
	if w.RetiredPeer != "" {
		why = append(why, manage.RetiredPeerAdvice(w.RetiredPeer))
	}
	terminal.Fprintf(out, "  bridge %s is not forwarding: %s\n", w.Bridge, strings.Join(why, "; "))
	if advise && len(why) == 1 { // otherwise the line already has the specific cause
		explanation.PrintAdvice(out, w.Reason, message.Reason(w.Reason).Releases())
	}
}
