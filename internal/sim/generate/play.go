package generate

import (
	"context"
	"fmt"
	"runtime"
	"runtime/debug"
	"sync/atomic"
	"time"

	"hopwire/internal/base/rungroup"
	"hopwire/internal/sim/check"
	"hopwire/internal/sim/script"
)

// Outcome is the result of playing a script.
type Outcome struct {
	Violations []check.Violation
	Allowed    check.Allowances
	Printed    string
	Mistake    error // the error of the first invalid command
	Messages   int
	Spilled    int64
	Time       time.Duration // simulated time

	played Script // the script without its invalid commands
}

// Play plays a script. It skips invalid commands, such as those naming a broker that shrinking has
// removed. A failed assertion in a broker counts as a violation.
func Play(lines Script, o script.Options) (out Outcome) {
	s := script.New(o)
	defer func() {
		w := s.World()
		out.Violations, out.Messages, out.Time = s.Violations(), len(w.Ledger().Order), w.Now()
		out.Allowed = s.Allowed()
		if r := recover(); r != nil {
			v := check.Violation{Kind: check.Misbehave, Reason: "panic", At: w.Now(), Text: fmt.Sprint(r)}
			out.Violations, out.Printed = append(out.Violations, v), out.Printed+v.String()+"\n"
			out.played = lines
			if o.Trace != nil {
				o.Trace(string(debug.Stack()))
			}
		}
	}()
	for _, command := range lines {
		printed, err := s.Play(command)
		out.Printed += printed
		if err == nil {
			out.played = append(out.played, command)
		} else if out.Mistake == nil {
			out.Mistake = err
		}
	}
	for _, n := range s.World().Nodes() {
		out.Spilled += n.Spilled()
	}
	return out
}

// GCPercent is a GOGC value for processes that play scripts. Their live heap is small, so with the
// default the collector takes a third of the time.
const GCPercent = 800

// Sweep calls f for count seeds from first on, on all processors, until ctx ends. Seeds start in
// order, and every started seed is finished.
func Sweep(ctx context.Context, first, count uint64, f func(seed uint64)) {
	var begun atomic.Uint64
	g := rungroup.New(ctx)
	defer g.Stop()
	for range runtime.GOMAXPROCS(0) {
		g.Go("seeds", func(context.Context) error {
			for ctx.Err() == nil {
				n := begun.Add(1)
				if n > count {
					break
				}
				f(first + n - 1)
			}
			return nil
		})
	}
	_ = g.Wait() // no worker returns an error
}
