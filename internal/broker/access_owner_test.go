package broker

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"hopwire/internal/broker/network/sessions"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/store"
)

// newsRules let Ann and Bob both subscribe to news.*, of which they may read different parts. Amy
// has Ann's permissions, and so has the operator, who may also administer.
var newsRules = []string{"boss all topic://>",
	"ann all topic://ann.>", "ann pattern topic://news.*", "ann read topic://news.all",
	"ann read topic://news.ann",
	"amy read topic://ann.>", "amy pattern topic://news.*", "amy read topic://news.all",
	"amy read topic://news.ann",
	"bob all topic://bob.>", "bob pattern topic://news.*", "bob read topic://news.all"}

// newsroom is a broker with newsRules, on which every user claims the client id "c".
type newsroom struct {
	*testBroker
	sent, logins int64
}

func startNewsroom(t *testing.T) *newsroom {
	_, change := withRules(newsRules...)
	return &newsroom{testBroker: startBroker(t, nil, change)}
}

// restart crashes the broker. Without rules it has no authorizer.
func (n *newsroom) restart(rules ...string) {
	n.run()
	_, change := withRules(rules...)
	if len(rules) == 0 {
		change = nil
	}
	n.testBroker = startBroker(n.t, n.disk.CrashClone(0), change)
}

// forgetUsers leaves the store as an import or an older version does.
func (n *newsroom) forgetUsers() {
	n.restart()
	n.restart(newsRules...)
}

func (n *newsroom) login(user, clientID string) *durableClient {
	n.logins++
	return &durableClient{testClient: n.connect(fmt.Sprint("c", n.logins), clientID, user, nil)}
}

func (n *newsroom) send(topics ...string) {
	n.t.Helper()
	g := n.connect("p", "p", "boss", nil)
	defer g.Gone()
	for _, topic := range topics {
		n.sent++
		if e := g.produce("p", topicNamed(topic), n.sent); e != nil {
			n.t.Fatal(e)
		}
	}
}

// visit resumes a subscription and leaves without acknowledging.
func (n *newsroom) visit(user, name, topics string) *message.Throwable {
	c := n.login(user, "c")
	defer c.leave()
	return c.subscribe(name, topics, nil)
}

func (n *newsroom) unsubscribe(user, name string) *message.Throwable {
	c := n.login(user, "c")
	defer c.Gone()
	return c.do(&message.RemoveSubscriptionInfo{SubscriptionName: name})
}

// want resumes a subscription, which must deliver these messages and then have left others.
func (n *newsroom) want(user, name, topics, sequences string, left int64) {
	n.t.Helper()
	c := n.login(user, "c")
	defer c.leave()
	if e := c.subscribe(name, topics, nil); e != nil {
		n.t.Fatal(e)
	}
	got := c.sequences()
	c.ackAll()
	if size := n.b.dests.FindDurable("c", name).Size(); got != sequences || size != left {
		n.t.Errorf("%s got %q, and %d are left; want %q and %d", user, got, size, sequences, left)
	}
}

func isDenied(e *message.Throwable) bool { return e != nil && e.Kind == message.Denied }

func TestAClientIDDoesNotReachAnotherUsersSubscription(t *testing.T) {
	attempts := map[string]func(n *newsroom, topics string) bool{
		"unsubscribe": func(n *newsroom, _ string) bool { return isDenied(n.unsubscribe("bob", "s")) },
		"replace":     func(n *newsroom, _ string) bool { return isDenied(n.visit("bob", "s", "bob.x")) },
		"resume":      func(n *newsroom, all string) bool { return isDenied(n.visit("bob", "s", all)) },
		"look up": func(n *newsroom, _ string) bool {
			c := n.login("bob", "c")
			defer c.Gone()
			_, exists := c.DurableSubscription("s")
			return !exists
		},
	}
	for name, refused := range attempts {
		for topics, topic := range map[string]string{"ann.p": "ann.p", "news.*": "news.ann"} {
			for _, restart := range []bool{false, true} {
				n := startNewsroom(t)
				n.want("ann", "s", topics, "", 0)
				for range 2 { // at first it is empty, and news.ann does not exist
					if restart {
						n.restart(newsRules...)
					}
					if !refused(n, topics) {
						t.Fatalf("Bob may %s %s; restart: %v", name, topics, restart)
					}
					n.send(topic)
				}
				n.want("ann", "s", topics, "1 2", 0)
			}
		}
	}
}

func TestAUserWhoMayReadAllThatASubscriptionKeepsTakesItOver(t *testing.T) {
	n := startNewsroom(t)
	n.want("ann", "s", "news.*", "", 0)
	n.send("news.ann", "news.bob")
	n.restart(newsRules...)
	n.want("amy", "s", "news.*", "1", 0)
	if e := n.unsubscribe("ann", "s"); e != nil {
		t.Error(e)
	}
	if records, _ := store.AllRecords(n.disk); len(records) > 0 {
		t.Errorf("left in the store: %v", records)
	}
}

