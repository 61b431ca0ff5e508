package ldap

import (
	"bytes"
	"context"
	"io"
	"net"
	"net/url"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"hopwire/test/kit/must"
	"hopwire/test/kit/slapd"
)

func directoryAt(t *testing.T, urls string) *Directory {
	return must.Get(New(map[string]string{"connectionURL": urls, "authentication": "none",
		"userBase": "ou=users", "userSearchMatching": "(uid={0})", "userRoleName": "uid"}, nil))(t)
}

func TestAURLWithoutAHostStandsForTheServersOfItsDomain(t *testing.T) {
	t.Parallel()
	address := must.Get(url.Parse(slapd.New(t, nil).Start().URL))(t)
	port := must.Get(strconv.ParseUint(address.Port(), 10, 16))(t)
	d := directoryAt(t, "ldap:///dc=test")
	var asked []string
	d.lookupSRV = func(_ context.Context, service, proto, name string) (string, []*net.SRV, error) {
		asked = []string{service, proto, name}
		return "", []*net.SRV{{Target: address.Hostname() + ".", Port: uint16(port)}}, nil
	}
	must.Get(d.Login(t.Context(), "dora", "secret"))(t)
	if !slices.Equal(asked, []string{"ldap", "tcp", "test"}) {
		t.Errorf("the broker has looked up %q", asked)
	}
	for dn, want := range map[string]string{"ou=people,DC=example,dc=com": "example.com",
		"dc=example,o=shop": "", "": ""} {
		if got := domainOf(dn); got != want {
			t.Errorf("the domain of %q is %q, want %q", dn, got, want)
		}
	}
}

// startUnavailable starts a server that answers the first request of a connection, which must be a
// search, with the result 52. It counts those.
func startUnavailable(t *testing.T) (address string, searches *atomic.Int32) {
	listener := must.Get(net.Listen("tcp", "127.0.0.1:0"))(t)
	t.Cleanup(func() { listener.Close() })
	searches = new(atomic.Int32)
	searchResultDone := []byte{0x30, 12, 2, 1, 1, 0x65, 7, 0x0a, 1, 52, 4, 0, 4, 0}
	go func() {
		for {
			c, err := listener.Accept()
			if err != nil {
				return
			}
			_, _ = c.Read(make([]byte, 1)) // a failure fails the login
			searches.Add(1)
			_, _ = io.Copy(c, bytes.NewReader(searchResultDone))
			_, _ = io.Copy(io.Discard, c)
			c.Close()
		}
	}()
	return listener.Addr().String(), searches
}

func TestALoginGoesOnWithTheNextServerIfOneIsUnavailable(t *testing.T) {
	t.Parallel()
	unavailable, searches := startUnavailable(t)
	d := directoryAt(t, "ldap://"+unavailable+"/dc=test "+slapd.New(t, nil).Start().URL+"/dc=test")
	for range 2 {
		must.Get(d.Login(t.Context(), "dora", "secret"))(t)
	}
	if n := searches.Load(); n != 1 {
		t.Errorf("the unavailable server was asked %d times", n)
	}
}

// The resolver makes the random choice by weight, so its order must decide.
func TestLoginsAreSpreadInTheResolversOrder(t *testing.T) {
	t.Parallel()
	record := func(weight uint16) *net.SRV {
		listener := must.Get(net.Listen("tcp", "127.0.0.1:0"))(t)
		t.Cleanup(func() { listener.Close() })
		port := uint16(listener.Addr().(*net.TCPAddr).Port)
		return &net.SRV{Target: "127.0.0.1.", Port: port, Weight: weight}
	}
	heavy, light := record(90), record(10)
	d := directoryAt(t, "ldap:///dc=test")
	for _, records := range [][]*net.SRV{{heavy, light}, {light, heavy}, {heavy, light}} {
		want := strconv.Itoa(int(records[0].Port))
		d.lookupSRV = func(context.Context, string, string, string) (string, []*net.SRV, error) {
			return "", records, nil
		}
		c := must.Get(d.connect(t.Context()))(t)
		c.Close()
		if c.server.port != want {
			t.Errorf("the connection is to port %s, want %s", c.server.port, want)
		}
	}
}

func TestLoginsReturnToAPreferredServerThatHasRecovered(t *testing.T) {
	t.Parallel()
	servers := []server{{host: "a"}, {host: "b"}, {host: "c"}}
	var f failures
	start := time.Now()
	expect := func(after time.Duration, want, why string) {
		t.Helper()
		got := ""
		for _, s := range f.order(servers, start.Add(after)) {
			got += s.host
		}
		if got != want {
			t.Errorf("%s: the order is %s, want %s", why, got, want)
		}
	}
	f.add(servers[0], start)
	f.add(servers[1], start.Add(time.Second))
	expect(failurePeriod/2, "cab", "both have just failed")
	expect(2*failurePeriod, "acb", "a login retries only one server")
	expect(2*failurePeriod, "bca", "the next login retries the other")
	expect(2*failurePeriod, "cab", "further logins wait for neither")
	f.remove(servers[0])
	expect(9*failurePeriod, "acb", "the first has answered")
}
