package routing

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/sim/script"
)

const prefersLocal = "roamingClients=true policy.preferLocalConsumers=true"

// fullMesh returns the links between the first n brokers.
func fullMesh(n int) (links string) {
	for i := range n {
		for j := i + 1; j < n; j++ {
			links += fmt.Sprintf(" %c=%c", 'a'+i, 'a'+j)
		}
	}
	return links
}

// placed returns a consumer with the default prefetch for each letter of brokers.
func placed(brokers, options string) (out []string) {
	for _, b := range brokers {
		out = append(out, fmt.Sprintf("%c %s", b, options))
	}
	return out
}

func TestWithLocalConsumersFirstABatchTakesAtMostAFifthLongerThanOnOneBroker(t *testing.T) {
	const slow, far = "work=100ms", 50 * time.Millisecond
	even, uneven := placed("abc", slow), placed("abbbbc", slow)
	for _, b := range []backlog{
		{name: "one producer", consumers: even, messages: 90},
		{name: "two producers", consumers: even, senders: "ab", messages: 90},
		{name: "uneven producers", consumers: even, senders: "aaaabbc", messages: 30},
		{name: "uneven workers", consumers: uneven, senders: "abc", messages: 120},
		{name: "both uneven", consumers: uneven, senders: "aac", messages: 120},
		{name: "no local worker", consumers: placed("bbbbc", slow), messages: 200},
		{name: "a job for each", consumers: placed("abbbbc", "work=5s"), messages: 12},
		{name: "long jobs", consumers: placed("abbbbc", "work=10s"), senders: "ac", messages: 30},
		{name: "short jobs", consumers: placed("abbbbc", "work=10ms"), messages: 600},
		{name: "unequal workers", consumers: workers(1000, "a200 b10 c40"), messages: 600},
		{name: "steady overload", consumers: uneven, senders: "ac", messages: 180, send: "every=20ms"},
		{name: "steady load", consumers: uneven, messages: 200, send: "every=20ms"},
		{name: "beyond the prefetches", consumers: even, messages: 4000},
		{name: "one commit", consumers: uneven, messages: 360, send: "commit"},
		{name: "not persistent", consumers: uneven, messages: 360, send: "volatile"},
		{name: "large", consumers: uneven, messages: 180, send: "body=100000"},
		{name: "paged out", consumers: uneven, messages: 600, policy: "policy.memoryLimit=100000"},
		{name: "transacted", consumers: placed("abbbbc", slow+" ack=transacted batch=10"), messages: 360},
		{name: "batches", consumers: placed("abbbbc", slow+" ack=client batch=10"), messages: 360},
		{name: "large batches", consumers: placed("abc", "work=10ms ack=client batch=500"),
			messages: 3000},
		{name: "quick batches", consumers: placed("abbbbc", "work=10ms ack=client batch=20"),
			messages: 3000},
		{name: "batches on one broker", messages: 360,
			consumers: append(placed("bc", slow), "a ack=client batch=50 "+slow)},
		{name: "selectors", messages: 180, send: "color=red", unselected: 100,
			consumers: append(placed("abb", slow+" selector=(color='red')"),
				placed("abbc", slow+" selector=(color='blue')")...)},
		{name: "prefetch 1", consumers: workers(1, "a40 b10 c200"), messages: 600},
		{name: "pulling", consumers: workers(-1, "a20 b50 c10"), messages: 600},
		{name: "distant", delay: far, consumers: uneven, senders: "ac", messages: 180},
		{name: "line", links: "a=b b=c", delay: far, consumers: uneven, messages: 360},
		{name: "one-way links", oneWay: true, consumers: uneven, messages: 360},
		{name: "lower priority", options: "decrease=true", consumers: uneven, messages: 360},
		// A summary route counts spokes and not workers, so each spoke has one.
		{name: "hub", links: "a=b b=c b=d", policy: "hubLinks=1", consumers: placed("acd", slow),
			messages: 200},
		{name: "five producers of six", links: fullMesh(6), consumers: placed("abcdef", slow),
			senders: "abcde", messages: 36},
		{name: "twelve brokers", links: fullMesh(12), consumers: placed("abcdefghijkllll", slow),
			senders: "aaabcd", messages: 75},
	} {
		t.Run(b.name, func(t *testing.T) {
			t.Parallel()
			b.links = cmp.Or(b.links, fullMesh(3))
			b.policy += " " + prefersLocal
			one, network := b.finish(t, false, 0), b.finish(t, true, 0)
			t.Logf("%s: one broker %v, network %v", b.name, one, network)
			if network > one*6/5 {
				t.Error("the network is more than a fifth slower")
			}
		})
	}
}

// Each broker has a worker and a producer.
func TestWithLocalConsumersFirstEquallyBusyBrokersExchangeLittle(t *testing.T) {
	const each = 100
	for _, c := range []struct {
		name, worker, send string
		queries            float64 // at most, for each message and peer
		forwards           float64 // at most, for each message
	}{
		{"keeping up", "work=5ms", "every=10ms", 0, 0},
		{"quick burst", "work=100us", "", 0, 0},
		{"slow burst", "work=100ms", "", 0.5, 0.2},
		{"overload", "work=100ms", "every=50ms", 1, 0.2},
		// The first credit of eleven bridges alone is 22 messages.
		{"overload with prefetch 1", "work=100ms prefetch=1", "every=50ms", 1, 0.3},
	} {
		for _, n := range []int{3, 12} {
			t.Run(fmt.Sprint(c.name, "/", n), func(t *testing.T) {
				t.Parallel()
				s := script.New(script.Options{})
				play := func(format string, args ...any) {
					if _, err := s.Play(fmt.Sprintf(format, args...)); err != nil {
						t.Fatal(err)
					}
				}
				for i := range n {
					play("broker %c %s\nsub %[1]c Q as W%[1]c %[3]s", 'a'+i, prefersLocal, c.worker)
				}
				for link := range strings.FieldsSeq(fullMesh(n)) {
					play("link %s name=%s", link, link[2:])
				}
				play("run 10s")
				var queries, forwards float64
				s.World().Tap(func(from, _ string, sent any) {
					switch x := sent.(type) {
					case *message.ControlCommand:
						if strings.Contains(x.Command, "capacity?") {
							queries += 1 / float64(each*n*(n-1))
						}
					case *message.Message:
						if len(from) == 1 { // a broker
							forwards += 1 / float64(each*n)
						}
					}
				})
				for i := range n {
					play("send %c Q as P%[1]c n=%d %s", 'a'+i, each, c.send)
				}
				play("run 20s")
				for _, w := range s.World().Consumers() {
					if w.Got < each*4/5 {
						t.Errorf("a worker got only %d messages", w.Got)
					}
				}
				t.Logf("%s: %.2f queries, %.2f forwards", t.Name(), queries, forwards)
				if queries > c.queries || forwards > c.forwards {
					t.Errorf("want at most %v and %v", c.queries, c.forwards)
				}
			})
		}
	}
}
