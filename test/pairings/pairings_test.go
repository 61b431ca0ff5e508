package pairings

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"hopwire/internal/sim/script"
	"hopwire/test/need"
	"hopwire/test/proxy"
	"hopwire/test/wait"
)

const patience = 5 * time.Minute

// pairings say who plays the first and the second broker: Hopwire or ActiveMQ.
var pairings = []string{"HH", "HA", "AH", "AA"}

type command script.Command

// verbs are those of the scripts that real brokers can be put through.
var verbs = map[string]func(*play, command){
	"broker": (*play).broker, "link": (*play).link, "unlink": (*play).unlink, "run": (*play).run,
	"start": (*play).start, "stop": (*play).stop, "crash": (*play).stop,
	"restart": (*play).restart, "reconfigure": (*play).restart, "clog": (*play).clog,
	"cut": between((*proxy.Proxy).Cut), "heal": between((*proxy.Proxy).Heal),
	"reset": between((*proxy.Proxy).Break),

	"sub": (*play).sub, "watch": (*play).watch, "close": (*play).close, "kill": (*play).close,
	"ack": (*play).ack, "unsubscribe": (*play).unsubscribe, "send": (*play).send,
	"ask": (*play).request, "converse": (*play).converse, "make": (*play).make,
	"delete": (*play).delete,

	"got": (*play).got, "count": (*play).got, "unique": (*play).got, "state": (*play).size,
	"browse": (*play).size, "temps": ofEach("temps"), "proxies": ofEach("proxies"),
	"durables": ofEach("proxies"),
}

// unasked are questions that ActiveMQ has no answer to, or whose answer depends on real time.
var unasked = strings.Fields("links explain captured demand holds spooled longest rate ordered" +
	" redelivered")

// play is one script in one pairing.
type play struct {
	t       *testing.T
	host    host
	pairing string
	log     *wait.Output
	sim     *script.Script
	place   int // the number of the command

	nodes        map[string]*node
	ways         []way
	applications map[string]*application
	watched      map[string]int // how much each watcher sees in the simulation
	moves        atomic.Int64   // sends and receipts
	answers      []answer
}

func ok(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestN326ScriptsHoldInEveryPairing(t *testing.T) {
	need.Soak(t)
	files, err := filepath.Glob("../network/n[0-3]*.txt")
	ok(t, err)
	h := startHost(t)
	for _, file := range files {
		text, err := os.ReadFile(file)
		ok(t, err)
		commands, err := script.Commands(string(text))
		ok(t, err)
		if name := strings.TrimSuffix(filepath.Base(file), ".txt"); inPairs(commands) {
			t.Run(name, func(t *testing.T) {
				if why := cmp.Or(unplayed[name], needsSimulation(commands)); why != "" {
					t.Skip(why)
				}
				t.Parallel()
				judge(t, h.playAll(t, commands))
			})
		}
	}
}

// inPairs reports whether a script links its first broker with the second, the third with the
// fourth and so on, and no others.
func inPairs(commands []script.Command) (linked bool) {
	var names []string
	for _, c := range commands {
		switch c.Verb {
		case "broker":
			names = append(names, c.Words[0])
		case "link":
			if linked = true; slices.Index(names, c.Words[0])^1 != slices.Index(names, c.Words[1]) {
				return false
			}
		}
	}
	return linked
}

func needsSimulation(commands []script.Command) (why string) {
	for _, c := range commands {
		if verbs[c.Verb] == nil && !slices.Contains(unasked, c.Verb) || c.Options["rights"] != "" ||
			command(c).has("live") {
			return "only the simulation can play: " + c.Text
		}
	}
	return ""
}

func (h host) playAll(t *testing.T, commands []script.Command) map[string]*play {
	var all sync.WaitGroup
	plays := map[string]*play{}
	for _, pairing := range pairings {
		p := &play{host: h, pairing: pairing, log: &wait.Output{}, sim: script.New(script.Options{}),
			nodes: map[string]*node{}, applications: map[string]*application{}, watched: map[string]int{}}
		plays[pairing] = p
		all.Go(func() { t.Run(pairing, func(t *testing.T) { p.play(t, commands) }) })
	}
	if all.Wait(); t.Failed() {
		t.FailNow()
	}
	return plays
}

func (p *play) play(t *testing.T, commands []script.Command) {
	p.t = t
	for i, c := range commands {
		out, err := p.sim.Play(strings.Replace(c.Text, " activemq", "", 1)) // the pairing says who is
		ok(t, err)
		for name := range p.watched {
			p.watched[name] += strings.Count("\n"+out, "\n"+name+": ")
		}
		if p.place = i + 1; verbs[c.Verb] != nil {
			verbs[c.Verb](p, command(c))
		}
	}
	p.got(command{})
	p.watchers()
}

// judge holds each pairing to the simulation, but for what two real brokers miss as well.
func judge(t *testing.T, plays map[string]*play) {
	if len(plays["AA"].answers) == 0 {
		t.Skip("it asks nothing that both brokers answer")
	}
	for i, both := range plays["AA"].answers {
		tell, off := t.Logf, ""
		for _, pairing := range pairings {
			a := plays[pairing].answers[i]
			if a.distance() == 0 {
				continue
			}
			off += fmt.Sprintf(", %s has %d", pairing, a.got)
			if pairing == "HH" || a.distance() > both.distance() {
				tell = t.Errorf
			}
		}
		if off != "" {
			tell("%s: want %d%s", both.what, both.want, off)
		}
	}
	for _, pairing := range pairings {
		if log := plays[pairing].log.String(); t.Failed() && log != "" {
			t.Logf("the end of Hopwire's log in %s:\n%s", pairing, log[max(0, len(log)-4000):])
		}
	}
}
