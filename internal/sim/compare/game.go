package compare

import (
	"fmt"
	"math"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"hopwire/internal/domain/policy"
	"hopwire/internal/sim/script"
	"hopwire/internal/sim/shipped"
)

const forever = time.Duration(math.MaxInt64)

// Difference is the first thing that the network did and one broker did not.
type Difference struct {
	Kind string // such as "missing in a queue"; shrinking keeps it
	Text string
}

// Outcome is the result of playing a program.
type Outcome struct {
	Difference *Difference // nil if the two agree
	// Transcript is the steps that were played, with their answers and the difference as comments.
	Transcript string
	Played     Program
	Delivered  int // messages, on the network
}

// game is one program on both sides. It holds what is the same on both while they agree.
type game struct {
	topology
	file            shipped.Settings
	rules           string // the brokers that have the virtual destinations: "all", "a" or ""
	isStrict        bool
	allowsCopies    bool // the option copies
	single, network *side

	applications []*application // those that are connected
	consumers    []*consumer    // those that are open
	sources      []*source
	temps        map[string]*temp
	messages     []*sent // by number
	connections  int     // ever made
	absent       string  // the broker that is down or the link that is cut, or ""
	loaded       string  // the link of the last step load, while its bandwidth is limited
	hadFault     bool    // of a broker or a link
	mayRepeat    bool    // a connection has been lost; see markedRepeat

	absentDisk disk          // of the broker that is down
	noticed    time.Duration // when all brokers know of the last fault
	isLinking  bool          // a broker has started, and nothing has waited for its links yet
	isPinned   bool          // the step roaming has turned the setting off
	beforeOff  int           // how many messages had been sent when it last did that
	hadRestore bool
	losses     []loss
	backups    map[string]backup // by broker

	closers     map[groupName]*sent // the last message that has closed each group
	overlapping map[groupName]bool  // it was used again before that message was delivered

	verb       string   // of the current step
	remarks    []string // about the current step, for the transcript
	difference *Difference
}

// verbs has the steps. Each reports whether it was possible.
var verbs = map[string]func(*game, step) (played bool){
	"abort":       (*game).abort,
	"add":         (*game).add,
	"backup":      (*game).backup,
	"cancel":      (*game).cancel,
	"close":       (*game).close,
	"connect":     (*game).connect,
	"consume":     (*game).consume,
	"cut":         (*game).cut,
	"delete":      (*game).delete,
	"disconnect":  (*game).disconnect,
	"drain":       (*game).drain,
	"end":         (*game).end,
	"failover":    (*game).failover,
	"handover":    (*game).handOver,
	"heal":        (*game).heal,
	"intrude":     (*game).intrude,
	"jobs":        (*game).jobs,
	"load":        (*game).load,
	"receive":     (*game).receive,
	"reset":       (*game).reset,
	"restart":     (*game).restart,
	"retire":      (*game).retire,
	"roaming":     (*game).roaming,
	"send":        (*game).send,
	"share":       (*game).share,
	"start":       (*game).start,
	"stop":        (*game).stop,
	"temporary":   (*game).temporary,
	"unsubscribe": (*game).unsubscribe,
	"wait":        (*game).wait,
}

// Play plays a program up to its first difference. The options apply to the network. A failed
// assertion in a broker counts as a difference.
func Play(p Program, o script.Options) (out Outcome) {
	g := &game{temps: map[string]*temp{}, backups: map[string]backup{},
		closers: map[groupName]*sent{}, overlapping: map[groupName]bool{}}
	var transcript strings.Builder
	for i, line := range p {
		g.remarks = nil
		if g.do(strings.Fields(line), i == 0, o) {
			out.Played = append(out.Played, line)
			transcript.WriteString(line)
			if len(g.remarks) > 0 {
				transcript.WriteString("  # " + strings.Join(slices.Compact(g.remarks), ", "))
			}
			transcript.WriteString("\n")
		}
		if g.difference != nil {
			fmt.Fprintf(&transcript, "# DIFFERS, %s: %s\n", g.difference.Kind, g.difference.Text)
			break
		}
	}
	for _, s := range g.sources {
		out.Delivered += len(s.network)
	}
	out.Difference = g.difference
	out.Transcript = transcript.String()
	return out
}

