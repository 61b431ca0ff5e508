package change

import (
	"context"
	"fmt"
	"time"

	"hopwire/internal/base/plural"
	"hopwire/internal/cli/command"
	"hopwire/internal/cli/target"
	"hopwire/internal/manage"
	"hopwire/internal/manage/allbrokers"
	"hopwire/internal/manage/operate"
)

// Purge is hopwire purge.
type Purge struct {
	target.NetworkFlags
	command.ForceFlag
	messageFlags
	Queue string `arg:"" name:"destination" help:"@purgeDest"`
}

// Run deletes the pending messages of a queue. For a topic it deletes only the unreadable messages
// of its durable subscriptions.
func (c *Purge) Run(ctx context.Context, s *command.Streams) error {
	c.Queue = c.ExistingName(ctx, c.Queue)
	if c.given() {
		r, err := c.request(s, operate.Delete, c.Queue, time.Now())
		if err != nil {
			return err
		}
		return applyToMessages(ctx, s, c.NetworkFlags, c.ForceFlag, r)
	}
	name, err := command.ParseSingleName(c.Queue)
	if err != nil {
		return err
	}
	return literally(name, c.purge(ctx, s, name.String()))
}

func (c *Purge) purge(ctx context.Context, s *command.Streams, name string) error {
	question := confirmation{ForceFlag: c.ForceFlag, what: "purge " + name}
	if c.AllBrokers {
		all, err := changeNetwork[allbrokers.Purged](ctx, s, c.Flags, question,
			"/all/destinations/purge", name)
		if err != nil {
			return err
		}
		for _, b := range all.Brokers {
			printPart(s.Out, b.Broker, describePurge(name, &b.Purged))
		}
		return printTotal(s.Out, &all.Coverage, describePurge(name, &all.Purged))
	}
	brokers, counted, err := selectBrokers(ctx, s, c.Flags, question, name)
	if err != nil {
		return err
	}
	err = runOnEach(ctx, s, brokers, func(ctx context.Context, a *target.Broker) (string, error) {
		p, err := a.Purge(ctx, name, counted[a])
		if err != nil {
			return "", err
		}
		return describePurge(name, p), nil
	})
	target.NoteMessages(ctx, s.Err, brokers, name)
	return err
}

// describePurge formats the result of a purge.
func describePurge(name string, p *manage.Purged) string {
	text := fmt.Sprintf("%s: %s deleted", name, plural.Of(p.Dropped, "message"))
	scheduled := command.TextIf(p.Scheduled > 0, fmt.Sprintf("%d scheduled for later", p.Scheduled))
	held := command.Notes(describeHeld(p.InFlight, p.Transacted, p.InDoubt), scheduled)
	if held != "" {
		text += "; not purged: " + held
	}
	if p.Parked > 0 {
		text += fmt.Sprintf("; %s can now proceed", plural.Of(p.Parked, "blocked send"))
	}
	return text
}

// Delete is hopwire delete.
type Delete struct {
	target.NetworkFlags
	command.ForceFlag
	Destination string `arg:"" name:"destination" help:"A queue name, or topic://NAME."`
}

// Run deletes an unused queue or topic.
func (c *Delete) Run(ctx context.Context, s *command.Streams) error {
	name, err := command.ParseSingleName(c.ExistingName(ctx, c.Destination))
	if err != nil {
		return err
	}
	return literally(name, c.remove(ctx, s, name.String()))
}

func (c *Delete) remove(ctx context.Context, s *command.Streams, name string) error {
	question := confirmation{ForceFlag: c.ForceFlag, what: "delete " + name, deletesKept: true}
	describe := func(r *manage.Removed) string { return name + " was deleted" + describeRemoved(r) }
	if c.AllBrokers {
		all, err := changeNetwork[allbrokers.Removed](ctx, s, c.Flags, question,
			"/all/destinations/delete", name)
		if err != nil {
			return err
		}
		for _, b := range all.Brokers {
			printPart(s.Out, b.Broker, describe(&b.Removed))
		}
		return printTotal(s.Out, &all.Coverage, plural.Of(all.Dropped, "message")+" deleted")
	}
	brokers, counted, err := selectBrokers(ctx, s, c.Flags, question, name)
	if err != nil {
		return err
	}
	err = runOnEach(ctx, s, brokers, func(ctx context.Context, a *target.Broker) (string, error) {
		r, err := a.Remove(ctx, name, counted[a])
		if err != nil {
			return "", err
		}
		return describe(r), nil
	})
	target.NoteMessages(ctx, s.Err, brokers, name)
	return err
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
