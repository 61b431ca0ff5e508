package monitoring

import (
	"net/http"
	"net/url"
	"strings"
	"testing"

	"hopwire/internal/server"
	"hopwire/test/kit/proxy"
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

func TestAScalerWaitsLessForASilentBrokerThanKEDADoes(t *testing.T) {
	t.Parallel()
	a := start(t, "")
	link := proxy.Start(t, strings.TrimPrefix(a.openWire, "tcp://"))
	b := startWith(t, configuration("b", inMemory, bridgeTo(&site{openWire: link.URL()}, "")),
		server.HTTPOptions{})
	a.post("/api/message/jobs?type=queue", "body=x")
	wait.For(t, wait.Timeout, "the peer's message", func() (string, bool) {
		body := b.get("/api/v1/backlog?queue=jobs").body
		return body, strings.Contains(body, `"messages":1,`)
	})
	link.Stall(proxy.Both)
	defer link.Heal()
	got := b.get("/api/v1/backlog?queue=jobs")
	if got.status != http.StatusOK || !strings.Contains(got.body, "no answer within 2s") {
		t.Errorf("%d %s, want an answer that has waited for 2s", got.status, got.body)
	}
}
