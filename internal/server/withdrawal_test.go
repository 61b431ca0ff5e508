package server

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"hopwire/client"
	"hopwire/internal/bridge"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
	"hopwire/internal/store"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// sickStore is a store whose writes can hang, and whose reads can fail.
type sickStore struct {
	store.Store
	writes     sync.RWMutex // locked while writes hang
	unreadable atomic.Bool
}

func (s *sickStore) Apply(batches []*store.Batch) error {
	s.writes.RLock()
	defer s.writes.RUnlock()
	return s.Store.Apply(batches)
}

func (s *sickStore) Page(r store.PageRequest) ([]store.Stored, error) {
	if s.unreadable.Load() {
		return nil, message.Errorf(message.Unavailable, "input/output error")
	}
	return s.Store.Page(r)
}

// startLeaving starts a broker with leaveOnDiskStall and a sickStore. The queue Q has the given
// messages, which are not in memory.
func startLeaving(t *testing.T, name string, stored ...string) (*filed, *sickStore) {
	b := startFiled(t, name, "")
	for _, text := range stored {
		b.put("Q", text)
	}
	b.edit(`brokerName=`, `leaveOnDiskStall="true" brokerName=`).restart()
	sick := &sickStore{Store: b.timedStore.Store}
	// An empty commit and an empty read order the change between the committer's uses of the store.
	changed := make(chan struct{})
	b.committer.Commit(&store.Batch{}, func(error) {
		b.committer.Page(store.PageRequest{}, func([]store.Stored, error) {
			b.timedStore.Store = sick
			close(changed)
		})
	})
	<-changed
	return b, sick
}

// awaitWithdrawal waits until a broker has left, and checks what clients and operators see.
func awaitWithdrawal(t *testing.T, sick, healthy *filed, consumer *client.Consumer, work string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), wait.Timeout)
	defer cancel()
	if _, err := consumer.Receive(ctx); err == nil || ctx.Err() != nil {
		t.Fatalf("the consumer's connection is not closed: %v", err)
	}
	wait.For(t, wait.Timeout, "the end of the links", func() (string, bool) {
		all := slices.Concat(sick.Bridges(), healthy.Bridges())
		return fmt.Sprint(all), !slices.ContainsFunc(all, func(b manage.Bridge) bool {
			return b.State == bridge.Running.String()
		})
	})
	if conn, err := client.Dial(ctx, sick.url()); err == nil {
		t.Errorf("a new client is accepted (%v)", conn.Close(ctx))
	}
	if sick.notReady() == "" || sick.notLive() != "" || healthy.notReady() != "" {
		t.Errorf("the probes say %q, %q and %q", sick.notReady(), sick.notLive(), healthy.notReady())
	}
	status := must.Get(sick.Status(ctx))(t)
	if f := status.DiskFault; f == nil || f.Work != work || !f.Withdrawn {
		t.Errorf("the fault is %+v", f)
	}
	isStall := func(f operate.Finding) bool {
		return f.Reason == "DISK_STALLED" && f.Severity == manage.Critical
	}
	if all := operate.FindingsOf(status); operate.HealthOf(status).Healthy ||
		!slices.ContainsFunc(all, isStall) {
		t.Errorf("the broker is healthy, or lacks the finding: %+v", all)
	}
}

func TestABrokerWhoseWritesHangLeavesTheMeshUntilItsDiskWorks(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	a, disk := startLeaving(t, "a")
	b, _ := startLeaving(t, "b")
	a.bridgeTo(b.linked, `duplex="true"`, "")
	consumer := a.consume("Other")
	producer := must.Get(a.session(client.AutoAck).Producer(t.Context(), client.Queue("Q")))(t)

	disk.writes.Lock()
	repair := sync.OnceFunc(disk.writes.Unlock)
	defer repair()
	ctx, cancel := context.WithTimeout(t.Context(), wait.Timeout)
	defer cancel()
	if err := producer.Send(ctx, client.NewText("m")); err == nil || ctx.Err() != nil {
		t.Fatalf("the producer's connection is not closed: %v", err)
	}
	awaitWithdrawal(t, a, b, consumer, "writing")

	repair()
	receive(t, b.consume("Q")) // over the bridge that a has started again
	a.put("Q", "a client is accepted")
	if status := must.Get(a.Status(ctx))(t); status.DiskFault != nil || a.notReady() != "" {
		t.Errorf("the fault is still %+v, and the probe says %q", status.DiskFault, a.notReady())
	}
}

func TestABrokerWhoseReadsFailLeavesTheMeshUntilItCanRead(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	a, disk := startLeaving(t, "a", "m")
	b, _ := startLeaving(t, "b")
	b.bridgeTo(a.linked, `duplex="true"`, "")

	disk.unreadable.Store(true)
	awaitWithdrawal(t, a, b, a.consume("Q"), "reading")
	// Without its consumer the broker would not read any more, and the series of errors would end.
	const beyondTheSeriesMs = 17_000
	wait.For(t, wait.Timeout, "reads that go on failing", func() (string, bool) {
		f := a.diskFault()
		return fmt.Sprint(f), f != nil && f.State == "failing" && f.ForMs > beyondTheSeriesMs
	})

	disk.unreadable.Store(false)
	receive(t, b.consume("Q"))
}

func TestADiskIsAFaultOnlyIfConsumersCannotMakeSpace(t *testing.T) {
	for space, want := range map[store.Space]bool{
		{Full: true, FreeBytes: 10, UsedBytes: 89, ReserveBytes: 100}: true,
		{Full: true, FreeBytes: 10, UsedBytes: 90, ReserveBytes: 100}: false,
		{Full: true, FreeBytes: -1, ReserveBytes: 100}:                false,
		{FreeBytes: 10, ReserveBytes: 100}:                            false,
	} {
		if isFullOfOtherFiles(space) != want {
			t.Errorf("%+v: want %v", space, want)
		}
	}
}
