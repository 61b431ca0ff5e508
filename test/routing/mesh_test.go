package routing

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"hopwire/internal/bridge/options"
	"hopwire/internal/broker/inspect"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/sim"
	"hopwire/test/kit/need"
)

var (
	seeds = flag.Uint64("seeds", usualSeeds(), "how many meshes each test tries")
	first = flag.Uint64("first", 1, "the first seed")
	trace = flag.Bool("story", false, "tell all that happens")

	queue = message.Destination{Kind: message.Queue, Name: "Q"}
	topic = message.Destination{Kind: message.Topic, Name: "T.x"}
)

// usualSeeds returns the default of -seeds, which is larger in a full soak run.
func usualSeeds() uint64 {
	if need.FullSoak() {
		return 30
	}
	return 15
}

// meshSeeds returns the first seed and the number of meshes. They are those of the flags or,
// because a mesh costs much, a fiftieth of HOPWIRE_SEEDS.
func meshSeeds(t *testing.T) (from, count uint64) {
	from, to := need.Seeds{From: *first, To: *first + *seeds - 1, OneIn: 50}.Range(t)
	return from, to - from + 1
}

// shape says whether brokers i < j of n are linked.
type shape struct {
	name   string
	linked func(i, j, n int, rnd *rand.Rand) bool
}

var (
	full   = shape{"full", func(_, _, _ int, _ *rand.Rand) bool { return true }}
	shapes = []shape{
		{"line", func(i, j, _ int, _ *rand.Rand) bool { return j == i+1 }},
		{"ring", func(i, j, n int, _ *rand.Rand) bool { return j == i+1 || j-i == n-1 }},
		{"star", func(i, _, _ int, _ *rand.Rand) bool { return i == 0 }},
		{"grid", func(i, j, _ int, _ *rand.Rand) bool { return j == i+3 || j == i+1 && j%3 > 0 }},
		{"random", func(i, j, _ int, r *rand.Rand) bool { return i == j/2 || r.IntN(4) == 0 }},
		full,
	}
)

// mesh is a set of brokers linked in both directions, without TTLs.
type mesh struct {
	*sim.World
	t        *testing.T
	edges    [][2]*sim.Node
	clients  int
	doubled  bool // every link exists twice
	hubLinks int  // see broker.Options
}

// eachMesh runs play on one mesh per seed. p is the policy of all destinations.
func eachMesh(t *testing.T, p *policy.Entry, play func(*mesh)) {
	from, count := meshSeeds(t)
	for seed := from; seed < from+count; seed++ {
		s := shapes[seed%uint64(len(shapes))]
		t.Run(fmt.Sprint(s.name, seed), func(t *testing.T) {
			m := newMesh(t, seed, s, 3+int(seed%7), p)
			play(m)
			for _, note := range m.Notes() {
				t.Error(note)
			}
		})
	}
}

func newMesh(t *testing.T, seed uint64, s shape, n int, p *policy.Entry) *mesh {
	return meshIn(t, sim.Options{Jitter: 8 * time.Millisecond, DiskJitter: 4 * time.Millisecond},
		seed, s, n, p)
}

func meshIn(t *testing.T, o sim.Options, seed uint64, s shape, n int, p *policy.Entry) *mesh {
	if *trace {
		o.Trace = func(line string) { t.Log(line) }
	}
	m := &mesh{World: sim.New(seed, o), t: t, doubled: seed%5 == 0}
	if seed%4 >= 2 {
		m.hubLinks = 1
	}
	for j, id := range m.Rand().Perm(n) {
		b := m.Broker(sim.NodeConfig{Name: fmt.Sprint("b", id), Policies: &policy.Map{Default: p},
			HubLinks: m.hubLinks})
		for i, a := range m.Nodes()[:j] {
			if s.linked(i, j, n, m.Rand()) {
				m.link(a, b)
				if m.doubled {
					m.link(a, b)
				}
			}
		}
	}
	m.Run(5 * time.Second)
	return m
}

func (m *mesh) link(a, b *sim.Node) {
	m.edges = append(m.edges, [2]*sim.Node{a, b})
	o := options.Default(5 + m.Rand().IntN(2))
	o.Duplex, o.WeighConsumers = m.Rand().IntN(2) == 0, m.Rand().IntN(3) == 0
	o.ConduitSubscriptions = m.Rand().IntN(4) > 0
	o.SuppressDuplicateQueueSubscriptions = m.Rand().IntN(3) == 0
	o.PrefetchSize, o.AdvisoryPrefetchSize = pick(m, []int32{2, 1000}), 1000
	o.Name, o.MaxReconnectDelay = fmt.Sprint("n", len(m.edges)), 2*time.Second
	connect(a, b, o)
	if !o.Duplex {
		connect(b, a, o)
	}
}

