package interop

import (
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/Azure/go-amqp"
	"github.com/go-stomp/stomp/v3"
	commonpb "go.opentelemetry.io/proto/otlp/common/v1"
	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"

	"hopwire/test/interop/broker"
	"hopwire/test/kit/child"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// collector has the batches that brokers have sent, each as a line of base64.
type collector struct {
	t   *testing.T
	url string
	out wait.Output
}

func mockCollector(t *testing.T) *collector {
	c := &collector{t: t}
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if body, err := io.ReadAll(r.Body); err == nil {
			_, _ = fmt.Fprintln(&c.out, base64.StdEncoding.EncodeToString(body))
		}
	}))
	t.Cleanup(server.Close)
	c.url = server.URL
	return c
}

func realCollector(t *testing.T) *collector {
	binary := filepath.Join(t.TempDir(), "otlpreceiver")
	out, err := exec.Command("go", "build", "-C", "../../tools/otlpreceiver", "-o", binary).
		CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	address := fmt.Sprint("127.0.0.1:", broker.FreePort(t))
	c := &collector{t: t, url: "http://" + address}
	cmd := exec.Command(binary, address)
	cmd.Stdout = &c.out
	t.Cleanup(child.Start(t, cmd).Kill)
	return c
}

// spans returns the spans of a trace, and fails if any batch has a secret.
func (c *collector) spans(trace int) (all []*tracepb.Span) {
	lines := strings.Split(c.out.String(), "\n")
	for _, line := range lines[:len(lines)-1] {
		body, err := base64.StdEncoding.DecodeString(line)
		must.OK(c.t, err)
		if strings.Contains(string(body), "secret") {
			c.t.Fatalf("a batch has a secret: %q", body)
		}
		var batch tracepb.TracesData
		must.OK(c.t, proto.Unmarshal(body, &batch))
		for _, r := range batch.ResourceSpans {
			if name := attributeOf(r.Resource.Attributes, "service.name"); name != "brokers" {
				c.t.Fatalf("the service is %q", name)
			}
			for _, s := range r.ScopeSpans[0].Spans {
				if hex.EncodeToString(s.TraceId) == fmt.Sprintf("%032x", trace) {
					all = append(all, s)
				}
			}
		}
	}
	return all
}

func attributeOf(all []*commonpb.KeyValue, key string) string {
	for _, a := range all {
		if a.Key == key {
			return a.Value.GetStringValue()
		}
	}
	return ""
}

// await waits until a trace has exactly these spans, each as "BROKER NAME", with "!" for an error.
// It returns them in that order.
func (c *collector) await(trace int, want ...string) (spans []*tracepb.Span) {
	c.t.Helper()
	describe := func(s *tracepb.Span) string {
		text := attributeOf(s.Attributes, "hopwire.broker") + " " + s.Name
		if s.Status.GetCode() == tracepb.Status_STATUS_CODE_ERROR {
			text += "!"
		}
		return text
	}
	wait.For(c.t, wait.Timeout, fmt.Sprintf("the spans %q", want), func() (string, bool) {
		spans = c.spans(trace)
		slices.SortFunc(spans, func(a, b *tracepb.Span) int {
			return strings.Compare(describe(a), describe(b))
		})
		var got []string
		for _, s := range spans {
			got = append(got, describe(s))
		}
		return fmt.Sprintf("%q", got), slices.Equal(got, want)
	})
	return spans
}

func traceParent(trace int, flags string) string {
	return fmt.Sprintf("00-%032x-00000000000000aa-%s", trace, flags)
}

func tracedMessage(trace int, flags string, ttl time.Duration) *amqp.Message {
	return &amqp.Message{Header: &amqp.MessageHeader{Durable: true, TTL: ttl}, Value: "a secret body",
		ApplicationProperties: map[string]any{"traceparent": traceParent(trace, flags),
			"tracestate": "vendor=x", "token": "a secret property"}}
}

func TestEachBrokerSendsASpanForASampledMessage(t *testing.T) {
	t.Parallel()
	t.Run("mock", func(t *testing.T) { checkSpans(t, mockCollector(t)) })
	t.Run("the collector's receiver", func(t *testing.T) {
		need.Soak(t)
		checkSpans(t, realCollector(t), "OTEL_EXPORTER_OTLP_COMPRESSION=gzip")
	})
}

func checkSpans(t *testing.T, c *collector, env ...string) {
	o := broker.Options{Name: "a", Protocols: []string{amqpNative, "stomp"}, Persistent: true,
		Policy: `<policyEntry queue="quotes" expireMessagesPeriod="200"/>`,
		Env: append(env, "OTEL_EXPORTER_OTLP_ENDPOINT="+c.url, "OTEL_SERVICE_NAME=brokers",
			"OTEL_BSP_SCHEDULE_DELAY=20")}
	a := broker.Start(t, broker.Hopwire, o)
	o.Name = "b"
	o.Connectors = []broker.Connector{{Name: "link", URI: broker.Static(a),
		Attributes: `duplex="true"`}}
	b := broker.Start(t, broker.Hopwire, o)

	// A span lasts through a restart. A message that expires later shows that the broker has looked.
	dialAMQP(t, a, amqpNative).send("orders", tracedMessage(1, "00", 0), tracedMessage(2, "01", 0))
	sent := time.Now()
	a.Restart()
	dialAMQP(t, a, amqpNative).send("quotes", tracedMessage(3, "01", time.Second))
	c.await(3, "a dead-letter quotes!", "a expire quotes!")
	dialAMQP(t, b, amqpNative).receive("orders", 2)
	spans := c.await(2, "a forward orders", "b deliver orders")
	forward := spans[0]
	if forward.StartTimeUnixNano > uint64(sent.UnixNano()) || forward.TraceState != "vendor=x" ||
		hex.EncodeToString(forward.ParentSpanId) != "00000000000000aa" {
		t.Errorf("the span does not continue the sender's, from its arrival: %v", forward)
	}
	for key, want := range map[string]string{"messaging.system": "activemq",
		"messaging.destination.name": "orders", "hopwire.outcome": "forwarded",
		"hopwire.party": "broker b", "hopwire.wait.reason": "NO_CONSUMER"} {
		if got := attributeOf(forward.Attributes, key); got != want {
			t.Errorf("%s is %q, want %q", key, got, want)
		}
	}
	c.await(1) // it is not sampled

	sender, err := stomp.Dial("tcp", fmt.Sprint("127.0.0.1:", b.PortOf("stomp")))
	must.OK(t, err)
	for trace, to := range map[int]string{4: "/queue/jobs", 5: "/topic/news"} {
		must.OK(t, sender.Send(to, "", []byte("a secret body"), stomp.SendOpt.Receipt,
			stomp.SendOpt.Header("persistent", "true"),
			stomp.SendOpt.Header("traceparent", traceParent(trace, "03"))))
	}
	must.OK(t, sender.Disconnect())
	worker := dialAMQP(t, b, amqpNative)
	receiver, err := worker.session.NewReceiver(worker.ctx, "jobs", nil)
	must.OK(t, err)
	m, err := receiver.Receive(worker.ctx, nil)
	must.OK(t, err)
	must.OK(t, receiver.RejectMessage(worker.ctx, m,
		&amqp.Error{Condition: amqp.ErrCondInternalError, Description: "a secret cause"}))
	c.await(4, "b dead-letter jobs!", "b deliver jobs")
	c.await(5, "b drop news")
}
