package failover

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"hopwire/test/interop/broker"
	"hopwire/test/need"
	"hopwire/test/postgres"
	"hopwire/test/proxy"
)

var (
	roundsFlag = flag.Int("rounds", 100, "the number of faults in a long run")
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
		s.replica.Follow(s.t, s.primary)
	}},
}

// replace disables the master until the slave has taken over, and checks that the old master then
// serves nobody.
func (s *site) replace(disable, enable func(*hub)) {
	w := s.witness()
	s.down = w.hub
	disable(w.hub)
	s.serving(s.other(w.hub))
	s.challenge(w)
	enable(w.hub)
	s.down = nil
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

func TestNoConfirmedMessageIsLostOrDoubledAndThereIsOneMaster(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	flows := append(s.clients("go", s.produce, s.consume), s.edge(broker.Hopwire)...)
	var chosen []fault
	for _, f := range faults {
		if strings.Contains(f.name, *faultFlag) {
			chosen = append(chosen, f)
		}
	}
	if len(chosen) == 0 {
		t.Fatalf("no fault has %q in its name", *faultFlag)
	}
	rounds := len(chosen)
	if need.Soaks() {
		rounds = *roundsFlag
		flows = append(flows, s.clients("java", s.produceInJava, s.consumeInJava)...)
		flows = append(flows, s.edge(broker.ActiveMQ)...)
	}
	s.advance(flows)
	for round := range rounds {
		if round%len(chosen) == 0 && round > 0 {
			rand.Shuffle(len(chosen), func(i, j int) { chosen[i], chosen[j] = chosen[j], chosen[i] })
		}
		f, began := chosen[round%len(chosen)], time.Now()
		t.Logf("round %d: %s", round+1, f.name)
		f.apply(s)
		s.advance(flows)
		t.Logf("all flows move again after %v", time.Since(began).Round(100*time.Millisecond))
	}
	s.finish(flows)
	for _, h := range s.hubs {
		if h.LogHas(postgres.Password) || h.LogHas("panic") {
			t.Error("a hub has logged the database's password, or a panic")
		}
	}
}

// finish stops the producers, and checks what has arrived of each flow.
func (s *site) finish(flows []*flow) {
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
	for _, f := range flows {
		confirmed, _, err := f.counts()
		if err != nil {
			s.t.Fatalf("%s: %v", f.queue, err)
		}
		if f.kept {
			s.browse(f, confirmed)
		}
		s.until("all of "+f.queue+" to arrive", func() (string, bool) {
			lost, _ := f.compare(confirmed)
			return fmt.Sprintf("%d of %d are lost: %v", len(lost), confirmed, lost[:min(len(lost), 20)]),
				len(lost) == 0
		})
		_, doubled := f.compare(confirmed)
		s.t.Logf("%s: %d confirmed, none lost, %d arrived again", f.queue, confirmed, len(doubled))
		if len(doubled) > 0 && !f.mayRepeat {
			s.t.Errorf("%s: doubled: %v", f.queue, doubled[:min(len(doubled), 20)])
		}
	}
}
