package interop

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/test/interop/broker"
	"hopwire/test/interop/jms"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// importFile is an activemq.xml for both kinds of broker. It takes more attributes of <broker>, and
// the adapter.
const importFile = `<beans xmlns="http://www.springframework.org/schema/beans"
  xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
  xsi:schemaLocation="http://www.springframework.org/schema/beans
  http://www.springframework.org/schema/beans/spring-beans-2.0.xsd
  http://activemq.apache.org/schema/core http://activemq.apache.org/schema/core/activemq-core.xsd">
<broker xmlns="http://activemq.apache.org/schema/core" brokerName="broker" dataDirectory="{data}"
  useJmx="false" schedulerSupport="true" %s>
  <destinationPolicy><policyMap><policyEntries>
    <policyEntry queue="PRIORITY" prioritizedMessages="true"/>
    <policyEntry topic="PRIORITY" prioritizedMessages="true"/>
    <policyEntry queue="SEEN" persistJMSRedelivered="true"/>
  </policyEntries></policyMap></destinationPolicy>
  <persistenceAdapter>%s</persistenceAdapter>
  <plugins><statisticsBrokerPlugin/></plugins>
  <transportConnectors><transportConnector uri="tcp://127.0.0.1:{port}"/></transportConnectors>
</broker></beans>`

const (
	// cleaning makes KahaDB delete and compact its files within moments.
	cleaning = `<kahaDB directory="{data}/kahadb" journalMaxFileLength="32768" cleanupInterval="50"
	  checkpointInterval="50" compactAcksAfterNoGC="1" compactAcksIgnoresStoreGrowth="true"/>`
	// uncleaned never writes a checkpoint, so that all is replayed from the journal.
	uncleaned = `<kahaDB directory="{data}/kahadb" journalMaxFileLength="32768" cleanupInterval="0"
	  checkpointInterval="0" indexWriteBatchSize="20"/>`
	multi = `<mKahaDB directory="{data}/kahadb"><filteredPersistenceAdapters>
	  <filteredKahaDB queue="XA.>"><persistenceAdapter>
	    <kahaDB directory="{data}/elsewhere" journalMaxFileLength="32768"/>
	  </persistenceAdapter></filteredKahaDB>
	  <filteredKahaDB perDestination="true"><persistenceAdapter>
	    <kahaDB journalMaxFileLength="32768"/>
	  </persistenceAdapter></filteredKahaDB></filteredPersistenceAdapters></mKahaDB>`
)

