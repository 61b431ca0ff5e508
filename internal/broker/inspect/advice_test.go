package inspect

import (
	"strings"
	"testing"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/broker/core"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/journal"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

type stoppedClock struct{ loop.Env }

func (stoppedClock) Mono() time.Duration { return 0 }

func TestMemoryFixNamesLimitThatIsReached(t *testing.T) {
	e := policy.NewEntry()
	e.Destination, e.Memory.LimitBytes = message.Destination{Kind: message.Queue, Name: "Q"}, 1000
	rt := &core.Runtime{Env: stoppedClock{}, Observe: func(event.Event) {}}
	in := &Inspector{Dests: dest.New(rt, journal.New(rt, nil, nil, journal.Config{}),
		dest.Config{MemoryLimitBytes: 1 << 20, Policies: &policy.Map{Entries: []*policy.Entry{e}}})}
	d := in.Dests.Get(message.Destination{Kind: message.Queue, Name: "other"})
	if got := in.memoryFix(d); !strings.Contains(got, "raise memoryUsage (1.0 MiB, ") {
		t.Errorf("at the broker's limit, the fix is: %s", got)
	}
	d = in.Dests.Get(e.Destination)
	d.Usage.Add(1500)
	got := in.memoryFix(d)
	if !strings.Contains(got, "memoryLimit of its policyEntry (1000 B, of which 1.5 KiB are used)") {
		t.Errorf("at the policy's limit, the fix is: %s", got)
	}
}

func TestAMovedNameIsRemovableOnlyIfItIsTheSubscriptionItself(t *testing.T) {
	sub := &dest.Durable{}
	sub.Key.Name = "MOVED:1:dev1/#"
	if got, want := offlineFix(sub), "the device's own subscription"; !strings.Contains(got, want) {
		t.Errorf("fix = %q, want %q in it", got, want)
	}
	sub.IsPart = true
	if got := offlineFix(sub); strings.Contains(got, "remove-durable") {
		t.Errorf("fix for a part = %q, want no remove-durable", got)
	}
}
