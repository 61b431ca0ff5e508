package monitoring

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"hopwire/client"
	"hopwire/internal/server"
	"hopwire/test/kit/certs"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/sandbox"
	"hopwire/test/kit/wait"
)

// The agents take their settings from the manual. They run in a network that has only loopback, and
// print their metrics.

// agentSetup is a broker with three messages in ORDERS, and what an agent needs to read it.
type agentSetup struct {
	*site
	agents  string // the directory of the agents' jars
	adapter string // the class path of Jolokia's adapter
}

// prepareAgent returns nil outside the sandbox, after the test has run inside it.
func prepareAgent(t *testing.T) *agentSetup {
	need.Soak(t)
	agents, jolokia := need.JMXAgents(t), need.Jolokia(t)
	if _, entered := sandbox.Entered(t); !entered {
		sandbox.Repeat(t, "")
		return nil
	}
	s := startWith(t, configuration("a", "", ""),
		server.HTTPOptions{Users: certs.File(t, "users", []byte("monitor: s3cret, user"))})
	s.connect("p").send(client.Queue("ORDERS"), 3)

	// The class path has only the jars that the manual names.
	var jars []string
	for _, name := range regexp.MustCompile(`- /opt/jolokia/(\S+)\.jar`).
		FindAllStringSubmatch(readFile(t, "docs/operating/monitoring.md"), -1) {
		jars = append(jars, onlyFile(t, jolokia, name[1]+"-*.jar"))
	}
	return &agentSetup{s, agents, strings.Join(jars, ":")}
}

func onlyFile(t testing.TB, dir, pattern string) string {
	t.Helper()
	files := must.Get(filepath.Glob(filepath.Join(dir, pattern)))(t)
	if len(files) != 1 {
		t.Fatalf("files %s in %s = %v, want one", pattern, dir, files)
	}
	return files[0]
}

// recipe returns the block of the manual that begins with a text, for the broker of the test.
func (s *agentSetup) recipe(start string) string {
	_, rest, found := strings.Cut(readFile(s.t, "docs/operating/monitoring.md"), "\n"+start)
	if !found {
		s.t.Fatalf("the manual has no block that begins with %q", start)
	}
	block, _, _ := strings.Cut(start+rest, "```")
	return strings.ReplaceAll(block, "mq1:8161", strings.TrimPrefix(s.http, "http://"))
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

func TestDatadogsJMXFetchReadsItsMetricsByTheRecipe(t *testing.T) {
	s := prepareAgent(t)
	if s == nil {
		return
	}
	// The Agent would add these rules, from its ActiveMQ integration.
	config := s.recipe("init_config:") + "    conf:\n"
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
	s.expectOutput(want, "-cp", onlyFile(t, s.agents, "jmxfetch-*.jar")+":"+s.adapter,
		"org.datadog.jmxfetch.App", "--conf_directory", dir, "--check", "activemq.yaml",
		"--reporter", "console", "--check_period", "1000", "--log_level", "INFO", "collect")
}

func TestOpenTelemetrysJMXRulesReadTheirMetricsByTheRecipe(t *testing.T) {
	s := prepareAgent(t)
	if s == nil {
		return
	}
	settings := certs.File(t, "scraper.properties", []byte(s.recipe("otel.jmx.service.url")))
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
		"-Dotel.instrumentation.jmx.enabled=true", "-cp", s.adapter, "testdata/Relay.java", settings)
}
