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

// Job reads one stored job of the scheduler. done gets nil if there is none with that id.
func (a *Admin) Job(id store.JobID, done func(*store.Job, error)) {
	if id == 0 { // the store would take it as a request for a page
		done(nil, nil)
		return
	}
	a.journal.Storage().Jobs(store.JobRequest{ID: id}, func(page store.JobPage, err error) {
		if err != nil || len(page.Jobs) == 0 {
			done(nil, err)
			return
		}
		done(&page.Jobs[0], nil)
	})
}
