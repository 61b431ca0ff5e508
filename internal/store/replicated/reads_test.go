package replicated_test

import (
	"fmt"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"hopwire/internal/base/progress"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/internal/store/replicated"
	"hopwire/internal/store/replicated/member"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// withUnreadableBodies returns a group whose master a has 60 messages. The member c has them too,
// and cannot read their bodies. Its scrub runs only if scrubs is true.
func withUnreadableBodies(t *testing.T, scrubs bool) (*group, *replicated.Store) {
	need.Slow(t)
	t.Parallel()
	var fails atomic.Bool
	g := newGroup(t, errorfs.Wrap(roomyFS(), errorfs.InjectorFunc(func(op errorfs.Op) error {
		isBody := strings.HasPrefix(op.Path, "c/db") && strings.HasSuffix(op.Path, ".blob")
		if fails.Load() && isBody && op.Kind == errorfs.OpFileReadAt {
			return syscall.EIO
		}
		return nil
	})))
	g.start(addresses...)
	master := g.handOver(g.master(), "c")
	put(t, master, 1, 60)
	master = g.stepDown(master, "a")
	o := g.options("c")
	o.Copier = watched{imported: make(chan bool, 10), noScrub: !scrubs}
	o.OnStart = func(replicated.Recoverer) { fails.Store(true) }
	g.startWith(o) // which moves the bodies to a file
	return g, master
}

func TestAMasterThatCannotReadHandsOver(t *testing.T) {
	g, master := withUnreadableBodies(t, false)
	master = g.handOver(master, "c")
	var decision member.HandOver
	wait.For(t, wait.Timeout, "a hand-over", func() (string, bool) {
		_, err := master.Page(store.PageRequest{Dest: 1, From: 1, To: 10000})
		select {
		case decision = <-master.HandOver():
		default:
		}
		return fmt.Sprint(err), decision.To != ""
	})
	if decision.Cause != member.UnreadableDisk {
		t.Errorf("the cause is %q", decision.Cause)
	}
	must.OK(t, g.stop("c"))
	wantMessages(t, g.master(), 60)
}

func TestTheScrubReportsASlaveThatCannotRead(t *testing.T) {
	_, master := withUnreadableBodies(t, true)
	wait.For(t, wait.Timeout, "the master knows of it", func() (string, bool) {
		c := master.Status().Members[2]
		return fmt.Sprintf("%+v", c), c.Stuck == progress.Reading && c.Condition == member.OK &&
			strings.Contains(c.StuckError, "cannot read the block")
	})
}

func dedupRecords(peer message.BrokerID, from, to uint64) *store.Batch {
	b := &store.Batch{}
	for n := from; n <= to; n++ {
		b.Ops = append(b.Ops,
			store.Op{Kind: store.PutDedup, Dest: 1, Peer: peer, Dedup: store.DedupRecord{N: n}})
	}
	return b
}

// The first duplicate-detection record after a start makes the store read the earlier ones.
func TestAMemberThatCannotReadDuringAWriteTellsTheOthers(t *testing.T) {
	for role, masterAddress := range map[string]string{"master": "c", "slave": "a"} {
		t.Run(role, func(t *testing.T) {
			need.Slow(t)
			t.Parallel()
			var fails atomic.Bool
			g := newGroup(t, errorfs.Wrap(roomyFS(), errorfs.InjectorFunc(func(op errorfs.Op) error {
				if fails.Load() && strings.HasPrefix(op.Path, "c/db") && op.Kind == errorfs.OpFileReadAt {
					return syscall.EIO
				}
				return nil
			})))
			g.start(addresses...)
			master := g.handOver(g.master(), "c")
			put(t, master, 1, 1)
			// The second peer keeps the first one's last block out of those that a start caches.
			const n = 3000
			must.OK(t, master.Apply([]*store.Batch{dedupRecords("p", 1, n), dedupRecords("q", 1, n)}))
			master = g.stepDown(master, "a")
			o := g.options("c")
			o.Copier = watched{imported: make(chan bool, 10), noScrub: true}
			g.startWith(o) // which moves the records to a file
			master = g.handOver(master, masterAddress)
			g.waitWhole(master)

			fails.Store(true)
			err := master.Apply([]*store.Batch{dedupRecords("p", n+1, n+1)})
			if (err != nil) != (role == "master") {
				t.Fatalf("the write has returned %v", err)
			}
			if role == "master" {
				_ = g.stop("c") // as the broker does after a failed write; closing may fail too
			}
			wait.For(t, wait.Timeout, "b knows the cause", func() (string, bool) {
				c := g.status("b").Members[2]
				return fmt.Sprintf("%+v", c), c.Stuck == progress.Reading &&
					strings.Contains(c.StuckError, "cannot read the block")
			})
		})
	}
}
