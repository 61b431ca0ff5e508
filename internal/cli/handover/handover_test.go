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

func TestAJobThatStaysComesWithItsCause(t *testing.T) {
	var out strings.Builder
	h := handOver{out: &out, jobsCause: "b has no scheduler"}
	err := h.report(&manage.Status{
		Destinations: []manage.Destination{{Name: "queue://Q", Scheduled: 1}}})
	if want := "cause   b has no scheduler"; err == nil || !strings.Contains(out.String(), want) {
		t.Errorf("report = %q, %v; want %q and an error", out.String(), err, want)
	}
}
