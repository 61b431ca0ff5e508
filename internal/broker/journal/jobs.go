package journal

import (
	"maps"
	"slices"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// JobList is what the broker keeps in memory of one destination's scheduled messages. It exists
// while there are any, whether or not the destination does and the scheduler runs.
type JobList struct {
	store.JobTotal // including the changes that are not durable yet

	// The scheduler sets these for status and explanations.
	Due     int64          // no job is due earlier; ms since the epoch, 0 if unknown
	Delayed message.Reason // why jobs that are due do not fire, or ""
}

// jobTotals counts the scheduled messages of a broker.
type jobTotals struct {
	lists map[message.Destination]*JobList
	bytes int64
	moved map[store.JobID][]movedJob // by their first number; nil while there are none
}

// RestoreJobs takes the totals of the jobs that the store has at startup.
func (j *Journal) RestoreJobs(totals []store.JobTotal) {
	for _, t := range totals {
		j.jobList(t.Destination).JobTotal = t
		j.jobs.bytes += t.Bytes
		j.rt.SkipSequences(int64(t.LastID)) // in case a repair has lost MetaNextSequence
	}
}

func (j *Journal) jobList(to message.Destination) *JobList {
	l := j.jobs.lists[to]
	if l == nil {
		if j.jobs.lists == nil {
			j.jobs.lists = map[message.Destination]*JobList{}
		}
		l = &JobList{Destination: to}
		j.jobs.lists[to] = l
	}
	return l
}

// NewJobID allocates a job id. It is a broker sequence, so that a restart does not reuse it.
func (j *Journal) NewJobID() store.JobID {
	n := j.rt.NextSequence()
	j.reserveBrokerSequence(n)
	return store.JobID(n)
}

// PutJob stores a job, which must not be modified afterwards.
func (j *Journal) PutJob(job *store.Job) {
	o := j.change(nil, nil, &store.Op{Kind: store.PutJob, Job: job}, job.Message.Size())
	j.addPending(o.group, o.size)
	j.puts++
	j.countJob(job, 1)
}

// DeleteJob deletes a durable job.
func (j *Journal) DeleteJob(job *store.Job) {
	j.change(nil, nil, &store.Op{Kind: store.DeleteJob, Job: job}, 0)
	j.countJob(job, -1)
}

func (j *Journal) countJob(job *store.Job, sign int64) {
	l := j.jobList(job.Message.Destination)
	l.Add(job, sign)
	if l.Count <= 0 {
		delete(j.jobs.lists, l.Destination)
	}
	j.jobs.bytes += sign * job.Bytes()
}

// JobsOf returns the list of a destination, or nil if it has no jobs.
func (j *Journal) JobsOf(to message.Destination) *JobList { return j.jobs.lists[to] }

// JobCount returns the number of a destination's jobs.
func (j *Journal) JobCount(to message.Destination) int64 {
	if l := j.jobs.lists[to]; l != nil {
		return l.Count
	}
	return 0
}

// JobDestinations returns the destinations that have jobs, ordered by name.
func (j *Journal) JobDestinations() []message.Destination {
	return slices.SortedFunc(maps.Keys(j.jobs.lists), message.Destination.Compare)
}

// JobBytes returns the size of all jobs; see store.Job.Bytes.
func (j *Journal) JobBytes() int64 { return j.jobs.bytes }
