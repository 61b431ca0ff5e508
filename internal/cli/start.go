package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/alecthomas/kong"

	"hopwire"
	"hopwire/internal/base/rungroup"
	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/command"
	"hopwire/internal/cli/heap"
	"hopwire/internal/cli/logging"
	"hopwire/internal/cli/scaffold"
	"hopwire/internal/config"
	"hopwire/internal/netio/address"
)

// clientsFlag is the answer to the question which brokers a client may use. Package config reads
// its variable, because a command may first adopt the service's environment.
type clientsFlag struct {
	Clients string `placeholder:"ANSWER" help:"@startClients"`
}

// startCommand is hopwire start.
type startCommand struct {
	Files []string `arg:"" optional:"" name:"file" help:"@startFile"`

	Compat int               `help:"@startCompat" enum:"0,5,6" default:"0"`
	Define map[string]string `short:"D" mapsep:"none" placeholder:"NAME=VALUE" help:"@startDefine"`
	OneHop bool              `help:"@startOneHop"`

	clientsFlag `embed:""`

	Check                bool `help:"Check the files and exit without starting a broker."`
	NoWait               bool `help:"Exit if the store is locked, instead of waiting as a slave."`
	IgnoreSecurity       bool `help:"Start even if an access restriction is not supported."`
	IgnoreUnknownPlugins bool `help:"Start even if a plugin's class is unknown; skip the plugin."`
	StrictListeners      bool `help:"Refuse to listen beyond loopback without authentication."`
	AllowNewConnectors   bool `help:"Allow hopwire connector add."`
	NoSharing            bool `help:"Do not answer the map, explain and trace of other brokers."`
	NoHistory            bool `help:"Keep no samples and incidents for hopwire history."`
	Trace                int  `placeholder:"N" help:"Record one message in N for hopwire trace."`

	httpFlags     `embed:""`
	jmxFlags      `embed:""`
	logging.Flags `embed:""`

	// These are set by hopwire container.
	builtIn        string   // replaces the default broker
	implied        []string // the names in Define that are not from the command line
	afterReady     string   // a line that follows "ready"
	user, password string   // a login for clients
	// afterSetup is called when the configuration has been read. It may be nil.
	afterSetup func(*hopwire.Setup)

	masters atomic.Int32 // counts the brokers that accept clients
}

// Run runs the brokers until a signal or hopwire stop.
func (c *startCommand) Run(ctx context.Context, s *command.Streams) error {
	err := c.adoptService(s.Err)
	if err != nil {
		return err
	}
	log, err := c.Open(s, c.Check)
	if err != nil {
		return err
	}
	err = c.run(ctx, s, log)
	log.Close(err)
	return err
}

func (c *startCommand) run(ctx context.Context, s *command.Streams, log *logging.Log) (err error) {
	count := max(len(c.Files), 1) // the default broker has no file
	manager := &serviceManager{log: log.Logger, up: make([]bool, count)}
	extending := rungroup.New(context.WithoutCancel(ctx)) // a signal only begins the stop
	extending.Go("service timeouts", func(ctx context.Context) error {
		manager.extendTimeouts(ctx)
		return nil
	})
	defer extending.Stop()
	options := c.options(log.Logger)
	if options.HTTP, err = c.httpOptions(len(c.Files)); err != nil {
		return err
	}
	if c.isHTTPOff() && !c.servesJMX() {
		// No port needs the users, so they are not even read.
		options.HTTP = hopwire.HTTPOptions{NetworkConsole: c.NetworkConsole}
	}
	if options.JMX, err = c.jmxOptions(len(c.Files)); err != nil {
		return err
	}
	var setups []*hopwire.Setup
	for i := range count {
		options.Position = i
		var setup *hopwire.Setup
		var once sync.Once
		options.OnWait = func(line string) {
			log.Release()
			manager.started(i, line)
			switch {
			case log.OnTerminal:
			case setup.Replicated(): // the log has the later changes of its group
				once.Do(func() { terminal.Fprintln(s.Out, line) })
			default:
				terminal.Fprintln(s.Out, line+" (--no-wait exits instead)")
			}
		}
		setup, err = c.setup(ctx, i, options)
		if err == nil {
			setups = append(setups, setup)
			continue
		}
		if _, caught := errors.AsType[caughtError](err); caught && !c.Check {
			terminal.Fprintln(s.Out, "stopped")
			return nil // a signal is a clean stop, also before the start
		}
		return err
	}
	if err := checkConflicts(setups); err != nil {
		return err
	}
	for _, setup := range setups {
		setup.Beside(setups)
	}
	terminal.Fprintln(s.Out, about())
	c.printUnused(s.Out, setups)
	if !c.servesJMX() { // the JMX port may use the users and the key store
		c.printUnusedHTTP(s.Out, setups)
	}
	c.printUnusedJMX(s.Out)
	if c.afterSetup != nil {
		c.afterSetup(setups[0])
	}
	if c.Check {
		return printChecked(ctx, s.Out, setups)
	}
	return c.runBrokers(ctx, s.Out, setups, manager, log.Release)
}

