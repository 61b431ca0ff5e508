package api_test

import (
	"bufio"
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"hopwire/client"
	"hopwire/internal/server"
	"hopwire/test/kit/golden"
	"hopwire/test/kit/inproc"
)

var update = flag.Bool("update", false, "rewrite docs/reference/openapi.json")

// start returns a running broker and the URL of its API.
func start(t *testing.T) (*server.Broker, string) {
	t.Helper()
	b := inproc.Start(t, `<broker brokerName="b" persistent="false"/>`, server.Options{
		Log:  inproc.Log(io.Discard),
		HTTP: server.HTTPOptions{Address: "127.0.0.1:0"}})
	return b, b.HTTPURLs()[0] + "api/v1/"
}

// open sends a POST if there is a body, and else a GET.
func open(t *testing.T, url, body, accept string) (int, io.Reader) {
	t.Helper()
	method := map[bool]string{true: http.MethodGet, false: http.MethodPost}[body == ""]
	r, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Accept", accept)
	resp, err := http.DefaultClient.Do(r) //nolint:bodyclose // in Cleanup
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { resp.Body.Close() })
	return resp.StatusCode, resp.Body
}

func call(t *testing.T, url, body, accept string) (int, string) {
	t.Helper()
	status, r := open(t, url, body, accept)
	text, err := io.ReadAll(r)
	if err != nil {
		t.Fatal(err)
	}
	return status, string(text)
}

func TestTheOpenAPIDocumentIsCurrent(t *testing.T) {
	_, url := start(t)
	_, text := call(t, url+"openapi.json", "", "")
	var page bytes.Buffer
	if err := json.Indent(&page, []byte(text), "", " "); err != nil {
		t.Fatal(err)
	}
	golden.Page(t, "../../../docs/reference/openapi.json", page.String(), *update)
}

