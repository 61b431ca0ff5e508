package monitoring

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"hopwire/client"
	"hopwire/internal/server"
	"hopwire/test/kit/certs"
	"hopwire/test/kit/must"
)

func TestDLQIsTrueForWhatADeadLetterStrategyFeeds(t *testing.T) {
	t.Parallel()
	entry := func(destination, strategy string) string {
		return "<policyEntry " + destination + "><deadLetterStrategy>" + strategy +
			"</deadLetterStrategy></policyEntry>"
	}
	s := start(t, "<destinationPolicy><policyMap><policyEntries>"+
		entry(`queue="orders.>"`, `<individualDeadLetterStrategy queuePrefix="dead."/>`)+
		entry(`queue="orders.cheap"`, `<discarding/>`)+
		entry(`queue="bills.*"`, `<individualDeadLetterStrategy queuePrefix="" queueSuffix=".failed"/>`)+
		entry(`topic="news"`, `<individualDeadLetterStrategy destinationPerDurableSubscriber="true"/>`)+
		entry(`queue="mail"`, `<sharedDeadLetterStrategy><deadLetterQueue>
			<queue physicalName="bounced"/></deadLetterQueue></sharedDeadLetterStrategy>`)+
		"</policyEntries></policyMap></destinationPolicy>")
	for name, want := range map[string]float64{
		"ActiveMQ.DLQ": 1, "dead.orders.eu": 1, "bills.eu.failed": 1, "bounced": 1,
		"ActiveMQ.DLQ.Topic.news": 1, "ActiveMQ.DLQ.Topic.news.app.1": 1,
		"orders.eu": 0, "dead.orders.cheap": 0, "dead.mail": 0, "mail.failed": 0, "my.DLQ": 0,
		"ActiveMQ.DLQ.Queue.mail": 0, "ActiveMQ.DLQ.Topic.sport": 0,
	} {
		s.value(invoke(brokerBean, "addQueue", name))
		s.expect(read(queueBean+name, "DLQ"), fmt.Sprint(want == 1))
		s.scrape().expect(`activemq_queue_dlq{destination="`+name+`"}`, want)
	}
}

func TestADestinationsStoredBytesAndBridgedMessagesAreCounted(t *testing.T) {
	t.Parallel()
	peer := startWith(t, configuration("b", inMemory, ""), server.HTTPOptions{})
	s := startWith(t, configuration("a", "", bridgeTo(peer, "")), server.HTTPOptions{})
	peer.connect("c").consumer(client.Queue("FAR"))
	p := s.connect("p")
	p.send(client.Queue("FAR"), 2)
	s.awaitSeries(map[string]float64{`activemq_queue_network_dequeues{destination="FAR"}`: 2,
		`activemq_queue_network_enqueues{destination="FAR"}`:     0,
		`activemq_queue_average_blocked_time{destination="FAR"}`: 0})
	peer.awaitSeries(map[string]float64{`activemq_queue_network_enqueues{destination="FAR"}`: 2})

	const size, series = 100_000, `activemq_queue_store_message_size{destination="Q"}`
	must.OK(t, p.producer(client.Queue("Q")).Send(t.Context(), client.NewBytes(make([]byte, size))))
	stored := s.scrape().values[series]
	if stored < size || stored > 2*size {
		t.Errorf("%v bytes are stored for a message of %d", stored, size)
	}
	s.expect(read(queueBean+"Q", "StoreMessageSize"), fmt.Sprint(int(stored)))
	s.value(invoke(queueBean+"Q", "purge"))
	s.awaitSeries(map[string]float64{series: 0})
}

func TestJolokiaHasWhatToolsReadFromEveryJVM(t *testing.T) {
	t.Parallel()
	s := start(t, "")
	s.expect(read("JMImplementation:type=MBeanServerDelegate", "ImplementationName"), `"Hopwire"`)
	pools := s.value(read("java.lang:name=*,type=MemoryPool", "Usage,PeakUsage,CollectionUsage"))
	for _, name := range []string{"Go heap", "Go runtime"} {
		usage := pools.(object)["java.lang:name="+name+",type=MemoryPool"].(object)["Usage"].(object)
		if used := usage["used"].(float64); used <= 0 || used > usage["committed"].(float64) {
			t.Errorf("%s has %v", name, usage)
		}
	}
	load := s.value(read("java.lang:type=OperatingSystem", "SystemCpuLoad")).(float64)
	if _, err := os.Stat("/proc/stat"); (err == nil && load < 0) || load > 1 {
		t.Errorf("SystemCpuLoad is %v", load)
	}
	s.value(invoke(brokerBean, "addQueue", "Q"))
	s.get("/api/jolokia/read/"+queueBean+"Q/AverageEnqueueTime").expect(t, 200, `"value":0.0}`)
	s.get("/api/jolokia/read/"+queueBean+"Q/MemoryUsagePortion").expect(t, 200, `"value":1.0}`)
}

// Hawtio's proxy adds X-Forwarded-For, and passes the browser's Origin and User-Agent on.
func TestHawtiosProxyNeedsALoginAndItsNameAndTheLogSaysSo(t *testing.T) {
	t.Parallel()
	users := certs.File(t, "users", []byte("ann: s3cret, admin"))
	for _, c := range []struct {
		options server.HTTPOptions
		origin  string
		status  int
		text    string
	}{
		{server.HTTPOptions{}, "", 403, "--http-users"},
		{server.HTTPOptions{Users: users}, "http://tools:8080", 403, "--http-host"},
		{server.HTTPOptions{Users: users, Hosts: []string{"tools"}}, "http://tools:8080", 200, "agent"},
		{server.HTTPOptions{Users: users, Hosts: []string{"tools"}}, "http://tools.test", 403, "other"},
	} {
		s := startWith(t, configuration("a", inMemory, ""), c.options).as("ann", "s3cret")
		s.do("POST", "/api/jolokia/", `{"type":"version"}`, "X-Forwarded-For", "127.0.0.1",
			"User-Agent", "like Gecko", "Origin", c.origin).expect(t, c.status, c.text)
		_, line, logged := strings.Cut(s.log.String(), "HTTP request refused")
		complete := strings.Contains(line, c.origin) && strings.Contains(line, c.text)
		if logged != (c.status == 403) || logged != complete {
			t.Errorf("%+v: the log is\n%s", c, s.log)
		}
	}
}
