package stomp_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"hopwire/client"
	"hopwire/internal/server"
	"hopwire/openwire/primitive"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

func TestHeadersAndBodiesArriveAsTheyWereSent(t *testing.T) {
	b := start(t, "", "")
	for _, version := range []string{"1.0", "1.1", "1.2"} {
		p := connect(t, b, version)
		p.do("SUBSCRIBE|id:s|destination:/queue/q||@")
		p.send("SEND|destination:/queue/q|k:é😀|k:second|type:t|correlation-id:c|priority:10|"+
			"reply-to:/topic/r|persistent:true|expires:99999999999999|JMSXGroupID:g||Zażółć 😀@",
			"SEND|destination:q|content-length:5|reply-to:elsewhere||a@b@c@")
		p.expect("MESSAGE", "|destination:/queue/q|", "|subscription:s|", "|k:é😀|", "!second",
			"|type:t|", "|correlation-id:c|", "|priority:9|", "|reply-to:/topic/r|", "|persistent:true|",
			"|expires:99999999999999|", "|JMSXGroupID:g|", "!content-length", "||Zażółć 😀$")
		p.expect("MESSAGE", "|content-length:5|", "|priority:4|", "|reply-to:elsewhere|",
			"!persistent", "||a@b@c$")
		p.do("DISCONNECT||@")
		p.closed()
	}
}

func TestAFrameThatCannotBeReadGetsAnErrorThatNamesTheCauseAndEndsTheConnection(t *testing.T) {
	b := start(t, "?wireFormat.maxFrameSize=100000", "")
	const send, tooLarge = "SEND|receipt:r|destination:/queue/never|",
		"have 100000 bytes (maxFrameSize)"
	for frame, want := range map[string]string{
		send + "content-length:3||abcdef@":    "longer than its content-length",
		send + "content-length:-1||@":         "header content-length",
		send + "content-length:2147483647||@": "have 100000 bytes",
		send + "content-length:100001||":      tooLarge,
		send + "|" + strings.Repeat("x", 1e6): tooLarge,
		send + "@":                            "NUL before the empty line",
		"CONNECT|receipt:r||@":                "Already connected",
		"JUMP|receipt:r||@":                   "Unknown STOMP action",
	} {
		p := connect(t, b, "1.2")
		p.send(frame, "SEND|destination:/queue/never||after the error@")
		p.expect("ERROR", "|receipt-id:r|", want)
		p.closed()
	}
	holds(t, b, "/queue/never")
}

func TestAnyOtherInvalidFrameGetsAnErrorAndTheConnectionGoesOn(t *testing.T) {
	b := start(t, "", "")
	const send = "SEND|receipt:r|destination:/queue/never|"
	const subscribe = "SUBSCRIBE|receipt:r|id:1|destination:"
	p := connect(t, b, "1.2")
	for frame, want := range map[string]string{
		send + "expires:abc||@":             "header expires",
		send + "expires:||@":                "header expires",
		send + "priority:abc||@":            "header priority",
		send + "AMQ_SCHEDULED_DELAY:abc||@": "header AMQ_SCHEDULED_DELAY",
		send + "AMQ_SCHEDULED_DELAY:-5||@":  "header AMQ_SCHEDULED_DELAY",
		send + "AMQ_SCHEDULED_CRON:x||@":    "AMQ_SCHEDULED_CRON",
		send + "transaction:t||@":           "has not begun",
		send + "amq-msg-type:map||@":        "neither text nor bytes",

		subscribe + "q|selector:a = ||@":               "selector",
		subscribe + "q|activemq.subscriptionName:s||@": "cannot durably subscribe",
		subscribe + "||@":                              "Invalid empty",

		"SEND|receipt:r||@":                     "needs the header destination",
		"SEND|receipt:r|destination:/queue/||@": "empty name",
		"SUBSCRIBE|receipt:r|destination:q||@":  "needs the header id",
		"UNSUBSCRIBE|receipt:r|id:1||@":         "No subscription", // a refused one leaves none
		"ACK|receipt:r|id:bogus||@":             "[bogus]",
		"COMMIT|receipt:r|transaction:t||@":     "has not begun",
	} {
		p.send(frame)
		p.expect("ERROR", "|receipt-id:r|", want)
		p.do("SEND|destination:/topic/t||after the error@")
	}
	holds(t, b, "/queue/never")
}

