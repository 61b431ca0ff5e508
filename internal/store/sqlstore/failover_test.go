package sqlstore_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/test/kit/proxy"
	"hopwire/test/kit/wait"
)

// shortLease is long enough for a renewal on a busy machine.
const shortLease = 4 * time.Second

// The connection is cut at many points of a request and of its answer. A write that was repeated
// after its commit would fail on the primary key.
func TestALostAnswerIsResolved(t *testing.T) {
	t.Parallel()
	onEach(t, func(t *testing.T, db *database) {
		o, link := db.through(t, db.options())
		b := open(t, o)
		b.apply(header(1, message.Queue))
		var want []store.Seq
		next := func() store.Op {
			want = append(want, store.Seq(len(want)+1))
			return put(1, want[len(want)-1], 100)
		}
		// cutAWrite reports whether the write was committed at the cut.
		cutAWrite := func(way proxy.Direction, bytes int64) bool {
			b.apply(next()) // so that the statements are prepared
			// The lease's connection recovers from the last cut in its own time.
			wait.For(t, wait.Timeout, "the end of the outage", func() (string, bool) {
				why := b.Space().Unavailable
				return why, why == ""
			})
			link.CutAfterBytes(way, bytes)
			done := b.start(next())
			wait.For(t, wait.Timeout, "the outage", func() (string, bool) {
				return "", link.IsCut() && b.Space().Unavailable != ""
			})
			committed := db.number("SELECT count(*) FROM hopwire_message") == int64(len(want))
			link.Heal()
			if err := receive(t, done); err != nil {
				t.Fatalf("cut after %d bytes in direction %d: %v", bytes, way, err)
			}
			return committed
		}
		if cutAWrite(proxy.Up, 0) {
			t.Error("a write was committed although no byte of it arrived")
		}
		for _, bytes := range []int64{1, 40, 80, 200, 400} {
			cutAWrite(proxy.Up, bytes)
		}
		// The answer to a renewal of the lease may take a cut, so these are repeated until one of
		// them falls after a commit.
		wait.For(t, wait.Timeout, "a cut after a commit", func() (string, bool) {
			committed := []bool{cutAWrite(proxy.Down, 0), cutAWrite(proxy.Down, 1),
				cutAWrite(proxy.Down, 40)}
			return fmt.Sprint(committed), slices.Contains(committed, true)
		})
		if got := b.seqs(1); !slices.Equal(got, want) {
			t.Errorf("the queue has %v, want %v", got, want)
		}
		if n := db.number("SELECT commits FROM hopwire_state"); n != int64(len(want))+1 {
			t.Errorf("%d commits for %d writes", n, len(want)+1)
		}
	})
}

func TestASingleBrokerOutlastsItsLeaseAndGoesOn(t *testing.T) {
	t.Parallel()
	onEach(t, func(t *testing.T, db *database) {
		o := db.options()
		o.Lease = time.Second
		b := open(t, o)
		b.apply(header(1, message.Queue), put(1, 1, 10))
		db.Kill9(t)
		done := b.start(put(1, 2, 10))
		wait.For(t, wait.Timeout, "the lease to run out", func() (string, bool) {
			return b.log.String(), !b.Leased(time.Now()) && b.Space().Unavailable != ""
		})
		db.Start(t)
		if err := receive(t, done); err != nil {
			t.Fatal(err)
		}
		wait.For(t, wait.Timeout, "the lease", func() (string, bool) {
			return b.log.String(), b.Leased(time.Now()) && b.Space().Unavailable == ""
		})
		b.awaitLog("outage: \n")
		if got := b.seqs(1); !slices.Equal(got, []store.Seq{1, 2}) || len(b.fatal) > 0 {
			t.Errorf("the queue has %v; %d failures", got, len(b.fatal))
		}
	})
}

// The old master's transaction is open and holds locks when the slave takes over.
func TestAMasterThatIsCutOffGivesUpBeforeTheSlaveTakesOver(t *testing.T) {
	t.Parallel()
	onEach(t, func(t *testing.T, db *database) {
		o := db.options()
		o.Lease = shortLease
		viaProxy, link := db.through(t, o)
		master := open(t, viaProxy)
		master.apply(header(1, message.Queue), put(1, 1, 10))
		o.Holder = "b"
		slave, opened := begin(t, o)
		slave.awaitLog("is in use by a; waiting as slave")
		wait.For(t, wait.Timeout, "the slave to be recorded", func() (string, bool) {
			return "", db.number("SELECT count(*) FROM hopwire_lease WHERE slave_seen > '2000-01-01'") == 1
		})
		db.awaitRenewals(2)

		late := db.freezeInAWrite(master, link)
		if err := receive(t, opened); err != nil {
			t.Fatal(err)
		}
		if master.Leased(time.Now()) {
			t.Error("there are two masters")
		}
		for _, err := range []error{receive(t, master.fatal), receive(t, late)} {
			if !errors.Is(err, store.ErrLeaseLost) {
				t.Errorf("the old master: %v", err)
			}
		}
		link.Heal() // its write now reaches the database
		slave.apply(put(1, 3, 10))
		if err := master.Close(); err != nil || !slices.Equal(slave.seqs(1), []store.Seq{1, 3}) {
			t.Errorf("the queue has %v; %v", slave.seqs(1), err)
		}
		const leased = "SELECT count(*) FROM hopwire_lease WHERE holder = 'b' AND expires > '2000-01-01'"
		if db.number(leased) != 1 {
			t.Error("the old master has released the new one's lease")
		}
	})
}

