package sim_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"hopwire/internal/domain/message"
	"hopwire/internal/sim/script"
	"hopwire/test/kit/must"
)

// meshWithATTL returns the script of five brokers with random links, which include a ring.
func meshWithATTL(seed uint64) string {
	const names = "abcde"
	rnd := rand.New(rand.NewPCG(seed, 0))
	lines := []string{fmt.Sprintf("world seed=%d jitter=1ms", seed)}
	for i, x := range names {
		lines = append(lines, fmt.Sprintf("broker %c", x))
		for j, y := range names[:i] {
			if i-j == 1 || i-j == len(names)-1 || rnd.IntN(2) == 0 {
				lines = append(lines, fmt.Sprintf("link %c=%c name=%[1]c%c ttl=%d", x, y, 3+seed%3))
			}
		}
	}
	return strings.Join(append(lines, "run 1s"), "\n")
}

func TestTheAdvisoriesOfATemporaryQueueEndInALoopWithATTL(t *testing.T) {
	const maxAdvisories = 200 // for one step: ten for each direction of each possible link
	for seed := range uint64(60) {
		s, advisories := script.New(script.Options{}), 0
		_, err := s.Play(meshWithATTL(seed))
		must.OK(t, err)
		s.World().Tap(func(_, _ string, cmd any) {
			d, ok := cmd.(*message.MessageDispatch)
			if !ok || d.Message == nil || d.Message.Destination.Name != "ActiveMQ.Advisory.TempQueue" {
				return
			}
			advisories++
			if advisories > maxAdvisories {
				t.Fatalf("seed %d: more than %d advisories", seed, maxAdvisories)
			}
		})
		for _, step := range []struct{ command, want string }{
			{"request a,c,d ASK as M", "a=1 b=1 c=1 d=1 e=1"},
			{"move M", "a=1 b=1 c=1 d=1 e=1"},
			{"move M noticed=3s", "a=1 b=1 c=1 d=1 e=1"},
			{"close M", "a=0 b=0 c=0 d=0 e=0"},
		} {
			advisories = 0
			got, err := s.Play(step.command + "\nrun 3m\ntemps")
			must.OK(t, err)
			if advisories == 0 || !strings.Contains(got, step.want) {
				t.Errorf("seed %d, after %q and %d advisories: %s", seed, step.command, advisories, got)
			}
		}
	}
}
