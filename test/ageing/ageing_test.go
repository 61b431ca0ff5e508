package ageing

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"testing"
	"time"

	"hopwire/client"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
)

var profilesFlag = flag.String("profiles", "", "keep the heap profiles in this directory")
var shrinkFlag = flag.Int("shrink", 1, "divide the work of a round of the full size by this")

// size is the length of a run.
type size struct {
	rounds  int
	shrink  int // divides the number of visits in a round
	samples int // the rounds that end with a sample, before half time and before the end
}

var (
	full  = size{rounds: 40, shrink: 1, samples: 5}
	short = size{rounds: 20, shrink: 10, samples: 3}
	tiny  = size{rounds: 2, shrink: 100, samples: 1}
)

var topologies = []struct {
	name  string
	start func(*testing.T) *site
	// length multiplies the rounds of the full size.
	length int
}{
	{"one", func(t *testing.T) *site { return startOne(t, broker.Hopwire) }, 1},
	// The brokers of a mesh share the load, so their buffers and their producers' windows take longer
	// to fill.
	{"mesh", startMesh, 2},
	{"group", startGroup, 1},
}

func TestMain(m *testing.M) {
	debug.SetGCPercent(1000) // the clients' heap is small, and they share the CPU with the brokers
	m.Run()
}

const stockQueue = "stock"

// age runs the load on a site, and takes its samples. It returns the directory of the profiles.
func age(t *testing.T, s *site, z size) (profiles string) {
	profiles = t.TempDir()
	if *profilesFlag != "" {
		profiles = filepath.Join(*profilesFlag, filepath.Base(t.Name()))
		must.OK(t, os.MkdirAll(profiles, 0o755))
	}
	began := time.Now()
	s.whole()
	l := newLoad(t, s, z.shrink)
	// The stock stays in the store for the whole run, as a forgotten message does.
	stock := &stream{ledger: l.newLedger()}
	l.run([]job{{stockQueue, 1, 1, func(v *visit) {
		session := v.session(l.sender, client.AutoAck)
		stock.producer = must.Get(session.Producer(v.ctx, client.Queue(stockQueue)))(v)
		stock.send(v, 100, smallBytes, nil)
	}}}, nil)

	half := z.rounds / 2
	for round := range z.rounds {
		l.run(stormJobs, func() { s.fault(l, round, float64(round)/float64(z.rounds)) })
		s.whole()
		l.run(calmJobs, nil)
		if round%half < half/5 {
			l.run(earlyJobs, nil)
		}
		fmt.Printf("%s, round %d of %d, %v: %d messages, %d repeated, %d connections\n", t.Name(),
			round+1, z.rounds, time.Since(began).Round(time.Second), l.messages.Load(),
			l.repeated.Load(), l.clients.Load())
		if round%half >= half-z.samples {
			l.rest()
			s.measure(profiles, round+1)
			for _, n := range s.brokers {
				fmt.Printf("  %s: %v\n", n.label, n.samples[len(n.samples)-1])
			}
		}
	}

	l.run([]job{{stockQueue, 1, 1, func(v *visit) {
		session := v.session(l.receiver, client.AutoAck)
		must.Get(session.Consume(v.ctx, client.Queue(stockQueue), stock.handle))(v)
		stock.await(v)
	}}}, nil)
	return profiles
}

func TestBrokersDoNotAge(t *testing.T) {
	need.Soak(t)
	need.Idle(t)
	need.Linux(t)
	z := need.Shorten(full, short)
	z.shrink *= *shrinkFlag
	for _, topology := range topologies {
		t.Run(topology.name, func(t *testing.T) {
			s := topology.start(t)
			run := z
			run.rounds *= need.Shorten(topology.length, 1)
			profiles := age(t, s, run)
			for _, n := range s.brokers {
				for _, v := range judge(n.samples, z) {
					fmt.Printf("%s, %s, %v\n", topology.name, n.label, v)
					if !v.hasAged() {
						continue
					}
					t.Errorf("%s has aged; %v", n.label, v)
					if v.quantity == otherHeap {
						t.Log(pprof(t, "-top", "-nodecount=20", "-diff_base="+n.profile(profiles, run.rounds/2),
							n.profile(profiles, run.rounds)))
					}
				}
			}
			s.awaitVisitorsForgotten()
		})
	}
}

// This keeps the load and the measurements working between releases. It is too short to judge.
func TestTheAgeingLoadLosesNoMessage(t *testing.T) {
	need.Linux(t)
	for _, topology := range topologies {
		t.Run(topology.name, func(t *testing.T) {
			s := topology.start(t)
			age(t, s, tiny)
			if x := s.brokers[0].samples[0]; x[otherHeap] == 0 || x[storeBuffers] == 0 {
				t.Errorf("sample = %v, want a heap with the store's buffers and more", x)
			}
			if x := s.brokers[0].samples[0]; topology.name == "mesh" && x[storedSubscribers] == 0 {
				t.Errorf("sample = %v, want the records of the subscriber that stays", x)
			}
		})
	}
}
