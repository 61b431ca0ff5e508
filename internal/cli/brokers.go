package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"hopwire/internal/base/rungroup"
	"hopwire/internal/cli/command"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/manage/control"
	"hopwire/internal/manage/operate"
)

// brokerFlag has the options that select running brokers.
type brokerFlag struct {
	Broker []string `short:"b" sep:"none" help:"@brokerFlag" placeholder:"NAME"`
	PID    int      `name:"pid" help:"@pidFlag" placeholder:"PID"`
	// DataDir is a pointer so that an empty value, as from an unset variable, is not taken for "all".
	DataDir *string `name:"data-dir" help:"@dataDirFlag" placeholder:"DIR"`
	remoteFlags

	ignoresAdminURL bool
}

// candidates returns the brokers in the data directory if one is given, or else in the registry.
func (f brokerFlag) candidates(ctx context.Context) ([]*control.Client, error) {
	if f.DataDir == nil {
		return control.Running(ctx)
	}
	if *f.DataDir == "" {
		return nil, command.UsageError("--data-dir is empty")
	}
	all, err := control.InDirectory(ctx, *f.DataDir)
	switch {
	case errors.Is(err, os.ErrPermission):
		return nil, message.Errorf(message.Unavailable, "no permission to read %s; run the command as"+
			" the broker's user or as root", *f.DataDir)
	case err != nil:
		return nil, command.FileError{Err: fmt.Errorf("--data-dir: %w", err)}
	case len(all) == 0:
		return nil, message.Errorf(message.Unavailable, "found no running broker in %s or up to four"+
			" levels below it", *f.DataDir)
	}
	return all, nil
}

// localBroker is a broker that a command talks to, by its control socket or its URL.
type localBroker struct {
	*control.Client
	presence *manage.Presence // its answer to a ping, or nil
	err      error            // why a request to it failed
	named    bool             // it was selected by its name, its process or its URL
	// masterIsAsked marks a slave whose master is selected too, directly or through another slave.
	masterIsAsked bool
	throughSlave  bool // it is a master, and Client's process is one of its slaves
}

// isStarting reports whether the broker has answered, and waits for its store.
func (a *localBroker) isStarting() bool { return a.presence != nil && a.presence.Waits != "" }

// findAll is find, but fails if any named broker is not running.
func (f brokerFlag) findAll(ctx context.Context) ([]*localBroker, error) {
	out, missing, err := f.find(ctx)
	if err == nil {
		err = missing
	}
	if err != nil {
		return nil, err
	}
	return out, nil
}

// findOne is findAll for a command that acts on one broker, which must answer.
func (f brokerFlag) findOne(ctx context.Context) (*localBroker, error) {
	brokers, err := f.findAll(ctx)
	if err != nil {
		return nil, err
	}
	if brokers = running(brokers); len(brokers) != 1 {
		return nil, command.UsageError(fmt.Sprintf("%d brokers are running (%s); select one with"+
			" --broker NAME or --pid PID", len(brokers), names(brokers)))
	}
	return brokers[0], brokers[0].err
}

// findLocal is find for the brokers on this machine.
func (f brokerFlag) findLocal(ctx context.Context) (out []*localBroker, missing, err error) {
	all, err := f.candidates(ctx)
	if err != nil {
		return nil, nil, err
	}
	for _, c := range all {
		named := len(f.Broker) == 0 || slices.Contains(f.Broker, c.Name)
		if named && (f.PID == 0 || c.PID == f.PID) {
			out = append(out, &localBroker{Client: c, named: len(f.Broker) > 0 || f.PID != 0})
		}
	}
	for _, name := range f.Broker {
		if !slices.ContainsFunc(out, func(a *localBroker) bool { return a.Name == name }) {
			var near []string
			for _, c := range all {
				near = append(near, c.Name)
			}
			missing = errors.Join(missing, message.Errorf(message.Unavailable, "no broker named %s is"+
				" running%s for this user; hopwire status lists the running brokers%s%s", name,
				f.process(), otherUserHint(name, control.Others(ctx)), command.DidYouMean(name, near)))
		}
	}
	switch {
	case len(out) == 0 && missing != nil:
		return nil, nil, missing
	case len(out) == 0 && f.PID != 0:
		return nil, nil, message.Errorf(message.Unavailable, "no broker is running%s for this user;"+
			" hopwire status lists the running brokers", f.process())
	case len(out) == 0:
		return nil, nil, message.Errorf(message.Unavailable,
			"no broker is running for this user (looked in %s%s)%s; start one with hopwire start, or"+
				" find one by its directory with --data-dir DIR",
			control.RegistryDir(), registryHint(), otherUsersHint(control.Others(ctx)))
	}
	concurrently(ctx, out, func(ctx context.Context, a *localBroker) {
		a.presence, a.err = a.Ping(ctx)
	})
	return out, missing, ctx.Err()
}