// options converts the flags, except those for HTTP and JMX.
func (c *startCommand) options(log *slog.Logger) hopwire.Options {
	return hopwire.Options{
		Compat: c.Compat, Defines: c.Define, OneHop: c.OneHop, Clients: c.Clients, NoWait: c.NoWait,
		IgnoreSecurity: c.IgnoreSecurity, IgnoreUnknownPlugins: c.IgnoreUnknownPlugins,
		StrictListeners: c.StrictListeners, AllowNewConnectors: c.AllowNewConnectors,
		NoHistory: c.NoHistory, OpenTelemetry: true,
		NoSharing: c.NoSharing, TraceOneIn: c.Trace, User: c.user, Password: c.password, Log: log,
	}
}

// setup reads the i-th file, or returns the default broker if there are no files.
func (c *startCommand) setup(ctx context.Context, i int, options hopwire.Options,
) (*hopwire.Setup, error) {
	if len(c.Files) == 0 && c.builtIn != "" {
		return hopwire.Parse(builtInName, c.builtIn, options)
	}
	if len(c.Files) == 0 {
		text, err := scaffold.DefaultBroker()
		if err != nil {
			return nil, command.UsageError(err.Error())
		}
		options.OptionalConnectors = true // nobody has asked for them, and another broker may run here
		return hopwire.Parse(builtInName, text, options)
	}
	file, err := fileOf(c.Files[i])
	if err != nil {
		return nil, err
	}
	return load(ctx, file, options)
}

// printUnused prints the -D definitions that no file uses.
func (c *startCommand) printUnused(out io.Writer, setups []*hopwire.Setup) {
	for _, name := range setups[0].Unused() {
		uses := func(s *hopwire.Setup) bool { return !slices.Contains(s.Unused(), name) }
		if !slices.Contains(c.implied, name) && !slices.ContainsFunc(setups, uses) {
			terminal.Fprintf(out, "-D %s is not used by any placeholder\n", name)
		}
	}
}

// fileOf returns the path of a configuration argument. As in ActiveMQ, it may have the prefix
// xbean:, file: or both, and is then decoded as a URI. A broker: URI is returned unchanged.
func fileOf(arg string) (string, error) {
	if config.IsBrokerURI(arg) {
		return arg, nil
	}
	name, err := pathIn(arg)
	if err != nil {
		return "", err
	}
	return kong.ExpandPath(name), nil
}

// pathIn returns the path in a configuration argument as it is written, so it may be relative.
func pathIn(arg string) (string, error) {
	name, xbean := strings.CutPrefix(arg, "xbean:")
	uri := xbean
	switch scheme, rest, found := strings.Cut(name, ":"); {
	case found && scheme == "file":
		name, uri = command.FileURIPath(rest), true
	case found && strings.HasPrefix(scheme, "classpath"):
		return "", command.UsageError(fmt.Sprintf("%s: Hopwire has no class path; give a file, such as"+
			" xbean:conf/activemq.xml", arg))
	case found && (scheme == "broker" || scheme == "properties" || strings.HasPrefix(rest, "//")):
		return "", command.UsageError(fmt.Sprintf("%s: this kind of URI is not supported; use FILE,"+
			" file:FILE, xbean:FILE or broker:(tcp://HOST:PORT)", address.Shown(arg)))
	}
	if name == "" {
		return "", command.UsageError(arg + " does not name a file")
	}
	if xbean {
		name, _, _ = strings.Cut(name, "?")
	}
	if uri {
		path, err := address.Path(name)
		if err != nil {
			return "", command.UsageError(fmt.Sprintf("%s: %v", arg, err))
		}
		name = path
	}
	return name, nil
}

