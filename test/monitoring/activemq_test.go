package monitoring

import (
	"fmt"
	"maps"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/client"
	"hopwire/internal/server"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// startPair starts ActiveMQ 6 with Jolokia's agent and a JMX port, and Hopwire, with the same
// configuration.
func startPair(t *testing.T) (activeMQ, hopwire *site) {
	agents, _ := filepath.Glob(filepath.Join(need.Jolokia(t), "*-javaagent.jar"))
	if len(agents) != 1 {
		t.Fatalf("the agents are %v", agents)
	}
	text := func() string {
		peer := startWith(t, configuration("b", inMemory, ""), server.HTTPOptions{})
		return configuration("a", `schedulerSupport="true"`, bridgeTo(peer, `networkTTL="2"`)+
			`<managementContext><managementContext createConnector="false"/></managementContext>
<systemUsage><systemUsage><memoryUsage><memoryUsage limit="64 mb"/></memoryUsage>
<storeUsage><storeUsage limit="100 mb"/></storeUsage>
<tempUsage><tempUsage limit="100 mb"/></tempUsage>
<jobSchedulerUsage><jobSchedulerUsage limit="100 mb"/></jobSchedulerUsage>
</systemUsage></systemUsage>`)
	}
	port, jmxPort := broker.FreePort(t), broker.FreePort(t)
	b := broker.Start(t, broker.ActiveMQ6, broker.Options{Name: "a", Config: text(),
		JVM: append(broker.JMXOptions(jmxPort), fmt.Sprintf("-javaagent:%s=host=127.0.0.1,port=%d,"+
			"agentContext=/api/jolokia,discoveryEnabled=false", agents[0], port))})
	activeMQ = &site{t: t, openWire: b.URL(), http: fmt.Sprint("http://127.0.0.1:", port),
		jmx: broker.JMXURL(jmxPort)}
	wait.For(t, wait.Timeout, "the agent's start", func() (string, bool) {
		return b.Log(1000), b.LogHas("Jolokia: Agent", "started")
	})
	return activeMQ, startServing(t, text(), server.Options{JMX: anyJMXPort})
}

// furnish gives a broker one MBean of each kind.
func furnish(s *site) {
	p, c := s.connect("producer"), s.connect("consumer:1")
	p.send(client.Queue("WAITING"), 6)
	p.send(client.Queue(`odd:name='x'`), 1)
	work := c.consumer(client.Queue("WORK"), client.WithSelector("n < 2"), client.WithPriority(3))
	p.send(client.Queue("WORK"), 3)
	must.OK(s.t, c.receive(work).Ack())
	away := s.connect("away")
	away.consumer(client.Topic("KEPT"), client.WithDurable("off"))
	away.close()
	online := c.consumer(client.Topic("KEPT"), client.WithDurable("on"))
	c.consumer(client.Topic("NEWS"))
	p.send(client.Topic("KEPT"), 3)
	p.send(client.Topic("NEWS"), 2)
	must.OK(s.t, c.receive(online).Ack())
	must.OK(s.t, p.producer(client.Queue("WAITING")).Send(s.t.Context(),
		client.NewBytes([]byte{1, 255})))
	p.producer(nil)
	_, err := p.conn.TempQueue(s.t.Context())
	must.OK(s.t, err)
}

// accidental matches what differs between two runs: ids, ports and times.
var accidental = regexp.MustCompile(`ID[:_][\w.-]+-\d+-\d+-\d+([:_-]\d+)*|` +
	`(127\.0\.0\.1|localhost)[:_]\d+|\d{4}-\d\d-\d\d[ T][\d:.]+Z?`)

// internal matches the MBeans that Hopwire does not have; see docs/reference/jolokia.md.
var internal = regexp.MustCompile(
	`ActiveMQ\.Advisory|service=Log4J|service=PersistenceAdapter|clientId=out_`)

// normal returns the JSON of a value without its accidents, and with its lists of names sorted.
func normal(value any) string {
	if list, ok := value.([]any); ok {
		var texts []string
		for _, element := range list {
			if text := normal(element); !internal.MatchString(text) {
				texts = append(texts, text)
			}
		}
		slices.Sort(texts)
		return "[" + strings.Join(texts, ",") + "]"
	}
	return accidental.ReplaceAllString(jsonOf(value), "#")
}

// unequal are the attributes of which only the type is compared.
var unequal = regexp.MustCompile(`^(` + strings.Join([]string{
	`.*Time|.*Timestamp|Uptime.*|BrokerId|BrokerVersion|DataDirectory|MemoryUsageByteCount`,
	`CursorMemoryUsage|StorePercentUsage|StoreMessageSize|MessagesCachedCount`,
	// ActiveMQ counts its advisory topics and their messages, and its bridge's own connections.
	`Total(Managed)?TopicsCount|Total(Enqueue|Dequeue|Consumer|Connections)Count`,
	`CurrentConnectionsCount|(Average|Min|Max)MessageSize`,
	`TotalProducerCount`, // ActiveMQ leaves out those without a destination
	`ConsumedCount`,      // ActiveMQ leaves out individual acknowledgements
	`CurrentStatus`,      // ActiveMQ updates it only when an operation is called
}, "|") + `)$`)

func TestJolokiaAndJMXAnswerAsOnActiveMQ(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	activeMQ, hopwire := startPair(t)
	furnish(activeMQ)
	furnish(hopwire)
	t.Run("names and values", func(t *testing.T) {
		wait.For(t, wait.Timeout, "the same MBeans", func() (string, bool) {
			differences := compareBeans(activeMQ.in(t), hopwire.in(t))
			return strings.Join(differences, "\n"), len(differences) == 0
		})
	})
	t.Run("classes", func(t *testing.T) { compareClasses(activeMQ.in(t), hopwire.in(t)) })
	t.Run("requests", func(t *testing.T) {
		want, got := transcript(activeMQ.in(t)), transcript(hopwire.in(t))
		for i := range want {
			if got[i] != want[i] {
				t.Errorf("Hopwire:  %s\nActiveMQ: %s", got[i], want[i])
			}
		}
	})
	t.Run("JMX", func(t *testing.T) { compareJMX(t, activeMQ, hopwire) })
}

// beans returns the attributes of the MBeans by their normal names.
func beans(s *site) map[string]object {
	out := map[string]object{}
	request := read("org.apache.activemq:*", nil)
	request["config"] = object{"ignoreErrors": true}
	for name, attributes := range s.value(request).(object) {
		if !internal.MatchString(name) && !strings.Contains(name, "ViewType=remoteAddress") {
			out[accidental.ReplaceAllString(name, "#")] = attributes.(object)
		}
	}
	return out
}

func compareBeans(activeMQ, hopwire *site) (differences []string) {
	all := search("org.apache.activemq:*")
	if got, want := normal(hopwire.value(all)), normal(activeMQ.value(all)); got != want {
		return []string{"Hopwire has " + got, "ActiveMQ has " + want}
	}
	theirs := beans(activeMQ)
	for name, attributes := range beans(hopwire) {
		for attribute, got := range attributes {
			want := theirs[name][attribute]
			switch {
			case normal(got) == normal(want):
			case unequal.MatchString(attribute) && reflect.TypeOf(got) == reflect.TypeOf(want):
			case attributes["Active"] == false && (attribute == "Durable" || attribute == "PrefetchSize"):
				// ActiveMQ says that an offline subscription is not durable, and keeps its last prefetch.
			default:
				differences = append(differences, fmt.Sprintf("%s: %s is %s, and %s in ActiveMQ", name,
					attribute, normal(got), normal(want)))
			}
		}
	}
	slices.Sort(differences)
	return differences
}

// members returns the attributes with their types and the signatures of the operations, by class,
// and an MBean of each class.
func members(s *site) (byClass map[string]map[string]string, examples map[string]string) {
	byClass, examples = map[string]map[string]string{}, map[string]string{}
	for name, info := range s.value(object{"type": "list", "path": "org.apache.activemq"}).(object) {
		class, list := info.(object)["class"].(string), map[string]string{}
		attributes, _ := info.(object)["attr"].(object)
		for attribute, a := range attributes {
			list[attribute] = a.(object)["type"].(string)
		}
		operations, _ := info.(object)["op"].(object)
		for operation, overloads := range operations {
			if _, several := overloads.([]any); !several {
				overloads = []any{overloads}
			}
			for _, o := range overloads.([]any) {
				var types []any
				for _, argument := range o.(object)["args"].([]any) {
					types = append(types, argument.(object)["type"])
				}
				list[fmt.Sprint(operation, types)] = o.(object)["ret"].(string)
			}
		}
		byClass[class], examples[class] = list, "org.apache.activemq:"+name
	}
	return byClass, examples
}

// compareClasses requires that Hopwire invents nothing, and that the manual lists what it lacks.
func compareClasses(activeMQ, hopwire *site) {
	t, manual := hopwire.t, readFile(hopwire.t, "docs/reference/jolokia.md")
	theirs, _ := members(activeMQ)
	ours, examples := members(hopwire)
	for class, list := range ours {
		for member, javaType := range list {
			if want := theirs[class][member]; javaType != want {
				t.Errorf("%s: %s has the type %s, and %q in ActiveMQ", class, member, javaType, want)
			}
		}
		for _, member := range slices.Sorted(maps.Keys(theirs[class])) {
			name, _, isOperation := strings.Cut(member, "[")
			if list[member] != "" {
				continue
			}
			if !regexp.MustCompile(`\b` + name + `\b`).MatchString(manual) {
				t.Errorf("%s lacks %s, and the manual does not say so", class, member)
			}
			if !isOperation && hopwire.jolokia(read(examples[class], []string{name})).Status != 200 {
				t.Errorf("%s: a request for several attributes fails if it has %s", class, name)
			}
		}
	}
}

// transcript runs requests, and returns a line for each with its result.
func transcript(s *site) (lines []string) {
	note := func(request string, r reply) {
		lines = append(lines, fmt.Sprint(accidental.ReplaceAllString(request, "#"), " => ", r.Status,
			" ", normal(r.Value)))
		if r.Status == 404 {
			lines[len(lines)-1] += r.ErrorType
		}
	}
	q := queueBean + "WAITING"
	for _, path := range []string{"read/" + q + "/QueueSize", "read/" + q + "/QueueSize,Name",
		"read/" + q + "/Nope", "read/" + q + "/Nope,Name", "read/" + q + "/queueSize",
		"read/" + q + "/Nope?ignoreErrors=true", "read/" + q + "/Nope,Name/Name?ignoreErrors=true",
		"read/" + q + "x/Name", "read/" + q + "x*/Name", "read/" + q + "*/Nope", "read/bad", "read",
		"read/" + q + "*/Name?canonicalNaming=false", "read/" + q + "*/Name?canonicalNaming=true",
		"read/" + queueBean + "W%3FRK/Name,QueueSize/*/Name?canonicalNaming=true",
		"read/" + q + "/Name/nope", "read/" + queueBean + "WORK/Subscriptions/0/objectName",
		"search/" + q + "x", "search/*:destinationType=Queue,destinationName=W*,*?canonicalNaming=true",
		"?p=/read/" + q + "/Name", "list/nope", "list/org.apache.activemq/type=Nope",
		"list/org.apache.activemq?maxDepth=1", "nope", "exec/" + q + "/nope",
		"exec/" + q + "/purge(long)", "exec/" + q + "/removeMatchingMessages(java.lang.String)/a%20b",
		"exec/" + brokerBean + "/addQueue/a!/b", "read/" + queueBean + "a!/b/Name",
		"write/" + q + "/MemoryLimit/9000000", "read/" + q + "/MemoryLimit", "write/" + q + "/Name/x",
	} {
		note(path, s.get("/api/jolokia/"+path).decode())
	}
	for _, request := range operations(s) {
		if want, settles := request["settles"].(string); settles {
			delete(request, "settles")
			s.await(request, want)
		}
		note(jsonOf(request), s.jolokia(request))
	}
	return lines
}

// operations returns requests that change the broker, each followed by one that shows the effect.
func operations(s *site) []object {
	ids := s.connect("operator").send(client.Queue("OPS"), 10)
	q, jobs := queueBean+"OPS", schedulerBean
	// ActiveMQ updates some counters after an operation has returned.
	settled := func(request object, want any) object {
		request["settles"] = jsonOf(want)
		return request
	}
	size := func(name string, n int) object { return settled(read(queueBean+name, "QueueSize"), n) }
	at := func(request object, path string) object { request["path"] = path; return request }
	later := func(delay time.Duration) object {
		return invoke(q, "sendTextMessage(java.util.Map,S)",
			object{"AMQ_SCHEDULED_DELAY": fmt.Sprint(delay.Milliseconds())}, "later")
	}
	return []object{
		invoke(queueBean+"WAITING", "browse()"), invoke(q, "browse(S)", "n = 3"),
		at(invoke(q, "browseAsTable(S)", "n = 3"), "*/IntProperties"),
		invoke(q, "getMessage", ids[1]),
		invoke(q, "removeMessage", ids[0]), invoke(q, "removeMessage", ids[0]), size("OPS", 9),
		invoke(q, "moveMessageTo", ids[1], "TO"), invoke(q, "copyMessageTo", ids[2], "TO"),
		invoke(q, "moveMatchingMessagesTo(S,S,int)", "n > 2", "TO", 2),
		invoke(q, "copyMatchingMessagesTo(S,S)", "n > 7", "TO"), size("TO", 6), size("OPS", 6),
		invoke(q, "removeMatchingMessages(S)", "n = 9"), invoke(q, "purge(long)", 2), size("OPS", 3),
		invoke(q, "pause"), read(q, "Paused"), invoke(q, "resume"), read(q, "Paused"),
		invoke(q, "purge()"), size("OPS", 0), read(q, "EnqueueCount,DequeueCount"),
		invoke(q, "resetStatistics"), read(q, "EnqueueCount,DequeueCount,MaxMessageSize"),
		invoke(q, "sendTextMessage(S)", "plain"),
		invoke(q, "sendTextMessageWithProperties(S)", "body=b,k=v,JMSDeliveryMode=PERSISTENT"),
		invoke(q, "sendTextMessage(java.util.Map,S)", object{"JMSCorrelationID": "c", "JMSType": "t",
			"JMSPriority": "7", "JMSReplyTo": "R", "JMSXGroupID": "g"}, "headers"),
		size("OPS", 3), invoke(q, "browse()"),
		later(time.Hour), later(2 * time.Hour), settled(read(jobs, "DelayedMessageCount"), 2),
		at(invoke(jobs, "getNextScheduleJobs", true), "*/delay"),
		invoke(jobs, "removeAllJobs()"), settled(read(jobs, "ScheduledMessageCount"), 0),
		invoke(brokerBean, "addTopic", "NEW"), read(topicBean+"NEW", "Name"),
		invoke(brokerBean, "createDurableSubscriber", "c", "s", "NEW", "n = 1"),
		settled(read(topicBean+"NEW", "ConsumerCount"), 1),
		invoke(brokerBean, "destroyDurableSubscriber", "c", "s"),
		invoke(brokerBean, "removeTopic", "NEW"), read(topicBean+"NEW", "Name"),
		invoke(brokerBean, "removeQueue", "TO"), invoke(brokerBean, "removeQueue", "TO"),
		invoke(brokerBean, "getTransportConnectorByType", "tcp"),
		invoke(brokerBean+",service=Health", "healthList"),
		invoke(brokerBean+",service=Health", "health"),
		invoke(brokerBean+",service=Health", "healthStatus"),
		write(brokerBean, "MemoryLimit", 1<<25), read(brokerBean, "MemoryLimit"),
		invoke(connectionBean+"operator", "stop"),
		settled(search(connectionBean+"operator"), []any{}),
	}
}
