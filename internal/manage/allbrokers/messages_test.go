package allbrokers_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"testing"

	"hopwire/client"
	"hopwire/internal/manage/allbrokers"
	"hopwire/internal/server"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

func TestTheMessagesOfAQueueAreReadAndChangedOnAllBrokers(t *testing.T) {
	t.Parallel()
	a, b, c := chain(t)
	for _, n := range []*node{a, b, c} {
		n.send("Q", 4)
	}
	for query, want := range map[string]string{
		"offset=3&limit=6":                          "a-3 b-0 b-1 b-2 b-3 c-0 true",
		"offset=4&limit=4":                          "b-0 b-1 b-2 b-3 true",
		"offset=8&limit=4":                          "c-0 c-1 c-2 c-3 false",
		"offset=3&limit=2&selector=JMSPriority%3D1": "b-3 c-1 true",
	} {
		page, got := get[allbrokers.MessagePage](c, "/all/messages?queue=Q&"+query), ""
		for _, m := range page.Items {
			got += m.Broker + m.Body.Text[1:] + " "
		}
		got += fmt.Sprint(page.More)
		if got != want || page.Total != 12 {
			t.Errorf("%s: %s of %d, want %s", query, got, page.Total, want)
		}
	}
	lines := a.expect("/all/messages/export?queue=Q", "", http.StatusOK, `"a-0".*"c-3"}\n$`)
	if strings.Count(lines, "\n") != 12 {
		t.Errorf("the export is\n%s", lines)
	}
	a.expect("/all/messages/search?queue=Q&selector=(", "", http.StatusUnprocessableEntity, `selector`)

	found := get[allbrokers.SearchResult](a, "/all/messages/search?queue=Q&grep=-0")
	if found.Matched != 3 || found.Examined != 12 || found.Items[2].Broker != "c" {
		t.Fatalf("the search has found %+v", found)
	}
	c.send("Q", 1) // it matches too, but the search has not shown it
	a.expect("/all/messages/apply",
		`{"action":"move","queue":"Q","to":"R","grep":"-0","maxSequences":`+
			string(must.Get(json.Marshal(found.MaxSequences))(t))+`}`, http.StatusOK,
		`^{"complete":true,"unanswered":\[\],"total":13,"examined":13,"done":3,`)
	a.expect("/all/messages/apply", `{"action":"delete","queue":"Q","maxSequences":[]}`,
		http.StatusOK, `"done":0,`)
	a.expect("/all/messages/apply", `{"action":"delete","queue":"Q","maxSequence":9}`,
		http.StatusConflict, `belongs to one broker`)
	a.expect("/all/messages/apply", `{"action":"delete","queue":"Q","limit":4}`, http.StatusOK,
		`"done":4,.*"broker":"a"[^}]*"done":3,.*"broker":"b"[^}]*"done":1,[^}]*}\]`)
	a.expect("/all/destinations/purge", `{"name":"Q"}`, http.StatusOK,
		`"complete":true.*?"dropped":6,`)
	a.expect("/all/messages/apply", `{"action":"retry","queue":"R"}`, http.StatusOK, `"done":3,`)
	a.expect("/all/destinations/delete", `{"name":"Q"}`, http.StatusOK,
		`"complete":true.*?"dropped":3,`)
}

func TestAnActionSparesTheBrokersAndTheMessagesThatWereNotCounted(t *testing.T) {
	t.Parallel()
	a, b, c := chain(t)
	a.send("Q", 2)
	b.send("Q", 2)
	counted := get[allbrokers.OneDestination](a, "/all/destination?name=Q").Cutoffs
	body := string(must.Get(json.Marshal(allbrokers.Counted{Name: "Q", Cutoffs: counted}))(t))
	b.send("Q", 1)
	c.send("Q", 1)
	a.expect("/all/destinations/purge", body, http.StatusOK, `"complete":true.*?"dropped":4,`)
	a.expect("/all/destinations/delete", body, http.StatusOK, `"complete":false.*have arrived since`)
	a.expect("/all/destination?name=Q", "", http.StatusOK,
		`"parts":\[{"broker":"b","size":1,[^}]*},{"broker":"c","size":1,`)

	a.send("Q", 1) // the queue is new, and uses the same sequences again
	a.expect("/all/destinations/purge", body, http.StatusOK, `created anew.*?"dropped":0,`)
	a.expect("/destinations/purge", `{"name":"Q","cutoff":"1.x"}`, http.StatusConflict,
		`is not the cutoff of a queue`)
}

