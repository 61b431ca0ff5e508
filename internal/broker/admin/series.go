package admin

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/broker/event"
)

// The times after a step, which grow with the Interval that the caller waits between two steps.
const (
	// silentAfter is when the log says that no further step has been requested.
	silentAfter = 10 * time.Second
	// holdFor is how long the consumed messages of a replay are kept beyond their time.
	holdFor = 10 * time.Minute
	// forgetAfter is when the series is forgotten. Its position stays valid.
	forgetAfter = 24 * time.Hour
	// intervalsPerTurn leaves time for the steps that the caller requests from other brokers.
	intervalsPerTurn = 10
)

// logPeriod is the time between two lines about the steps of one action.
const logPeriod = time.Minute

// maxSeries limits the actions that a broker remembers.
const maxSeries = 1000

// series is what a broker remembers between the steps of one action, in memory only. Without it the
// steps are still correct, but set the redelivered flag of all their copies.
type series struct {
	a  *Admin
	id uint64
	// scan is the latest step, which may be running.
	scan *Scan
	// reached is the sequence below which the entries may have been handled.
	reached uint64

	unlogged Result
	loggedAt time.Duration // monotonic
	endHold  func() bool   // the result of Archive.BeginReplay, or nil
	timers   [3]loop.Timer
}

// joinSeries makes a scan the running step of its series.
func (a *Admin) joinSeries(s *Scan) *series {
	x := a.series[s.next.series]
	if x == nil {
		// Unless the action begins now, an earlier run of the broker may have had this step.
		x = &series{a: a, id: s.next.series, reached: s.At.to, loggedAt: a.rt.Mono()}
		if s.Action == Copy { // the caller may have continued from the same position before
			x.reached = slices.Max(s.At.ends[:])
		}
		a.makeRoomForSeries()
		a.series[x.id] = x
	} else {
		// The broker may not have noticed yet that the caller of the last step has gone. That step's
		// copies have no flag, so none of them may follow a copy of this step.
		x.scan.abort("its step was requested again")
		x.stopTimers()
		if last := x.scan; last.By != s.By || last.Action != s.Action || last.To != s.To {
			x.takeLine("")()
		}
	}
	x.scan = s
	if s.Consumed && x.endHold == nil {
		x.endHold = a.dests.Find(s.Queue).Archive().BeginReplay()
	}
	return x
}

// makeRoomForSeries forgets the resting series whose last line in the log is oldest, if there are
// too many.
func (a *Admin) makeRoomForSeries() {
	if len(a.series) < maxSeries {
		return
	}
	isRunning := func(x *series) bool { return !x.scan.ended }
	resting := slices.DeleteFunc(slices.Collect(maps.Values(a.series)), isRunning)
	if len(resting) > 0 {
		oldest := slices.MinFunc(resting, func(x, y *series) int {
			return cmp.Or(cmp.Compare(x.loggedAt, y.loggedAt), cmp.Compare(x.id, y.id))
		})
		oldest.logSilence()
		oldest.stopTimers()
		oldest.forget()
	}
}

// endStep adds the result of a step. why says why the step has ended early, or is "". The caller
// calls log when the step is durable.
func (x *series) endStep(r Result, isLast bool, why string) (log func()) {
	x.unlogged.addStep(&r)
	if isLast {
		x.forget()
	} else {
		x.rest()
	}
	switch {
	case isLast || why != "":
		return x.takeLine(why)
	case x.a.rt.Mono()-x.loggedAt >= logPeriod:
		return x.takeLine("more steps follow")
	}
	return func() {}
}

// takeLine returns the function that logs what the steps have done since the last line.
func (x *series) takeLine(remark string) (log func()) {
	s := x.scan
	e := event.Event{Kind: event.AdminAction, Dest: s.d.Name, By: s.By, Count: x.unlogged.Done,
		Text: s.Action.summary(x.unlogged, s.To.String())}
	if remark != "" {
		e.Text += "; " + remark
	}
	x.unlogged = Result{}
	x.loggedAt = x.a.rt.Mono()
	return func() { x.a.rt.Emit(e) }
}

// logSilence logs the steps that have no line yet, because no further step may come.
func (x *series) logSilence() {
	if x.unlogged.Done > 0 {
		x.takeLine("it was interrupted, and the other messages remain")()
	}
}

// rest begins the wait for the next step.
func (x *series) rest() {
	s := x.scan
	// The scan's selection and its last message must not stay in memory for a day.
	x.scan = &Scan{d: s.d, ended: true, Action: s.Action, To: s.To, By: s.By}
	rt, turn := x.a.rt, intervalsPerTurn*s.Interval
	x.timers = [...]loop.Timer{rt.After(silentAfter+turn, x.logSilence),
		rt.After(holdFor+turn, x.release), rt.After(forgetAfter+turn, x.forget)}
}

func (x *series) stopTimers() {
	for i := range x.timers {
		loop.Stop(&x.timers[i])
	}
}

func (x *series) release() {
	if x.endHold != nil {
		x.endHold() // the steps count the messages that are gone
		x.endHold = nil
	}
}

func (x *series) forget() {
	x.release()
	delete(x.a.series, x.id)
}

// logAllSeries logs the steps that have no line yet, because the broker is stopping.
func (a *Admin) logAllSeries() {
	for _, id := range slices.Sorted(maps.Keys(a.series)) {
		a.series[id].logSilence()
	}
}
