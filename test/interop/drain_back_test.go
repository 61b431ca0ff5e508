package interop

import (
	"bufio"
	"errors"
	"fmt"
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
	"hopwire/test/kit/postgres"
	"hopwire/test/kit/proxy"
	"hopwire/test/kit/wait"
)

// wayBackOptions has the memory limit of ActiveMQ's older stock files, which a large transaction
// would never get past.
var wayBackOptions = broker.Options{Name: "hub", Persistent: true, Attributes: schedulerSupport,
	Policy: `<policyEntry queue=">" memoryLimit="1mb" maxBrowsePageSize="5000"/>
	<policyEntry queue="PRIORITY" prioritizedMessages="true"/>
	<policyEntry topic="PRIORITY" prioritizedMessages="true"/>`}

// wayBackSizes is what fillForWayBack leaves, so that the comparison cannot pass on nothing.
var wayBackSizes = map[string]int{"all": 6, "red": 1, "late": 2, "again": 4, "wild": 1200,
	"priority": 2, "xa": 0, "virtual": 1, "queue://Consumer.A.VirtualTopic.V": 1,
	"queue://PRIORITY": 6, "queue://KINDS": 6, "queue://BULK": 700, "queue://ActiveMQ.DLQ": 2,
	"queue://JOBS": 1}

// fillForWayBack leaves backlogs that start at different messages, and one with gaps.
func fillForWayBack(t *testing.T, d *jms.Driver, b *broker.Broker) {
	c := dialAs(t, d, b, "app", false)
	auto, tx := c.Session(jms.Auto), c.Session(jms.Transacted)
	for _, name := range []string{"all", "red", "again", "wild", "priority", "xa", "virtual"} {
		must.OK(t, importedDurable(auto, name).Close())
	}
	must.OK(t, auto.Consumer(jms.ConsumerOptions{Dest: "topic://IDLE.>", Durable: "idle"}).Close())
	must.OK(t, c.Consumer("queue://Consumer.A.VirtualTopic.V").Close())
	c.Send("topic://VirtualTopic.V", 1, "v{}")
	c.Send("topic://T", 4, "t{}")
	must.OK(t, importedDurable(auto, "late").Close())
	c.Put(jms.SendOptions{Dest: "topic://T", Body: "red{}", Props: red})
	c.Put(jms.SendOptions{Dest: "topic://T", Body: "t{}", From: 4})
	fillWithHeaders(c)
	tx.Send(jms.SendOptions{Dest: "topic://W.A", N: 1200, Body: "w{}"})
	tx.Send(jms.SendOptions{Dest: "queue://BULK", N: 700, Body: "{}" + strings.Repeat("b", 3000)})
	tx.Send(jms.SendOptions{Dest: "queue://LATER", N: 120, Body: "l{}",
		Props: schedule("DELAY", anHour)})
	must.OK(t, tx.Commit())
	c.Put(jms.SendOptions{Dest: "queue://DEAD.A,DEAD.B", Body: "dead"}) // two with one id
	must.OK(t, c.Close())

	c, err := d.Dial(jms.ConnectOptions{ClientID: "app",
		URL: b.URL() + "?jms.sendAcksAsync=false&jms.redeliveryPolicy.maximumRedeliveries=0"})
	must.OK(t, err)
	again := importedDurable(c.Session(jms.Individual), "again")
	got := takeAll(t, again, 6)
	must.OK(t, again.AckID(got[1].ID))
	must.OK(t, again.AckID(got[3].ID))
	tx = c.Session(jms.Transacted)
	for _, queue := range []string{"queue://DEAD.A", "queue://DEAD.B"} {
		takeAll(t, tx.Consumer(jms.ConsumerOptions{Dest: queue, Pull: true}), 1)
		must.OK(t, tx.Rollback())
	}
	b.WaitQueue("ActiveMQ.DLQ", wait.Timeout, "two dead letters",
		func(s broker.Stats) bool { return s.Size == 2 })
	must.OK(t, c.Close())
	furnish(t, d, b)
}

