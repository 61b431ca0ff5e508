package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/alecthomas/kong"

	"hopwire"
	"hopwire/internal/base/platform"
	"hopwire/internal/base/rungroup"
	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/change"
	"hopwire/internal/cli/command"
	"hopwire/internal/cli/demo"
	"hopwire/internal/cli/lists"
	"hopwire/internal/cli/members"
	"hopwire/internal/cli/messaging"
	"hopwire/internal/cli/process"
	"hopwire/internal/domain/message"
)

// Exit codes of every command.
const (
	exitDone        = 0
	exitFailed      = 1
	exitUsage       = 2 // the command line or a file is wrong
	exitUnavailable = 3 // a port, a lock or a peer is unavailable
)

// grammar is the command line.
type grammar struct {
	Start   startCommand   `cmd:"" help:"Run one or more brokers in the foreground."`
	Init    initCommand    `cmd:"" help:"Write a commented configuration for a new broker."`
	Deploy  deployCommand  `cmd:"" help:"Install the files of a cluster on its hosts, with ssh."`
	Check   checkCommand   `cmd:"" help:"Check activemq.xml files, alone or as a network."`
	Demo    demoCommand    `cmd:"" help:"Run three scenarios on two bridged brokers."`
	Status  statusCommand  `cmd:"" help:"Show running brokers, their bridges and destinations."`
	Explain explainCommand `cmd:"" help:"Show what needs attention or why messages wait, with fixes."`
	Stop    stopCommand    `cmd:"" help:"Stop running brokers."`

	Health     healthCommand     `cmd:"" help:"Fail if a store, a listener or a bridge is down."`
	List       lists.List        `cmd:"" help:"List queues, topics, connections and more."`
	History    historyCommand    `cmd:"" help:"Show the last day's backlogs and incidents."`
	Map        mapCommand        `cmd:"" help:"Print the brokers and bridges of the network."`
	Trace      traceCommand      `cmd:"" help:"Follow a message through the network."`
	Report     reportCommand     `cmd:"" help:"Write one archive for a bug report, with profiles."`
	Disconnect change.Disconnect `cmd:"" help:"Close a client's connection."`

	DeadLetters lists.DeadLetters `cmd:"" help:"Group dead letters by their origin and cause."`

	Move   change.Move   `cmd:"" help:"Move the messages of a queue to another destination."`
	Copy   change.Copy   `cmd:"" help:"Copy the messages of a queue to another destination."`
	Retry  change.Retry  `cmd:"" help:"Move dead letters back to their queues."`
	Pause  change.Pause  `cmd:"" help:"Stop delivering the messages of a queue."`
	Resume change.Resume `cmd:"" help:"Deliver the messages of a paused queue again."`

	Connector connectorCommand `cmd:"" help:"Start, stop, add or remove a network connector."`

	Members membersCommand `cmd:"" help:"Show or change the members of a replicated store."`

	Peers  peersCommand  `cmd:"" help:"Show whether each peer is linked, away or retired."`
	Retire retireCommand `cmd:"" help:"Stop waiting for a broker that is gone for good."`

	Purge         change.Purge         `cmd:"" help:"Delete the waiting messages of a queue."`
	Delete        change.Delete        `cmd:"" help:"Delete an unused destination and its messages."`
	RemoveDurable change.RemoveDurable `cmd:"" help:"Delete a durable subscription and its messages."`
	RemoveJob     change.RemoveJob     `cmd:"" help:"Delete a scheduled message."`
	AdoptDurable  change.AdoptDurable  `cmd:"" help:"Forward an orphaned durable subscription."`

	Drain  messaging.Drain `cmd:"" help:"Move the messages of a running broker to Hopwire, or back."`
	Import importCommand   `cmd:"" help:"Import the KahaDB data of a stopped ActiveMQ broker."`
	Repair repairCommand   `cmd:"" help:"Rebuild the damaged store of a stopped broker."`

	Recover recoverCommand `cmd:"" help:"Found a new group on one member, after a majority is lost."`

	HandOver  handOverCommand  `cmd:"" help:"Move the queues of a stopped broker to one of its peers."`
	Container containerCommand `cmd:"" help:"Run a broker as ActiveMQ's container image does."`

	Backup  backupCommand  `cmd:"" help:"Write a backup of a running or a stopped broker."`
	Restore restoreCommand `cmd:"" help:"Restore a backup into an empty store, or verify it."`

	Verify messaging.Verify `cmd:"" help:"Prove that brokers keep messages while you break them."`

	Sim simCommand `cmd:"" help:"Test a network under simulated faults, or run a script."`

	Transactions transactionsCommand `cmd:"" help:"List or resolve prepared XA transactions."`

	Send     messaging.Send     `cmd:"" help:"Send one message, and with --reply wait for the answer."`
	Tail     messaging.Tail     `cmd:"" help:"Show new messages as they pass, without consuming them."`
	Producer messaging.Producer `cmd:"" help:"Send test messages to a Hopwire or ActiveMQ broker."`
	Consumer messaging.Consumer `cmd:"" help:"Receive messages, which removes them from the queue."`
	Browse   messaging.Browse   `cmd:"" help:"Show the messages of a queue without removing them."`

	Encrypt encryptCommand `cmd:"" help:"Encrypt a password for ENC(...) in a properties file."`
	Decrypt decryptCommand `cmd:"" help:"Decrypt the text of an ENC(...) value."`

	Completion completionCommand `cmd:"" help:"Print the completion script for a shell."`

	Version versionCommand `cmd:"" help:"Print the version."`
	Help    helpCommand    `cmd:"" help:"Explain a command or a reason code."`

	VersionFlag kong.VersionFlag `name:"version" help:"Print the version."`
}

