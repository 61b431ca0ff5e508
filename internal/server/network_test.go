package server

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"hopwire/client"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
	"hopwire/test/kit/wait"
)

// linked is a broker of a network, with a port.
type linked struct {
	controlSubject
	t *testing.T
}

func startLinked(t *testing.T, name, content string, o Options) linked {
	t.Helper()
	if !strings.Contains(content, "<transportConnectors>") {
		content += `<transportConnectors><transportConnector uri="tcp://127.0.0.1:0"/>
			</transportConnectors>`
	}
	o.NoControl, o.Log = true, slog.New(slog.NewTextHandler(t.Output(), nil))
	s, err := Parse(filepath.Join(t.TempDir(), "a.xml"), `<broker persistent="false" brokerName="`+
		name+`" xmlns="http://activemq.apache.org/schema/core">`+content+`</broker>`, o)
	if err != nil {
		t.Fatal(err)
	}
	return linked{controlSubject{startUntilCleanup(t, s)}, t}
}

func (m linked) url() string { return m.listeners[0].address() }

// bridgeTo adds a network connector and waits until its bridge runs.
func (m linked) bridgeTo(peer linked, attributes, content string) {
	m.t.Helper()
	if _, err := m.AddConnector(m.t.Context(), fmt.Sprintf(`<networkConnector name="to-%s"`+
		` uri="static:(%s)" %s>%s</networkConnector>`, peer.Name(), peer.url(), attributes,
		content)); err != nil {
		m.t.Fatal(err)
	}
	m.shows(`"peer":"`+peer.Name()+`"`, func(context.Context) (any, error) { return m.Bridges(), nil })
}

// shows waits until the JSON of an answer contains a text, and returns the JSON.
func (m linked) shows(want string, ask func(context.Context) (any, error)) (text string) {
	m.t.Helper()
	wait.For(m.t, wait.Timeout, want, func() (string, bool) {
		answer, err := ask(m.t.Context())
		if err != nil {
			return err.Error(), false
		}
		data, err := json.Marshal(answer)
		text = string(data)
		return text, err == nil && strings.Contains(text, want)
	})
	return text
}

func (m linked) network(ctx context.Context) (any, error) { return m.Map(ctx) }

func (m linked) attention(ctx context.Context) (any, error) {
	return m.Attention(ctx, operate.AttentionQuery{})
}

func (m linked) locate(name string) func(context.Context) (any, error) {
	return func(ctx context.Context) (any, error) { return m.Locate(ctx, name, "") }
}

func (m linked) trace(q operate.TraceQuery) func(context.Context) (any, error) {
	return func(ctx context.Context) (any, error) { return m.Trace(ctx, q) }
}

// outline returns the brokers that have answered, the bridges, and those that have not.
func (m linked) outline(ctx context.Context) (any, error) {
	x, err := m.Map(ctx)
	if err != nil {
		return nil, err
	}
	var words []string
	for _, b := range x.Brokers {
		if b.Asked {
			words = append(words, b.Name)
		}
	}
	for _, b := range x.Bridges {
		words = append(words, b.From+map[bool]string{true: "=", false: "-"}[b.Duplex]+b.To)
	}
	return fmt.Sprint(words, x.Unanswered), nil
}

func (m linked) send(r operate.SendRequest) string { return send(m.t, m.controlSubject, r) }

func (m linked) consume(queue string, o ...client.ConsumerOption) *client.Consumer {
	m.t.Helper()
	ctx := m.t.Context()
	conn, err := client.Dial(ctx, m.url())
	if err != nil {
		m.t.Fatal(err)
	}
	m.t.Cleanup(func() { _ = conn.Close(ctx) }) // the context has ended, so it closes at once
	s, err := conn.Session(ctx, client.AutoAck)
	if err != nil {
		m.t.Fatal(err)
	}
	k, err := s.Consumer(ctx, client.Queue(queue), o...)
	if err != nil {
		m.t.Fatal(err)
	}
	return k
}

func lacks(t *testing.T, text string, secrets ...string) {
	t.Helper()
	for _, secret := range secrets {
		if strings.Contains(text, secret) {
			t.Errorf("the answer reveals %q: %s", secret, text)
		}
	}
}

