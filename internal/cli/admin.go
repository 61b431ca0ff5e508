package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"hopwire/internal/base/plural"
	"hopwire/internal/base/rungroup"
	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/command"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/manage/control"
	"hopwire/internal/manage/operate"
)

// forceFlag is the option of destructive commands that skips the confirmation.
type forceFlag struct {
	Force bool `short:"f" help:"Do not ask for confirmation. Required without a terminal."`
}

// purgeCommand is hopwire purge.
type purgeCommand struct {
	brokerFlag
	forceFlag
	messageFlags
	Queue string `arg:"" name:"destination" help:"@purgeDest"`
}

// Run deletes the pending messages of a queue. For a topic it deletes only the unreadable messages
// of its durable subscriptions.
func (c *purgeCommand) Run(ctx context.Context, s *command.Streams) error {
	c.Queue = c.existingName(ctx, c.Queue)
	if c.given() {
		r, err := c.request(operate.Delete, c.Queue)
		if err != nil {
			return err
		}
		return applyToMessages(ctx, s, c.brokerFlag, c.forceFlag, r)
	}
	name, err := command.ParseSingleName(c.Queue)
	if err != nil {
		return err
	}
	do := func(ctx context.Context, a *localBroker) (string, error) {
		p, err := a.Purge(ctx, name.String())
		if err != nil {
			return "", err
		}
		return describePurge(name.String(), p), nil
	}
	return applyToDestination(ctx, s, c.brokerFlag, c.forceFlag, "purge", name, do)
}

// describePurge formats the result of a purge.
func describePurge(name string, p *manage.Purged) string {
	text := fmt.Sprintf("%s: %s deleted", name, plural.Of(p.Dropped, "message"))
	scheduled := command.TextIf(p.Scheduled > 0, fmt.Sprintf("%d scheduled for later", p.Scheduled))
	if held := notes(describeHeld(p.InFlight, p.Transacted, p.InDoubt), scheduled); held != "" {
		text += "; not purged: " + held
	}
	if p.Parked > 0 {
		text += fmt.Sprintf("; %s can now proceed", plural.Of(p.Parked, "blocked send"))
	}
	return text
}

// deleteCommand is hopwire delete.
type deleteCommand struct {
	brokerFlag
	forceFlag
	Destination string `arg:"" name:"destination" help:"A queue name, or topic://NAME."`
}

// Run deletes an unused queue or topic.
func (c *deleteCommand) Run(ctx context.Context, s *command.Streams) error {
	name, err := command.ParseSingleName(c.existingName(ctx, c.Destination))
	if err != nil {
		return err
	}
	do := func(ctx context.Context, a *localBroker) (string, error) {
		r, err := a.Remove(ctx, name.String())
		if err != nil {
			return "", err
		}
		return name.String() + " was deleted" + describeRemoved(r), nil
	}
	return applyToDestination(ctx, s, c.brokerFlag, c.forceFlag, "delete", name, do)
}

// describeRemoved formats the messages that were deleted with a destination or subscription.
func describeRemoved(r *manage.Removed) string {
	text := " with " + plural.Of(r.Dropped, "message")
	if r.InDoubt > 0 {
		text += fmt.Sprintf(", %d of them in doubt (a peer may have them)", r.InDoubt)
	}
	if r.Remark != "" {
		text += "; " + r.Remark
	}
	return text
}

// oneDurable names a durable subscription.
type oneDurable struct {
	brokerFlag
	ClientID string `arg:"" name:"clientID" help:"The client id of the subscriber."`
	Name     string `arg:"" name:"name" help:"The name of the subscription."`
}

func (c *oneDurable) what() string { return "durable subscription " + c.Name + " of " + c.ClientID }