func TestPermissionsThatChangeWhileTheSubscriberIsAway(t *testing.T) {
	withoutAnn := slices.DeleteFunc(slices.Clone(newsRules), func(rule string) bool {
		return strings.HasPrefix(rule, "ann ")
	})
	for name, c := range map[string]struct {
		rules     []string
		user, got string
	}{
		"unchanged": {newsRules, "ann", "1 2 3"},
		"granted":   {append(slices.Clone(newsRules), "ann read topic://news.bob"), "ann", "1 2 3 4"},
		"renamed":   {withoutAnn, "amy", "1 2 3"},
	} {
		t.Run(name, func(t *testing.T) {
			n := startNewsroom(t)
			n.want("ann", "s", "news.*", "", 0)
			n.send("news.ann")
			n.restart(c.rules...)
			n.send("news.ann", "news.all", "news.bob")
			n.want(c.user, "s", "news.*", c.got, 0)
		})
	}
}

func TestMessagesOutlastAWithdrawnPermission(t *testing.T) {
	withdrawn := append(slices.DeleteFunc(slices.Clone(newsRules), func(rule string) bool {
		return strings.HasPrefix(rule, "ann ")
	}), "ann pattern topic://news.*", "ann read topic://news.all")
	n := startNewsroom(t)
	n.want("ann", "s", "news.*", "", 0)
	n.send("news.ann")
	n.restart(withdrawn...)
	n.send("news.ann", "news.all", "news.bob")
	n.want("ann", "s", "news.*", "3", 2)
	n.restart(newsRules...)
	n.want("ann", "s", "news.*", "1 2", 0)
}

func TestASubscriptionWithoutARecordedUser(t *testing.T) {
	n := startNewsroom(t)
	n.want("ann", "s", "news.*", "", 0)
	n.want("ann", "p", "ann.p", "", 0)
	n.forgetUsers()
	n.send("news.ann", "news.all", "ann.p")
	if !isDenied(n.unsubscribe("bob", "p")) || !isDenied(n.unsubscribe("bob", "s")) {
		t.Error("Bob may delete messages that he may not read")
	}
	n.want("bob", "s", "news.*", "2", 1) // it could be his
	n.restart(newsRules...)
	n.want("bob", "s", "news.*", "", 1)
	if !isDenied(n.unsubscribe("bob", "s")) {
		t.Error("Bob may delete it after he has resumed it")
	}
	n.want("ann", "s", "news.*", "1", 0)
	n.want("ann", "p", "ann.p", "3", 0)
	if !isDenied(n.visit("bob", "s", "news.*")) {
		t.Error("it has not become Ann's")
	}
}

func TestADrainBrowsesOnlyWhatItsUserMayRead(t *testing.T) {
	n := startNewsroom(t)
	n.want("ann", "s", "news.*", "", 0)
	n.forgetUsers()
	n.send("news.ann", "news.all")
	for _, c := range [][2]string{{"bob", "2"}, {"ann", "1 2"}} {
		user, want := c[0], c[1]
		drain := &durableClient{testClient: n.connect(network.DrainPrefix+user, "c", user, nil)}
		e := drain.subscribe("s", "news.*", func(c *message.ConsumerInfo) { c.Browser = true })
		if got := drain.sequences(); e != nil || got != want {
			t.Errorf("%s has browsed %q, want %q: %v", user, got, want, e)
		}
		drain.Gone()
	}
}

func TestTheStoredFormOfAnOwner(t *testing.T) {
	const stored = `{"user":"ann","reads":["news.all","news.ann"]}`
	n := startNewsroom(t)
	n.want("ann", "s", "news.*", "", 0)
	records, _ := store.AllRecords(n.disk)
	if len(records) != 1 || records[0].Key != "owner/1" || string(records[0].Value) != stored {
		t.Fatalf("stored as %+v", records)
	}
	if err := n.disk.Apply([]*store.Batch{{Ops: []store.Op{
		{Kind: store.PutRecord, Name: "owner/1", Value: []byte("{")}}}}); err != nil {
		t.Fatal(err)
	}
	n.restart(newsRules...)
	n.send("news.ann")
	n.want("ann", "s", "news.*", "1", 0)
}

func TestOnlyAnOperatorConsumesFromABridgesSubscription(t *testing.T) {
	const name = network.DurablePrefix + "b_ann.p"
	for _, imported := range []bool{false, true} {
		n, sink := startNewsroom(t), &testBridge{}
		if !isDenied(n.visit("bob", name, "bob.x")) {
			t.Error("Bob may occupy the name")
		}
		n.send("ann.p")
		link := func(user string) error {
			id := message.ConsumerID{Connection: "link"}
			defer n.b.Unsubscribe(id)
			return n.b.Subscribe(&network.Subscription{Peer: "ID:p", Filter: sink, Sink: sink,
				As: &message.Principal{User: user}, Durable: &network.DurableMetadata{Peer: "ID:p",
					MessageTTL: -1}, Info: &message.ConsumerInfo{ID: id, Destination: topicNamed("ann.p"),
					ClientID: "c", SubscriptionName: name}})
		}
		if err := link("amy"); err != nil {
			t.Fatal(err)
		}
		n.send("ann.p")
		if imported {
			n.forgetUsers()
		}
		if !isDenied(n.unsubscribe("bob", name)) || !isDenied(n.unsubscribe("boss", name)) ||
			!isDenied(n.visit("bob", name, "bob.x")) || !isDenied(n.visit("amy", name, "ann.p")) {
			t.Errorf("a client has touched it; imported: %v", imported)
		}
		n.want("ann", name, "ann.p", "2", 0)
		if err := link("amy"); err != nil {
			t.Error(err)
		}
	}
}

