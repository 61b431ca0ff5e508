package journal

import (
	"fmt"
	"slices"
	"time"

	"hopwire/internal/store"
)

// A job that hopwire hand-over has brought from another broker gets a new number in this store, but
// clients still name it by its first number. A record for each such job leads from the first number
// to the present one. The record outlasts the job for a while, so that a hand-over that was
// interrupted and is repeated cannot bring a job again which has fired meanwhile.

const (
	movedJobsPrefix = "movedJobs/"
	movedJobKey     = movedJobsPrefix + "%d/%x" // the first number and the origin
	movedJobValue   = "%d %d"                   // movedJob.id and movedJob.arrivedAt

	// MovedJobMemory is how long after its arrival a moved job is recognised, even if it has ended.
	MovedJobMemory = 7 * 24 * time.Hour
	movedJobSweep  = 24 * time.Hour
)

// MovedJobKey identifies one move of a job.
type MovedJobKey struct {
	First  store.JobID // the number in the id that clients know
	Origin uint64      // a hash of the broker that the job has left, and of the job's key there
}

type movedJob struct {
	origin    uint64
	id        store.JobID // 0 once the job has ended
	arrivedAt int64       // ms since 1970
}

// HasMovedJob reports whether a job has arrived before.
func (j *Journal) HasMovedJob(k MovedJobKey) bool {
	return slices.ContainsFunc(j.jobs.moved[k.First],
		func(x movedJob) bool { return x.origin == k.Origin })
}

// AddMovedJob records, in the open write group, the number that a job has got in this store.
func (j *Journal) AddMovedJob(k MovedJobKey, id store.JobID) {
	x := movedJob{origin: k.Origin, id: id, arrivedAt: j.rt.Wall()}
	j.listMovedJob(k.First, x)
	j.saveMovedJob(k.First, x)
}

// EndMovedJob records, in the open write group, that a moved job has been deleted for good.
func (j *Journal) EndMovedJob(first, id store.JobID) {
	for i := range j.jobs.moved[first] {
		if x := &j.jobs.moved[first][i]; x.id == id {
			x.id = 0
			j.saveMovedJob(first, *x)
		}
	}
}

// JobNumbers returns the numbers under which the store may have a job whose id has the given one.
func (j *Journal) JobNumbers(inID store.JobID) []store.JobID {
	if inID == 0 { // the store would take it as a request for a page
		return nil
	}
	numbers := []store.JobID{inID}
	for _, x := range j.jobs.moved[inID] {
		if x.id != 0 && x.id != inID {
			numbers = append(numbers, x.id)
		}
	}
	return numbers
}

func (j *Journal) listMovedJob(first store.JobID, x movedJob) {
	if j.jobs.moved == nil {
		j.jobs.moved = map[store.JobID][]movedJob{}
		j.rt.After(movedJobSweep, j.sweepMovedJobs)
	}
	j.jobs.moved[first] = append(j.jobs.moved[first], x)
}

func (j *Journal) saveMovedJob(first store.JobID, x movedJob) {
	j.PutRecord(fmt.Sprintf(movedJobKey, first, x.origin),
		fmt.Appendf(nil, movedJobValue, x.id, x.arrivedAt), nil)
}

func (j *Journal) isForgotten(x movedJob) bool {
	return x.id == 0 && j.rt.Wall()-x.arrivedAt >= MovedJobMemory.Milliseconds()
}

// sweepMovedJobs deletes the records that are no longer needed.
func (j *Journal) sweepMovedJobs() {
	var keys []string
	for first, list := range j.jobs.moved {
		for _, x := range list {
			if j.isForgotten(x) {
				keys = append(keys, fmt.Sprintf(movedJobKey, first, x.origin))
			}
		}
		if list = slices.DeleteFunc(list, j.isForgotten); len(list) > 0 {
			j.jobs.moved[first] = list
		} else {
			delete(j.jobs.moved, first)
		}
	}
	slices.Sort(keys) // the order of a map is random, and the simulation must be repeatable
	for _, key := range keys {
		j.DeleteRecord(key)
	}
	if len(j.jobs.moved) == 0 {
		j.jobs.moved = nil
		return
	}
	j.rt.After(movedJobSweep, j.sweepMovedJobs)
}

// restoreMovedJob reports whether a record is readable and still needed.
func (j *Journal) restoreMovedJob(r *store.Record) bool {
	var first store.JobID
	var x movedJob
	_, keyErr := fmt.Sscanf(r.Key, movedJobKey, &first, &x.origin)
	_, valueErr := fmt.Sscanf(string(r.Value), movedJobValue, &x.id, &x.arrivedAt)
	if keyErr != nil || valueErr != nil || j.isForgotten(x) {
		return false
	}
	j.listMovedJob(first, x)
	return true
}