func (g *game) do(s step, isFirst bool, o script.Options) (played bool) {
	defer func() {
		if r := recover(); r != nil {
			played = true
			g.differs("panic", "%v", r)
			if o.Trace != nil {
				o.Trace(string(debug.Stack()))
			}
		}
	}()
	if o.Trace != nil {
		o.Trace("=== " + strings.Join(s, " "))
	}
	g.verb = s.word(0)
	verb := verbs[g.verb]
	switch {
	case isFirst && g.verb == "network":
		g.begin(s, o)
		return true
	case isFirst || verb == nil:
		g.differs("mistake", "%q is not possible here", g.verb)
		return true
	}
	if g.isPinned && !g.worksWithoutRoaming(s) {
		return false
	}
	if !g.worksWhileLinking(s) {
		g.finishLinking()
	}
	played = verb(g, s)
	for _, note := range g.network.w.Notes() {
		g.differs("incident", "%s", note)
	}
	return played
}

func (g *game) begin(s step, o script.Options) {
	g.topology = topologyOf(s)
	g.rules = s.option("rules")
	g.isStrict = s.has("strict")
	g.allowsCopies = s.has("copies")
	var err error
	if g.file, err = g.readFile(); err != nil {
		g.differs("mistake", "%v", err)
		return
	}
	single, network := g.scripts(g.file)
	if g.single, err = newSide(single, script.Options{}); err == nil {
		g.network, err = newSide(network, o)
	}
	if err != nil {
		g.differs("mistake", "%v", err)
		return
	}
	g.single.isSingle = true
	g.network.delay = longDelay(s)
	g.network.w.Ledger().OnForward(g.onForward)
	g.awaitLinks()
}

// differs records a difference, unless there is one already.
func (g *game) differs(kind, format string, args ...any) {
	if g.difference == nil {
		g.difference = &Difference{kind, fmt.Sprintf(format, args...)}
	}
}

func (g *game) sides() [2]*side { return [2]*side{g.single, g.network} }

// both does something on each side, and compares the answers. It reports whether both have
// confirmed it.
func (g *game) both(do func(*side) (answer string)) bool {
	want := do(g.single)
	got := do(g.network)
	if got != want {
		g.differs("answer to "+g.verb, "one broker: %s; the network: %s", want, got)
	} else if got != confirmed {
		g.remarks = append(g.remarks, got)
	}
	return got == confirmed && want == confirmed
}

func (g *game) pause(d time.Duration) {
	for _, s := range g.sides() {
		s.w.Run(d)
	}
}

func (g *game) wait(s step) (played bool) {
	g.pause(duration(s.word(1)))
	return true
}

// end collects every message that is left, and compares all that has been delivered.
func (g *game) end(s step) (played bool) {
	g.start(step{"start", g.absent})
	g.heal(step{"heal", g.absent})
	g.finishLoad()
	g.awaitJobs()
	for _, c := range g.consumers {
		g.catchUp(c)
	}
	g.disconnectAll()
	for _, from := range g.sources {
		if !from.isFleeting && !from.hasEnded {
			g.empty(from, s.option("on"))
		}
	}
	for _, b := range slices.Concat(g.backlogs(g.single), g.backlogs(g.network)) {
		isRead := slices.ContainsFunc(g.sources, func(from *source) bool {
			return policy.Matches(from.destination, b.Destination)
		})
		if b.Subscription == nil && b.Destination != deadLetterQueue && !isRead {
			g.empty(&source{name: b.Destination.String(), destination: b.Destination}, s.option("on"))
		}
	}
	for _, c := range g.consumers {
		g.catchUp(c)
	}
	g.pause(3 * g.newsTime()) // for messages that one broker does not have
	if slices.ContainsFunc(g.messages, func(m *sent) bool { return m.expires > 0 }) {
		g.pause(expiryTime)
	}
	for _, from := range g.sources {
		g.compareAll(from)
	}
	g.checkDeadLetters()
	if g.isStrict && g.difference == nil {
		g.checkLeftovers()
	}
	return true
}

func (g *game) disconnectAll() {
	for len(g.applications) > 0 {
		g.disconnect(step{"disconnect", g.applications[0].name})
	}
}

// empty opens the last consumer of a source.
func (g *game) empty(from *source, broker string) {
	if g.difference != nil {
		return
	}
	if g.isPinned && from.durable != "" {
		broker = from.home
	}
	name := "end-" + from.clientID
	if a := g.application(name); a != nil && from.durable != "" && a.broker != g.place(broker) {
		// One client id has subscriptions on two brokers.
		for _, c := range g.consumers {
			g.catchUp(c)
		}
		g.pause(g.newsTime())
		g.disconnect(step{"disconnect", name})
	}
	g.connect(step{"connect", name, "on=" + broker, "id=" + from.clientID})
	last := step{"consume", name, from.destination.String(), "as=last " + from.name, "listen",
		"durable=" + from.durable, "color=" + from.color}
	if from.isExclusive {
		last = append(last, "exclusive")
	}
	g.consume(last)
}
