package broker

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"hopwire/internal/broker/cluster"
	"hopwire/internal/broker/event"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
)

func TestOnlySameClientAndUserReplaceConnection(t *testing.T) {
	for _, c := range []struct {
		name              string
		id, client, user  string
		peer              *message.BrokerInfo
		refused, oldGone  bool
		bystanderMustStay bool
	}{
		{name: "the same client after it lost its link", id: "old", client: "old", user: "u",
			oldGone: true},
		{name: "another user with the same connection id", id: "old", client: "old", user: "v",
			refused: true},
		{name: "a new connection with a client id in use", id: "new", client: "old", user: "u",
			refused: true},
		{name: "its own connection id, but another's client id", id: "old", client: "bystander",
			user: "u", refused: true, bystanderMustStay: true},
		{name: "a bridge that takes a client's id", id: "new", client: "old", user: "u",
			peer: peerNamed("x", "1"), refused: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			h := startBroker(t, nil, nil)
			old := h.connect("old", "old", "u", nil)
			bystander := h.connect("by", "bystander", "u", nil)
			g := h.connect(c.id, c.client, c.user, c.peer)
			if g.Opened() == c.refused {
				t.Errorf("logged in: %v, want refused: %v", g.Opened(), c.refused)
			}
			if n := h.b.rt.Counts.Reasons[message.LoginRefused]; (n == 1) != c.refused {
				t.Errorf("%d refusals are counted, want refused: %v", n, c.refused)
			}
			if old.gone != c.oldGone || bystander.gone {
				t.Errorf("old closed: %v, bystander closed: %v; want %v, false", old.gone, bystander.gone,
					c.oldGone)
			}
		})
	}
}

func TestNewLinkOfPeerClosesItsOldLink(t *testing.T) {
	h := startBroker(t, nil, nil)
	old := h.connect("l1", "nc_a_outbound", "u", peerNamed("a", "1"))
	again := h.connect("l2", "nc_a_outbound", "u", peerNamed("a", "1"))
	if !old.gone || !again.Opened() {
		t.Errorf("the old link is closed: %v, the new one open: %v; want both", old.gone, again.Opened())
	}
	other := h.connect("l3", "nc_a_outbound", "u", peerNamed("z", "1"))
	if again.gone || other.Opened() {
		t.Errorf("another peer closed the link: %v, and logged in: %v", again.gone, other.Opened())
	}
}

func TestDuplicateBrokerNameIsLogged(t *testing.T) {
	var warned []string
	h := startBroker(t, nil, func(o *Options) {
		o.Observe = func(e event.Event) {
			if e.Kind == event.PeerWarning {
				warned = append(warned, e.Text)
			}
		}
	})
	h.connect("l1", "nc_a_outbound", "u", peerNamed("a", "1"))
	h.connect("l2", "nc_a_outbound", "u", peerNamed("a", "1"))
	if len(warned) > 0 {
		t.Errorf("a peer's own new link caused the warnings %q", warned)
	}
	twin := peerNamed("a", "1")
	twin.ID = "ID:another"
	h.connect("l3", "nc_a_outbound", "u", twin)
	if h.b.Status().Counts.Reasons[message.SameName] != 1 {
		t.Error("the name conflict is not counted")
	}
	if len(warned) != 1 || !strings.Contains(warned[0], "ID:another") ||
		!strings.Contains(warned[0], "brokerName") {
		t.Errorf("the warnings are %q", warned)
	}
	ours := peerNamed(h.b.rt.Name, "1")
	ours.ID = "ID:not ours"
	h.connect("l4", "nc_b_outbound", "u", ours)
	if len(warned) != 2 || !strings.Contains(warned[1], "is also named") ||
		h.b.Status().Counts.Reasons[message.SameName] != 2 {
		t.Errorf("after a peer with this broker's name the warnings are %q", warned)
	}
}

