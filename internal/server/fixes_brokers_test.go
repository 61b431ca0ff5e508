package server

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hopwire/client"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/proxy"
	"hopwire/test/kit/wait"
)

// These cases of TestFollowingTheFixOfEachReasonCodeMakesMessagesFlow need sockets, files or a real
// client.

// onBrokers is a case that calls scene.advised between the cause and the fix, and then receives.
type onBrokers func(*scene)

func (f onBrokers) run(t *testing.T, c fixCase) {
	s := &scene{t: t, fixCase: c}
	f(s)
	if !s.wasAdvised || c.advice == "" {
		t.Error("the case has not looked for its reason code and advice")
	}
}

type scene struct {
	fixCase
	t          *testing.T
	wasAdvised bool
}

// filed is a persistent broker whose file a test can change.
type filed struct {
	linked
	name, dir, text string
}

const anyPort = `<transportConnectors><transportConnector uri="tcp://127.0.0.1:0"/>
	</transportConnectors>`

func startFiled(t *testing.T, name, content string) *filed {
	if !strings.Contains(content, "<transportConnectors>") {
		content += anyPort
	}
	b := &filed{t: t, name: name, dir: t.TempDir()}
	b.text = fmt.Sprintf(`<broker xmlns="http://activemq.apache.org/schema/core" brokerName=%q`+
		` dataDirectory=%q>%s</broker>`, name, b.dir, content)
	b.edit("", "")
	b.restart()
	t.Cleanup(func() { end(t, b.Broker) })
	return b
}

// edit replaces a text in the file.
func (b *filed) edit(old, now string) *filed {
	b.t.Helper()
	if !strings.Contains(b.text, old) {
		b.t.Fatalf("the file has no %s", old)
	}
	b.text = strings.ReplaceAll(b.text, old, now)
	path := filepath.Join(b.dir, "activemq.xml")
	if err := errors.Join(os.WriteFile(path+".new", []byte(b.text), 0o600),
		os.Rename(path+".new", path)); err != nil {
		b.t.Fatal(err)
	}
	return b
}

func (b *filed) restart() {
	b.t.Helper()
	if b.Broker != nil {
		end(b.t, b.Broker)
	}
	s, err := Load(filepath.Join(b.dir, "activemq.xml"),
		Options{NoControl: true, Log: slog.New(slog.NewTextHandler(b.t.Output(), nil))})
	if err == nil {
		b.Broker, err = s.Start(context.Background())
	}
	if err != nil {
		b.t.Fatal(err)
	}
}

func (b *filed) put(queue, text string) {
	b.t.Helper()
	p, err := b.session(client.AutoAck).Producer(b.t.Context(), client.Queue(queue))
	if err == nil {
		err = p.Send(b.t.Context(), client.NewText(text))
	}
	if err != nil {
		b.t.Fatal(err)
	}
}

func (b *filed) session(mode client.AckMode, o ...client.Option) *client.Session {
	b.t.Helper()
	ctx := b.t.Context()
	conn, err := client.Dial(ctx, b.url(), o...)
	if err != nil {
		b.t.Fatal(err)
	}
	b.t.Cleanup(func() { _ = conn.Close(ctx) }) // the context has ended, so it closes at once
	s, err := conn.Session(ctx, mode)
	if err != nil {
		b.t.Fatal(err)
	}
	return s
}

func connectorTo(url, attributes, content string) string {
	return networkXML(`uri="static:(`+url+`)" `+attributes, content)
}

// advised waits until a broker shows the case's reason code for the queue Q with the case's advice:
// as the cause that explain prints first, or as a counter in the status.
func (s *scene) advised(b *filed) {
	s.t.Helper()
	s.wasAdvised = true
	ctx := s.t.Context()
	wait.For(s.t, wait.Timeout, string(s.reason)+" with "+s.advice, func() (string, bool) {
		l, _ := b.Locate(ctx, "Q", "") // the queue need not exist
		if l != nil && l.Cause != nil && l.Cause.Reason == string(s.reason) {
			return l.Cause.Fix, strings.Contains(l.Cause.Fix, s.advice)
		}
		status, err := b.Status(ctx)
		text, _ := json.Marshal(status)
		return string(text), err == nil && strings.Contains(s.reason.Releases(), s.advice) &&
			strings.Contains(string(text), `{"reason":"`+string(s.reason)+`","count"`)
	})
}