func TestAPauseHoldsOnABrokerThatLacksTheQueue(t *testing.T) {
	t.Parallel()
	a, _, c := chain(t)
	a.expect("/all/destinations/pause", `{"name":"Q"}`, http.StatusNotFound, ``) // it may be a typo
	a.send("Q", 1)
	a.expect("/destinations/pause", `{"name":"Q"}`, http.StatusOK, ``)
	c.await("/attention", `"subject":"queue://Q"[^}]*"it is paused on a, but not on b, c"`)

	a.expect("/all/destinations/pause", `{"name":"Q"}`, http.StatusOK,
		`"complete":true.*"a".*"b".*"c"`)
	consumer := must.Get(c.connect("worker").Consumer(t.Context(), client.Queue("Q")))(t)
	c.send("Q", 1)
	c.expect("/explain?destination=Q", "", http.StatusOK, `"size":1,"inFlight":0,.*"PAUSED"`)
	wait.For(t, wait.Timeout, "the finding to end", func() (string, bool) {
		_, findings := c.call("/attention", "")
		return findings, !strings.Contains(findings, "but not on")
	})
	a.expect("/all/destinations/resume", `{"name":"Q"}`, http.StatusOK, `"complete":true`)
	must.Get(consumer.Receive(t.Context()))(t)
}

// behindHook starts a broker whose HTTP port is announced at a proxy. The proxy calls before with
// each request.
func behindHook(t *testing.T, name string, before func(*http.Request), peers ...*node) *node {
	front := httptest.NewUnstartedServer(nil)
	n := start(t, name, server.Options{HTTP: server.HTTPOptions{
		PublicURL: "http://" + front.Listener.Addr().String()}}, peers...)
	to := must.Get(url.Parse(n.url))(t)
	proxy := &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(to) },
		ErrorHandler: func(http.ResponseWriter, *http.Request, error) {}}
	front.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		before(r)
		proxy.ServeHTTP(w, r)
	})
	front.Start()
	t.Cleanup(front.Close)
	return n
}

func TestMessagesThatCrossABridgeMeanwhileMakeTheResultIncomplete(t *testing.T) {
	t.Parallel()
	for _, request := range [][3]string{
		{"/destinations/purge", "", `{"name":"Q"}`},
		{"/messages/apply", "", `{"action":"move","queue":"Q","to":"R"}`},
		{"/messages/search", "?queue=Q", ""},
		{"/messages/export", "?queue=Q&parts=true", ""},
	} {
		a := start(t, "a", server.Options{})
		// Broker a does not have the queue at first. The messages move there just before b reads them.
		b := behindHook(t, "b", func(r *http.Request) {
			if r.URL.Path == allbrokers.Prefix+request[0] {
				must.Get(a.connect("worker").Consumer(t.Context(), client.Queue("Q")))(t)
				a.await("/destination?name=Q", `"received":3`)
			}
		}, a)
		a.await("/all/brokers", `"complete":true.*"b"`)
		b.send("Q", 3)
		a.expect("/all"+request[0]+request[1], request[2], http.StatusOK,
			`"complete":false,"unanswered":\[\],"crossed":3`)
	}
}

func TestAMessageOnBothEndsOfABridgeIsExportedOnce(t *testing.T) {
	t.Parallel()
	var cross func()
	a := start(t, "a", server.Options{})
	b := behindHook(t, "b", func(r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/export") {
			cross()
		}
	}, a)
	a.await("/all/brokers", `"complete":true.*"b"`)
	a.send("Q", 2)
	a.expect("/destinations/pause", `{"name":"Q"}`, http.StatusOK, "")
	b.send("Q", 1)
	must.Get(b.connect("worker").Consumer(t.Context(), client.Queue("Q")))(t)
	b.await("/destination?name=Q", `"inFlight":1`)
	cross = sync.OnceFunc(func() { // a has written its messages by now
		a.expect("/destinations/resume", `{"name":"Q"}`, http.StatusOK, "")
		b.await("/destination?name=Q", `"size":3`)
	})
	a.expect("/all/messages/export?queue=Q&parts=true", "", http.StatusOK, `"total":3,"repeated":2,`)
}

func TestABrokerThatFreezesDuringAChangeIsNamed(t *testing.T) {
	t.Parallel()
	frozen := make(chan struct{})
	a := start(t, "a", server.Options{})
	b := behindHook(t, "b", func(r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/purge") {
			_, _ = io.Copy(io.Discard, r.Body) // only then does the server notice a client that leaves
			close(frozen)
		}
		select {
		case <-frozen:
			<-r.Context().Done()
		default:
		}
	}, a)
	a.await("/all/brokers", `"complete":true.*"b"`)
	a.send("Q", 1)
	b.send("Q", 1)
	a.expect("/all/destinations/purge", `{"name":"Q"}`, http.StatusOK,
		`"complete":false.*"broker":"b","why":"it has not answered for 10s.*"dropped":1,`)
}
