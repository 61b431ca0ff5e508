package web

import (
	"context"
	"net/netip"
	"testing"

	"hopwire/test/kit/certs"
)

func TestAStubNamesAHostThatIsInTheCertificateAndLeadsToThePort(t *testing.T) {
	const machine = "vm7"
	here, there := netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("192.0.2.9")
	directory := map[string][]netip.Addr{"mq1": {here}, "all.example": {here}, "other": {there},
		"both": {here, there}, machine + ".example": {netip.MustParseAddr("127.0.1.1")}}
	lookUp := func(_ context.Context, _, host string) ([]netip.Addr, error) {
		return directory[host], nil
	}
	for _, c := range []struct {
		hosts              []string
		bound, local, want string
	}{
		{[]string{"mq1", "192.0.2.1"}, "0.0.0.0", "192.0.2.1", "192.0.2.1"},
		{[]string{"localhost", "*.example", "mq1"}, "0.0.0.0", "192.0.2.1", "mq1"},
		{[]string{"mq1"}, "0.0.0.0", "127.0.0.1", "mq1"},
		{[]string{"mq1", "localhost"}, "0.0.0.0", "127.0.0.1", "localhost"},
		{[]string{"all.example", machine + ".example"}, "::", "192.0.2.1", machine + ".example"},
		{[]string{"*.example"}, "mq2.example", "192.0.2.1", "mq2.example"},
		{[]string{"mq1"}, "127.0.0.1", "127.0.0.1", "127.0.0.1"},
		{[]string{"other", "both", "unknown", "mq1"}, "0.0.0.0", "192.0.2.1", "mq1"},
		{[]string{"other", "mq1"}, "192.0.2.1", "192.0.2.1", "mq1"},
		{[]string{"other", "both", "unknown"}, "0.0.0.0", "192.0.2.1", "192.0.2.1"},
		{[]string{machine, "mq1"}, "192.0.2.9", "192.0.2.9", "192.0.2.9"},
		{nil, "0.0.0.0", "192.0.2.1", "192.0.2.1"},
	} {
		certificate := certs.SelfSigned(t, "CN=Unknown", certs.Hosts(c.hosts...)).Certificate
		hosts := &stubHosts{bound: c.bound, machine: machine, lookUp: lookUp,
			own: func() []netip.Addr { return []netip.Addr{here} }}
		if got := hosts.hostFor(certificate, netip.MustParseAddr(c.local)); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}
