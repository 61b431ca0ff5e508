package kahadb

import (
	"cmp"
	"slices"
)

// Job is a scheduled message; see [Content.LoadJob].
type Job struct {
	Due   int64 // ms since the epoch
	Fired int64 // how often it has fired so far
	Cron  bool  // false for the repeats that one firing of a cron entry starts

	at      location
	repeats bool
	// swept marks a job whose due time was in the range of a kindRemoveJobs record. The job is not
	// deleted yet: journal clean-up keeps only a job's last reschedule record, so the due time may
	// have been stale. A later reschedule record proves that, and clears the mark.
	swept bool
}

// jobTable is the state of the scheduler's store while it is read. Older brokers use the message id
// as the job id, so one id can have several jobs.
type jobTable map[idKey][]*Job

func (t jobTable) apply(at location, r *record) error {
	id := keyOf(r.data[fieldJobID])
	switch r.kind {
	case kindAddJob:
		job := &Job{Due: r.number[fieldJobDue], Cron: len(r.data[fieldJobCron]) > 0, at: at}
		job.repeats = job.Cron || int32(r.number[fieldJobRepeat]) != 0
		if !slices.ContainsFunc(t[id], func(j *Job) bool { return j.Due == job.Due && !j.swept }) {
			t[id] = append(t[id], job)
		}
	case kindRescheduleJob:
		if i := t.find(id, r.number[fieldJobWasDue]); i >= 0 {
			job := t[id][i]
			job.Due, job.swept = r.number[fieldJobNextDue], false
			job.Fired = int64(max(int32(r.number[fieldJobFired]), 0))
		}
	case kindRemoveJob:
		if i := t.find(id, r.number[fieldJobWasDue]); i >= 0 {
			if t[id] = slices.Delete(t[id], i, i+1); len(t[id]) == 0 {
				delete(t, id)
			}
		}
	case kindRemoveJobs:
		for _, jobs := range t {
			for _, j := range jobs {
				j.swept = j.swept || r.number[fieldJobsFrom] <= j.Due && j.Due <= r.number[fieldJobsUntil]
			}
		}
	case kindDestroyScheduler:
		clear(t)
	}
	return nil
}

// find returns the index of the job that is due at a time, or -1.
func (t jobTable) find(id idKey, due int64) int {
	const anyTime = -1
	i := slices.IndexFunc(t[id], func(j *Job) bool {
		return !j.swept && (j.Due == due || due == anyTime)
	})
	if i < 0 { // the record that set this time may have been cleaned up
		i = slices.IndexFunc(t[id], func(j *Job) bool { return j.repeats })
	}
	return i
}

// list returns the jobs in the order in which they were scheduled.
func (t jobTable) list() (all []*Job) {
	for _, jobs := range t {
		for _, j := range jobs {
			if !j.swept {
				all = append(all, j)
			}
		}
	}
	slices.SortFunc(all, func(a, b *Job) int { return cmp.Compare(a.at, b.at) })
	return all
}