// openSession connects an MQTT client whose session never expires.
func (n *newsroom) openSession(user, clientID string, clean bool) (*durableClient,
	*sessions.Device, error) {
	c := n.login(user, clientID)
	s, _, err := c.OpenMQTTSession(sessions.Request{CleanStart: clean, Expiry: sessions.Never,
		Detached: func() {}})
	return c, s, err
}

func TestAnMQTTSessionThatKeepsNoMessagesHasAUserToo(t *testing.T) {
	n := startNewsroom(t)
	c, s, _ := n.openSession("ann", "c", false)
	s.Subscribe(&sessions.Subscription{Filter: "news/+", Topic: "news.*"})
	c.Gone()
	n.restart(newsRules...)
	for _, user := range []string{"bob", "amy"} {
		for _, clean := range []bool{false, true} {
			c, _, err := n.openSession(user, "c", clean)
			c.Gone()
			if (message.KindOf(err) == message.Denied) != (user == "bob") {
				t.Errorf("%s, clean: %v: %v", user, clean, err)
			}
		}
	}
}

// Ann's session is from an older version, and has a filter that she may no longer read.
func TestAnMQTTSessionWithoutARecordedUser(t *testing.T) {
	n := startNewsroom(t)
	n.restart()
	c, s, _ := n.openSession("ann", "c", false)
	for _, topic := range []string{"ann.p", "retired"} {
		name := sessions.DurableName(sessions.TopicName(topic), 1)
		if e := c.subscribe(name, topic, nil); e != nil {
			t.Fatal(e)
		}
		s.Subscribe(&sessions.Subscription{Filter: sessions.TopicName(topic), QoS: 1,
			Topic: topic, Durable: name})
	}
	c.leave()
	n.restart(newsRules...)
	n.send("ann.p")
	for _, user := range []string{"bob", "bob", "ann"} {
		c, s, err := n.openSession(user, "c", false)
		if err != nil {
			t.Fatalf("%s is locked out: %v", user, err)
		}
		if s.SubscriptionCount() != 2 {
			t.Fatalf("%s finds the subscriptions %v", user, s.Subscriptions())
		}
		if user == "bob" {
			s.Unsubscribe("ann/p")
			s.SetExpiry(0)
		}
		c.Gone()
		n.restart(newsRules...)
		c, _, err = n.openSession("bob", "c", true)
		if message.KindOf(err) != message.Denied {
			t.Fatalf("Bob's clean connect: %v", err)
		}
		c.Gone()
	}
	n.want("ann", sessions.DurableName("ann/p", 1), "ann.p", "1", 0)
	c, _, _ = n.openSession("boss", "c", false)
	c.Gone()
	if _, _, err := n.openSession("bob", "c", false); message.KindOf(err) != message.Denied {
		t.Errorf("it has not become the operator's: %v", err)
	}
}

func TestASharedSubscriptionKeepsWhatAnyOfItsSessionsMayRead(t *testing.T) {
	const filter = "$share/g/news/+"
	n := startNewsroom(t)
	join := func(user string) *durableClient {
		c, s, _ := n.openSession(user, user, false)
		c.id = message.ConsumerID{Connection: c.conn.ID, Session: 1, Value: 1}
		c.Handle(message.SharedConsumerInfo{ConsumerInfo: &message.ConsumerInfo{ID: c.id,
			Destination: topicNamed("news.*"), PrefetchSize: 10, SubscriptionName: filter}})
		s.Subscribe(&sessions.Subscription{Filter: filter, QoS: 1, Topic: "news.*",
			Durable: filter, Shared: true})
		n.run()
		return c
	}
	size := func() int64 { return n.b.dests.FindDurable(message.SharedClientID, filter).Size() }
	join("ann").leave()
	join("bob").leave()
	n.restart(newsRules...)
	n.send("news.ann", "news.bob")
	if c := n.login("bob", message.SharedClientID); !isDenied(c.do(
		&message.RemoveSubscriptionInfo{SubscriptionName: filter})) {
		t.Error("Bob may delete it")
	}
	if bob := join("bob"); bob.sequences() != "" || size() != 1 {
		t.Errorf("Bob got %q, and %d are kept", bob.sequences(), size())
	}
	_, _, _ = n.openSession("ann", "ann", true)
	n.run()
	dead := n.b.dests.Find(queueNamed("ActiveMQ.DLQ"))
	if size() != 0 || dead == nil || dead.Queue.Len() != 1 {
		t.Errorf("%d are kept after Ann has left the group, or hers is no dead letter", size())
	}
}