// TestAnImportDeliversWhatActiveMQDeliversFromTheSameFiles fills a real broker, ends it, and
// compares Hopwire on a copy of its files with the restarted broker.
func TestAnImportDeliversWhatActiveMQDeliversFromTheSameFiles(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name                string
		kind                broker.Kind
		attributes, adapter string
		killed              bool
	}{
		{"5.17 cleaned and stopped", broker.ActiveMQ, `storeOpenWireVersion="6"`, cleaning, false},
		{"5.17 killed without a checkpoint", broker.ActiveMQ, "", uncleaned, true},
		{"6.3 cleaned and killed", broker.ActiveMQ6, "", cleaning, true},
		{"6.3 mKahaDB killed", broker.ActiveMQ6, "", multi, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			if c.kind == broker.ActiveMQ6 && c.adapter == cleaning { // the other cases have each part
				need.Soak(t)
			}
			need.NoRepeat(t)
			t.Parallel()
			o := broker.Options{Config: fmt.Sprintf(importFile, c.attributes, c.adapter)}
			old, d := broker.Start(t, c.kind, o), jms.Start(t, jms.V5)
			data := filepath.Join(old.Dir(), "data")
			fillForImport(t, d, old, func() {
				if c.adapter == cleaning {
					waitForCompaction(t, filepath.Join(data, "kahadb"))
				}
			})
			if c.adapter == uncleaned {
				out, err := broker.Command(t, "import", "--scheduler=none", data+"/kahadb").CombinedOutput()
				if err == nil || !strings.Contains(string(out), "which is not Hopwire") {
					t.Fatalf("an import beside a running ActiveMQ: %v: %s", err, out)
				}
			}
			if c.killed {
				old.Kill9()
			} else {
				old.Stop()
			}
			imports := []*broker.Broker{copyOfBroker(t, data, o)}
			if c.adapter == uncleaned {
				b := copyOfBroker(t, data, o)
				must.OK(t, os.Remove(filepath.Join(b.Dir(), "data", "kahadb", "db.data")))
				imports = append(imports, b)
			}
			old.Restart()
			want := observeImport(t, d, old)
			old.Kill9()
			if c.adapter == uncleaned {
				// ActiveMQ's replay on an index that is ahead loses and repeats messages of topics.
				maps.DeleteFunc(want, func(name string, _ []jms.Msg) bool {
					return strings.HasPrefix(name, "durable") || name == "empty queue"
				})
			}
			// ActiveMQ sometimes withholds what the commit of a recovered branch has just added. There is
			// then nothing to compare the headers with, and importedBodies alone says what is right.
			maps.DeleteFunc(want, func(name string, got []jms.Msg) bool {
				return strings.HasSuffix(name, " afterwards") && importedBodies[name] == "commit0" &&
					len(got) == 0
			})
			if c.adapter == cleaning && want["empty queue"] == nil {
				t.Error("ActiveMQ has not kept the empty queue")
			}
			// KahaDB does not record whether a consumer has failed, so its flag alone makes no dead letter.
			for _, m := range want["SEEN"] {
				m.Props["redeliveryDelay"] = "byte:0"
			}
			for _, b := range imports {
				checkImport(t, d, b, want)
			}
		})
	}
}

// checkImport starts Hopwire on ActiveMQ's files, and compares its messages with ActiveMQ's.
func checkImport(t *testing.T, d *jms.Driver, b *broker.Broker, want map[string][]jms.Msg) {
	before := kahaDBFiles(t, b.Dir())
	b.Restart()
	b.Restart() // does not import again
	got := observeImport(t, d, b)
	for name, bodies := range importedBodies {
		if got := strings.Join(jms.Bodies(got[name]), " "); got != bodies {
			t.Errorf("%s: %s, want %s", name, got, bodies)
		}
	}
	for name := range want {
		if !reflect.DeepEqual(got[name], want[name]) {
			t.Errorf("%s:\n Hopwire: %.2000s\nActiveMQ: %.2000s", name, fmt.Sprint(got[name]),
				fmt.Sprint(want[name]))
		}
	}
	if !maps.Equal(kahaDBFiles(t, b.Dir()), before) {
		t.Error("the import has changed KahaDB's files")
	}
}

// importedBodies is what fillForImport leaves, so that the comparison cannot pass on nothing.
var importedBodies = map[string]string{
	"ORDER": "o3 o4 o5 o6 o7 o8 o9 o1", "PRIORITY": "high0 high1 normal0 normal1 low0 low1",
	"SEEN": "s0", "DELETED": "new0", "TX.IN": "i2", "TX.OUT": "committed0", "XA.IN": "x2 x3",
	"XA.OUT": "done0", "CHURN": "", "JOBS": "fired0",
	"Consumer.A.VirtualTopic.V": "v0", "Ünï😀": "u0",
	"durable all": "t2 t3 red0 t4", "durable red": "red0", "durable late": "t4",
	"durable again": "t4", "durable priority": "high0 low0", "durable wild": "w0 w1",
	"durable xa": "k1", "branches": "commit rollback", "jobs": "cron0 later0",
	"XA.IN afterwards": "x1", "XA.OUT afterwards": "commit0", "durable xa afterwards": "",
	"Consumer.A.VirtualTopic.V afterwards": "commit0", "durable virtual afterwards": "commit0",
}

