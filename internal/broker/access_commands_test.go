package broker

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"hopwire/internal/broker/dest"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/store"
)

// The state that startWithAnnsState leaves.
var (
	annsQueue = queueNamed("ann.q")
	annsTopic = topicNamed("ann.t")
	evesQueue = message.Destination{Kind: message.TempQueue, Name: "e:1"}
)

// startWithAnnsState returns a restarted broker on which Ann has a queue, a durable subscription of
// client "c" with a retained message, a job and a prepared branch.
func startWithAnnsState(t *testing.T, evesPermissions []string) *testBroker {
	rules := []string{"ann all >", "ann all topic://>", "eve all temp-queue://>"}
	for _, perm := range evesPermissions {
		rules = append(rules, "eve "+perm)
	}
	_, perms := withRules(rules...)
	change := withScheduler(perms, func(o *Options) { o.Statistics = true })
	h := startBroker(t, nil, change)
	ann := &durableClient{testClient: h.connect("a", "c", "ann", nil)}
	if e := ann.subscribe("s", annsTopic.Name, nil); e != nil {
		t.Fatal(e)
	}
	ann.mustDo(ann.scheduled(annsTopic, 1, "ActiveMQ.Retain", true))
	ann.mustDo(ann.scheduled(annsQueue, 2))
	ann.mustDo(ann.scheduled(annsQueue, 3, delayKey, 1_000_000))
	ann.produce("a", queueNamed("ann.in"), 4)
	in := ann.consume("a", queueNamed("ann.in"))
	ann.xaSteps(xid(1), message.Begin, "ok")
	ann.sendTx(xid(1), annsQueue, 5)
	ann.ack(in, queueNamed("ann.in"), ann.delivered[1], message.StandardAck, xid(1))
	ann.xaSteps(xid(1), prepare, "vote 0")
	ann.leave()
	return startBroker(t, h.disk.CrashClone(0), change)
}

// guardedCommand is something that changes or reveals state. try reports whether it has worked.
type guardedCommand struct {
	name  string // begins with the type of the command
	needs []string
	try   func(eve *testClient) bool
}

func succeeds(c func(eve *testClient) message.Command) func(*testClient) bool {
	return func(eve *testClient) bool { return eve.do(c(eve)) == nil }
}

func consumerOf(d message.Destination, n int64) *message.ConsumerInfo {
	return &message.ConsumerInfo{ID: message.ConsumerID{Connection: "e", Session: 1, Value: n},
		Destination: d, PrefetchSize: 10}
}

func receives(d message.Destination, change func(*message.ConsumerInfo)) func(*testClient) bool {
	return func(eve *testClient) bool {
		c := consumerOf(d, 1)
		change(c)
		eve.do(c)
		return len(eve.delivered) > 0
	}
}

// isAnswered reports whether a request brings replies to Eve's temporary queue.
func isAnswered(to message.Destination, action string, replies int) func(*testClient) bool {
	return func(eve *testClient) bool {
		eve.mustDo(consumerOf(evesQueue, 1))
		m := eve.scheduled(to, 1, actionKey, action)
		m.ReplyTo = evesQueue
		eve.do(m)
		return len(eve.delivered) >= replies
	}
}

func completes(how message.TransactionType) func(*testClient) bool {
	return func(eve *testClient) bool {
		eve.xaStep(xid(1), how)
		return len(eve.h.b.transactions.Prepared()) == 0
	}
}

var (
	schedulerRequests = topicNamed("ActiveMQ.Scheduler.Management")
	mayAskScheduler   = "all " + schedulerRequests.String()
	annsBranch        = []string{"write ann.q", "read ann.in"}
)