func receive(t *testing.T, k *client.Consumer) *client.Message {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), wait.Timeout)
	defer cancel()
	m, err := k.Receive(ctx)
	if err != nil {
		t.Fatalf("no message flows: %v", err)
	}
	return m
}

// waitingPair starts b with a consumer of Q, and a with a message for it. content is that of a, in
// which PEER stands for the address of b.
func (s *scene) waitingPair(content string) (a, b *filed, k *client.Consumer) {
	b = startFiled(s.t, "b", "")
	a = startFiled(s.t, "a", strings.ReplaceAll(content, "PEER", b.url()))
	a.put("Q", "m")
	return a, b, b.consume("Q")
}

const (
	onlyR = `<dynamicallyIncludedDestinations><queue physicalName="R"/>` +
		`</dynamicallyIncludedDestinations>`
	reloading = `<plugins><runtimeConfigurationPlugin checkPeriod="100"/></plugins>`
)

func includeQ(a *filed) *filed {
	return a.edit(`<queue physicalName="R"/>`, `<queue physicalName="R"/><queue physicalName="Q"/>`)
}

var brokerFixes = []fixCase{
	{message.NotIncluded, "add queue://Q to dynamicallyIncludedDestinations; then restart a",
		onBrokers(func(s *scene) {
			a, _, k := s.waitingPair(connectorTo("PEER", "", onlyR))
			s.advised(a)
			includeQ(a).shows("the connector has been changed in the file since a started", a.locate("Q"))
			a.edit("</broker>", "</brok>").shows("the file cannot be loaded", a.locate("Q"))
			a.edit("</brok>", "</broker>").restart()
			receive(s.t, k)
		})},
	{message.NotIncluded, "in the file of a, add it to dynamicallyIncludedDestinations",
		onBrokers(func(s *scene) {
			a, b, k := s.waitingPair(reloading + connectorTo("PEER", "", onlyR))
			s.advised(b)
			a.shows("a applies the changed file within 100ms", a.locate("Q"))
			includeQ(a)
			receive(s.t, k)
		})},
	{message.NotReloaded, "correct the file", onBrokers(func(s *scene) {
		a, _, k := s.waitingPair(reloading + connectorTo("PEER", "", onlyR))
		includeQ(a.edit("<networkConnector ", "<networkConnector duplex "))
		s.advised(a)
		a.edit(" duplex ", " ")
		receive(s.t, k)
	})},
	{message.OneWay, `set duplex="true" on that of b`, onBrokers(func(s *scene) {
		a := startFiled(s.t, "a", "")
		b := startFiled(s.t, "b", connectorTo(a.url(), `duplex="false"`, ""))
		b.shows(`"state":"RUNNING"`, b.network)
		a.put("Q", "m")
		b.consume("Q")
		s.advised(b)
		b.edit(`duplex="false"`, `duplex="true"`).restart()
		receive(s.t, b.consume("Q"))
	})},
	{message.BridgeDown, "start the network connector",
		onBrokers(func(s *scene) { s.stopped(true) })},
	{message.BridgeDown, "start the network connector",
		onBrokers(func(s *scene) { s.stopped(false) })},
	{message.GaveUp, "run hopwire connector start", onBrokers(func(s *scene) {
		b := startFiled(s.t, "b", "")
		link := proxy.Start(s.t, strings.TrimPrefix(b.url(), "tcp://"))
		link.Cut()
		a := startFiled(s.t, "a", networkXML(`name="ab" uri="static:(`+link.URL()+
			`)?maxReconnectAttempts=1&amp;initialReconnectDelay=1"`, ""))
		a.put("Q", "m")
		s.advised(a)
		link.Heal()
		must.OK(s.t, a.StartConnector(s.t.Context(), "ab"))
		receive(s.t, b.consume("Q"))
	})},
	{message.SameName, "give each broker its own brokerName", onBrokers(func(s *scene) {
		b := startFiled(s.t, "b", "")
		a := startFiled(s.t, "b", connectorTo(b.url(), "", ""))
		s.advised(a)
		a.edit(`brokerName="b"`, `brokerName="a"`).restart()
		a.put("Q", "m")
		receive(s.t, b.consume("Q"))
	})},
	{message.FrameTooBig, "raise wireFormat.maxFrameSize", onBrokers(func(s *scene) {
		a := startFiled(s.t, "a", "")
		b := startFiled(s.t, "b", connectorTo(a.url()+"?wireFormat.maxFrameSize=20000", `duplex="true"`,
			""))
		b.consume("Q")
		a.put("Q", strings.Repeat("m", 30_000))
		s.advised(a)
		b.edit("=20000", "=200000").restart()
		receive(s.t, b.consume("Q"))
	})},
	{message.ReceiverLimit, "raise or remove max-message-size", onBrokers(refuseAsTooLarge)},
	{message.SessionNotKept, "set a session expiry interval", onBrokers(returnWithoutExpiry)},
	{message.NoLocal, "connect a consumer on another connection", onBrokers(func(s *scene) {
		ctx, a := s.t.Context(), startFiled(s.t, "a", "")
		session := a.session(client.AutoAck)
		_, err := session.Consumer(ctx, client.Queue("Q"), client.WithNoLocal())
		must.OK(s.t, err)
		p, err := session.Producer(ctx, client.Queue("Q"))
		must.OK(s.t, err)
		must.OK(s.t, p.Send(ctx, client.NewText("m")))
		s.advised(a)
		receive(s.t, a.consume("Q"))
	})},
	{message.Poisoned, `set processNonPersistent="true"`, onBrokers(func(s *scene) {
		a := startFiled(s.t, "a", `<destinationPolicy><policyMap><defaultEntry><policyEntry>
			<deadLetterStrategy><sharedDeadLetterStrategy processNonPersistent="false"/>
			</deadLetterStrategy></policyEntry></defaultEntry></policyMap></destinationPolicy>`)
		s.poison(a)
		s.advised(a)
		a.edit(`Persistent="false"`, `Persistent="true"`).restart()
		s.poison(a)
		receive(s.t, a.consume("ActiveMQ.DLQ"))
	})},
	{message.ConnectionLimit, "raise maximumConnections", onBrokers(func(s *scene) {
		a := startFiled(s.t, "a", strings.Replace(anyPort, ":0", ":0?maximumConnections=1", 1))
		a.put("Q", "m")
		if _, err := client.Dial(s.t.Context(), a.url()); err == nil {
			s.t.Fatal("a second connection is accepted")
		}
		s.advised(a)
		a.edit("Connections=1", "Connections=2").restart()
		a.session(client.AutoAck)
		receive(s.t, a.consume("Q"))
	})},
	{message.UserConnectionLimit, "the user's <userLimit>", onBrokers(func(s *scene) {
		a := startFiled(s.t, "a", `<userLimits><userLimit username="app" maxConnections="1"/>
			</userLimits><plugins><runtimeConfigurationPlugin checkPeriod="100"/></plugins>`)
		ctx, app := s.t.Context(), client.WithLogin("app", "")
		a.put("Q", "m")
		a.session(client.AutoAck, app)
		if _, err := client.Dial(ctx, a.url(), app); err == nil {
			s.t.Fatal("a second connection is accepted")
		}
		s.advised(a)
		a.edit(`Connections="1"`, `Connections="2"`)
		ctx, cancel := context.WithTimeout(ctx, wait.Timeout)
		defer cancel()
		conn := must.Get(client.Dial(ctx, "failover:("+a.url()+")", app))(s.t) // waits for the reload
		defer conn.Close(ctx)
		session := must.Get(conn.Session(ctx, client.AutoAck))(s.t)
		receive(s.t, must.Get(session.Consumer(ctx, client.Queue("Q")))(s.t))
		if n := a.reloadFailures.Load(); n != 0 {
			s.t.Errorf("%d changes were reported as not applied, want 0", n)
		}
	})},
	{message.ConnectionQuota, "close some", onBrokers(func(s *scene) {
		ctx, a := s.t.Context(), startFiled(s.t, "a", strings.Replace(anyPort, " uri",
			` maximumConsumersAllowedPerConnection="1" uri`, 1))
		a.put("Q", "m")
		session := a.session(client.AutoAck)
		other, err := session.Consumer(ctx, client.Queue("other"))
		must.OK(s.t, err)
		if _, err := session.Consumer(ctx, client.Queue("Q")); err == nil {
			s.t.Fatal("a second consumer is accepted")
		}
		s.advised(a)
		must.OK(s.t, other.Close())
		k, err := session.Consumer(ctx, client.Queue("Q"))
		must.OK(s.t, err)
		receive(s.t, k)
	})},
	{message.LinkStolen, "give each application its own client id", onBrokers(func(s *scene) {
		a := startFiled(s.t, "a", strings.Replace(anyPort, " uri", ` allowLinkStealing="true" uri`, 1))
		for range 2 {
			a.session(client.AutoAck, client.WithClientID("app"))
		}
		s.advised(a)
		k, err := a.session(client.AutoAck, client.WithClientID("one")).Consumer(s.t.Context(),
			client.Queue("Q"))
		must.OK(s.t, err)
		a.session(client.AutoAck, client.WithClientID("two"))
		a.put("Q", "m")
		receive(s.t, k)
	})},
	{message.DiscoveryFailed, "the network interface", onBrokers(func(s *scene) {
		const nowhere = "multicast://default?interface=none0"
		group := need.MulticastURI(s.t)
		a := startFiled(s.t, "a", networkXML(`uri="`+nowhere+`"`, ""))
		b := startFiled(s.t, "b", announced("tcp", group))
		a.put("Q", "m")
		s.advised(a)
		a.edit(nowhere, group).restart()
		receive(s.t, b.consume("Q"))
	})},
	// The line says that the announced address has the wrong scheme.
	{message.DiscoveryRefused, "see the connector's line", onBrokers(func(s *scene) {
		group := need.MulticastURI(s.t)
		a := startFiled(s.t, "a", networkXML(`uri="`+group+`"`, ""))
		b := startFiled(s.t, "b", announced("stomp", group))
		a.put("Q", "m")
		s.advised(a)
		b.edit("stomp://", "tcp://").restart()
		receive(s.t, b.consume("Q"))
	})},
}

