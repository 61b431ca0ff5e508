package monitoring

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"hopwire/client"
	"hopwire/internal/server"
	"hopwire/internal/web/jolokia"
	"hopwire/test/kit/certs"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

func TestKEDAReadsTheSizeOfAQueue(t *testing.T) {
	t.Parallel()
	s := start(t, "")
	s.connect("p").send(client.Queue("ORDERS"), 7)
	a := s.as("admin", "admin").get("/api/jolokia/read/"+queueBean+"ORDERS/QueueSize",
		"Content-Type", "application/json", "Origin", s.http)
	var got struct{ Value, Status, Timestamp int64 }
	must.OK(t, json.Unmarshal([]byte(a.body), &got))
	if a.status != http.StatusOK || got.Status != http.StatusOK || got.Value != 7 ||
		got.Timestamp == 0 {
		t.Errorf("got %d %s", a.status, a.body)
	}
}

// Telegraf posts one bulk request to /read, and finds each metric by the request in the response.
func TestTelegrafsStockConfigurationGetsItsValues(t *testing.T) {
	t.Parallel()
	s := start(t, "")
	p := s.connect("p")
	p.send(client.Queue("Q"), 2)
	p.send(client.Topic("T"), 1)
	const amq = "org.apache.activemq:brokerName=*,"
	requests := []object{
		read("java.lang:type=OperatingSystem", []string{"ProcessCpuLoad", "SystemLoadAverage",
			"SystemCpuLoad"}),
		read("java.lang:type=Runtime", "Uptime"),
		read("java.lang:type=Memory", []string{"HeapMemoryUsage", "NonHeapMemoryUsage",
			"ObjectPendingFinalizationCount"}),
		read("java.lang:name=*,type=GarbageCollector", []string{"CollectionTime", "CollectionCount"}),
		read(amq+"destinationName=*,destinationType=Queue,type=Broker", strings.Fields(
			"QueueSize EnqueueCount ConsumerCount DispatchCount DequeueCount ProducerCount InFlightCount")),
		read(amq+"destinationName=*,destinationType=Topic,type=Broker", strings.Fields(
			"ProducerCount DequeueCount ConsumerCount QueueSize EnqueueCount")),
		read(amq+"type=Broker", strings.Fields(`TotalConsumerCount TotalMessageCount TotalEnqueueCount
			TotalDequeueCount MemoryLimit MemoryPercentUsage StoreLimit StorePercentUsage
			TempPercentUsage TempLimit`)),
	}
	var replies []reply
	must.OK(t, json.Unmarshal([]byte(s.do(http.MethodPost, "/api/jolokia/read", jsonOf(requests),
		"Origin", "http://localhost").body), &replies))
	if len(replies) != len(requests) {
		t.Fatalf("%d replies to %d requests", len(replies), len(requests))
	}
	for i, r := range replies {
		if r.Status != http.StatusOK || jsonOf(r.Request) != jsonOf(requests[i]) {
			t.Errorf("%s: status %d %s, request %s", jsonOf(requests[i]), r.Status, r.Error,
				jsonOf(r.Request))
		}
	}
	for i, want := range map[int]string{
		2: `"HeapMemoryUsage":{"committed":[1-9]\d+,"init":0,"max":-?\d+,"used":[1-9]\d+}`,
		4: `brokerName=a,destinationName=Q,destinationType=Queue,type=Broker":{"ConsumerCount":0,` +
			`"DequeueCount":0,"DispatchCount":0,"EnqueueCount":2,"InFlightCount":0,"ProducerCount":0,` +
			`"QueueSize":2}`,
		5: `destinationName=T,destinationType=Topic,type=Broker":{[^}]*"EnqueueCount":1`,
		6: `"TotalMessageCount":2`,
	} {
		if got := jsonOf(replies[i].Value); !regexp.MustCompile(want).MatchString(got) {
			t.Errorf("reply %d is %s, want %s", i, got, want)
		}
	}
}