// registryHint names the environment variable that determined the registry's directory. Brokers
// started with another value are registered elsewhere.
func registryHint() string {
	name := control.LocationVariable()
	if dir := os.Getenv(name); dir != "" {
		return ", because " + name + " is " + dir
	}
	return ""
}

// process returns " in process PID" for an error, or "" without --pid.
func (f brokerFlag) process() string {
	if f.PID == 0 {
		return ""
	}
	return fmt.Sprintf(" in process %d", f.PID)
}

// concurrently calls f for all brokers in parallel. f records a failure in the broker's err.
func concurrently(ctx context.Context, brokers []*localBroker, f func(context.Context,
	*localBroker)) {
	if d := deadlineOf(ctx); d != nil {
		d.ask(ctx, brokers, f)
		return
	}
	inParallel(ctx, brokers, f)
}

func inParallel(ctx context.Context, brokers []*localBroker, f func(context.Context,
	*localBroker)) {
	g := rungroup.New(ctx)
	for i, a := range brokers {
		g.Go(fmt.Sprintf("broker %d", i), func(ctx context.Context) error {
			f(ctx, a)
			return nil
		})
	}
	_ = g.Wait() // f records its own errors
	g.Stop()
}

// askAll calls f in parallel for the brokers that have not failed yet. It returns the successful
// results in order, and the errors of all others.
func askAll[T any](ctx context.Context, brokers []*localBroker, f func(context.Context,
	*localBroker) (T, error),
) ([]T, error) {
	answers := make([]T, len(brokers))
	for _, a := range brokers {
		if err := context.Cause(ctx); err != nil && a.err == nil {
			a.err = err // skips the request
		}
	}
	concurrently(ctx, brokers, func(ctx context.Context, a *localBroker) {
		if a.err != nil {
			return
		}
		i := slices.Index(brokers, a)
		answers[i], a.err = f(ctx, a)
	})
	var out []T
	var errs []error
	for i, a := range brokers {
		if a.err != nil {
			errs = append(errs, a.err)
			continue
		}
		out = append(out, answers[i])
	}
	return out, errors.Join(errs...)
}

// statusOfAll is askAll for the status.
func statusOfAll(ctx context.Context, brokers []*localBroker) ([]*manage.Status, error) {
	return askAll(ctx, brokers, func(ctx context.Context, a *localBroker) (*manage.Status, error) {
		return a.Status(ctx)
	})
}

// names lists brokers for an error.
func names(brokers []*localBroker) string {
	var out []string
	for _, a := range brokers {
		out = append(out, a.among(brokers))
	}
	return strings.Join(out, ", ")
}

// among returns the broker's name, with its process id or URL if another of the brokers has the
// same name.
func (a *localBroker) among(brokers []*localBroker) string {
	if len(namesakes(a, brokers)) == 1 {
		return a.Name
	}
	if a.throughSlave {
		return a.Name + " at " + a.presence.Group.Master
	}
	if a.URL != "" {
		return a.Name + " at " + a.URL
	}
	return fmt.Sprintf("%s pid %d", a.Name, a.PID)
}

