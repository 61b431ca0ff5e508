package registry_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	ws "github.com/coder/websocket"

	"hopwire/test/kit/certs"
	"hopwire/test/kit/wait"
)

// page is a STOMP client on a WebSocket.
type page struct {
	t   *testing.T
	ctx context.Context
	*ws.Conn
}

// upgrade opens a WebSocket. status is that of the HTTP response.
func (b *broker) upgrade(scheme, origin string, own []*certs.Identity, offered ...string,
) (p *page, status int) {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), wait.Timeout)
	b.t.Cleanup(cancel)
	o := &ws.DialOptions{Subprotocols: offered, HTTPHeader: http.Header{},
		HTTPClient: &http.Client{Transport: &http.Transport{TLSClientConfig: b.ca.ClientConfig(own...)}}}
	if origin != "" {
		o.HTTPHeader.Set("Origin", origin)
		o.HTTPHeader.Set("User-Agent", "Mozilla/5.0")
	}
	//nolint:bodyclose // the library closes it
	conn, response, err := ws.Dial(ctx, scheme+"://"+b.address(scheme)+"/any/path", o)
	if response == nil {
		b.t.Fatal(err)
	}
	if err == nil {
		conn.SetReadLimit(-1)
		b.t.Cleanup(func() { _ = conn.CloseNow() })
	}
	return &page{b.t, ctx, conn}, response.StatusCode
}

func (b *broker) login(scheme string) *page {
	b.t.Helper()
	p, _ := b.upgrade(scheme, "", nil, "v12.stomp")
	p.send(stompConnect)
	p.expect(ws.MessageText, "CONNECTED\n", "\n\n\x00")
	return p
}

func (p *page) send(messages ...string) {
	p.t.Helper()
	for _, m := range messages {
		if err := p.Write(p.ctx, ws.MessageBinary, []byte(m)); err != nil {
			p.t.Fatal(err)
		}
	}
}

// expect reads one message, which must be of that kind and have that beginning and end.
func (p *page) expect(kind ws.MessageType, prefix, suffix string) {
	p.t.Helper()
	is, b, err := p.Read(p.ctx)
	if got := string(b); err != nil || is != kind || !strings.HasPrefix(got, prefix) ||
		!strings.HasSuffix(got, suffix) {
		p.t.Fatalf("got %v %.300q, %v\nwant %v %q ... %.100q", is, got, err, kind, prefix, suffix)
	}
}

const subscribe = "SUBSCRIBE\nid:1\ndestination:q\n\n\x00"

func sendFrame(body string) string {
	return fmt.Sprintf("SEND\ndestination:q\ncontent-length:%d\n\n%s\x00", len(body), body)
}

func TestEachStompFrameIsOneMessageHoweverTheClientSplitsItsOwn(t *testing.T) {
	t.Parallel()
	b := start(t, "ws", "wss")
	large := strings.Repeat("ż", 200_000)
	for _, scheme := range []string{"ws", "wss"} {
		p := b.login(scheme)
		split := sendFrame(large)
		p.send(sendFrame("one")+sendFrame("\xff\x00"), split[:7], "", split[7:70_001], split[70_001:])
		for i := range 2000 {
			p.send(sendFrame(fmt.Sprint(i)))
		}
		p.send(subscribe)
		p.expect(ws.MessageText, "MESSAGE\n", "\n\none\x00")
		p.expect(ws.MessageBinary, "MESSAGE\n", "\n\n\xff\x00\x00") // a browser would refuse it as text
		p.expect(ws.MessageText, "MESSAGE\n", "\n\n"+large+"\x00")
		for i := range 2000 {
			p.expect(ws.MessageText, "MESSAGE\n", fmt.Sprintf("\n\n%d\x00", i))
		}
		p.send("DISCONNECT\nreceipt:r\n\n\x00")
		p.expect(ws.MessageText, "RECEIPT\n", "\x00")
		if _, _, err := p.Read(p.ctx); ws.CloseStatus(err) != ws.StatusNormalClosure {
			t.Errorf("%s ended with %v", scheme, err)
		}
	}
}

func TestTheProtocolsLimitsAndHeartBeatsApplyOverWebSocket(t *testing.T) {
	t.Parallel()
	b := start(t, "ws?wireFormat.maxFrameSize=50000&defaultHeartBeat=0,100")
	p := b.login("ws")
	p.expect(ws.MessageText, "\n", "\n")

	p, _ = b.upgrade("ws", "", nil)
	p.send("CONNECT\nheart-beat:0,0\n\n\x00", sendFrame(strings.Repeat("x", 50_001)))
	p.expect(ws.MessageText, "CONNECTED\n", "\x00")
	p.expect(ws.MessageText, "ERROR\n", "\x00")
	b.logs("may have 50000 bytes")
}

func TestAConsumerThatIsBehindGetsItsPongWhenItReadsAgain(t *testing.T) {
	t.Parallel()
	b := start(t, "ws")
	p, body := b.login("ws"), strings.Repeat("x", 1<<20)
	for range 20 {
		p.send(sendFrame(body))
	}
	p.send(subscribe)
	p.expect(ws.MessageText, "MESSAGE\n", "x\x00")
	pong := make(chan error, 1)
	go func() { pong <- p.Ping(p.ctx) }()
	for range 19 {
		p.expect(ws.MessageText, "MESSAGE\n", "\n\n"+body+"\x00")
	}
	p.CloseRead(p.ctx) // reads on, for the pong
	if err := <-pong; err != nil {
		t.Error(err)
	}
}

