package channels

import (
	"strings"
	"testing"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
)

// recorder is the output of a link.
type recorder struct {
	*testLink
	connectors []string // the bodies of those commands
}

func (r *recorder) Send(c message.Command) {
	kind, body, _ := network.ParseLevel4(c.(*message.ControlCommand).Command)
	if kind == connectorCommand {
		r.connectors = append(r.connectors, body)
	}
}

// relay is the broker a, which has links with a messageTTL of 2 to p and x.
type relay struct {
	*Table
	p, x *Link
	toX  *recorder
}

func newRelay() *relay {
	env := newTestLink()
	r := &relay{Table: env.link.table, toX: &recorder{testLink: env}}
	open := func(peer message.BrokerID, out *recorder) *Link {
		c := &network.Channel{Peer: peer, PeerName: string(peer), Dialled: true, Forwards: true,
			Out: out, Terms: network.LinkTerms{MessageTTL: 2}}
		r.CountBridge(peer, string(peer), 1)
		r.Open(c, nil)
		return r.Find(c)
	}
	r.p = open("p", &recorder{testLink: env})
	r.x = open("x", r.toX)
	return r
}

func (r *relay) hear(from *Link, body string) (valid bool) {
	return r.Receive(from.Channel, network.Level4(connectorCommand, body))
}

func (r *relay) reaches(from, to message.BrokerID) bool {
	queue := message.Destination{Kind: message.Queue, Name: "Q"}
	_, ok := r.Distances.Hops([]message.BrokerID{from}, queue, to)
	return ok
}

// The keys are those that release 0.9.0 sends.
const pToA = `{"from":"p","to":"a","version":5,"terms":{"MessageTTL":2}}`

func TestALaterVersionReplacesTheConnectorsOfABroker(t *testing.T) {
	r := newRelay()
	if !r.hear(r.p, pToA) || !r.reaches("p", "x") {
		t.Fatal("x is two hops from p")
	}
	r.hear(r.p, `{"from":"p","to":"q","version":6,"terms":{"MessageTTL":2}}`)
	r.hear(r.x, pToA)
	if r.reaches("p", "x") || !r.reaches("p", "q") {
		t.Error("the earlier version still counts")
	}
}

func TestABrokerOutranksTheVersionOfItsEarlierRun(t *testing.T) {
	r := newRelay()
	r.Distances.onAsk(r.x, "")
	r.toX.connectors = nil
	r.hear(r.p, `{"from":"a","to":"gone","version":900,"terms":{"MessageTTL":2}}`)
	sent := strings.Join(r.toX.connectors, "\n")
	if strings.Count(sent, `"version":901`) != 2 || r.reaches("a", "gone") {
		t.Errorf("it has sent %s", sent)
	}
}

func TestAPeerThatHasTheSameConnectorsGetsOnlyNewOnes(t *testing.T) {
	r := newRelay()
	r.Distances.onAsk(r.x, r.Distances.sumText())
	r.hear(r.p, pToA)
	r.hear(r.p, pToA)
	if len(r.toX.connectors) != 1 {
		t.Errorf("it has sent %q", r.toX.connectors)
	}
}

func TestAnUntrustedPeerNeitherLearnsNorReportsConnectors(t *testing.T) {
	r := newRelay()
	r.x.Trusted = false
	r.Distances.onAsk(r.x, "")
	r.hear(r.x, pToA)
	if len(r.toX.connectors) > 0 || r.reaches("p", "a") {
		t.Errorf("it has believed the peer, or sent it %q", r.toX.connectors)
	}
}

func TestAPeerLearnsNoNameThatItsListsKeepFromIt(t *testing.T) {
	r := newRelay()
	r.x.Carries = func(d message.Destination) bool { return d.Name == "open" }
	r.Distances.onAsk(r.x, "")
	for _, name := range []string{"open", "secret"} {
		c := connector{From: "p", To: "a", Terms: network.LinkTerms{Connector: name,
			Dynamic: policy.List{{Kind: message.Queue, Name: name}}}}
		r.hear(r.p, c.encode())
	}
	sent := strings.Join(r.toX.connectors, "\n")
	if !strings.Contains(sent, "open") || strings.Contains(sent, "secret") {
		t.Errorf("it has sent %s", sent)
	}
}

func TestAConnectorWithoutItsBrokersIsInvalid(t *testing.T) {
	r := newRelay()
	for _, body := range []string{"", "[]", `{"from":"p"}`, `{"to":"p"}`} {
		if r.hear(r.p, body) {
			t.Errorf("%q is valid", body)
		}
	}
}
