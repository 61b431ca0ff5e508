package monitoring

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"hopwire/client"
	"hopwire/internal/server"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/certs"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/sandbox"
	"hopwire/test/kit/wait"
)

// The agents have the settings that they would have for ActiveMQ. They run in a network that has
// only loopback.

// agentSetup is a broker with three messages in ORDERS, and what an agent needs to read it.
type agentSetup struct {
	*site
	agents string // the directory of the agents' jars
}

// prepareAgent returns nil outside the sandbox, after the test has run inside it.
func prepareAgent(t *testing.T) *agentSetup {
	need.Soak(t)
	agents := need.JMXAgents(t)
	if _, entered := sandbox.Entered(t); !entered {
		sandbox.Repeat(t, "")
		return nil
	}
	s := startServing(t, configuration("a", "", ""), server.Options{JMX: anyJMXPort,
		HTTP: server.HTTPOptions{Users: certs.File(t, "users",
			[]byte("monitor: s3cret, user\nann: s3cret, admin"))}})
	s.connect("p").send(client.Queue("ORDERS"), 3)
	return &agentSetup{s, agents}
}

func onlyFile(t testing.TB, dir, pattern string) string {
	t.Helper()
	files := must.Get(filepath.Glob(filepath.Join(dir, pattern)))(t)
	if len(files) != 1 {
		t.Fatalf("files %s in %s = %v, want one", pattern, dir, files)
	}
	return files[0]
}

// expectOutput runs Java until its output matches all the patterns.
func (s *agentSetup) expectOutput(patterns []string, args ...string) {
	cmd := exec.Command("java", append([]string{"-XX:TieredStopAtLevel=1"}, args...)...)
	var out wait.Output
	cmd.Stdout, cmd.Stderr = &out, &out
	input := must.Get(cmd.StdinPipe())(s.t)
	defer input.Close()
	must.OK(s.t, cmd.Start())
	defer func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait() // it reports the kill
	}()
	wait.For(s.t, wait.Timeout, "the agent has printed every metric", func() (string, bool) {
		text := out.String()
		for _, pattern := range patterns {
			if !regexp.MustCompile(pattern).MatchString(text) {
				return fmt.Sprintf("no %s in\n%.6000s", pattern, text), false
			}
		}
		return "", true
	})
}

func TestDatadogsJMXFetchReadsItsMetrics(t *testing.T) {
	s := prepareAgent(t)
	if s == nil {
		return
	}
	// The Agent would add these rules, from its ActiveMQ integration.
	config := "init_config:\ninstances:\n  - host: 127.0.0.1\n    port: " + jmxPort(s.site) +
		"\n    user: monitor\n    password: s3cret\n    conf:\n"
	want := []string{`queue\.queuesize\[[^\]]*destinationName:ORDERS[^\]]*\] - \d+ = 3\b`}
	for _, bean := range []struct{ prefix, filter, attributes string }{
		{"queue", "destinationType: Queue", `AverageEnqueueTime ConsumerCount DequeueCount
			DispatchCount EnqueueCount ExpiredCount InFlightCount MaxEnqueueTime MemoryPercentUsage
			MinEnqueueTime ProducerCount QueueSize`},
		{"broker", "type: Broker", "MemoryPercentUsage StorePercentUsage TempPercentUsage"},
	} {
		config += "      - include:\n          " + bean.filter + "\n          attribute:\n"
		for name := range strings.FieldsSeq(bean.attributes) {
			alias := bean.prefix + "." + strings.ToLower(name)
			config += fmt.Sprintf("            %s: {alias: %s}\n", name, alias)
			want = append(want, regexp.QuoteMeta(alias+"["))
		}
	}
	dir := t.TempDir()
	must.OK(t, os.WriteFile(filepath.Join(dir, "activemq.yaml"), []byte(config), 0o600))
	s.expectOutput(want, "-cp", onlyFile(t, s.agents, "jmxfetch-*.jar"),
		"org.datadog.jmxfetch.App", "--conf_directory", dir, "--check", "activemq.yaml",
		"--reporter", "console", "--check_period", "1000", "--log_level", "INFO", "collect")
}