var importedDurables = map[string]jms.ConsumerOptions{
	"all": {Dest: "topic://T"}, "red": {Dest: "topic://T", Selector: "colour = 'red'"},
	"late": {Dest: "topic://T"}, "again": {Dest: "topic://T"}, "wild": {Dest: "topic://W.>"},
	"priority": {Dest: "topic://PRIORITY"}, "xa": {Dest: "topic://K"},
	"virtual": {Dest: "topic://VirtualTopic.V"},
}

var red = map[string]string{"colour": "string:red"}

func importedDurable(s *jms.Session, name string) *jms.Consumer {
	o := importedDurables[name]
	o.Durable, o.Pull = name, true
	return s.Consumer(o)
}

func dialAs(t *testing.T, d *jms.Driver, b *broker.Broker, clientID string, xa bool) *jms.Conn {
	c, err := d.Dial(jms.ConnectOptions{ClientID: clientID, XA: xa,
		URL: b.URL() + "?jms.sendAcksAsync=false&jms.prefetchPolicy.all=1"})
	must.OK(t, err)
	return c
}

func takeAll(t *testing.T, c *jms.Consumer, n int) []jms.Msg {
	t.Helper()
	got := c.Receive(n, wait.Timeout)
	if len(got) != n {
		t.Fatalf("received %d of %d messages", len(got), n)
	}
	return got
}

// fillForImport leaves a case of every kind in a broker. It calls settle when the journal has files
// to clean up.
func fillForImport(t *testing.T, d *jms.Driver, b *broker.Broker, settle func()) {
	c := dialAs(t, d, b, "app", false)
	auto := c.Session(jms.Auto)
	take := func(from *jms.Consumer, n int) {
		takeAll(t, from, n)
		must.OK(t, from.Close())
	}
	pull := func(s *jms.Session, queue string) *jms.Consumer {
		return s.Consumer(jms.ConsumerOptions{Dest: "queue://" + queue, Pull: true})
	}
	churn := func() { // fills a few files with records that nothing needs
		c.Send("queue://CHURN", 10, strings.Repeat("c", 8000))
		take(pull(auto, "CHURN"), 10)
	}
	for _, name := range []string{"all", "red", "again", "wild", "priority", "xa", "virtual"} {
		must.OK(t, importedDurable(auto, name).Close())
	}
	must.OK(t, pull(auto, "Consumer.A.VirtualTopic.V").Close())
	must.OK(t, pull(auto, "EMPTY").Close())
	for dest, n := range map[string]int{"queue://ORDER o": 10, "queue://SEEN s": 1, "topic://T t": 4,
		"queue://DELETED old": 2, "queue://TX.IN i": 3, "queue://XA.IN x": 4, "topic://W.A w": 2,
		"topic://K k": 2, "topic://VirtualTopic.V v": 1, "queue://Ünï😀 u": 1} {
		name, body, _ := strings.Cut(dest, " ")
		c.Send(name, n, body+"{}")
	}
	fillWithHeaders(c)
	churn()
	take(pull(auto, "ORDER"), 3)
	take(importedDurable(auto, "all"), 2)
	churn()
	must.OK(t, c.Destroy("queue://DELETED")) // clean-up deletes these two records
	must.OK(t, auto.Unsubscribe("again"))
	churn()
	tx := c.Session(jms.Transacted)
	tx.Send(jms.SendOptions{Dest: "queue://TX.OUT", Body: "undone{}"})
	must.OK(t, tx.Rollback())
	in := pull(tx, "TX.IN")
	takeAll(t, in, 2)
	churn() // the commit comes files later
	tx.Send(jms.SendOptions{Dest: "queue://TX.OUT", Body: "committed{}"})
	must.OK(t, tx.Commit())
	seen := pull(c.Session(jms.Client), "SEEN")
	takeAll(t, seen, 1)
	churn()
	settle()

	c.Put(jms.SendOptions{Dest: "topic://T", Body: "red{}", Props: red})
	must.OK(t, importedDurable(auto, "late").Close())
	must.OK(t, importedDurable(auto, "again").Close())
	c.Put(jms.SendOptions{Dest: "topic://T", Body: "t{}", From: 4})
	c.Put(jms.SendOptions{Dest: "queue://ORDER", Body: "o{}", From: 1})
	c.Send("queue://DELETED", 1, "new{}")
	tx.Send(jms.SendOptions{Dest: "queue://MANY", N: 150, Body: "{}"}) // several pages of the index
	must.OK(t, tx.Commit())
	must.OK(t, c.Close())
	fillWithBranches(t, d, b)
}