// find returns the brokers that have the subscription, and a description of them.
func (c *oneDurable) find(ctx context.Context) ([]*localBroker, string, error) {
	if c.ClientID == "" || c.Name == "" {
		return nil, "", command.UsageError(
			"the client id or the name is empty; hopwire status lists both as NAME of CLIENTID")
	}
	return c.brokersWith(ctx, c.what(), subscriptionsOf, func(st *manage.Status) string {
		for i := range st.Subscriptions {
			if x := &st.Subscriptions[i]; x.Name == c.Name && x.ClientID == c.ClientID {
				return fmt.Sprintf("%s, %s", x.Destination, plural.Of(x.Size, "message"))
			}
		}
		return ""
	})
}

// adoptDurableCommand is hopwire adopt-durable.
type adoptDurableCommand struct {
	oneDurable
	Peer string `placeholder:"NAME" help:"The peer's new name, if it was renamed."`
}

// Run hands an orphaned subscription to a bridge.
func (c *adoptDurableCommand) Run(ctx context.Context, s *command.Streams) error {
	brokers, _, err := c.find(ctx)
	if err != nil {
		return err
	}
	return runOnEach(ctx, s, brokers, func(ctx context.Context, a *localBroker) (string, error) {
		x, err := a.AdoptDurable(ctx, c.ClientID, c.Name, c.Peer)
		if err != nil {
			return "", err
		}
		return fmt.Sprintf("connector %s is forwarding %s to %s; %s is deleted once it is empty",
			x.Connector, plural.Of(x.Size, "message"), x.Peer, c.what()), nil
	})
}

// removeDurableCommand is hopwire remove-durable.
type removeDurableCommand struct {
	oneDurable
	forceFlag
}

// Run deletes a durable subscription.
func (c *removeDurableCommand) Run(ctx context.Context, s *command.Streams) error {
	brokers, text, err := c.find(ctx)
	if err != nil {
		return err
	}
	if err := c.confirmOrForce(ctx, s, "delete "+c.what()+" on "+text); err != nil {
		return err
	}
	return runOnEach(ctx, s, brokers, func(ctx context.Context, a *localBroker) (string, error) {
		r, err := a.RemoveDurable(ctx, c.ClientID, c.Name)
		if err != nil {
			return "", err
		}
		return c.what() + " was deleted" + describeRemoved(r), nil
	})
}

// applyToDestination finds the selected brokers that have a destination, asks for confirmation, and
// calls do for each.
func applyToDestination(ctx context.Context, s *command.Streams, which brokerFlag, force forceFlag,
	verb string,
	name message.Destination, do func(context.Context, *localBroker) (string, error),
) error {
	brokers, text, err := which.brokersWith(ctx, name.String(), destinationsOf,
		func(st *manage.Status) string { return describeDestination(st, name.String()) })
	if err != nil && name.IsPattern() {
		return fmt.Errorf("%w; this command takes wildcards literally: name one destination", err)
	}
	if err != nil {
		return err
	}
	if err := force.confirmOrForce(ctx, s, verb+" "+name.String()+" on "+text); err != nil {
		return err
	}
	return runOnEach(ctx, s, brokers, do)
}

// describeDestination summarises a destination of a broker, or returns "" if the broker does not
// have it.
func describeDestination(st *manage.Status, name string) string {
	for i := range st.Destinations {
		if d := &st.Destinations[i]; d.Name == name {
			return fmt.Sprintf("%s, %d in flight, %s", plural.Of(d.Size, "message"), d.InFlight,
				plural.Of(d.Consumers+d.Networks, "consumer"))
		}
	}
	return ""
}

func destinationsOf(st *manage.Status) (names []string) {
	for i := range st.Destinations {
		names = append(names, st.Destinations[i].Name)
	}
	return names
}

func subscriptionsOf(st *manage.Status) (names []string) {
	for i := range st.Subscriptions {
		x := &st.Subscriptions[i]
		names = append(names, "durable subscription "+x.Name+" of "+x.ClientID)
	}
	return names
}