func TestADestinationIsFoundByItsEscapedName(t *testing.T) {
	t.Parallel()
	s := start(t, "")
	p := s.connect("p")
	for name, escaped := range map[string]string{"a:b": "a_b", "x_y": "x_y", `"it's"`: "_it_s_",
		"k=v": "k&amp;v", "s*r": "s&ast;r", "a/b!c": "a/b!c", "grün ✓": "grün ✓", "<i>": "<i>"} {
		p.send(client.Queue(name), 1)
		s.expect(read(queueBean+escaped, "Name"), jsonOf(name))
		path := url.PathEscape(strings.NewReplacer("!", "!!", "/", "!/").Replace(queueBean + escaped))
		for _, get := range []string{"/read/" + path + "/Name", "?p=/read/" +
			strings.ReplaceAll(path, "&", "%26") + "/Name"} {
			if r := s.get("/api/jolokia" + strings.ReplaceAll(get, ";", "%3B")).decode(); r.Value != name {
				t.Errorf("GET %s: %+v, want %s", get, r, name)
			}
		}
	}
	s.expect(read(queueBean+"k*mp*", "Name"), `{"org.apache.activemq:brokerName=a,`+
		`destinationName=k&amp;v,destinationType=Queue,type=Broker":{"Name":"k=v"}}`)
}

func TestABadRequestGetsAStatusAndOneLine(t *testing.T) {
	t.Parallel()
	s := start(t, "")
	s.connect("p").send(client.Queue("Q"), 1)
	q := queueBean + "Q"
	proxied := read(q, "QueueSize")
	proxied["target"] = object{"url": "service:jmx:rmi:///jndi/rmi://" + s.http[len("http://"):],
		"password": "s3cret"}
	for _, tt := range []struct {
		body   string
		status int
		text   string
	}{
		{"{x", 400, "not valid JSON"},
		{"3", 400, "must be a JSON object"},
		{"[null]", 400, "not a type of request"},
		{`{"type":"read","mbean":3}`, 400, "mbean must not be a JSON number"},
		{`{"type":"read"}`, 400, "needs an mbean"},
		{`{"type":"version","config":{"maxDepth":"x"}}`, 400, "maxDepth must be a number"},
		{jsonOf(read("a:b=1,b=2", nil)), 400, "the key b twice"},
		{jsonOf(read(q+strings.Repeat("x", 5000), nil)), 400, "at most 4096 bytes"},
		{jsonOf(read(q, make([]string, 201))), 400, "at most 200 attributes"},
		{jsonOf(read(queueBean, "Name")), 404, "destinationName="},
		{jsonOf(read(q, "CursorFull")), 404, "Hopwire has no value for it"},
		{jsonOf(invoke(queueBean+"*", "purge")), 400, "needs one MBean"},
		{jsonOf(invoke(q, "moveMessageTo", "ID:1")), 400, "does not fit the 1 given arguments"},
		{jsonOf(invoke(q, "sendTextMessage", []int{1}, "body")), 400, "must be of type java.util.Map"},
		{jsonOf(invoke(q, "sendTextMessage", object{"JMSPriority": "x"}, "")), 500, "must be a number"},
		{jsonOf(invoke(brokerBean, "queryQueues", "{}", 0, 1)), 400, "at least 1"},
		{jsonOf(invoke(brokerBean, "terminateJVM", 0)), 500, "not an operation"},
		{jsonOf(invoke(brokerBean, "addNetworkConnector", "static:("+s.openWire+")")), 403,
			"cannot be added over HTTP"},
		{jsonOf(invoke(brokerBean, "addConnector", "tcp://127.0.0.1:0")), 403, "cannot be added"},
		{jsonOf(proxied), 403, "never connects to an address that a request names"},
		{jsonOf(write(q, "ProducerFlowControl", false)), 404, "Can't write attribute"},
		{jsonOf(write(brokerBean, "MemoryLimit", "1 gb")), 400, "must be of type long"},
		{jsonOf(write(brokerBean, "MemoryLimit", -1)), 500, "must be a positive number"},
		{"[" + strings.Repeat("{},", jolokia.MaxBulk) + "{}]", 400, "at most 5000 requests"},
		{strings.Repeat(" ", jolokia.MaxBodyBytes+1), 413, "at most 4194304 bytes"},
	} {
		a := s.do(http.MethodPost, "/api/jolokia", tt.body)
		if r := a.decode(); r.Status != tt.status || !strings.Contains(r.Error, tt.text) ||
			strings.Contains(r.Error, "\n") || strings.Contains(a.body, "s3cret") {
			t.Errorf("%.100s: got %.300s, want status %d and %q", tt.body, a.body, tt.status, tt.text)
		}
	}
	if a := s.get("/api/jolokia/version?callback=f"); a.status != http.StatusBadRequest {
		t.Errorf("JSONP: got %d %s", a.status, a.body)
	}
	a := s.get("/api/jolokia/version?mimeType=text/html")
	if got := a.header.Get("Content-Type"); !strings.HasPrefix(got, "application/json") {
		t.Errorf("with mimeType=text/html the content type is %s", got)
	}
	s.expect(read(q, "QueueSize"), "1")
}

