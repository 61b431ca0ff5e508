package storetest

import (
	"math"
	"math/rand/v2"
	"slices"

	"pgregory.net/rapid"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// jobDestinations are ordered by name. Two differ only in their kind, and one name extends another.
var jobDestinations = slices.SortedFunc(slices.Values([]message.Destination{
	{Kind: message.Queue, Name: "a"}, {Kind: message.Queue, Name: "a.b"},
	{Kind: message.Topic, Name: "a"}}), message.Destination.Compare)

// jobModel is the jobs that a store must have.
type jobModel struct {
	r      *rand.Rand
	jobs   []*store.Job
	lastID store.JobID
}

// batch puts, deletes and reschedules some jobs.
func (m *jobModel) batch() *store.Batch {
	b := &store.Batch{}
	for range 1 + m.r.IntN(8) {
		var j store.Job
		if len(m.jobs) > 0 && m.r.IntN(2) == 0 {
			i := m.r.IntN(len(m.jobs))
			j = *m.jobs[i]
			b.Ops = append(b.Ops, store.Op{Kind: store.DeleteJob, Job: m.jobs[i]})
			m.jobs = slices.Delete(m.jobs, i, i+1)
			if m.r.IntN(2) == 0 {
				continue
			}
			j.Fired++
		} else {
			m.lastID++
			j = store.Job{ID: m.lastID, Kind: store.JobKind(m.r.IntN(3)),
				Subscription: store.DestID(m.r.IntN(3)), Message: Message(m.r, m.r.IntN(10) == 0)}
			j.Message.Destination = jobDestinations[m.r.IntN(len(jobDestinations))]
		}
		j.Due = m.time()
		m.jobs = append(m.jobs, &j)
		b.Ops = append(b.Ops, store.Op{Kind: store.PutJob, Job: &j})
	}
	return b
}

// time returns one of a few times, so that jobs often have the same.
func (m *jobModel) time() int64 { return m.r.Int64N(6) << (20 * m.r.IntN(3)) }

func (m *jobModel) verify(t *rapid.T, s store.JobReader) {
	slices.SortFunc(m.jobs, func(a, b *store.Job) int { return a.Compare(b.JobKey) })
	totals, err := s.JobTotals()
	if err != nil {
		t.Fatal("totals:", err)
	}
	for _, to := range jobDestinations {
		want := store.JobTotal{Destination: to}
		for _, j := range m.jobs {
			if j.Message.Destination == to {
				want.Add(j, 1)
			}
		}
		if want.Count > 0 {
			if len(totals) == 0 || totals[0].LastID < want.LastID {
				t.Fatalf("totals %+v, want first %+v", totals, want)
			}
			want.LastID = totals[0].LastID
			if totals[0] != want {
				t.Fatalf("total %+v, want %+v", totals[0], want)
			}
			totals = totals[1:]
		}
		m.verifyPage(t, s, store.JobRequest{Destination: to, Until: math.MaxInt64})
		m.verifyPage(t, s, store.JobRequest{Destination: to, Until: m.time(), Count: m.r.IntN(4),
			From:  store.JobKey{Due: m.time(), ID: store.JobID(m.r.IntN(int(m.lastID) + 1))},
			Bytes: m.r.Int64N(2000)})
	}
	if len(totals) > 0 {
		t.Fatalf("totals of destinations without jobs: %+v", totals)
	}
	m.verifyPage(t, s, store.JobRequest{ID: 1 + store.JobID(m.r.IntN(int(m.lastID)+1))})
}

func (m *jobModel) verifyPage(t *rapid.T, s store.JobReader, r store.JobRequest) {
	var want []*store.Job
	var next store.JobKey
	var bytes int64
	for _, j := range m.jobs {
		switch {
		case j.ID == r.ID:
			want = append(want, j)
		case j.Message.Destination != r.Destination || j.Compare(r.From) < 0 || next.ID != 0:
		case j.Due > r.Until, r.Count > 0 && len(want) == r.Count, r.Bytes > 0 && bytes >= r.Bytes:
			next = j.JobKey
		default:
			want, bytes = append(want, j), bytes+j.Bytes()
		}
	}
	page, err := s.Jobs(r)
	if err != nil || len(page.Damaged) > 0 || len(page.Jobs) != len(want) || page.Next != next {
		t.Fatalf("%+v: %+v, %v; want %d jobs and next %v", r, page, err, len(want), next)
	}
	for i, got := range page.Jobs {
		if err := SameMessage(got.Message, want[i].Message); err != nil {
			t.Fatalf("%+v: job %d: %v", r, got.ID, err)
		}
		got.Message = want[i].Message
		if got != *want[i] {
			t.Fatalf("%+v: job %+v, want %+v", r, got, want[i])
		}
	}
}

// jobsMatchModel changes jobs, sometimes in a full store, and reads them before and after a crash.
func jobsMatchModel(t *rapid.T, w World) {
	m := &jobModel{r: rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0))}
	s := open(t, w)
	for range rapid.IntRange(1, 8).Draw(t, "applies") {
		batches := []*store.Batch{m.batch(), m.batch()}
		if m.r.IntN(8) == 0 && batches[0].Puts() {
			w.SetFull(true)
			if err := s.Apply(batches); message.KindOf(err) != message.Limit {
				t.Fatalf("apply of jobs to a full store: %v, want a Limit error", err)
			}
			w.SetFull(false)
		}
		apply(t, s, batches...)
		m.verify(t, s)
	}
	crashed := w.Crash(m.r)
	closeStore(t, s)
	s = open(t, crashed)
	m.verify(t, s)
	apply(t, s, m.batch())
	m.verify(t, s)
	closeStore(t, s)
}
