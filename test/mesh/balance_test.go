package mesh

import (
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"hopwire/client"
	"hopwire/internal/domain/network"
	"hopwire/openwire"
	"hopwire/openwire/primitive"
	"hopwire/test/kit/must"
	"hopwire/test/kit/openwireraw"
	"hopwire/test/kit/wait"
)

func TestABurstIsDividedByTheNumberOfConsumersBehindABridge(t *testing.T) {
	const burst, remote = 1000, 9
	for _, from := range []string{"initiator", "acceptor"} {
		b := plan(t, "b").start()
		a := plan(t, "a").link(static(b), `duplex="true" conduitWeight="consumers"`).start()
		if from == "acceptor" {
			a, b = b, a
		}
		local := dial(t, a.url)
		take := local.consume("queue://Q")
		far := dial(t, b.url)
		for range remote {
			far.consume("queue://Q")
		}
		pass(t, local, far, "after", "the demand for Q has arrived before that for this queue")

		p, err := local.session.Producer(bound(t), client.Queue("Q"), client.NonPersistent())
		must.OK(t, err)
		for range burst {
			must.OK(t, p.Send(t.Context(), client.NewText("x")))
		}
		until(t, "900", func() string { return fmt.Sprint(b.destination("queue://Q").InFlight) })
		take(100)
	}
}

// asker logs in to a broker as the bridge of a Hopwire peer. It returns a function that sends a
// control command and returns the answer.
func asker(t *testing.T, n *node, user string) func(question string) string {
	c, err := net.Dial("tcp", strings.TrimPrefix(n.url, "tcp://"))
	must.OK(t, err)
	t.Cleanup(func() { c.Close() })
	must.OK(t, c.SetDeadline(time.Now().Add(wait.Timeout)))
	peer := openwireraw.Greet(t, c, openwireraw.Hello(func(o *openwire.HelloOptions) {
		*o = openwire.HelloOptions{MaxFrameSize: 1 << 20,
			Extra: primitive.Map{{Key: "HopwireLink", Value: int32(network.OldestLevel)}}}
	}))
	peer.Send(&openwire.BrokerInfo{BrokerID: &openwire.BrokerId{Value: user}, BrokerName: user,
		NetworkConnection: true})
	peer.Send(&openwire.ConnectionInfo{ResponseRequired: true,
		ConnectionID: &openwire.ConnectionId{Value: user}, ClientID: user, UserName: user,
		Password: "secret"})
	openwireraw.Await[*openwire.Response](peer)
	return func(question string) string {
		peer.Send(&openwire.ControlCommand{Command: "hopwire/3 " + question})
		reply := openwireraw.Await[*openwire.ControlCommand](peer)
		_, answer, _ := strings.Cut(reply.Command, "hopwire/3 ")
		return answer
	}
}

func TestAPeerLearnsNothingAboutATopicToWhichItMayNotSend(t *testing.T) {
	b := plan(t, "b")
	b.elements = `<destinationInterceptors><virtualDestinationInterceptor><virtualDestinations>
		<compositeTopic name="copied"><forwardTo><queue physicalName="Q"/></forwardTo></compositeTopic>
		</virtualDestinations></virtualDestinationInterceptor></destinationInterceptors>
		<plugins>` + simpleUsers("writer", "reader") + `<authorizationPlugin><map><authorizationMap>
		<authorizationEntries><authorizationEntry topic=">" read="*" write="writer" admin="*"/>
		<authorizationEntry topic="open" write="reader"/>
		</authorizationEntries></authorizationMap></map></authorizationPlugin></plugins>`
	b.start()
	ask := map[string]func(string) string{
		"writer": asker(t, b, "writer"), "reader": asker(t, b, "reader")}
	for _, c := range []struct{ user, topics, want string }{
		{"writer", `"plain"`, "yes"},
		{"writer", `"copied"`, "no"},
		{"reader", `"open"`, "yes"},
		{"reader", `"plain"`, "no"},
		{"reader", `"copied"`, "no"},
		{"reader", `"open,plain"`, "no"},
		{"reader", `","`, "no"},
		{"reader", "\"open\"\n\"plain\"", "no"},
	} {
		if got := ask[c.user]("skip? 7\n" + c.topics); got != "skip 7 "+c.want {
			t.Errorf("%s asks about %s: %q, want %s", c.user, c.topics, got, c.want)
		}
	}
}
