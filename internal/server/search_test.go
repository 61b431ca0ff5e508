package server

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/Azure/go-amqp"
	mqtt "github.com/eclipse/paho.mqtt.golang"
	"github.com/go-stomp/stomp/v3"

	"hopwire/client"
	"hopwire/internal/broker/admin"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/manage/export"
	"hopwire/internal/manage/operate"
	"hopwire/openwire/primitive"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// sessionOn connects within the process. options is the query of the connection's URL.
func sessionOn(t *testing.T, b *Broker, options string) *client.Session {
	t.Helper()
	conn, err := client.Dial(t.Context(), "tcp://inside?jms.alwaysSyncSend=true"+options,
		client.WithDialer(b.Dial))
	must.OK(t, err)
	t.Cleanup(func() { _ = conn.Close(context.Background()) }) // the broker may have stopped
	s, err := conn.Session(t.Context(), client.AutoAck)
	must.OK(t, err)
	return s
}

func sendAll(t *testing.T, s *client.Session, queue string, messages ...export.Outgoing) {
	t.Helper()
	p, err := s.Producer(t.Context(), client.Queue(queue))
	must.OK(t, err)
	for _, m := range messages {
		must.OK(t, p.Send(t.Context(), m.Message, m.Options...))
	}
}

// everyBodyType returns a message of each type that has a body.
func everyBodyType(t *testing.T, text string) (list []export.Outgoing) {
	asMap, err := client.NewMap(primitive.Map{{Key: "n", Value: int16(7)}, {Key: "s", Value: text}})
	must.OK(t, err)
	asStream, err := client.NewStream(primitive.List{float32(0.1), []byte(text), nil})
	must.OK(t, err)
	for _, m := range []*client.Message{client.NewText(text), client.NewBytes([]byte("\xff" + text)),
		client.NewObject([]byte("\xac\xed" + text)), asMap, asStream} {
		list = append(list, export.Outgoing{Message: m})
	}
	return list
}

func grep(queue, text string) operate.SearchRequest {
	return operate.SearchRequest{Queue: queue, Limit: 100,
		Grep: text}
}

// sendByOtherProtocols sends 5 messages with the text in their bodies, and 1 that has it elsewhere.
func sendByOtherProtocols(t *testing.T, b *Broker, text string) {
	ctx := t.Context()
	address := func(i int) string {
		_, hostPort, _ := strings.Cut(b.listeners[i].address(), "://")
		return hostPort
	}
	s, err := stomp.Dial("tcp", address(0))
	must.OK(t, err)
	must.OK(t, s.Send("/queue/all", "", []byte(text), stomp.SendOpt.Receipt))
	must.OK(t, s.Disconnect())

	m := mqtt.NewClient(mqtt.NewClientOptions().AddBroker("tcp://" + address(1)).SetClientID("m"))
	connected := m.Connect()
	<-connected.Done()
	must.OK(t, connected.Error())
	published := m.Publish("sensor", 1, false, text)
	<-published.Done()
	must.OK(t, published.Error())
	m.Disconnect(0)

	a, err := amqp.Dial(ctx, "amqp://"+address(2),
		&amqp.ConnOptions{SASLType: amqp.SASLTypeAnonymous()})
	must.OK(t, err)
	defer a.Close()
	session, err := a.NewSession(ctx, nil)
	must.OK(t, err)
	sender, err := session.NewSender(ctx, "all", nil)
	must.OK(t, err)
	half := len(text) / 2
	for _, x := range []*amqp.Message{{Value: text},
		{Value: map[string]any{"s": text, "n": int64(7), "in": []any{uint8(200), 0.5, amqp.UUID{1}}}},
		{Data: [][]byte{[]byte(text[:half]), []byte(text[half:])}},
		{Value: "hay", ApplicationProperties: map[string]any{"s": text}}} {
		must.OK(t, sender.Send(ctx, x, nil))
	}
}

