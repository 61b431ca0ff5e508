package hostile

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"testing"
	"time"

	"hopwire/client"
	"hopwire/test/bench/load"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

const withScheduler = `schedulerSupport="true"`

// jobs is the lane of scheduled messages. Each is due three times within some milliseconds, so that
// a kill finds jobs in every state.
type jobs struct {
	begun, confirmed set
}

const jobFirings = 3

func (l *jobs) begin(*testing.T, *process) {}

func (l *jobs) clients(round int) []worker {
	return []worker{{run: func(ctx context.Context, c *client.Conn) error {
		s, err := c.Session(ctx, client.AutoAck)
		if err != nil {
			return err
		}
		p, err := s.Producer(ctx, client.Queue("JOBS"))
		if err != nil {
			return err
		}
		for i := 0; ; i++ {
			id := fmt.Sprint("job", round, "-", i)
			m := client.NewText(id)
			if err := errors.Join(m.SetProperty("AMQ_SCHEDULED_DELAY", int64(1+i%10)),
				m.SetProperty("AMQ_SCHEDULED_PERIOD", int64(3)),
				m.SetProperty("AMQ_SCHEDULED_REPEAT", int32(jobFirings-1))); err != nil {
				return err
			}
			l.begun.add(id)
			if err := p.Send(ctx, m); err != nil {
				return nil //nolint:nilerr // the broker was killed
			}
			l.confirmed.add(id)
		}
	}}}
}

func (l *jobs) check(t *testing.T, p *process) {
	t.Helper()
	wait.For(t, wait.Timeout, "all jobs have fired", func() (string, bool) {
		left := queue(p.status(), "JOBS").Scheduled
		return fmt.Sprint(left, " are left"), left == 0
	})
	got := drain(t, p, client.Queue("JOBS"))
	for id := range l.begun.keys {
		if n := got[id]; n != jobFirings && (n != 0 || l.confirmed.keys[id]) {
			t.Errorf("%s has fired %d times, confirmed: %v", id, n, l.confirmed.keys[id])
		}
		delete(got, id)
	}
	if len(got) > 0 {
		t.Errorf("jobs of earlier rounds have fired again: %v", got)
	}
	l.begun.clear()
	l.confirmed.clear()
}

func (l *jobs) told() (string, int) {
	return fmt.Sprintf("%d jobs confirmed", l.confirmed.ever), l.confirmed.ever
}

// scheduledRSS limits a broker with a million scheduled messages.
const scheduledRSS = 300e6

func TestABacklogOfScheduledMessagesIsReopenedAtOnceInLittleMemory(t *testing.T) {
	need.Idle(t)
	count, err := strconv.Atoi(os.Getenv("BACKLOG"))
	need.Request(t, err == nil && count > 0, "BACKLOG=1000000, as make bench TABLE=backlog sets it")
	ctx, cancel := context.WithTimeout(context.Background(), backlogWait)
	defer cancel()
	p := newProcess(t, setup{attrs: withScheduler})
	// The time allowed for filling is generous, so that no message is due before the checks.
	delay := 10*time.Second + time.Duration(count)*100*time.Microsecond
	o := load.Options{ProducerAddr: p.addr(), ConsumerAddr: p.addr(), Dest: "queue://later",
		Persistent: true, Size: 1024, Delay: delay}
	filled, err := load.Fill(ctx, o, count)
	if err != nil {
		t.Fatal(err)
	}
	peak := p.peakRSS()
	p.kill()
	killed := p.start()
	if q := queue(p.status(), "later"); q.Scheduled+q.Size != int64(count) {
		t.Fatalf("%d are scheduled and %d due, of %d", q.Scheduled, q.Size, count)
	}
	t.Logf("scheduled %d of 1 KiB in %v with %d MiB resident at most; reopened after kill -9 in %v",
		count, filled.Round(time.Millisecond), peak>>20, killed.Round(time.Millisecond))
	if peak > scheduledRSS || killed > reopenMost {
		t.Errorf("the limits are %v bytes and %v", scheduledRSS, reopenMost)
	}
	first, last, err := load.Drain(ctx, o, count)
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("delivered in %v with %d MiB resident at most", (last - first).Round(time.Millisecond),
		p.peakRSS()>>20)
	if peak := p.peakRSS(); peak > backlogRSS {
		t.Errorf("delivering took %d MiB", peak>>20)
	}
}
