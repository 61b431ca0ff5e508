package allbrokers_test

import (
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"hopwire/internal/manage/allbrokers"
	"hopwire/internal/server"
	"hopwire/test/kit/must"
)

// list replaces the content of a file of peers.
func list(t *testing.T, file string, addresses ...string) {
	must.OK(t, os.WriteFile(file, []byte(strings.Join(addresses, "\n")), 0o600))
}

// guarded starts a broker with a login and a file of peers. Its requests are those of ann.
func guarded(t *testing.T, name, users, file string, peers ...*node) *node {
	n := start(t, name, server.Options{HTTP: server.HTTPOptions{Users: writeFile(t, users),
		Peers: file}}, peers...)
	n.login = "ann:s3cret"
	return n
}

// announcing starts a peer that announces an address which is not its own.
func announcing(t *testing.T, address string, peer *node) *node {
	return start(t, "spoke", server.Options{HTTP: server.HTTPOptions{PublicURL: address}}, peer)
}

const annIsAdmin = "ann: s3cret, admin\nvic: s3cret, viewer"

func TestABrokerThatHasRefusedTheLoginIsNotAskedAgain(t *testing.T) {
	t.Parallel()
	file := writeFile(t, "")
	a := guarded(t, "a", annIsAdmin, file)
	b := guarded(t, "b", annIsAdmin, file, a)
	c := guarded(t, "c", annIsAdmin, file, a) // it would accept the login, if it were asked
	list(t, file, a.url, b.url, c.url)
	a.await("/all/brokers", `"complete":true.*"a".*"b".*"c"`)
	refusal := c.url + " refuses the login: reload the page"
	for path, want := range map[string]string{"/all/brokers": `"b"`, "/at/c/overview": "403"} {
		_, answer := a.call(path, "", allbrokers.RefusedHeader, "http://gone:1 "+c.url)
		if !strings.Contains(answer, refusal) || !strings.Contains(answer, want) ||
			strings.Contains(answer, b.url) {
			t.Errorf("%s lacks %q or %s, or leaves b out: %s", path, refusal, want, answer)
		}
	}
	a.expect("/all/brokers", "", http.StatusOK, `"complete":true`)
}

func TestEachBrokerChecksAndLogsTheOperatorsOwnLogin(t *testing.T) {
	t.Parallel()
	file := writeFile(t, "")
	a := guarded(t, "a", annIsAdmin, file)
	b := guarded(t, "b", "ann: s3cret, admin\nvic: s3cret, admin", file, a)
	c := guarded(t, "c", "ann: s3cret, viewer", file, a)
	d := guarded(t, "d", "bob: other, admin", file, a)
	list(t, file, a.url, b.url, c.url, d.url)
	a.await("/all/brokers", `"broker":"d","why":"[^"]* refuses the login.*"a".*"b".*"c"`)
	a.send("Q", 1)
	b.send("Q", 1)
	c.expect("/destination?name=Q", "", http.StatusNotFound, "")

	a.login = "vic:s3cret" // an admin on b, but not on the broker that is asked
	a.expect("/all/destinations", "", http.StatusOK, `"messages":2`)
	for _, path := range []string{"/all/destinations/purge", "/all/destinations/pause",
		"/at/b/destinations/purge"} {
		a.expect(path, `{"name":"Q"}`, http.StatusForbidden, `read-only`)
	}
	a.expect("/all/messages/apply", `{"action":"delete","queue":"Q"}`, http.StatusForbidden, ``)
	a.expect("/all/jobs/delete", `{"id":"1"}`, http.StatusForbidden, ``)

	a.login = "ann:s3cret"
	// A link on another site can make a browser send such a request.
	status, _ := a.call("/at/b/destinations/purge", `{"name":"Q"}`, "Sec-Fetch-Site", "none")
	if status != http.StatusForbidden {
		t.Errorf("a request that may only read gets status %d", status)
	}
	a.expect("/all/destinations/pause", `{"name":"Q"}`, http.StatusOK, `"complete":false.*`+
		`"broker":"c","why":"this login is read-only.*"broker":"d".*\[{"broker":"a"},{"broker":"b"}\]`)
	a.expect("/at/d/overview", "", http.StatusForbidden, `broker d: .* refuses the login`)
	const line = `by="user ann, HTTP client 127.0.0.1, through broker \"a\""`
	if text := b.log.String(); !strings.Contains(text, line) || strings.Contains(text, "s3cret") {
		t.Errorf("the log of b lacks %s, or has the password:\n%s", line, text)
	}
}

// trap is a server that counts its connections and requests.
type trap struct {
	*httptest.Server
	connections, requests, logins atomic.Int64
}

func newTrap(t *testing.T, answer http.HandlerFunc) *trap {
	x := &trap{}
	x.Server = httptest.NewUnstartedServer(http.HandlerFunc(
		func(w http.ResponseWriter, r *http.Request) {
			if r.Method != http.MethodGet || r.URL.Path != allbrokers.Prefix+allbrokers.RosterPath {
				x.requests.Add(1)
			}
			x.logins.Add(int64(len(r.Header.Values("Authorization"))))
			answer(w, r)
		}))
	x.Config.ErrorLog = log.New(io.Discard, "", 0)
	x.Config.ConnState = func(net.Conn, http.ConnState) { x.connections.Add(1) }
	t.Cleanup(x.Close)
	return x
}

