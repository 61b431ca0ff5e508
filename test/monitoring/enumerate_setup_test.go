package monitoring

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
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

const (
	operatorName, operatorPassword = "ann", "s3cret"
	appUser, appPassword           = "app", "p4ssword"
)

const logins = `<plugins><simpleAuthenticationPlugin><users>
<authenticationUser username="app" password="p4ssword" groups="apps"/></users>
</simpleAuthenticationPlugin><authorizationPlugin><map><authorizationMap><authorizationEntries>
<authorizationEntry queue="&gt;" read="apps" write="apps" admin="apps"/>
<authorizationEntry topic="&gt;" read="apps" write="apps" admin="apps"/>
</authorizationEntries></authorizationMap></map></authorizationPlugin></plugins>`

// expiry turns a message of the queue LATE into a dead letter soon after it has expired.
const expiry = `<destinationPolicy><policyMap><policyEntries>
<policyEntry queue="LATE.&gt;" expireMessagesPeriod="100"><deadLetterStrategy>
<individualDeadLetterStrategy queuePrefix="DLQ."/></deadLetterStrategy></policyEntry>
</policyEntries></policyMap></destinationPolicy>`

// keepVMConnector is a bean for ActiveMQ's file that keeps its connector vm://a open.
//
// The bridge and sendTextMessage both use that connector, and VMTransportServer closes it when its
// count of connections reaches zero. After a refused login, two threads stop the connection, and
// sometimes both lower the count. ActiveMQ would then lose its bridge for good. So the bean raises
// the count by more than the test has logins.
const keepVMConnector = `<bean class="java.lang.Integer"><constructor-arg type="int"
value="#{new org.springframework.beans.DirectFieldAccessor(
T(org.apache.activemq.transport.vm.VMTransportFactory).SERVERS['a'])
.getPropertyValue('connectionCount').addAndGet(1000000)}"/></bean>`

// stage is a busy broker with logins, whose MBeans testdata/Members.java reads and calls.
//
// An operation may destroy what it is called on. So the destinations and the clients belong to a
// round, and have its number at the end of their names, as in HELD.r7.
type stage struct {
	*site
	jvm     operator
	round   int
	parties []*party
	firstID map[string]string // of the messages, by the destination's name without its round
}

// startStages starts ActiveMQ 6 and Hopwire with the same configuration and JMX users.
func startStages(t *testing.T) (activeMQ, hopwire *stage) {
	dir := t.TempDir()
	passwords, levels := filepath.Join(dir, "jmx.password"), filepath.Join(dir, "jmx.access")
	must.OK(t, os.WriteFile(passwords, []byte(operatorName+" "+operatorPassword+"\n"), 0o600))
	must.OK(t, os.WriteFile(levels, []byte(operatorName+" readwrite\n"), 0o600))
	text := func() string {
		peer := startWith(t, configuration("b", inMemory, ""), server.HTTPOptions{})
		bridge := strings.Replace(bridgeTo(peer, `userName="app" password="p4ssword"`), "/>",
			`><staticallyIncludedDestinations><queue physicalName="FAR"/>
			</staticallyIncludedDestinations></networkConnector>`, 1)
		return configuration("a", `schedulerSupport="true" populateUserNameInMBeans="true"`,
			expiry+bridge+logins+
				`<managementContext><managementContext createConnector="false"/></managementContext>
<systemUsage><systemUsage><memoryUsage><memoryUsage limit="64 mb"/></memoryUsage>
<storeUsage><storeUsage limit="200 mb"/></storeUsage>
<tempUsage><tempUsage limit="100 mb"/></tempUsage>
<jobSchedulerUsage><jobSchedulerUsage limit="100 mb"/></jobSchedulerUsage>
</systemUsage></systemUsage>`)
	}
	const agent = "-Dcom.sun.management.jmxremote."
	port := broker.FreePort(t)
	b := broker.Start(t, broker.ActiveMQ6, broker.Options{Name: "a",
		Config: strings.Replace(text(), "</beans>", keepVMConnector+"</beans>", 1),
		JVM: append(broker.JMXOptions(port), agent+"authenticate=true",
			agent+"password.file="+passwords, agent+"access.file="+levels)})
	theirs := &site{t: t, openWire: b.URL(), jmx: broker.JMXURL(port)}
	ours := startServing(t, text(),
		server.Options{JMX: server.JMXOptions{Address: "0", PasswordFile: passwords}})
	jvm := startProgram(t, "-cp", filepath.Join(need.ActiveMQ6(t), "*"), "testdata/Members.java",
		operatorName, operatorPassword)
	return &stage{site: theirs.as(appUser, appPassword), jvm: jvm},
		&stage{site: ours.as(appUser, appPassword), jvm: jvm}
}