// queues declares queues Q0, Q1 and so on.
func queues(count int) string {
	var text strings.Builder
	for n := range count {
		fmt.Fprintf(&text, `<queue physicalName="Q%d"/>`, n)
	}
	return "<destinations>" + text.String() + "</destinations>"
}

func TestABulkRequestStopsAtTheLimitOfValues(t *testing.T) {
	t.Parallel()
	s := start(t, queues(1000))
	requests := make([]object, 40)
	requests[0] = read(queueBean+"Q7", "Name")
	for i := 1; i < len(requests); i++ { // each reads all attributes of all queues, and shows none
		requests[i] = read(queueBean+"*", nil)
		requests[i]["path"] = "nothing"
	}
	var replies []reply
	must.OK(t, json.Unmarshal([]byte(s.do(http.MethodPost, "/api/jolokia", jsonOf(requests)).body),
		&replies))
	if last := replies[39]; replies[0].Value != "Q7" || replies[1].Status != http.StatusOK ||
		!strings.Contains(last.Error, "at most 1000000 values") {
		t.Errorf("the replies begin with %+v and end with %+v", replies[:2], last)
	}
}

func TestAReaderAndALinkInABrowserChangeNothing(t *testing.T) {
	t.Parallel()
	peer := startWith(t, configuration("b", inMemory, ""), server.HTTPOptions{})
	users := certs.File(t, "users", []byte("ann: pw1, admin\nrob: pw2, user\n"))
	s := startWith(t, configuration("a", inMemory, bridgeTo(peer, "")),
		server.HTTPOptions{Users: users, Messages: true})
	p := s.connect("p")
	ids := p.send(client.Queue("Q"), 2)
	must.OK(t, p.consumer(client.Topic("T"), client.WithDurable("d")).Close())
	ann, rob, q := s.as("ann", "pw1"), s.as("rob", "pw2"), queueBean+"Q"
	for _, request := range []object{
		invoke(q, "purge"), invoke(q, "purge", 1), invoke(q, "removeMessage", ids[0]),
		invoke(q, "moveMatchingMessagesTo", "", "R"), invoke(q, "retryMessages"), invoke(q, "pause"),
		invoke(q, "sendTextMessage", "x"), invoke(q, "resetStatistics"), write(q, "MemoryLimit", 1),
		write(brokerBean, "StoreLimit", 1), invoke(brokerBean, "resetStatistics"),
		invoke(brokerBean, "addQueue", "N"), invoke(brokerBean, "removeQueue", "Q"),
		invoke(brokerBean, "createDurableSubscriber", "c", "s", "T", nil),
		invoke(brokerBean, "destroyDurableSubscriber", "p", "d"),
		invoke(brokerBean, "removeNetworkConnector", "out"),
		invoke(topicBean+"T,endpoint=Consumer,clientId=p,consumerId=Durable(p_d)", "destroy"),
		invoke(networkBean, "stop"), invoke(schedulerBean, "removeAllJobs"),
		invoke(schedulerBean, "removeJob", "x"), invoke(connectionBean+"p", "stop"),
	} {
		if r := rob.jolokia(request); r.Status != http.StatusForbidden {
			t.Errorf("%s by a reader: %+v", jsonOf(request), r)
		}
	}
	const browser = "Mozilla/5.0 (X11; Linux x86_64) Gecko/20100101 Firefox/140.0"
	if r := ann.get("/api/jolokia/exec/"+q+"/purge", "User-Agent", browser).decode(); r.Status != 403 {
		t.Errorf("a purge by a link: %+v", r)
	}
	for _, a := range []answer{rob.get("/api/message/Q?type=queue"),
		rob.do(http.MethodPost, "/api/message/Q?type=queue&body=x", ""),
		ann.get("/api/message/Q?type=queue", "User-Agent", browser)} {
		if a.status != http.StatusForbidden {
			t.Errorf("/api/message: %d %s", a.status, a.body)
		}
	}
	rob.expect(read(q, "QueueSize"), "2")
	if list, _ := rob.value(invoke(q, "browse")).([]any); len(list) != 2 {
		t.Errorf("a reader browses %d messages, want 2", len(list))
	}
	ann.value(write(q, "MemoryLimit", 12345))
	ann.value(invoke(brokerBean, "createDurableSubscriber", "c", "s", "T", nil))
	for _, change := range []string{"set memoryLimit to 12345", "durable subscription created"} {
		wait.For(t, wait.Timeout, "logged with the user: "+change, func() (string, bool) {
			return s.log.String(), regexp.MustCompile(change + ".*user ann|user ann.*" + change).
				MatchString(s.log.String())
		})
	}
}

