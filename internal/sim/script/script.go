// Package script plays network scripts: brokers, links, faults, applications and questions, a line
// each, in the world of package sim. The language is described in test/network/doc.go.
//
// A new verb is a method of Script and a row in verbs. It reads its line by the methods of line;
// a value that is wrong, and whatever the verb did not read, is reported for it.
package script

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"hopwire/internal/config"
	"hopwire/internal/message"
	"hopwire/internal/sim"
	"hopwire/internal/sim/check"
)

// verbs are the words of the language, by the alphabet.
var verbs = map[string]func(*Script, line) error{
	"ack":         (*Script).ack,
	"adopt":       (*Script).orphan,
	"ask":         (*Script).ask,
	"broker":      (*Script).broker,
	"browse":      (*Script).browse,
	"captured":    (*Script).capturedBetween,
	"clock":       (*Script).clock,
	"clog":        (*Script).clog,
	"close":       (*Script).close,
	"converse":    (*Script).converse,
	"count":       (*Script).count,
	"crash":       (*Script).crash,
	"cut":         (*Script).cut,
	"delete":      (*Script).delete,
	"demand":      (*Script).demand,
	"disk":        (*Script).disk,
	"drop":        (*Script).orphan,
	"durables":    (*Script).durables,
	"explain":     (*Script).explain,
	"got":         (*Script).got,
	"grant":       (*Script).grant,
	"heal":        (*Script).heal,
	"holds":       (*Script).holds,
	"kill":        (*Script).kill,
	"failover":    (*Script).failOver,
	"linger":      (*Script).linger,
	"link":        (*Script).link,
	"links":       (*Script).links,
	"lock":        (*Script).lock,
	"longest":     (*Script).longest,
	"make":        (*Script).make,
	"mute":        (*Script).mute,
	"ordered":     (*Script).ordered,
	"pause":       (*Script).pause,
	"promises":    (*Script).promises,
	"proxies":     (*Script).proxies,
	"rate":        (*Script).rate,
	"reconfigure": (*Script).reconfigure,
	"redelivered": (*Script).redelivered,
	"reset":       (*Script).reset,
	"restart":     (*Script).restart,
	"run":         (*Script).run,
	"send":        (*Script).send,
	"settle":      (*Script).settle,
	"spooled":     (*Script).spooled,
	"stall":       (*Script).stall,
	"start":       (*Script).start,
	"state":       (*Script).state,
	"stop":        (*Script).stop,
	"sub":         (*Script).sub,
	"temps":       (*Script).temps,
	"unique":      (*Script).unique,
	"unlink":      (*Script).unlink,
	"unlock":      (*Script).unlock,
	"unsubscribe": (*Script).unsubscribe,
	"watch":       (*Script).watch,
	"world":       (*Script).world,
}

// Script is one file as it runs.
type Script struct {
	w        *sim.World
	opt      Options
	judge    *check.Judge // nil before promises
	out      strings.Builder
	clients  map[string]*client
	sender   map[string]*sim.Client // by name
	numbers  map[message.MessageID]int
	captured []capture
	rights   map[string]sim.Rights // by broker
}

type client struct {
	c   *sim.Client
	s   *sim.Consumer
	got []receipt
	// refused counts replies that were.
	refused int

	at    *sim.Node // where it subscribed last
	wants sim.Wants
	visit int // counts its leavings
}

// receipt is one message at one application.
type receipt struct {
	id          message.MessageID
	at          time.Duration
	redelivered bool
	path        int // brokers it came through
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

// Options say how a script is played. The zero value works.
type Options struct {
	// Load reads the file that a broker names; nil has none read.
	Load func(path string) (*config.Config, error)
	// Trace gets a line for each thing that happens; nil is none.
	Trace func(line string)
	// Plant is a fault in every broker; nil is none.
	Plant *sim.Plant
	// Capture keeps what crosses between brokers, for the verb captured.
	Capture bool
}

// New makes a script in an empty world.
func New(o Options) *Script {
	s := &Script{opt: o, clients: map[string]*client{},
		sender: map[string]*sim.Client{}, numbers: map[message.MessageID]int{},
		rights: map[string]sim.Rights{}}
	s.begin(1, sim.Options{})
	return s
}

func (s *Script) begin(seed uint64, o sim.Options) {
	o.Trace = s.opt.Trace
	if s.w = sim.New(seed, o); !s.opt.Capture {
		return
	}
	s.w.Tap(func(from, to string, cmd any) {
		if !strings.HasPrefix(from, "client ") && !strings.HasPrefix(to, "client ") {
			s.captured = append(s.captured, capture{from, to, cmd})
		}
	})
}

// World is where the script plays.
func (s *Script) World() *sim.World { return s.w }

// Play runs commands, and gives what they print. It ends at the first that is wrong.
func (s *Script) Play(text string) (string, error) {
	s.out.Reset()
	lines, err := parse(text)
	for i := 0; i < len(lines) && err == nil; i++ {
		if err = s.do(lines[i]); err != nil {
			err = fmt.Errorf("line %d: %s: %w", lines[i].place, lines[i].cmd, err)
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
	return l.mistake()
}

func (s *Script) run(l line) error {
	d, err := time.ParseDuration(l.word(0))
	s.w.Run(max(0, d))
	return err
}

func (s *Script) printf(format string, args ...any) { fmt.Fprintf(&s.out, format+"\n", args...) }

// named gives the messages their names, the longest runs shortened.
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

// runs writes numbers as m0-m8/2 m11.
func runs(n []int) string {
	var parts []string
	for i := 0; i < len(n); {
		j := i + 1
		for j+1 < len(n) && n[j+1]-n[j] == n[i+1]-n[i] && n[i+1] > n[i] {
			j++
		}
		switch step := 0; {
		case j < len(n) && j-i >= 2:
			if step = n[i+1] - n[i]; step == 1 {
				parts = append(parts, fmt.Sprintf("m%d-m%d", n[i], n[j]))
			} else {
				parts = append(parts, fmt.Sprintf("m%d-m%d/%d", n[i], n[j], step))
			}
			i = j + 1
		default:
			parts = append(parts, fmt.Sprintf("m%d", n[i]))
			i++
		}
	}
	return strings.Join(parts, " ")
}