// ask returns the words of the answer to a command of Members.java.
func (s *stage) ask(words ...string) []string {
	s.t.Helper()
	answer := s.jvm.ask(strings.Join(append([]string{s.jmx}, words...), "\t"))
	return strings.FieldsFunc(answer, func(c rune) bool { return c == '\t' })
}

func (s *stage) named(name string) string { return fmt.Sprint(name, ".r", s.round) }

func (s *stage) awaitAttribute(mbean, attribute, want string) {
	s.t.Helper()
	wait.For(s.t, wait.Timeout, mbean+": "+attribute+" = "+want, func() (string, bool) {
		got := strings.Join(s.ask("get", mbean, attribute), " ")
		return got, got == want
	})
}

// nextRound replaces the clients and their destinations. The client "hung" acknowledges nothing.
func (s *stage) nextRound() {
	for _, p := range s.parties {
		_ = p.conn.Close(s.t.Context()) // an operation may have closed it
	}
	s.ask("invoke", schedulerBean, "removeAllJobs")
	s.round++
	sender, hung, away := s.connect(s.named("sender")), s.connect(s.named("hung")),
		s.connect(s.named("away"))
	s.parties = []*party{sender, hung}
	held, kept := client.Queue(s.named("HELD")), client.Topic(s.named("KEPT"))
	away.consumer(kept, client.WithDurable("off"))
	away.close()
	hung.consumer(held, client.WithPrefetchSize(2))
	hung.consumer(kept, client.WithDurable("on"))
	hung.consumer(kept)
	hung.producer(held)
	hung.producer(nil)
	s.firstID = map[string]string{"HELD": sender.send(held, 3)[0], "KEPT": sender.send(kept, 2)[0],
		"IDLE": sender.send(client.Queue(s.named("IDLE")), 3)[0]}
	later, producer := client.NewText("later"), sender.producer(client.Queue(s.named("IDLE")))
	must.OK(s.t, later.SetProperty("AMQ_SCHEDULED_DELAY", int64(3_600_000)))
	must.OK(s.t, producer.Send(s.t.Context(), later))
	must.OK(s.t, producer.Close(s.t.Context()))
	s.firstID["DLQ"] = sender.send(client.Queue(s.named("LATE")), 1,
		client.TTL(time.Millisecond))[0]
	s.awaitAttribute(queueBean+s.named("DLQ.LATE"), "QueueSize", "Long 1")
	s.awaitAttribute(queueBean+s.named("HELD"), "InFlightCount", "Long 2")
	s.awaitAttribute(topicBean+s.named("KEPT"), "InFlightCount", "Long 4")
	s.awaitAttribute(topicBean+s.named("KEPT"), "ConsumerCount", "Long 3")
}

var roundSuffix = regexp.MustCompile(`\.r(\d+)`)

// plain removes from a text what differs between the brokers or the rounds by accident.
func plain(text string) string {
	return accidental.ReplaceAllString(roundSuffix.ReplaceAllString(text, ""), "#")
}

// isCurrent reports whether a text names nothing of an earlier round.
func (s *stage) isCurrent(text string) bool {
	m := roundSuffix.FindStringSubmatch(text)
	return m == nil || m[1] == fmt.Sprint(s.round)
}

// incomparable matches the connections that are named after their addresses, which nothing tells
// apart, and the queue whose counters depend on whether its message has expired before it arrived.
var incomparable = regexp.MustCompile(`ViewType=remoteAddress|destinationName=LATE`)

// brokerKeys matches what all names have in common. The keys of a bridge are in another order.
var brokerKeys = regexp.MustCompile(`org.apache.activemq:(type=Broker,)?brokerName=a|,type=Broker`)

