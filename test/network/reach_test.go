package network

import (
	"fmt"
	"strings"
	"testing"

	"hopwire/internal/domain/message"
	"hopwire/internal/sim/script"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
)

// Each message has used its one hop to reach b, and then follows its consumer to c. That takes a
// query from b to c for each queue, and another from c to a.
func TestQueriesAboutReachEndWithTheirNeed(t *testing.T) {
	for _, c := range []struct {
		name            string
		queues, padding int
	}{
		{"long names", 1500, 3500},
		{"100,000 queues", 100_000, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			if c.queues > 10_000 {
				need.Soak(t)
			}
			s := script.New(script.Options{})
			play := func(text string) string { return must.Get(s.Play(text))(t) }
			commands := map[string]int{}
			s.World().Tap(func(_, _ string, cmd any) {
				if x, ok := cmd.(*message.ControlCommand); ok {
					commands[strings.Fields(x.Command)[1]]++
				}
			})
			play(`broker a replay
				broker b replay
				broker c replay
				link a=b name=ab ttl=1
				link a=c name=ac ttl=1
				link b=c name=bc ttl=1
				run 10s`)
			// Each consumer has 1,000 queues at most, or their number would dominate the time.
			forEachConsumer := func(format string) {
				for i := 0; i < c.queues; i += 1000 {
					play(fmt.Sprintf(format, i/1000))
				}
			}
			forEachConsumer("sub b one.%d.> as B%[1]d ack=manual prefetch=2000\nrun 1s")
			for i := range c.queues {
				play(fmt.Sprintf("send a one.%d.%d%s as P", i/1000, i, strings.Repeat("x", c.padding)))
				if i%1000 == 999 {
					play("run 5s") // the simulated store reads the records of one new queue at a time
				}
			}
			play("run 5s")
			forEachConsumer("close B%d")
			play("run 1s")
			forEachConsumer("sub c one.%d.> as C%[1]d\nrun 5s")
			play("run 1m")
			for i := 0; i < c.queues; i += 1000 {
				want := fmt.Sprintf("C%d got %d, %[2]d different\n", i/1000, min(1000, c.queues-i))
				if got := play(fmt.Sprint("count C", i/1000)); got != want {
					t.Errorf("%q, want %q", got, want)
				}
			}
			asked := commands["reach?"]
			if asked < c.queues || asked > 6*c.queues {
				t.Errorf("%d queries for %d queues", asked, c.queues)
			}
			if ended := commands["reach-end"]; ended != asked {
				t.Errorf("%d of %d queries have ended", ended, asked)
			}
			clear(commands)
			play("run 1m")
			delete(commands, "time")
			if len(commands) > 0 {
				t.Errorf("the idle brokers exchange %v", commands)
			}
		})
	}
}
