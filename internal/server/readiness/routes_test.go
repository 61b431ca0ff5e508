package readiness

import (
	"context"
	"net"
	"slices"
	"testing"
	"time"

	"hopwire/test/kit/must"
)

func TestOneAddressThatAcceptsIsARoute(t *testing.T) {
	open := must.Get(net.Listen("tcp", "127.0.0.1:0"))(t)
	defer open.Close()
	const refusing = "127.0.0.1:0" // nothing can listen there
	if !connect(t.Context(), Route{refusing, open.Addr().String()}) {
		t.Error("the peer is not reached")
	}
	if connect(t.Context(), Route{refusing}) {
		t.Error("a peer that refuses is reached")
	}
}

// tester is a slave with one route, on a clock of its own.
type tester struct {
	routes
	t                  *testing.T
	now                time.Time
	isUp               bool
	attempts           int
	unreached, reached []string
}

const west = "a:1,b:1"

func newTester(t *testing.T) *tester {
	x := &tester{t: t, now: time.Unix(1e9, 0), isUp: true}
	x.connect = func(context.Context, Route) bool {
		x.attempts++
		return x.isUp
	}
	return x
}

// run returns the number of attempts in so many periods.
func (x *tester) run(periods int, mastersUnreached ...string) int {
	x.attempts = 0
	for range periods {
		x.now = x.now.Add(period)
		x.unreached, x.reached = x.update(x.t.Context(), x.now, []Route{{"b:1", "a:1"}}, mastersUnreached)
	}
	return x.attempts
}

func TestARouteIsTriedOftenOnlyWhileItIsInDoubt(t *testing.T) {
	x := newTester(t)
	if n := x.run(60); n != 2 || x.unreached != nil || x.reached != nil {
		t.Errorf("a sound route: %d attempts, %q, %q", n, x.unreached, x.reached)
	}
	x.isUp = false
	if n := x.run(30); n != 30 || !slices.Equal(x.unreached, []string{west}) {
		t.Errorf("a new fault: %d attempts, %q", n, x.unreached)
	}
	x.run(10)
	if n := x.run(60); n != 12 {
		t.Errorf("an old fault: %d attempts", n)
	}
	x.isUp = true
	x.run(5)
	if x.unreached != nil {
		t.Errorf("after the repair: %q", x.unreached)
	}
}

func TestASlaveClaimsARouteOnlyAfterSeveralNewAttempts(t *testing.T) {
	x := newTester(t)
	x.run(200) // these successes say nothing about a peer that has just gone down
	x.run(confirmations-1, west)
	if x.reached != nil {
		t.Errorf("it claims %q too early", x.reached)
	}
	x.run(1, west)
	if !slices.Equal(x.reached, []string{west}) {
		t.Errorf("it claims %q", x.reached)
	}
	x.isUp = false
	x.run(1, west)
	x.isUp = true
	x.run(confirmations-1, west)
	if x.reached != nil {
		t.Errorf("it claims %q right after a failure", x.reached)
	}
}