// brokersWith returns the brokers for which describe returns a description, and joins those
// descriptions. Several matches are an error unless the brokers were named. all lists the names to
// suggest if there is no match.
func (f brokerFlag) brokersWith(ctx context.Context, what string, all func(*manage.Status) []string,
	describe func(*manage.Status) string,
) (have []*localBroker, text string, err error) {
	brokers, err := f.findAll(ctx)
	if err != nil {
		return nil, "", err
	}
	brokers = running(brokers)
	type found struct {
		*localBroker
		*manage.Status
	}
	list, err := askAll(ctx, brokers, func(ctx context.Context, a *localBroker) (found, error) {
		st, err := a.Status(ctx)
		return found{a, st}, err
	})
	if err != nil {
		return nil, "", err
	}
	var texts, near []string
	for _, x := range list {
		near = append(near, all(x.Status)...)
		if had := describe(x.Status); had != "" {
			have = append(have, x.localBroker)
			texts = append(texts, fmt.Sprintf("%s (%s)", x.among(brokers), had))
		}
	}
	switch {
	case len(have) == 0:
		return nil, "", message.Errorf(message.NotFound, "no running broker has %s (asked: %s)%s%s",
			what, names(brokers), command.DidYouMean(what, near), otherUsersHint(control.Others(ctx)))
	case len(have) > 1 && (!f.named() || !distinctNames(have)):
		return nil, "", command.UsageError(fmt.Sprintf("%s exists on brokers %s; select one with"+
			" --broker NAME%s",
			what, strings.Join(texts, ", "), command.TextIf(!distinctNames(have), " and --pid PID")+
				command.TextIf(distinctNames(have), ", or repeat the flag for several")))
	}
	return have, "broker " + strings.Join(texts, ", broker "), nil
}

func distinctNames(brokers []*localBroker) bool {
	return !slices.ContainsFunc(brokers, func(a *localBroker) bool {
		return a.URL == "" && len(namesakes(a, brokers)) > 1
	})
}

// runOnEach calls do for each broker and prints the results.
func runOnEach(ctx context.Context, s *command.Streams, brokers []*localBroker,
	do func(context.Context, *localBroker) (string, error),
) error {
	done, err := askAll(ctx, brokers, func(ctx context.Context, a *localBroker) (string, error) {
		text, err := do(ctx, a)
		return "broker " + a.among(brokers) + ": " + text, err
	})
	for _, line := range done {
		terminal.Fprintln(s.Out, line)
	}
	if err != nil && ctx.Err() != nil {
		return command.InterruptedError("a broker that has already received the command will finish it")
	}
	return err
}

// confirmOrForce asks for confirmation unless --force is given. Without a terminal it fails.
func (f forceFlag) confirmOrForce(ctx context.Context, s *command.Streams, what string) error {
	switch {
	case f.Force:
		return nil
	case !isInteractive(s.In):
		return command.UsageError(what + ": nothing was changed, because there is no terminal to" +
			" confirm on; --force goes on without asking")
	}
	return confirm(ctx, s, what)
}

// confirm prompts for a yes. A signal counts as no.
func confirm(ctx context.Context, s *command.Streams, what string) error {
	terminal.Fprintf(s.Err, "%s? This cannot be undone. [y/N] ", what)
	answer := make(chan string, 1)
	rungroup.New(context.Background()).Go("answer", func(context.Context) error {
		// an error leaves the answer empty, which means no
		line, _ := bufio.NewReader(s.In).ReadString('\n')
		answer <- line
		return nil
	})
	no := command.InterruptedError("nothing was changed")
	select {
	case <-ctx.Done():
		terminal.Fprintln(s.Err)
		return no
	case line := <-answer:
		switch strings.ToLower(strings.TrimSpace(line)) {
		case "y", "yes":
			return nil
		}
		if !strings.HasSuffix(line, "\n") {
			terminal.Fprintln(s.Err)
		}
		return errors.New(string(no))
	}
}

// isInteractive reports whether the input is a terminal.
func isInteractive(in io.Reader) bool {
	f, ok := in.(*os.File)
	if !ok {
		return false
	}
	info, err := f.Stat()
	null, no := os.Stat(os.DevNull)
	return err == nil && info.Mode()&os.ModeCharDevice != 0 && (no != nil || !os.SameFile(info, null))
}