// The expected headers are those that ActiveMQ 6.3 delivers for the same frame.
func TestHeadersAreReadAsActiveMQReadsThem(t *testing.T) {
	b := start(t, "", "")
	for version, want := range map[string][]string{
		"1.0": {`|path:C:\temp\|`, `|e::\\r|`},
		"1.1": {`|path:C\c\\temp\\|`, `|e:\c\\\\r|`},
		"1.2": {`|path:C\c\\temp\\|`, `|e:\c\\\r|`},
	} {
		p := connect(t, b, version, "heart-beat:-1,-5")
		p.do("SUBSCRIBE|id:|destination:/topic/t|ack:some|activemq.prefetchSize:abc|activemq.x=1||@")
		p.send(`SEND|destination:/topic/t,|path:C:\temp\|flag|e:\c\\\r|nul:a@b| |body@ |`)
		p.expect("MESSAGE", append(want, "|flag:|", "|subscription:|", "!|ack:", "||body$")...)
		p.do("DISCONNECT||@")
	}
}

func TestEachPrefixOfALimitWorks(t *testing.T) {
	body := strings.Repeat("x", 8000)
	for options, want := range map[string]string{
		"?transport.maxDataLength=4096":                                 "maximum data length",
		"?wireFormat.maxDataLength=4096":                                "maximum data length",
		"?transport.maxFrameSize=4096&amp;wireFormat.maxFrameSize=9000": "maximum frame size",
	} {
		p := connect(t, start(t, options, ""), "1.2")
		p.do("SEND|destination:q||" + body[:4000] + "@")
		p.send("SEND|destination:q||" + body + "@")
		p.expect("ERROR", want)
		p.closed()
	}
}

func TestAnAdvisorySaysWhoHasComeAndGone(t *testing.T) {
	b := start(t, "", "")
	p := connect(t, b, "1.2")
	p.do("SUBSCRIBE|id:1|destination:/topic/ActiveMQ.Advisory.Connection||@")
	connect(t, b, "1.2", "client-id:shop", "passcode:secret").do("DISCONNECT||@")
	came := p.expect("MESSAGE", "|transformation:jms-advisory-json|")
	if !strings.Contains(string(came), "shop") { // that of its own connection
		came = p.read()
	}
	const want = `"clientId":"shop","clientIp":"tcp://127.0.0.1:`
	if !strings.Contains(string(came), want) || strings.Contains(string(came), "secret") {
		t.Errorf("got %s", came)
	}
	p.expect("MESSAGE", `||{"RemoveInfo":`)
}

func TestSubscriptionsMayShareAnID(t *testing.T) {
	p := connect(t, start(t, "", ""), "1.2")
	p.do("SUBSCRIBE|id:1|destination:/topic/a||@")
	p.do("SUBSCRIBE|id:1|destination:/topic/b||@")
	const both = "SEND|destination:/topic/b||b@SEND|destination:/topic/a||a@"
	p.send(both)
	p.messages("b", "a")
	p.do("UNSUBSCRIBE|id:1||@")
	p.send(both)
	p.messages("a")
}

func TestAConnectionIsRefusedWithTheReason(t *testing.T) {
	b := start(t, "", `<plugins><simpleAuthenticationPlugin><users>
		<authenticationUser username="app" password="s\e:cret" groups="apps"/>
		</users></simpleAuthenticationPlugin></plugins>`)
	const login = `login:app|passcode:s\e:cret`
	connect(t, b, "1.2", login, "client-id:taken")
	for frame, want := range map[string]string{
		"CONNECT|login:app|passcode:guess||@SEND|destination:q|receipt:r||@": "password is invalid",
		"CONNECT|" + login + "|client-id:taken||@":                           "already connected",
		"CONNECT|accept-version:2.0||@":                                      "1.0, 1.1 and 1.2",
		"CONNECT|heart-beat:abc||@":                                          "header heart-beat",
		"CONNECT|heart-beat:1,2,3||@":                                        "header heart-beat",
		"CONNECT|x:" + strings.Repeat("x", 20_000):                           "exceed 16384 bytes",
		"SEND|destination:q||@":                                              "must be CONNECT",
		"GET / HTTP/1.1\r|Host: h\r|\r|":                                     "must be CONNECT",
	} {
		p := dial(t, b)
		p.send(frame)
		p.expect("ERROR", want, "!guess")
		p.closed()
	}
}