func TestRequestsReachTheModel(t *testing.T) {
	b, url := start(t)
	ctx := t.Context()
	conn, err := client.Dial(ctx, "tcp://b:1", client.WithDialer(b.Dial), client.WithClientID("shop"))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(ctx)
	s, err := conn.Session(ctx, client.ClientAck)
	if err == nil {
		_, err = s.Consumer(ctx, client.Queue("in.*"))
	}
	if err == nil {
		_, err = s.Producer(ctx, client.Topic("news"))
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range script {
		if status, text := call(t, url+c.path, c.body, ""); status != c.status ||
			!strings.Contains(text, c.want) || strings.Contains(text, "s3cret") {
			t.Errorf("%s %s: %d %s\nwant %d and %s", c.path, c.body, status, text, c.status, c.want)
		}
	}
}

var script = []struct {
	path, body string
	status     int
	want       string
}{
	{"connections?search=SHO", "", 200, `{"total":1,"items":[{"id":"ID:`},
	{"connections?offset=1&search=shop", "", 200, `{"total":1,"items":[]}`},
	{"consumers?destination=in.eu&clientId=shop", "", 200, `"destination":"queue://in.*"`},
	{"consumers?destination=topic://in.eu", "", 200, `"total":0`},
	{"producers?destination=topic://news", "", 200, `"total":1`},
	{"durables", "", 200, `{"total":0,"items":[]}`},
	{"jobs", "", 200, `{"total":0,"items":[]}`},
	{"destinations/create", `{"name":"topic://t"}`, 200, `{}`},
	{"messages/send", `{"destination":"a/b c","text":"<one>"}`, 200, `{"id":"ID:`},
	{"messages/send", `{"destination":"a/b c","text":"two","priority":9}`, 200, `{"id":"ID:`},
	{"messages?queue=a/b+c&limit=1", "", 200, `"total":2,"more":true`},
	{"messages?queue=a/b+c&selector=JMSPriority%3D9", "", 200, `"text":"two"`},
	{"messages/search?queue=a/b+c&grep=ON&ignoreCase=true", "", 200, `"text":"on","after":"e`},
	{"messages/search?queue=a/b+c&group=x", "", 409, `not the id of a group`},
	{"messages/export?queue=a/b+c&grep=two", "", 200, `"text":"two"}`},
	{"messages/send-file", `{"destination":"f","file":"{\"headers\":{}}\nx"}`, 409, `file:2: `},
	{"destination?name=f", "", 404, `"detail"`},
	{"messages/export?queue=none", "", 404, `"detail"`},
	{"explain?destination=a/b+c", "", 200, `"reason":"NO_CONSUMER"`},
	{"destinations?kind=queue,topic&sort=size&descending=true&limit=1", "", 200, `"queue://a/b c"`},
	{"messages/apply", `{"action":"copy","queue":"a/b c","to":"c","limit":1}`, 200, `"done":1`},
	{"destinations/pause", `{"name":"c"}`, 200, `{}`},
	{"destination?name=c", "", 200, `"paused":true`},
	{"destinations/resume", `{"name":"c"}`, 200, `{}`},
	{"destinations/purge", `{"name":"c"}`, 200, `"dropped":1`},
	{"destinations/delete", `{"name":"c"}`, 200, `"dropped":0`},
	{"overview", "", 200, `"messages":2`},
	{"network", "", 200, `"name":"b"`},
	{"locate?destination=a/b+c", "", 200, `"size":2`},
	{"events?after=0", "", 200, `"operator action"`},
	{"history?destination=c", "", 200, `"kind":"operatorAction"`},
	{"history?rangeMs=60000&maxSamples=5", "", 200, `"kind":"brokerStarted"`},
	{"reasons", "", 200, `{"code":"NO_CONSUMER","meaning":"no consumer"`},
	{"connections/close", `{"id":"shop"}`, 200, `{}`},

	{"destination?name=c", "", 404, `"detail":"`},
	{"history?destination=none", "", 404, `none`},
	{"history?bridge=none", "", 404, `none`},
	{"history?bridge=b&destination=c", "", 409, `not both`},
	{"history?rangeMs=86400001", "", 422, `rangeMs`},
	{"connections/close", `{"id":"none"}`, 404, `none`},
	{"peers/retire", `{"name":"none"}`, 404, `no Hopwire peer`},
	{"durables/delete", `{"clientId":"c","name":"none"}`, 404, `none`},
	{"transactions/decide", `{"id":"none","commit":true}`, 404, `none`},
	{"connectors/stop", `{"name":"none"}`, 404, `none`},
	{"members/change", `{"action":"add","address":"127.0.0.1:1"}`, 409, `replicatedStore`},
	{"members/change", `{"action":"drop","address":"127.0.0.1:1"}`, 422, `add-learner`},
	{"members/transfer", `{}`, 409, `replicatedStore`},
	{"messages?queue=a/b+c&selector=a+%3D%3D", "", 422, `selector`},
	{"messages?queue=q&limit=1001", "", 422, `"detail":"query.limit: expected number`},
	{"messages/send", `{"password":"s3cret"}`, 422, `required property destination`},
	{"messages/send", `{"password":"s3cret"`, 400, `"detail":"body: `},
	{"messages/apply", `{"action":"delete","queue":"a/b c","selektor":"x"}`, 422, `selektor`},
	{"destinations/purge", "", 405, `use POST`},
	{"connectors/add", `{}`, 404, `openapi.json`},
}

func TestAnActionCanReportItsOutcomeAsEvents(t *testing.T) {
	_, url := start(t)
	call(t, url+"messages/send", `{"destination":"q","text":"x"}`, "")
	for queue, want := range map[string]string{"q": "event: done\ndata: {\"total\":1,",
		"none": "event: error\ndata: {\"title\":\"Not Found\""} {
		if _, text := call(t, url+"messages/apply", `{"action":"delete","queue":"`+queue+`"}`,
			"text/event-stream"); !strings.Contains(text, want) {
			t.Errorf("%s: %s", queue, text)
		}
	}
}

func TestEachReaderOfTheStreamGetsAllKindsOfEvents(t *testing.T) {
	_, url := start(t)
	var readers []*bufio.Scanner
	for range 2 {
		_, r := open(t, url+"stream", "", "")
		readers = append(readers, bufio.NewScanner(r))
	}
	call(t, url+"destinations/create", `{"name":"q\nevent: forged"}`, "")
	for _, lines := range readers {
		awaited := map[string]bool{"overview": true, "network": true, "event": true}
		for len(awaited) > 0 {
			if !lines.Scan() || lines.Text() == "event: forged" {
				t.Fatalf("read %q, %v while awaiting %v", lines.Text(), lines.Err(), awaited)
			}
			delete(awaited, strings.TrimPrefix(lines.Text(), "event: "))
		}
	}
}

func TestOnlyTheListsOfBridgesAreCompressed(t *testing.T) {
	b, url := start(t)
	for i := range 10 {
		if _, err := b.AddConnector(t.Context(), fmt.Sprintf(`<networkConnector name="n%d"`+
			` autoStart="false" uri="static:(tcp://127.0.0.1:%d)"/>`, i, i+1)); err != nil {
			t.Fatal(err)
		}
	}
	for path, want := range map[string]bool{"overview": true, "network": true, "reasons": false} {
		resp, err := http.Get(url + path)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		if resp.Uncompressed != want {
			t.Errorf("%s was compressed: %t", path, resp.Uncompressed)
		}
	}
}
