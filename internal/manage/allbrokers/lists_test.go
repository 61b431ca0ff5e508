package allbrokers_test

import (
	"fmt"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"hopwire/client"
	"hopwire/internal/manage/allbrokers"
	"hopwire/internal/server"
	"hopwire/test/kit/inproc"
	"hopwire/test/kit/must"
)

func TestDestinationsAreSortedFilteredAndPagedByTheirSums(t *testing.T) {
	t.Parallel()
	a, b, c := chain(t)
	for _, n := range []*node{a, b, c} {
		n.send("spread", 2) // the largest in all, although on each broker another is larger
		n.send("only."+n.Name(), 3)
	}
	c.send("only.c", 1)
	b.expect("/destinations/create", `{"name":"empty"}`, http.StatusOK, "")
	for query, want := range map[string]string{
		"sort=size&descending=true&limit=2":          "5 with 16: spread 6 on 3, only.c 4 on 1",
		"sort=size&descending=true&limit=2&offset=2": "5 with 16: only.a 3 on 1, only.b 3 on 1",
		"filter=empty":                  "1 with 0: empty 0 on 1",
		"filter=unconsumed&search=READ": "1 with 6: spread 6 on 3",
		"match=only.*&descending=true":  "3 with 10: only.c 4 on 1, only.b 3 on 1, only.a 3 on 1",
		"kind=topic,temp-topic":         "0 with 0: ",
	} {
		page := get[allbrokers.DestinationPage](a, "/all/destinations?"+query)
		var rows []string
		for _, d := range page.Items {
			rows = append(rows, fmt.Sprintf("%s %d on %d", d.PhysicalName, d.Size, len(d.Parts)))
		}
		got := fmt.Sprintf("%d with %d: %s", page.Total, page.Messages, strings.Join(rows, ", "))
		if got != want || !page.Complete || len(page.Brokers) != 3 {
			t.Errorf("%s: %s from %v, want %s", query, got, page.Brokers, want)
		}
	}
	a.expect("/all/destination?name=only.c", "", http.StatusOK, `"parts":\[{"broker":"c","size":4,`)
	a.expect("/all/destination?name=none", "", http.StatusNotFound, `no broker of the network has`)
}

func TestClientsAndJobsAreListedAndChangedOnTheirBroker(t *testing.T) {
	t.Parallel()
	a, b, c := chain(t)
	a.connect("user-2")
	b.connect("user-3")
	must.Get(c.connect("user-1").Consumer(t.Context(), client.Queue("in")))(t)
	a.expect("/all/connections?search=user-&sort=name&descending=true&offset=1&limit=1", "",
		http.StatusOK, `"total":3,"items":\[{"broker":"a",[^{]*"clientId":"user-2"[^{]*}\]`)
	a.expect("/all/consumers?destination=in", "", http.StatusOK, `"total":1,"items":\[{"broker":"c"`)
	a.expect("/all/producers", "", http.StatusOK, `"complete":true`)
	a.expect("/all/durables?sort=size", "", http.StatusOK, `"complete":true`)
	a.expect("/all/connections/close", `{"id":"user-3"}`, http.StatusOK,
		`"brokers":\[{"broker":"b"}\]`)

	c.expect("/messages/send", `{"destination":"later","text":"x","properties":[`+
		`{"name":"AMQ_SCHEDULED_DELAY","type":"long","value":"3600000"}]}`, http.StatusOK, "")
	jobs := get[allbrokers.Page[allbrokers.Job]](a, "/all/jobs")
	if len(jobs.Items) != 1 || jobs.Items[0].Broker != "c" {
		t.Fatalf("the jobs are %+v", jobs)
	}
	request := fmt.Sprintf(`{"id":%q}`, jobs.Items[0].ID)
	a.expect("/all/jobs/delete", request, http.StatusOK, `"complete":true.*\[{"broker":"c"}\]`)
	a.expect("/all/jobs/delete", request, http.StatusNotFound, `no broker of the network has`)
}

func TestABrokerThatIsAwayMakesEveryResultIncomplete(t *testing.T) {
	t.Parallel()
	a, _, c := chain(t)
	a.send("Q", 1)
	inproc.Stop(t, c.Broker)
	a.await("/all/brokers", `"broker":"c","why":"its bridge with b is down.*hopwire retire c`)
	const incomplete = `"complete":false,"unanswered":\[{"broker":"c"`
	for _, path := range []string{"destinations", "destination?name=Q", "destination?name=none",
		"connections", "jobs", "messages?queue=Q", "messages/search?queue=Q"} {
		a.expect("/all/"+path, "", http.StatusOK, incomplete)
	}
	a.expect("/all/messages/export?queue=Q", "", http.StatusOK,
		`"text":"a-0"}\n.*"error":"the export ended early: incomplete: broker c`)
	for _, path := range []string{"pause", "resume", "purge", "delete"} {
		a.expect("/all/destinations/"+path, `{"name":"Q"}`, http.StatusOK, incomplete)
	}
	a.expect("/all/jobs/delete", `{"id":"1"}`, http.StatusOK, incomplete)
	a.expect("/at/c/overview", "", http.StatusServiceUnavailable, `broker c: its bridge`)
}

func TestABrokerThatSharesNothingIsFoundInTheFileWithThoseBehindIt(t *testing.T) {
	t.Parallel()
	file := writeFile(t, "")
	b := start(t, "b", server.Options{NoSharing: true})
	a := start(t, "a", server.Options{HTTP: server.HTTPOptions{Peers: file}}, b)
	start(t, "c", server.Options{}, b)
	a.await("/all/brokers", `"complete":false.*"broker":"b","why":"it was started with --no-sharing`)
	list(t, file, b.url)
	a.await("/all/brokers", `"complete":true.*"a".*"b".*"c"`)
}

// BenchmarkOnePageOfTwelveBrokers lists 10,000 queues, each of which exists on every broker.
func BenchmarkOnePageOfTwelveBrokers(b *testing.B) {
	var mesh []*node
	for i := range 12 {
		n := start(b, fmt.Sprint("b", i), server.Options{}, mesh...)
		mesh = append(mesh, n)
		for q := range 10_000 {
			must.OK(b, n.Create(b.Context(), fmt.Sprint("orders.region.customer-", q)))
		}
	}
	mesh[0].await("/all/destinations?limit=1",
		`"complete":true,"unanswered":\[\],"total":10000,.*"b9"`)
	for name, path := range map[string]string{"one broker": "/destinations?limit=50&sort=size",
		"page": "/all/destinations?limit=50&sort=size", "search": "/all/destinations?search=er-77",
		"everything": "/all/destinations?limit=0"} {
		b.Run(name, func(b *testing.B) {
			before := cpuTime(b)
			for b.Loop() {
				if status, _ := mesh[0].call(path, ""); status != http.StatusOK {
					b.Fatal(status)
				}
			}
			b.ReportMetric(float64((cpuTime(b)-before).Milliseconds())/float64(b.N), "cpu-ms/op")
		})
	}
}

// cpuTime returns the time that all brokers of this process have used.
func cpuTime(b *testing.B) time.Duration {
	var usage syscall.Rusage
	must.OK(b, syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
