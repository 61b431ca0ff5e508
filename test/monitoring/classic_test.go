package monitoring

import (
	"bufio"
	"encoding/xml"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"

	"hopwire/client"
	"hopwire/internal/server"
	"hopwire/internal/web/classic"
	"hopwire/openwire/primitive"
	"hopwire/test/kit/must"
)

// element is any XML element, as Telegraf's activemq input and scripts read it.
type element struct {
	XMLName    xml.Name
	Attributes []xml.Attr `xml:",any,attr"`
	Children   []element  `xml:",any"`
}

func (e element) String() string {
	text := e.XMLName.Local
	for _, a := range e.Attributes {
		text += fmt.Sprintf(" %s=%s", a.Name.Local, a.Value)
	}
	return fmt.Sprint(text, e.Children)
}

func TestTheXMLListsHaveActiveMQsShape(t *testing.T) {
	t.Parallel()
	s := start(t, "")
	p := s.connect(`c&"1"`)
	p.send(client.Queue("<Q>"), 2)
	must.OK(t, p.consumer(client.Topic("T"), client.WithDurable("off"), client.WithSelector("n < 2")).
		Close())
	online := p.consumer(client.Topic("T"), client.WithDurable("on"))
	p.send(client.Topic("T"), 3)
	must.OK(t, p.receive(online).Ack())
	s.await(read(topicBean+"T", "DequeueCount"), "1")
	id := s.value(read(topicBean+"T,endpoint=Consumer,clientId=c&_1_,consumerId=Durable(c&_1__on)",
		"ConnectionId"))
	for page, want := range map[string]string{
		"queues": "queues[queue name=<Q>[stats size=2 consumerCount=0 enqueueCount=2 dequeueCount=0[]]]",
		"topics": "topic name=T [stats size=0 consumerCount=2 enqueueCount=3 dequeueCount=1[]]",
		"subscribers": `subscribers[subscriber clientId=c&"1" subscriptionName=off connectionId=NOTSET` +
			` destinationName=T selector=n < 2 active=no[stats pendingQueueSize=2 dispatchedQueueSize=0` +
			` dispatchedCounter=0 enqueueCounter=2 dequeueCounter=0[]] subscriber clientId=c&"1"` +
			fmt.Sprint(` subscriptionName=on connectionId=`, id, ` destinationName=T selector=`) +
			` active=yes[stats pendingQueueSize=0 dispatchedQueueSize=2 dispatchedCounter=3` +
			` enqueueCounter=3 dequeueCounter=1[]]]`,
	} {
		var root element
		must.OK(t, xml.Unmarshal([]byte(s.get("/admin/xml/"+page+".jsp").body), &root))
		if !strings.Contains(root.String(), want) {
			t.Errorf("%s.jsp is\n%s, want\n%s", page, root, want)
		}
	}
}

func (a answer) expect(t *testing.T, status int, body string) answer {
	t.Helper()
	if a.status != status || !strings.Contains(a.body, body) {
		t.Fatalf("got %d %.200q, want %d %q", a.status, a.body, status, body)
	}
	return a
}

func (s *site) post(path, form string) answer {
	s.t.Helper()
	return s.do(http.MethodPost, path, form, "Content-Type", "application/x-www-form-urlencoded")
}

func TestMessagesOverHTTPAreOffByDefault(t *testing.T) {
	t.Parallel()
	s := startWith(t, configuration("a", inMemory, ""), server.HTTPOptions{})
	s.post("/api/message/Q?type=queue", "body=x").expect(t, 404, "--http-messages")
	s.get("/api/message/Q?type=queue").expect(t, 404, "--http-messages")
}

