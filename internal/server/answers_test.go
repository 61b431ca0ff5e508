package server

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"hopwire/client"
	"hopwire/internal/manage/operate"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// pairWithAnswers starts the linked brokers a and b.
func pairWithAnswers(t *testing.T, ofA, ofB string) (a, b linked) {
	a = startLinked(t, "a", "", Options{Clients: ofA})
	b = startLinked(t, "b", "", Options{Clients: ofB})
	a.bridgeTo(b, `duplex="true"`, "")
	return a, b
}

func (m linked) findings() string {
	return fmt.Sprint(must.Get(m.Attention(m.t.Context(), operate.AttentionQuery{Local: true}))(m.t))
}

func (m linked) awaitFinding(texts ...string) {
	m.t.Helper()
	for _, text := range texts {
		wait.For(m.t, wait.Timeout, text, func() (string, bool) {
			all := m.findings()
			return all, strings.Contains(all, text)
		})
	}
}

// subscribeTills connects a subscriber with the client id till to each broker, and waits until a
// message from the last broker has reached them all.
func subscribeTills(t *testing.T, brokers ...linked) {
	ctx := t.Context()
	var session *client.Session
	var consumers []*client.Consumer
	for _, b := range brokers {
		conn := must.Get(client.Dial(ctx, b.url(), client.WithClientID("till")))(t)
		t.Cleanup(func() { _ = conn.Close(ctx) }) // the context has ended, so it closes at once
		session = must.Get(conn.Session(ctx, client.AutoAck))(t)
		k := must.Get(session.Consumer(ctx, client.Topic("T"), client.WithDurable("s")))(t)
		consumers = append(consumers, k)
	}
	producer := must.Get(session.Producer(ctx, client.Topic("T")))(t)
	must.OK(t, producer.Send(ctx, client.NewText("m")))
	for _, k := range consumers {
		receive(t, k)
	}
}

func TestDifferentAnswersAreAWarningUntilTheyAgree(t *testing.T) {
	t.Parallel()
	a, b := pairWithAnswers(t, "own-broker", "")
	a.awaitFinding("warning", "ANSWERS_DIFFER", "has --clients=own-broker, but b has no answer")
	b.awaitFinding("warning", "ANSWERS_DIFFER", "but a has --clients=own-broker")

	a, b = pairWithAnswers(t, "own-broker", "own-broker")
	subscribeTills(t, a, b)
	if all := a.findings() + b.findings(); strings.Contains(all, "--clients") {
		t.Errorf("findings with equal answers = %s", all)
	}
}

func TestAClientIDOnTwoBrokersNamesBothAnswersUntilOneIsGiven(t *testing.T) {
	t.Parallel()
	a, b := pairWithAnswers(t, "", "")
	subscribeTills(t, a, b)
	a.awaitFinding("CLIENTS_UNKNOWN", "--clients=any-broker", "--clients=own-broker")

	a, b = pairWithAnswers(t, "own-broker", "own-broker")
	subscribeTills(t, a, b)
	if all := a.findings() + b.findings(); strings.Contains(all, "CLIENTS_UNKNOWN") {
		t.Errorf("findings with an answer = %s", all)
	}
}

func TestAStartWithAnyBrokerNamesMissingPeerGroups(t *testing.T) {
	t.Parallel()
	const file = `<broker persistent="false" brokerName="a" %s><plugins>
		<simpleAuthenticationPlugin anonymousAccessAllowed="true"/>
		<authorizationPlugin><map><authorizationMap/></map></authorizationPlugin></plugins>` +
		anyPort + `</broker>`
	for _, c := range []struct {
		answer, attributes string
		want               bool
	}{{"any-broker", "", true}, {"any-broker", `peerGroups="g"`, false}, {"own-broker", "", false}} {
		s := must.Get(Parse(filepath.Join(t.TempDir(), "a.xml"), fmt.Sprintf(file, c.attributes),
			Options{Clients: c.answer}))(t)
		warnings := fmt.Sprint(must.Get(s.Check())(t))
		if strings.Contains(warnings, "any-broker and an authorizationPlugin") != c.want {
			t.Errorf("%+v: warnings = %s", c, warnings)
		}
	}
}
