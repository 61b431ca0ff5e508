package admin

import (
	"math"
	"slices"

	"hopwire/internal/base/plural"
	"hopwire/internal/broker/event"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/store"
)

// RemoveJob deletes the scheduled message with that scheduledJobId.
func (a *Admin) RemoveJob(id, by string, done func(error)) {
	s := a.ingress.Scheduler()
	if s == nil {
		done(a.errNoScheduler())
		return
	}
	s.Remove(id, func(from message.Destination, err error) {
		switch {
		case err != nil:
			done(err)
		case from.IsZero():
			done(message.Errorf(message.NotFound, "broker %s has no scheduled message with the job id"+
				" %.200s", a.rt.Name, id))
		default:
			a.logWhenDurable(event.Event{Reason: message.Purged, Dest: from, By: by, Count: 1,
				Text: "scheduled message " + id + " deleted"}, func() { done(nil) })
		}
	})
}

// RemoveJobs deletes the scheduled messages that are due from fromMs to toMs since 1970.
func (a *Admin) RemoveJobs(fromMs, toMs int64, by string, done func(int64, error)) {
	s := a.ingress.Scheduler()
	if s == nil {
		done(0, a.errNoScheduler())
		return
	}
	s.RemoveAll(fromMs, toMs, func(n int64, err error) {
		a.logWhenDurable(event.Event{Reason: message.Purged, By: by, Count: n,
			Text: plural.Of(n, "scheduled message") + " deleted"}, func() { done(n, err) })
	})
}

func (a *Admin) errNoScheduler() error {
	return message.Errorf(message.IllegalState, "broker %s runs without a scheduler; set"+
		" schedulerSupport=\"true\"", a.rt.Name)
}

// EachJob calls visit with the stored jobs of the scheduler, by destination and then by time, until
// it returns false. A pattern other than the zero value selects destinations.
func (a *Admin) EachJob(pattern message.Destination, visit func(*store.Job) bool,
	done func(error)) {
	todo := slices.DeleteFunc(a.journal.JobDestinations(), func(d message.Destination) bool {
		return !pattern.IsZero() && !policy.List(pattern.Split()).Matches(d)
	})
	var read func(from store.JobKey)
	read = func(from store.JobKey) {
		if len(todo) == 0 {
			done(nil)
			return
		}
		a.journal.Storage().Jobs(store.JobRequest{Destination: todo[0], From: from,
			Until: math.MaxInt64, Count: ScanSlice, Bytes: ScanPageBytes},
			func(page store.JobPage, err error) {
				for i := 0; i < len(page.Jobs) && err == nil; i++ {
					if !visit(&page.Jobs[i]) {
						done(nil)
						return
					}
				}
				if err != nil {
					done(err)
					return
				}
				if page.Next.ID == 0 {
					todo, page.Next = todo[1:], store.JobKey{}
				}
				read(page.Next)
			})
	}
	read(store.JobKey{})
}