// description is the introduction of hopwire --help.
const description = "Hopwire is a message broker that replaces ActiveMQ Classic one broker at a" +
	" time. It reads activemq.xml, serves OpenWire, STOMP, MQTT and AMQP clients, and bridges" +
	" to and from ActiveMQ.\n\n" +
	"A destination is queue://NAME or topic://NAME, or as in STOMP /queue/NAME or /topic/NAME. A" +
	" plain NAME is a queue. A duration has a unit: 500ms, 10s, 5m, 2h, 1d.\n\n" +
	"Exit codes: 0 success, 1 failure, 2 invalid command line or file, 3 unavailable (a port, a" +
	" lock or a broker)."

// vars are the values of ${name} in struct tags.
var vars = kong.Vars{"version": about(), "brokerURL": messaging.LocalURL,
	"memberActions": members.Actions, "strictHelp": strictHelp}

// newParser builds kong's model of the command line.
func newParser(g *grammar, options ...kong.Option) (*kong.Kong, error) {
	return kong.New(g, append(options,
		kong.Name("hopwire"),
		kong.Description(description),
		kong.ConfigureHelp(kong.HelpOptions{Compact: true, WrapUpperBound: 100}),
		vars,
		kong.Resolvers(kong.ResolverFunc(messaging.ResolveURL)),
		kong.TypeMapper(reflect.TypeFor[time.Duration](), kong.MapperFunc(command.DecodeDuration)),
		kong.PostBuild(command.ExpandHelp),
		kong.PostBuild(command.GroupCommands),
	)...)
}

// wordStart matches where the name of a field has a dash in the name of its command.
var wordStart = regexp.MustCompile(`\B[A-Z]`)

