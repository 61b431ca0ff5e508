package sim_test

import (
	"flag"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/sim/script"
	"hopwire/internal/sim/shipped"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
)

var printFrames = flag.Bool("frames", false, "print each frame that a budget counts")

// meshSizes are the numbers of brokers for which the steps have budgets.
var meshSizes = [...]int{3, 12, 24}

// budget has a number for each of the meshSizes.
type budget [len(meshSizes)]int

// everydayStep is something that applications do all day. Its commands are separated by ";", and
// "$" stands for the number of the repetition.
type everydayStep struct {
	name      string
	onEach    string // prepares each broker, whose name replaces "@"
	once      string // prepares the mesh
	step      string
	maxFrames budget
}

var everydaySteps = []everydayStep{
	{name: "queue send", maxFrames: budget{2, 2, 2},
		onEach: "sub @ Q as Q@", step: "send b0 Q"},
	{name: "virtual topic send", maxFrames: budget{2, 2, 2},
		onEach: "sub @ Consumer.A.VirtualTopic.V as V@",
		step:   "send b0 topic://VirtualTopic.V"},
	{name: "publication", maxFrames: budget{4, 22, 46},
		onEach: "sub @ topic://T as T@", step: "send b0 topic://T"},
	{name: "grouped send", maxFrames: budget{0, 2, 4},
		onEach: "sub @ G as G@", step: "send b0 G group=g"},
	{name: "send to a new group", maxFrames: budget{14, 80, 174},
		onEach: "sub @ N as N@", step: "send b0 N group=g$"},
	{name: "grouped sends on two brokers", maxFrames: budget{15, 70, 144},
		onEach: "sub @ H as H@",
		step:   "send b0 H group=g; send b1 H group=g as P1"},
	{name: "send with an id", maxFrames: budget{6, 24, 2},
		onEach: "sub @ IDS as I@", step: "send b0 IDS _AMQ_DUPL_ID=id$"},
	{name: "login with a client id", maxFrames: budget{4, 22, 46},
		step: "send b0 Q n=0 as L$; lose L$"},
	{name: "consumer", maxFrames: budget{4, 22, 46},
		step: "sub b0 C anonymous as C; close C"},
	{name: "polls of an empty queue", maxFrames: budget{0, 0, 0},
		once: "sub b0 EMPTY anonymous as Y poll=10ms", step: "run 1s"},
	{name: "consumer that polls once", maxFrames: budget{8, 44, 92},
		step: "sub b0 O anonymous as O poll=1h; close O"},
	{name: "send to a consumer that polls", maxFrames: budget{4, 4, 4},
		once: "sub b0 POLLED anonymous as Z poll=50ms", step: "send b1 POLLED as P1"},
	// With more than 16 peers, the consumer needs a broadcast of its own after that of its queue.
	{name: "request", maxFrames: budget{16, 70, 188},
		once: "sub b1 ASK as R reply", step: "converse b0 ASK anonymous as A$ confirmed"},
	{name: "MQTT visit", maxFrames: budget{12, 66, 138},
		step: "connect b0 as D$ clean; filter D$ d/$; disconnect D$"},
	{name: "MQTT session", maxFrames: budget{16, 88, 184},
		step: "connect b0 as E$; filter E$ e/$ qos=1; disconnect E$"},
	{name: "retained publication", maxFrames: budget{4, 21, 43},
		once: "connect b0 as K", step: "publish K k/$ retain"},
	{name: "shared subscription", maxFrames: budget{24, 132, 276},
		step: "connect b0 as F$ clean; filter F$ $share/g/f/$ qos=1; disconnect F$"},
	{name: "durable subscription", maxFrames: budget{30, 165, 345},
		step: "sub b0 topic://S as S$ durable=s tries; close S$; unsubscribe b0 as S$ durable=s"},
	{name: "new queue of a virtual topic", maxFrames: budget{16, 88, 220},
		step: "sub b0 Consumer.$.VirtualTopic.W anonymous as W tries; close W"},
}

// With -v, the test prints the frames of each step by kind.
func TestEverydayStepsKeepTheirBudgetsOfFrames(t *testing.T) {
	for i, size := range meshSizes {
		t.Run(fmt.Sprint(size, " brokers"), func(t *testing.T) {
			if size > 12 {
				need.Slow(t)
			}
			s := fullMesh(t, size)
			for _, step := range everydaySteps {
				t.Run(step.name, func(t *testing.T) {
					frames := step.countFrames(t, s)
					if frames > float64(step.maxFrames[i]) {
						t.Errorf("%.1f frames, want at most %d", frames, step.maxFrames[i])
					}
				})
			}
		})
	}
}

