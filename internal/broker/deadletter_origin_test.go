package broker

import (
	"testing"

	"hopwire/internal/broker/admin"
	"hopwire/internal/domain/message"
)

func (h *testBroker) wantOrigin(in message.Destination, want *message.Origin) {
	h.t.Helper()
	list := h.listed(in)
	if len(list) != 1 {
		h.t.Fatalf("%s has %d messages", in, len(list))
	}
	got := list[0].Origin()
	if (got == nil) != (want == nil) || (got != nil && *got != *want) {
		h.t.Errorf("the origin in %s is %+v, want %+v", in, got, want)
	}
	if cluster := list[0].Extras().Cluster; len(cluster) > 0 {
		h.t.Errorf("clients would get the cluster field %q", cluster)
	}
}

func TestADeadLetterKeepsItsOriginUntilItIsRetried(t *testing.T) {
	h := startBroker(t, nil, nil)
	g := h.connect("g", "g", "", nil)
	m := g.newMessage("g", queueQ, 1)
	m.OriginalDestination = queueNamed("OTHER")
	g.do(m)
	g.ack(g.consume("g", queueQ), queueQ, m.ID, message.PoisonAck, message.TransactionID{})
	h = h.crashAndRestart()
	h.wantOrigin(sharedDLQ, &message.Origin{Destination: queueQ})
	if owner := h.listed(sharedDLQ)[0].BelongsTo(sharedDLQ); owner != queueQ {
		t.Errorf("the dead letter belongs to %s", owner)
	}

	h.apply(admin.Request{Action: admin.Move, Queue: sharedDLQ, To: queueTo})
	h.wantOrigin(queueTo, &message.Origin{Destination: queueQ, Moved: true})
	if owner := h.listed(queueTo)[0].BelongsTo(queueTo); owner != queueTo {
		t.Errorf("the moved dead letter belongs to %s", owner)
	}

	h.apply(admin.Request{Action: admin.Retry, Queue: queueTo})
	h.wantOrigin(queueQ, nil)
}

func TestTheOriginOfADeadLetterNamesItsDurableSubscription(t *testing.T) {
	h := startBroker(t, nil, nil)
	r := h.subscribe("shop", "prices", "P.>", nil)
	h.publish("P.EU", 1, 1)
	r.ack(r.id, topicNamed("P.EU"), r.delivered[0], message.PoisonAck, message.TransactionID{})
	h.crashAndRestart().wantOrigin(sharedDLQ,
		&message.Origin{Destination: topicNamed("P.EU"), ClientID: "shop", Subscription: "prices"})
}

func TestOnlyATrustedBrokerCanNameTheOriginOfADeadLetter(t *testing.T) {
	origin := &message.Origin{Destination: queueQ}
	for name, c := range map[string]struct {
		user     string
		isBridge bool
		want     *message.Origin
	}{
		"a client with all permissions":     {"net", false, nil},
		"a team's user as a broker":         {"amy", true, nil},
		"a broker that cannot write there":  {"topics", true, nil},
		"a broker with all the permissions": {"net", true, origin},
	} {
		t.Run(name, func(t *testing.T) {
			_, change := withRules("net all >", "net all topic://>", "amy all >",
				"topics all topic://>", "topics all ActiveMQ.DLQ")
			h := startBroker(t, nil, change)
			var peer *message.BrokerInfo
			if c.isBridge {
				peer = peerNamed("p", "10")
			}
			g := h.connect("g", "g", c.user, peer)
			m := g.newMessage("g", sharedDLQ, 1)
			m.SetExtra(message.Extra{Cluster: []message.BrokerID{origin.Entry()}})
			if e := g.do(m); e != nil {
				t.Fatal(e)
			}
			h.wantOrigin(sharedDLQ, c.want)
		})
	}
}

func TestADeadLetterKeepsTheTimeOfItsFailureAcrossABridge(t *testing.T) {
	failed, moved := &message.Origin{Destination: queueQ}, &message.Origin{Destination: queueQ,
		Moved: true}
	for name, c := range map[string]struct {
		origin           *message.Origin
		isBridge         bool
		ageMs, wantAgeMs int64
	}{
		"a peer's dead letter":        {failed, true, 5000, 5000},
		"from a clock that is ahead":  {failed, true, -5000, 0},
		"one that an operator moved":  {moved, true, 5000, 0},
		"a client that claims a time": {failed, false, 5000, 0},
	} {
		h := startBroker(t, nil, nil)
		var peer *message.BrokerInfo
		if c.isBridge {
			peer = peerNamed("p", "10")
		}
		g := h.connect("g", "g", "", peer)
		m := g.newMessage("g", sharedDLQ, 1)
		m.BrokerInTime = h.Wall() - c.ageMs
		m.SetExtra(message.Extra{Cluster: []message.BrokerID{c.origin.Entry()}})
		g.mustDo(m)
		if age := h.Wall() - h.listed(sharedDLQ)[0].BrokerInTime; age != c.wantAgeMs {
			t.Errorf("%s is %d ms old, want %d", name, age, c.wantAgeMs)
		}
	}
}