func TestInDoubtQueryClosesUnlistedLinks(t *testing.T) {
	var listed []message.ConnectionID
	h := startBroker(t, nil, func(o *Options) {
		o.PeerAsks = func(_ network.Asker, links []message.ConnectionID) int {
			listed = links
			return 0
		}
	})
	dead := h.connect("l1", "nc_a_outbound", "u", peerNamed("a", "1"))
	twin := h.connect("l2", "nc2_a_outbound", "u", peerNamed("a", "1"))
	asking := h.connect("l3", "nc3_a_outbound", "u", peerNamed("a", "1"))
	other := h.connect("l4", "nc_z_outbound", "u", peerNamed("z", "1"))
	h.b.Known(askerOnOurLink("ID:a"), nil, nil, func([]bool, bool) {})
	if dead.gone || listed != nil {
		t.Error("a query that lists no links closed or reported some")
	}
	answered := false
	h.b.Known(askerOnOurLink("ID:a"), []message.ConnectionID{"l2", "l3", "unrelated"}, nil,
		func([]bool, bool) { answered = true })
	h.run()
	if !dead.gone || twin.gone || asking.gone || other.gone || len(listed) != 3 || !answered {
		t.Errorf("closed: %v, want only the first; PeerAsks got %v; answered: %v",
			[]bool{dead.gone, twin.gone, asking.gone, other.gone}, listed, answered)
	}
}

func TestInDoubtQueryClosesOnlyLinksOfSameUser(t *testing.T) {
	var asked network.Asker
	h := startBroker(t, nil, func(o *Options) {
		o.PeerAsks = func(from network.Asker, _ []message.ConnectionID) int {
			asked = from
			return 2
		}
	})
	theirs := h.connect("l1", "nc_a_outbound", "u", peerNamed("a", "1"))
	own := h.connect("l2", "x_outbound", "v", peerNamed("a", "1"))
	g := h.connect("l3", "y_outbound", "v", peerNamed("a", "1"))
	g.Handle(&message.ControlCommand{Command: network.Control{Kind: network.Ask, ID: 1,
		Links: []message.ConnectionID{"l3"},
		Keys:  []network.InDoubtKey{{Destination: queueNamed("q")}}}.Encode()})
	h.run()
	if theirs.gone || !own.gone || g.gone {
		t.Errorf("closed: %v, want only the second", []bool{theirs.gone, own.gone, g.gone})
	}
	if asked.User != "v" || asked.Ours || asked.Peer != "ID:a" {
		t.Errorf("PeerAsks was called for %+v", asked)
	}
	if e := h.events[len(h.events)-1]; e.Kind != event.PeerWarning || e.Count != 3 {
		t.Errorf("the last event is %+v, want that 3 links stay", e)
	}
}

func TestSecondBrokerInfoIsRefused(t *testing.T) {
	h := startBroker(t, nil, nil)
	g := h.connect("l1", "nc_a_outbound", "", peerNamed("a", "1"))
	if e := g.do(peerNamed("somebody else", "1")); e == nil {
		t.Error("a second BrokerInfo was accepted")
	}
	if g.conn.Peer.Name != "a" {
		t.Errorf("the peer is %q now", g.conn.Peer.Name)
	}
}

func TestLinkStealing(t *testing.T) {
	h := startBroker(t, nil, nil)
	a := h.subscribe("a", "s", "T", nil)
	h.advance(90 * time.Second)
	second := func(user string, steal bool) (*testClient, *message.Throwable) {
		g := &testClient{h: h}
		g.Connection = h.b.Connect(g, Remote{Address: "other", LinkStealing: steal}, nil)
		e := g.do(&message.ConnectionInfo{ID: "a2", ClientID: "a", UserName: user})
		return g, e
	}
	for _, c := range []struct {
		user  string
		steal bool
	}{{"", false}, {"mallory", true}} {
		if _, e := second(c.user, c.steal); e == nil || e.Class !=
			"javax.jms.InvalidClientIDException" || e.Message != "Broker: b - Client: a already"+
			" connected from test, last heard of 1m30s ago" || a.gone {
			t.Errorf("%+v: %v", c, e)
		}
	}
	g, e := second("", true)
	if e != nil || !a.gone {
		t.Fatalf("the link was not stolen: %v", e)
	}
	g.do(&message.SessionInfo{ID: message.SessionID{Connection: "a2", Value: 1}})
	r := &durableClient{testClient: g}
	if e := r.subscribe("s", "T", nil); e != nil {
		t.Error(e)
	}
}

