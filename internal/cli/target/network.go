package target

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"strings"

	"hopwire/internal/cli/command"
	"hopwire/internal/manage/operate"
)

// NetworkFlags are the options of a command that can also act on a whole network.
type NetworkFlags struct {
	Flags
	AllBrokers bool `help:"@allBrokersFlag"`
}

// Entry returns one of the selected brokers, which must all belong to one network.
func (f Flags) Entry(ctx context.Context) (*Broker, error) {
	if f.usesAdminURL() && len(f.Broker) == 0 {
		return f.firstToAnswer(ctx)
	}
	// A control socket needs no login, but the other brokers do.
	login := f.Remote
	if !f.usesAdminURL() && len(f.URLs) == 0 && !slices.ContainsFunc(f.Broker, isURL) {
		f.Remote = Remote{CA: f.CA}
	}
	brokers, err := f.FindAll(ctx)
	if err != nil {
		return nil, err
	}
	brokers = Running(brokers)
	i := slices.IndexFunc(brokers, func(a *Broker) bool { return a.Err == nil })
	if i < 0 {
		return nil, brokers[0].Err
	}
	if user := cmp.Or(login.User, os.Getenv("HOPWIRE_USER")); user != "" && brokers[i].URL == "" {
		password, err := login.password()
		if err != nil {
			return nil, err
		}
		brokers[i].SetLogin(user, password)
	}
	return brokers[i], checkOneNetwork(ctx, brokers[i], brokers)
}

// firstToAnswer returns a host of the environment's cluster, without waiting for those that are
// down.
func (f Flags) firstToAnswer(ctx context.Context) (*Broker, error) {
	brokers, err := f.brokersAt(adminURLs())
	if err != nil {
		return nil, err
	}
	canAsk := func(a *Broker) bool { return a.Err == nil && (!a.IsStarting() || a.Presence.Relays) }
	pings, cancel := context.WithCancel(ctx)
	defer cancel()
	inParallel(pings, brokers, func(ctx context.Context, a *Broker) {
		a.Presence, a.Err = a.Identify(ctx)
		if canAsk(a) {
			cancel()
		}
	})
	if i := slices.IndexFunc(brokers, canAsk); i >= 0 {
		return brokers[i], nil
	}
	if i := slices.IndexFunc(brokers, func(a *Broker) bool { return a.Err == nil }); i >= 0 {
		return brokers[i], nil // its answer says what it waits for
	}
	_, err = StatusOfAll(ctx, brokers) // it only collects their errors
	return nil, cmp.Or(err, ctx.Err())
}

// checkOneNetwork keeps a command from choosing between unrelated brokers by chance.
func checkOneNetwork(ctx context.Context, entry *Broker, selected []*Broker) error {
	if len(selected) == 1 {
		return nil
	}
	roster, err := entry.Roster(ctx)
	if err != nil {
		return err
	}
	unmatched := slices.Clone(roster.Brokers)
	var outside []string
	for _, a := range selected {
		i := slices.IndexFunc(unmatched, func(e operate.RosterEntry) bool { return e.Name == a.Name })
		if i < 0 {
			outside = append(outside, a.Among(selected))
		} else {
			unmatched = slices.Delete(unmatched, i, i+1)
		}
	}
	if len(outside) > 0 {
		return command.UsageError(fmt.Sprintf("--all-brokers is for one network, but %s is not linked"+
			" with %s; select one broker of that network with --broker NAME or --url URL",
			entry.Among(selected), strings.Join(outside, ", ")))
	}
	return nil
}
