package failover

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/internal/cli/verify/ledger"
	"hopwire/test/interop/broker"
	"hopwire/test/interop/membership"
	"hopwire/test/kit/need"
	"hopwire/test/kit/postgres"
	"hopwire/test/kit/proxy"
)

var (
	roundsFlag = flag.Int("rounds", 0, "the number of faults in a long run; 0 is the store's default")
	faultFlag  = flag.String("fault", "", "apply only the faults whose names contain this text")
)

type fault struct {
	name  string
	apply func(*site)
}

var faults = []fault{
	{"kill the master", func(s *site) {
		s.replace((*hub).Kill9, func(*hub) {})
	}},
	{"freeze the master", func(s *site) {
		s.replace((*hub).Pause, (*hub).Resume)
	}},
	{"cut the master from the database", func(s *site) {
		s.isolate((*proxy.Proxy).Cut)
	}},
	{"delay the master's packets past its lease", func(s *site) {
		s.isolate(func(p *proxy.Proxy) { p.Stall(proxy.Both) })
	}},
	{"lose the database's answers", (*site).loseAnswers},
	{"restart the database", func(s *site) {
		s.primary.Stop(s.t)
		s.primary.Start(s.t)
	}},
	{"kill the database", func(s *site) {
		s.primary.Kill9(s.t)
		s.primary.Start(s.t)
	}},
	{"promote the replica", func(s *site) {
		s.primary.WaitStreaming(s.t)
		s.primary.Kill9(s.t)
		s.primary, s.replica = s.replica, s.primary
		s.primary.Promote(s.t)
		s.dialect.follow(s.t, s.replica, s.primary)
	}},
}

// replace disables the master until a slave has taken over, and checks that the old master then
// serves nobody.
func (s *site) replace(disable, enable func(*hub)) {
	w := s.witness()
	w.hub.down = true
	disable(w.hub)
	s.serving(s.others(w.hub)...)
	s.challenge(w)
	enable(w.hub)
	w.hub.down = false
	s.dismiss(w)
}

// isolate is replace with a fault on the master's connections to the database.
func (s *site) isolate(breakLink func(*proxy.Proxy)) {
	s.replace(func(h *hub) { h.eachLink(breakLink) },
		func(h *hub) { h.eachLink((*proxy.Proxy).Heal) })
}

func (h *hub) eachLink(do func(*proxy.Proxy)) {
	for _, p := range h.toDatabase {
		do(p)
	}
}

// loseAnswers resets the master's connections after the database has received a request whose
// answer is dropped. That leaves the outcome of a commit unknown.
func (s *site) loseAnswers() {
	h := s.master()
	sent := func() (bytes int64) {
		h.eachLink(func(p *proxy.Proxy) { bytes += p.Passed(proxy.Up) })
		return bytes
	}
	h.eachLink(func(p *proxy.Proxy) { p.Swallow(proxy.Down) })
	before := sent()
	s.until("a request to the database", func() (string, bool) { return "", sent() > before })
	h.eachLink((*proxy.Proxy).Heal)
}

// edge starts a broker with a bridge to the hub, and a flow in each direction.
func (s *site) edge(k broker.Kind) []*flow {
	up, down := newFlow("from."+k.String()), newFlow("to."+k.String())
	up.kept = true
	down.mayRepeat = k.Real() // only ActiveMQ's own audit stands against a resend
	b := broker.Start(s.t, k, broker.Options{Name: k.String(), Persistent: true,
		Connectors: []broker.Connector{{Name: "hub", Attributes: `duplex="true"`,
			URI: "masterslave:" + s.addresses() + "?maxReconnectDelay=500&initialReconnectDelay=100",
			Elements: `<staticallyIncludedDestinations><queue physicalName="` + up.queue +
				`"/></staticallyIncludedDestinations>`}}})
	s.consume(down, b.URL())
	s.produce(down, s.url())
	s.produce(up, b.URL())
	return []*flow{up, down}
}

// clients starts two flows of one kind of client at the hub. One is consumed at once.
func (s *site) clients(name string, produce, consume func(*flow, string)) []*flow {
	kept, live := newFlow(name+".kept"), newFlow(name+".live")
	kept.kept = true
	live.mayRepeat = true // a master may be lost with a consumer's acknowledgement
	consume(live, s.url())
	produce(live, s.url())
	produce(kept, s.url())
	return []*flow{kept, live}
}