func TestABackslashInALoginMayBeSentAsItIsOrEscaped(t *testing.T) {
	b := start(t, "", `<plugins><simpleAuthenticationPlugin><users>
		<authenticationUser username="CORP\chris" password="a\nb\\c" groups="apps"/>
		</users></simpleAuthenticationPlugin></plugins>`)
	for _, version := range versions {
		connect(t, b, version, `login:CORP\chris|passcode:a\nb\\c`)
		connect(t, b, version, `login:CORP\\chris|passcode:a\\nb\\\\c`)
		p := dial(t, b)
		p.send(`CONNECT|accept-version:` + version + `|login:CORP\\chris|passcode:a\\nb||@`)
		p.expect("ERROR", "password is invalid")
	}
}

func TestFramesMayFollowConnectAtOnceAndBeLarge(t *testing.T) {
	b := start(t, "?wireFormat.maxFrameSize=3000100", "")
	p, body := dial(t, b), strings.Repeat("x", 3_000_000)
	p.send("CONNECT\r|accept-version:1.1,1.2\r|\r|@|||",
		"SEND|destination:q||"+body+"@", "SEND|destination:q|content-length:3000000||"+body+"@",
		"SUBSCRIBE|id:1|destination:q||@")
	p.expect("CONNECTED", "version:1.2")
	p.messages(body, body)
}

func TestAClientAckCoversEarlierMessagesAndMayBeRepeated(t *testing.T) {
	b := start(t, "", "")
	for version, ack := range map[string]func(received) string{
		"1.0": func(m received) string { return "ACK|message-id:" + m.header("message-id") + "||@" },
		"1.1": func(m received) string {
			return "ACK|subscription:1|message-id:" + m.header("message-id") + "||@"
		},
		"1.2": func(m received) string { return "ACK|id:" + m.header("ack") + "||@" },
	} {
		p := connect(t, b, version)
		p.fill("/queue/q", "0", "1", "2", "3")
		p.do("SUBSCRIBE|id:1|destination:/queue/q|ack:client||@")
		got := p.messages("0", "1", "2", "3")
		p.do(ack(got[1]))
		p.do(ack(got[0]))
		p.do("UNSUBSCRIBE|id:1||@")
		p.do(ack(got[2]))
		if left := holds(t, b, "/queue/q", "2", "3"); left[0].header("redelivered") != "true" {
			t.Errorf("%s: %s", version, left[0])
		}
	}
}

func TestAnIndividualAckCoversOneMessageAndANackDeadLettersIt(t *testing.T) {
	b := start(t, "", "")
	p := connect(t, b, "1.2")
	p.fill("/queue/q", "0", "1", "2", "3")
	p.do("SUBSCRIBE|id:1|destination:/queue/q|ack:client-individual|activemq.prefetchSize:3||@")
	p.messages("0", "1", "2")
	p.do("UNSUBSCRIBE|id:1||@") // the receipt shows that there was no fourth
	p.do("SUBSCRIBE|id:1|destination:/queue/q|ack:client-individual||@")
	got := p.messages("0", "1", "2", "3")
	p.do("ACK|id:" + got[1].header("ack") + "||@")
	p.do("NACK|id:" + got[2].header("ack") + "||@")
	p.conn.Close()
	awaitConsumers(t, b, 0)
	holds(t, b, "/queue/q", "0", "3")
	holds(t, b, "/queue/ActiveMQ.DLQ", "2")
}

func awaitConsumers(t *testing.T, b *server.Broker, n int) {
	t.Helper()
	wait.For(t, wait.Timeout, fmt.Sprint(n, " consumers"), func() (string, bool) {
		c, err := b.Clients(t.Context())
		return fmt.Sprint(c, err), err == nil && len(c.Consumers) == n
	})
}

func TestATransactionTakesEffectOnlyWhenItCommits(t *testing.T) {
	b := start(t, "", "")
	p := connect(t, b, "1.2")
	p.fill("/queue/in", "0", "1", "2", "3")
	p.do("SUBSCRIBE|id:1|destination:/queue/in|ack:client||@")
	got := p.messages("0", "1", "2", "3")
	for _, end := range []string{"ABORT", "COMMIT"} {
		p.send("BEGIN|transaction:t||@",
			"SEND|transaction:t|persistent:true|destination:/queue/out||"+end+"@",
			"NACK|transaction:t|id:"+got[1].header("ack")+"||@",
			"ACK|transaction:t|id:"+got[2].header("ack")+"||@")
		p.do(end + "|transaction:t||@")
	}
	p.send("BEGIN|transaction:open||@", "SEND|transaction:open|destination:/queue/out||open@",
		"ACK|transaction:open|id:"+got[3].header("ack")+"||@")
	p.do("DISCONNECT||@")
	holds(t, b, "/queue/in", "3")
	holds(t, b, "/queue/out", "COMMIT")
	holds(t, b, "/queue/ActiveMQ.DLQ", "1")
}

