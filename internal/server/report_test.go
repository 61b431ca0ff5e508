package server

import (
	"net/url"
	"slices"
	"strings"
	"testing"

	"hopwire/internal/broker/event"
	"hopwire/internal/broker/failure"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/manage/control"
	"hopwire/internal/manage/operate"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

func hangUntil(release <-chan struct{}, hangs chan<- struct{}) {
	close(hangs)
	<-release
}

func TestAReportShowsWhereTheLoopHangs(t *testing.T) {
	t.Parallel()
	b := run(t, `persistent="false"`, "",
		Options{NoControl: true, HTTP: HTTPOptions{Address: "127.0.0.1:0"}})
	release := make(chan struct{})
	defer close(release)
	hangs := make(chan struct{})
	b.loop.Post(func() { hangUntil(release, hangs) })
	<-hangs

	remote := control.DialURL(must.Get(url.Parse(b.HTTPURLs()[0]))(t), nil)
	must.Get(remote.Identify(t.Context()))(t)
	var missing []string
	for _, f := range must.Get(remote.Report(t.Context(), operate.ReportQuery{}))(t).Files {
		if f.Error != "" {
			missing = append(missing, f.Name)
		}
		if f.Name == "goroutines.txt" && !strings.Contains(string(f.Data), "hangUntil") {
			t.Errorf("goroutines.txt lacks the function that hangs:\n%s", f.Data)
		}
	}
	if want := []string{"status.json", "findings.json"}; !slices.Equal(missing, want) {
		t.Errorf("missing files = %q, want %q", missing, want)
	}
}

func TestAReportLeavesOutTheExceptionsOfConsumers(t *testing.T) {
	b := operated(t, "", "")
	b.loop.Call(t.Context(), func() {
		e := event.Event{Kind: event.DeadLettered, Count: 1, Text: "ID:1: cannot parse PLANTED",
			Dest: message.Destination{Kind: message.Queue, Name: "orders"}}
		b.onCoreEvent(e)
		e.Kind = event.MessageDropped
		e.Reason = message.Poisoned
		b.onCoreEvent(e)
		b.core.Fail(failure.Failure{Reason: e.Reason, Dest: e.Dest, Text: e.Text})
	})
	wait.For(t, wait.Timeout, "the events in the log, the findings and the history",
		func() (string, bool) {
			var have []string
			for _, f := range must.Get(b.Report(t.Context(), operate.ReportQuery{}))(t).Files {
				if strings.Contains(string(f.Data), "PLANTED") {
					t.Fatalf("%s quotes the exception:\n%s", f.Name, f.Data)
				}
				if strings.Contains(string(f.Data), "queue://orders") {
					have = append(have, f.Name)
				}
			}
			return strings.Join(have, " "), len(have) >= 3
		})
	_, err := b.Report(manage.ReadOnly(t.Context()), operate.ReportQuery{})
	if message.KindOf(err) != message.Denied {
		t.Errorf("error for a read-only operator = %v, want a denial", err)
	}
}