func connect(from, to *sim.Node, o options.Options) {
	o.Name, o.URIs = o.Name+from.Name()+to.Name(), []string{"sim://" + to.Name()}
	from.Connect(o)
}

func pick[T any](m *mesh, of []T) T { return of[m.Rand().IntN(len(of))] }

// some returns between one and most distinct brokers.
func (m *mesh) some(most int) (nodes []*sim.Node) {
	for _, i := range m.Rand().Perm(len(m.Nodes()))[:1+m.Rand().IntN(min(most, len(m.Nodes())))] {
		nodes = append(nodes, m.Nodes()[i])
	}
	return nodes
}

func (m *mesh) client(at *sim.Node) *sim.Client {
	m.clients++
	c := m.Client(fmt.Sprint("c", m.clients))
	c.Connect(at)
	return c
}

// sendAtAll sends the messages on every running broker.
func (m *mesh) sendAtAll(mails ...sim.MessageSpec) {
	for _, n := range m.Nodes() {
		if n.Up() {
			m.send(n, mails)
		}
	}
}

// distances returns the number of hops from one broker to each reachable broker.
func (m *mesh) distances(from *sim.Node) map[*sim.Node]int {
	far := map[*sim.Node]int{from: 0}
	for next := []*sim.Node{from}; len(next) > 0; next = next[1:] {
		for _, e := range m.edges {
			i := slices.Index(e[:], next[0])
			if i < 0 {
				continue
			}
			if _, seen := far[e[1-i]]; !seen && e[1-i].Up() {
				far[e[1-i]] = far[next[0]] + 1
				next = append(next, e[1-i])
			}
		}
	}
	return far
}

// injectFaults alternates work with link cuts and with crashes of brokers that are not spared. It
// then ends all faults.
func (m *mesh) injectFaults(spared []*sim.Node, work func()) {
	for range 8 {
		work()
		m.Run(time.Duration(m.Rand().IntN(40)) * time.Millisecond)
		noticed := pick(m, []time.Duration{0, time.Second})
		switch e := pick(m, m.edges); m.Rand().IntN(4) {
		case 0:
			m.Cut(e[0].Name(), e[1].Name(), noticed)
		case 1:
			m.Clog(e[0].Name(), e[1].Name())
		case 2:
			if n := pick(m, e[:]); !slices.Contains(spared, n) {
				n.Crash(noticed > 0, noticed)
			}
		default:
			m.endFaults()
		}
		m.Run(time.Duration(m.Rand().IntN(1500)) * time.Millisecond)
	}
	m.endFaults()
	m.Run(70 * time.Second)
}

func (m *mesh) endFaults() {
	for _, e := range m.edges {
		m.Heal(e[0].Name(), e[1].Name())
		e[0].Start()
		e[1].Start()
	}
}

func status(n *sim.Node, name message.Destination) (s inspect.DestinationStatus) {
	for _, d := range n.Core().Status().Destinations {
		if d.Name == name {
			s = d
		}
	}
	return s
}

// isSummarized reports whether a broker is a hub's spoke, with no more routes than it would have
// without summaries, and at least one.
func (m *mesh) isSummarized(n *sim.Node, routes, origins int) bool {
	neighbours := 0
	for _, hops := range m.distances(n) {
		if hops == 1 {
			neighbours++
		}
	}
	return m.hubLinks > 0 && neighbours == 1 && routes > 0 && routes <= origins
}

// wantNoDemand fails if any demand is left.
func (m *mesh) wantNoDemand() {
	for _, n := range m.Nodes() {
		for _, c := range n.Connectors() {
			for _, d := range c.Status().Demands {
				if !d.Destination.IsAdvisory() {
					m.t.Errorf("%s still has demand: %+v", n.Name(), d)
				}
			}
		}
	}
}

// wantShortest fails if a message did not take a shortest path.
func (m *mesh) wantShortest(f *sim.History) {
	for _, d := range f.Deliveries {
		if want := m.distances(f.At)[d.Node]; len(d.Path) != want {
			m.t.Errorf("%v came to %s by %v, which is %d links away", f.ID, d.Node.Name(), d.Path, want)
		}
	}
}
