package sim_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/sim/script"
	"hopwire/test/kit/must"
)

// meshMode is a way to link a full mesh from files that hopwire init has not written.
type meshMode struct {
	name   string
	broker string // the options of each broker
	link   string // the commands that link the brokers X and Y

	framesOfRequest int      // for each other broker, if the request stays on its own broker
	repeated        []string // the steps whose news each broker still repeats to all the others
}

// Without roamingClients, each broker needs a detour for these subscriptions before a link fails.
// The steps come once in a subscriber's life, and not with each call.
var repeatedOnRoutes = []string{"shared subscription", "MQTT session", "durable subscription",
	"new queue of a virtual topic"}

var meshModes = []meshMode{
	{name: "one hop, duplex", link: "link X=Y name=toY ttl=1",
		framesOfRequest: 4},
	{name: "one hop, one way", link: "link X->Y name=toY ttl=1\nlink Y->X name=toX ttl=1",
		framesOfRequest: 4},
	{name: "one hop, with a list", link: "link X=Y name=toY ttl=1 excluded=(LOCAL.>)",
		framesOfRequest: 4},
	{name: "routed, duplex", link: "link X=Y name=toY",
		framesOfRequest: 4, repeated: repeatedOnRoutes},
	{name: "routed, one way", link: "link X->Y name=toY\nlink Y->X name=toX",
		framesOfRequest: 4, repeated: repeatedOnRoutes},
	{name: "roaming", broker: "roamingClients=true", link: "link X=Y name=toY", framesOfRequest: 6},
}

// start starts the brokers b0, b1 and so on.
func (m meshMode) start(t *testing.T, size int) *script.Script {
	s := script.New(script.Options{})
	for i := range size {
		must.Get(s.Play(fmt.Sprintf("broker b%d %s", i, m.broker)))(t)
		for j := range i {
			names := strings.NewReplacer("X", fmt.Sprint("b", i), "Y", fmt.Sprint("b", j))
			must.Get(s.Play(names.Replace(m.link)))(t)
		}
	}
	must.Get(s.Play("run 1m"))(t)
	return s
}

var localRequest = everydayStep{name: "request on one broker",
	once: "sub b0 NEAR as NEAR reply", step: "converse b0 NEAR anonymous as N$ confirmed"}

// A step whose frames grew with the square of the brokers would cost each other broker at least
// five frames more in the last mesh than in the first. With -v, the test prints the frames by kind.
func TestFramesForEachBrokerDoNotGrowWithTheMesh(t *testing.T) {
	sizes := []int{3, 5, 8}
	for _, mode := range meshModes {
		t.Run(mode.name, func(t *testing.T) {
			inSmallest := map[string]float64{}
			for _, size := range sizes {
				s := mode.start(t, size)
				for _, step := range append(slices.Clone(everydaySteps), localRequest) {
					if slices.Contains(mode.repeated, step.name) {
						continue
					}
					t.Run(fmt.Sprint(size, " brokers, ", step.name), func(t *testing.T) {
						each := step.countFrames(t, s) / float64(size-1)
						if size == sizes[0] {
							inSmallest[step.name] = each
						}
						most := inSmallest[step.name] + 2
						if step.name == localRequest.name {
							most = float64(mode.framesOfRequest)
						}
						if each > most {
							t.Errorf("%.1f frames for each other broker, want at most %.1f", each, most)
						}
					})
				}
			}
		})
	}
}

// The frames that leave in one iteration of the loop share a write. The removal of a request's
// temporary queue goes with the next request.
func TestEndOfARequestSharesTheNextWrite(t *testing.T) {
	const requests = 50
	for _, mode := range meshModes {
		t.Run(mode.name, func(t *testing.T) {
			s := mode.start(t, 3)
			must.Get(s.Play("sub b0 NEAR as R reply\nrun 1s"))(t)
			w := s.World()
			var ends, endsAlone int
			var lastEnd time.Duration
			w.Tap(func(from, to string, cmd any) {
				m := advisoryOf(cmd)
				if from != "b0" || to != "b1" || m == nil {
					return
				}
				info, isTemp := m.Data.(*message.DestinationInfo)
				switch {
				case !isTemp:
				case info.Op == message.RemoveDestination:
					ends++
					lastEnd = w.Now()
				case ends > 0 && w.Now() != lastEnd:
					endsAlone++
				}
			})
			for i := range requests {
				must.Get(s.Play(fmt.Sprintf(
					"converse b0 NEAR anonymous as A%d wait=%v\nrun %v", i, requestTime, 2*requestTime)))(t)
			}
			must.Get(s.Play("run 100ms"))(t)
			if ends != requests || endsAlone > 0 {
				t.Errorf("%d removals, %d with a write of their own; want %d and 0", ends, endsAlone,
					requests)
			}
		})
	}
}

// requestTime is less than the time for which the end of a request may wait.
const requestTime = 2 * time.Millisecond

// advisoryOf returns the advisory in a frame, or nil.
func advisoryOf(cmd any) *message.Message {
	m, _ := cmd.(*message.Message)
	if dispatch, ok := cmd.(*message.MessageDispatch); ok {
		m = dispatch.Message
	}
	if m == nil || !m.Destination.IsAdvisory() {
		return nil
	}
	return m
}