// onlyCommand leaves all other commands out of kong's model, because building them takes longer
// than most commands run. It leaves nothing out if name is not a command.
func onlyCommand(name string) kong.Option {
	var others []string
	found := false
	for field := range reflect.TypeFor[grammar]().Fields() {
		if _, isCommand := field.Tag.Lookup("cmd"); !isCommand {
			continue
		}
		if strings.ToLower(wordStart.ReplaceAllString(field.Name, "-$0")) == name {
			found = true
		} else {
			others = append(others, field.Name)
		}
	}
	if !found {
		return kong.IgnoreFields()
	}
	return kong.IgnoreFields(`^grammar\.(` + strings.Join(others, "|") + `)$`)
}

// Process runs the command line of this process and returns the exit code.
func Process() int {
	return process.Run(func(ctx context.Context, in io.Reader, out, errOut io.Writer) int {
		return mainUntil(ctx, os.Args[1:], in, out, errOut)
	})
}

// Main runs a command line and returns the exit code.
func Main(args []string, in io.Reader, out, errOut io.Writer) int {
	return mainUntil(context.Background(), args, in, out, errOut)
}

// mainUntil is Main. The end of ctx has the effect of a signal.
func mainUntil(ctx context.Context, args []string, in io.Reader, out, errOut io.Writer) int {
	var g grammar
	exited, code := false, exitDone
	stdout := &output{Writer: out}
	if args = unwrapContainer(args); len(args) == 0 {
		args = []string{"--help"}
	}
	if len(args) == 2 && args[0] == "help" && printReason(stdout, args[1]) {
		return exitDone
	}
	if args[0] == "help" {
		args = append(slices.Clip(args[1:]), "--help")
	}
	parser, err := newParser(&g, kong.Writers(stdout, errOut), kong.Help(stdout.help),
		kong.Exit(func(c int) { exited, code = true, c }), onlyCommand(args[0]))
	if err != nil {
		terminal.Fprintln(errOut, "hopwire:", err)
		return exitFailed
	}
	parsed, err := parse(parser, args)
	if lost := stdout.writeError(); lost != nil { // the help could not be written
		terminal.Fprintln(errOut, "hopwire:", lost)
		return exitFailed
	}
	if exited {
		return code
	}
	if err != nil {
		terminal.Fprintln(errOut, "hopwire:", describeParseError(withoutSecrets(err, args), parser,
			args[0]))
		return exitUsage
	}
	ctx, cancel := interruptible(ctx)
	defer cancel()
	lines := command.Streams{In: in, Out: stdout, Err: errOut}
	if runsBroker(parsed) && !g.Start.Check && !g.Container.Start.Check {
		lines.Out = out // a failed write must not change the exit code of start
	}
	err = runnerOf(parsed.Selected()).Run(ctx, &lines)
	if err := errors.Join(err, stdout.writeError()); err != nil {
		if code, ok := errors.AsType[command.ExitStatus](err); ok && stdout.writeError() == nil {
			return int(code)
		}
		// Errors caused by the signal are not worth reporting.
		if ctx.Err() != nil && !runsBroker(parsed) {
			terminal.Fprintln(errOut, "hopwire: interrupted"+command.SoFar(err))
			return exitFailed
		}
		if err := stdout.writeError(); err != nil {
			terminal.Fprintln(errOut, "hopwire:", err)
			return exitFailed
		}
		terminal.Fprintln(errOut, "hopwire:", err)
		return exitCode(err)
	}
	return exitDone
}

// runsBroker reports whether a signal is the command's normal end.
func runsBroker(parsed *kong.Context) bool {
	name, _, _ := strings.Cut(parsed.Command(), " ")
	return name == "start" || name == "container"
}

// output is a command's standard output. It remembers the first write error.
type output struct {
	io.Writer
	mu  sync.Mutex
	err error
}

// Write fails without writing once an earlier write has failed.
func (o *output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.err != nil {
		return 0, o.err
	}
	n, err := o.Writer.Write(p)
	return n, o.fail(err)
}

// Unwrap returns the underlying writer.
func (o *output) Unwrap() io.Writer { return o.Writer }