func fillWithHeaders(c *jms.Conn) {
	for _, p := range []jms.SendOptions{{Body: "low{}", Priority: 1}, {Body: "normal{}"},
		{Body: "high{}", Priority: 8}} {
		p.Dest, p.N = "queue://PRIORITY", 2
		c.Put(p)
		p.Dest, p.N = "topic://PRIORITY", 1
		if p.Priority != 0 {
			c.Put(p)
		}
	}
	for _, o := range []jms.SendOptions{
		{Body: "héllo", TTL: time.Hour, CorrelationID: "c", Type: "t", ReplyTo: "topic://R",
			Props: map[string]string{"n": "int:5", "JMSXGroupID": "string:g"}},
		{Kind: "bytes", Body: strings.Repeat("large", 60_000)}, {Kind: "object", Body: "o"},
		{Kind: "map", Map: map[string]string{"k": "long:7"}}, {Kind: "none"},
		{Kind: "stream", Stream: []string{"bool:true"}},
	} {
		o.Dest = "queue://KINDS"
		c.Put(o)
	}
	for body, props := range map[string]map[string]string{
		"later{}": {"AMQ_SCHEDULED_DELAY": "long:36000000"},
		"fired{}": {"AMQ_SCHEDULED_DELAY": "long:1"},
		"cron{}":  {"AMQ_SCHEDULED_CRON": "string:0 3 1 1 *", "AMQ_SCHEDULED_DELAY": "long:36000000"},
	} {
		c.Put(jms.SendOptions{Dest: "queue://JOBS", Body: body, Props: props})
	}
}

// fillWithBranches leaves two prepared branches, one that is not, and an open local transaction.
func fillWithBranches(t *testing.T, d *jms.Driver, b *broker.Broker) {
	c := dialAs(t, d, b, "app", true)
	s := c.Session(jms.XA)
	in := s.Consumer(jms.ConsumerOptions{Dest: "queue://XA.IN", Pull: true})
	branch := func(name string, work func(), ends ...jms.XAOp) {
		_, err := s.Branch(jms.XAStart, name)
		must.OK(t, err)
		s.Send(jms.SendOptions{Dest: "queue://XA.OUT", Body: name + "{}"})
		work()
		for _, op := range append([]jms.XAOp{jms.XAEnd}, ends...) {
			_, err := s.Branch(op, name)
			must.OK(t, err)
		}
	}
	branch("done", func() {}, jms.XAPrepare, jms.XACommit)
	branch("undone", func() {}, jms.XAPrepare, jms.XARollback)
	branch("commit", func() {
		takeAll(t, in, 1)
		takeAll(t, importedDurable(s, "xa"), 1)
		s.Send(jms.SendOptions{Dest: "topic://VirtualTopic.V", Body: "commit{}"})
	}, jms.XAPrepare)
	branch("rollback", func() { takeAll(t, in, 1) }, jms.XAPrepare)
	branch("open", func() {})
	last := dialAs(t, d, b, "other", false)
	last.Session(jms.Transacted).Send(jms.SendOptions{Dest: "queue://TX.OUT", Body: "open{}"})
	wait.For(t, wait.Timeout, "the due job to be gone", func() (string, bool) {
		jobs := jms.Bodies(last.Ask(jobListRequest, wait.Timeout))
		return fmt.Sprint(jobs), len(jobs) == 2
	})
	last.Send("queue://TX.OUT.LAST", 1, "") // synced, with all before it
}