func TestASearchFindsBodiesOfEveryTypeAndProtocol(t *testing.T) {
	t.Parallel()
	b := run(t, `persistent="false"`, `<destinationInterceptors><virtualDestinationInterceptor>
		<virtualDestinations><compositeTopic name="sensor"><forwardTo><queue physicalName="all"/>
		</forwardTo></compositeTopic></virtualDestinations></virtualDestinationInterceptor>
		</destinationInterceptors><transportConnectors><transportConnector uri="stomp://127.0.0.1:0"/>
		<transportConnector uri="mqtt://127.0.0.1:0"/>
		<transportConnector uri="amqp://127.0.0.1:0?transport.transformer=native"/>
		</transportConnectors>`, Options{NoControl: true})
	const needle = "Größe 😀 17" // modified UTF-8 has another form of the emoji
	for _, options := range []string{"", "&jms.useCompression=true"} {
		s := sessionOn(t, b, options)
		sendAll(t, s, "all", everyBodyType(t, "<"+needle+">")...)
		sendAll(t, s, "all", everyBodyType(t, "hay")...)
	}
	sendByOtherProtocols(t, b, "<"+needle+">")
	for _, c := range []struct {
		text       string
		ignoreCase bool
		want       int
	}{{needle, false, 15}, {"GRÖßE", false, 0}, {"GRÖßE 😀 17", true, 15}, {"n=7", false, 5},
		{"in=200\n0.5\n01000000-0000-0000-0000-000000000000\n", false, 1}} {
		r := grep("all", c.text)
		r.IgnoreCase = c.ignoreCase
		got, err := b.Search(t.Context(), r, nil)
		must.OK(t, err)
		if len(got.Items) != c.want || got.Examined != 26 || got.Unreadable > 0 {
			t.Errorf("%q: %+v", c.text, got)
		}
		for _, x := range got.Items {
			if c.want == 15 && (x.Text != needle || !strings.HasPrefix(x.After, ">")) {
				t.Errorf("%q: the excerpt is %+v", c.text, x)
			}
		}
	}
}

func TestAnActionOnASearchSparesLaterMessagesAndReachesTheStore(t *testing.T) {
	t.Parallel()
	b, ctx := withBacklog(t), t.Context()
	r := grep("big", "<1") // 1, 10 and 11
	found, err := b.Search(manage.ReadOnly(ctx), r, nil)
	must.OK(t, err)
	send(t, b, operate.SendRequest{Destination: "big", Text: "<1 more>"})
	r.MaxSequence = found.MaxSequence
	move := operate.MessageRequest{Action: operate.Move, Queue: "big", To: "topic://nobody",
		MessageFilter: r.MessageFilter}
	if _, err := b.Apply(manage.ReadOnly(ctx), move, nil); message.KindOf(err) != message.Denied {
		t.Errorf("a read-only operator gets %v", err)
	}
	move.Action = operate.Delete
	done, err := b.Apply(ctx, move, nil)
	must.OK(t, err)
	left, err := b.Search(ctx, grep("big", "<1"), nil)
	must.OK(t, err)
	if found.Matched != 3 || done.Done != 3 || left.Total != browsedCount-2 || left.Matched != 1 ||
		left.Items[0].After != " more>" {
		t.Errorf("found %d, then %+v, and left %+v", found.Matched, done, left)
	}
}

func TestTheBrokerWorksWhileASearchIsBusyAndStopsItWhenCancelled(t *testing.T) {
	t.Parallel()
	b := withBacklog(t)
	ctx, cancel := context.WithCancel(t.Context())
	visited := 0
	_, err := b.eachMessage(ctx, operate.SearchRequest{Queue: "big"}, func(admin.Listed) {
		visited++
		roundTrip(t.Context(), t, b.Broker)
		cancel()
	}, nil)
	scans, loopErr := readLoop(t.Context(), b.Broker, b.core.ScanCount)
	must.OK(t, loopErr)
	if !errors.Is(err, context.Canceled) || visited != 1 || scans != 0 {
		t.Errorf("%v after %d messages, with %d scans left", err, visited, scans)
	}
}