func announced(scheme, group string) string {
	return `<transportConnectors><transportConnector uri="` + scheme + `://127.0.0.1:0"` +
		` discoveryUri="` + group + `"/></transportConnectors>`
}

// stopped asks on the consumer's broker after the other one has stopped its connector.
func (s *scene) stopped(duplex bool) {
	ctx := s.t.Context()
	b := startFiled(s.t, "b", "")
	a := startFiled(s.t, "a", connectorTo(b.url(), fmt.Sprintf(`name="ab" duplex="%t"`, duplex), ""))
	b.shows(`"[a b a`, b.outline) // b must know of a to miss it
	must.OK(s.t, a.StopConnector(ctx, "ab"))
	a.put("Q", "m")
	k := b.consume("Q")
	s.advised(b)
	b.shows(`"unanswered":[{"broker":"a","why":"its bridge with b is down"}]`, b.locate("Q"))
	must.OK(s.t, a.StartConnector(ctx, "ab"))
	receive(s.t, k)
}

// poison makes a consumer give up on a non-persistent message.
func (s *scene) poison(a *filed) {
	ctx := s.t.Context()
	session := a.session(client.Transacted, client.WithRedelivery(client.Redelivery{}))
	k, err := session.Consumer(ctx, client.Queue("Q"))
	must.OK(s.t, err)
	_, err = a.Send(manage.WithOperator(ctx, "alice"), operate.SendRequest{Destination: "Q",
		NonPersistent: true})
	must.OK(s.t, err)
	receive(s.t, k)
	must.OK(s.t, session.Rollback(ctx))
}
