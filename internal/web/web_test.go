package web_test

import (
	"cmp"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"hopwire/internal/server"
	"hopwire/internal/web/api"
	"hopwire/test/kit/certs"
	"hopwire/test/kit/inproc"
	"hopwire/test/kit/wait"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// site is a running broker with an HTTP port.
type site struct {
	*server.Broker
	t   *testing.T
	url string // without a final slash
	log *wait.Output
}

func start(t *testing.T, o server.HTTPOptions) *site {
	t.Helper()
	log := new(wait.Output)
	o.Address = "127.0.0.1:0"
	b := inproc.Start(t, `<broker brokerName="b" persistent="false"/>`,
		server.Options{HTTP: o, Log: inproc.Log(log)})
	return &site{b, t, strings.TrimSuffix(b.HTTPURLs()[0], "/"), log}
}

// do sends a POST if there is a body, and else a GET. Headers are written "Name: value", and
// "Login: user:password" stands for Authorization.
func (s *site) do(path, body string, headers ...string) (status int, text string, h http.Header) {
	s.t.Helper()
	method := map[bool]string{true: http.MethodGet, false: http.MethodPost}[body == ""]
	r, err := http.NewRequestWithContext(s.t.Context(), method, s.url+path, strings.NewReader(body))
	if err != nil {
		s.t.Fatal(err)
	}
	r.Close = true
	r.Header.Set("Content-Type", "application/json")
	for _, line := range headers {
		switch name, value, _ := strings.Cut(line, ": "); name {
		case "":
		case "Host":
			r.Host = value
		case "Login":
			user, password, _ := strings.Cut(value, ":")
			r.SetBasicAuth(user, password)
		default:
			r.Header.Set(name, value)
		}
	}
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		s.t.Fatal(err)
	}
	defer resp.Body.Close()
	data, err := io.ReadAll(resp.Body)
	if err != nil {
		s.t.Fatal(err)
	}
	return resp.StatusCode, string(data), resp.Header
}

// permissions says whether a request with some headers may "change", may "read", or gets a status.
func (s *site) permissions(headers ...string) string {
	s.t.Helper()
	read, _, _ := s.do("/api/v1/overview", "", headers...)
	change, _, _ := s.do("/api/v1/destinations/create", `{"name":"q"}`, headers...)
	return cmp.Or(map[[2]int]string{{200, 200}: "change", {200, 403}: "read", {401, 401}: "401",
		{403, 403}: "403"}[[2]int{read, change}], fmt.Sprint(read, change))
}

const (
	firefox    = "User-Agent: Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0"
	powerShell = "User-Agent: Mozilla/5.0 (Windows NT 10.0; en-US) WindowsPowerShell/5.1"
	proxied    = "X-Forwarded-For: 192.0.2.1"
	ann        = "Login: ann:s3cret"
	users      = "ann: s3cret, admin\nbob: l00k, user\nadmin: admin, admin\n"
)

func TestOtherSitesAreRefusedAndScriptsAreNot(t *testing.T) {
	s := start(t, server.HTTPOptions{Users: certs.File(t, "users", []byte(users)),
		Hosts: []string{"proxy.test"}})
	for _, c := range [][]string{
		{"change"},
		{"change", "Origin: http://localhost"},
		{"change", "Origin: localhost"},
		{"change", "Origin: http://mq.test"},
		{"change", "Origin: http://localhost", powerShell},
		{"change", "Referer: http://localhost/"},
		{"change", firefox, "Sec-Fetch-Site: same-origin"},
		{"change", firefox, "Origin: http://mq.test:8161"},
		{"change", firefox, "Origin: https://proxy.test"},
		{"read", firefox}, // an image, on an address that gets no Sec-Fetch-Site
		{"read", firefox, "Sec-Fetch-Site: none"},
		{"read", "Referer: http://other.test/"},
		{"403", "Origin: http://other.test"},
		{"403", "Origin: http://mq.test.other.test"},
		{"403", firefox, "Origin: null"},
		{"403", firefox, "Origin: http://localhost"},
		{"403", firefox, "Origin: http://mq.test:3000"},
		{"403", firefox, "Sec-Fetch-Site: same-site"},
		{"403", firefox, "Sec-Fetch-Site: cross-site", "Sec-Fetch-Dest: document"},
	} {
		if got := s.permissions(append(c[1:], ann, "Host: mq.test:8161")...); got != c[0] {
			t.Errorf("%q: %s, want %s", c[1:], got, c[0])
		}
	}
}

