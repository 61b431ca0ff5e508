package admin

import (
	"hopwire/internal/broker/dest"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// Retained calls done with the retained message of a topic, which must not be modified, or with
// nil.
func (a *Admin) Retained(topic message.Destination, done func(*message.Message)) {
	d := a.dests.Find(topic)
	if d == nil || d.Retained() == nil || d.Retained().Expired(a.rt.Wall()) {
		done(nil)
		return
	}
	if t := (dest.Target{Dest: d, Message: d.Retained()}); t.IsPagedOut() {
		t.PageIn(done)
	} else {
		done(t.Message)
	}
}

// Job reads one stored job of the scheduler. number is the one in its id, which a job from another
// broker may share, so hasID selects the job. done gets nil if there is none.
func (a *Admin) Job(number store.JobID, hasID func(*store.Job) bool, done func(*store.Job, error)) {
	a.findJob(a.journal.JobNumbers(number), hasID, done)
}

func (a *Admin) findJob(numbers []store.JobID, hasID func(*store.Job) bool,
	done func(*store.Job, error)) {
	if len(numbers) == 0 {
		done(nil, nil)
		return
	}
	a.journal.Storage().Jobs(store.JobRequest{ID: numbers[0]}, func(page store.JobPage, err error) {
		switch {
		case err != nil:
			done(nil, err)
		case len(page.Jobs) > 0 && hasID(&page.Jobs[0]):
			done(&page.Jobs[0], nil)
		default:
			a.findJob(numbers[1:], hasID, done)
		}
	})
}