func TestASelectorComparesHeadersAsNumbers(t *testing.T) {
	p := connect(t, start(t, "", ""), "1.2")
	p.do("SUBSCRIBE|id:big|destination:/topic/t.>|selector:n > 9||@")
	p.do("SUBSCRIBE|id:all|destination:/topic/t.small|selector:  ||@")
	p.send("SEND|destination:/topic/t.small|n:2||a@", "SEND|destination:/topic/t.x|n:10||b@")
	p.expect("MESSAGE", "|subscription:all|", "||a$")
	p.expect("MESSAGE", "|subscription:big|", "|destination:/topic/t.x|", "||b$")
}

func TestADurableSubscriptionKeepsMessagesUntilItIsDeleted(t *testing.T) {
	b := start(t, "", "")
	const subscribe = "SUBSCRIBE|id:1|destination:/topic/t|activemq.subscriptionName:s||@"
	p := connect(t, b, "1.1", "client-id:c")
	p.do(subscribe)
	p.do("DISCONNECT||@")
	connect(t, b, "1.2").fill("/topic/t", "kept")
	p = connect(t, b, "1.1", "client-id:c")
	p.do(subscribe)
	p.messages("kept")
	p.do("UNSUBSCRIBE|id:1||@")
	p.do("UNSUBSCRIBE|id:1|activemq.subscriptionName:s||@")
	p = connect(t, b, "1.1") // without a client id, it belongs to the connection
	p.do(subscribe)
	p.do("UNSUBSCRIBE|id:1||@")
	p.do("UNSUBSCRIBE|id:1|activemq.subscriptionName:s||@")
	if left, err := b.Durables(t.Context()); err != nil || len(left) != 0 {
		t.Errorf("%v, %v", left, err)
	}
}

func TestABrowserEndsWithAMarkerAndConsumesNothing(t *testing.T) {
	b := start(t, "", "")
	p := connect(t, b, "1.2")
	p.fill("/queue/q", "0", "1", "2")
	p.send("SUBSCRIBE|id:1|destination:/queue/q|browser:true|activemq.prefetchSize:2||@")
	p.messages("0", "1", "2")
	p.expect("MESSAGE", "|browser:end|", "|subscription:1|")
	holds(t, b, "/queue/q", "0", "1", "2")
}

func TestAReplyReachesTheRequestersTemporaryQueue(t *testing.T) {
	b := start(t, "", "")
	requester, service := connect(t, b, "1.2"), connect(t, b, "1.2")
	service.do("SUBSCRIBE|id:1|destination:/queue/service||@")
	requester.send("SEND|destination:/queue/service|reply-to:/temp-queue/mine||ask@",
		"SUBSCRIBE|id:1|destination:/temp-queue/mine||@")
	to := service.expect("MESSAGE", "|reply-to:/remote-temp-queue/ID").header("reply-to")
	service.do("SEND|destination:" + to + "||answer@")
	requester.expect("MESSAGE", "|destination:/temp-queue/mine|", "||answer$")
	requester.do("DISCONNECT||@")
	for _, headers := range []string{"", "|persistent:true", "|receipt:r"} {
		service.send("SEND|destination:"+to+headers+"||late@", "SEND|destination:/queue/service||next@")
		service.expect("ERROR", "does not exist")
		service.messages("next")
	}
}

func TestACompositeDestinationGivesEachMemberACopy(t *testing.T) {
	b := start(t, "", "")
	p := connect(t, b, "1.2")
	p.do("SUBSCRIBE|id:1|destination:/topic/c2||@")
	p.send("SEND|destination:/queue/c1,/topic/c2|persistent:true||x@")
	p.expect("MESSAGE", "|destination:/topic/c2|", "|original-destination:/queue/c1,/topic/c2|")
	holds(t, b, "/queue/c1", "x")
}

