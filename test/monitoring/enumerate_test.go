package monitoring

import (
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/client"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// difference is a row of "Differences from ActiveMQ" in docs/reference/jolokia.md.
type difference struct {
	row string // how its first cell begins
	// subjects matches "MBEAN MEMBER", where MBEAN is the plain name after the broker's keys.
	subjects string
}

var differences = []difference{
	{"`BrokerVersion`", `^ BrokerVersion$`},
	{"`DataDirectory`", `^ DataDirectory$`},
	{"advisory topics", `ActiveMQ\.Advisory.* \(the MBean\)$|` +
		`^ (Total(Managed)?TopicsCount|Total(En|De)queueCount|(Average|Min|Max)MessageSize)$`},
	{"a bridge's subscriptions", `(clientId=out_|direction=).* \(the MBean\)$|` +
		`^ (Current|Total)ConnectionsCount$`},
	{"the persistence adapter", `service=(Log4J|PersistenceAdapter).* \(the MBean\)$`},
	{"`TotalConsumerCount`", `^ TotalConsumerCount$`},
	{"`TotalProducerCount`", `^ TotalProducerCount$`},
	{"`NetworkEnqueues`", `=FAR NetworkDequeues$`},
	{"`StoreMessageSize`", ` StoreMessageSize$`},
	{"a dead letter's size", `=DLQ.LATE (Average|Min|Max)MessageSize$`},
	{"`MessagesCachedCount`", ` MessagesCachedCount$`},
	{"`Durable`, `PrefetchSize`", `Durable\(away_off\) (Durable|PrefetchSize)$`},
	{"a job's `destinationName`", ` (AllJobs|NextScheduleJobs|getAllJobs\([^b]*\))$`},
	{"moving or retrying", `=HELD move`},
	{"`retryMessage`", `=(HELD|IDLE) retryMessages?\([^ ]*$`},
	{"`removeNetworkConnector`", `^ removeNetworkConnector\([^ ]*$`},
	{"`target`, addConnector", `^ add(Network)?Connector\(`},
}

// volatile matches the attributes that depend on the time or on the store. Only their types are
// compared.
var volatile = regexp.MustCompile(` (.*Time|.*Timestamp|Uptime.*|MemoryUsageByteCount|` +
	`CursorMemoryUsage|StorePercentUsage|JobSchedulerStorePercentUsage)$`)

// leftOutRows has the row of "Left out" for each of ActiveMQ's classes.
var leftOutRows = map[string]string{"BrokerView": "broker", "QueueView": "destination|queue",
	"TopicView": "destination|topic", "SubscriptionView": "consumer",
	"TopicSubscriptionView": "consumer", "DurableSubscriptionView": "consumer",
	"InactiveDurableSubscriptionView": "consumer", "ProducerView": "producer",
	"ConnectorView": "transport connector", "ConnectionView": "connection",
	"NetworkConnectorView": "network connector", "NetworkBridgeView": "bridge"}

// comparison compares the MBeans of two brokers, and accepts only what the reference lists.
type comparison struct {
	t                 *testing.T
	activeMQ, hopwire *stage
	reference         string
	reported          map[string]bool
	read, called      int
}

// The test lists no attribute and no operation. It takes them from ActiveMQ's MBeanInfo.
func TestEachMemberOfEachMBeanAnswersAsOnActiveMQ(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	c := &comparison{t: t, reference: readFile(t, "docs/reference/jolokia.md"),
		reported: map[string]bool{}}
	for _, d := range differences {
		if !strings.Contains(c.reference, "\n| "+d.row) {
			t.Errorf("the reference has no row that begins with %q", d.row)
		}
	}
	c.activeMQ, c.hopwire = startStages(t)
	for _, s := range []*stage{c.activeMQ, c.hopwire} {
		s.nextRound()
		s.parties[0].send(client.Queue("FAR"), 2)
		s.awaitAttribute(queueBean+"FAR", "DequeueCount", "Long 2")
	}
	operations := map[string][]string{}
	theirs, ours := c.activeMQ.beans(), c.hopwire.beans()
	for _, key := range slices.Sorted(maps.Keys(theirs)) {
		if ours[key] == "" {
			c.differs(key+" (the MBean)", "absent", "present")
		} else {
			operations[key] = c.compareInfo(key, theirs[key], ours[key])
		}
	}
	delete(operations, ",destinationType=Queue,destinationName=FAR") // its messages leave at once
	for key := range ours {
		if theirs[key] == "" {
			c.differs(key+" (the MBean)", "present", "absent")
		}
	}
	for _, key := range slices.Sorted(maps.Keys(operations)) {
		for _, signature := range operations[key] {
			c.compareOperation(key, signature)
		}
	}
	t.Logf("%d attributes were read and %d operations called, in %d rounds", c.read, c.called,
		c.hopwire.round)
	if c.read < 400 || c.called < 100 {
		t.Error("most of the MBeans were not compared")
	}
}

func isListed(subject string) bool {
	return slices.ContainsFunc(differences, func(d difference) bool {
		return regexp.MustCompile(d.subjects).MatchString(subject)
	})
}

func (c *comparison) differs(subject, got, want string) {
	if !isListed(subject) && !c.reported[subject] {
		c.reported[subject] = true
		c.t.Errorf("%s differs, and the reference does not say so\nHopwire:  %.1500s\nActiveMQ: %.1500s",
			subject, got, want)
	}
}

// settle compares what look returns for the two brokers. ActiveMQ updates some counters late, so
// the results may differ for a while.
func (c *comparison) settle(subject string, look func(*stage) string) {
	deadline := time.Now().Add(wait.Timeout)
	if c.t.Failed() { // further differences need not each take as long
		deadline = time.Now().Add(time.Second)
	}
	wait.For(c.t, 2*wait.Timeout, subject, func() (string, bool) {
		got, want := look(c.hopwire), look(c.activeMQ)
		isOver := isListed(subject) || time.Now().After(deadline)
		if got != want && isOver {
			c.differs(subject, onlyIn(got, want), onlyIn(want, got))
		}
		return got, got == want || isOver
	})
}

// onlyIn returns the lines of a text that another lacks.
func onlyIn(text, other string) string {
	others := strings.Split(other, "\n")
	return strings.Join(slices.DeleteFunc(strings.Split(text, "\n"),
		func(line string) bool { return slices.Contains(others, line) }), "\n")
}

// compareInfo compares the members of an MBean and the values of its attributes. It returns the
// signatures of the operations that both brokers have.
func (c *comparison) compareInfo(key, theirName, ourName string) (operations []string) {
	theirs, ours := c.activeMQ.ask("info", theirName), c.hopwire.ask("info", ourName)
	if theirs[0] != ours[0] {
		c.differs(key+" (the class)", ours[0], theirs[0])
	}
	for _, member := range ours[1:] {
		if !slices.Contains(theirs, member) {
			c.differs(key+" "+member, "present", "absent")
		}
	}
	class := theirs[0][strings.LastIndex(theirs[0], ".")+1:]
	for _, member := range slices.Sorted(slices.Values(theirs[1:])) {
		_, signature, _ := strings.Cut(member, " ")
		name, _, isOperation := strings.Cut(signature, "(")
		switch {
		case !slices.Contains(ours, member):
			if !c.isLeftOut(class, name) {
				c.differs(class+" "+member, "absent", "present")
			}
		case isOperation:
			operations = append(operations, signature)
		default:
			c.compareAttribute(key+" "+name, name, map[*stage]string{c.activeMQ: theirName,
				c.hopwire: ourName})
		}
	}
	return operations
}

func (c *comparison) isLeftOut(class, member string) bool {
	_, table, _ := strings.Cut(c.reference, "\n## Left out")
	return regexp.MustCompile(`(?m)^\| (` + leftOutRows[class] + `) \|.*\b` + member + `\b`).
		MatchString(table)
}

func (c *comparison) compareAttribute(subject, attribute string, names map[*stage]string) {
	c.read++
	typeOf := func(s *stage) string {
		return strings.Fields(s.ask("get", names[s], attribute)[0])[0]
	}
	c.settle(subject+" (the type)", typeOf)
	if !volatile.MatchString(subject) {
		c.settle(subject, func(s *stage) string { return plainValue(s.ask("get", names[s], attribute)) })
	}
}

var (
	epochMs        = regexp.MustCompile(`\b\d{13}\b`)
	propertiesText = regexp.MustCompile(`PropertiesText=String \{[^}]*\}`)
)

// plainValue returns an answer without its accidents, and without the MBeans that are internal to
// ActiveMQ. The class of an exception is left out, because the reference allows another.
func plainValue(answer []string) string {
	text := plain(answer[0])
	if list, isNames := strings.CutPrefix(text, "ObjectName[] ["); isNames {
		names := slices.DeleteFunc(strings.Split(strings.TrimSuffix(list, "]"), " | "),
			func(name string) bool { return name == "" || internal.MatchString(name) })
		slices.Sort(names)
		return strings.Join(names, "\n")
	}
	// The result of queryQueues has all attributes again.
	var page struct {
		Count int
		Data  map[string]struct{ QueueSize int }
	}
	if json.Unmarshal([]byte(strings.TrimPrefix(text, "String ")), &page) == nil && page.Data != nil {
		return fmt.Sprint(page)
	}
	// A dead letter has its time of expiry, and Java's map of properties has an order of its own.
	text = epochMs.ReplaceAllString(text, "#")
	text = propertiesText.ReplaceAllStringFunc(text, func(entries string) string {
		words := strings.FieldsFunc(entries, func(c rune) bool { return strings.ContainsRune("{, }", c) })
		return fmt.Sprint(slices.Sorted(slices.Values(words)))
	})
	return strings.ReplaceAll(text, ", ", "\n")
}

// compareOperation calls an operation on both brokers, and compares the results and what is left.
func (c *comparison) compareOperation(key, signature string) {
	subject := key + " " + signature
	operation, list, _ := strings.Cut(strings.TrimSuffix(signature, ")"), "(")
	types := strings.FieldsFunc(list, func(r rune) bool { return r == ',' })
	if key == "" && (operation == "stop" || operation == "terminateJVM") {
		return // it would end the comparison; see testJMXOnASlave
	}
	if _, hasArguments := c.hopwire.arguments(key, operation, types); !hasArguments {
		c.differs(subject, "not called", "not called, because the test has no arguments for it")
		return
	}
	c.called++
	before := c.activeMQ.left()
	answers := map[*stage][]string{}
	for _, s := range []*stage{c.activeMQ, c.hopwire} {
		arguments, _ := s.arguments(key, operation, types)
		answers[s] = s.ask(append([]string{"invoke", s.beans()[key], operation}, arguments...)...)
	}
	if got, want := plainValue(answers[c.hopwire]), plainValue(answers[c.activeMQ]); got != want {
		c.differs(subject, onlyIn(got, want)+strings.Join(answers[c.hopwire][1:], ""),
			onlyIn(want, got)+strings.Join(answers[c.activeMQ][1:], ""))
	}
	c.settle(subject+" (what is left)", (*stage).left)
	isConnector := strings.HasPrefix(key, ",connector") && !strings.Contains(key, "ViewType")
	if operation == "stop" && isConnector {
		for _, s := range []*stage{c.activeMQ, c.hopwire} {
			s.ask("invoke", brokerBean+key, "start")
		}
	}
	if c.activeMQ.left() != before || c.hopwire.left() != before {
		c.activeMQ.nextRound()
		c.hopwire.nextRound()
		c.settle("the next round", (*stage).left)
	}
}
