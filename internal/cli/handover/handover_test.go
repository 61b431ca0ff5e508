package handover

import (
	"strings"
	"testing"

	"hopwire/internal/manage"
)

func TestProgressCountsItemsApartFromMessages(t *testing.T) {
	got := new(handOver).describeWait([]string{"s: 0 messages", "t", "u"}, nil)
	if want := "waiting for 3 items in the store; the first is s: 0 messages"; got != want {
		t.Errorf("progress = %q, want %q", got, want)
	}
}

func TestAJobThatStaysComesWithAdvice(t *testing.T) {
	var out strings.Builder
	h := handOver{out: &out}
	err := h.report(&manage.Status{
		Destinations: []manage.Destination{{Name: "queue://Q", Scheduled: 1}}})
	if want := "must be due or removed first"; err == nil || !strings.Contains(out.String(), want) {
		t.Errorf("report = %q, %v; want %q and an error", out.String(), err, want)
	}
}
