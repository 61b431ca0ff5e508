package mem

import (
	"maps"
	"slices"

	"github.com/RaduBerinde/btreemap"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// jobs holds the scheduled messages of a state. The zero value has none.
type jobs struct {
	byID  map[store.JobID]*store.Job
	lists map[message.Destination]*jobList
}

// jobList is the jobs of one destination. It is never empty.
type jobList struct {
	total  store.JobTotal
	byTime *btreemap.BTreeMap[store.JobKey, *store.Job]
}

const jobTreeDegree = 16

func (s *state) putJob(j store.Job) error {
	all, to := &s.jobs, j.Message.Destination
	if all.byID[j.ID] != nil {
		return message.Errorf(message.Internal, "store: job %d was put twice", j.ID)
	}
	if all.byID == nil {
		all.byID, all.lists = map[store.JobID]*store.Job{}, map[message.Destination]*jobList{}
	}
	l := all.lists[to]
	if l == nil {
		l = &jobList{total: store.JobTotal{Destination: to},
			byTime: btreemap.New[store.JobKey, *store.Job](jobTreeDegree, store.JobKey.Compare)}
		all.lists[to] = l
	}
	all.byID[j.ID] = &j
	l.byTime.ReplaceOrInsert(j.JobKey, &j)
	l.total.Add(&j, 1)
	s.used += j.Bytes()
	return nil
}

func (s *state) deleteJob(j *store.Job) error {
	all, to := &s.jobs, j.Message.Destination
	if old := all.byID[j.ID]; old == nil || old.Due != j.Due || old.Message.Destination != to ||
		old.Bytes() != j.Bytes() {
		return message.Errorf(message.Internal, "store: job %d is deleted, but is not stored as given",
			j.ID)
	}
	l := all.lists[to]
	delete(all.byID, j.ID)
	l.byTime.Delete(j.JobKey)
	l.total.Add(j, -1)
	if l.total.Count == 0 {
		delete(all.lists, to)
	}
	s.used -= j.Bytes()
	return nil
}

func (all *jobs) clone() jobs {
	c := jobs{maps.Clone(all.byID), maps.Clone(all.lists)}
	for to, l := range c.lists {
		c.lists[to] = &jobList{l.total, l.byTime.Clone()}
	}
	return c
}

// JobTotals implements store.Store.
func (s *Store) JobTotals() (out []store.JobTotal, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	lists := s.now.jobs.lists
	for _, to := range slices.SortedFunc(maps.Keys(lists), message.Destination.Compare) {
		out = append(out, lists[to].total)
	}
	return out, s.checkOpen()
}

// Jobs implements store.Store.
func (s *Store) Jobs(r store.JobRequest) (page store.JobPage, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if j := s.now.jobs.byID[r.ID]; j != nil {
		page.Jobs = []store.Job{*j}
	}
	if l := s.now.jobs.lists[r.Destination]; l != nil && r.ID == 0 {
		var bytes int64
		for k, j := range l.byTime.Ascend(btreemap.GE(r.From), btreemap.Max[store.JobKey]()) {
			if r.Ends(len(page.Jobs), bytes, k) {
				page.Next = k
				break
			}
			page.Jobs, bytes = append(page.Jobs, *j), bytes+j.Bytes()
		}
	}
	return page, s.checkOpen()
}
