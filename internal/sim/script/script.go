// Package script plays network scripts in a world of package sim. Each line of a script creates a
// broker or a link, causes a fault, runs an application or prints some state. test/network/doc.go
// describes the language.
//
// To add a verb, write a method of Script and add it to verbs. The method reads its arguments
// through the methods of line. Invalid values and unread arguments are then reported automatically.
package script

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"hopwire/internal/broker/admin"
	"hopwire/internal/config"
	"hopwire/internal/domain/message"
	"hopwire/internal/sim"
	"hopwire/internal/sim/check"
)

// verbs maps each command word to its implementation.
var verbs = map[string]func(*Script, line) error{
	"ack":             (*Script).ack,
	"adopt":           onRunning((*Script).orphan),
	"ask":             onBroker((*Script).ask),
	"attention":       onRunning((*Script).attention),
	"backup":          onBroker((*Script).backup),
	"bandwidth":       (*Script).bandwidth,
	"broker":          (*Script).broker,
	"browse":          onRunning((*Script).browse),
	"captured":        (*Script).capturedBetween,
	"clock":           (*Script).clock,
	"clog":            (*Script).clog,
	"close":           (*Script).close,
	"connect":         onRunning((*Script).connect),
	"devices":         (*Script).showDevices,
	"disconnect":      (*Script).disconnect,
	"filter":          (*Script).filter,
	"heard":           (*Script).heard,
	"publish":         (*Script).publish,
	"converse":        mayTry((*Script).converse),
	"count":           (*Script).count,
	"crash":           onBroker((*Script).crash),
	"credit":          (*Script).credit,
	"consumed":        onRunning((*Script).consumed),
	"cut":             (*Script).cut,
	"delay":           (*Script).delay,
	"delete":          (*Script).delete,
	"demand":          onRunning((*Script).demand),
	"departures":      onRunning((*Script).departures),
	"discard":         (*Script).discard,
	"disk":            (*Script).disk,
	"drop":            onRunning((*Script).orphan),
	"durables":        onRunning((*Script).durables),
	"explain":         onRunning((*Script).explain),
	"failover":        (*Script).failOver,
	"finished":        (*Script).finished,
	"got":             (*Script).got,
	"grant":           (*Script).grant,
	"groupOrder":      (*Script).groupOrder,
	"guarantees":      (*Script).guarantees,
	"heal":            (*Script).heal,
	"inMemory":        (*Script).inMemory,
	"kill":            (*Script).kill,
	"linger":          (*Script).linger,
	"link":            (*Script).link,
	"links":           (*Script).links,
	"lock":            (*Script).lock,
	"longest":         (*Script).longest,
	"lose":            (*Script).lose,
	"make":            (*Script).make,
	"member":          (*Script).member,
	"members":         (*Script).members,
	"move":            (*Script).move,
	"mute":            (*Script).mute,
	"networkDurables": (*Script).networkDurables,
	"ordered":         (*Script).ordered,
	"outbox":          (*Script).outbox,
	"outboxed":        (*Script).outboxed,
	"pause":           (*Script).pause,
	"pauseQueue":      onRunning((*Script).pauseQueue),
	"pool":            (*Script).pool,
	"purge":           onRunning((*Script).purge),
	"rate":            (*Script).rate,
	"receive":         (*Script).receive,
	"reconfigure":     (*Script).reconfigure,
	"unflagged":       (*Script).unflagged,
	"redelivered":     (*Script).redelivered,
	"relay":           (*Script).relay,
	"release":         (*Script).release,
	"replay":          onRunning((*Script).replay),
	"replay-step":     onRunning((*Script).replayStep),
	"request":         (*Script).request,
	"reset":           (*Script).reset,
	"restart":         onBroker((*Script).restart),
	"retire":          mayTry(onRunning((*Script).retire)),
	"peers":           onRunning((*Script).showPeers),
	"run":             (*Script).run,
	"send":            onBroker((*Script).send),
	"settle":          (*Script).settle,
	"shares":          (*Script).shares,
	"spilled":         (*Script).spilled,
	"stall":           (*Script).stall,
	"start":           onBroker((*Script).start),
	"state":           onBroker((*Script).state),
	"stop":            (*Script).stop,
	"sub":             onBroker((*Script).sub),
	"tail":            onBroker((*Script).tail),
	"tailed":          (*Script).tailed,
	"temps":           (*Script).temps,
	"trace":           onRunning((*Script).trace),
	"retry":           onRunning((*Script).retry),
	"transfer":        onRunning((*Script).transfer),
	"unique":          (*Script).unique,
	"unlink":          (*Script).unlink,
	"unlock":          (*Script).unlock,
	"unsubscribe":     mayTry(onRunning((*Script).unsubscribe)),
	"watch":           (*Script).watch,
	"world":           (*Script).world,
}

// onRunning makes a verb of a method that needs the running broker that the line names first.
func onRunning(method func(*Script, line, *sim.Node) error) func(*Script, line) error {
	return func(s *Script, l line) error {
		n, err := s.running(l.word(0))
		if err != nil {
			return err
		}
		return method(s, l, n)
	}
}

