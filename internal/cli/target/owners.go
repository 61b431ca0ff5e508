package target

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"hopwire/internal/base/plural"
	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/command"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/manage/control"
	"hopwire/internal/manage/operate"
)

// ChangeOwners makes a change on each selected broker that has the object, and prints done for
// those. object is for the error if none has it.
func (f Flags) ChangeOwners(ctx context.Context, out io.Writer, done, object string,
	change func(context.Context, *Broker) error) error {
	brokers, err := f.FindAll(ctx)
	if err != nil {
		return err
	}
	brokers = Running(brokers)
	changed, err := AskAll(ctx, brokers, func(ctx context.Context, a *Broker) (string, error) {
		err := change(ctx, a)
		if message.KindOf(err) == message.NotFound {
			return "", nil // another broker may have it
		}
		return a.Among(brokers), err
	})
	changed = slices.DeleteFunc(changed, func(name string) bool { return name == "" })
	for _, name := range changed {
		terminal.Fprintf(out, "broker %s: %s\n", name, done)
	}
	if err == nil && len(changed) == 0 {
		return message.Errorf(message.NotFound, "no broker (%s) has %s", Names(brokers), object)
	}
	return err
}

// Sought is what a command looks for in the status of each selected broker.
type Sought struct {
	What string // its name, for errors
	// Part is enough of the status to find it. If it is nil, the whole status is needed.
	Part *operate.StatusQuery
	// Describe returns "" if the broker does not have it.
	Describe func(*manage.Status) string
	// Names lists the names to suggest if no broker has it.
	Names func(*manage.Status) []string
}

// BrokersWith returns the brokers that have something, and joins their descriptions of it. Several
// matches are an error unless the brokers were named.
func (f Flags) BrokersWith(ctx context.Context, x Sought) (have []*Broker, text string, err error) {
	brokers, err := f.FindAll(ctx)
	if err != nil {
		return nil, "", err
	}
	return f.selectAmong(ctx, Running(brokers), x)
}

// BrokersWithDestination is BrokersWith for a queue or topic. If no selected broker has it, the
// error says whether others do.
func (f Flags) BrokersWithDestination(ctx context.Context, name string,
) (have []*Broker, err error) {
	brokers, err := f.FindAll(ctx)
	if err != nil {
		return nil, err
	}
	brokers = Running(brokers)
	have, _, err = f.selectAmong(ctx, brokers, Sought{What: name, Names: DestinationsOf,
		Part:     &operate.StatusQuery{Destination: name},
		Describe: func(st *manage.Status) string { return describeDestination(st, name) }})
	switch _, isAmbiguous := errors.AsType[command.UsageError](err); {
	case isAmbiguous:
		err = fmt.Errorf("%w, or give --all-brokers", err)
	case message.KindOf(err) == message.NotFound:
		if line := messagesElsewhere(ctx, brokers, []string{name}); line != "" {
			err = fmt.Errorf("%w; %s", err, line)
		}
	}
	return have, err
}

func (f Flags) selectAmong(ctx context.Context, brokers []*Broker, sought Sought,
) (have []*Broker, text string, err error) {
	type found struct {
		broker *Broker
		*manage.Status
	}
	list, err := AskAll(ctx, brokers, func(ctx context.Context, a *Broker) (found, error) {
		if sought.Part != nil {
			st, err := a.PartialStatus(ctx, *sought.Part)
			return found{a, st}, err
		}
		st, err := a.Status(ctx)
		return found{a, st}, err
	})
	if err != nil {
		return nil, "", err
	}
	var texts, near []string
	for _, x := range list {
		near = append(near, sought.Names(x.Status)...)
		if had := sought.Describe(x.Status); had != "" {
			have = append(have, x.broker)
			texts = append(texts, fmt.Sprintf("%s (%s)", x.broker.Among(brokers), had))
		}
	}
	switch what := sought.What; {
	case len(have) == 0 && sought.Part != nil:
		sought.Part = nil // only the whole status has the similar names
		return f.selectAmong(ctx, brokers, sought)
	case len(have) == 0:
		return nil, "", message.Errorf(message.NotFound, "no running broker has %s (asked: %s)%s%s",
			what, Names(brokers), command.DidYouMean(what, near), OtherUsersHint(control.Others(ctx)))
	case len(have) > 1 && (!f.Named() || !distinctNames(have)):
		return nil, "", command.UsageError(fmt.Sprintf("%s exists on brokers %s; select one with"+
			" --broker NAME%s",
			what, strings.Join(texts, ", "), command.TextIf(!distinctNames(have), " and --pid PID")+
				command.TextIf(distinctNames(have), ", or repeat the flag for several")))
	}
	return have, "broker " + strings.Join(texts, ", broker "), nil
}

func distinctNames(brokers []*Broker) bool {
	return !slices.ContainsFunc(brokers, func(a *Broker) bool {
		return a.URL == "" && len(Namesakes(a, brokers)) > 1
	})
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

// DestinationsOf returns the names of a broker's destinations.
func DestinationsOf(st *manage.Status) (names []string) {
	for i := range st.Destinations {
		names = append(names, st.Destinations[i].Name)
	}
	return names
}