func TestDeadLettersAreGroupedWithoutTheirTimesAndIDs(t *testing.T) {
	t.Parallel()
	b, ctx := run(t, `persistent="false"`, "", Options{NoControl: true}), t.Context()
	s := sessionOn(t, b, "")
	const failed = "java.lang.Throwable: Delivery[%d] exceeds redelivery policy limit:" +
		"RedeliveryPolicy {destination = null, maximumRedeliveries = 6}, cause:x.S3Exception: no" +
		" order 5e0%[1]d-ab\n\tat x.Y"
	for i, c := range [][2]string{{"a", failed}, {"a", failed}, {"a", failed}, {"b", failed},
		{"a", "java.lang.Throwable: Message Expired. Expiration:%d"}} {
		m := client.NewText("x")
		must.OK(t, m.SetProperty("dlqDeliveryFailureCause", fmt.Sprintf(c[1], i)))
		sendAll(t, s, c[0], export.Outgoing{Message: m})
		_, err := b.Apply(ctx, operate.MessageRequest{Action: operate.Move, Queue: c[0], To: "dead"}, nil)
		must.OK(t, err)
	}
	got, err := b.Search(ctx, operate.SearchRequest{Queue: "dead"}, nil)
	must.OK(t, err)
	var groups []string
	for _, g := range got.Groups {
		groups = append(groups, fmt.Sprint(g.Count, " ", g.Origin, " ", g.Cause))
	}
	const cause = "Delivery[#] exceeds redelivery policy limit, cause:x.S3Exception: no order #"
	if want := []string{"3 queue://a " + cause, "1 queue://a Message Expired. Expiration:#",
		"1 queue://b " + cause}; !reflect.DeepEqual(groups, want) {
		t.Fatalf("the groups are %q", groups)
	}
	done, err := b.Apply(ctx, operate.MessageRequest{Action: operate.Retry, Queue: "dead",
		Group: got.Groups[0].ID}, nil)
	if err != nil || done.Done != 3 {
		t.Errorf("retried %+v, %v", done, err)
	}
}

func exportOf(t *testing.T, b *Broker, queue string) []byte {
	t.Helper()
	var out bytes.Buffer
	must.OK(t, b.Export(t.Context(), operate.SearchRequest{Queue: queue}, &out))
	return out.Bytes()
}

// contents returns all that sending again must keep of the messages of a queue.
func contents(t *testing.T, b *Broker, queue string) (list []string) {
	t.Helper()
	_, err := b.eachMessage(t.Context(), operate.SearchRequest{Queue: queue}, func(x admin.Listed) {
		m := x.Message
		body, err := operate.DecodeBody(m)
		must.OK(t, err)
		list = append(list, fmt.Sprintf("%d %#v %q %v", m.Body, body, m.Properties, []any{m.ReplyTo,
			m.CorrelationID, m.Type, m.GroupID, m.GroupSequence, m.Priority, m.Persistent,
			max(0, m.Expiration-m.Timestamp)}))
	}, nil)
	must.OK(t, err)
	return list
}

func TestAnExportedMessageIsSentAgainUnchanged(t *testing.T) {
	t.Parallel()
	b := run(t, `persistent="false"`, "", Options{NoControl: true})
	s := sessionOn(t, b, "&jms.useCompression=true")
	const loneSurrogate = "\xed\xa0\x80"
	m := client.NewText("a\x00\x1b\u202e\n" + loneSurrogate)
	m.CorrelationID, m.Type, m.GroupID, m.GroupSequence = "c", "t", "g", 3
	m.ReplyTo = client.Topic("replies")
	for i, value := range []any{true, int8(-1), int16(2), int32(3), int64(1<<62 + 1), float32(0.1),
		1e-300, "7", "", loneSurrogate, nil, []byte{0, 255}, primitive.Char('é'),
		primitive.Map{{Key: "k", Value: primitive.List{int8(1)}}}} {
		must.OK(t, m.SetProperty(fmt.Sprintf("p%02d", i), value))
	}
	sendAll(t, s, "first", append(everyBodyType(t, "é😀"), export.Outgoing{Message: client.NewEmpty()},
		export.Outgoing{Message: m, Options: []client.SendOption{client.Priority(0),
			client.NonPersistent(), client.TTL(1e6 * time.Hour)}})...)
	want := contents(t, b, "first")
	// Later versions must read this export of the same messages.
	sample, err := os.ReadFile("testdata/export-1.jsonl")
	must.OK(t, err)
	for queue, file := range map[string][]byte{"again": exportOf(t, b, "first"), "sample": sample} {
		_, err := controlSubject{b}.SendFile(t.Context(),
			operate.SendFileRequest{Destination: queue, File: string(file)})
		must.OK(t, err)
		if got := contents(t, b, queue); len(want) != 7 || !reflect.DeepEqual(got, want) {
			t.Errorf("%s has\n%s\nwant\n%s", queue, strings.Join(got, "\n"), strings.Join(want, "\n"))
		}
	}
}