var jobListRequest = jms.SendOptions{Dest: "topic://ActiveMQ.Scheduler.Management",
	Props: map[string]string{"AMQ_SCHEDULER_ACTION": "string:BROWSE"}}

// waitForCompaction waits until the journal has a gap, and a file of compacted acknowledgements
// whose source is gone.
func waitForCompaction(t *testing.T, dir string) {
	wait.For(t, wait.Timeout, "a compaction of acknowledgements", func() (string, bool) {
		files, _ := filepath.Glob(filepath.Join(dir, "db-*.log"))
		return fmt.Sprint(files), slices.ContainsFunc(files, func(name string) bool {
			const typeAt, rewritten, sourceAt = 33, 16, 36 // of the first record
			b, _ := os.ReadFile(name)                      // it may have been deleted since
			return len(b) > sourceAt && b[typeAt] == rewritten &&
				!slices.Contains(files, filepath.Join(dir, fmt.Sprintf("db-%d.log", b[sourceAt])))
		})
	})
}

// observeImport consumes everything that fillForImport can have left, and completes the branches.
func observeImport(t *testing.T, d *jms.Driver, b *broker.Broker) map[string][]jms.Msg {
	c, all := dialAs(t, d, b, "app", false), map[string][]jms.Msg{}
	auto, round := c.Session(jms.Auto), 0
	rest := func(from *jms.Consumer, dest string) (got []jms.Msg) {
		round++
		end := fmt.Sprint("end", round)
		c.Put(jms.SendOptions{Dest: strings.Replace(dest, ">", "A", 1), Body: end, Props: red,
			Priority: jms.LowestPriority})
		for m := takeAll(t, from, 1)[0]; m.Body != end; m = takeAll(t, from, 1)[0] {
			m.At = (time.Time{})
			if !strings.HasPrefix(m.Body, "end") {
				delete(m.Props, "scheduledJobId")
				got = append(got, m)
			}
		}
		must.OK(t, from.Close())
		return got
	}
	consume := func(suffix string, queues, durables []string) {
		for _, name := range queues {
			o := jms.ConsumerOptions{Dest: "queue://" + name, Pull: true}
			all[name+suffix] = rest(auto.Consumer(o), o.Dest)
		}
		for _, name := range durables {
			all["durable "+name+suffix] = rest(importedDurable(auto, name), importedDurables[name].Dest)
		}
	}
	if b.Queue("EMPTY").Exists { // only a checkpoint of the index records it
		all["empty queue"] = []jms.Msg{{}}
	}
	consume("", []string{"ORDER", "PRIORITY", "SEEN", "DELETED", "TX.IN", "TX.OUT", "XA.IN", "XA.OUT",
		"CHURN", "MANY", "KINDS", "JOBS", "Consumer.A.VirtualTopic.V", "Ünï😀"},
		slices.Sorted(maps.Keys(importedDurables)))
	jobs := c.Request(jobListRequest, 2, wait.Timeout) // the third would have fired again, into JOBS
	slices.SortFunc(jobs, func(a, b jms.Msg) int { return strings.Compare(a.Body, b.Body) })
	for _, job := range jobs {
		all["jobs"] = append(all["jobs"], jms.Msg{Body: job.Body, Timestamp: job.Timestamp})
	}
	xa := dialAs(t, d, b, "manager", true).Session(jms.XA)
	names, err := xa.Branch(jms.XARecover, "")
	must.OK(t, err)
	for _, name := range slices.Compact(slices.Sorted(strings.FieldsSeq(names))) {
		all["branches"] = append(all["branches"], jms.Msg{Body: name})
		_, err := xa.Branch(jms.XAOp(name), name)
		must.OK(t, err)
	}
	consume(" afterwards", []string{"XA.IN", "XA.OUT", "Consumer.A.VirtualTopic.V"},
		[]string{"xa", "virtual"})
	for i := range all["XA.IN afterwards"] {
		// ActiveMQ forgets the delivery to a branch when it restarts, and Hopwire does not.
		if m := &all["XA.IN afterwards"][i]; m.Redelivered == b.Kind().Real() {
			t.Errorf("%s: after the rollback, redelivered is %t", b.Kind(), m.Redelivered)
		} else {
			m.Redelivered, m.Props = false, nil
		}
	}
	return all
}

