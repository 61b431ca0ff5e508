package released

import (
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"regexp"
	"testing"

	"hopwire"
	"hopwire/client"
	"hopwire/test/kit/inproc"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// keptPair has the stores of two linked brokers, a and b; testdata/README.md lists their content.
const keptPair = "format8-kept-0.10.0"

func TestAReleasedStoreKeepsItsConsumedMessagesAndTheOriginOfItsDeadLetter(t *testing.T) {
	t.Parallel()
	data := unpack(t, keptPair)
	// A kept message contains the time at which it was consumed, so the queue keeps it for 50 years.
	config := fmt.Sprintf(`<broker xmlns="http://activemq.apache.org/schema/core" brokerName="a">
		<destinationPolicy><policyMap><policyEntries>
		<policyEntry queue="orders" keepConsumed="1577880000000"/>
		</policyEntries></policyMap></destinationPolicy>
		<persistenceAdapter><kahaDB directory=%q/></persistenceAdapter>
		<transportConnectors><transportConnector uri="tcp://127.0.0.1:0"/></transportConnectors>
		</broker>`, filepath.Join(data, "a"))
	o := hopwire.Options{NoControl: true, Log: inproc.Log(t.Output()),
		HTTP: hopwire.HTTPOptions{Address: "127.0.0.1:0"}}
	running := inproc.Run(t, must.Get(hopwire.Parse(filepath.Join(data, "a.xml"), config, o))(t))
	b := &testBroker{Broker: running, t: t, ctx: t.Context()}

	b.commit(0, 1)
	b.awaitListing("queue=orders&consumed=true", `"worker".*"branch"`)
	b.awaitListing("queue=ActiveMQ.DLQ&origin=queue://jobs", `failed`)
}

// awaitListing waits until the JSON API's answer to a query for messages matches a pattern.
func (b *testBroker) awaitListing(query, pattern string) {
	b.t.Helper()
	wait.For(b.t, wait.Timeout, query+" to match "+pattern, func() (string, bool) {
		url := b.HTTPURLs()[0] + "api/v1/messages/export?" + query
		request := must.Get(http.NewRequestWithContext(b.ctx, http.MethodGet, url, nil))(b.t)
		response, err := http.DefaultClient.Do(request)
		must.OK(b.t, err)
		defer response.Body.Close()
		answer := must.Get(io.ReadAll(response.Body))(b.t)
		return string(answer), regexp.MustCompile("(?s)" + pattern).Match(answer)
	})
}

func TestAVirtualTopicsQueueWithAReleasedHomeIsStillFed(t *testing.T) {
	t.Parallel()
	a := start(t, unpack(t, keptPair), "a", "", "publisher")
	p := must.Get(a.session.Producer(a.ctx, client.Topic("VirtualTopic.signup")))(t)
	must.OK(t, p.Send(a.ctx, client.NewText("welcome")))
	a.expectQueue("Consumer.mail.VirtualTopic.signup", "welcome")
}

func TestABacklogThatTheReleaseHasCopiedArrivesWithTheFlag(t *testing.T) {
	t.Parallel()
	b := start(t, unpack(t, keptPair), "b", "", "till")
	got := b.expect(client.Topic("prices"), []any{"first", "second"}, client.WithDurable("prices"))
	if !got[0].Redelivered() || !got[1].Redelivered() {
		t.Errorf("redelivered = %v, %v; want both", got[0].Redelivered(), got[1].Redelivered())
	}
}
