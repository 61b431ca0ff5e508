package survey

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/base/rungroup"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/manage/operate"
)

// world is a network of surveyors that share a loop and have links in memory. The tests with real
// brokers and sockets are in package server.
type world struct {
	tb       testing.TB
	loop     *loop.Loop
	group    *rungroup.Group
	commands int // sent over all links
}

func newWorld(tb testing.TB) *world {
	w := &world{tb: tb, loop: loop.New(), group: rungroup.New(context.Background())}
	w.group.Go("loop", func(ctx context.Context) error { w.loop.Run(ctx); return nil })
	tb.Cleanup(func() {
		w.group.Stop()
		if err := w.group.Wait(); err != nil {
			tb.Error(err)
		}
	})
	return w
}

// inWorld runs a test with a simulated clock.
func inWorld(t *testing.T, test func(*testing.T, *world)) {
	synctest.Test(t, func(t *testing.T) { test(t, newWorld(t)) })
}

type node struct {
	*world
	*Surveyor
	channels []*network.Channel
	version  string
}

func (w *world) node(name string) *node {
	n := &node{world: w}
	n.Surveyor = New(n, Broker{ID: message.BrokerID("ID:" + name), Name: name}, false)
	return n
}

func (w *world) nodes(count int) (all []*node) {
	for i := range count {
		all = append(all, w.node(fmt.Sprint("n", i)))
	}
	return all
}

func (w *world) Post(f func()) { w.loop.Post(f) }

func (w *world) Call(ctx context.Context, f func()) error {
	if !w.loop.Call(ctx, f) {
		return context.Canceled
	}
	return nil
}

func (w *world) Go(f func(context.Context)) {
	w.group.Go("survey", func(ctx context.Context) error { f(ctx); return nil })
}

func (w *world) onLoop(f func()) {
	if err := w.Call(w.tb.Context(), f); err != nil {
		w.tb.Fatal(err)
	}
}

func (*world) Reader(*message.Principal) func(message.Destination) bool {
	return func(message.Destination) bool { return true }
}

func (n *node) Channels() []*network.Channel { return append([]*network.Channel{}, n.channels...) }

func (n *node) Report(context.Context, Question) (Report, error) {
	v := &operate.View{Report: &operate.MapReport{Version: n.version}}
	for _, c := range n.channels {
		v.Ends = append(v.Ends, operate.End{Peer: c.PeerName, PeerID: string(c.Peer), Kind: "hopwire",
			Accepted: !c.Dialled, Duplex: true, Connector: "nc", State: "RUNNING", Sent: 1, Received: 1,
			Out: operate.Flow{PerSecond: 1}, InPerSecond: 1})
	}
	return Report{View: v}, nil
}

// wire is one direction of a link. Its fields belong to the loop.
type wire struct {
	*world
	deliver func(text string)
	full    bool
	bytes   int
}

func (x *wire) Room() bool { return !x.full }

func (x *wire) Send(c message.Command) {
	text := c.(*message.ControlCommand).Command
	x.commands, x.bytes = x.commands+1, x.bytes+len(text)
	x.Post(func() { x.deliver(text) })
}

// connect returns the two directions of a new link.
func connect(a, b *node) (there, back *wire) {
	there, back = &wire{world: a.world}, &wire{world: a.world}
	atA := &network.Channel{Peer: b.self.ID, PeerName: b.self.Name,
		Dialled: true, Out: there}
	atB := &network.Channel{Peer: a.self.ID, PeerName: a.self.Name,
		Out: back}
	there.deliver = func(text string) { b.Receive(atB, text) }
	back.deliver = func(text string) { a.Receive(atA, text) }
	a.channels, b.channels = append(a.channels, atA), append(b.channels, atB)
	return there, back
}

// askMap returns the map, and the names of the brokers that have reported.
func (n *node) askMap() (m *operate.Map, asked []string) {
	n.tb.Helper()
	r, err := n.Ask(n.tb.Context(), Question{Kind: Map})
	if err != nil {
		n.tb.Fatal(err)
	}
	m = r.Map()
	for _, b := range m.Brokers {
		if b.Asked {
			asked = append(asked, b.Name)
		}
	}
	return m, asked
}

func hub(w *world, spokes int) []*node {
	all := w.nodes(1 + spokes)
	for _, spoke := range all[1:] {
		connect(spoke, all[0])
	}
	return all
}

