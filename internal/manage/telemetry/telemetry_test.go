package telemetry

import (
	"compress/gzip"
	"context"
	"encoding/pem"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"go.opentelemetry.io/otel/sdk/resource"
	commonpb "go.opentelemetry.io/proto/otlp/common/v1"
	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"

	"hopwire/internal/base/rungroup"
	"hopwire/internal/broker/trace"
	"hopwire/internal/domain/message"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// read reads variables that are written without the prefix OTEL_ or OTEL_EXPORTER_OTLP_.
func read(variables ...string) (*Config, error) {
	return ReadConfig(func(name string) string {
		name = strings.TrimPrefix(strings.TrimPrefix(name, "OTEL_"), "EXPORTER_OTLP_")
		for _, v := range variables {
			if value, ok := strings.CutPrefix(v, name+"="); ok {
				return value
			}
		}
		return ""
	})
}

func TestTheVariablesChooseTheEndpoint(t *testing.T) {
	for variables, want := range map[string]string{
		"SERVICE_NAME=x":         "",
		"TRACES_EXPORTER=otlp":   "http://localhost:4318/v1/traces",
		"ENDPOINT=https://c/o/":  "https://c/o/v1/traces",
		"ENDPOINT=http://c:4318": "http://c:4318/v1/traces",

		"ENDPOINT=http://c TRACES_ENDPOINT=http://d/x":                  "http://d/x",
		"ENDPOINT=http://c SDK_DISABLED=TRUE":                           "",
		"ENDPOINT=http://c TRACES_EXPORTER=none":                        "",
		"ENDPOINT=http://c TRACES_EXPORTER=console,otlp":                "http://c/v1/traces",
		"ENDPOINT=http://c PROTOCOL=grpc TRACES_PROTOCOL=http/protobuf": "http://c/v1/traces",
	} {
		c, err := read(strings.Fields(variables)...)
		got := ""
		if c != nil {
			got = c.endpoint.String()
		}
		if err != nil || got != want {
			t.Errorf("%s: got %q, %v; want %q", variables, got, err, want)
		}
	}
}

func TestAWrongSettingIsNamedAndCountsAsNotSet(t *testing.T) {
	others := []string{"ENDPOINT=http://c", "TRACES_SAMPLER=traceidratio", "TIMEOUT=7"}
	want := must.Get(read(others...))(t)
	for _, variable := range []string{"HEADERS=a=b,Bearer secret", "HEADERS=key=secret%0a",
		"TRACES_TIMEOUT=10s", "COMPRESSION=zstd", "PROTOCOL=http", "TRACES_EXPORTER=oltp",
		"TRACES_SAMPLER=some", "TRACES_SAMPLER_ARG=10%", "TRACES_SAMPLER_ARG=2", "TRACES_SAMPLER_ARG=NaN",
		"BSP_SCHEDULE_DELAY=1s", "BSP_MAX_QUEUE_SIZE=0", "BSP_MAX_EXPORT_BATCH_SIZE=1000001"} {
		c := must.Get(read(append([]string{variable}, others...)...))(t)
		name, _, _ := strings.Cut(variable, "=")
		if len(c.Ignored) != 1 || !strings.Contains(c.Ignored[0], name) ||
			strings.Contains(c.Ignored[0], "secret") {
			t.Errorf("%s: Ignored = %q, want its name and no secret", variable, c.Ignored)
		}
		c.Ignored = nil
		if !reflect.DeepEqual(c, want) {
			t.Errorf("%s: config = %+v, want %+v", variable, c, want)
		}
	}
}

func TestNoSpansGoToACollectorThatWasNotMeant(t *testing.T) {
	for _, variable := range []string{"TRACES_ENDPOINT=user:secret@c:4318", "PROTOCOL=grpc",
		"TRACES_EXPORTER=zipkin", "CERTIFICATE=missing.pem", "CLIENT_CERTIFICATE=missing.pem"} {
		c, err := read(variable, "ENDPOINT=http://c", "TRACES_SAMPLER=traceidratio")
		name, _, _ := strings.Cut(variable, "=")
		if c != nil || err == nil || !strings.Contains(err.Error(), name) ||
			strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: got %v, %v", variable, c, err)
		}
	}
}