// onBroker is like onRunning, but the broker may be down.
func onBroker(method func(*Script, line, *sim.Node) error) func(*Script, line) error {
	return func(s *Script, l line) error {
		n, err := s.node(l.word(0))
		if err != nil {
			return err
		}
		return method(s, l, n)
	}
}

// Script is the state of one running script.
type Script struct {
	w        *sim.World
	opt      Options
	monitor  *check.Monitor // nil until the checkers are started
	out      strings.Builder
	clients  map[string]*client
	tails    map[string]*sim.Tail
	devices  map[string]*sim.Device
	payloads int                       // that publish has numbered
	sender   map[string]*sim.Client    // by name
	numbers  map[message.MessageID]int // in the order of sending; number 3 is printed as m3
	captured []capture
	perms    map[string]sim.Permissions // by broker
	replayAt admin.Position             // of replay-step

	outboxes   map[string]*outbox    // each is among the senders too
	requesters map[string]*requester // each is among the clients too
}

type client struct {
	c    *sim.Client
	s    *sim.Consumer
	got  []received
	last *message.Message // the latest message of got
	// refused counts the replies that the broker refused.
	refused int

	relay *sim.Relay // nil unless it is one
	at    *sim.Node  // where it subscribed last
	spec  sim.ConsumerSpec
	visit int // incremented each time it leaves, to cancel reconnects
}

// received is one message that an application received.
type received struct {
	id          message.MessageID
	at          time.Duration
	redelivered bool
	path        int // length of its broker path
}

func (c *client) ids() []message.MessageID {
	var out []message.MessageID
	for _, r := range c.got {
		out = append(out, r.id)
	}
	return out
}

type capture struct {
	from, to string
	cmd      any
}

// Options configure how a script is played. The zero value is valid.
type Options struct {
	// Load reads the configuration for "broker file=". If it is nil, that option is an error.
	Load func(path string) (*config.Config, error)
	// Trace, if not nil, receives one line per event.
	Trace func(line string)
	// Fault, if not nil, is planted in every broker.
	Fault *sim.PlantedFault
	// Capture records the commands between brokers, for the verb "captured".
	Capture bool
}

// New returns a script with an empty world.
func New(o Options) *Script {
	s := &Script{opt: o, clients: map[string]*client{}, devices: map[string]*sim.Device{},
		sender: map[string]*sim.Client{}, numbers: map[message.MessageID]int{},
		perms: map[string]sim.Permissions{}, tails: map[string]*sim.Tail{}}
	s.outboxes = map[string]*outbox{}
	s.requesters = map[string]*requester{}
	s.begin(1, sim.Options{})
	return s
}

func (s *Script) begin(seed uint64, o sim.Options) {
	o.Trace = s.opt.Trace
	s.w = sim.New(seed, o)
	if !s.opt.Capture {
		return
	}
	s.w.Tap(func(from, to string, cmd any) {
		if !strings.HasPrefix(from, "client ") && !strings.HasPrefix(to, "client ") {
			s.captured = append(s.captured, capture{from, to, cmd})
		}
	})
}

// World returns the script's world.
func (s *Script) World() *sim.World { return s.w }

// Play runs commands and returns their output. It stops at the first error.
func (s *Script) Play(text string) (string, error) {
	s.out.Reset()
	lines, err := parse(text)
	for i := 0; i < len(lines) && err == nil; i++ {
		if err = s.do(lines[i]); err != nil {
			err = fmt.Errorf("line %d: %s: %w", lines[i].lineNumber, lines[i].cmd, err)
		}
	}
	return s.out.String(), err
}

func (s *Script) do(l line) error {
	verb := verbs[l.cmd]
	if verb == nil {
		return errors.New("unknown command")
	}
	if err := verb(s, l); err != nil {
		return err
	}
	return l.err()
}

func (s *Script) run(l line) error {
	d, err := time.ParseDuration(l.word(0))
	s.w.Run(max(0, d))
	return err
}

func (s *Script) printf(format string, args ...any) { fmt.Fprintf(&s.out, format+"\n", args...) }

// named formats messages by their script names, abbreviating runs.
func (s *Script) named(ids []message.MessageID) string {
	var n []int
	for _, id := range ids {
		i, ok := s.numbers[id]
		if !ok {
			i = -1
		}
		n = append(n, i)
	}
	return runs(n)
}

// runs formats numbers as in "m0-m8/2 m11".
func runs(n []int) string {
	var parts []string
	for i := 0; i < len(n); {
		j := i + 1
		for j+1 < len(n) && n[j+1]-n[j] == n[i+1]-n[i] && n[i+1] > n[i] {
			j++
		}
		part := fmt.Sprintf("m%d", n[i])
		if j < len(n) && j-i >= 2 {
			part += fmt.Sprintf("-m%d", n[j])
			if step := n[i+1] - n[i]; step != 1 {
				part += fmt.Sprintf("/%d", step)
			}
			i = j
		}
		parts = append(parts, part)
		i++
	}
	return strings.Join(parts, " ")
}

// Device returns the MQTT device that connect has created under a name, or nil.
func (s *Script) Device(name string) *sim.Device { return s.devices[name] }