// backlogs consumes everything that fillForWayBack has left, up to a marker.
func backlogs(t *testing.T, d *jms.Driver, b *broker.Broker) map[string][]jms.Msg {
	c, err := d.Dial(jms.ConnectOptions{URL: b.URL(), ClientID: "app"})
	must.OK(t, err)
	defer c.Close()
	consumers, marked := map[string]*jms.Consumer{}, map[string]bool{}
	for name := range wayBackSizes {
		o, isDurable := importedDurables[name]
		o.Durable = name
		if !isDurable {
			o = jms.ConsumerOptions{Dest: name}
		}
		consumers[name] = c.Session(jms.DupsOK).Consumer(o)
		marked[strings.Replace(o.Dest, ">", "A", 1)] = true
	}
	for dest := range marked {
		c.Put(jms.SendOptions{Dest: dest, Body: "end", Props: red, Priority: jms.LowestPriority})
	}
	all := map[string][]jms.Msg{}
	for name, consumer := range consumers {
		wait.For(t, wait.Timeout, "the end of "+name, func() (string, bool) {
			got := consumer.Received()
			end := slices.Index(jms.Bodies(got), "end")
			all[name] = got[:max(end, 0)]
			return fmt.Sprint(len(got), " messages"), end >= 0
		})
		for i := range all[name] {
			m := &all[name][i]
			m.At, m.Redelivered = time.Time{}, false // an interruption may have marked it
			delete(m.Props, "JMSXDeliveryCount")
			delete(m.Props, "redeliveryDelay") // Hopwire adds it to such a mark
		}
	}
	all["queue://ActiveMQ.DLQ"][0].ID = "" // it has the id of the second, and gets a new one
	return all
}

// drainWithCuts breaks the link to ActiveMQ after ever more of its answers, so that the drain often
// cannot know whether a transaction was committed. When it gets to the jobs, its link to Hopwire
// breaks. It returns the output of all runs.
func drainWithCuts(t *testing.T, from, to *broker.Broker) string {
	source, link := proxy.Start(t, from.Addr()), proxy.Start(t, to.Addr())
	var all strings.Builder
	for run, atJobs := int64(0), false; run < 20; run++ {
		source.Heal()
		link.Heal()
		if !atJobs {
			link.CutAfterBytes(proxy.Down, 15_000+run*run*500)
		}
		cmd := broker.Command(t, "drain", source.URL(), "--to", link.URL())
		out, err := cmd.StdoutPipe()
		cmd.Stderr = cmd.Stdout
		must.OK(t, errors.Join(err, cmd.Start()))
		for lines := bufio.NewScanner(out); lines.Scan(); {
			if strings.HasSuffix(lines.Text(), "to hub (ActiveMQ)") && !atJobs {
				atJobs = true
				link.Heal()
				source.CutAfterBytes(proxy.Up, 20_000)
			}
			fmt.Fprintln(&all, lines.Text())
		}
		switch err := cmd.Wait(); {
		case err == nil && run < 3:
			t.Fatalf("only %d drains were interrupted:\n%s", run, &all)
		case err == nil:
			return all.String()
		case run == 2:
			from.Kill9()
			from.Restart()
		}
	}
	t.Fatalf("the drain does not finish:\n%s", &all)
	return ""
}

func TestADrainBackThatIsBrokenOffGivesActiveMQWhatHopwireHad(t *testing.T) {
	t.Parallel()
	for _, k := range []broker.Kind{broker.ActiveMQ, broker.ActiveMQ6} {
		t.Run(k.String(), func(t *testing.T) {
			if k == broker.ActiveMQ6 {
				need.Soak(t)
			}
			need.NoRepeat(t)
			t.Parallel()
			from, d := broker.Start(t, broker.Hopwire, wayBackOptions), jms.Start(t, jms.V5)
			fillForWayBack(t, d, from)
			from.Stop()
			twin := copyOfBroker(t, filepath.Join(from.Dir(), "data"), wayBackOptions)
			twin.Restart()
			want := backlogs(t, d, twin)
			from.Restart()
			to := broker.Start(t, k, wayBackOptions)

			out := drainWithCuts(t, from, to)
			t.Log(out)
			if !regexp.MustCompile(`^stays on Hopwire: prepared transaction (?s:.*)` +
				`queue://LATER: \d+ scheduled messages moved\n`).MatchString(out) {
				t.Errorf("the drains have printed:\n%s", out)
			}
			to.Restart()
			got := backlogs(t, d, to)
			for name, n := range wayBackSizes {
				if len(want[name]) != n || !reflect.DeepEqual(got[name], want[name]) {
					t.Errorf("%s: want %d\nActiveMQ: %d %.900s\n Hopwire: %d %.900s", name, n,
						len(got[name]), fmt.Sprint(got[name]), len(want[name]), fmt.Sprint(want[name]))
				}
			}
			checkNothingElseMoved(t, d, from, to)
		})
	}
}

