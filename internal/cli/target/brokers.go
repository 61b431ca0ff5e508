package target

import (
	"cmp"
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

// Flags has the options that select running brokers.
type Flags struct {
	Broker []string `short:"b" sep:"none" help:"@brokerFlag" placeholder:"NAME"`
	PID    int      `name:"pid" help:"@pidFlag" placeholder:"PID"`
	// DataDir is a pointer so that an empty value, as from an unset variable, is not taken for "all".
	DataDir *string `name:"data-dir" help:"@dataDirFlag" placeholder:"DIR"`
	Remote

	// IgnoresAdminURL is for a command that must not act on a whole cluster by accident.
	IgnoresAdminURL bool `kong:"-"`
}

// candidates returns the brokers in the data directory if one is given, or else in the registry.
func (f Flags) candidates(ctx context.Context) ([]*control.Client, error) {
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

// Broker is a broker that a command talks to, by its control socket or its URL.
type Broker struct {
	*control.Client
	Presence *manage.Presence // its answer to a ping, or nil
	Err      error            // why a request to it failed
	named    bool             // it was selected by its name, its process or its URL
	// masterIsAsked marks a slave whose master is selected too, directly or through another slave.
	masterIsAsked bool
	ThroughSlave  bool // it is a master, and Client's process is one of its slaves
}

// IsStarting reports whether the broker has answered, and waits for its store.
func (a *Broker) IsStarting() bool { return a.Presence != nil && a.Presence.Waits != "" }

// FindAll is Find, but fails if any named broker is not running.
func (f Flags) FindAll(ctx context.Context) ([]*Broker, error) {
	out, missing, err := f.Find(ctx)
	if err := cmp.Or(err, missing); err != nil {
		return nil, err
	}
	return out, nil
}

// FindOne is FindAll for a command that acts on one broker, which must answer.
func (f Flags) FindOne(ctx context.Context) (*Broker, error) {
	brokers, err := f.FindAll(ctx)
	if err != nil {
		return nil, err
	}
	if brokers = Running(brokers); len(brokers) != 1 {
		return nil, command.UsageError(fmt.Sprintf("%d brokers are running (%s); select one with"+
			" --broker NAME or --pid PID", len(brokers), Names(brokers)))
	}
	return brokers[0], brokers[0].Err
}

// findLocal is Find for the brokers on this machine.
func (f Flags) findLocal(ctx context.Context) (out []*Broker, missing, err error) {
	all, err := f.candidates(ctx)
	if err != nil {
		return nil, nil, err
	}
	for _, c := range all {
		named := len(f.Broker) == 0 || slices.Contains(f.Broker, c.Name)
		if named && (f.PID == 0 || c.PID == f.PID) {
			out = append(out, &Broker{Client: c, named: len(f.Broker) > 0 || f.PID != 0})
		}
	}
	for _, name := range f.Broker {
		if !slices.ContainsFunc(out, func(a *Broker) bool { return a.Name == name }) {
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
			control.RegistryDir(), registryHint(), OtherUsersHint(control.Others(ctx)))
	}
	Concurrently(ctx, out, func(ctx context.Context, a *Broker) {
		a.Presence, a.Err = a.Ping(ctx)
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
func (f Flags) process() string {
	if f.PID == 0 {
		return ""
	}
	return fmt.Sprintf(" in process %d", f.PID)
}

// Concurrently calls f for all brokers in parallel. f records a failure in the broker's Err.
func Concurrently(ctx context.Context, brokers []*Broker, f func(context.Context,
	*Broker)) {
	if d := deadlineOf(ctx); d != nil {
		d.ask(ctx, brokers, f)
		return
	}
	inParallel(ctx, brokers, f)
}

func inParallel(ctx context.Context, brokers []*Broker, f func(context.Context,
	*Broker)) {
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

// AskAll calls f in parallel for the brokers that have not failed yet. It returns the successful
// results in order, and the errors of all others.
func AskAll[T any](ctx context.Context, brokers []*Broker, f func(context.Context,
	*Broker) (T, error),
) ([]T, error) {
	answers := make([]T, len(brokers))
	for _, a := range brokers {
		if err := context.Cause(ctx); err != nil && a.Err == nil {
			a.Err = err // skips the request
		}
	}
	Concurrently(ctx, brokers, func(ctx context.Context, a *Broker) {
		if a.Err != nil {
			return
		}
		i := slices.Index(brokers, a)
		answers[i], a.Err = f(ctx, a)
	})
	var out []T
	var errs []error
	for i, a := range brokers {
		if a.Err != nil {
			errs = append(errs, a.Err)
			continue
		}
		out = append(out, answers[i])
	}
	return out, errors.Join(errs...)
}

// StatusOfAll is AskAll for the status.
func StatusOfAll(ctx context.Context, brokers []*Broker) ([]*manage.Status, error) {
	return AskAll(ctx, brokers, func(ctx context.Context, a *Broker) (*manage.Status, error) {
		return a.Status(ctx)
	})
}

// Names lists brokers for an error.
func Names(brokers []*Broker) string {
	var out []string
	for _, a := range brokers {
		out = append(out, a.Among(brokers))
	}
	return strings.Join(out, ", ")
}

// Among returns the broker's name, with its process id or URL if another of the brokers has the
// same name.
func (a *Broker) Among(brokers []*Broker) string {
	if len(Namesakes(a, brokers)) == 1 {
		return a.Name
	}
	if a.ThroughSlave {
		return a.Name + " at " + a.Presence.Group.Master
	}
	if a.URL != "" {
		return a.Name + " at " + a.URL
	}
	return fmt.Sprintf("%s pid %d", a.Name, a.PID)
}

// Namesakes returns the brokers with the same name as a, including a.
func Namesakes(a *Broker, brokers []*Broker) []*Broker {
	return slices.DeleteFunc(slices.Clone(brokers),
		func(b *Broker) bool { return b.Name != a.Name })
}

// Running is PreferStarted for a command about a broker's content. A slave of a group stands for
// its master. If it cannot, it counts as failed, because it would say that the group has nothing.
func Running(brokers []*Broker) []*Broker {
	brokers = PreferStarted(WithMasters(brokers))
	for _, a := range brokers {
		if a.IsStarting() && a.Presence.Group != nil {
			a.Err = message.Errorf(message.Unavailable, "broker %s: %s", a.Among(brokers),
				operate.SlaveRefusal(a.Presence))
		}
	}
	return brokers
}

// PreferStarted drops the brokers that are still waiting to start, unless all are.
func PreferStarted(brokers []*Broker) []*Broker {
	out := slices.DeleteFunc(slices.Clone(brokers), (*Broker).IsStarting)
	if len(out) == 0 {
		return brokers
	}
	return out
}
