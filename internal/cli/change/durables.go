package change

import (
	"context"
	"fmt"
	"strings"

	"hopwire/internal/base/plural"
	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/command"
	"hopwire/internal/cli/target"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
)

// oneDurable names a durable subscription.
type oneDurable struct {
	target.Flags
	ClientID string `arg:"" name:"clientID" help:"The client id of the subscriber."`
	Name     string `arg:"" name:"name" help:"The name of the subscription."`
}

func (c *oneDurable) what() string { return "durable subscription " + c.Name + " of " + c.ClientID }

// find returns the brokers that have the subscription, and a description of them.
func (c *oneDurable) find(ctx context.Context) ([]*target.Broker, string, error) {
	if c.ClientID == "" || c.Name == "" {
		return nil, "", command.UsageError(
			"the client id or the name is empty; hopwire status lists both as NAME of CLIENTID")
	}
	describe := func(st *manage.Status) string {
		for i := range st.Subscriptions {
			if x := &st.Subscriptions[i]; x.Name == c.Name && x.ClientID == c.ClientID {
				return fmt.Sprintf("%s, %s", x.Destination, plural.Of(x.Size, "message"))
			}
		}
		return ""
	}
	return c.BrokersWith(ctx, target.Sought{What: c.what(), Names: subscriptionsOf, Describe: describe,
		Part: &operate.StatusQuery{ClientID: c.ClientID, Subscription: c.Name}})
}

// AdoptDurable is hopwire adopt-durable.
type AdoptDurable struct {
	oneDurable
	Peer string `placeholder:"NAME" help:"The peer's new name, if it was renamed."`
}

// Run hands an orphaned subscription to a bridge.
func (c *AdoptDurable) Run(ctx context.Context, s *command.Streams) error {
	brokers, _, err := c.find(ctx)
	if err != nil {
		return err
	}
	return runOnEach(ctx, s, brokers, func(ctx context.Context, a *target.Broker) (string, error) {
		x, err := a.AdoptDurable(ctx, c.ClientID, c.Name, c.Peer)
		if err != nil {
			return "", err
		}
		return fmt.Sprintf("connector %s is forwarding %s to %s; %s is deleted once it is empty",
			x.Connector, plural.Of(x.Size, "message"), x.Peer, c.what()), nil
	})
}

// RemoveDurable is hopwire remove-durable.
type RemoveDurable struct {
	oneDurable
	command.ForceFlag
	Offline bool `help:"Delete all offline subscriptions with this name. Give a topic for clientID."`

	AllBrokers bool     `help:"@removeNamesakes"`
	On         []string `placeholder:"BROKER" help:"With --all-brokers, delete it on these brokers."`
	DryRun     bool     `help:"Only say what would be deleted."`
}

// removeOffline deletes a topic's subscriptions of one name that have no subscriber.
func (c *RemoveDurable) removeOffline(ctx context.Context, s *command.Streams) error {
	topic, _ := message.ParseDestination(c.ClientID, message.Topic)
	what := "offline subscriptions " + c.Name + " of " + topic.String()
	clientIDs := map[string][]string{} // by the broker's id
	describe := func(st *manage.Status) string {
		var messages int64
		for i := range st.Subscriptions {
			x := &st.Subscriptions[i]
			isOffline := x.Consumer == "" && x.Peer == "" && x.RemoteMembers == 0
			if isOffline && x.Name == c.Name && x.Destination == topic.String() {
				clientIDs[st.ID] = append(clientIDs[st.ID], x.ClientID)
				messages += x.Size
			}
		}
		// One of them may belong to another application, whose subscriber will come back.
		return command.TextIf(len(clientIDs[st.ID]) > 0,
			plural.Of(messages, "message")+" of the clients "+strings.Join(clientIDs[st.ID], ", "))
	}
	brokers, text, err := c.BrokersWith(ctx,
		target.Sought{What: what, Names: subscriptionsOf, Describe: describe})
	if err != nil {
		return err
	}
	if goesOn, err := c.confirm(ctx, s, "delete the "+what+" on "+text); !goesOn {
		return err
	}
	return runOnEach(ctx, s, brokers, func(ctx context.Context, a *target.Broker) (string, error) {
		st, err := a.PartialStatus(ctx, operate.StatusQuery{})
		if err != nil {
			return "", err
		}
		// The broker refuses to delete a subscription whose subscriber has come back meanwhile.
		for i, id := range clientIDs[st.ID] {
			if _, err := a.RemoveDurable(ctx, id, c.Name); err != nil {
				return "", fmt.Errorf("after %s: %w", plural.Of(i, "subscription"), err)
			}
		}
		return plural.Of(len(clientIDs[st.ID]), "subscription") + " deleted", nil
	})
}

// confirm asks the operator, or prints the action of a dry run.
func (c *RemoveDurable) confirm(ctx context.Context, s *command.Streams, action string,
) (goesOn bool, err error) {
	if c.DryRun {
		terminal.Fprintln(s.Out, "would "+action)
		return false, nil
	}
	err = c.Confirm(ctx, s, action)
	return err == nil, err
}

// Run deletes a durable subscription.
func (c *RemoveDurable) Run(ctx context.Context, s *command.Streams) error {
	switch {
	case c.AllBrokers && c.Offline:
		return command.UsageError("--offline acts on the selected brokers; leave out --all-brokers")
	case c.AllBrokers:
		return c.removeInNetwork(ctx, s)
	case len(c.On) > 0:
		return command.UsageError("--on needs --all-brokers; without that, use --broker")
	case c.Offline:
		return c.removeOffline(ctx, s)
	}
	brokers, text, err := c.find(ctx)
	if err != nil {
		return err
	}
	if goesOn, err := c.confirm(ctx, s, "delete "+c.what()+" on "+text); !goesOn {
		return err
	}
	return runOnEach(ctx, s, brokers, func(ctx context.Context, a *target.Broker) (string, error) {
		r, err := a.RemoveDurable(ctx, c.ClientID, c.Name)
		if err != nil {
			return "", err
		}
		return c.what() + " was deleted" + describeRemoved(r), nil
	})
}

func subscriptionsOf(st *manage.Status) (names []string) {
	for i := range st.Subscriptions {
		x := &st.Subscriptions[i]
		names = append(names, "durable subscription "+x.Name+" of "+x.ClientID)
	}
	return names
}
