// Package diskwatch decides whether a broker of a mesh leaves its clients to the other brokers,
// because its disk has stalled. Such a broker still answers keep-alives, so its clients would
// otherwise wait for as long as the fault lasts.
//
//	               +--> Shunned --the disk is sound, or no peer answers--+
//	Serving -------+                                                     +--> Serving
//	  the disk is  +--> Withdrawn --the disk is sound--------------------+
//	  stuck, and a
//	  peer answers
//
// Leaving helps only if the clients have somewhere to go. The broker therefore asks its peers, and
// a peer answers only after a quick test write to its own sound disk. Brokers that share one slow
// storage system get no answers, and all stay. The last healthy broker stays for the same reason.
//
// A broker without clients does no work, so its disk would look sound. It repeats a test of the
// disk instead, and returns when package progress has seen no fault for long enough.
//
// # Protocol
//
// The commands have the form of those of package survey, and a broker that does not know them
// ignores them. MODE is "leaves" if the asker has leaveOnDiskStall, and otherwise "stays". Only
// peers with the same mode answer, so that a mesh and its spokes do not count on each other.
//
//	hopwire/2 disk? ID\nMODE
//	hopwire/2 disk ID\n
//
// A [Watch] belongs to the broker's loop.
package diskwatch

import (
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/base/progress"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

const (
	// interval is the time between two looks at the disk, and between two questions to the peers.
	interval = time.Second
	// An answer counts if it comes before the second question after its own. A peer that needs longer
	// for a write would serve the clients hardly better.
	openQuestions = 2
	// shunTime is how long an answer keeps the broker shunned.
	shunTime = 5 * time.Second

	questionPrefix = network.SurveyPrefix + "disk? "
	answerPrefix   = network.SurveyPrefix + "disk "
)

// Host is the broker that a Watch works for. Its methods are called on the loop.
type Host interface {
	// Disk returns the health of the disk's work that fares worst.
	Disk() progress.Health
	// TestDisk makes a small write, and repeats the last read if that has failed. It calls done in a
	// later event, and says whether the write has succeeded.
	TestDisk(done func(ok bool))
	// TakesClients reports whether the broker is ready, and has space for persistent messages.
	TakesClients() bool
	// Peers returns the links to the Hopwire peers that are trusted as brokers.
	Peers() []*network.Channel

	// OnChange is called after the state has changed. peer names the peer whose answer caused that.
	OnChange(from, to State, peer string)
	// CloseLinks is called at each interval in the state Withdrawn. The first call comes up to an
	// interval after the change, so that the peers hear that the consumers have left.
	CloseLinks()
}

// State says whether a broker serves its clients.
type State int32

// The states.
const (
	Serving   State = iota
	Shunned         // it fails its probes, but keeps its clients and its links
	Withdrawn       // it also closes its clients and its links, and accepts no connection
)

// Watch is the state machine of one broker.
type Watch struct {
	host   Host
	env    loop.Env
	leaves bool // the broker has leaveOnDiskStall
	state  atomic.Int32

	ticks      uint64        // also the id of the latest question
	answeredAt time.Duration // when a peer last answered in time
	isTesting  bool
	askers     []asker // those that wait for the end of the test
}

type asker struct {
	link *network.Channel
	id   string
}

// New returns a Watch that answers peers. With leaves, the broker is withdrawn instead of shunned.
func New(host Host, env loop.Env, leaves bool) *Watch {
	return &Watch{host: host, env: env, leaves: leaves}
}

// Start begins to look at the disk, for as long as the loop runs.
func (w *Watch) Start() { w.env.After(interval, w.onTick) }

// State may be called from any goroutine, and for a nil Watch.
func (w *Watch) State() State {
	if w == nil {
		return Serving
	}
	return State(w.state.Load())
}

func (w *Watch) enter(to State, peer string) {
	if from := State(w.state.Swap(int32(to))); from != to {
		w.host.OnChange(from, to, peer)
	}
}

func (w *Watch) onTick() {
	w.env.After(interval, w.onTick)
	w.ticks++
	disk := w.host.Disk()
	hasLostPeers := w.State() == Shunned && w.env.Mono()-w.answeredAt >= shunTime
	if disk.IsSound() || hasLostPeers {
		w.enter(Serving, "")
	}
	state := w.State()
	if state != Serving {
		w.testDisk()
	}
	switch {
	case state == Withdrawn:
		w.host.CloseLinks()
	case state == Shunned, disk.IsStuck():
		for _, link := range w.host.Peers() {
			send(link, questionPrefix+strconv.FormatUint(w.ticks, 10)+"\n"+w.mode())
		}
	}
}

func (w *Watch) mode() string {
	if w.leaves {
		return "leaves"
	}
	return "stays"
}

func send(link *network.Channel, text string) {
	if !link.Closed && link.Out.Room() {
		link.Out.Send(&message.ControlCommand{Command: text, Optional: true})
	}
}

// IsCommand reports whether the text of a survey command is for Receive.
func IsCommand(text string) bool {
	return strings.HasPrefix(text, questionPrefix) || strings.HasPrefix(text, answerPrefix)
}

// Receive handles a command from a peer that is trusted as a broker.
func (w *Watch) Receive(from *network.Channel, text string) {
	head, mode, _ := strings.Cut(text, "\n")
	if id, isQuestion := strings.CutPrefix(head, questionPrefix); isQuestion {
		w.onQuestion(from, id, mode)
		return
	}
	id, err := strconv.ParseUint(strings.TrimPrefix(head, answerPrefix), 10, 64)
	if err == nil && id <= w.ticks && w.ticks-id < openQuestions {
		w.onAnswer(from)
	}
}

func (w *Watch) onAnswer(from *network.Channel) {
	w.answeredAt = w.env.Mono()
	// The write may have ended meanwhile. That is usual after the whole process has been frozen.
	if w.State() != Serving || !w.host.Disk().IsStuck() {
		return
	}
	if w.leaves {
		w.enter(Withdrawn, from.PeerName)
	} else {
		w.enter(Shunned, from.PeerName)
	}
}

// onQuestion begins a test write, because an idle disk looks sound even if it hangs.
func (w *Watch) onQuestion(from *network.Channel, id, mode string) {
	if mode != w.mode() || !w.isHealthy() {
		return
	}
	for i := range w.askers {
		if w.askers[i].link == from {
			return // The test takes long. Its answer is for the first question, and will come too late.
		}
	}
	w.askers = append(w.askers, asker{from, id})
	w.testDisk()
}

func (w *Watch) isHealthy() bool {
	return w.State() == Serving && w.host.Disk().IsSound() && w.host.TakesClients()
}

// testDisk starts a test, unless one is running.
func (w *Watch) testDisk() {
	if w.isTesting {
		return
	}
	w.isTesting = true
	w.host.TestDisk(func(ok bool) {
		w.isTesting = false
		askers := w.askers
		w.askers = nil
		if !ok || !w.isHealthy() {
			return
		}
		for _, a := range askers {
			send(a.link, answerPrefix+a.id+"\n")
		}
	})
}