// copyOfBroker returns a Hopwire broker, not yet started, on a copy of a data directory.
func copyOfBroker(t *testing.T, data string, o broker.Options) *broker.Broker {
	b := broker.New(t, broker.Hopwire, o)
	must.OK(t, os.CopyFS(filepath.Join(b.Dir(), "data"), os.DirFS(data)))
	return b
}

// kahaDBFiles returns the checksums of the journals and indexes below a directory.
func kahaDBFiles(t *testing.T, dir string) map[string][sha256.Size]byte {
	sums := map[string][sha256.Size]byte{}
	name := regexp.MustCompile(`^(db-\d+\.log|.*\.(data|redo|free))$`)
	must.OK(t, filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err == nil && name.MatchString(e.Name()) {
			var b []byte
			b, err = os.ReadFile(path)
			sums[path] = sha256.Sum256(b)
		}
		return err
	}))
	return sums
}

// TestASlaveImportsWhenItTakesOverAndForwardsWhatABridgeHadKept replaces a bridged ActiveMQ in
// place while its peer is down. A scheduled message goes on repeating.
func TestASlaveImportsWhenItTakesOverAndForwardsWhatABridgeHadKept(t *testing.T) {
	t.Parallel()
	peer := broker.Start(t, broker.Hopwire, broker.Options{Name: "peer", Persistent: true})
	old := broker.Start(t, broker.ActiveMQ, broker.Options{Name: "hub", Persistent: true,
		Attributes: `schedulerSupport="true"`,
		Connectors: []broker.Connector{{Name: "out", URI: broker.Static(peer)}}})
	d := jms.Start(t, jms.V5)
	c := dialAs(t, d, peer, "app", false)
	importedDurable(c.Session(jms.Auto), "all")
	wait.For(t, wait.Timeout, "the bridge's subscription", func() (string, bool) {
		stats := old.Topic("T")
		return fmt.Sprint(stats), stats.Consumers > 0
	})
	must.OK(t, c.Close())
	peer.Stop()

	file, err := os.ReadFile(filepath.Join(old.Dir(), "activemq.xml"))
	must.OK(t, err)
	slave := broker.New(t, broker.Hopwire, broker.Options{Name: "hub", Flags: []string{"--one-hop"},
		Config: strings.ReplaceAll(string(file), old.Addr(), "127.0.0.1:{port}")})
	slave.Launch()
	logged := func(text string) {
		wait.For(t, wait.Timeout, text, func() (string, bool) {
			return slave.Log(500),
				slave.LogHas(text)
		})
	}
	logged("waiting as slave")
	producer := d.Connect(old.URL())
	producer.Send("topic://T", 3, "t{}")
	producer.Put(jms.SendOptions{Dest: "topic://TICK", Body: "tick", Props: map[string]string{
		"AMQ_SCHEDULED_PERIOD": "long:300", "AMQ_SCHEDULED_REPEAT": "int:1000"}})
	old.Stop()
	logged("imported KahaDB data")
	logged("msg=ready")
	// A topic keeps nothing for a new consumer, so Hopwire has fired these.
	ticks := d.Connect(slave.URL()).Consumer("topic://TICK").Wait(2, wait.Timeout)
	if bodies := jms.Bodies(ticks); len(bodies) < 2 || bodies[0] != "tick" || bodies[1] != "tick" {
		t.Errorf("the scheduled message came as %v", bodies)
	}

	peer.Restart()
	got := takeAll(t, importedDurable(dialAs(t, d, peer, "app", false).Session(jms.Auto), "all"), 3)
	if bodies := jms.Bodies(got); !slices.Equal(bodies, []string{"t0", "t1", "t2"}) {
		t.Errorf("the subscriber got %v", bodies)
	}
}
