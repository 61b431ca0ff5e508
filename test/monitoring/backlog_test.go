package monitoring

import (
	"net/http"
	"net/url"
	"strings"
	"testing"

	"hopwire/internal/server"
	"hopwire/test/kit/wait"
)

func TestAScalerReadsTheMessagesOfAWholeNetworkOnAnyBroker(t *testing.T) {
	t.Parallel()
	named := func(name string, peer *site) *site {
		return startWith(t, configuration(name, inMemory, bridgeTo(peer, `duplex="true"`)),
			server.HTTPOptions{Messages: true})
	}
	a := start(t, "")
	b := named("b", a)
	c := named("c", b)
	expect := func(messages string) {
		t.Helper()
		want := `{"queue":"queue://jobs","messages":` + messages + `,"unanswered":[]}`
		for _, s := range []*site{a, b, c} {
			wait.For(t, wait.Timeout, want, func() (string, bool) {
				got := s.get("/api/v1/backlog?queue=jobs")
				return got.body, got.status == http.StatusOK && strings.TrimSpace(got.body) == want
			})
		}
	}
	expect("0") // the queue does not exist yet
	for _, s := range []*site{a, a, b} {
		s.post("/api/message/jobs?type=queue", "body=x")
	}
	expect("3")
	for _, name := range []string{"", "topic://jobs", "jobs.>", "jobs,other", "jobs?a=b"} {
		if got := a.get("/api/v1/backlog?queue=" + url.QueryEscape(name)); got.status/100 != 4 {
			t.Errorf("%q: %d %s, want a refusal", name, got.status, got.body)
		}
	}
}