func TestAnAnnouncedAddressIsNotEvenConnectedTo(t *testing.T) {
	t.Parallel()
	x := newTrap(t, http.NotFound)
	x.Start()
	a := guarded(t, "a", annIsAdmin, writeFile(t, ""))
	announcing(t, x.URL, a)
	a.await("/all/destinations", `"broker":"spoke","why":"it serves HTTP only on its own machine`)
	a.expect("/at/spoke/overview", "", http.StatusServiceUnavailable, ``)
	if n := x.connections.Load(); n > 0 {
		t.Errorf("the announced address has had %d connections", n)
	}
}

func TestWithoutALoginAnUnlistedLocalPortIsOnlyAskedWhoItIs(t *testing.T) {
	t.Parallel()
	x := newTrap(t, func(w http.ResponseWriter, _ *http.Request) {
		_,
			_ = io.WriteString(w, "private")
	})
	x.Start()
	a := start(t, "a", server.Options{})
	a.login = "ann:s3cret" // it may be meant for the brokers in the file
	announcing(t, x.URL, a)
	a.await("/all/destinations", `"broker":"spoke","why":"[^"]* is not the HTTP port of that broker`)
	a.expect("/at/spoke/destinations/purge", `{"name":"Q"}`, http.StatusServiceUnavailable,
		`is not the`)
	if x.requests.Load() > 0 || x.logins.Load() > 0 {
		t.Errorf("it has had %d other requests and %d logins", x.requests.Load(), x.logins.Load())
	}
}

func TestAListedAddressMustProveItsNameAndCannotRedirect(t *testing.T) {
	t.Parallel()
	untrusted, elsewhere := newTrap(t, http.NotFound), newTrap(t, http.NotFound)
	untrusted.StartTLS()
	elsewhere.Start()
	redirecting := newTrap(t, func(w http.ResponseWriter, r *http.Request) {
		http.Redirect(w, r, elsewhere.URL+r.URL.Path, http.StatusTemporaryRedirect)
	})
	redirecting.Start()
	for address, why := range map[string]string{untrusted.URL: "certificate",
		redirecting.URL: "is not the HTTP port"} {
		a := guarded(t, "a", annIsAdmin, writeFile(t, address))
		announcing(t, address, a)
		a.await("/all/destinations", `"broker":"spoke","why":"[^"]*`+why)
	}
	if untrusted.logins.Load() > 0 || elsewhere.connections.Load() > 0 {
		t.Error("the login has gone to an address that is not verified, or is not in the file")
	}
}

func TestAPeerThatAnnouncesAnotherBrokersAddressCannotMakeItActTwice(t *testing.T) {
	t.Parallel()
	file := writeFile(t, "")
	a := guarded(t, "a", annIsAdmin, file)
	b := guarded(t, "b", annIsAdmin, file, a)
	list(t, file, b.url)
	announcing(t, b.url, a)
	a.await("/all/brokers", `"broker":"spoke","why":"[^"]* is not the HTTP port of that broker.*"b"`)
	b.send("Q", 1)
	a.expect("/all/messages/apply", `{"action":"copy","queue":"Q","to":"R"}`, http.StatusOK, ``)
	a.expect("/at/spoke/destinations/purge", `{"name":"R"}`, http.StatusServiceUnavailable, ``)
	b.expect("/destination?name=R", "", http.StatusOK, `"size":1,`)
}

func TestABrokerIsFoundAtAListedAddressThatItDoesNotAnnounce(t *testing.T) {
	t.Parallel()
	file, users := writeFile(t, ""), writeFile(t, "ann: other, admin")
	a := guarded(t, "a", annIsAdmin, file)
	b := start(t, "b", server.Options{HTTP: server.HTTPOptions{Users: users,
		PublicURL: a.url + "/elsewhere"}}, a)
	list(t, file, b.url)
	a.await("/all/brokers", `"broker":"b","why":"[^"]*that are listed, [^"]* refuses the login`)
	list(t, users, annIsAdmin)
	a.await("/all/brokers", `"complete":true.*"a".*"b"`)
}

func TestOnlyTheAPIOfAKnownBrokerIsForwarded(t *testing.T) {
	t.Parallel()
	a, _, c := chain(t)
	c.send("Q", 1)
	a.expect("/at/c/messages?queue=Q", "", http.StatusOK, `"text":"c-0"`)
	a.expect("/at/a/overview", "", http.StatusOK, `"broker":"a"`)
	a.expect("/at/c/destination?name=none", "", http.StatusNotFound, `broker c`)
	for _, path := range []string{"c/../control/stop", "c/%2e%2e/control/stop", "c/at/b/overview",
		"c/all/brokers", "c//all/brokers", "c/", "c", "127.0.0.1:1/overview"} {
		a.expect("/at/"+path, "{}", http.StatusNotFound, ``)
	}
	a.expect("/at/c/destinations/purge", `{"name":"Q"}`, http.StatusOK, `"dropped":1`)
}