func TestEachBrokerReportsOnceAndTheTrafficIsLinear(t *testing.T) {
	for name, build := range map[string]func(*world) ([]*node, int){
		"a hub with 1,000 spokes": func(w *world) ([]*node, int) { return hub(w, 1000), 1000 },
		"a ring": func(w *world) ([]*node, int) {
			all := w.nodes(8)
			for i, n := range all {
				connect(n, all[(i+1)%len(all)])
			}
			return all, len(all)
		},
		"a mesh with a bridge in each direction": func(w *world) ([]*node, int) {
			all := w.nodes(8)
			for _, a := range all {
				for _, b := range all {
					if a != b {
						connect(a, b)
					}
				}
			}
			return all, 8 * 7
		},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				all, links := build(w)
				began := time.Now()
				m, asked := all[len(all)-1].askMap()
				if len(asked) != len(all) || len(m.Bridges) != links || len(m.Unanswered) > 0 {
					t.Errorf("%d brokers and %d bridges, without %v", len(asked), len(m.Bridges),
						m.Unanswered)
				}
				if waited := time.Since(began); waited > 0 {
					t.Errorf("the survey waited for %v", waited)
				}
				synctest.Wait()
				if w.commands > 7*links {
					t.Errorf("%d commands on %d links", w.commands, links)
				}
				for _, n := range all {
					if len(n.gatherings)+n.open > 0 {
						t.Fatalf("%s has not ended the survey", n.self.Name)
					}
				}
			})
		})
	}
}

func TestAQuestionCrossesALimitedNumberOfLinks(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		all := w.nodes(maxHops + 3)
		for i := range all[1:] {
			connect(all[i], all[i+1])
		}
		m, asked := all[0].askMap()
		want := fmt.Sprintf("[{n%d it is more than %d bridges away}]", maxHops+1, maxHops)
		if len(asked) != maxHops+1 || fmt.Sprint(m.Unanswered) != want {
			t.Errorf("%d have answered, but not %v", len(asked), m.Unanswered)
		}
	})
}

func TestASilentBrokerDelaysOneSurveyAndHidesNoOther(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		a, b, paused, d := w.node("a"), w.node("b"), w.node("paused"), w.node("d")
		connect(a, b)
		there, _ := connect(b, paused)
		connect(b, d)
		var held []string
		deliver := there.deliver
		there.deliver = func(text string) { held = append(held, text) }
		for _, want := range []time.Duration{Timeout, 0} {
			began := time.Now()
			m, asked := a.askMap()
			if got := fmt.Sprint(asked, m.Unanswered); got != "[a b d] [{paused no answer within 3s}]" ||
				time.Since(began) != want {
				t.Errorf("%s after %v, want %v", got, time.Since(began), want)
			}
		}
		w.onLoop(func() {
			there.deliver = deliver
			deliver(held[0])
		})
		synctest.Wait()
		if _, asked := a.askMap(); len(asked) != 4 {
			t.Errorf("after the pause only %v answer", asked)
		}
	})
}

func TestTheAskerCanWaitLessForASilentBroker(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		all := w.nodes(3)
		connect(all[0], all[1])
		there, _ := connect(all[1], all[2])
		there.deliver = func(string) {}
		ctx := operate.WithPeerTimeout(t.Context(), time.Second)
		// The second question comes while n1 is still waiting for an answer to the first.
		for range 2 {
			began := time.Now()
			r, err := all[0].Ask(ctx, Question{Kind: Map})
			if err != nil {
				t.Fatal(err)
			}
			got := fmt.Sprint(r.Map().Unanswered)
			if got != "[{n2 no answer within 1s}]" || time.Since(began) > time.Second {
				t.Errorf("unanswered = %s after %v, want only n2 within 1s", got, time.Since(began))
			}
		}
	})
}

func TestAReportArrivesInPiecesUpToALimit(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		all := w.nodes(3)
		connect(all[0], all[1])
		_, back := connect(all[1], all[2])
		deliver := back.deliver
		back.deliver = func(text string) { deliver(strings.ToValidUTF8(text, "?")) } // as OpenWire does
		all[2].version = "x" + strings.Repeat("\U0001F600€", 20_000)
		if m, _ := all[0].askMap(); m.Brokers[2].Report.Version != all[2].version {
			t.Error("the text has changed on its way")
		}
		all[2].version = strings.Repeat("x", maxReportBytes)
		if m, _ := all[0].askMap(); fmt.Sprint(m.Unanswered) != "[{n2 its report is too large}]" {
			t.Errorf("unanswered: %v", m.Unanswered)
		}
	})
}