// checkNothingElseMoved checks the jobs and the empty subscription, and that Hopwire is empty.
func checkNothingElseMoved(t *testing.T, d *jms.Driver, from, to *broker.Broker) {
	c := dialAs(t, d, to, "app", false)
	jobs := jms.Bodies(c.Ask(jobListRequest, wait.Timeout))
	slices.Sort(jobs)
	if n := len(jobs); n != 124 || len(slices.Compact(jobs)) != 123 { // two have no body
		t.Errorf("ActiveMQ has %d of 124 jobs: %v", n, jobs)
	}
	c.Send("topic://IDLE.A", 1, "kept")
	takeAll(t, c.Session(jms.Auto).Consumer(jms.ConsumerOptions{Dest: "topic://IDLE.>",
		Durable: "idle", Pull: true}), 1)
	if to.Queue("Hopwire.Drain.hub").Exists || to.Topic("Hopwire.Drain.hub").Exists {
		t.Error("the drain has left its own destinations")
	}
	must.OK(t, c.Close())
	out, err := broker.Command(t, "drain", "--check", from.URL(), "--to", to.URL()).CombinedOutput()
	if err != nil || regexp.MustCompile(` has [1-9]`).Match(out) ||
		!strings.Contains(string(out), "subscription wild of app on topic://W.> has 0 messages") {
		t.Errorf("Hopwire is not empty: %v\n%s", err, out)
	}
}

// gapped returns a Hopwire broker whose subscription "all" has t0 to t3, and "again" t0 and t2.
func gapped(t *testing.T, d *jms.Driver) *broker.Broker {
	b := broker.Start(t, broker.Hopwire, wayBackOptions)
	c := dialAs(t, d, b, "app", false)
	s := c.Session(jms.Individual)
	must.OK(t, importedDurable(s, "all").Close())
	must.OK(t, importedDurable(s, "again").Close())
	c.Send("topic://T", 4, "t{}")
	must.OK(t, c.Close())
	c, err := d.Dial(jms.ConnectOptions{ClientID: "app", URL: b.URL() + "?jms.sendAcksAsync=false"})
	must.OK(t, err)
	again := importedDurable(c.Session(jms.Individual), "again")
	got := takeAll(t, again, 4)
	must.OK(t, again.AckID(got[1].ID))
	must.OK(t, again.AckID(got[3].ID))
	must.OK(t, c.Close())
	return b
}

func wantDrain(t *testing.T, from, to *broker.Broker, code int, want string, more ...string) {
	t.Helper()
	cmd := broker.Command(t, append([]string{"drain", from.URL(), "--to", to.URL()}, more...)...)
	out, _ := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != code || !regexp.MustCompile(want).Match(out) {
		t.Fatalf("%v, want %d and %s:\n%s", cmd.ProcessState, code, want, out)
	}
}

func wantBacklogs(t *testing.T, d *jms.Driver, b *broker.Broker, want map[string]string) {
	t.Helper()
	c := dialAs(t, d, b, "app", false)
	c.Send("topic://T", 1, "end")
	for name, bodies := range want {
		got := importedDurable(c.Session(jms.Auto), name).Receive(len(strings.Fields(bodies)),
			wait.Timeout)
		if got := strings.Join(jms.Bodies(got), " "); got != bodies {
			t.Errorf("%s has %s, want %s", name, got, bodies)
		}
	}
}