func TestEveryBrokerSeesTheWholeNetworkWhicheverWayItsBridgesLead(t *testing.T) {
	t.Parallel()
	var all []linked
	for _, name := range []string{"a", "b", "c", "d"} {
		all = append(all, startLinked(t, name, "", Options{}))
	}
	a, b, c, d := all[0], all[1], all[2], all[3]
	a.bridgeTo(b, `duplex="true"`, "")
	b.bridgeTo(c, "", "")
	c.bridgeTo(a, "", "")
	d.bridgeTo(c, "", "")
	for _, m := range all {
		m.shows(`"[a b c d a=b b-c c-a d-c] []"`, m.outline)
	}

	a.send(operate.SendRequest{Destination: "orders"})
	d.consume("orders")
	got := b.shows(`"broker":"d","size":0,"producers":0,"consumers":[{"id"`, b.locate("orders"))
	if !strings.Contains(got, `"broker":"a","size":1,`) {
		t.Errorf("the message is not located: %s", got)
	}
	b.shows(`"cause":{"broker":"a","count":1,"reason":"ONE_WAY","text":"the consumers are on d, but`+
		` the bridge between c and d only brings messages to c"`, b.locate("orders"))
	if _, err := b.Locate(t.Context(), "nowhere", ""); message.KindOf(err) != message.NotFound {
		t.Errorf("a queue that no broker has: %v", err)
	}

	end(t, d.Broker)
	a.shows(`"[a b c a=b b-c c-a] []"`, a.outline)
	end(t, c.Broker)
	a.shows(`b-c] [{c its bridge with b is down}]"`, a.outline)
	a.shows(`"blocked":"BRIDGE_DOWN"`, a.network)
}

func TestTheMapHasTheRateOfBothDirectionsOfADuplexBridge(t *testing.T) {
	t.Parallel()
	a, b := startLinked(t, "a", "", Options{}), startLinked(t, "b", "", Options{})
	a.bridgeTo(b, `duplex="true"`, "")
	a.consume("back")
	for _, m := range []linked{a, b} {
		m.shows("out 0, back true", func(ctx context.Context) (any, error) {
			b.send(operate.SendRequest{Destination: "back"})
			x, err := m.Map(ctx)
			if err != nil || len(x.Bridges) != 1 {
				return x, err
			}
			return fmt.Sprintf("out %v, back %v", x.Bridges[0].Out.PerSecond,
				x.Bridges[0].Back.PerSecond > 0), nil
		})
	}
}

func TestRatesAreMeasuredOverTheLastSeconds(t *testing.T) {
	var r rates
	began := time.Now()
	for _, c := range []struct {
		second, sent int64
		known        bool
		want         float64
	}{
		{0, 100, false, 0}, {1, 110, true, 10}, {4, 180, true, 20},
		{6, 260, true, 30},  // the first sample is too old
		{7, 5, true, 0},     // a new link
		{17, 105, true, 10}, // a large network is asked rarely
		{60, 900, false, 0}, // nobody has asked for a while
	} {
		ends := []operate.End{{Peer: "b", Sent: c.sent}}
		known := r.measure(ends, began.Add(time.Duration(c.second)*time.Second))
		if got := ends[0].Out.PerSecond; known != c.known || got != c.want {
			t.Errorf("%+v: known %t, %v per second", c, known, got)
		}
	}
}

// guarded lets user limited read only open.> and the advisories, and user blind only open.>.
const guarded = `<plugins><simpleAuthenticationPlugin><users>
	<authenticationUser username="root" password="pw" groups="root"/>
	<authenticationUser username="limited" password="pw" groups="limited"/>
	<authenticationUser username="blind" password="pw" groups="blind"/>
	</users></simpleAuthenticationPlugin><authorizationPlugin><map><authorizationMap>
	<authorizationEntries><authorizationEntry queue=">" read="root" write="root" admin="root"/>
	<authorizationEntry topic=">" read="root" write="root" admin="root"/>
	<authorizationEntry queue="open.>" read="limited,blind" write="limited" admin="limited"/>
	<authorizationEntry topic="ActiveMQ.Advisory.>" read="limited" write="limited" admin="limited"/>
	</authorizationEntries></authorizationMap></map></authorizationPlugin></plugins>`