func TestAnImageOnAnotherSiteChangesNothingByGET(t *testing.T) {
	s := start(t, server.HTTPOptions{Messages: true})
	for _, path := range []string{"/api/message/q?type=queue&readTimeout=60000&oneShot=true",
		"/api/jolokia/exec/org.apache.activemq:type=Broker,brokerName=b,destinationType=Queue," +
			"destinationName=q/purge"} {
		s.do("/api/v1/messages/send", `{"destination":"q","text":"x"}`)
		for _, header := range []string{"", "Sec-Fetch-Site: cross-site", "Sec-Fetch-Site: none"} {
			s.do(path, "", firefox, header)
		}
		if _, text, _ := s.do("/api/v1/destination?name=q", ""); !strings.Contains(text, `"size":1,`) {
			t.Fatalf("after a browser's %s: %s", path, text)
		}
		s.do(path, "", "Origin: http://localhost")
		wait.For(t, wait.Timeout, "the effect of a script's "+path, func() (string, bool) {
			_, text, _ := s.do("/api/v1/destination?name=q", "")
			return text, strings.Contains(text, `"size":0,`)
		})
	}
	if status, _, _ := s.do("/", "", firefox, "Sec-Fetch-Site: cross-site",
		"Sec-Fetch-Dest: document"); status != http.StatusOK {
		t.Errorf("a link to the console: %d", status)
	}
}

func TestWithoutALoginOnlyThisMachineIsServed(t *testing.T) {
	s := start(t, server.HTTPOptions{Hosts: []string{"proxy.test"}})
	for _, c := range [][]string{
		{"change"}, {"change", "Host: localhost:1"}, {"change", "Host: [::1]:1"},
		{"change", "Host: proxy.test", proxied},
		{"403", proxied}, {"403", "Forwarded: for=192.0.2.1"}, {"403", "Host: localhost.other.test"},
		{"403", "Host: rebound.test", "Origin: http://rebound.test", firefox},
	} {
		if got := s.permissions(c[1:]...); got != c[0] {
			t.Errorf("%q: %s, want %s", c[1:], got, c[0])
		}
	}
}

func TestRolesAndStockPasswords(t *testing.T) {
	file := certs.File(t, "users", []byte(users))
	s := start(t, server.HTTPOptions{Users: file})
	for _, c := range [][]string{
		{"401"}, {"401", "Login: ann:guess"}, {"change", ann, proxied}, {"read", "Login: bob:l00k"},
		{"change", "Login: admin:admin"}, {"401", "Login: admin:admin", proxied},
		{"401", "Login: admin:admin", "Host: rebound.test"},
	} {
		if got := s.permissions(c[1:]...); got != c[0] {
			t.Errorf("%q: %s, want %s", c[1:], got, c[0])
		}
	}
	if _, text, _ := s.do("/api/v1/session", "", "Login: bob:l00k"); text !=
		`{"user":"bob","readOnly":true,"login":true}`+"\n" {
		t.Errorf("the session is %s", text)
	}
	if log := s.log.String(); !strings.Contains(log, `by="user ann, HTTP client 127.0.0.1"`) ||
		!strings.Contains(log, "HTTP login failed") || strings.Contains(log, "guess") {
		t.Errorf("the log is\n%s", log)
	}
	s = start(t, server.HTTPOptions{Users: file, StockPasswords: true})
	if got := s.permissions("Login: admin:admin", proxied); got != "change" {
		t.Errorf("an allowed stock password: %s", got)
	}
}

