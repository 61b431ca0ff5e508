package session

import (
	"fmt"
	"slices"
	"testing"

	"hopwire/internal/base/loop"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// settleLog is a local broker that records settlements and runs onFirst during the first one.
type settleLog struct {
	Local
	calls   []string
	onFirst func()
}

func (l *settleLog) Settle(_ message.ConsumerID, refs []message.EntryRef, how network.Settlement) {
	for _, r := range refs {
		l.calls = append(l.calls, fmt.Sprint(how, r.Seq))
	}
	if f := l.onFirst; f != nil {
		l.onFirst = nil
		f()
	}
}

// soonQueue is a loop that only collects the functions passed to Soon.
type soonQueue struct {
	loop.Env
	queue []func()
}

func (e *soonQueue) Soon(f func()) { e.queue = append(e.queue, f) }

func TestASettlementMadeDuringAFlushIsFlushedToo(t *testing.T) {
	local, env := &settleLog{}, &soonQueue{}
	s, d := &Session{group: NewGroup(GroupConfig{Local: local, Env: env})}, &demandSub{}
	local.onFirst = func() { s.settle(d, message.EntryRef{Seq: 3}, network.Returned) }
	s.settle(d, message.EntryRef{Seq: 1}, network.Acked)
	s.settle(d, message.EntryRef{Seq: 2}, network.Returned)
	for i := 0; i < len(env.queue); i++ {
		env.queue[i]()
	}
	want := []string{fmt.Sprint(network.Acked, 1), fmt.Sprint(network.Returned, 2),
		fmt.Sprint(network.Returned, 3)}
	if !slices.Equal(local.calls, want) {
		t.Errorf("got %q, want %q", local.calls, want)
	}
}
