package change

import (
	"context"
	"net/url"
	"strings"

	"hopwire/internal/base/plural"
	"hopwire/internal/cli/command"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage/allbrokers"
)

// This file is hopwire remove-durable --all-brokers. It asks for no confirmation, because --force
// must stay free to mean that messages may be lost. Naming the brokers takes its place.

const otherSite = "a subscription with this client id may belong to another site, whose" +
	" subscriber is only switched off"

func (c *RemoveDurable) removeInNetwork(ctx context.Context, s *command.Streams) error {
	entry, err := c.Entry(ctx)
	if err != nil {
		return err
	}
	request := allbrokers.NamesakeRemoval{ClientID: c.ClientID, Name: c.Name, Brokers: c.On,
		DryRun: c.DryRun, Force: c.Force}
	if len(c.On) == 0 {
		if request.Brokers, err = c.usedEarlier(ctx, entry); err != nil {
			return err
		}
		request.DryRun = true
	}
	result, err := allbrokers.Post[allbrokers.RemovedNamesakes](ctx, entry, "/all/durables/delete",
		request)
	if err != nil {
		return orInterrupted(ctx, err)
	}
	isRefused := false
	for i := range result.Brokers {
		x := &result.Brokers[i]
		isRefused = isRefused || (x.Refusal != "" && !c.Force)
		printPart(s.Out, x.Broker, c.describeNamesake(x, request.DryRun))
	}
	switch {
	case len(c.On) == 0 && !c.DryRun:
		return command.UsageError("nothing was deleted, because " + otherSite +
			"; name the brokers, for example with --on " + strings.Join(request.Brokers, ","))
	case isRefused && !c.DryRun:
		return message.Errorf(message.IllegalState, "nothing was deleted; connect the subscriber to"+
			" that broker to read the messages, or lose them with --force")
	}
	return result.Err()
}

// usedEarlier returns the brokers whose subscription has a namesake that was used later.
func (c *RemoveDurable) usedEarlier(ctx context.Context, entry allbrokers.API,
) (brokers []string, err error) {
	page, err := allbrokers.Get[allbrokers.NamesakePage](ctx, entry, "/all/namesakes",
		url.Values{"clientId": {c.ClientID}, "search": {c.Name}, "limit": {"0"}})
	if err != nil {
		return nil, err
	}
	for i := range page.Items {
		if x := &page.Items[i]; x.Name == c.Name && !x.LastUsed {
			brokers = append(brokers, x.Broker)
		}
	}
	if brokers == nil {
		return nil, command.UsageError("no " + c.what() + " has a namesake that was used later; name" +
			" the brokers with --on, which hopwire list durables --all-brokers shows")
	}
	return brokers, nil
}

func (c *RemoveDurable) describeNamesake(x *allbrokers.Namesake, isDryRun bool) string {
	switch {
	case x.Removed != nil:
		return c.what() + " was deleted" + describeRemoved(x.Removed) +
			command.TextIf(x.Refusal != "", "; "+x.Refusal)
	case isDryRun && (x.Refusal == "" || c.Force):
		return c.what() + " would be deleted with " + plural.Of(x.Size, "message") +
			command.TextIf(x.Refusal != "", "; "+x.Refusal)
	case x.Refusal != "":
		return c.what() + " is kept: " + x.Refusal
	}
	return c.what() + " is kept"
}
