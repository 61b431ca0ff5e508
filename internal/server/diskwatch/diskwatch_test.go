package diskwatch

import (
	"slices"
	"testing"
	"time"

	"hopwire/internal/base/loop/looptest"
	"hopwire/internal/base/progress"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

const (
	second = time.Second
	hangs  = time.Hour // the time of a write
)

// world is a full mesh on one simulated clock.
type world struct {
	looptest.Clock
	t       *testing.T
	brokers []*broker
}

func (w *world) Soon(f func()) { w.After(0, f) }
func (*world) Rand() uint64    { return 0 }

// expect runs for a time, and compares the states of all brokers.
func (w *world) expect(after time.Duration, want ...State) {
	w.t.Helper()
	w.Advance(after)
	var got []State
	for _, b := range w.brokers {
		got = append(got, b.watch.State())
	}
	if !slices.Equal(got, want) {
		w.t.Fatalf("at %v the states are %v, want %v", w.Now, got, want)
	}
}

// broker is a Host whose disk takes writeTime for each write.
type broker struct {
	world     *world
	watch     *Watch
	meter     progress.Meter
	writeTime time.Duration
	isFull    bool
	links     []*network.Channel
	changes   int
	closings  int // calls of CloseLinks
	sent      []string
}

// wire is one direction of a link.
type wire struct {
	network.Output
	from, to *broker
	back     *network.Channel
}

func (*wire) Room() bool { return true }

func (x *wire) Send(c message.Command) {
	text := c.(*message.ControlCommand).Command
	x.from.sent = append(x.from.sent, text)
	x.from.world.After(time.Millisecond, func() { x.to.watch.Receive(x.back, text) })
}

// newMesh has a broker for each value of leaveOnDiskStall.
func newMesh(t *testing.T, leaves ...bool) (*world, []*broker) {
	w := &world{t: t}
	for _, setting := range leaves {
		b := &broker{world: w, writeTime: time.Millisecond}
		b.watch = New(b, w, setting)
		b.watch.Start()
		for _, peer := range w.brokers {
			there, back := &network.Channel{}, &network.Channel{}
			there.Out = &wire{from: b, to: peer, back: back}
			back.Out = &wire{from: peer, to: b, back: there}
			b.links = append(b.links, there)
			peer.links = append(peer.links, back)
		}
		w.brokers = append(w.brokers, b)
	}
	return w, w.brokers
}

func (b *broker) Disk() progress.Health           { return b.meter.Health(b.world.Now) }
func (b *broker) TakesClients() bool              { return !b.isFull }
func (b *broker) Peers() []*network.Channel       { return b.links }
func (b *broker) OnChange(State, State, string)   { b.changes++ }
func (b *broker) CloseLinks()                     { b.closings++ }
func (b *broker) TestDisk(done func(isGood bool)) { b.write(func() { done(true) }) }

// write ends when it has taken writeTime, which may change meanwhile.
func (b *broker) write(done func()) {
	w := b.world
	began := w.Now
	work := b.meter.Begin(began, 0)
	var look func()
	look = func() {
		if w.Now-began < b.writeTime {
			w.After(10*time.Millisecond, look)
			return
		}
		b.meter.End(w.Now, work, nil)
		done()
	}
	w.After(time.Millisecond, look)
}

// work writes for as long as the broker has clients.
func (b *broker) work() {
	if b.watch.State() == Withdrawn {
		b.world.After(second, b.work)
		return
	}
	b.write(func() { b.world.After(100*time.Millisecond, b.work) })
}

func TestABrokerLeavesWhileItsDiskIsStuckAndReturnsWhenItIsSound(t *testing.T) {
	w, b := newMesh(t, true, true)
	b[0].writeTime = hangs
	b[0].work()
	w.expect(progress.DefaultLimit-time.Millisecond, Serving, Serving)
	if len(b[0].sent)+len(b[1].sent) > 0 {
		t.Errorf("brokers with sound disks have sent %q and %q", b[0].sent, b[1].sent)
	}
	w.expect(second/2, Withdrawn, Serving)
	if b[0].closings > 0 {
		t.Error("the links were closed together with the clients")
	}
	w.expect(second, Withdrawn, Serving)
	if b[0].closings == 0 {
		t.Error("the links stay open")
	}
	w.expect(time.Minute, Withdrawn, Serving)
	b[0].writeTime = 0
	w.expect(9*second, Withdrawn, Serving)
	w.expect(3*second, Serving, Serving)

	if question, answer := b[0].sent[0], b[1].sent[0]; question != "hopwire/2 disk? 5\nleaves" ||
		answer != "hopwire/2 disk 5\n" || !IsCommand(question) || !IsCommand(answer) {
		t.Errorf("the commands have changed to %q and %q", question, answer)
	}
}

func TestABrokerWithoutClientsDoesNotReturnToADiskThatStillStalls(t *testing.T) {
	w, b := newMesh(t, true, true)
	b[0].writeTime = 8 * second
	b[0].work()
	w.expect(10*time.Minute, Withdrawn, Serving)
	if b[0].changes != 1 {
		t.Errorf("the state has changed %d times", b[0].changes)
	}
}

func TestABrokerStaysUnlessAPeerDoesBetter(t *testing.T) {
	for name, c := range map[string]struct {
		peer    func(*broker)
		setting bool
		want    State
	}{
		"both are stuck":       {func(p *broker) { p.writeTime = hangs; p.work() }, true, Serving},
		"the idle peer hangs":  {func(p *broker) { p.writeTime = hangs }, true, Serving},
		"the peer needs 2.1 s": {func(p *broker) { p.writeTime = 2100e6 }, true, Serving},
		"the peer needs 1.9 s": {func(p *broker) { p.writeTime = 1900e6 }, true, Withdrawn},
		"the peer is full":     {func(p *broker) { p.isFull = true }, true, Serving},
		"the settings differ":  {func(*broker) {}, false, Serving},
		"the link is down":     {func(p *broker) { p.links[0].Closed = true }, true, Serving},
	} {
		t.Run(name, func(t *testing.T) {
			w, b := newMesh(t, true, c.setting)
			c.peer(b[1])
			b[0].writeTime = hangs
			b[0].work()
			w.expect(time.Minute, c.want, Serving)
		})
	}
}

func TestTheLastHealthyBrokerKeepsItsClients(t *testing.T) {
	w, b := newMesh(t, true, true, true)
	for i, want := range [][]State{{Withdrawn, Serving, Serving}, {Withdrawn, Withdrawn, Serving},
		{Withdrawn, Withdrawn, Serving}} {
		b[i].writeTime = hangs
		b[i].work()
		w.expect(time.Minute, want...)
	}
}

func TestAWriteThatEndsBeforeTheAnswerIsNoReasonToLeave(t *testing.T) {
	w, b := newMesh(t, true, true)
	b[1].writeTime = second / 2
	b[0].writeTime = progress.DefaultLimit + second/4
	b[0].write(func() { b[0].writeTime = 0 })
	w.Advance(time.Minute)
	if len(b[1].sent) != 1 || b[0].changes > 0 {
		t.Errorf("%d changes after the answers %q", b[0].changes, b[1].sent)
	}
}

func TestWithoutTheSettingABrokerIsShunnedOnlyWhileAPeerIsHealthy(t *testing.T) {
	w, b := newMesh(t, false, false)
	b[0].writeTime = hangs
	b[0].work()
	w.expect(time.Minute, Shunned, Serving)
	if b[0].changes != 1 {
		t.Errorf("the state has changed %d times", b[0].changes)
	}
	b[1].writeTime = hangs
	w.expect(10*second, Serving, Serving)
	b[1].writeTime = 0
	w.expect(20*second, Shunned, Serving)
	b[0].writeTime = 0
	w.expect(12*second, Serving, Serving)
	if b[0].closings > 0 {
		t.Error("the links were closed")
	}
}
