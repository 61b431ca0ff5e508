package web

import (
	"net/netip"
	"os"
	"testing"

	"hopwire/test/kit/certs"
	"hopwire/test/kit/must"
)

func TestAStubNamesAHostThatIsInTheCertificateAndLeadsToThePort(t *testing.T) {
	machine := must.Get(os.Hostname())(t)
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
		{nil, "0.0.0.0", "192.0.2.1", "192.0.2.1"},
	} {
		certificate := certs.SelfSigned(t, "CN=Unknown", certs.Hosts(c.hosts...)).Certificate
		if got := certifiedHost(certificate, c.bound, netip.MustParseAddr(c.local)); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}