const (
	networkBean    = brokerBean + ",connector=networkConnectors,networkConnectorName=out"
	schedulerBean  = brokerBean + ",service=JobScheduler,name=JMS"
	connectionBean = brokerBean +
		",connector=clientConnectors,connectorName=openwire,connectionViewType=clientId,connectionName="
)

func TestAWrittenLimitBlocksAndReleasesProducers(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ name, attributes, mbean, limit string }{
		{"queue", inMemory, queueBean + "Q", "MemoryLimit"},
		{"broker", inMemory, brokerBean, "MemoryLimit"},
		{"store", "", brokerBean, "StoreLimit"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := startWith(t, configuration("a", tt.attributes, ""), server.HTTPOptions{})
			p := s.connect("p")
			p.send(client.Queue("Q"), 3)
			old := s.value(write(tt.mbean, tt.limit, 100))
			s.expect(read(tt.mbean, tt.limit), "100")
			sent, producer := make(chan error), p.producer(client.Queue("Q"))
			go func() { sent <- producer.Send(t.Context(), client.NewText("blocked")) }()
			s.await(read(queueBean+"Q", []string{"BlockedSends", "QueueSize"}),
				`{"BlockedSends":1,"QueueSize":3}`)
			s.expect(write(tt.mbean, tt.limit, jsonOf(old)), "100")
			must.OK(t, <-sent)
			s.expect(read(queueBean+"Q", "QueueSize"), "4")
		})
	}
}

