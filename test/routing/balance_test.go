package routing

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"time"

	"hopwire/internal/sim/script"
)

// backlog is a burst of messages to broker a, and the consumers that work it off.
type backlog struct {
	name      string
	links     string // duplex, as in "a=b b=c"
	options   string // of every link
	delay     time.Duration
	consumers []string // the broker, then the options of sub
	late      []string // the same; they join after a quarter of the ideal time
	messages  int
	send      string // options of send
	senders   string // the brokers that each get that many messages, as in "aab"; default "a"

	oneWay     bool   // each link is a pair of one-way connectors
	policy     string // options of every broker
	unselected int    // earlier messages that no consumer selects
}

// finish returns how long the consumers take, in the network or on one broker.
func (b backlog) finish(t *testing.T, network bool, lateAfter time.Duration) time.Duration {
	t.Helper()
	var text strings.Builder
	add := func(format string, args ...any) { fmt.Fprintf(&text, format+"\n", args...) }
	add("broker a %s", b.policy)
	known := "a"
	for link := range strings.FieldsSeq(b.links) {
		if from, to, _ := strings.Cut(link, "="); network {
			if !strings.Contains(known, to) {
				known += to
				add("broker %s %s", to, b.policy)
			}
			add("delay %s-%s by=%v", from, to, b.delay)
			if b.oneWay {
				add("link %s->%s name=%[1]s%[2]s %s", to, from, b.options)
				link = from + "->" + to
			}
			add("link %s name=%s%s %s", link, from, to, b.options)
		}
	}
	subscribe := func(prefix string, consumers []string) {
		for i, c := range consumers {
			broker, options, _ := strings.Cut(c, " ")
			if !network {
				broker = "a"
			}
			add("sub %s Q as %s%d %s", broker, prefix, i, options)
		}
	}
	subscribe("C", b.consumers)
	if b.unselected > 0 {
		add("send a Q n=%d", b.unselected)
	}
	add("run 3s")
	senders := cmp.Or(b.senders, "a")
	for i, broker := range senders {
		if !network {
			broker = 'a'
		}
		add("send %c Q as P%d n=%d %s", broker, i, b.messages, b.send)
	}
	add("run %v", lateAfter)
	subscribe("L", b.late)
	add("run 5m\nunique\nfinished")
	out, err := script.New(script.Options{}).Play(text.String())
	all := fmt.Sprintf("%d sent, all together got %d, %[2]d different\n%[2]d finished in ",
		b.unselected+len(senders)*b.messages, len(senders)*b.messages)
	took, ok := strings.CutPrefix(strings.TrimSpace(out), all)
	d, bad := time.ParseDuration(took)
	if err = cmp.Or(err, bad); err != nil || !ok {
		t.Fatalf("%v: %s\n%s", err, out, text.String())
	}
	return d
}

// compare fails if the network is more than 15 % slower than one broker.
func (b backlog) compare(t *testing.T, lateAfter time.Duration) {
	t.Helper()
	one, network := b.finish(t, false, lateAfter), b.finish(t, true, lateAfter)
	t.Logf("one broker %v, network %v: %+.0f %%", one, network,
		100*(network.Seconds()/one.Seconds()-1))
	if network > one*115/100 {
		t.Error("the network is more than 15 % slower")
	}
}

// workers returns consumers with one prefetch, from pairs of a broker and milliseconds of work.
func workers(prefetch int, list string) (out []string) {
	for c := range strings.FieldsSeq(list) {
		out = append(out, fmt.Sprintf("%s prefetch=%d work=%sms", c[:1], prefetch, c[1:]))
	}
	return out
}

func TestABacklogTakesAtMost15PercentLongerThanOnOneBroker(t *testing.T) {
	const far, line, star = 50 * time.Millisecond, "a=b b=c c=d d=e", "a=b b=c b=d b=e"
	const mesh, mixed = "a=b a=c a=d b=c b=d c=d d=e", "a40 b10 c200 d20 e10"
	for _, b := range []backlog{
		{name: "pair", links: "a=b", consumers: workers(1, "a10 b10"), messages: 600},
		{name: "distant pair", links: "a=b", delay: far, consumers: workers(1, "a10 b10"), messages: 600},
		{name: "slow peer", links: "a=b", delay: far, consumers: workers(1, "a10 b200"), messages: 600},
		{name: "fast peer", links: "a=b", delay: far, consumers: workers(1, "a200 b5"), messages: 900},
		{name: "line", links: line, delay: far, consumers: workers(1, mixed), messages: 2000},
		{name: "near line", links: line, consumers: workers(1, mixed), messages: 600},
		{name: "star", links: star, delay: far, consumers: workers(1, mixed), messages: 2000},
		{name: "mesh", links: mesh, delay: far, consumers: workers(1, mixed), messages: 2000},
		{name: "line with a TTL", links: line, options: "ttl=4", delay: far,
			consumers: workers(1, mixed), messages: 2000},
		{name: "mesh of neighbours", links: "a=b a=c a=d a=e b=c d=e", options: "ttl=1",
			delay: far, consumers: workers(1, mixed), messages: 2000},
		{name: "local consumers first", links: line, options: "decrease=true", delay: far,
			consumers: workers(1, mixed), messages: 2000},
		{name: "only remote consumers", links: line, delay: far, consumers: workers(1, "c100 e20"),
			messages: 600},
		{name: "no conduit", links: "a=b", options: "conduit=false", delay: far,
			consumers: workers(1, "a20 b20 b50 b100"), messages: 900},
		{name: "not persistent", links: line, delay: far, consumers: workers(10, mixed), messages: 2000,
			send: "volatile"},
		{name: "pulling", links: "a=b b=c", delay: far, consumers: workers(-1, "a20 b50 c10"),
			messages: 1000},
		{name: "transacted", links: "a=b", delay: far, messages: 900, consumers: []string{
			"a prefetch=5 work=20ms", "b prefetch=5 work=10ms ack=transacted batch=10"}},
		{name: "default prefetch", links: line, delay: far, messages: 1500,
			consumers: workers(1000, "a20 b20 c20 d20 e20")},
		{name: "late on a new broker", links: line, delay: far, consumers: workers(1, "a40 b40"),
			late: workers(1, "e20"), messages: 1200},
		{name: "late beside another", links: "a=b", delay: far, consumers: workers(1, "a40 b40"),
			late: workers(1, "b10 a20"), messages: 900},
		{name: "late and first remote", links: "a=b", delay: far, consumers: workers(1, "a20"),
			late: workers(1, "b10"), messages: 600},
		{name: "late after store and forward", links: "a=b b=c", delay: far,
			consumers: workers(1, "b20"), late: workers(1, "c10"), messages: 600},
	} {
		t.Run(b.name, func(t *testing.T) {
			t.Parallel()
			var lateAfter time.Duration
			if b.late != nil {
				lateAfter = b.finish(t, false, 0) / 4
			}
			b.compare(t, lateAfter)
		})
	}
}