// help gives kong the underlying file, which kong needs to find the terminal's width.
func (o *output) help(options kong.HelpOptions, ctx *kong.Context) error {
	ctx.Stdout = o.Writer
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.fail(kong.DefaultHelpPrinter(options, ctx))
}

// fail records an error and returns the first one. o.mu must be held.
func (o *output) fail(err error) error {
	if err != nil && o.err == nil {
		o.err = fmt.Errorf("cannot write the output: %w", err)
	}
	return o.err
}

// writeError returns the first write error, or nil.
func (o *output) writeError() error {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.err
}

// verbs returns the names of the commands.
func verbs(k *kong.Kong) []string {
	var out []string
	for _, c := range k.Model.Children {
		out = append(out, c.Name)
	}
	return out
}

// sameSignal is the time within which a second signal counts as a repeat of the first. Shells and
// supervisors signal both the process and its group.
const sameSignal = 300 * time.Millisecond

// interruptible returns a context that the first SIGINT, SIGTERM or SIGHUP cancels. A second signal
// exits the process. On Windows, Ctrl+C arrives as SIGINT and a closing console as SIGTERM.
func interruptible(parent context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(parent)
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, syscall.SIGINT, syscall.SIGTERM)
	if !signal.Ignored(syscall.SIGHUP) { // Notify would undo nohup
		signal.Notify(signals, syscall.SIGHUP)
	}
	g := rungroup.New(context.Background())
	g.Go("signals", func(done context.Context) error {
		var first time.Time
		for {
			var caught os.Signal
			select {
			case caught = <-signals:
			case <-done.Done():
				return nil
			}
			switch {
			case ctx.Err() == nil:
				first = time.Now()
				cancel(caughtError{caught})
			case caught == syscall.SIGHUP: // a closing terminal and its shell each send one
			case time.Since(first) > sameSignal:
				terminal.Fprintln(os.Stderr, "hopwire: second signal received, exiting immediately")
				os.Exit(exitFailed)
			}
		}
	})
	return ctx, func() { signal.Stop(signals); g.Stop(); cancel(nil) }
}

// caughtError is the cause of a context that a signal has cancelled.
type caughtError struct{ signal os.Signal }

func (e caughtError) Error() string {
	switch e.signal {
	case syscall.SIGINT:
		return "SIGINT"
	case syscall.SIGHUP:
		return "SIGHUP"
	}
	return "SIGTERM"
}

// exitCode maps an error to an exit code.
func exitCode(err error) int {
	switch {
	case errors.As(err, new(command.UsageError)), errors.As(err, new(command.FileError)),
		errors.Is(err, hopwire.ErrRefused):
		return exitUsage
	case message.KindOf(err) == message.Unavailable, errors.Is(err, platform.AddressInUse),
		errors.Is(err, platform.ConnectionRefused):
		return exitUnavailable
	case errors.Is(err, os.ErrNotExist):
		return exitUsage
	}
	return exitFailed
}

// demoCommand is hopwire demo.
type demoCommand struct {
	Plain bool `help:"Print plain lines without the live picture."`
	Keep  bool `help:"Keep the configuration files. They are always kept after a failure."`
	Stay  bool `xor:"kind" help:"@demoStay"`

	Replicated bool `xor:"kind" help:"@demoReplicated"`
}

// Run plays the demo.
func (c *demoCommand) Run(ctx context.Context, s *command.Streams) error {
	return demo.Run(ctx, s.Out, demo.Options{Live: !c.Plain && command.IsTerminal(s.Out),
		Keep: c.Keep, Stay: c.Stay, Replicated: c.Replicated})
}

// helpCommand is hopwire help, which Main reads as --help.
type helpCommand struct {
	Verb string `arg:"" optional:"" name:"command" help:"The command or reason code to describe."`
}

// Run is reached only if help is not the first argument.
func (helpCommand) Run(context.Context, *command.Streams) error {
	return command.UsageError("help must be the first argument; see hopwire help")
}