func TestAPeerLearnsOnlyWhatTheUserOfEachBridgeMayRead(t *testing.T) {
	t.Parallel()
	const limited = `userName="limited" password="pw"`
	for name, connect := range map[string]func(asker, guard linked){
		"a one-way bridge of the asker": func(x, g linked) { x.bridgeTo(g, limited, "") },
		"a duplex bridge of the asker": func(x, g linked) {
			x.bridgeTo(g, limited+` duplex="true"`, "")
		},
		"a bridge to the asker": func(x, g linked) { g.bridgeTo(x, limited, "") },
		"a bridge to the asker with a list": func(x, g linked) {
			g.bridgeTo(x, `userName="root" password="pw"`, `<dynamicallyIncludedDestinations>
				<queue physicalName="open.>"/></dynamicallyIncludedDestinations>`)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			x := startLinked(t, "x", "", Options{})
			g := startLinked(t, "guard", guarded, Options{TraceOneIn: 1})
			far := startLinked(t, "far", "", Options{TraceOneIn: 1})
			far.bridgeTo(g, `userName="root" password="pw"`, "")
			connect(x, g)
			far.consume("OPEN.q") // only a hint would name it
			for _, m := range []linked{g, far} {
				for _, queue := range []string{"open.q", "secret"} {
					m.send(operate.SendRequest{Destination: queue, CorrelationID: "c", User: "root",
						Password: "pw"})
				}
			}
			lacks(t, x.shows(`"name":"queue://open.q"`, x.network), "secret")
			lacks(t, x.shows(`"subject":"queue://open.q"`, x.attention), "secret", "OPEN.q")
			lacks(t, x.shows(`"broker":"far","size":1`, x.locate("open.q")), "OPEN.q", "policyEntry")
			lacks(t, x.shows(`"broker":"far","messageId"`,
				x.trace(operate.TraceQuery{CorrelationID: "c"})), "secret")
			for _, name := range []string{"secret", "*"} {
				x.shows(`"brokers":[],"unanswered":[{"broker":"guard","why":`, x.locate(name))
			}
			g.shows("OPEN.q", g.locate("open.q"))
			far.shows(`"broker":"guard","size":1`, far.locate("secret"))
		})
	}
}

func TestAUserWhoMayNotReadTheBridgeAdvisoriesTakesNoPart(t *testing.T) {
	t.Parallel()
	x, g := startLinked(t, "x", "", Options{}), startLinked(t, "guard", guarded, Options{})
	x.bridgeTo(g, `userName="blind" password="pw" staticBridge="true"`, "")
	const why = " the bridge's user may not read topic://ActiveMQ.Advisory.NetworkBridge on guard}]"
	x.shows("[x x-guard] [{guard"+why, x.outline)
	g.shows("[guard x-guard] [{x"+why, g.outline)
}

func TestOnlyTheUsersOfThePeerGroupsCanBePeers(t *testing.T) {
	t.Parallel()
	g := linked{operated(t, `peerGroups="others, limited"`, guarded+`<transportConnectors>
		<transportConnector uri="tcp://127.0.0.1:0"/></transportConnectors>`), t}
	startLinked(t, "shop", "", Options{}).bridgeTo(g, `userName="limited" password="pw"`, "")
	for _, name := range []string{"shop", "bob"} {
		duplex := name == "shop"
		x := startLinked(t, name, "", Options{})
		if _, err := x.AddConnector(t.Context(), fmt.Sprintf(`<networkConnector name="intruder"`+
			` uri="static:(%s)" userName="root" password="pw" duplex="%v"/>`, g.url(), duplex),
		); err != nil {
			t.Fatal(err)
		}
		x.shows("peerGroups", func(context.Context) (any, error) { return x.Bridges(), nil })
		lacks(t, x.shows(`"brokers"`, x.network), "to-b")
	}
	g.shows(`"[b shop shop-b] []"`, g.outline)
	// Only the finding about the refused logins names the broker that was refused last.
	rest := g.shows("to-b", g.network)
	for _, ofRefusal := range []string{`"waitsFor":{"for":"bridge","subject":"bob"}`,
		"the bridge from bob is down, because a login", "the login of the network connector on bob"} {
		rest = strings.Replace(rest, ofRefusal, "", 1)
	}
	lacks(t, rest, "intruder", "bob")
	g.send(operate.SendRequest{Destination: "q", User: "root", Password: "pw"}) // as a client
}