func TestAScheduledMessageIsRepeatedAndCanBeDelayedAgain(t *testing.T) {
	p := connect(t, start(t, "", ""), "1.2")
	p.do("SUBSCRIBE|id:1|destination:/queue/q||@")
	p.send("SEND|destination:/queue/q|AMQ_SCHEDULED_DELAY:10|AMQ_SCHEDULED_PERIOD:10|" +
		"AMQ_SCHEDULED_REPEAT:1||x@")
	job := p.expect("MESSAGE", "|scheduledJobId:").header("scheduledJobId")
	p.messages("x")
	p.do("SEND|destination:/queue/q|scheduledJobId:" + job + "|AMQ_SCHEDULED_DELAY:9999999||retry@")
	p.send("SEND|destination:/queue/q|scheduledJobId:" + job + "||passed on@")
	p.messages("passed on")
}

func TestHeartBeatsAreSentAndDemanded(t *testing.T) {
	b := start(t, "", "")
	p := dial(t, b)
	p.send("CONNECT|accept-version:1.2|heart-beat:0, 1||@")
	p.expect("CONNECTED", "|heart-beat:100,0|")
	for range 4 {
		if c, err := p.in.ReadByte(); c != '\n' {
			t.Fatalf("%q, %v", c, err)
		}
	}
	began := time.Now()
	silent := connect(t, b, "1.2", "heart-beat:150,0")
	silent.expect("ERROR", "no data received for 300ms")
	silent.closed()
	if took := time.Since(began); took < 300*time.Millisecond {
		t.Errorf("closed after %v, before a second beat was missed", took)
	}
}