func TestInvalidAnswersAreLeftOut(t *testing.T) {
	many := func(n int, format string) (bodies []string) {
		for i := range n {
			bodies = append(bodies, fmt.Sprintf(format, i))
		}
		return bodies
	}
	const view = `"view":{"report":{}}`
	for name, c := range map[string]struct {
		reports []string
		asked   int
	}{
		"no JSON":            {[]string{"", "{", "null", "[1]", `{"id":7}`}, 1},
		"no part":            {[]string{`{"id":"ID:x","name":"x"}`}, 1},
		"the asker's report": {[]string{`{"id":"ID:a","name":"forged",` + view + `}`}, 1},
		"too many bytes": {[]string{`{"id":"ID:x",` + view + `,"name":"x"` +
			strings.Repeat(" ", maxReportBytes) + `}`}, 1},
		"too many values": {[]string{`{"id":"ID:x","view":{"ends":[` +
			strings.Repeat("{},", maxReportValues) + `{}]}}`}, 1},
		"too many brokers": {many(maxReports+9, `{"id":"%d","name":"x%[1]d",`+view+`}`), 1 + maxReports},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				a := w.node("a")
				there, back := connect(a, w.node("b"))
				there.deliver = func(text string) {
					question, _ := parseCommand(text)
					back.deliver(network.SurveyPrefix + "report x\n{}")
					back.deliver(command{"later", question.id, ""}.String())
					for _, body := range c.reports {
						for _, piece := range pieces(question.id, body) {
							back.deliver(piece)
						}
					}
					back.deliver(command{done, question.id, ""}.String())
				}
				m, asked := a.askMap()
				if len(asked) != c.asked || asked[0] != "a" || len(m.Unanswered) != 1 {
					t.Fatalf("%d have answered, first %s, but not %v", len(asked), asked[0], m.Unanswered)
				}
				if why := m.Unanswered[0].Why; strings.Contains(why, "more reports") != (c.asked > 1) {
					t.Errorf("b is missing because: %s", why)
				}
			})
		})
	}
}

func TestALinkThatAsksTooOftenIsRefusedAndOthersAreNot(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		all := hub(w, 2)
		answered := 0
		for ; answered < 1000; answered++ {
			if m, _ := all[1].askMap(); fmt.Sprint(m.Unanswered) == "[{n0 it gets too many questions}]" {
				break
			}
		}
		if want := linkRate*int(burst/time.Second) + 1; answered != want {
			t.Errorf("%d questions at once were answered, want %d", answered, want)
		}
		if _, asked := all[2].askMap(); len(asked) != 3 {
			t.Errorf("another link gets answers from %v", asked)
		}
		<-time.After(time.Second)
		if _, asked := all[1].askMap(); len(asked) != 3 {
			t.Errorf("a second later the answers are from %v", asked)
		}
	})
}

func TestLittleIsAddedToACongestedLink(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		a, b := w.node("a"), w.node("b")
		_, back := connect(a, b)
		b.version, back.full = strings.Repeat("x", congestedBytes/3), true
		for i := range 10 {
			if _, asked := a.askMap(); (len(asked) == 2) != (i < 2) {
				t.Errorf("survey %d has answers from %v", i, asked)
			}
		}
		synctest.Wait()
		if back.bytes > congestedBytes {
			t.Errorf("%d bytes were sent", back.bytes)
		}
	})
}

func BenchmarkMapOfAHub(b *testing.B) {
	for _, spokes := range []int{100, 1000} {
		b.Run(fmt.Sprint(spokes), func(b *testing.B) {
			w := newWorld(b)
			all := hub(w, spokes)
			for b.Loop() {
				w.onLoop(func() { // lifts the limits on questions
					for _, n := range all {
						n.questions = limiter{}
						clear(n.links)
					}
				})
				if _, asked := all[1].askMap(); len(asked) != len(all) {
					b.Fatalf("%d have answered", len(asked))
				}
			}
		})
	}
}