func TestAPostBecomesATextMessage(t *testing.T) {
	t.Parallel()
	s := start(t, "")
	p := s.connect("p")
	queue, topic := p.consumer(client.Queue("A.B")), p.consumer(client.Topic("A.B"))
	sent := s.post("/api/message/A/B?type=queue&JMSCorrelationID=c&JMSReplyTo=R&JMSTimeToLive=600000",
		"body=hello&color=red").expect(t, 200, "Message sent")
	m := p.receive(queue)
	text, _ := m.Text()
	properties, _ := m.Properties()
	got := fmt.Sprintln(text, properties, m.CorrelationID, client.FormatDestination(m.ReplyTo),
		m.Persistent, m.Priority, m.Expiration.Sub(m.Timestamp))
	if want := "hello [{color red}] c queue://R true 5 10m0s\n"; got != want ||
		m.ID != sent.header.Get("messageID") {
		t.Errorf("got %s with id %s, want %s with that of %v", got, m.ID, want, sent.header)
	}
	s.do(http.MethodPost, "/api/message/A.B?JMSDeliveryMode=non-persistent&JMSPriority=9", `{"a":1}`,
		"Content-Type", "application/json").expect(t, 200, "")
	m = p.receive(topic)
	if text, _ := m.Text(); text != `{"a":1}` || m.Persistent || m.Priority != 9 {
		t.Errorf("the topic got %q, persistent %t, priority %d", text, m.Persistent, m.Priority)
	}
	s.post("/api/message", "body=x").expect(t, 400, "no destination")
	s.post("/api/message/Q", `{"a":1}`).expect(t, 400, "no parameter body")
	s.post("/api/message/Q?JMSPriority=10", "").expect(t, 400, "from 0 to 9")
	s.post("/api/message/Q?JMSTimeToLive=-1", "").expect(t, 400, "milliseconds")
	s.do(http.MethodPost, "/api/message/Q", strings.Repeat("x", classic.MaxBodyBytes+1)).
		expect(t, 413, "too large")
	s.do(http.MethodHead, "/api/message/Q", "").expect(t, 405, "")
}

func TestAGetConsumesOneMessage(t *testing.T) {
	t.Parallel()
	s := start(t, "")
	const path = "/api/message?destination=queue://Q&readTimeout=0"
	p := s.connect("p")
	ids := p.send(client.Queue("Q"), 3)
	s.get(path, "selector", "n = 2").expect(t, 200, "m2")
	a := s.do(http.MethodDelete, path, "").expect(t, 200, "m0")
	if h := a.header; h.Get("id") != ids[0] || h.Get("destination") != "queue://Q" ||
		h.Get("n") != "0" {
		t.Errorf("the headers are %v", h)
	}
	s.get(path+"&clientId=k").expect(t, 200, "m1")
	s.get(path+"&clientId=k").expect(t, 204, "")
	s.get("/api/message/Q?type=queue&readTimeout=10").expect(t, 204, "")
	s.await(read(queueBean+"Q", "QueueSize,DequeueCount,ConsumerCount"),
		`{"ConsumerCount":0,"DequeueCount":3,"QueueSize":0}`)

	// This request's wait has ended, so its consumer must not take the next message.
	s.get("/api/message/Q?type=queue&readTimeout=10&clientId=k").expect(t, 204, "")
	entries, err := client.NewMap(primitive.Map{{Key: "a", Value: 1}})
	must.OK(t, err)
	for name, value := range map[string]string{"Set-Cookie": "a=b", "Refresh": "0",
		"x": "1\r\nEvil: 2"} {
		must.OK(t, entries.SetProperty(name, value))
	}
	producer := p.producer(client.Queue("Q"))
	must.OK(t, producer.Send(t.Context(), entries))
	must.OK(t, producer.Send(t.Context(), client.NewBytes([]byte{0, 255})))
	h := s.get(path).expect(t, 200, `{"a":1}`).header
	if h.Get("Set-Cookie")+h.Get("Refresh")+h.Get("Evil") != "" || h.Get("x") != "1  Evil: 2" {
		t.Errorf("a producer has set these headers: %v", h)
	}
	s.get(path).expect(t, 200, "\x00\xff")
	s.get(path, "selector", "n >").expect(t, 400, "selector")
}

func TestAClientIdKeepsATopicsMessagesBetweenRequests(t *testing.T) {
	t.Parallel()
	s := start(t, "")
	const path = "/api/message/T?clientId=k"
	s.get(path+"&readTimeout=10").expect(t, 204, "")
	s.connect("p").send(client.Topic("T"), 3)
	s.as("other", "user").get(path+"&readTimeout=0&oneShot=true").expect(t, 204, "")
	s.get(path).expect(t, 200, "m0")
	s.get(path).expect(t, 200, "m1")
	s.post(path+"&action=unsubscribe", "").expect(t, 200, "")
	s.await(read(topicBean+"T", "ConsumerCount"), "0")
	for n := range classic.MaxKept {
		s.get(fmt.Sprint(path, n, "&readTimeout=0")).expect(t, 204, "")
	}
	s.get(path+"&readTimeout=0").expect(t, 503, "which is the limit")
}