func TestADurableSubscriptionKeepsItsDispatchedCounterBetweenConsumers(t *testing.T) {
	t.Parallel()
	s := start(t, "")
	p := s.connect("p")
	counters := read(topicBean+"T,endpoint=Consumer,clientId=p,consumerId=Durable(p_d)",
		"Active,DispatchedCounter")
	first := p.consumer(client.Topic("T"), client.WithDurable("d"))
	p.send(client.Topic("T"), 2)
	s.await(counters, `{"Active":true,"DispatchedCounter":2}`)
	must.OK(t, first.Close())
	s.await(counters, `{"Active":false,"DispatchedCounter":2}`)
	p.consumer(client.Topic("T"), client.WithDurable("d")) // it receives both messages again
	s.await(counters, `{"Active":true,"DispatchedCounter":4}`)
}

func TestABridgeToAPeerWithoutAdvisoriesHasAnMBean(t *testing.T) {
	t.Parallel()
	peer := startWith(t, configuration("b", inMemory+` advisorySupport="false"`, ""),
		server.HTTPOptions{})
	s := start(t, bridgeTo(peer, ""))
	bridge := networkBean + ",networkBridge=" + strings.ReplaceAll(peer.openWire, ":", "_")
	s.await(read(bridge, "RemoteBrokerName"), `"b"`)
}

func TestABridgeHasAnMBeanOnlyWhileItRuns(t *testing.T) {
	t.Parallel()
	peer := startWith(t, configuration("b", inMemory, ""), server.HTTPOptions{})
	s := start(t, bridgeTo(peer, `duplex="true"`))
	bridge := networkBean + ",networkBridge=" + strings.ReplaceAll(peer.openWire, ":", "_")
	peer.connect("c").consumer(client.Queue("Q"))
	s.connect("p").send(client.Queue("Q"), 2)
	s.await(read(bridge, "RemoteBrokerName,DequeueCounter"),
		`{"DequeueCounter":2,"RemoteBrokerName":"b"}`)
	accepted := read("*:connector=duplexNetworkConnectors,*", "ReceivedCounter")
	if got := jsonOf(peer.value(accepted)); !strings.Contains(got, `{"ReceivedCounter":2}`) {
		t.Errorf("the peer has %s", got)
	}
	s.value(invoke(networkBean, "stop"))
	s.await(search("*:networkBridge=*,*"), "[]")
	// Q has a warning until the broker has seen its producer close.
	s.await(read(brokerBean+",service=Health", "CurrentStatus"), `"Good"`)
	s.value(invoke(networkBean, "start"))
	s.await(read(bridge, "CreatedByDuplex"), "false")
	s.expect(invoke(brokerBean, "removeNetworkConnector", "out"), "true")
	s.expect(invoke(brokerBean, "removeNetworkConnector", "out"), "false")
}

func TestQueryQueuesFiltersSortsAndPages(t *testing.T) {
	t.Parallel()
	s := start(t, queues(3))
	p := s.connect("p")
	for name, count := range map[string]int{"Q0": 1, "Q2": 2, "other": 3} {
		p.send(client.Queue(name), count)
	}
	const filter = `{"name":"Q","filter":"nonEmpty","sortColumn":"queueSize","sortOrder":"desc"}`
	for page, want := range map[int]string{1: "{2 map[" + queueBean + "Q2:{2}]}",
		2: "{2 map[" + queueBean + "Q0:{1}]}", 3: "{2 map[]}"} {
		var got struct {
			Count int
			Data  map[string]struct {
				Size int `json:"queueSize"`
			}
		}
		text, _ := s.value(invoke(brokerBean, "queryQueues", filter, page, 1)).(string)
		if err := json.Unmarshal([]byte(text), &got); err != nil || fmt.Sprint(got) != want {
			t.Errorf("page %d is %v, %v; want %s", page, got, err, want)
		}
	}
}

func TestADeadLetterIsRetried(t *testing.T) {
	t.Parallel()
	s := start(t, `<destinationPolicy><policyMap><policyEntries>
<policyEntry queue="Q" expireMessagesPeriod="10"/></policyEntries></policyMap></destinationPolicy>`)
	ids := s.connect("p").send(client.Queue("Q"), 3, client.TTL(time.Millisecond))
	dlq := queueBean + "ActiveMQ.DLQ"
	s.await(read(dlq, "QueueSize"), "3")
	s.expect(invoke(dlq, "retryMessage", ids[1]), "true")
	s.expect(invoke(dlq, "retryMessages"), "2")
	s.expect(read(queueBean+"Q", "QueueSize,ExpiredCount"), `{"ExpiredCount":3,"QueueSize":3}`)
}

