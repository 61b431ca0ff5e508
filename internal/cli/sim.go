package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"runtime/debug"
	"strconv"
	"strings"
	"time"

	"hopwire/internal/base/charset"
	"hopwire/internal/base/plural"
	"hopwire/internal/base/rungroup"
	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/command"
	"hopwire/internal/config"
	"hopwire/internal/config/spring"
	"hopwire/internal/domain/message"
	"hopwire/internal/setup/settings"
	"hopwire/internal/sim/check"
	"hopwire/internal/sim/generate"
	"hopwire/internal/sim/script"
)

// simCommand is hopwire sim.
type simCommand struct {
	Files []string `arg:"" optional:"" name:"file" help:"@simFile"`

	Topology bool   `help:"The files are the activemq.xml of a network's brokers."`
	Seeds    uint64 `help:"Number of random runs." default:"1000"`
	From     uint64 `help:"The first seed." default:"1"`
	Story    bool   `help:"Print the first seed as a script, and do not run it."`
	Trace    bool   `help:"Print everything that happens in a script."`

	Queue         []string          `placeholder:"NAME" help:"@simQueue"`
	Host          map[string]string `mapsep:"none" placeholder:"HOST=BROKER" help:"@simHost"`
	AllowStranded bool              `help:"@simStranded"`

	configFlags
	OneHop      bool `help:"@startOneHop"`
	clientsFlag `embed:""`

	read map[string]*config.Config // by path; filled before seeds run in parallel
}

var errBroken = errors.New("a guarantee was violated")

// Run runs the given scripts, or random ones.
func (c *simCommand) Run(ctx context.Context, s *command.Streams) error {
	if text := c.mistake(); text != "" {
		return command.UsageError(text)
	}
	c.read = map[string]*config.Config{}
	// A run cannot be interrupted, and in a dense network it can take long.
	done := make(chan error, 1)
	rungroup.New(context.Background()).Go("simulation", func(context.Context) error {
		if c.scripts() {
			done <- c.replay(s.Out)
		} else {
			done <- c.runRandom(ctx, s.Out)
		}
		return nil
	})
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
	}
	select {
	case err := <-done:
		return err
	case <-time.After(time.Second):
		return ctx.Err()
	}
}

func (c *simCommand) scripts() bool { return len(c.Files) > 0 && !c.Topology }

func (c *simCommand) mistake() string {
	switch {
	case c.Topology && len(c.Files) == 0:
		return "--topology needs the activemq.xml of each broker"
	case c.scripts() && strings.HasSuffix(c.Files[0], ".xml"):
		return c.Files[0] + " is not a script; add --topology to simulate configuration files"
	case !c.Topology && (len(c.Queue)+len(c.Host) > 0 || c.AllowStranded):
		return "--queue, --host and --allow-stranded need --topology"
	case c.Trace && !c.scripts(), c.Story && c.scripts():
		return "--trace needs a script, and --story cannot be used with one"
	case c.Seeds == 0 || c.Seeds > math.MaxInt32 || c.From > math.MaxInt32:
		return "--seeds must be at least 1; it and --from may be at most " + strconv.Itoa(math.MaxInt32)
	}
	for _, q := range c.Queue {
		if !generate.Usable(q) {
			return fmt.Sprintf("--queue %q: give the plain name of one queue", q)
		}
	}
	return ""
}

// load reads a broker's file, once.
func (c *simCommand) load(path string) (*config.Config, error) {
	if file := c.read[path]; file != nil {
		return file, nil
	}
	file, err := config.Load(path, config.Options{Compat: c.Compat, Defines: c.Define,
		OneHop: c.OneHop, Clients: config.Clients(c.Clients)})
	if err != nil {
		return nil, err
	}
	c.read[path] = file
	return file, settings.Check(file.Broker(), file.Compat)
}

func (c *simCommand) replay(out io.Writer) (verdict error) {
	o := script.Options{Load: c.load, Capture: true}
	if c.Trace {
		o.Trace = func(line string) { terminal.Fprintln(out, terminal.Body(line, "")) }
	}
	for _, file := range c.Files {
		data, err := spring.ReadFile(file)
		if err != nil {
			return command.FileError{Err: err}
		}
		played := generate.Play(generate.Script{charset.Text(data)}, o)
		printLines(out, played.Printed)
		if played.Mistake != nil {
			return command.FileError{Err: fmt.Errorf("%s: %w", file, played.Mistake)}
		}
		if len(played.Violations) > 0 {
			verdict = errBroken
		}
	}
	return verdict
}

func printLines(out io.Writer, text string) {
	for line := range strings.Lines(text) {
		terminal.Fprintln(out, strings.TrimSuffix(line, "\n"))
	}
}