// transactions starts a flow whose consumer commits its acknowledgements.
func (s *site) transactions(name string, produce, consume func(*flow, string)) *flow {
	f := newFlow(name + ".transacted")
	f.mayRepeat = true // until it is committed
	consume(f, s.url())
	produce(f, s.url())
	return f
}

// choose returns the faults that -fault selects. It skips the test if only the other store has any.
func choose(t *testing.T, all []fault) []fault {
	t.Helper()
	unwanted := func(f fault) bool { return !strings.Contains(f.name, *faultFlag) }
	if len(slices.DeleteFunc(slices.Concat(faults, groupFaults), unwanted)) == 0 {
		t.Fatalf("no fault has %q in its name", *faultFlag)
	}
	chosen := slices.DeleteFunc(slices.Clone(all), unwanted)
	if len(chosen) == 0 {
		need.NotApplicable(t, "this store has no such fault")
	}
	return chosen
}

func TestNoConfirmedMessageIsLostOrDoubledAndThereIsOneMaster(t *testing.T) {
	t.Parallel()
	for _, d := range dialects {
		t.Run(d.name, func(t *testing.T) {
			t.Parallel()
			chosen := choose(t, faults)
			s, rounds := newSite(t, d), len(chosen)
			flows := append(s.clients("go", s.produce, s.consume), s.edge(broker.Hopwire)...)
			if need.Soaks() {
				rounds = cmp.Or(*roundsFlag, need.Shorten(100, len(chosen)))
				flows = append(flows, s.clients("java", s.produceInJava, s.consumeInJava)...)
				flows = append(flows, s.edge(broker.ActiveMQ)...)
			}
			s.play(chosen, rounds, flows)
		})
	}
	t.Run("replicated", testGroups)
}

// play applies one fault in each round: first each in turn, and then in random orders.
func (s *site) play(chosen []fault, rounds int, flows []*flow) {
	s.advance(flows)
	for round := range rounds {
		if round%len(chosen) == 0 && round > 0 {
			rand.Shuffle(len(chosen), func(i, j int) { chosen[i], chosen[j] = chosen[j], chosen[i] })
		}
		f, began := chosen[round%len(chosen)], time.Now()
		s.t.Logf("round %d: %s", round+1, f.name)
		f.apply(s)
		s.advance(flows)
		s.t.Logf("all flows move again after %v", time.Since(began).Round(100*time.Millisecond))
		if s.primary == nil {
			s.whole()
		}
	}
	s.finish(flows)
	for _, h := range s.hubs {
		if h.LogHas(postgres.Password) || h.LogHas(membership.Token) || h.LogHas("panic") {
			s.t.Error("a hub has logged a secret, or a panic")
		}
	}
}

// stop ends the producers, and waits for their last confirmations.
func (s *site) stop(flows []*flow) {
	for _, f := range flows {
		close(f.stop)
	}
	for _, f := range flows {
		s.until(f.queue+" to be confirmed", func() (string, bool) {
			select {
			case <-f.done:
				return "", true
			default:
				return "", false
			}
		})
	}
}

// finish stops the producers, and checks what has arrived of each flow.
func (s *site) finish(flows []*flow) {
	s.stop(flows)
	for _, f := range flows {
		if err := f.err.Load(); err != nil {
			s.t.Fatalf("%s: %v", f.queue, *err)
		}
		if f.kept {
			s.browse(f)
		}
		s.until("all of "+f.queue+" to arrive", func() (string, bool) {
			lost := f.Anomalies(ledger.Lost)
			return fmt.Sprintf("%d are lost: %v", len(lost), lost[:min(len(lost), 20)]), len(lost) == 0
		})
		s.t.Logf("%s: %+v", f.queue, f.Counts())
		wrong := f.Anomalies()
		if f.mayRepeat {
			wrong = append(f.undone(), f.Anomalies(ledger.Unexpected)...)
		}
		if len(wrong) > 0 {
			s.t.Errorf("%s: anomalies = %v, want none", f.queue, wrong[:min(len(wrong), 20)])
		}
	}
}
