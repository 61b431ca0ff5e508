package change

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"hopwire/internal/base/plural"
	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/command"
	"hopwire/internal/cli/target"
	"hopwire/internal/domain/message"
	jms "hopwire/internal/domain/selector"
	"hopwire/internal/manage/allbrokers"
	"hopwire/internal/manage/operate"
)

// messageFlags select some of a queue's messages.
type messageFlags struct {
	// Pointers keep an empty value, as from an unset variable, from selecting every message.
	Selector *string  `short:"s" aliases:"msgsel" placeholder:"SELECTOR" help:"@messagesSelector"`
	IDs      []string `name:"id" sep:"none" placeholder:"ID" help:"@messagesID"`
	Limit    *int64   `placeholder:"N" help:"At most this many messages, from the front of the queue."`
	command.FilterFlags
	command.PeriodFlags
	DryRun bool `short:"n" help:"Change nothing, and say how many messages the command would take."`
}

func (f *messageFlags) given() bool {
	return f.Selector != nil || f.IDs != nil || f.Limit != nil || f.Filters() || f.HasPeriod() ||
		f.DryRun
}

// request returns the request for an action on the selected messages of a queue. Ages count from
// now.
func (f *messageFlags) request(s *command.Streams, action operate.Action, queue string,
	now time.Time,
) (r operate.MessageRequest, err error) {
	name, err := command.ParseSingleName(queue)
	if err != nil {
		return r, err
	}
	r = operate.MessageRequest{Action: action, Queue: name.String(), IDs: f.IDs, DryRun: f.DryRun}
	if f.Limit != nil {
		if r.Limit = *f.Limit; r.Limit < 1 {
			return r, command.UsageError("--limit must be at least 1")
		}
	}
	if f.Selector != nil {
		r.Selector = *f.Selector
		if parsed, err := jms.Parse(r.Selector); err != nil {
			return r, command.UsageError("--selector: " + err.Error())
		} else if parsed == nil {
			return r, command.UsageError("--selector is empty; leave it out to select all messages")
		}
	}
	if r.MessageFilter, err = f.Filter(); err != nil {
		return r, err
	}
	r.Selector, err = f.Narrow(r.Selector, now, s.Err)
	return r, err
}

// transferArgs are the arguments of hopwire move and hopwire copy.
type transferArgs struct {
	target.NetworkFlags
	messageFlags
	rateFlag
	continueFlag
	From string `arg:"" name:"queue" help:"The queue that has the messages."`
	To   string `arg:"" name:"target" help:"A queue name, or topic://NAME."`
}

func (c *transferArgs) run(ctx context.Context, s *command.Streams, action operate.Action,
	force, isOfConsumed bool) error {
	from, err := c.continuation()
	if err != nil {
		return err
	}
	r, err := c.request(s, action, c.ExistingName(ctx, c.From), from.began)
	if err != nil {
		return err
	}
	to, err := command.ParseSingleName(c.To)
	if err != nil {
		return err
	}
	r.To = to.String()
	r.Force = force
	r.Consumed = isOfConsumed
	if r.Rate, err = c.perSecond(); err != nil {
		return err
	}
	return applyInSteps(ctx, s, c.NetworkFlags, r, from)
}

// Move is hopwire move.
type Move struct {
	transferArgs
	Force bool `short:"f" help:"Move to a topic even if its subscribers' selectors are not known."`
}

// Run moves messages.
func (c *Move) Run(ctx context.Context, s *command.Streams) error {
	return c.run(ctx, s, operate.Move, c.Force, false)
}

// Copy is hopwire copy.
type Copy struct {
	transferArgs
	Consumed bool `help:"@copyConsumed"`
}

// Run copies messages.
func (c *Copy) Run(ctx context.Context, s *command.Streams) error {
	return c.run(ctx, s, operate.Copy, false, c.Consumed)
}

// Retry is hopwire retry.
type Retry struct {
	target.NetworkFlags
	messageFlags
	rateFlag
	continueFlag
	Queue string `arg:"" help:"A dead letter queue, such as ActiveMQ.DLQ."`
}

// Run moves dead letters back.
func (c *Retry) Run(ctx context.Context, s *command.Streams) error {
	from, err := c.continuation()
	if err != nil {
		return err
	}
	r, err := c.request(s, operate.Retry, c.ExistingName(ctx, c.Queue), from.began)
	if err != nil {
		return err
	}
	if r.Rate, err = c.perSecond(); err != nil {
		return err
	}
	return applyInSteps(ctx, s, c.NetworkFlags, r, from)
}

// applyToMessages runs a request on the brokers that have its queue, without steps.
func applyToMessages(ctx context.Context, s *command.Streams, which target.NetworkFlags,
	force command.ForceFlag, r operate.MessageRequest,
) error {
	force.Force = force.Force || r.DryRun
	question := confirmation{ForceFlag: force, selects: &r,
		what: string(r.Action) + " the selected messages of " + r.Queue}
	if which.AllBrokers {
		entry, counted, err := selectNetwork(ctx, s, which.Flags, question, r.Queue)
		if err != nil {
			return err
		}
		return applyOnNetwork(ctx, s, entry, r, counted)
	}
	brokers, counted, err := selectBrokers(ctx, s, which.Flags, question, r.Queue)
	if err == nil && r.Consumed {
		counted, err = consumedCutoffs(ctx, brokers, r.Queue)
	}
	if err != nil {
		return err
	}
	err = applyOnEach(ctx, s, brokers, r, counted)
	noteElsewhere(ctx, s, brokers, r)
	return err
}

// noteElsewhere says that other brokers than the selected ones may have such messages too.
func noteElsewhere(ctx context.Context, s *command.Streams, brokers []*target.Broker,
	r operate.MessageRequest,
) {
	if r.Consumed {
		target.NoteConsumed(ctx, s.Err, brokers)
	} else {
		target.NoteMessages(ctx, s.Err, brokers, r.Queue)
	}
}