// beans returns the names of the current MBeans by their plain form.
func (s *stage) beans() map[string]string {
	byPlain := map[string]string{}
	patterns := []string{"*"}
	if s.round > 1 { // it would take long to list the MBeans of all earlier rounds
		patterns = []string{"destinationName=" + s.named("*") + ",*", "connector=*,*", "service=*,*",
			"endpoint=dynamicProducer,*", "type=Broker,brokerName=a"}
	}
	var names []string
	for _, pattern := range patterns {
		names = append(names, s.ask("names", "org.apache.activemq:"+pattern)...)
	}
	for _, name := range names {
		if s.isCurrent(name) && !incomparable.MatchString(name) {
			byPlain[plain(brokerKeys.ReplaceAllString(name, ""))] = name
		}
	}
	return byPlain
}

var bodies = regexp.MustCompile(`\bText=String (\w+)`)

// left describes the messages and the clients that are left.
func (s *stage) left() string {
	var lines []string
	beans := s.beans()
	for _, key := range slices.Sorted(maps.Keys(beans)) {
		read := func(verb, member string) string { return s.ask(verb, beans[key], member)[0] }
		switch isEndpoint := strings.Contains(key, "endpoint="); {
		case internal.MatchString(key), strings.Contains(key, "=FAR"): // they belong to no round
		case strings.Contains(key, "Durable("):
			lines = append(lines, key+": "+read("get", "PendingQueueSize"))
		case strings.Contains(key, "Type=Queue") && !isEndpoint:
			lines = append(lines, fmt.Sprint(key, ": ", read("get", "QueueSize"), ", paused ",
				read("get", "Paused"), slices.Sorted(slices.Values(
					bodies.FindAllString(read("invoke", "browse"), -1)))))
		case strings.Contains(key, "JobScheduler"):
			lines = append(lines, key+": "+read("get", "ScheduledMessageCount"))
		default:
			lines = append(lines, key)
		}
	}
	return strings.Join(lines, "\n")
}

var jobID = regexp.MustCompile(`jobId=String ([^,]+)`)

// arguments returns the values for an operation of an MBean, or false if it has none for it.
func (s *stage) arguments(mbean, operation string, types []string) ([]string, bool) {
	id := "ID:absent-1:1:1:1:1"
	if strings.Contains(mbean, "JobScheduler") {
		id = jobID.FindStringSubmatch(s.ask("get", schedulerBean, "AllJobs")[0])[1]
	}
	for name, first := range s.firstID {
		if strings.Contains(mbean, "="+name) {
			id = first
		}
	}
	const past, future = "2001-01-01 00:00:00", "2101-01-01 00:00:00"
	filter := `{"name":"` + s.named("") + `","filter":"nonEmpty"}`
	texts := map[string][]string{
		`(get|remove|retry)Message|removeJob|getExecutionCount`: {id},
		`(copy|move)MessageTo`:                    {id, s.named("TO")},
		`(copy|move)MatchingMessagesTo`:           {"n <> 1", s.named("TO")},
		`removeMatchingMessages|browse(AsTable)?`: {"n <> 1"},
		`sendTextMessage`:                         {"sent", appUser, appPassword},
		`sendTextMessageWithProperties`: {"body=sent,k=v,username=" + appUser + ",password=" +
			appPassword, ","},
		`(add|remove)(Queue|Topic)`:                  {s.named("NEW")},
		`browseQueue`:                                {s.named("HELD")},
		`query(Queues|Topics)`:                       {filter},
		`createDurableSubscriber`:                    {s.named("new"), "s", s.named("KEPT"), "n = 1"},
		`destroyDurableSubscriber`:                   {s.named("away"), "off"},
		`getTransportConnectorByType`:                {"tcp"},
		`removeNetworkConnector`:                     {"absent"},
		`getAllJobs|removeAllJobs(AtScheduledTime)?`: {past, future},
	}
	var unused, words []string
	for pattern, values := range texts {
		if regexp.MustCompile(`^(` + pattern + `)$`).MatchString(operation) {
			unused = values
		}
	}
	for _, javaType := range types {
		value, isKnown := map[string]string{"int": "1", "long": "1", "boolean": "true",
			"java.util.Map": "c"}[javaType]
		if javaType == "java.lang.String" && len(unused) > 0 {
			value, unused, isKnown = unused[0], unused[1:], true
		}
		if !isKnown {
			return nil, false
		}
		words = append(words, javaType, value)
	}
	return words, true
}
