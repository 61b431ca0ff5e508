package jolokia

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
)

func parsed(sections string) (p Policy, err error) {
	err = p.parse(strings.NewReader("<restrict>" + sections + "</restrict>"))
	return p, err
}

func lookUpMonitor(_ context.Context, _, host string) ([]netip.Addr, error) {
	if host != "monitor.example" {
		return nil, errors.New("no such host")
	}
	return []netip.Addr{netip.MustParseAddr("::ffff:192.0.2.9")}, nil
}

func TestThePolicyJudgesTheAddressTheMethodAndTheOriginOfARequest(t *testing.T) {
	const (
		hosts = `<remote><host>192.0.2.1</host><host> 10.1.0.0/16 </host><host>gone.example</host>
			<host>172.16.5.3/255.255.255.0</host><host>Monitor.example</host></remote>
			<remote><host>[2001:DB8:0::1]</host><host>fe80::/64</host><host>localhost</host></remote>`
		post   = `<http><method>post</method></http>`
		listed = `<allow-origin>*://*.Example.com</allow-origin>`
		strict = `<cors>` + listed + `<strict-checking/><ignore-scheme/></cors>`
	)
	for _, tt := range []struct {
		policy, from, method, header string
		isAllowed                    bool
	}{
		{isAllowed: true},
		{policy: `<remote/>`, from: "127.0.0.1"},
		{policy: hosts, from: "192.0.2.1", isAllowed: true},
		{policy: hosts, from: "[::ffff:192.0.2.1]", isAllowed: true},
		{policy: hosts, from: "192.0.2.2"},
		{policy: hosts, from: "192.0.2.2", header: "X-Forwarded-For: 192.0.2.1"},
		{policy: hosts, from: "10.1.255.1", isAllowed: true},
		{policy: hosts, from: "10.2.0.1"},
		{policy: hosts, from: "172.16.5.200", isAllowed: true},
		{policy: hosts, from: "172.16.6.3"},
		{policy: hosts, from: "192.0.2.9", isAllowed: true},
		{policy: hosts, from: "[2001:db8::1]", isAllowed: true},
		{policy: hosts, from: "[2001:db8::2]"},
		{policy: hosts, from: "[fe80::1%eth0]", isAllowed: true},
		{policy: hosts, from: "[::1]", isAllowed: true},
		{policy: hosts, from: "unknown"},

		{policy: post, method: http.MethodPost, isAllowed: true},
		{policy: post, method: http.MethodGet},
		{policy: `<http/>`, method: http.MethodPost},

		{policy: `<cors><strict-checking/></cors>`, isAllowed: true}, // ActiveMQ's own file
		{policy: `<cors>` + listed + `</cors>`, header: "Origin: http://localhost", isAllowed: true},
		{policy: strict, header: "Origin: https://tools.example.com", isAllowed: true},
		{policy: strict, header: "Referer: https://tools.example.com", isAllowed: true},
		{policy: strict, header: "Origin: https://tools.example.com.test"},
		{policy: strict},
	} {
		p, err := parsed(tt.policy)
		if err != nil {
			t.Fatal(err)
		}
		r := httptest.NewRequestWithContext(t.Context(), tt.method, Prefix, http.NoBody)
		r.RemoteAddr = cmp.Or(tt.from, "192.0.2.1") + ":4000"
		if name, value, has := strings.Cut(tt.header, ": "); has {
			r.Header.Set(name, value)
		}
		if err := p.clients.check(r, lookUpMonitor); (err == nil) != tt.isAllowed {
			t.Errorf("%+v: got %v", tt, err)
		}
	}
}

func TestAMistypedRestrictionOfClientsIsAnError(t *testing.T) {
	for _, sections := range []string{
		`<remote><hots>10.0.0.1</hots></remote>`,
		`<remote><host/></remote>`,
		`<remote><host>10.0.0</host></remote>`,
		`<remote><host>10.0.0.0/33</host></remote>`,
		`<remote><host>10.0.0.0/255.0.255.0</host></remote>`,
		`<http><method>put</method></http>`,
		`<cors><strict/></cors>`,
	} {
		if _, err := parsed(sections); err == nil {
			t.Errorf("%s is accepted", sections)
		}
	}
}