// openWire returns a session of an OpenWire client.
func openWire(t *testing.T, b *server.Broker, o ...client.Option) *client.Session {
	t.Helper()
	conn, err := client.Dial(t.Context(), b.URL(), o...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close(t.Context()) })
	s, err := conn.Session(t.Context(), client.AutoAck)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func sendAll(t *testing.T, s *client.Session, to *client.Destination, all ...*client.Message) {
	t.Helper()
	p, err := s.Producer(t.Context(), to)
	for i := 0; i < len(all) && err == nil; i++ {
		err = p.Send(t.Context(), all[i])
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestNoMessageCanForgeAHeaderOrAFrame(t *testing.T) {
	b := start(t, "", "")
	const forged = "x\r\nack:1\n\n\x00\nMESSAGE\n\n"
	m := client.NewText(forged)
	m.CorrelationID = forged
	for _, name := range []string{"a:b\n", "content-length", "subscription", " destination"} {
		if err := m.SetProperty(name, forged); err != nil {
			t.Fatal(err)
		}
	}
	want := map[string]string{"1.0": `x\r\nack:1\n\n` + "\uFFFD" + `\nMESSAGE\n\n`,
		"1.1": `x\\r\nack\c1\n\n` + "\uFFFD" + `\nMESSAGE\n\n`,
		"1.2": `x\r\nack\c1\n\n` + "\uFFFD" + `\nMESSAGE\n\n`}
	peers := map[string]*peer{}
	for version := range want {
		peers[version] = connect(t, b, version)
		peers[version].do("SUBSCRIBE|id:1|destination:/topic/t||@")
	}
	sendAll(t, openWire(t, b), client.Topic("t"), m, client.NewText("next"))
	for version, p := range peers {
		got := p.expect("MESSAGE", "|correlation-id:"+want[version]+"|", `|a\cb\n:`+want[version]+"|",
			fmt.Sprint("|content-length:", len(forged), "|"), "||x\r|ack:1||@|MESSAGE||$")
		if n := strings.Count(string(got), want[version]); n != 2 {
			t.Errorf("%s: %d headers have the text: %s", version, n, got)
		}
		p.messages("next")
	}
}

func TestMessagesCrossToAndFromOpenWire(t *testing.T) {
	b := start(t, "", "")
	s, p := openWire(t, b, client.WithCompression()), connect(t, b, "1.2")
	entries := primitive.Map{{Key: "name", Value: "<é>"}, {Key: "age", Value: int32(7)}}
	asMap, err := client.NewMap(entries)
	if err != nil {
		t.Fatal(err)
	}
	const asJSON = `{"map":{"entry":[{"string":["name","\u003cé\u003e"]},{"string":"age","int":7}]}}`
	const asXML = "<map>|  <entry>|    <string>name</string>|    <string>&lt;é&gt;</string>|" +
		"  </entry>|  <entry>|    <string>age</string>|    <int>7</int>|  </entry>|</map>"
	sendAll(t, s, client.Queue("xml"), asMap)
	sendAll(t, s, client.Queue("q"), client.NewText("Zażółć 😀"), client.NewBytes([]byte{0, 1}), asMap)
	p.send("SUBSCRIBE|id:1|destination:/queue/q||@")
	p.messages("Zażółć 😀", "@\x01", asJSON)
	p.send("SUBSCRIBE|id:2|destination:/queue/xml|transformation:jms-map-xml||@")
	p.expect("MESSAGE", "|transformation:jms-map-xml|", "||"+asXML+"$")

	const back = "SEND|destination:/queue/back|"
	p.send(back+"k:é😀||Zażółć 😀\xff@", back+"content-length:2||@\x01@",
		back+"content-length:2|amq-msg-type:text||hi@",
		back+"transformation:jms-map-json||"+asJSON+"@", back+"transformation:jms-map-xml||"+asXML+"@",
		back+"transformation:jms-object-xml||<x/>@")
	k, err := s.Consumer(t.Context(), client.Queue("back"))
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"Zażółć 😀\uFFFD [{k é😀}]", "[0 1] []", "hi [{amq-msg-type text}]",
		"[{name <é>} {age 7}] [{transformation jms-map-json}]",
		"[{name <é>} {age 7}] [{transformation jms-map-xml}]",
		`<x/> [{transformation jms-object-xml} {transformation-error the transformation` +
			` "jms-object-xml" is not supported}]`} {
		m, err := k.Receive(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		body, bodyErr := m.Body()
		properties, err := m.Properties()
		if got := fmt.Sprintf("%v %v", body, properties); got != want || bodyErr != nil || err != nil {
			t.Errorf("got %s (%v, %v), want %s", got, bodyErr, err, want)
		}
	}
}

func TestMessagesThatAnAutoAckClientWasNeverSentStayInTheQueue(t *testing.T) {
	b := start(t, "", "")
	const n = 400 // far more than the sockets' buffers hold
	p, body := connect(t, b, "1.2"), strings.Repeat("x", 100_000)
	for i := range n {
		text := body
		if i == 1 {
			text = strings.Repeat(body, 400) // its write cannot end before the client closes
		}
		p.send("SEND|destination:q||" + text + "@")
	}
	p.do("SUBSCRIBE|id:1|destination:q||@")
	p.messages(body)
	wait.For(t, wait.Timeout, "writing the large message", func() (string, bool) {
		d := must.Get(b.Destination(t.Context(), "q"))(t)
		return fmt.Sprint(d.Dispatched, " dispatched"), d.Dispatched > 1
	})
	p.conn.Close()
	awaitConsumers(t, b, 0)
	d, err := b.Destination(t.Context(), "q")
	if err != nil || d.Dispatched <= d.Dequeued || d.Size+d.Dequeued != n {
		t.Errorf("%+v, %v", d, err)
	}
}

func TestAnAutoAckClientThatUnsubscribesConsumesExactlyWhatItReceives(t *testing.T) {
	const n = 300 // far more than the sockets' buffers hold
	for _, last := range []string{"DISCONNECT|receipt:r||@", "BEGIN|transaction:t|receipt:r||@"} {
		b := start(t, "", "")
		p, body := connect(t, b, "1.2"), strings.Repeat("x", 100_000)
		for range n {
			p.send("SEND|destination:q||" + body + "@")
		}
		p.do("SUBSCRIBE|id:1|destination:q||@")
		p.messages(body)
		p.send("UNSUBSCRIBE|id:1||@", last)
		awaitConsumers(t, b, 0)
		got := int64(1)
		for strings.HasPrefix(string(p.read()), "MESSAGE") {
			got++
		}
		if d, err := b.Destination(t.Context(), "q"); err != nil || d.Size+got != n {
			t.Errorf("%s: %d received: %+v, %v", last, got, d, err)
		}
	}
}

func TestBlockedSendsSurviveAClientThatClosesRightAfterDisconnect(t *testing.T) {
	b := start(t, "", `<systemUsage><systemUsage><storeUsage><storeUsage limit="100kb"/></storeUsage>
		</systemUsage></systemUsage>`)
	p, bodies := connect(t, b, "1.2"), make([]string, 4)
	p.do("SUBSCRIBE|id:1|destination:/topic/unused||@") // its end shows that of the connection
	for i := range bodies {
		bodies[i] = fmt.Sprint(i, strings.Repeat("x", 80_000))
		p.send("SEND|destination:q|persistent:true||" + bodies[i] + "@")
	}
	p.send("DISCONNECT||@")
	p.conn.Close()
	awaitConsumers(t, b, 0)
	p = connect(t, b, "1.2")
	p.send("SUBSCRIBE|id:1|destination:q||@")
	p.messages(bodies...)
}

func TestOnlyBlockedSendsWithoutAReceiptSurviveALostConnection(t *testing.T) {
	b := start(t, "", `<destinationPolicy><policyMap><policyEntries><policyEntry topic="t"
		memoryLimit="50kb"><pendingSubscriberPolicy><vmCursor/></pendingSubscriberPolicy>
		</policyEntry></policyEntries></policyMap></destinationPolicy>`)
	const send = "SEND|destination:/topic/t|persistent:true|"
	slow, p, filler := connect(t, b, "1.2"), connect(t, b, "1.2"), strings.Repeat("x", 80_000)
	slow.do("SUBSCRIBE|id:1|destination:/topic/t|ack:client|activemq.prefetchSize:1||@")
	p.do(send + "|held@")
	p.do(send + "|" + filler + "@")
	p.send(send+"|first@", send+"receipt:s||repeated@", send+"|last@")
	p.do("SUBSCRIBE|id:1|destination:/topic/unused||@") // its end shows that of the connection
	p.conn.Close()
	awaitConsumers(t, b, 1)
	for _, body := range []string{"held", filler, "first", "last"} {
		slow.send("ACK|id:" + slow.messages(body)[0].header("ack") + "||@")
	}
}

func TestATransactionCannotAcknowledgeAMessageThatHasReturnedToItsQueue(t *testing.T) {
	b := start(t, "", "")
	for _, version := range []string{"1.0", "1.1", "1.2"} {
		p := connect(t, b, version)
		p.fill("/queue/in", "0")
		p.do("SUBSCRIBE|id:1|destination:/queue/in|ack:client||@")
		m := p.messages("0")[0]
		p.send("BEGIN|transaction:t||@", "SEND|transaction:t|destination:/queue/out||result@",
			"UNSUBSCRIBE|id:1||@", "ACK|transaction:t|subscription:1|id:"+m.header("ack")+
				"|message-id:"+m.header("message-id")+"||@", "COMMIT|transaction:t|receipt:r||@")
		p.expect("ERROR", "no open subscription")
		p.expect("ERROR", "|receipt-id:r|", "rolled back")
		holds(t, b, "/queue/in", "0")
		holds(t, b, "/queue/out")
	}
}

func TestAHeaderThatOpenWireCannotCarryOrThatIsKeptIsLimited(t *testing.T) {
	b := start(t, "", "")
	long := strings.Repeat("x", 40_000)
	members := strings.Repeat("/queue/"+long[:4000]+",", 9) + "/queue/q"
	for frame, want := range map[string]string{
		"SEND|destination:q|reply-to:/queue/" + long:             "longer than 32766",
		"SEND|destination:q|reply-to:/temp-queue/t," + long:      "longer than 32766",
		"SEND|destination:" + members:                            "longer than 32766",
		"SUBSCRIBE|id:1|destination:" + members:                  "longer than 32766",
		"SUBSCRIBE|id:1|destination:q|selector:a='" + long + "'": "header selector",
		"SEND|destination:q|receipt:" + long:                     "header receipt",
	} {
		p := connect(t, b, "1.2")
		p.send(frame+"||@", "DISCONNECT|receipt:r||@")
		p.expect("ERROR", want)
	}
}

func TestBytesOfADestinationThatAreNotUTF8AreReplacedOnArrival(t *testing.T) {
	b := start(t, "", "")
	connect(t, b, "1.2").fill("/queue/caf\xe9", "x")
	holds(t, b, "/queue/caf\uFFFD", "x")
}

func TestABrokerStartsWithoutAStompPortThatIsTaken(t *testing.T) {
	taken := start(t, "", "").Connectors()[1].Address
	b := start(t, `"/><transportConnector name="second" uri="`+taken, "")
	o, err := b.Overview(t.Context())
	if err != nil || len(o.Health.Problems) != 1 ||
		!strings.Contains(o.Health.Problems[0].Text, "connector second") {
		t.Errorf("%+v, %v", o, err)
	}
	if !strings.HasPrefix(b.URL(), "tcp://") {
		t.Errorf("the broker's URL is %s", b.URL())
	}
}