// freezeInAWrite cuts a master off while a transaction has hopwire_state locked, and returns the
// outcome of its write.
func (db *database) freezeInAWrite(master *broker, link *proxy.Proxy) chan error {
	if db.maria == nil {
		const lock = "BEGIN; UPDATE hopwire_state SET commits = 99"
		if _, err := db.postgres.Connect(db.t).Exec(db.t.Context(), lock); err != nil {
			db.t.Fatal(err)
		}
		link.Stall(proxy.Both)
		return master.start(put(1, 2, 10))
	}
	// The write needs several packets, and the answer to the first one does not arrive.
	link.Stall(proxy.Down)
	late := master.start(put(1, 2, 1<<20))
	wait.For(db.t, wait.Timeout, "the lock", func() (string, bool) {
		_, err := db.maria.Admin.Exec("SELECT * FROM hopwire_state FOR UPDATE NOWAIT")
		return "", err != nil
	})
	link.Stall(proxy.Both)
	return late
}

// awaitRenewals waits until the lease has been renewed n times.
func (db *database) awaitRenewals(n int) {
	expires := db.either("SELECT (extract(epoch FROM expires) * 1e6)::int8 FROM hopwire_lease",
		"SELECT TIMESTAMPDIFF(MICROSECOND, '2000-01-01', expires) FROM hopwire_lease")
	for range n {
		before := db.number(expires)
		wait.For(db.t, wait.Timeout, "a renewal", func() (string, bool) {
			return "", db.number(expires) != before
		})
	}
}

// This is what a master that was frozen between two renewals finds.
func TestAWriteWithAnOldEpochIsRefused(t *testing.T) {
	t.Parallel()
	onEach(t, func(t *testing.T, db *database) {
		b := open(t, db.options())
		b.apply(header(1, message.Queue))
		db.exec("UPDATE hopwire_state SET epoch = 7")
		if err := receive(t, b.start(put(1, 1, 10))); !errors.Is(err, store.ErrLeaseLost) {
			t.Errorf("Apply: %v", err)
		}
		if n := db.number("SELECT count(*) FROM hopwire_message"); n != 0 || b.Leased(time.Now()) {
			t.Errorf("%d messages were written, and the lease is held: %v", n, b.Leased(time.Now()))
		}
	})
}

func TestADatabaseThatHasLostWritesFailsTheStore(t *testing.T) {
	t.Parallel()
	onEach(t, func(t *testing.T, db *database) {
		b := open(t, db.options())
		for seq := range store.Seq(3) {
			b.apply(header(1, message.Queue), put(1, seq+1, 10))
		}
		db.exec("UPDATE hopwire_state SET commits = 1")
		err := receive(t, b.start(put(1, 4, 10)))
		if !strings.Contains(fmt.Sprint(err), "lost the last 2 confirmed writes") ||
			errors.Is(err, store.ErrLeaseLost) {
			t.Errorf("Apply: %v", err)
		}
	})
}

// The lease is longer than the test waits.
func TestACleanCloseHandsOverAtOnce(t *testing.T) {
	t.Parallel()
	onEach(t, func(t *testing.T, db *database) {
		o := db.options()
		o.Lease = time.Hour
		master := open(t, o)
		master.apply(header(1, message.Queue), put(1, 1, 10))
		slave, opened := begin(t, o)
		slave.awaitLog("wait: ")
		o.NoWait = true
		if _, refused := begin(t, o); !strings.Contains(fmt.Sprint(receive(t, refused)), "in use by a") {
			t.Error("NoWait does not name the master")
		}
		if err := errors.Join(master.Close(), receive(t, opened)); err != nil {
			t.Fatal(err)
		}
		if got := slave.seqs(1); len(got) != 1 {
			t.Errorf("the queue has %v", got)
		}
	})
}

func TestASlaveSaysAgainThatItIsOneAfterAnOutage(t *testing.T) {
	t.Parallel()
	onEach(t, func(t *testing.T, db *database) {
		o := db.options()
		o.Lease = time.Hour
		open(t, o)
		viaProxy, link := db.through(t, o)
		slave, _ := begin(t, viaProxy)
		slave.awaitLog("wait: ")
		link.Cut()
		slave.awaitLog("unreachable: ")
		link.Heal()
		wait.For(t, wait.Timeout, "the slave", func() (string, bool) {
			log := slave.log.String()
			return log, strings.LastIndex(log, "wait: ") > strings.LastIndex(log, "unreachable: ")
		})
	})
}

func TestAStartingBrokerWaitsForItsDatabase(t *testing.T) {
	t.Parallel()
	onEach(t, func(t *testing.T, db *database) {
		db.Stop(t)
		b, opened := begin(t, db.options())
		b.awaitLog("connection refused")
		db.Start(t)
		if err := receive(t, opened); err != nil || b.Space().Unavailable != "" {
			t.Errorf("Open: %v; unavailable: %q", err, b.Space().Unavailable)
		}
	})
}