func TestOpenTelemetrysJMXRulesReadTheirMetrics(t *testing.T) {
	s := prepareAgent(t)
	if s == nil {
		return
	}
	settings := certs.File(t, "scraper.properties", []byte("otel.jmx.service.url="+s.jmx+`
otel.jmx.username=monitor
otel.jmx.password=s3cret
otel.jmx.target.system=activemq
otel.metrics.exporter=logging`))
	want := []string{`name=activemq\.message\.queue\.size,.*"ORDERS".*value=3\b`}
	for name := range strings.FieldsSeq(`producer.count consumer.count destination.memory.usage
		destination.memory.limit destination.temp.utilization destination.temp.limit message.expired
		message.enqueued message.dequeued message.enqueue.average_duration connection.count
		memory.utilization memory.limit store.utilization store.limit temp.utilization temp.limit`) {
		want = append(want, regexp.QuoteMeta("name=activemq."+name+","))
	}
	s.expectOutput(want, "-javaagent:"+onlyFile(t, s.agents, "opentelemetry-javaagent-*.jar"),
		"-Dotel.javaagent.enabled=true", // it takes the launcher of source files for a tool of the JDK
		"-Dotel.javaagent.configuration-file="+settings, "-Dotel.traces.exporter=none",
		"-Dotel.logs.exporter=none", "-Dotel.metric.export.interval=1000",
		"-Dotel.instrumentation.common.default-enabled=false", "-Dotel.jmx.enabled=true",
		"-Dotel.instrumentation.jmx.enabled=true", "testdata/Relay.java", settings)
}

func TestPrometheussJMXExporterReadsItsMetrics(t *testing.T) {
	s := prepareAgent(t)
	if s == nil {
		return
	}
	address := fmt.Sprint("127.0.0.1:", broker.FreePort(t))
	exporter := java(t, "-jar", onlyFile(t, s.agents, "jmx_prometheus_httpserver-*.jar"), address,
		certs.File(t, "config.yaml", []byte("hostPort: 127.0.0.1:"+jmxPort(s.site)+
			"\nusername: monitor\npassword: s3cret\n")))
	must.OK(t, exporter.Start())
	t.Cleanup(func() { _ = exporter.Wait() }) // the end of the test kills it
	var metrics []byte
	wait.For(t, wait.Timeout, "the exporter answers", func() (string, bool) {
		response, err := http.Get("http://" + address + "/metrics")
		if err == nil {
			defer response.Body.Close()
			metrics, err = io.ReadAll(response.Body)
		}
		return fmt.Sprint(err), err == nil
	})
	for _, want := range []string{`_QueueSize\{[^}]*destinationName="ORDERS"[^}]*\} 3\.0`,
		`_TotalMessageCount\{.*\} 3\.0`, `java_lang_Memory_HeapMemoryUsage_used \d`,
		`jmx_scrape_error 0\.0`} {
		if !regexp.MustCompile(want).Match(metrics) {
			t.Errorf("no %s in\n%.6000s", want, metrics)
		}
	}
}

func TestActiveMQsCommandsWorkOverJMX(t *testing.T) {
	s := prepareAgent(t)
	if s == nil {
		return
	}
	for _, tt := range []struct{ command, want string }{
		{"list", `brokerName = a`},
		{"bstat", `(?s)TotalMessageCount = 3.*destinationName = ORDERS|ORDERS.*TotalMessageCount = 3`},
		{"dstat queues", `ORDERS +3 +0 +0 +3 +0`},
		{"query -QQueue=ORDERS --view QueueSize", `QueueSize = 3`},
		{"purge --msgsel n=1 ORDERS", `Removed: 1 `},
		{"purge ORDERS", `Purging all messages in queue: ORDERS`},
		{"dstat queues", `ORDERS +0 +0 +0 +3 +3`},
		{"stop a", `Stopping broker: a`},
	} {
		words := strings.Fields(tt.command)
		out, err := java(t, slices.Concat([]string{"-cp", filepath.Join(need.ActiveMQ6(t), "*"),
			"org.apache.activemq.console.command.ShellCommand", words[0], "--jmxurl", s.jmx,
			"--jmxuser", "ann", "--jmxpassword", "s3cret"}, words[1:])...).CombinedOutput()
		if err != nil || !regexp.MustCompile(tt.want).Match(out) {
			t.Errorf("%s ended with %v and printed\n%s\nwant %s", tt.command, err, out, tt.want)
		}
	}
	wait.For(t, wait.Timeout, "the broker stops", func() (string, bool) {
		return s.log.String(), strings.Contains(s.log.String(), "requested over JMX")
	})
}