func TestAPostIsReadAsAServletReadsIt(t *testing.T) {
	t.Parallel()
	s := start(t, "")
	p := s.connect("p")
	queue := p.consumer(client.Queue("Q"))
	const path, form = "/api/message/Q?type=queue", "application/x-www-form-urlencoded"
	long := strings.Repeat("x", 2000)
	for _, c := range []struct{ query, contentType, body, want string }{
		{"&ct=a;b", form, "body=a;b", "a;b [{ct a;b}]"},
		{"", form, "a=1&b=2", " [{a 1} {b 2}]"},
		{"&q=%C3%A9", form + "; charset=ISO-8859-1", "body=h%E9&n=%E9", "hé [{n é} {q é}]"},
		{"", form, "body=h%C3%A9+x", "hé x []"},
		{"", "text/plain", "\ufeffhé", "\ufeffhé []"},
		{"", "text/plain", "\xff\xfeh\x00\xe9\x00", "hé []"},
		{"", "text/plain; charset=iso-8859-1", "\xc3\xa9", "Ã© []"},
		{"", "text/xml; charset=windows-1252", "\x80\x9f\xe9", "€Ÿé []"},
		{"", "text/xml; charset=UTF-16", "\xff\xfeh\x00\xe9\x00", "hé []"},
		{"", "text/xml; charset=UTF-16", "\x00h\x00\xe9", "hé []"},
		{"", "text/plain", "h\xe9", "hé []"},
		{"", "text/xml", long + "\xe9", long + "é []"},
		{"", "text/xml", long + "é", long + "é []"},
		{"&q=%E9", form, "body=h%E9&n=%C3%A9", "hé [{n é} {q é}]"},
		{"", "text/plain; charset=UTF-16", "\xff\xfd", "\ufffd []"},
		{"", "text/plain; charset=GB2312", "\xd6\xd0", "中 []"},
		{"", "text/plain; charset=MS932", "\x93\xfa", "日 []"},
		{"", "text/plain; charset=koi8-r", "\xc1", "а []"},
		{"", "text/plain; charset=unknown", "plain", "plain []"},
	} {
		s.do(http.MethodPost, path+c.query, c.body, "Content-Type", c.contentType).expect(t, 200, "")
		m := p.receive(queue)
		text, _ := m.Text()
		properties, _ := m.Properties()
		if got := fmt.Sprint(text, " ", properties); got != c.want {
			t.Errorf("%q as %s gives %q, want %q", c.body, c.contentType, got, c.want)
		}
	}
	s.do(http.MethodPost, path, "\xc1", "Content-Type", "text/plain; charset=unknown").
		expect(t, 415, "UTF-8")
	s.do(http.MethodPost, path, "abc", "Content-Type", "text/plain; charset=utf-16").
		expect(t, 415, "not valid")
	s.post(path, "body=%zz").expect(t, 400, "cannot be read")
	s.post(path, strings.Repeat("a=1&", 1001)).expect(t, 400, "at most 1000")
	for _, text := range []string{"hello", "SGVsbG8=", "SGk9PQ==", `<a b="c"/>`, `{"a":"b=c"}`} {
		s.post(path, text).expect(t, 400, "no parameter body")
	}
}

func TestAResponseHasTheGroupAndEachPropertyThatIsHarmlessAsAHeader(t *testing.T) {
	t.Parallel()
	s := start(t, "")
	const path = "/api/message/Q?type=queue"
	harmful := []string{"set-cookie", "Content-Encoding", "Access-Control-Allow-Origin",
		"X-Accel-Redirect", "Clear-Site-Data", "Strict-Transport-Security", "cache-control",
		"content-security-policy", "x-frame-options", "jmsxuserid", "Transfer-Encoding"}
	s.post(path, "body=x&JMSXGroupID=g&JMSXGroupSeq=2&X-Request-Id=7&setting=s&"+
		strings.Join(harmful, "=evil&")+"=evil").expect(t, 200, "")
	h := s.get(path).expect(t, 200, "x").header
	for name, want := range map[string]string{"JMSXGroupID": "g", "JMSXGroupSeq": "2",
		"JMSXDeliveryCount": "1", "X-Request-Id": "7", "setting": "s"} {
		if h.Get(name) != want {
			t.Errorf("%s is %q, want %q", name, h.Get(name), want)
		}
	}
	if strings.Contains(fmt.Sprint(h), "evil") {
		t.Errorf("a producer has set these headers: %v", h)
	}
}