func TestTheMapHasTheConsolesOfPeers(t *testing.T) {
	t.Parallel()
	hub := startLinked(t, "hub", "", Options{})
	direct := startLinked(t, "direct", "", Options{HTTP: HTTPOptions{Address: "127.0.0.1:0"}})
	proxied := startLinked(t, "proxied", "", Options{HTTP: HTTPOptions{Address: "127.0.0.1:0",
		PublicURL: "https://mq.test/shop"}})
	hub.bridgeTo(direct, "", "")
	hub.bridgeTo(proxied, "", "")
	hub.shows(`"console":"https://mq.test/shop/"`, hub.network)
	if text := hub.shows(`"console":"`+direct.HTTPURLs()[0]+`"`, hub.network); strings.Count(text,
		`"console"`) > 2 {
		t.Errorf("a broker without a port has a console: %s", text)
	}
	name, err := os.Hostname()
	must.OK(t, err)
	if got := withHostName("https://[::]:8443/"); got != "https://"+name+":8443/" {
		t.Errorf("a port on all addresses is advertised as %s", got)
	}
}

func TestAConnectorWithListsRevealsItsOwnBrokersConsoleUnlessItsUserIsRestricted(t *testing.T) {
	t.Parallel()
	withConsole := func(name, content string) linked {
		return startLinked(t, name, content, Options{HTTP: HTTPOptions{Address: "127.0.0.1:0",
			PublicURL: "https://" + name + ".test/"}})
	}
	const list = `<dynamicallyIncludedDestinations><queue physicalName="open.>"/>
		</dynamicallyIncludedDestinations>`
	hub, behind := startLinked(t, "hub", "", Options{}), withConsole("behind", "")
	spoke, guard := withConsole("spoke", ""), withConsole("guard", guarded)
	spoke.bridgeTo(behind, `duplex="true"`, "")
	spoke.bridgeTo(hub, `duplex="true"`, list)
	guard.bridgeTo(hub, `userName="limited" password="pw"`, list)
	spoke.shows("behind.test", spoke.network)
	guard.shows("guard.test", guard.network)
	wait.For(t, wait.Timeout, "four reports", func() (string, bool) {
		text := hub.shows(`"console":"https://spoke.test/"`, hub.network)
		lacks(t, text, "behind.test", "guard.test")
		// Only the hub and the spoke reveal their machines.
		return text, strings.Count(text, `"report":`) == 4 && strings.Count(text, `"machines":`) == 2
	})
}

func TestAPeersConsoleMustBeAPlainHTTPAddress(t *testing.T) {
	for _, text := range []string{"javascript:alert(1)", "javascript://a/%0aalert(1)", "data:,x",
		"//a/", "http:a", "http://", "http://:80/", " http://a/", "http://ann:secret@a/", `http://a/\b`,
		"http://a/?x", "http://a/#/queue", "http://a/\n", "http://a/" + strings.Repeat("x", 500)} {
		quoted, err := json.Marshal(text)
		must.OK(t, err)
		var r operate.MapReport
		must.OK(t, json.Unmarshal(fmt.Appendf(nil, `{"console":%s,"version":"1"}`, quoted), &r))
		if r.Console != "" || r.Version != "1" {
			t.Errorf("%q gives %+v", text, r)
		}
	}
}