// askNetwork sends a request to all brokers through one of them.
func askNetwork(ctx context.Context, entry *target.Broker, r allbrokers.MessageRequest,
	progress func(*operate.Applied),
) (*allbrokers.Applied, error) {
	request, err := json.Marshal(r)
	if err != nil {
		return nil, err
	}
	return allbrokers.Follow[allbrokers.Applied](ctx, entry, "/all/messages/apply", request, progress)
}

func applyOnNetwork(ctx context.Context, s *command.Streams, entry *target.Broker,
	r operate.MessageRequest, counted allbrokers.PerBroker,
) error {
	bar := command.Progress{Out: s.Err, On: command.IsTerminal(s.Err)}
	sofar := &operate.Applied{}
	all, err := askNetwork(ctx, entry, allbrokers.MessageRequest{MessageRequest: r, Cutoffs: counted},
		func(p *operate.Applied) {
			sofar = p
			bar.ShowBar(p.Examined, p.Total, p.Done)
		})
	bar.Clear()
	switch {
	case err != nil && ctx.Err() != nil:
		return command.InterruptedError("at least " + describeApplied(r, sofar))
	case err != nil && sofar.Done > 0:
		return fmt.Errorf("broker %s: %w, after at least %s", entry.Name, err, describeApplied(r, sofar))
	case err != nil:
		return err
	}
	for _, b := range all.Brokers {
		printPart(s.Out, b.Broker, r.Queue+": "+describeApplied(r, &b.Applied))
	}
	err = printTotal(s.Out, &all.Coverage, r.Queue+": "+describeApplied(r, &all.Applied))
	return cmp.Or(err, checkFound(r, all.Done+all.Rejected))
}

// applyOnEach runs a request on one broker after the other.
func applyOnEach(ctx context.Context, s *command.Streams, brokers []*target.Broker,
	r operate.MessageRequest, counted cutoffs,
) error {
	var found int64
	for _, a := range brokers {
		r.Cutoff = counted[a]
		bar := command.Progress{Out: s.Err, On: command.IsTerminal(s.Err)}
		result, err := a.Apply(ctx, r,
			func(p operate.Applied) { bar.ShowBar(p.Examined, p.Total, p.Done) })
		bar.Clear()
		switch {
		case err != nil && ctx.Err() != nil && result != nil:
			return command.InterruptedError("at least " + describeApplied(r, result))
		case err != nil:
			return err
		}
		terminal.Fprintf(s.Out, "broker %s: %s: %s\n", a.Among(brokers), r.Queue,
			describeApplied(r, result))
		found += result.Done + result.Rejected
	}
	return checkFound(r, found)
}

func checkFound(r operate.MessageRequest, found int64) error {
	switch {
	case found > 0 || r.IDs == nil:
		return nil
	case r.Consumed:
		return message.Errorf(message.NotFound, "no consumed message of %s has that id; see hopwire"+
			" browse --anywhere", r.Queue)
	}
	return message.Errorf(message.NotFound, "no waiting message of %s has that id; see hopwire"+
		" browse", r.Queue)
}

var pastTense = map[operate.Action]string{operate.Delete: "deleted", operate.Move: "moved",
	operate.Copy: "copied", operate.Retry: "retried"}

func describeApplied(r operate.MessageRequest, x *operate.Applied) string {
	verb := pastTense[r.Action]
	text := plural.Of(x.Done, command.TextIf(r.Consumed, "consumed ")+"message") +
		command.TextIf(r.DryRun, " would be") + " " + verb + command.TextIf(r.To != "", " to "+r.To)
	left := command.Notes(describeHeld(x.InFlight, x.Transacted, x.InDoubt),
		command.TextIf(x.NotRetried > 0,
			fmt.Sprintf("%d that did not come from another queue or from a durable subscription of this"+
				" broker, or whose origin this login may not write to (use hopwire move; a move to a topic"+
				" reaches all of its subscribers again)", x.NotRetried)),
		command.TextIf(x.Rejected > 0,
			fmt.Sprintf("%d that no selector at the target matches", x.Rejected)+
				command.TextIf(strings.HasPrefix(r.To, "topic://") && !r.Force,
					" (for subscribers that are not on this broker or a linked neighbour, add --force)")),
		command.TextIf(x.Unreadable > 0, fmt.Sprintf("%d whose body cannot be searched", x.Unreadable)),
		command.TextIf(x.Gone > 0, fmt.Sprintf("%d %s", x.Gone, whyGone(r))))
	if x.Repeated > 0 {
		text += fmt.Sprintf(", of which %d may be repeats and have the redelivered flag", x.Repeated)
	}
	return text + command.TextIf(left != "", "; not "+verb+": "+left)
}

// whyGone describes the messages that were counted at the beginning, and were not found later.
func whyGone(r operate.MessageRequest) string {
	switch {
	case r.Consumed:
		return "that the queue no longer keeps"
	case r.Action == operate.Copy:
		return "that have left the queue meanwhile (consumed, forwarded or expired)"
	}
	return "that have left the queue meanwhile (consumed, forwarded, expired, or " +
		pastTense[r.Action] + " by a step that was not answered)"
}

// describeHeld lists the numbers of messages that stayed because they are not pending.
func describeHeld(inFlight, transacted, inDoubt int64) string {
	count := func(n int64, why string) string {
		return command.TextIf(n > 0, fmt.Sprintf("%d %s", n,
			why))
	}
	return command.Notes(count(inFlight, "in flight to a consumer or peer"),
		count(transacted, "in open or prepared transactions"),
		count(inDoubt, "in doubt (a peer may have them)"))
}