// clusterClient records the broker lists that it receives. A "!" marks a request to rebalance.
type clusterClient struct {
	testClient
	lists *[]string
}

func (s *clusterClient) Send(c message.Command) {
	if x, ok := c.(*message.ConnectionControl); ok && x.ConnectedBrokers != "" {
		list := strings.ReplaceAll(x.ConnectedBrokers, "tcp://", "")
		if x.RebalanceConnection {
			list += "!"
		}
		*s.lists = append(*s.lists, list)
	}
}

// Each script runs on broker a. "+b1" and "-b1" start and stop link 1 to broker b, and "." waits
// for cluster.SettleTime. The other words log a client in: "new" uses failover, "back" has just
// failed over, and "plain" does not use failover.
func TestFailoverClientsReceiveClusterUpdates(t *testing.T) {
	all := policy.Cluster{Rebalance: true, OnRemove: true}
	for _, c := range []struct {
		policy       policy.Cluster
		script, want string
	}{
		{policy.Cluster{}, "new plain +b1 . -b1 . new +c1 .", "a a,b a,b a,c,b a,c,b"},
		{policy.Cluster{OnRemove: true}, "new +b1 +b2 . -b1 . -b2 .", "a a,b a"},
		{all, "back back back +b1 +c1 .", "a a a a,b,c! b,c,a! c,a,b!"},
		{all, "+b1 . new back new", "a,b! a,b b,a!"},
		{all, "back +b1 -b1 .", "a a"},
		{all, "+b1 back -b1 +b2 .", "a,b a a,b!"},
		{all, "+b1 . back stop -b1 .", "a,b"},
		{all, "back +,1 .", "a"},
		{policy.Cluster{Rebalance: true}, "+b1 . -b1 . new new", "a,b! a,b!"},
		{policy.Cluster{Filter: []*regexp.Regexp{regexp.MustCompile("c")}}, "new +b1 . +c1 .", "a a,c"},
	} {
		h := startBroker(t, nil, func(*Options) {})
		h.b.Advertise("tcp://a", map[string]policy.Cluster{"clients": c.policy})
		var lists []string
		for i, word := range strings.Fields(c.script) {
			switch word {
			case ".":
				h.advance(cluster.SettleTime)
			case "stop":
				h.b.LeaveCluster()
			case "new", "back", "plain":
				for _, connector := range []string{"clients", "bridges"} {
					id := fmt.Sprint(connector, i)
					h.b.Connect(&clusterClient{lists: &lists}, Remote{Connector: connector}, nil).Handle(
						&message.ConnectionInfo{ID: message.ConnectionID(id), ClientID: id, Manageable: true,
							FaultTolerant: word != "plain", FailoverReconnect: word == "back"})
				}
			default:
				h.b.Advise(network.Event{Link: message.ConnectionID(word[1:]), Started: word[0] == '+',
					Peer: message.BrokerInfo{Name: word[1:2], URL: "tcp://" + word[1:2]}})
			}
		}
		if got := strings.Join(lists, " "); got != c.want {
			t.Errorf("%+v, %s: clients received %q, want %q", c.policy, c.script, got, c.want)
		}
	}
}

func TestFailoverClientKeepsOptimizeAcknowledge(t *testing.T) {
	g := &testClient{h: startBroker(t, nil, nil)}
	g.Connection = g.h.b.Connect(g, Remote{Address: "test"}, nil)
	g.do(&message.ConnectionInfo{ID: "c", ClientID: "c", FaultTolerant: true, Manageable: true})
	for _, c := range g.received {
		if control, ok := c.(*message.ConnectionControl); ok && !control.FaultTolerant {
			return
		}
	}
	t.Errorf("no ConnectionControl with faultTolerant=false among %+v", g.received)
}