func sampledSpan() *trace.Span {
	return &trace.Span{TraceParent: "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01",
		StartMs: 1000, Kind: trace.Delivered, TimeMs: 2000, Party: "not UTF-8: \xff",
		Dest: message.Destination{Kind: message.Queue, Name: "q"}}
}

// run starts an exporter. stop returns when it has ended.
func run(t *testing.T, variables ...string) (e *Exporter, log *wait.Output, stop func()) {
	c, err := read(append(variables, "BSP_SCHEDULE_DELAY=10")...)
	must.OK(t, err)
	log = &wait.Output{}
	e = New(c, "a", "1.0", slog.New(slog.NewTextHandler(log, nil)))
	group := rungroup.New(context.Background())
	group.Go("exporter", e.Run)
	stop = func() {
		group.Stop()
		must.OK(t, group.Wait())
	}
	t.Cleanup(stop)
	return e, log, stop
}

func TestABatchIsSentAgainOverTLSWithItsHeadersAndCompression(t *testing.T) {
	var requests atomic.Int32
	var names wait.Output
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if requests.Add(1) == 1 {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		unzipped, err := gzip.NewReader(r.Body)
		if err != nil || r.Header.Get("Authorization") != "Basic a=" || r.URL.Path != "/v1/traces" {
			t.Errorf("got %v, %v, %v", err, r.URL, r.Header)
			return
		}
		var batch tracepb.TracesData
		if body, err := io.ReadAll(unzipped); err == nil && proto.Unmarshal(body, &batch) == nil {
			for _, s := range batch.ResourceSpans[0].ScopeSpans[0].Spans {
				_, _ = io.WriteString(&names, s.Name+";")
			}
		}
	}))
	t.Cleanup(server.Close)
	ca := filepath.Join(t.TempDir(), "ca.pem")
	must.OK(t, os.WriteFile(ca,
		pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600))
	e, _, _ := run(t, "ENDPOINT="+server.URL, "CERTIFICATE="+ca, "COMPRESSION=gzip",
		"HEADERS=x=y, Authorization=Basic%20a=")
	invalid := sampledSpan()
	invalid.TraceParent = strings.Repeat("1", len(invalid.TraceParent))
	e.Add(invalid)
	e.Add(sampledSpan())
	wait.For(t, wait.Timeout, "one span", func() (string, bool) {
		return names.String(), names.String() == "deliver q;"
	})
}

func TestACollectorThatHangsBlocksNeitherTheBrokerNorItsStop(t *testing.T) {
	asked := make(chan struct{}, 1)
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		select {
		case asked <- struct{}{}:
		default:
		}
		<-r.Context().Done()
	}))
	t.Cleanup(server.Close)
	e, log, stop := run(t, "TRACES_ENDPOINT="+server.URL+"/?key=secret", "TIMEOUT=3600000",
		"BSP_EXPORT_TIMEOUT=3600000")
	e.Add(sampledSpan())
	<-asked
	for range 2 * defaultQueueSize {
		e.Add(sampledSpan())
	}
	stop()
	got := log.String()
	countsAll := strings.Contains(got, fmt.Sprint("spans=", 1+2*defaultQueueSize, " "))
	if strings.Count(got, "spans are lost") != 1 || !countsAll || strings.Contains(got, "secret") {
		t.Errorf("the log has %s", got)
	}
}

func TestOTLPsOwnDecoderReadsTheAttributes(t *testing.T) {
	var a attributes
	want := []*commonpb.KeyValue{numberAttribute("n", -1), numberAttribute("n", 0),
		{Key: "f", Value: &commonpb.AnyValue{Value: &commonpb.AnyValue_BoolValue{BoolValue: true}}}}
	a.number("n", -1)
	a.number("n", 0)
	a.flag("f")
	a.text("left out", "")
	for n := 1; n < 300; n++ { // each of the three lengths grows from one byte to two
		a.text("t", strings.Repeat("x", n))
		want = append(want, textAttribute("t", strings.Repeat("x", n)))
	}
	var got tracepb.Span
	must.OK(t, proto.Unmarshal(a, &got))
	if !proto.Equal(&got, &tracepb.Span{Attributes: want}) {
		t.Errorf("got %v", &got)
	}
}

// spansOf decodes a request.
func spansOf(body []byte) []*tracepb.Span {
	var request tracepb.TracesData
	if proto.Unmarshal(body, &request) != nil {
		return nil
	}
	return request.ResourceSpans[0].ScopeSpans[0].Spans
}