// namesakes returns the brokers with the same name as a, including a.
func namesakes(a *localBroker, brokers []*localBroker) []*localBroker {
	return slices.DeleteFunc(slices.Clone(brokers),
		func(b *localBroker) bool { return b.Name != a.Name })
}

// running is preferStarted for a command about a broker's content. A slave of a group stands for
// its master. If it cannot, it counts as failed, because it would say that the group has nothing.
func running(brokers []*localBroker) []*localBroker {
	brokers = preferStarted(withMasters(brokers))
	for _, a := range brokers {
		if a.isStarting() && a.presence.Group != nil {
			a.err = message.Errorf(message.Unavailable, "broker %s: %s", a.among(brokers),
				operate.SlaveRefusal(a.presence))
		}
	}
	return brokers
}

// preferStarted drops the brokers that are still waiting to start, unless all are.
func preferStarted(brokers []*localBroker) []*localBroker {
	out := slices.DeleteFunc(slices.Clone(brokers), (*localBroker).isStarting)
	if len(out) == 0 {
		return brokers
	}
	return out
}

// otherUserHint returns a suffix for an error if another user runs, or may run, a broker with this
// name.
func otherUserHint(name string, others []control.Other) string {
	var have, hidden []string
	for _, o := range others {
		switch o.Name {
		case "":
			hidden = append(hidden, fmt.Sprint(o.UID))
		case name:
			have = append(have, fmt.Sprintf("pid %d of user %d", o.PID, o.UID))
		}
	}
	switch {
	case len(have) > 0:
		return "; another user runs a broker with that name (" + strings.Join(have, ", ") +
			"): run the command as that user"
	case len(hidden) > 0:
		return "; the brokers of user " + strings.Join(hidden, ", ") +
			" are not visible: run the command as that user"
	}
	return ""
}

// otherUsersHint returns a suffix for an error that lists the brokers of other users, which this
// user cannot manage. It returns "" if none are known.
func otherUsersHint(others []control.Other) string {
	var brokers []string
	for _, o := range others {
		if o.PID > 0 {
			brokers = append(brokers, fmt.Sprintf("%s, pid %d of user %d", o.Name, o.PID, o.UID))
		} else {
			brokers = append(brokers, fmt.Sprintf("user %d, not visible", o.UID))
		}
	}
	slices.Sort(brokers)
	if n := len(brokers); n > maxOtherBrokers {
		brokers = append(brokers[:maxOtherBrokers], fmt.Sprintf("%d more", n-maxOtherBrokers))
	}
	if len(brokers) == 0 {
		return ""
	}
	return "; other users have brokers (" + strings.Join(brokers, "; ") +
		"): run the command as that user"
}

// maxOtherBrokers limits the brokers that otherUsersHint lists.
const maxOtherBrokers = 5

// sameNames returns a line for each name that several running brokers share, including those of
// other users.
func sameNames(shown []*manage.Status, others []control.Other) (lines []string) {
	of := map[string][]string{}
	var names []string
	for _, st := range shown {
		if of[st.Broker] == nil {
			names = append(names, st.Broker)
		}
		if st.Waits != "" {
			continue // a slave legitimately has its master's name
		}
		of[st.Broker] = append(of[st.Broker], fmt.Sprintf("pid %d", st.PID))
	}
	for _, o := range others {
		if of[o.Name] != nil {
			of[o.Name] = append(of[o.Name], fmt.Sprintf("pid %d of user %d", o.PID, o.UID))
		}
	}
	for _, name := range names {
		if n := len(of[name]); n > 1 {
			lines = append(lines, fmt.Sprintf("%d running brokers have the name %s: %s", n, name,
				strings.Join(of[name], "; ")))
		}
	}
	return lines
}

// stillRunning returns a line for each broker of another user that has the name of a stopped one.
func stillRunning(name string, others []control.Other) (lines []string) {
	for _, o := range others {
		if o.Name == name {
			lines = append(lines, fmt.Sprintf("another broker named %s (pid %d of user %d) is still"+
				" running; stop it as that user", name, o.PID, o.UID))
		}
	}
	slices.Sort(lines)
	return lines
}
