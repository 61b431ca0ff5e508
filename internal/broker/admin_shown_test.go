package broker

import (
	"slices"
	"testing"

	"hopwire/internal/broker/admin"
	"hopwire/internal/broker/dest"
	"hopwire/internal/domain/message"
	"hopwire/test/kit/must"
)

func TestAnEntryIsOneMessageAndIsFoundWithoutReadingTheOthers(t *testing.T) {
	h := restartedWithBacklog(t, queueQ, 3000)
	for range 2 {
		h.apply(admin.Request{Action: admin.Copy, Queue: queueQ, To: queueTo})
	}
	h = h.crashAndRestart()
	var second admin.Listed // of the two copies of message 2000
	h.apply(admin.Request{Action: admin.List, Queue: queueTo, Skip: 4999,
		Visit: func(l admin.Listed) bool { second = l; return false }})
	got := h.apply(admin.Request{Action: admin.Delete, Queue: queueTo,
		Entries: map[uint64]bool{second.Entry: true}})
	if got.Done != 1 || got.Examined != 1 {
		t.Errorf("deleting one entry: %+v", got)
	}
	want := slices.Concat(numbers(1, 3000), numbers(1, 1999), numbers(2001, 3000))
	if !slices.Equal(bodiesOf(h.listed(queueTo)), want) {
		t.Error("another message was deleted")
	}
}

func TestACutoffSparesLaterMessagesOfEveryPriority(t *testing.T) {
	h := startBroker(t, nil, withPriorities)
	unchanged := func(*message.Message) {}
	h.connect("early", "early", "", nil).sendPriorities(queueQ, 3000, unchanged)
	cutoff := must.Get(dest.ParseCutoff(h.b.Cutoff(queueQ).String()))(t)
	h.connect("late", "late", "", nil).sendPriorities(queueQ, 100, unchanged)
	if got := h.apply(admin.Request{Queue: queueQ, Cutoff: cutoff}); got.Done != 3000 {
		t.Errorf("the purge: %+v", got)
	}
	left := h.listed(queueQ)
	isEarly := func(m *message.Message) bool { return m.ID.Producer.Connection != "late" }
	if len(left) != 100 || slices.ContainsFunc(left, isEarly) {
		t.Errorf("%d messages are left, want the 100 late ones", len(left))
	}
}
