package interop

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"hopwire/test/interop/broker"
	"hopwire/test/interop/jms"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// decisions is a transaction manager's durable log: the branches that must be committed.
type decisions struct {
	sync.Mutex
	commit map[string]bool
}

func (d *decisions) has(name string) bool {
	d.Lock()
	defer d.Unlock()
	return d.commit[name]
}

// move moves messages from one queue to another, each in its own branch, until none are left or the
// broker is gone. It returns the number of committed branches. Silence ends it only if mayEnd.
func (d *decisions) move(s *jms.Session, in *jms.Consumer, prefix string, mayEnd *atomic.Bool,
) (n int) {
	for ; ; n++ {
		name := fmt.Sprint(prefix, "-", n)
		step := func(op jms.XAOp) (string, bool) {
			vote, err := s.Branch(op, name)
			return vote, err == nil
		}
		if _, ok := step(jms.XAStart); !ok {
			return n
		}
		got, err := in.TryReceive(1, 300*time.Millisecond)
		for err == nil && len(got) == 0 && !mayEnd.Load() {
			got, err = in.TryReceive(1, 300*time.Millisecond)
		}
		if err != nil {
			return n
		}
		if len(got) == 0 {
			step(jms.XAEnd)
			step(jms.XARollback)
			return n
		}
		if _, err := s.TrySend(jms.SendOptions{Dest: "queue://B", Body: got[0].Body}); err != nil {
			return n
		}
		if _, ok := step(jms.XAEnd); !ok {
			return n
		}
		if vote, ok := step(jms.XAPrepare); !ok || vote != "0" {
			return n
		}
		d.Lock()
		d.commit[name] = true
		d.Unlock()
		if _, ok := step(jms.XACommit); !ok {
			return n
		}
	}
}

// recover completes the prepared branches as decided, and returns how many it committed and how
// many it rolled back.
func (d *decisions) recover(t *testing.T, s *jms.Session) (ends [2]int) {
	names, err := s.Branch(jms.XARecover, "")
	must.OK(t, err)
	for name := range strings.FieldsSeq(names) {
		op, i := jms.XARollback, 1
		if d.has(name) {
			op, i = jms.XACommit, 0
		}
		_, err := s.Branch(op, name)
		must.OK(t, err)
		ends[i]++
	}
	return ends
}

// TestMessagesMoveOnceByXAHoweverOftenTheBrokerIsKilled kills the broker at random times while
// three clients move messages in XA transactions.
func TestMessagesMoveOnceByXAHoweverOftenTheBrokerIsKilled(t *testing.T) {
	const all, rounds, movers = 400, 6, 3
	b := broker.Start(t, broker.Hopwire, broker.Options{Persistent: true})
	d := jms.Start(t, jms.V5)
	d.Connect(b.URL()).Send("queue://A", all, "m{}")
	log := &decisions{commit: map[string]bool{}}
	dial := func() *jms.Session {
		c, err := d.Dial(jms.ConnectOptions{URL: b.URL() + "?jms.prefetchPolicy.all=5", XA: true})
		must.OK(t, err)
		return c.Session(jms.XA)
	}
	var committed, rolledBack int
	for round := range rounds + 1 {
		var group sync.WaitGroup
		var mayEnd atomic.Bool
		mayEnd.Store(round < rounds) // only the last round must move everything
		for i := range movers {
			s := dial()
			in := s.Consumer(jms.ConsumerOptions{Dest: "queue://A", Pull: true})
			group.Go(func() { log.move(s, in, fmt.Sprint(round, "-", i), &mayEnd) })
		}
		if round == rounds {
			b.WaitQueue("A", wait.Timeout, "empty", empty)
			mayEnd.Store(true)
			group.Wait()
			break
		}
		killed := make(chan struct{})
		time.AfterFunc(time.Duration(20+rand.IntN(180))*time.Millisecond, func() {
			b.Kill9()
			close(killed)
		})
		group.Wait()
		<-killed
		b.Restart()
		ends := log.recover(t, dial())
		committed, rolledBack = committed+ends[0], rolledBack+ends[1]
	}
	t.Logf("%d branches were committed after a kill, %d rolled back", committed, rolledBack)
	conn := d.Connect(b.URL())
	seen := map[string]int{}
	for _, queue := range []string{"queue://A", "queue://B"} {
		for _, m := range conn.Browse(queue, "") {
			seen[m.Body]++
		}
	}
	for i := range all {
		if body := fmt.Sprint("m", i); seen[body] != 1 {
			t.Errorf("%s is there %d times", body, seen[body])
		}
	}
	if left := len(conn.Browse("queue://A", "")); left != 0 {
		t.Errorf("%d messages are left where they were", left)
	}
}