func TestPeerGroupsThatCannotWorkAreRefused(t *testing.T) {
	for attribute, want := range map[string]string{`peerGroups=" , "`: "is empty",
		`peerGroups="bridges"`: "needs an authentication plugin"} {
		if _, err := load(t, attribute, ""); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", attribute, err)
		}
	}
}

func TestABrokerWithoutSharingAsksButNeitherAnswersNorRelays(t *testing.T) {
	t.Parallel()
	a, c := startLinked(t, "a", "", Options{}), startLinked(t, "c", "", Options{})
	b := startLinked(t, "b", "", Options{NoSharing: true})
	a.bridgeTo(b, "", "")
	b.bridgeTo(c, "", "")
	b.shows("[a b c a-b b-c] []", b.outline)
	a.shows("[a a-b] [{b it was started with --no-sharing}]", a.outline)
}

func TestAReportAboveThePeersFrameLimitLeavesTheBridgeUp(t *testing.T) {
	t.Parallel()
	a := startLinked(t, "a", "", Options{})
	b := startLinked(t, "b", `<transportConnectors><transportConnector
		uri="tcp://127.0.0.1:0?wireFormat.maxFrameSize=2000"/></transportConnectors>`, Options{})
	a.bridgeTo(b, "", "")
	for range 20 {
		a.consume("q")
	}
	b.shows(`"unanswered":[{"broker":"a"`, b.locate("q"))
	if x := a.Bridges()[0]; x.State != "RUNNING" || x.Reconnects > 0 {
		t.Errorf("the bridge is %+v", x)
	}
}

func TestATraceFollowsAMessageThroughBrokersAndMoves(t *testing.T) {
	t.Parallel()
	a, b := startLinked(t, "a", "", Options{TraceOneIn: 1}), startLinked(t, "b", "", Options{})
	a.bridgeTo(b, "", "")
	ctx := manage.WithOperator(t.Context(), "alice")
	if err := b.SetTracing(manage.ReadOnly(ctx), 1); message.KindOf(err) != message.Denied {
		t.Errorf("a read-only operator gets %v", err)
	}
	if err := b.SetTracing(ctx, -1); message.KindOf(err) != message.IllegalState {
		t.Errorf("a negative rate gets %v", err)
	}
	if err := b.SetTracing(ctx, 1); err != nil || !strings.Contains(lastAction(b.controlSubject),
		"alice") {
		t.Fatalf("error %v, logged as %s", err, lastAction(b.controlSubject))
	}
	id := a.send(operate.SendRequest{Destination: "first", CorrelationID: "order 7"})
	if _, err := a.Apply(ctx, operate.MessageRequest{Action: operate.Move, Queue: "first",
		To: "second"}, nil); err != nil {
		t.Fatal(err)
	}
	b.shows(`"broker":"a","size":1`, func(ctx context.Context) (any, error) {
		return b.Locate(ctx, "second", id)
	})
	if _, err := b.consume("second").Receive(ctx); err != nil {
		t.Fatal(err)
	}
	for _, q := range []operate.TraceQuery{{MessageID: id}, {CorrelationID: "order 7"}} {
		b.shows("a received, a enqueued, a moved, a enqueued, a forwarded, b received, b enqueued,"+
			" b delivered", func(ctx context.Context) (any, error) {
			x, err := b.Trace(ctx, q)
			if err != nil {
				return nil, err
			}
			var steps []string
			for _, s := range x.Steps {
				steps = append(steps, s.Broker+" "+s.Step)
			}
			return strings.Join(steps, ", "), nil
		})
	}
}