func TestOnlyTheProbesNeedNoLogin(t *testing.T) {
	s := start(t, server.HTTPOptions{Users: certs.File(t, "users", []byte(users)), Messages: true})
	for _, path := range []string{"/health/live", "/health/ready"} {
		if status, text, _ := s.do(path, "", proxied); status != http.StatusOK || text != "ok\n" {
			t.Errorf("%s: %d %s", path, status, text)
		}
	}
	if status, _, _ := s.do("/health/../api/v1/overview", ""); status != http.StatusNotFound {
		t.Errorf("a path through /health: %d", status)
	}
	for _, path := range []string{"/", "/metrics", "/api/jolokia/version", "/admin/xml/queues.jsp",
		"/api/message/q", "/api/control/status", "/api/v1/openapi.json", "/api/v1/stream"} {
		status, _, h := s.do(path, "")
		if status != http.StatusUnauthorized || !strings.HasPrefix(h.Get("WWW-Authenticate"), "Basic") ||
			h.Get("X-Content-Type-Options") != "nosniff" {
			t.Errorf("%s: %d %v", path, status, h)
		}
	}
}

// begin opens a connection and writes the start of a request.
func (s *site) begin(request string) net.Conn {
	s.t.Helper()
	u, _ := url.Parse(s.url)
	conn, err := net.Dial("tcp", u.Host)
	if err == nil {
		s.t.Cleanup(func() { conn.Close() })
		_ = conn.SetDeadline(time.Now().Add(wait.Timeout))
		_, err = io.WriteString(conn, request)
	}
	if err != nil {
		s.t.Fatal(err)
	}
	return conn
}

func TestOversizedRequestsAreRefused(t *testing.T) {
	s := start(t, server.HTTPOptions{})
	const post = "POST /api/v1/messages/send HTTP/1.1\r\nHost: localhost\r\n"
	for want, request := range map[string]string{
		"413 announced": fmt.Sprintf("%sContent-Length: %d\r\n\r\n", post, api.MaxBodyBytes+1),
		"413 chunked": fmt.Sprintf("%sTransfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n0\r\n\r\n", post,
			api.MaxBodyBytes+1, strings.Repeat(" ", api.MaxBodyBytes+1)),
		"431 header": post + "A: " + strings.Repeat("a", 80<<10) + "\r\n\r\n",
	} {
		line := make([]byte, len("HTTP/1.1 200"))
		if _, err := io.ReadFull(s.begin(request), line); err != nil || string(line[9:]) != want[:3] {
			t.Errorf("%s: %q, %v", want, line, err)
		}
	}
}

func TestStalledClientsHoldUpNeitherTheBrokerNorItsStop(t *testing.T) {
	s := start(t, server.HTTPOptions{})
	send := func(size int) {
		if status, text, _ := s.do("/api/v1/messages/send", `{"destination":"q","text":"`+
			strings.Repeat("x", size)+`"}`); status != http.StatusOK {
			t.Fatal(text)
		}
	}
	for range 16 { // more than the sockets' buffers hold
		send(1 << 20)
	}
	const end = " HTTP/1.1\r\nHost: localhost\r\n\r\n"
	s.begin("GET /api/v1/overview HTTP/1.1\r\n")
	for _, path := range []string{"stream", "messages?queue=q&bodyBytes=2000000"} {
		if _, err := s.begin("GET /api/v1/" + path + end).Read(make([]byte, 1)); err != nil {
			t.Fatal(err)
		}
	}
	send(1)
	if _, text, _ := s.do("/api/v1/destination?name=q", ""); !strings.Contains(text, `"size":17,`) {
		t.Errorf("the queue is %s", text)
	}
	s.Stop()
	if s.Wait() != nil {
		t.Error(s.Wait())
	}
}
