package swarm

import (
	"context"
	"fmt"
	"runtime"
	"runtime/debug"
	"sync/atomic"
	"time"

	"hopwire/internal/rungroup"
	"hopwire/internal/sim/check"
	"hopwire/internal/sim/script"
)

// Outcome is what a story showed.
type Outcome struct {
	Violations []check.Violation
	Printed    string
	Mistake    error // of the first command that is wrong
	Messages   int
	Spooled    int64
	Time       time.Duration // that passed in the world

	played Story // without the commands that are wrong
}

// Play plays a story. It goes on behind commands that are wrong, as those are which name a broker
// that shrinking took away. An assertion that fails in a broker is a violation.
func Play(story Story, o script.Options) (out Outcome) {
	s := script.New(o)
	defer func() {
		w := s.World()
		out.Violations, out.Messages, out.Time = s.Violations(), len(w.Ledger().Order), w.Now()
		if r := recover(); r != nil {
			v := check.Violation{Kind: check.Misbehave, Reason: "panic", At: w.Now(), Text: fmt.Sprint(r)}
			out.Violations, out.Printed = append(out.Violations, v), out.Printed+v.String()+"\n"
			out.played = story
			if o.Trace != nil {
				o.Trace(string(debug.Stack()))
			}
		}
	}()
	for _, command := range story {
		printed, err := s.Play(command)
		if out.Printed += printed; err == nil {
			out.played = append(out.played, command)
		} else if out.Mistake == nil {
			out.Mistake = err
		}
	}
	for _, n := range s.World().Nodes() {
		out.Spooled += n.Spooled()
	}
	return out
}

// GCPercent suits a process that plays stories: little lives long there, and by the default the
// collector takes a third of the time.
const GCPercent = 800

// Sweep calls f for so many seeds from first on, on all processors, until ctx ends. Seeds are begun
// in their order, and each that was begun is finished.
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
	_ = g.Wait() // none of them fails
}
