package broker

import (
	"testing"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
)

var (
	amysTemp = message.Destination{Kind: message.TempQueue, Name: "ID:amy:1"}
	allTemps = message.Destination{Kind: message.TempQueue, Name: ">"}
)

func withLogins(o *Options) { o.Authenticator = acceptAll{} }

// tryConsume opens a consumer or a browser, and reports whether the broker has accepted it.
func (g *testClient) tryConsume(d message.Destination, isBrowser bool) bool {
	return g.do(&message.ConsumerInfo{Destination: d, PrefetchSize: 10, Browser: isBrowser,
		ID: message.ConsumerID{Connection: g.conn.ID, Session: 1, Value: int64(g.lastCommand)}}) == nil
}

func (h *testBroker) sendReply(to message.Destination) {
	h.t.Helper()
	if e := h.connect("service", "service", "service", nil).produce("service", to, 1); e != nil {
		h.t.Fatal(e)
	}
}

func TestWithLoginsOnlyItsCreatorsUserReadsATemporaryQueue(t *testing.T) {
	for _, c := range []struct {
		user                               string
		isBridge, guard, allows, isAllowed bool
	}{
		{user: "amy", isAllowed: true},
		{user: "bob"},
		{user: "bob", isBridge: true},
		{user: "bob", allows: true, isAllowed: true},
		{user: "amy", guard: true},
		{user: "bob", guard: true, isBridge: true},
		{user: "bob", guard: true, allows: true, isAllowed: true},
	} {
		for _, name := range []message.Destination{amysTemp, allTemps} {
			for _, isBrowser := range []bool{false, true} {
				h := startBroker(t, nil, func(o *Options) { withLogins(o); o.GuardTemps = c.guard })
				h.connect("ID:amy", "amy", "amy", nil).do(&message.DestinationInfo{Destination: amysTemp})
				d := h.b.dests.Find(amysTemp)
				d.Policy = policy.NewEntry()
				d.Policy.AllowTempDestinationStealing = c.allows
				h.sendReply(amysTemp)
				var peer *message.BrokerInfo
				if c.isBridge {
					peer = peerNamed("p", "1")
				}
				g := h.connect("g", "g", c.user, peer)
				isAccepted := g.tryConsume(name, isBrowser)
				if (len(g.delivered) == 1) != c.isAllowed || isAccepted != (c.isAllowed || name == allTemps) {
					t.Errorf("%+v, %s, browser %t: accepted %t, %d delivered", c, name, isBrowser, isAccepted,
						len(g.delivered))
				}
			}
		}
	}
}

func TestAWildcardGetsOnlyTheNewTemporaryQueuesOfItsUser(t *testing.T) {
	h := startBroker(t, nil, withLogins)
	bob, second := h.connect("bob", "bob", "bob", nil), h.connect("second", "second", "amy", nil)
	bob.consume("bob", allTemps)
	second.consume("second", allTemps)
	h.connect("ID:amy", "amy", "amy", nil).do(&message.DestinationInfo{Destination: amysTemp})
	h.sendReply(amysTemp)
	if len(bob.delivered) != 0 || len(second.delivered) != 1 {
		t.Errorf("bob got %d and amy %d", len(bob.delivered), len(second.delivered))
	}
}

func TestAnotherUserGetsNoLateReplyByCreatingATemporaryQueueAgain(t *testing.T) {
	for _, id := range []string{"bob", "ID:amy"} {
		h := startBroker(t, nil, withLogins)
		amy := h.connect("ID:amy", "amy", "amy", nil)
		amy.do(&message.DestinationInfo{Destination: amysTemp})
		amy.do(&message.RemoveInfo{Object: message.ConnectionID("ID:amy")})
		bob := h.connect(id, "bob", "bob", nil)
		if e := bob.do(&message.DestinationInfo{Destination: amysTemp}); (e != nil) != (id == "ID:amy") {
			t.Errorf("as %s, the creation is answered with %v", id, e)
		}
		if bob.tryConsume(amysTemp, false) {
			t.Errorf("as %s, bob may consume", id)
		}
	}
}

func TestAClientIsRefusedATemporaryQueueThatAnotherUserHasCreatedFirst(t *testing.T) {
	h := startBroker(t, nil, withLogins)
	h.connect("bob", "bob", "bob", nil).do(&message.DestinationInfo{Destination: amysTemp})
	amy := h.connect("ID:amy", "amy", "amy", nil)
	if amy.do(&message.DestinationInfo{Destination: amysTemp}) == nil {
		t.Error("amy's replies would go to bob")
	}
}

func TestWithoutAKnownCreatorOnlyTheExactNameMatches(t *testing.T) {
	h := startBroker(t, nil, withLogins)
	h.setLink(true)
	advertise := func(creator network.User) {
		info := &message.DestinationInfo{Destination: amysTemp}
		if err := h.b.Temp(network.Peer{ID: "ID:a"}, info, creator); err != nil {
			t.Fatal(err)
		}
	}
	advertise(network.UnknownUser)
	bob, amy := h.connect("bob", "bob", "bob", nil), h.connect("amy", "amy", "amy", nil)
	amy.consume("amy", allTemps)
	bob.consume("bob", amysTemp)
	service := h.connect("service", "service", "service", nil)
	send := func(n int64) {
		service.produce("service", amysTemp, n)
		service.produce("service", amysTemp, n+1)
	}
	send(1)
	if len(bob.delivered) != 2 || len(amy.delivered) != 0 {
		t.Errorf("the name got %d, and the wildcard %d", len(bob.delivered), len(amy.delivered))
	}
	advertise(network.UserOf("amy"))
	send(3)
	if len(bob.delivered) != 2 || len(amy.delivered) != 2 {
		t.Errorf("with a creator, bob has %d and amy %d", len(bob.delivered), len(amy.delivered))
	}
}
