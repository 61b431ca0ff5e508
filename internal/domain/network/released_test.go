package network

import (
	"fmt"
	"reflect"
	"testing"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// The literals in this file are what released brokers send and read. Add to them, but do not change
// them; see docs/contributing/bridge-protocol.md.

// pinned checks a command in both directions.
func pinned[T interface{ Encode() string }](t *testing.T, text string, value T,
	parse func(string) (T, bool)) {
	t.Helper()
	if got := value.Encode(); got != text {
		t.Errorf("encoded as %q, want %q", got, text)
	}
	if got, ok := parse(text); !ok || !reflect.DeepEqual(got, value) {
		t.Errorf("%q is read as %+v, %v; want %+v", text, got, ok, value)
	}
}

var ordersQueue = message.Destination{Kind: message.Queue, Name: "orders"}

func TestLevel1KeepsItsBytes(t *testing.T) {
	parse := func(text string) (Control, bool) {
		c, err := ParseControl(text)
		return c, err == nil
	}
	m := &message.Message{Destination: ordersQueue, BrokerPath: []message.BrokerID{"b", "c"},
		ID: message.MessageID{Sequence: 3,
			Producer: message.ProducerID{Connection: "ID:p", Session: 1, Value: 2}}}
	ask := Control{Kind: Ask, ID: 7, Seen: true, Links: []message.ConnectionID{"ID:a:2"},
		Keys: []InDoubtKey{KeyAt("b", ordersQueue, m, "a")}}
	pinned(t, "hopwire/1 ask 7 ways=515ca7e5 seen\nlink \"ID:a:2\"\n"+
		`queue "orders" aGBLMZ614A8B9CyN7QSSZw`, ask, parse)
	pinned(t, "hopwire/1 later 7", Control{Kind: Later, ID: 7}, parse)
	pinned(t, "hopwire/1 known 7 01 seen",
		Control{Kind: Known, ID: 7, Known: []bool{false, true}, Seen: true}, parse)
	if TimeRequest != "hopwire/1 time" || TimeReply(12) != "hopwire/1 time 12" {
		t.Errorf("the time is asked with %q and answered with %q", TimeRequest, TimeReply(12))
	}
}

func TestLevel3KeepsItsBytes(t *testing.T) {
	query := CapacityQuery{ID: 7, Hops: 1, Broker: "c", Queue: "orders"}
	pinned(t, `hopwire/3 capacity? 7 1 "c" "orders"`, query, ParseCapacityQuery)
	query.AsksIdle = true
	pinned(t, `hopwire/3 capacity? 7 1 "c" "orders" offer`, query, ParseCapacityQuery)

	report := CapacityReport{ID: 7, Room: -3, PerHour: 9000}
	pinned(t, "hopwire/3 capacity 7 -3 9000", report, ParseCapacityReport)
	rules := map[string]ReturnRule{"1": ReturnClosed, "2": ReturnForbidden, "3": ReturnAllowed}
	for number, rule := range rules {
		report.Idle = IdleReport{Rule: rule, Count: 4, Room: 5,
			Selectors: JoinSelectors([]string{"a=1"})}
		pinned(t, "hopwire/3 capacity 7 -3 9000 offer "+number+` 4 5 "\"a=1\""`, report,
			ParseCapacityReport)
	}

	pinned(t, "hopwire/3 capacity 7 1 0 trial", CapacityReport{ID: 7, Room: 1, SlowStart: true},
		ParseCapacityReport)
	pinned(t, "hopwire/3 capacity 7 0 0 trial", CapacityReport{ID: 7, SlowStart: true},
		ParseCapacityReport)

	pinned(t, "hopwire/3 skip? 7\n\"a\"\n\"b\"", SkipQuery{7, []string{"a", "b"}}, ParseSkipQuery)
	pinned(t, "hopwire/3 skip 7 yes", SkipAnswer{7, SkipYes}, ParseSkipAnswer)
	pinned(t, "hopwire/3 skip 7 later", SkipAnswer{7, SkipLater}, ParseSkipAnswer)
	pinned(t, "hopwire/3 skip 7 no", SkipAnswer{7, SkipNo}, ParseSkipAnswer)
}

func TestTheTermsOfALinkKeepTheirBytes(t *testing.T) {
	terms := &LinkTerms{Connector: "NC", Dynamic: policy.List{ordersQueue}, Routed: true,
		Excluded: policy.List{{Kind: message.Topic, Name: "t"}}, ConsumerTTL: 1, MessageTTL: -1}
	pinned(t, `hopwire/4 terms {"Connector":"NC","Dynamic":[{"Kind":1,"Name":"orders"}],`+
		`"Static":null,"Excluded":[{"Kind":2,"Name":"t"}],"StaticBridge":false,"Routed":true,`+
		`"ConsumerTTL":1,"MessageTTL":-1,"FollowDevices":false}`, terms,
		func(text string) (*LinkTerms, bool) {
			read, ok := ParseLinkTerms(text)
			return &read, ok
		})
}

func TestAdvisoriesKeepTheirProperties(t *testing.T) {
	demand := RemoteDemand{Selectors: JoinSelectors([]string{"b", "a"}), Others: 1, Routed: true,
		OwnVirtual: true, Since: 5, Prefetch: 10}
	demand.Groups.Add(9)
	durable := DurableMetadata{Peer: "b", Routed: true,
		Ways: []DurableRoute{{Path: []message.BrokerID{"c"}, Ruled: true}}}
	want := []message.Property{
		{Name: "hopwireSelectors", Value: "\"a\"\n\"b\""},
		{Name: "hopwireConsumers", Value: int32(2)},
		{Name: "hopwireRouted", Value: true},
		{Name: "hopwireRuled", Value: true},
		{Name: "hopwireGroups", Value: []byte{1: 2, 31: 0}},
		{Name: "hopwireExclusiveSince", Value: int64(5)},
		{Name: "hopwirePrefetch", Value: int32(10)},
		{Name: "hopwireWays", Value: []byte(`[{"path":["b"]},{"path":["c","b"],"ruled":true}]`)},
	}
	if got := append(demand.Properties(), durable.Properties()...); !reflect.DeepEqual(got, want) {
		t.Errorf("got %v\nwant %v", got, want)
	}
}

func TestMarkersAndHashesKeepTheirValues(t *testing.T) {
	m := &message.Message{}
	SetStoredTargets(m, []message.BrokerID{Shortcut(2), Beyond("hub"), AllBrokers, TransitOnly})
	SetFedQueues(m, []FedQueue{{Queue: ordersQueue, Reach: 2, Detour: 1},
		{Queue: ordersQueue, Reach: ByRoutes}})
	SetFedGroups(m, []string{"$share/g/t"})
	for _, c := range []struct{ got, want string }{
		{fmt.Sprintf("%q", m.Extra.Cluster), `["<consigned" "<shortcut 2" "<brokers beyond hub>" ` +
			`"<everybody" "<passing" "fed 2+1 orders" "fed -2 orders" "fed -3 $share/g/t"]`},
		{fmt.Sprint(BucketOf("group")), "197"},
		{RetainedOnlyProperty, "hopwireRetainedOnly"},
		{InactiveProperty, "hopwireInactive"},
		{ClosedProperty().Name, "hopwireClosed"},
		{fmt.Sprintf("%s %[2]T %[2]d", AgeProperty(0).Name, AgeProperty(time.Second).Value),
			"hopwireAge int64 1000"},
	} {
		if c.got != c.want {
			t.Errorf("got %s, want %s", c.got, c.want)
		}
	}
}

func TestTheLinkedBrokersOfAFedQueueKeepTheirBytes(t *testing.T) {
	b := HashOf("ID:b")
	want := FedQueue{Queue: ordersQueue, Linked: BrokerSet(b[:])}
	m := &message.Message{}
	SetFedQueues(m, []FedQueue{want})
	if got, text := string(m.Extra.Cluster[0]), "fed 0+0@"+string(b[:])+" orders"; got != text {
		t.Errorf("marker = %q, want %q", got, text)
	}
	if got := FedQueues(m); len(got) != 1 || got[0] != want {
		t.Errorf("fed queues = %v, want %v", got, want)
	}
}

func TestAFedTopicKeepsItsBytes(t *testing.T) {
	want := FedQueue{Queue: message.Destination{Kind: message.Topic, Name: "orders"}, Reach: ByRoutes}
	m := &message.Message{}
	SetFedQueues(m, []FedQueue{want})
	if got, text := string(m.Extra.Cluster[0]), "fed t-2 orders"; got != text {
		t.Errorf("marker = %q, want %q", got, text)
	}
	if got := FedQueues(m); len(got) != 1 || got[0] != want {
		t.Errorf("fed destinations = %v, want %v", got, want)
	}
}

func TestLevel5KeepsItsBytes(t *testing.T) {
	b, c := HashOf("ID:b"), HashOf("ID:c")
	want := Publication{Time: 1500 * time.Millisecond, Known: BrokerSet(b[:]) + BrokerSet(c[:])}
	sent, stored := withCluster("ID:b"), withCluster("ID:b")
	want.Send(sent)
	want.Store(stored)
	got := fmt.Sprintf("%q %q", sent.Extra.Cluster, stored.Extra.Cluster)
	if got != `["ID:b" "<age 1500 3e_0lzb43fNalzb7"] ["ID:b" "<published 1500 3e_0lzb43fNalzb7"]` {
		t.Errorf("encoded as %s", got)
	}
	fromLink, _ := SentPublication(sent)
	fromStore, _ := StoredPublication(stored)
	if fromLink != want || fromStore != want {
		t.Errorf("read as %+v and %+v", fromLink, fromStore)
	}
}

func TestInquiriesKeepTheirBytes(t *testing.T) {
	parse := func(text string) (Control, bool) {
		c, err := ParseControl(text)
		return c, err == nil
	}
	path := []message.BrokerID{"a", "c"}
	pinned(t, "hopwire/1 ask 7 seen\nvia \"a\"\nvia \"c\"\nto \"b\"\n"+
		`queue "orders" AAAAAAAAAAAAAAAAAAAAAA`,
		Control{Kind: Ask, ID: 7, Seen: true, Keys: []InDoubtKey{{Destination: ordersQueue}},
			Via: path, To: "b"}, parse)
	pinned(t, "hopwire/1 known 7 1\nvia \"a\"\nvia \"c\"",
		Control{Kind: Known, ID: 7, Known: []bool{true}, Via: path}, parse)
	pinned(t, "hopwire/1 known 7 \nvia \"a\"",
		Control{Kind: Known, ID: 7, Known: []bool{}, Via: path[:1]}, parse)

	send := ClientSend{Destination: ordersQueue, ID: message.MessageID{Sequence: 3,
		Producer: message.ProducerID{Connection: "ID:p", Session: 1, Value: 2}}}
	pinned(t, "hopwire/1 ask 7 seen\nvia \"a\"\nto \"b\"\nasked \"b\"\nuser \"u\"\n"+
		`sent queue "orders" "ID:p" 1 2 3`,
		Control{Kind: Ask, ID: 7, Seen: true, Via: path[:1], To: "b", User: "u",
			Asked: []message.BrokerID{"b"}, Sends: []ClientSend{send}}, parse)
}
