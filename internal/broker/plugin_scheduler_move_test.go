package broker

import (
	"strings"
	"testing"
	"time"

	"hopwire/internal/broker/journal"
	"hopwire/internal/broker/plugin/scheduler"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/store"
	"hopwire/test/kit/must"
)

func isLeaving(o *Options) {
	o.ID = "ID:leaver"
	o.Scheduler.IsLeaving = true
}

// request returns the client's next request to the scheduler.
func (g *testClient) request(action string, props ...any) *message.Message {
	return g.scheduled(topicNamed(scheduler.ManagementName), int64(1000+g.lastCommand),
		append(props, actionKey, action)...)
}

// exportRecords returns the replies of a broker in its last run, without the last, empty one.
func (h *testBroker) exportRecords() []*message.Message {
	replies := h.watch("exporter", queueNamed("replies"))
	m := replies.request(network.ExportRecordsAction)
	m.ReplyTo = queueNamed("replies")
	replies.mustDo(m)
	return replies.got[:len(replies.got)-1]
}

func (g *testClient) importJob(reply *message.Message) *message.Throwable {
	origin, _ := reply.Property(network.JobOriginProperty)
	m := g.request(network.ImportAction, network.JobOriginProperty, origin)
	m.Content = reply.Content
	return g.do(m)
}

// leaverWithJob returns a broker in its last run that has one job for Q, with these properties.
func leaverWithJob(t *testing.T, props ...any) *testBroker {
	h := startBroker(t, nil, withScheduler())
	g := h.connect("p", "p", "p", nil)
	g.mustDo(g.scheduled(queueNamed("Q"), 1, props...))
	return h.restartWith(withScheduler(isLeaving))
}

func TestALeavingBrokerFiresItsJobsOnlyAfterItIsToldToResume(t *testing.T) {
	h := leaverWithJob(t, delayKey, 1000)
	w := h.watch("c", queueNamed("Q"))
	h.advance(time.Minute)
	w.want("")
	w.mustDo(w.request(network.ResumeAction))
	h.advance(time.Second)
	if len(w.got) != 1 {
		t.Errorf("%d deliveries, want 1", len(w.got))
	}
}

func TestARepeatedImportBringsAJobOnceEvenAfterItHasFired(t *testing.T) {
	reply := leaverWithJob(t, delayKey, 5000, periodKey, 1000, repeatKey, 1).exportRecords()[0]
	h := startBroker(t, nil, withScheduler())
	importAgain := func(wantJobs int) {
		t.Helper()
		h = h.restartWith(withScheduler())
		if e := h.connect("i", "i", "i", nil).importJob(reply); e != nil {
			t.Fatal(e)
		}
		h.wantJobs(queueNamed("Q"), wantJobs)
	}
	importAgain(1)
	importAgain(1)
	w := h.watch("c", queueNamed("Q"))
	h.advance(time.Minute)
	w.want("1@5 1@6")
	if strings.Contains(string(w.got[0].Properties), "hopwire") {
		t.Errorf("the consumer sees an internal property: %q", w.got[0].Properties)
	}
	importAgain(0)

	h.advance(journal.MovedJobMemory + 24*time.Hour)
	for _, r := range must.Get(store.AllRecords(h.disk))(t) {
		if strings.HasPrefix(r.Key, "movedJobs/") {
			t.Errorf("the record %s is still stored", r.Key)
		}
	}
}

func TestAMovedJobKeepsItsRepeatsAboveTheLimitOfItsNewBroker(t *testing.T) {
	reply := leaverWithJob(t, delayKey, 5000, periodKey, 1000, repeatKey, 2).exportRecords()[0]
	h := startBroker(t, nil, withScheduler(func(o *Options) { o.Scheduler.MaxRepeat = 1 }))
	if e := h.connect("i", "i", "i", nil).importJob(reply); e != nil {
		t.Fatal(e)
	}
	w := h.watch("c", queueNamed("Q"))
	h.advance(time.Minute)
	w.want("1@5 1@6 1@7")
}

// Both brokers give their first job the same number.
func TestAMovedJobAndALocalJobWithOneNumberAreRemovedByTheirOwnIDs(t *testing.T) {
	reply := leaverWithJob(t, delayKey, 5000).exportRecords()[0]
	h := startBroker(t, nil, withScheduler())
	g := h.connect("o", "o", "o", nil)
	g.mustDo(g.scheduled(queueNamed("own"), 1, delayKey, 5000))
	if e := g.importJob(reply); e != nil {
		t.Fatal(e)
	}
	id, _ := reply.Property(jobIDKey)
	if numbers := h.b.journal.JobNumbers(scheduler.ParseJobID(id.(string))); len(numbers) != 2 {
		t.Fatalf("the job may have the numbers %v, want two", numbers)
	}
	g.mustDo(g.request("REMOVE", jobIDKey, id))
	h.wantJobs(queueNamed("Q"), 0)
	h.wantJobs(queueNamed("own"), 1)
}

func TestAnImportIsRefusedWithoutThePermissionsOfABridge(t *testing.T) {
	reply := leaverWithJob(t, delayKey, 5000).exportRecords()[0]
	damaged := reply.Clone()
	damaged.Content = reply.Content[:len(reply.Content)/2]
	_, onlyManagement := withRules("u all topic://>")
	for want, c := range map[string]struct {
		change func(*Options)
		reply  *message.Message
	}{
		"peerGroups": {func(o *Options) { o.PeerGroups = []string{"bridges"} }, reply},
		"queue://Q":  {onlyManagement, reply},
		"no job":     {func(*Options) {}, damaged},
	} {
		h := startBroker(t, nil, withScheduler(c.change))
		if e := h.connect("u", "u", "u", nil).importJob(c.reply); e == nil ||
			!strings.Contains(e.Message, want) {
			t.Errorf("the refusal is %v, want one with %q", e, want)
		}
		h.wantJobs(queueNamed("Q"), 0)
	}
}

func TestOnlyALeavingBrokerExportsRecords(t *testing.T) {
	g := startBroker(t, nil, withScheduler()).connect("u", "u", "u", nil)
	m := g.request(network.ExportRecordsAction)
	m.ReplyTo = queueNamed("replies")
	if e := g.do(m); e == nil || !strings.Contains(e.Message, "only for hopwire hand-over") {
		t.Errorf("the refusal is %v", e)
	}
}