func TestTheBestSubprotocolIsConfirmed(t *testing.T) {
	t.Parallel()
	b := start(t, "ws")
	for offered, want := range map[string]string{
		"v10.stomp v11.stomp v12.stomp": "v12.stomp", "chat v11.stomp": "v11.stomp",
		"mqttv3.1 mqtt": "mqtt", "mqttv3.1": "mqttv3.1",
		"amqp": "amqp", "AMQPWSB10": "AMQPWSB10", "stomp": "stomp", "": "", "chat": "",
	} {
		if p, _ := b.upgrade("ws", "", nil, strings.Fields(offered)...); p.Subprotocol() != want {
			t.Errorf("%q: got %q, want %q", offered, p.Subprotocol(), want)
		}
	}
}

func TestOnlyTheAllowedWebSitesMayConnect(t *testing.T) {
	t.Parallel()
	b := start(t, "wss?wantClientAuth=true",
		"ws?websocket.allowedOrigins=https://shop.example,*.inner.example,http://dev:3000")
	alice := []*certs.Identity{b.ca.Issue("CN=alice")}
	for _, c := range []struct {
		scheme  string
		own     []*certs.Identity
		allowed bool
		origins []string
	}{
		{"ws", nil, true, []string{"", "https://shop.example", "HTTPS://Shop.Example:443",
			"http://a.b.inner.example:81", "http://dev:3000"}},
		{"ws", nil, false, []string{"null", "http://shop.example", "https://shop.example:8443",
			"https://shop.example.other", "https://xinner.example", "http://dev", "http://127.0.0.1",
			"https://shop.example@other", "https://other/.inner.example"}},
		{"wss", nil, true, []string{"", "null", "https://other"}},
		{"wss", alice, true, []string{"", "https://127.0.0.1:8443"}},
		{"wss", alice, false, []string{"null", "https://other"}},
	} {
		for _, origin := range c.origins {
			want := http.StatusForbidden
			if c.allowed {
				want = http.StatusSwitchingProtocols
			}
			if _, status := b.upgrade(c.scheme, origin, c.own); status != want {
				t.Errorf("%s from %q with %d certificates: %d", c.scheme, origin, len(c.own), status)
			}
		}
	}
	b.logs("add that site to the connector's option websocket.allowedOrigins")
}

func TestARequestThatOpensNoWebSocketIsAnsweredAndClosed(t *testing.T) {
	t.Parallel()
	b := start(t, "ws")
	const head = "GET / HTTP/1.1\r\nHost: h\r\n"
	for request, want := range map[string]string{
		head + "\r\n":                         "HTTP/1.1 200 OK",
		"TRACE / HTTP/1.1\r\nHost: h\r\n\r\n": "HTTP/1.1 405",
		head + "Upgrade: websocket\r\nConnection: Upgrade\r\n\r\n": "HTTP/1.1 400",
		(head + "Cookie: " + strings.Repeat("x", 32<<10))[:32<<10]: "HTTP/1.1 431",
		"CONNECT\npasscode:secret\n\n\x00":                         "HTTP/1.1 400",
	} {
		conn := b.dial("ws")
		write(t, conn, request)
		if got, err := io.ReadAll(conn); err != nil || !strings.HasPrefix(string(got), want) {
			t.Errorf("%.60q: got %q, %v; want %s", request, got, err, want)
		}
	}
	b.logs("it does not speak HTTP")
	if strings.Contains(b.log.String(), "secret") {
		t.Errorf("the log has the password:\n%s", b.log)
	}
}

func TestACloseFrameIsAnsweredWhileMessagesAreBeingSent(t *testing.T) {
	t.Parallel()
	b := start(t, "ws")
	for range 200 {
		p := b.login("ws")
		p.send(strings.Repeat("BEGIN\ntransaction:t\n\n\x00ABORT\ntransaction:t\nreceipt:r\n\n\x00", 20))
		if err := p.Close(ws.StatusNormalClosure, ""); err != nil {
			t.Fatal(err)
		}
	}
}

// The broker's close handshake must not read from the socket beside the session's reader. This
// test needs the race detector.
func TestAClientMayKeepSendingWhileTheBrokerCloses(t *testing.T) {
	t.Parallel()
	b := start(t, "ws")
	for range 20 {
		p := b.login("ws")
		p.send("DISCONNECT\n\n\x00")
		sent := make(chan struct{})
		go func() {
			defer close(sent)
			for i := 0; i < 500 && p.Write(p.ctx, ws.MessageText, []byte("\n")) == nil; i++ {
			}
		}()
		<-sent
		if _, _, err := p.Read(p.ctx); ws.CloseStatus(err) != ws.StatusNormalClosure {
			t.Errorf("it ended with %v", err)
		}
	}
}

func TestAMistakeInTheOptionsKeepsAConnectorClosedAndIsExplained(t *testing.T) {
	t.Parallel()
	b := start(t, "ws?websocket.allowedOrigins=a.example;b.example")
	if len(b.Connectors()) != 0 {
		t.Fatalf("open are %v", b.Connectors())
	}
	b.logs("is not a web site")
}