var guardedCommands = []guardedCommand{
	{"ProducerInfo", []string{"write ann.q"}, succeeds(func(*testClient) message.Command {
		return &message.ProducerInfo{Destination: annsQueue,
			ID: message.ProducerID{Connection: "e", Session: 1, Value: 2}}
	})},
	{"Message", []string{"write ann.q"}, succeeds(func(eve *testClient) message.Command {
		return eve.scheduled(annsQueue, 1)
	})},
	{"Message to a new queue", []string{"write new", "admin new"},
		succeeds(func(eve *testClient) message.Command { return eve.scheduled(queueNamed("new"), 1) })},
	{"Message to a composite", []string{"write ann.q", "write ann.in"},
		succeeds(func(eve *testClient) message.Command {
			return eve.scheduled(queueNamed("ann.q,ann.in"), 1)
		})},
	{"Message with a delay", []string{"write ann.q"}, succeeds(func(eve *testClient) message.Command {
		return eve.scheduled(annsQueue, 1, delayKey, 1000)
	})},
	{"Message in a transaction", []string{"write ann.q"}, func(eve *testClient) bool {
		return eve.trySendTx(eve.begin("e", 1), annsQueue, 1) == nil
	}},
	{"ConditionalSend", []string{"write ann.q"}, succeeds(func(eve *testClient) message.Command {
		return message.ConditionalSend{Message: eve.scheduled(annsQueue, 1),
			Accept: func() bool { return true }}
	})},
	{"Message that browses jobs", []string{mayAskScheduler, "read ann.q"},
		isAnswered(schedulerRequests, "BROWSE", 1)},
	{"Message that exports jobs", []string{mayAskScheduler, "read ann.q"},
		isAnswered(schedulerRequests, network.ExportAction, 2)},
	{"Message that removes jobs", []string{mayAskScheduler, "write ann.q"},
		func(eve *testClient) bool {
			eve.do(eve.scheduled(schedulerRequests, 1, actionKey, "REMOVEALL"))
			return eve.h.b.journal.JobBytes() == 0
		}},
	{"Message that asks for statistics", []string{"all ActiveMQ.Statistics.Destination.ann.q"},
		isAnswered(queueNamed("ActiveMQ.Statistics.Destination.ann.q"), "", 1)},

	{"ConsumerInfo", []string{"read ann.q"}, receives(annsQueue, func(*message.ConsumerInfo) {})},
	{"ConsumerInfo of a browser", []string{"read ann.q"},
		receives(annsQueue, func(c *message.ConsumerInfo) { c.Browser = true })},
	{"ConsumerInfo with a wildcard", []string{"pattern ann.*", "read ann.q"},
		receives(queueNamed("ann.*"), func(c *message.ConsumerInfo) { c.Browser = true })},
	{"ConsumerInfo that is retroactive", []string{"read topic://ann.t"},
		receives(annsTopic, func(c *message.ConsumerInfo) { c.Retroactive = true })},
	{"ConsumerInfo for advisories", []string{"read topic://ActiveMQ.Advisory.Queue"},
		receives(topicNamed("ActiveMQ.Advisory.Queue"), func(*message.ConsumerInfo) {})},
	{"ConsumerInfo that resumes a subscription", []string{"read topic://ann.t"},
		receives(annsTopic, func(c *message.ConsumerInfo) { c.SubscriptionName = "s" })},
	{"ConsumerInfo that replaces a subscription", []string{"read topic://ann.t", "all topic://eve"},
		succeeds(func(*testClient) message.Command {
			c := consumerOf(topicNamed("eve"), 1)
			c.SubscriptionName = "s"
			return c
		})},
	{"ConsumerInfo of a drain that browses a subscription", []string{"read topic://ann.t"},
		func(eve *testClient) bool {
			eve.Gone()
			g, c := eve.h.connect(network.DrainPrefix+"e", "c", "eve", nil), consumerOf(annsTopic, 1)
			c.ID.Connection, c.Browser, c.SubscriptionName = g.conn.ID, true, "s"
			g.do(c)
			return len(g.delivered) > 0
		}},
	{"SharedConsumerInfo", []string{"read topic://ann.t"},
		succeeds(func(*testClient) message.Command {
			c := consumerOf(annsTopic, 1)
			c.SubscriptionName = "shared"
			return message.SharedConsumerInfo{ConsumerInfo: c}
		})},
	{"SharedUnsubscribe", []string{"read topic://ann.t"},
		succeeds(func(eve *testClient) message.Command {
			ann, c := eve.h.connect("ID:member", "member", "ann", nil), consumerOf(annsTopic, 1)
			c.ID.Connection = ann.conn.ID
			c.SubscriptionName = network.NewJMSSubscription("", "s", true).GroupName(annsTopic, "")
			ann.do(message.SharedConsumerInfo{ConsumerInfo: c})
			ann.Gone()
			return message.SharedUnsubscribe{RemoveSubscriptionInfo: &message.RemoveSubscriptionInfo{
				SubscriptionName: c.SubscriptionName}}
		})},
	{"SendRetained", []string{"read topic://ann.t", "pattern topic://ann.*"},
		func(eve *testClient) bool {
			c := consumerOf(topicNamed("ann.*"), 1)
			eve.do(c)
			eve.do(&message.SendRetained{Consumer: c.ID, Topic: annsTopic})
			return len(eve.delivered) > 0
		}},
	{"RemoveSubscriptionInfo", []string{"read topic://ann.t"},
		succeeds(func(*testClient) message.Command {
			return &message.RemoveSubscriptionInfo{ClientID: "c", SubscriptionName: "s"}
		})},
	{"BrokerSubscriptionInfo", []string{"read " + dest.ConsumerAdvisory(annsTopic).String()},
		func(eve *testClient) bool {
			peer := eve.h.connect("p", "p", "eve", peerNamed("p", "1"))
			peer.do(&message.BrokerSubscriptionInfo{})
			return slices.ContainsFunc(peer.received, func(c message.Command) bool {
				list, ok := c.(*message.BrokerSubscriptionInfo)
				return ok && len(list.Subscriptions) > 0
			})
		}},

	{"DestinationInfo that adds", []string{"admin new"}, succeeds(func(*testClient) message.Command {
		return &message.DestinationInfo{Destination: queueNamed("new")}
	})},
	{"DestinationInfo that removes", []string{"admin ann.q"},
		succeeds(func(*testClient) message.Command {
			return &message.DestinationInfo{Destination: annsQueue, Op: message.RemoveDestination}
		})},

	{"TransactionInfo that recovers", annsBranch, func(eve *testClient) bool {
		n := eve.submit(&message.TransactionInfo{Connection: "e", Type: message.Recover})
		return len(eve.response(n).Array) > 0
	}},
	{"TransactionInfo that commits", annsBranch, completes(commit2)},
	{"TransactionInfo that rolls back", annsBranch, completes(rollback)},
	{"TransactionInfo that forgets", []string{"admin ann.q", "admin ann.in"},
		completes(message.Forget)},
	{"TransactionInfo that joins", annsBranch,
		func(eve *testClient) bool { return eve.xaStep(xid(1), message.Begin) == "ok" }},
}