func newTestBatch(t *testing.T, variables ...string) *batch {
	c := must.Get(read(append(variables, "ENDPOINT=http://c")...))(t)
	return newBatch(resource.Empty(), "a", "1.0", c.sampler)
}

func TestASpanKeepsNothingOfTheOneBeforeIt(t *testing.T) {
	failed := sampledSpan()
	failed.Kind = trace.Expired
	failed.TraceState = "k=v"
	failed.Waits = []trace.Wait{{Reason: message.NoConsumer, FromMs: 1000, ToMs: 2000}}
	used := newTestBatch(t)
	used.add(failed)
	used.add(failed)
	first := spansOf(must.Get(used.encode())(t))
	if len(first) != 2 || first[0].TraceState != "k=v" || len(first[0].Events) != 1 ||
		first[0].Status.GetCode() != tracepb.Status_STATUS_CODE_ERROR ||
		slices.Equal(first[0].SpanId, first[1].SpanId) {
		t.Fatalf("got %v", first)
	}
	used.reset()
	var spans [2]*tracepb.Span
	for i, b := range []*batch{used, newTestBatch(t)} {
		b.add(sampledSpan())
		all := spansOf(must.Get(b.encode())(t))
		if len(all) != 1 {
			t.Fatalf("got %v", all)
		}
		spans[i] = all[0]
		spans[i].SpanId = nil
	}
	if !proto.Equal(spans[0], spans[1]) {
		t.Errorf("got %v, want %v", spans[0], spans[1])
	}
}

func TestTheSamplerChoosesAmongTheSampledTraces(t *testing.T) {
	for sampler, want := range map[string]int{"": 16, "always_on": 16, "always_off": 0,
		"traceidratio": 4, "parentbased_traceidratio": 16} {
		b := newTestBatch(t, "TRACES_SAMPLER="+sampler, "TRACES_SAMPLER_ARG=0.25")
		for digit := range 16 { // evenly over the random half of the trace id
			s := sampledSpan()
			s.TraceParent = fmt.Sprintf("00-%016x%x%015x-b7ad6b7169203331-01", 1, digit, 1)
			b.add(s)
		}
		if b.size != want {
			t.Errorf("%q keeps %d of 16 spans, want %d", sampler, b.size, want)
		}
	}
}

func TestAFullBatchIsSentAtOnceAndTheRestAtTheStop(t *testing.T) {
	var sizes wait.Output
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		_, _ = fmt.Fprint(&sizes, len(spansOf(body)), ";")
	}))
	t.Cleanup(server.Close)
	e, log, stop := run(t, "ENDPOINT="+server.URL, "BSP_SCHEDULE_DELAY=3600000",
		"BSP_MAX_EXPORT_BATCH_SIZE=3", "TRACES_SAMPLER=traceidratio", "TRACES_SAMPLER_ARG=0.9")
	leftOut := sampledSpan() // it does not count in a batch
	leftOut.TraceParent = "00-" + strings.Repeat("f", 32) + "-b7ad6b7169203331-01"
	for range 7 {
		e.Add(sampledSpan())
		e.Add(leftOut)
	}
	wait.For(t, wait.Timeout, "two batches", func() (string, bool) {
		return sizes.String(), sizes.String() == "3;3;"
	})
	stop()
	// On a busy machine the last second may pass before the request, and the log then says so.
	if got := sizes.String(); got != "3;3;1;" && !strings.Contains(log.String(), "spans are lost") {
		t.Errorf("the batches have %s spans", got)
	}
}

func TestWrongHeadersForTracesAreNotReplacedByTheGeneralOnes(t *testing.T) {
	env := map[string]string{
		"OTEL_EXPORTER_OTLP_HEADERS":         "key=of-another-collector",
		"OTEL_EXPORTER_OTLP_TRACES_ENDPOINT": "http://c",
		"OTEL_EXPORTER_OTLP_TRACES_HEADERS":  "key: wrong",
	}
	c, err := ReadConfig(func(name string) string { return env[name] })
	if err != nil || len(c.headers) > 0 || len(c.Ignored) != 1 {
		t.Errorf("config = %+v, %v; want no header and one warning", c, err)
	}
}
