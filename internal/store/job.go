package store

import (
	"cmp"

	"hopwire/internal/domain/message"
)

// JobID identifies a job within a store. It is never 0.
type JobID uint64

// JobKey is a job's position among the jobs of its destination.
type JobKey struct {
	Due int64 // when it fires next, in ms since the epoch; not negative
	ID  JobID
}

// Compare orders jobs by time, and those of the same time by id.
func (k JobKey) Compare(o JobKey) int {
	return cmp.Or(cmp.Compare(k.Due, o.Due), cmp.Compare(k.ID, o.ID))
}

// JobKind says where a job comes from. The values are stored.
type JobKind uint8

// The kinds of jobs.
const (
	JobSent       JobKind = iota // a producer has scheduled it
	JobSeries                    // the repeats that follow one time of a cron entry
	JobRedelivery                // the redelivery plugin has scheduled it
)

// Job is a scheduled message. Jobs are independent of headers: their destination need not exist,
// and DropDestination leaves them alone.
type Job struct {
	JobKey
	Kind  JobKind
	Fired int64 // how often it has fired so far
	// Subscription is the durable subscription that a redelivery is for, or 0.
	Subscription DestID
	// Message has the schedule in its properties. Its Destination is not a composite.
	Message *message.Message
}

// jobOverheadBytes stands for a job's keys and message headers.
const jobOverheadBytes = 512

// Bytes returns the size that the job counts for. Unlike Message.Size, it is the same after a read.
func (j *Job) Bytes() int64 {
	return jobOverheadBytes + int64(len(j.Message.Properties)+len(j.Message.Content))
}

// JobTotal sums up the jobs of one destination.
type JobTotal struct {
	Destination message.Destination
	Count       int64
	Bytes       int64
	LastID      JobID // none of the jobs has a higher id
}

// Add counts a job in (sign 1) or out (sign -1).
func (t *JobTotal) Add(j *Job, sign int64) {
	t.Count += sign
	t.Bytes += sign * j.Bytes()
	t.LastID = max(t.LastID, j.ID)
}

// JobRequest asks for the one job with that ID or, if ID is 0, for a page of the jobs of
// Destination, from the position From up to and including the time Until. A page ends with its
// Count-th job, or with the job that brings its size to Bytes; zero means no limit.
type JobRequest struct {
	ID          JobID
	Destination message.Destination
	From        JobKey
	Until       int64
	Count       int
	Bytes       int64
}

// Ends reports whether a page that has count jobs of the given size ends before the job at next.
func (r *JobRequest) Ends(count int, bytes int64, next JobKey) bool {
	return next.Due > r.Until || r.Count > 0 && count >= r.Count || r.Bytes > 0 && bytes >= r.Bytes
}

// JobPage is the answer to a JobRequest.
type JobPage struct {
	Jobs []Job // ascending
	// Next is the position of the destination's first job after the page, whatever its time. Its ID
	// is 0 if there is none, and if the request was for an ID.
	Next JobKey
	// Damaged has a Corrupt error for each job of the page that cannot be read. These count towards
	// the page's Count.
	Damaged []error
}

// JobReader is the part of a Store that reads jobs. PutJob and DeleteJob write them.
type JobReader interface {
	// JobTotals lists the destinations that have jobs, ordered by name. The broker calls it once, at
	// start, so it must not take longer with more jobs.
	JobTotals() ([]JobTotal, error)
	// Jobs reads jobs. It sees every batch that was applied before the call.
	Jobs(r JobRequest) (JobPage, error)
}

// Jobs reads jobs.
func (c *Committer) Jobs(r JobRequest, done func(JobPage, error)) {
	queueRead(c, done, func() (JobPage, error) { return c.store.Jobs(r) })
}
