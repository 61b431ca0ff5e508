package frameworks

import (
	"bytes"
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"hopwire/test/interop/broker"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// backlog is the number of messages in each queue.
const backlog = 200

// handled is what the workers of one queue have done.
type handled struct {
	numbers     []int // of the messages, in the order of handling
	byBroker    [2]int
	longestWait time.Duration
}

// progress collects the workers' output. Its timeout is for each message, because 800 hand-overs
// between two brokers take minutes on a busy disk.
type progress struct {
	text    strings.Builder
	stalled *time.Timer
}

func (p *progress) Write(b []byte) (int, error) {
	p.stalled.Reset(wait.Timeout)
	return p.text.Write(b)
}

// work runs java/Workers.java on a pair of brokers with default settings.
func work(t *testing.T, queues ...string) (a, b *broker.Broker, byQueue map[string]*handled) {
	t.Helper()
	classpath := filepath.Join(need.Spring(t), "*") + string(filepath.ListSeparator) +
		filepath.Join(need.JMS6(t), "*")
	a, b = startPair(t)

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	out := progress{stalled: time.AfterFunc(wait.Timeout, cancel)}
	defer out.stalled.Stop()
	args := []string{"-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", classpath,
		filepath.Join("java", "Workers.java"), a.URL(), b.URL(), strconv.Itoa(backlog)}
	var trouble bytes.Buffer
	cmd := exec.CommandContext(ctx, "java", append(args, queues...)...)
	cmd.Stderr = &trouble
	cmd.Stdout = &out
	if err := cmd.Run(); err != nil {
		for _, queue := range queues {
			t.Logf("%s on a: %+v, on b: %+v", queue, a.Queue(queue), b.Queue(queue))
		}
		t.Fatalf("%v, after %d messages\n%s", err, strings.Count(out.text.String(), "\n"), &trouble)
	}

	byQueue = map[string]*handled{}
	for _, queue := range queues {
		byQueue[queue] = &handled{}
	}
	for line := range strings.Lines(out.text.String()) {
		var queue string
		var number, at, millis int
		if _, err := fmt.Sscan(line, &queue, &number, &at, &millis); err != nil {
			t.Fatalf("%q: %v", line, err)
		}
		h := byQueue[queue]
		h.numbers = append(h.numbers, number)
		h.byBroker[at]++
		h.longestWait = max(h.longestWait, time.Duration(millis)*time.Millisecond)
	}
	return a, b, byQueue
}

var queues = []string{"listener", "listener.group", "template", "template.group"}

func TestAConsumerForEachMessageDrawsNoBacklogAndKeepsGroupsInOrder(t *testing.T) {
	a, b, byQueue := work(t, queues...)
	for _, queue := range queues {
		h := byQueue[queue]
		crossings := a.Queue(queue).Enqueued + b.Queue(queue).Enqueued - backlog
		t.Logf("%s: %d crossings, handled on a and b: %v, longest wait %v", queue, crossings,
			h.byBroker, h.longestWait)
		different := slices.Compact(slices.Sorted(slices.Values(h.numbers)))
		if len(different) != backlog || len(h.numbers) != backlog {
			t.Errorf("%s: the workers handled %v", queue, h.numbers)
		}
		t.Run(queue+" crosses seldom", func(t *testing.T) {
			need.Idle(t) // when a sync takes a second, a consumer is gone before its message arrives
			if crossings > backlog*12/10 {
				t.Errorf("%d messages crossed %d times", backlog, crossings)
			}
		})
		if strings.HasSuffix(queue, "group") && !slices.IsSorted(h.numbers) {
			t.Errorf("%s: the order was %v", queue, h.numbers)
		}
	}
}

func TestNoReceiveWaitsLongBesideABacklog(t *testing.T) {
	need.Idle(t)
	_, _, byQueue := work(t, "listener", "template")
	for queue, h := range byQueue {
		if h.longestWait > 2*time.Second || slices.Contains(h.byBroker[:], 0) {
			t.Errorf("%s: a worker waited %v; handled on a and b: %v", queue, h.longestWait, h.byBroker)
		}
	}
}