func TestEachCommandNeedsExactlyItsPermissions(t *testing.T) {
	for _, c := range guardedCommands {
		for lacking := -1; lacking < len(c.needs); lacking++ {
			perms := slices.Clone(c.needs)
			if lacking >= 0 {
				perms = slices.Delete(perms, lacking, lacking+1)
			}
			eve := startWithAnnsState(t, perms).connect("e", "c", "eve", nil)
			eve.mustDo(&message.DestinationInfo{Destination: evesQueue})
			if worked := c.try(eve); worked != (lacking < 0) {
				t.Errorf("%s, with the rights %q: worked %v", c.name, perms, worked)
			}
		}
	}
}

// unguardedCommands only concern what their own connection has opened, or are part of the login.
// The permissions of a peer's ControlCommand are tested with its questions, and those of
// ConnectionInfo and BrokerInfo with the logins.
var unguardedCommands = strings.Fields(`BrokerInfo ConnectionInfo ConsumerControl ConsumerCredit
	ControlCommand CredentialCheck KeepAliveInfo MessageAck MessagePull MessageRelease Oversized
	RemoveInfo SessionInfo ShutdownInfo ConsumerID ProducerID SessionID ConnectionID AddDestination
	RemoveDestination MessageTooLarge`)

func TestEveryCommandIsInTheTableOfPermissions(t *testing.T) {
	source, err := os.ReadFile("connection.go")
	cases := regexp.MustCompile(`case \*?message\.(\w+):`).FindAllSubmatch(source, -1)
	if err != nil || len(cases) < len(unguardedCommands) {
		t.Fatalf("found %d commands: %v", len(cases), err)
	}
	for _, found := range cases {
		name := string(found[1])
		if !slices.Contains(unguardedCommands, name) && !slices.ContainsFunc(guardedCommands,
			func(c guardedCommand) bool { return strings.Fields(c.name)[0] == name }) {
			t.Errorf("%s needs a row in guardedCommands", name)
		}
	}
}

func TestTheRecordOfABranchsUserEndsWithTheBranch(t *testing.T) {
	h := startWithAnnsState(t, nil)
	stored := func() (values []string) {
		records, _ := store.AllRecords(h.disk)
		for _, r := range records {
			if strings.HasPrefix(r.Key, "xa/") {
				values = append(values, string(r.Value))
			}
		}
		return values
	}
	if got := stored(); !slices.Equal(got, []string{`{"users":["ann"],` +
		`"sends":[{"Kind":1,"Name":"ann.q"}],"acks":[{"Kind":1,"Name":"ann.in"}],"tooMany":false}`}) {
		t.Errorf("the stored form is %q", got)
	}
	h.connect("a", "a", "ann", nil).xaSteps(xid(1), commit2, "ok")
	h.stop()
	if got := stored(); got != nil {
		t.Errorf("after the commit the store has %q", got)
	}
}

func TestTwoUsersWithTheirOwnPermissionsShareABranch(t *testing.T) {
	_, perms := withRules("ann all in", "bob all out")
	h := startBroker(t, nil, perms)
	ann, bob := h.connect("a", "a", "ann", nil), h.connect("b", "b", "bob", nil)
	ann.produce("a", queueNamed("in"), 1)
	in := ann.consume("a", queueNamed("in"))
	ann.xaSteps(xid(1), message.Begin, "ok")
	ann.ack(in, queueNamed("in"), ann.delivered[0], message.StandardAck, xid(1))
	bob.xaSteps(xid(1), message.Begin, "ok")
	bob.sendTx(xid(1), queueNamed("out"), 1)
	ann.xaSteps(xid(1), prepare, "vote 0")

	h = startBroker(t, h.disk.CrashClone(0), perms)
	h.connect("e", "e", "eve", nil).xaSteps(xid(1), rollback, "java.lang.SecurityException")
	h.connect("b", "b", "bob", nil).xaSteps(xid(1), commit2, "ok")
	h.wantQueueSize(queueNamed("out"), 1)
}