// checkConflicts rejects brokers that share a name, a store or a port.
func checkConflicts(setups []*hopwire.Setup) error {
	for i, a := range setups {
		for _, b := range setups[:i+1] {
			switch {
			case a == b:
			case a.Name() == b.Name():
				return command.UsageError(fmt.Sprintf("%s and %s both have brokerName %q; each master"+
					" or slave of that name needs a process of its own", b.File(), a.File(), a.Name()))
			case a.Folder() != "" && filepath.Clean(a.Folder()) == filepath.Clean(b.Folder()):
				return command.UsageError(fmt.Sprintf("%s and %s both have their store in %s", b.File(),
					a.File(), a.Folder()))
			}
			if both := a.Meets(b); both != "" {
				return command.UsageError(both)
			}
		}
	}
	return nil
}

// runBrokers runs the brokers until all have stopped. They open independently, so a waiting slave
// does not delay the others. If one fails, all are stopped. ready is called when all are open.
func (c *startCommand) runBrokers(ctx context.Context, out io.Writer, setups []*hopwire.Setup,
	manager *serviceManager, ready func(),
) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(ctx, manager.stopping)()
	opened := newOpenings(len(setups))
	var limits []int64
	for _, s := range setups {
		limits = append(limits, s.MemoryBytes())
		if s.Limits().Stored {
			heap.SpareThread()
		}
	}
	tuner := heap.Tune(limits)
	terminal.Fprintln(out, tuner.Summary)
	memory := rungroup.New(ctx)
	memory.Go("memory", tuner.Run)
	defer memory.Stop()
	g := rungroup.New(context.Background())
	for i, setup := range setups {
		g.Go("broker "+setup.Name(), func(context.Context) error {
			first := true
			err := c.runBroker(ctx, setup, func(b *hopwire.Broker) {
				if first {
					opened.markOpen()
				}
				if ctx.Err() != nil { // another may have failed meanwhile
					return
				}
				b.StartBridges()
				if first && opened.print(out, i, describe(setup, b)) {
					ready()
					terminal.Fprintf(out, "%s", terminal.Text(c.afterReady))
				}
				first = false
				manager.started(i, "ready")
			})
			if err != nil {
				cancel(fmt.Errorf("broker %s in the same process failed: %w", setup.Name(), err))
			}
			return err
		})
	}
	if err := g.Wait(); err != nil {
		return err
	}
	terminal.Fprintln(out, "stopped")
	return nil
}

// runBroker runs a broker until it has stopped, and calls opened each time that it has become the
// master. A broker that has lost its lease starts again, as a slave.
func (c *startCommand) runBroker(ctx context.Context, setup *hopwire.Setup,
	opened func(*hopwire.Broker)) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // it closes a JMX port that was kept for the next start
	for {
		b, err := setup.Open(ctx)
		switch {
		case err == nil:
			c.masters.Add(1)
			opened(b)
			err = b.Wait()
			c.masters.Add(-1)
		case errors.Is(err, hopwire.ErrStopped), ctx.Err() != nil && errors.Is(err, context.Cause(ctx)):
			return nil // it was a slave
		}
		if !errors.Is(err, hopwire.ErrLeaseLost) || ctx.Err() != nil {
			return err
		}
	}
}

// openings coordinates the start-up output of the brokers of one process.
type openings struct {
	all chan struct{} // closed when all are open

	mu      sync.Mutex
	waiting int             // brokers that are not open yet
	silent  int             // brokers that are not described yet
	texts   []terminal.Text // descriptions not yet printed, by position
}

func newOpenings(n int) *openings {
	return &openings{all: make(chan struct{}), waiting: n, silent: n, texts: make([]terminal.Text, n)}
}

// siblingWait is how long a broker delays its bridges until the other brokers of the process
// listen.
const siblingWait = 200 * time.Millisecond

// markOpen counts a broker as open, and waits briefly for the others.
func (o *openings) markOpen() {
	o.mu.Lock()
	if o.waiting--; o.waiting == 0 {
		close(o.all)
	}
	o.mu.Unlock()
	select {
	case <-o.all:
	case <-time.After(siblingWait):
	}
}

// print prints a broker's description. Brokers that open together are printed in the order of their
// files. After the last one it prints "ready" and returns true.
func (o *openings) print(out io.Writer, position int, text terminal.Text) (ready bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.texts[position] = text
	if o.silent--; o.silent > o.waiting {
		return false // wait for another open broker's description
	}
	for i, text := range o.texts {
		terminal.Fprintf(out, "%s", text)
		o.texts[i] = ""
	}
	if o.silent == 0 {
		terminal.Fprintln(out, "ready")
	}
	return o.silent == 0
}