func (c *simCommand) runRandom(ctx context.Context, out io.Writer) (err error) {
	search := generate.Search{First: c.From, Seeds: c.Seeds, Options: script.Options{Load: c.load}}
	var cannotMove error
	if c.Topology {
		if search.Given, err = generate.NewTopology(c.Files, c.Host, search.Options); err != nil {
			return command.FileError{Err: err}
		}
		search.Given.Strands = c.AllowStranded
		if len(c.Queue) > 0 {
			search.Given.Queues = c.Queue
		}
		if len(search.Given.Queues) == 0 {
			return command.UsageError("the files name no plain queue; choose one with --queue NAME")
		}
		search.Mesh, cannotMove = search.Given.Mesh(search.Options)
	}
	if c.Story {
		printLines(out, search.Script(c.From).String())
		return nil
	}
	verdict := "all guarantees held: no message was stuck, lost, duplicated or looping"
	if c.Topology {
		if err := c.printNetwork(out, search.Given); err != nil {
			return err
		}
		if withGaps := printRoutes(out, search.Given); len(withGaps) > 0 {
			verdict = "all guarantees held where there is a route; the pairs of brokers with \"no route\"" +
				" above were skipped, for " + strings.Join(withGaps, ", ")
		}
	}
	if search.Mesh != nil {
		terminal.Fprintln(out, "durable subscribers move between the brokers in every second run")
	} else if cannotMove != nil {
		terminal.Fprintf(out, "moving durable subscribers are left out: %v\n", cannotMove)
	}
	defer debug.SetGCPercent(debug.SetGCPercent(generate.GCPercent))
	began := time.Now()
	r := search.Run(ctx)
	terminal.Fprintf(out, "%s from seed %d: %s, %v of simulated time, in %v\n",
		plural.Of(r.Played, "run"), c.From, plural.Of(r.Messages, "message"),
		r.Time.Round(time.Second), time.Since(began).Round(time.Second/10))
	for _, line := range r.Allowed.Lines() {
		terminal.Fprintln(out, line)
	}
	for _, f := range r.Findings {
		printFinding(out, f)
	}
	switch {
	case r.Mistake != nil:
		return r.Mistake
	case len(r.Findings) > 0:
		return errBroken
	case ctx.Err() == nil:
		terminal.Fprintln(out, verdict)
	}
	return ctx.Err()
}

// printNetwork prints which parts of the files are simulated and which are not.
func (c *simCommand) printNetwork(out io.Writer, t *generate.Topology) error {
	for _, file := range c.Files {
		terminal.Fprintf(out, "broker %s: %s\n", c.read[file].Broker().Name, file)
		for _, n := range c.read[file].Notices {
			terminal.Fprintf(out, "  %s\n", n.String())
		}
		for _, n := range c.read[file].Broker().Networks {
			if len(n.Links) == 0 {
				terminal.Fprintf(out, "  connector %s is left out: discovery is not simulated;"+
					" list its peers in static:(...)\n", n.Name)
			}
		}
	}
	linked := len(c.Files) == 1
	for _, l := range t.World.Links() {
		address, _, _ := strings.Cut(l.URI, "?")
		to := "none of these brokers; it stays down"
		if l.To != nil {
			to, linked = l.To.Name(), true
		}
		terminal.Fprintf(out, "connector %s of %s: %s is %s\n", l.Options.Name, l.From.Name(),
			address, to)
	}
	if !linked && len(t.World.Links()) == 0 {
		return command.UsageError("nothing links these brokers: the simulation needs a network" +
			" connector that has autoStart on and lists its peers in static:(...)")
	}
	if !linked {
		return command.UsageError("no connector leads to one of these brokers; name the broker of an" +
			" address with --host HOST=BROKER")
	}
	return nil
}

// printRoutes prints between which brokers each destination has no route. It returns the
// destinations that have such a gap.
func printRoutes(out io.Writer, t *generate.Topology) (withGaps []string) {
	survey := func(label string, d message.Destination) {
		if gaps := t.Gaps(d); len(gaps) > 0 {
			terminal.Fprintf(out, "%s: no route %s\n", label, strings.Join(gaps, "; "))
			withGaps = append(withGaps, label)
		} else {
			terminal.Fprintf(out, "%s: every broker can forward to every other\n", label)
		}
	}
	for _, name := range t.Queues {
		survey("queue "+name, message.Destination{Kind: message.Queue, Name: name})
	}
	for _, name := range t.Topics {
		survey("topic "+name, message.Destination{Kind: message.Topic, Name: name})
	}
	if len(t.Topics) == 0 {
		terminal.Fprintln(out, "topics are left out: the files make all of them virtual")
	} else if t.WithoutDurables != "" {
		terminal.Fprintln(out, "durable subscribers are left out:", t.WithoutDurables)
	}
	return withGaps
}

// strandedFixes has advice for each reason for which messages are stranded.
var strandedFixes = map[message.Reason]string{
	message.ReplayOff:  "set replayWhenNoConsumers to let messages go back",
	message.TTLMessage: "raise networkTTL to let messages go on",
}

func printFinding(out io.Writer, f generate.Finding) {
	terminal.Fprintf(out, "\n# %s in %s; seed %d, minimised (replay it with hopwire sim FILE):\n",
		f.Kind,
		plural.Of(len(f.Seeds), "run"), f.Seed)
	if len(f.Seeds) > 1 {
		terminal.Fprintf(out, "# first seeds: %v\n", f.Seeds[:min(10, len(f.Seeds))])
	}
	printLines(out, f.Script.String()+"----\n"+f.Printed)
	if f.Kind == check.Stranded {
		terminal.Fprintf(out, "\n# The cause is the configuration: %s.\n"+
			"# If your consumers never move, add --allow-stranded.\n", cmp.Or(strandedFixes[f.Reason],
			"messages can reach a broker from which no connector forwards them"))
	}
}