func TestADrainBackMovesASubscriptionThatWasInUseLaterAndNeverFiresAJobEarly(t *testing.T) {
	t.Parallel()
	d := jms.Start(t, jms.V5)
	from, o := gapped(t, d), wayBackOptions
	o.Attributes = ""
	to := broker.Start(t, broker.ActiveMQ, o)
	c := dialAs(t, d, from, "other", false)
	c.Put(jms.SendOptions{Dest: "queue://Q", Props: schedule("DELAY", anHour)})
	c.Session(jms.Client).Consumer(jms.ConsumerOptions{Dest: "topic://T", Durable: "busy"})
	c.Put(jms.SendOptions{Dest: "topic://T", Body: "t{}", From: 4})

	wantDrain(t, from, to, 1, `^stays on Hopwire: all scheduled messages, because ActiveMQ has no`+
		`.*\nstays on Hopwire: subscription busy of other on topic://T: its subscriber .* connected\n`+
		`subscription again of app on topic://T: 3 moved\n`)
	must.OK(t, c.Close())
	wantDrain(t, from, to, 1, `warning: ActiveMQ already has (?s:.*)`+
		`subscription busy of other on topic://T: 1 moved\n(?s:.*)1 message got`)
	to.Restart()
	wantBacklogs(t, d, to, map[string]string{"all": "t0 t1 t2 t3 t4 end", "again": "t0 t2 t4 end"})
	busy := dialAs(t, d, to, "other", false).Session(jms.Auto).Consumer(
		jms.ConsumerOptions{Dest: "topic://T", Durable: "busy", Pull: true})
	if got := jms.Bodies(takeAll(t, busy, 2)); got[0] != "t4" || to.Queue("Q").Size != 0 {
		t.Errorf("the busy subscriber gets %v, and the job's queue has %+v", got, to.Queue("Q"))
	}
}

func TestADrainBackRepeatsARefusedQueueAndTakesTheDeadLettersOfItsOwnRun(t *testing.T) {
	t.Parallel()
	const users = `<simpleAuthenticationPlugin anonymousAccessAllowed="true" anonymousGroup="all">
		<users><authenticationUser username="few" password="p" groups="few"/></users>
		</simpleAuthenticationPlugin><authorizationPlugin><map><authorizationMap><authorizationEntries>
		<authorizationEntry queue=">" read="all,few" write="all" admin="all,few"/>
		<authorizationEntry queue="B" write="few"/><authorizationEntry queue="Hopwire.>" write="few"/>
		<authorizationEntry topic=">" read="all,few" write="all,few" admin="all,few"/>
		</authorizationEntries></authorizationMap></map></authorizationPlugin>`
	from := broker.Start(t, broker.Hopwire, broker.Options{Name: "hub", Persistent: true,
		Attributes: `useVirtualDestSubs="true"`,
		Policy:     `<policyEntry queue=">" expireMessagesPeriod="0"/>`,
		Elements: `<destinationInterceptors><virtualDestinationInterceptor><virtualDestinations>
		<compositeTopic name="SOURCE"><forwardTo><topic physicalName="T"/></forwardTo></compositeTopic>
		</virtualDestinations></virtualDestinationInterceptor></destinationInterceptors>`})
	to := broker.Start(t, broker.ActiveMQ, broker.Options{Name: "hub", Persistent: true,
		Plugins: users})
	c := dialAs(t, jms.Start(t, jms.V5), from, "app", false)
	must.OK(t, importedDurable(c.Session(jms.Auto), "all").Close())
	c.Send("queue://A", 5, "a{}")
	c.Send("queue://B", 5, "b{}")
	c.Put(jms.SendOptions{Dest: "queue://Z", TTL: time.Second})
	c.Send("queue://Z", 1, "z")
	expired := time.Now().Add(time.Second)
	must.OK(t, c.Close())

	wantDrain(t, from, to, 1, `^queue://A: 0 moved; .*not authorized.*\nqueue://B: 5 moved\n`,
		"A", "B", "--to-user=few", "--to-password=p")
	wait.For(t, wait.Timeout, "the expiry",
		func() (string, bool) { return "", time.Now().After(expired) })
	wantDrain(t, from, to, 0, `^subscription all of app on topic://T: 0 moved\nqueue://A: 5 moved\n`)
	for queue, want := range map[string]int{"A": 5, "B": 5, "Z": 1, "ActiveMQ.DLQ": 1} {
		if was, is := from.Queue(queue).Size, to.Queue(queue).Size; was != 0 || is != want {
			t.Errorf("%s: Hopwire has %d, ActiveMQ %d of %d", queue, was, is, want)
		}
	}
}

func TestADrainBackLosesNothingToAStoreThatCannotKeepAGap(t *testing.T) {
	t.Parallel()
	d, o := jms.Start(t, jms.V5), wayBackOptions
	o.Database = postgres.Start(t).Store(time.Minute)
	from, to := gapped(t, d), broker.Start(t, broker.ActiveMQ, o)
	wantDrain(t, from, to, 0, `again of app on topic://T: 2 moved; it gets up to 2 more`)
	to.Restart()
	wantBacklogs(t, d, to, map[string]string{"all": "t0 t1 t2 t3 end", "again": "t0 t1 t2 t3 end"})
}