func TestACookieKeepsATopicsMessagesOnlyWithSessions(t *testing.T) {
	t.Parallel()
	const path, atOnce = "/api/message/T?", "readTimeout=0"
	plain := start(t, "")
	if cookie := plain.get(path+atOnce).expect(t, 204, "").header.Get("Set-Cookie"); cookie != "" {
		t.Errorf("without sessions, the cookie %s is set", cookie)
	}
	plain.await(search(topicBean+"T,endpoint=Consumer,*"), "[]")

	s := startWith(t, configuration("a", inMemory, ""), server.HTTPOptions{MessageSessions: true})
	cookie, _, _ := strings.Cut(s.get(path+atOnce).expect(t, 204, "").header.Get("Set-Cookie"), ";")
	s.connect("p").send(client.Topic("T"), 3)
	s.as("other", "user").get(path+atOnce+"&oneShot=true", "Cookie", cookie).expect(t, 204, "")
	s.get(path, "Cookie", cookie).expect(t, 200, "m0")
	// A client without cookies displaces only the consumers that nobody has come back for.
	for range classic.MaxKept + 1 {
		s.get(path+atOnce).expect(t, 204, "")
	}
	s.get(path+atOnce+"&clientId=k").expect(t, 204, "")
	s.get(path, "Cookie", cookie).expect(t, 200, "m1")
	s.get(path, "Cookie", cookie).expect(t, 200, "m2")
}

func TestAPollerWithoutCookiesNeitherSpoolsNorBlocks(t *testing.T) {
	t.Parallel()
	const usage = `<systemUsage><systemUsage sendFailIfNoSpace="true">
		<memoryUsage><memoryUsage limit="8 mb"/></memoryUsage></systemUsage></systemUsage>`
	const ownLimit = `<destinationPolicy><policyMap><policyEntries>
		<policyEntry topic="T" memoryLimit="3 mb"/></policyEntries></policyMap></destinationPolicy>`
	const path = "/api/message/T?readTimeout=0"
	const rounds = 30
	for name, elements := range map[string]string{"broker": usage, "topic": usage + ownLimit} {
		t.Run(name, func(t *testing.T) {
			s := startWith(t, configuration("a", "", elements), server.HTTPOptions{MessageSessions: true})
			poll := func() string {
				cookie, _, _ := strings.Cut(s.get(path).expect(t, 204, "").header.Get("Set-Cookie"), ";")
				return cookie
			}
			returned := poll()
			s.get(path, "Cookie", returned).expect(t, 204, "")
			late := poll()
			p := s.connect("p")
			producer := p.producer(client.Topic("T"))
			body := strings.Repeat("x", 64<<10)
			var newest string
			for range rounds {
				newest = poll()
				must.OK(t, producer.Send(t.Context(), client.NewText(body)))
			}
			s.get("/api/v1/overview").expect(t, 200, `"spooledTotal":0,`)
			s.get(path, "Cookie", newest).expect(t, 200, body)
			for range rounds {
				s.get(path, "Cookie", returned).expect(t, 200, body)
			}
			// A client that returns too late gets a new consumer.
			s.get(path, "Cookie", late).expect(t, 204, "")
			p.send(client.Topic("T"), 1)
			s.get(path, "Cookie", late).expect(t, 200, "m0")
		})
	}
}

func TestAClientThatStopsWaitingKeepsItsSubscription(t *testing.T) {
	t.Parallel()
	s := start(t, "")
	const path = "/api/message/T?clientId=k"
	s.get(path+"&readTimeout=0").expect(t, 204, "")
	conn, err := net.Dial("tcp", strings.TrimPrefix(s.http, "http://"))
	must.OK(t, err)
	defer conn.Close()
	_, err = fmt.Fprint(conn, "GET "+path+" HTTP/1.1\r\nHost: localhost\r\n\r\n")
	must.OK(t, err)
	must.OK(t, conn.(*net.TCPConn).CloseWrite())
	_, err = io.Copy(io.Discard, conn) // until the request has ended
	must.OK(t, err)
	s.connect("p").send(client.Topic("T"), 1)
	s.get(path).expect(t, 200, "m0")
}

