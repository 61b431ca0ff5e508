package broker

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"hopwire/internal/broker/access"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// perUser lets each user read m.USER.>, and m.EXTRA.>. A client without a user may do everything.
type perUser struct {
	extra string
	calls int
}

func (a *perUser) apply(o *Options) {
	o.Authorizer = a
	o.Authenticator = acceptAll{}
}

func (a *perUser) May(p *message.Principal, _ access.Permission, d message.Destination) bool {
	a.calls++
	return policy.List(a.Readable(p)).Overlaps(d)
}

func (a *perUser) Readable(p *message.Principal) []message.Destination {
	if p.User == "" {
		return []message.Destination{topicNamed(">")}
	}
	topics := []message.Destination{topicNamed("m." + p.User + ".>")}
	if a.extra != "" {
		topics = append(topics, topicNamed("m."+a.extra+".>"))
	}
	return topics
}

func (*perUser) Groups(access.Permission, message.Destination) []string { return nil }

func (*perUser) Confines(p *message.Principal) bool { return p.User != "" }

// meter connects a user with a durable subscription to the wildcard of the whole fleet.
func (h *testBroker) meter(user string) *durableClient {
	h.t.Helper()
	c := &durableClient{testClient: h.connect(user, user, user, nil)}
	if e := c.subscribe("s", "m.*.cmd", nil); e != nil {
		h.t.Fatal(e)
	}
	return c
}

func TestACommonWildcardCostsOnlyWhatItsUserMayRead(t *testing.T) {
	const meters = 100
	perms := &perUser{}
	h := startBroker(t, nil, perms.apply)
	for round := 1; round <= 2; round++ { // the second begins with stored messages
		var all []*durableClient
		for i := range meters {
			all = append(all, h.meter(fmt.Sprint(i)))
		}
		for i, c := range all {
			sequence := int64(round*meters + i)
			h.publish(fmt.Sprint("m.", i, ".cmd"), sequence, sequence)
			if len(c.delivered) != round {
				t.Fatalf("round %d: meter %d has %d messages", round, i, len(c.delivered))
			}
		}
		if work := int64(perms.calls) + h.b.dests.Stats().Comparisons; work > 20*meters {
			t.Errorf("round %d: %d checks for %d meters", round, work, meters)
		}
		perms.calls = 0
		h = startBroker(t, h.disk.CrashClone(0), perms.apply)
	}
}

func TestASharedWildcardAsksOnlyTheReaderOfAMessageForItsPermission(t *testing.T) {
	const meters = 100
	perms := &perUser{}
	h := startBroker(t, nil, perms.apply)
	var all []*testClient
	for i := range meters {
		user := fmt.Sprint(i)
		c := h.connect(user, user, user, nil)
		c.do(message.SharedConsumerInfo{ConsumerInfo: &message.ConsumerInfo{
			ID:          message.ConsumerID{Connection: c.conn.ID, Session: 1, Value: 1},
			Destination: topicNamed("m.*.cmd"), PrefetchSize: 100, SubscriptionName: "g"}})
		all = append(all, c)
	}
	for i, c := range slices.Backward(all) {
		h.publish(fmt.Sprint("m.", i, ".cmd"), int64(meters-i), int64(meters-i))
		if len(c.delivered) != 1 {
			t.Fatalf("meter %d has %d messages", i, len(c.delivered))
		}
	}
	if perms.calls > 20*meters {
		t.Errorf("%d checks for %d meters", perms.calls, meters)
	}
}

func TestANewPermissionWidensTheScopeOfWildcards(t *testing.T) {
	h := startBroker(t, nil, (&perUser{}).apply)
	h.meter("away").leave()
	plain := h.connect("plain", "plain", "plain", nil)
	plain.consume("plain", topicNamed("m.*.new"))
	h.publish("m.all.cmd", 1, 1)
	h.b.ReplaceAuthorizer(&perUser{extra: "all"}, false)
	h.publish("m.all.cmd", 2, 2)
	h.publish("m.all.new", 3, 3)
	if kept := h.meter("away").delivered; len(kept) != 1 || len(plain.delivered) != 1 {
		t.Errorf("the durable subscriber has %v and the other %v", kept, plain.delivered)
	}
}

func TestAStoredMessageOutlastsARunInWhichItIsOutOfScope(t *testing.T) {
	narrow, wide := &perUser{}, &perUser{extra: "all"}
	h := startBroker(t, nil, narrow.apply)
	h.meter("away").leave()
	h.b.ReplaceAuthorizer(wide, false)
	h.publish("m.all.cmd", 1, 1)

	h = startBroker(t, h.disk.CrashClone(0), narrow.apply)
	h.advance(3 * time.Minute)
	if err := h.disk.Check(); err != nil {
		t.Error(err)
	}
	h.b.ReplaceAuthorizer(wide, false)
	c := h.meter("away")
	if len(c.delivered) != 1 {
		t.Fatalf("delivered: %v", c.delivered)
	}
	c.ackAll()
	h.advance(3 * time.Minute)
	if h.b.dests.Find(topicNamed("m.all.cmd")).LogNeeded() {
		t.Error("the log is still held")
	}
}

func TestAWildcardKeepsATopicOnlyWhileItHasItsMessages(t *testing.T) {
	h := startBroker(t, nil, withInactiveGC(nil))
	h.subscribe("a", "s", "dev.*", nil).leave()
	h.publish("dev.full", 1, 1)
	h.b.dests.Get(topicNamed("dev.empty"))
	want := func(when string, full bool) {
		t.Helper()
		for range 10 { // nor does a wildcard that comes and goes count as a use
			g := h.connect("g", "g", "", nil)
			g.consume("g", topicNamed("dev.>"))
			h.advance(time.Second)
			g.Gone()
		}
		if exists := h.b.dests.Exists; exists(topicNamed("dev.empty")) ||
			exists(topicNamed("dev.full")) != full {
			t.Errorf("%s: %d topics exist", when, h.b.dests.Stats().Named)
		}
	}
	want("with a backlog", true)
	h = startBroker(t, h.disk.CrashClone(0), withInactiveGC(nil))
	want("after a restart", true)
	c := h.subscribe("a", "s", "dev.*", nil)
	c.ackAll()
	want("without a backlog", false)
	h.publish("dev.full", 2, 2)
	if len(c.delivered) != 1 {
		t.Errorf("from the new topic came %v", c.delivered)
	}
}
