package broker

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"hopwire/internal/message"
	"hopwire/internal/network"
	"hopwire/internal/policy"
)

// steered is a client that notes the lists that it is told; "!" asks it to move.
type steered struct {
	guest
	lists *[]string
}

func (s *steered) Send(c message.Command) {
	if x, ok := c.(*message.ConnectionControl); ok && x.ConnectedBrokers != "" {
		list := strings.ReplaceAll(x.ConnectedBrokers, "tcp://", "")
		if x.RebalanceConnection {
			list += "!"
		}
		*s.lists = append(*s.lists, list)
	}
}

// In a story of broker a, +b1 and -b1 are a link to b that comes and goes and "." lets that settle;
// new, back (after a failover) and plain (without failover) are clients that log in.
func TestFailoverClientsAreToldOfTheCluster(t *testing.T) {
	all := policy.Cluster{Rebalance: true, OnRemove: true}
	for _, c := range []struct {
		policy      policy.Cluster
		story, want string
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
		h := open(t, nil, func(*Options) {})
		h.b.Advertise("tcp://a", map[string]policy.Cluster{"clients": c.policy})
		var lists []string
		for i, word := range strings.Fields(c.story) {
			switch word {
			case ".":
				h.pass(clusterSettles)
			case "stop":
				h.b.LeaveCluster()
			case "new", "back", "plain":
				for _, connector := range []string{"clients", "bridges"} {
					id := fmt.Sprint(connector, i)
					h.b.Connect(&steered{lists: &lists}, Remote{Connector: connector}, nil).Handle(
						&message.ConnectionInfo{ID: message.ConnectionID(id), ClientID: id, Manageable: true,
							FaultTolerant: word != "plain", FailoverReconnect: word == "back"})
				}
			default:
				h.b.Advise(network.Event{Link: message.ConnectionID(word[1:]), Started: word[0] == '+',
					Peer: message.BrokerInfo{Name: word[1:2], URL: "tcp://" + word[1:2]}})
			}
		}
		if got := strings.Join(lists, " "); got != c.want {
			t.Errorf("%+v, %s: told %q, want %q", c.policy, c.story, got, c.want)
		}
	}
}

func TestAFailoverClientMayKeepOptimizeAcknowledge(t *testing.T) {
	g := &guest{h: open(t, nil, nil)}
	g.Connection = g.h.b.Connect(g, Remote{Address: "test"}, nil)
	g.do(&message.ConnectionInfo{ID: "c", ClientID: "c", FaultTolerant: true, Manageable: true})
	for _, c := range g.sent {
		if control, ok := c.(*message.ConnectionControl); ok && !control.FaultTolerant {
			return
		}
	}
	t.Errorf("no ConnectionControl with faultTolerant=false among %+v", g.sent)
}
