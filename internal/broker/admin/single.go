package admin

import (
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// Retained returns the retained message of a topic, which must not be modified, or nil.
func (a *Admin) Retained(topic message.Destination) *message.Message {
	d := a.dests.Find(topic)
	if d == nil || d.Retained() == nil || d.Retained().Expired(a.rt.Wall()) {
		return nil
	}
	return d.Retained()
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