func TestAMessageStaysIfItsResponseCannotBeWritten(t *testing.T) {
	t.Parallel()
	s := start(t, "")
	const size = 24 << 20 // more than the sockets' buffers hold
	must.OK(t, s.connect("p").producer(client.Queue("Q")).Send(t.Context(),
		client.NewBytes(make([]byte, size))))
	conn, err := net.Dial("tcp", strings.TrimPrefix(s.http, "http://"))
	must.OK(t, err)
	_, err = fmt.Fprint(conn, "GET /api/message/Q?type=queue HTTP/1.1\r\nHost: localhost\r\n\r\n")
	must.OK(t, err)
	if line, err := bufio.NewReader(conn).ReadString('\n'); line != "HTTP/1.1 200 OK\r\n" {
		t.Fatalf("the response begins with %q, %v", line, err)
	}
	must.OK(t, conn.Close())
	s.await(read(queueBean+"Q", "QueueSize,ConsumerCount"), `{"ConsumerCount":0,"QueueSize":1}`)
	if a := s.get("/api/message/Q?type=queue"); len(a.body) != size {
		t.Errorf("the second request got status %d and %d bytes", a.status, len(a.body))
	}
	s.await(read(queueBean+"Q", "QueueSize"), "0")
}

func TestTheBrokersOwnLoginAndAuthorizationApplyToMessages(t *testing.T) {
	t.Parallel()
	s := start(t, `<plugins><simpleAuthenticationPlugin><users>
<authenticationUser username="w" password="pw" groups="writers,all"/>
<authenticationUser username="r" password="pr" groups="readers,all"/>
</users></simpleAuthenticationPlugin>
<authorizationPlugin><map><authorizationMap><authorizationEntries>
<authorizationEntry queue=">" read="readers" write="writers" admin="all"/>
<authorizationEntry topic="ActiveMQ.Advisory.>" read="all" write="all" admin="all"/>
</authorizationEntries></authorizationMap></map></authorizationPlugin></plugins>`)
	const path = "/api/message/Q?type=queue&readTimeout=0&clientId=k"
	s.post(path, "body=x").expect(t, 403, "")
	s.as("r", "pr").post(path, "body=x").expect(t, 403, "not authorized")
	s.as("w", "pw").post(path, "body=one").expect(t, 200, "")
	s.as("r", "pr").get(path).expect(t, 200, "one")
	s.value(invoke(queueBean+"Q", "sendTextMessage", "two", "w", "pw"))
	s.as("w", "pw").get(path).expect(t, 403, "not authorized")
	s.as("r", "wrong").get(path).expect(t, 403, "")
	if r := s.jolokia(invoke(queueBean+"Q", "sendTextMessage", "x")); r.Status != 403 {
		t.Errorf("sendTextMessage without a login: %+v", r)
	}
	s.expect(read(queueBean+"Q", "EnqueueCount"), "2")
}

func TestPostsToAFullQueueWaitAndLeavePlacesForItsConsumers(t *testing.T) {
	t.Parallel()
	const path, posts = "/api/message/Q?type=queue", 64
	s := start(t, `<destinationPolicy><policyMap><policyEntries>
		<policyEntry queue="Q" memoryLimit="1kb"/></policyEntries></policyMap></destinationPolicy>`)
	s.connect("p").send(client.Queue("Q"), 1) // fills the queue
	var posting sync.WaitGroup
	for range posts {
		posting.Go(func() {
			if a := s.post(path, "body=posted"); a.status != http.StatusOK {
				t.Errorf("a POST got %d %s", a.status, a.body)
			}
		})
	}
	s.await(read(queueBean+"Q", "BlockedSends"), fmt.Sprint(posts))
	s.get(path).expect(t, 200, "m0")
	for range posts {
		s.get(path).expect(t, 200, "posted")
	}
	posting.Wait()
}