func TestJobsAreRemovedByTheirMessagesIdAndByTime(t *testing.T) {
	t.Parallel()
	s := start(t, queues(1))
	var ids []any
	for _, hours := range []int{24, 48, 72} {
		ids = append(ids, s.value(invoke(queueBean+"Q0", "sendTextMessage",
			object{"AMQ_SCHEDULED_DELAY": hours * 3600_000}, "")))
	}
	s.value(invoke(schedulerBean, "removeJob", ids[0]))
	s.value(invoke(schedulerBean, "removeAllJobsAtScheduledTime",
		s.value(read(schedulerBean, "NextScheduleTime"))))
	left, _ := s.value(read(schedulerBean, "AllJobs")).(object)
	if text := jsonOf(left); len(left) != 1 || !strings.Contains(text, `"delay":259200000`) {
		t.Errorf("the jobs are %s, want only the last", text)
	}
}

func TestTheTimesOfJobsAreInTheSchedulersZone(t *testing.T) {
	t.Setenv("JAVA_TOOL_OPTIONS", "-Duser.timezone=GMT+03:17")
	s := start(t, queues(1))
	s.value(invoke(queueBean+"Q0", "sendTextMessage", object{"AMQ_SCHEDULED_CRON": "30 8 29 2 *"}, ""))
	next, _ := s.value(read(schedulerBean, "NextScheduleTime")).(string)
	if !strings.HasSuffix(next, "-02-29 08:30:00") {
		t.Errorf("the job is due at %s", next)
	}
	s.value(invoke(schedulerBean, "removeAllJobsAtScheduledTime", next))
	s.expect(read(schedulerBean, "AllJobs"), "{}")
}

func TestASlaveSaysThatItIsOne(t *testing.T) {
	t.Parallel()
	text := strings.ReplaceAll(configuration("a", "", ""), "{data}", t.TempDir())
	startWith(t, text, server.HTTPOptions{}).expect(read(brokerBean, "Slave"), "false")
	log := &wait.Output{}
	setup := load(t, text, "", server.Options{}, log)
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error)
	go func() { _, err := setup.Start(ctx); ended <- err }()
	defer func() { cancel(); <-ended }()
	slave := &site{t: t}
	wait.For(t, wait.Timeout, "serving HTTP", func() (string, bool) {
		slave.http = regexp.MustCompile(`http://127[\d.:]+\d`).FindString(log.String())
		return log.String(), slave.http != ""
	})
	slave.await(read(brokerBean, "Slave,BrokerName"), `{"BrokerName":"a","Slave":true}`)
	slave.expect(search("org.apache.activemq:*"), `["org.apache.activemq:brokerName=a,type=Broker"]`)
	slave.scrape().expect("hopwire_slave", 1)
	if a := slave.get("/admin/xml/queues.jsp"); a.status != http.StatusServiceUnavailable {
		t.Errorf("queues.jsp: %d %s", a.status, a.body)
	}
}

func BenchmarkJolokiaWith10000Queues(b *testing.B) {
	s := start(b, queues(10_000))
	for _, tt := range [][2]string{{"one", "Q5000"}, {"all", "*"}} {
		b.Run(tt[0], func(b *testing.B) {
			for b.Loop() {
				if a := s.in(b).get("/api/jolokia/read/" + queueBean + tt[1] + "/QueueSize"); !strings.
					Contains(a.body[:min(len(a.body), 300)], `"status":200`) {
					b.Fatalf("%.300s", a.body)
				}
			}
		})
	}
}