// fullMesh starts the brokers b0, b1 and so on, as hopwire init --mesh configures them.
func fullMesh(t *testing.T, size int) *script.Script {
	file := must.Get(shipped.Read("mesh"))(t)
	policy := strings.Replace(file.Policy, "</policyEntries>",
		`<policyEntry queue="IDS" duplicateWindow="600000"/></policyEntries>`, 1)
	s := script.New(script.Options{})
	for i := range size {
		must.Get(s.Play(fmt.Sprintf("broker b%d roamingClients=true\n  %s", i, policy)))(t)
		for j := range i {
			must.Get(s.Play(fmt.Sprintf("link b%d=b%d name=to%[2]d%s", i, j, file.Link)))(t)
		}
	}
	must.Get(s.Play("run 1m"))(t)
	return s
}

// countFrames returns the average number of frames between brokers for one step.
func (e everydayStep) countFrames(t *testing.T, s *script.Script) (frames float64) {
	const warmUps, repetitions = 2, 6
	play := func(commands string, repetition int) {
		commands = strings.NewReplacer("$share", "$share", "$", strconv.Itoa(repetition)).
			Replace(commands)
		for command := range strings.SplitSeq(commands, "; ") {
			if printed := must.Get(s.Play(command + "\nrun 100ms"))(t); printed != "" {
				t.Fatalf("%s: %s", command, printed)
			}
		}
	}
	w := s.World()
	for _, n := range w.Nodes() {
		play(strings.ReplaceAll(e.onEach, "@", n.Name()), 0)
	}
	play(e.once+"; run 1m", 0)
	for i := range warmUps {
		play(e.step, i)
	}
	play("run 500ms", 0)

	byKind := map[string]int{}
	w.Tap(func(from, to string, cmd any) {
		if isPeriodic(cmd) || w.Node(from) == nil || w.Node(to) == nil {
			return
		}
		frames++
		byKind[kindOf(cmd)]++
		if *printFrames {
			t.Logf("%v %s->%s %s: %+v", w.Now(), from, to, kindOf(cmd), cmd)
		}
	})
	defer w.Tap(nil)
	for i := range repetitions {
		play(e.step, warmUps+i)
	}
	play("run 500ms", 0)

	report := fmt.Sprintf("%.1f frames", frames/repetitions)
	for _, kind := range slices.Sorted(maps.Keys(byKind)) {
		report += fmt.Sprintf("\n%8.1f %s", float64(byKind[kind])/repetitions, kind)
	}
	t.Log(report)
	return frames / repetitions
}

// isPeriodic reports whether idle brokers send a frame too: a keep-alive, or the network's time.
func isPeriodic(cmd any) bool {
	switch c := cmd.(type) {
	case *message.KeepAliveInfo:
		return true
	case *message.ControlCommand:
		kind, body, _ := network.ParseLevel4(c.Command)
		isEmptyChunk := kind == "retained" && strings.HasSuffix(body, " 0 ")
		return isEmptyChunk || strings.HasPrefix(c.Command, strings.TrimSuffix(network.TimeRequest, "?"))
	}
	return false
}

var (
	// firstJSONKey skips the keys that all commands of package groups have.
	firstJSONKey  = regexp.MustCompile(`^.?\{(?:"(?:clock|id|queue)":[^,]*,)*"(\w+)"`)
	advisoryTopic = regexp.MustCompile(`Advisory\.\w+`)
)

// kindOf describes a frame without its ids and names.
func kindOf(cmd any) string {
	switch c := cmd.(type) {
	case *message.ControlCommand:
		kind, body, ok := network.ParseLevel4(c.Command)
		if !ok {
			word, _, _ := strings.Cut(body, " ")
			return kind + " " + word
		}
		if key := firstJSONKey.FindStringSubmatch(body); key != nil {
			kind += " " + key[1]
		}
		return "channel " + kind
	case *message.MessageDispatch:
		if c.Message != nil {
			return kindOf(c.Message)
		}
	case *message.Message:
		if c.Destination.IsAdvisory() {
			return advisoryTopic.FindString(c.Destination.Name)
		}
	}
	return strings.TrimPrefix(fmt.Sprintf("%T", cmd), "*message.")
}
