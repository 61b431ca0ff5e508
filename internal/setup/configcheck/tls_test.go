package configcheck

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"hopwire/internal/config"
	"hopwire/test/kit/certs"
)

func TestCheckSaysWhetherABridgeOverTLSWillConnect(t *testing.T) {
	ca, other := certs.NewCA(t, "ca"), certs.NewCA(t, "other")
	ofA, ofB := certs.SSLContext(t, ca.Issue("CN=a"), ca), certs.SSLContext(t, ca.Issue("CN=b"), ca)
	const absent = `<sslContext><sslContext keyStore="/no/k" trustStore="/no/t"/></sslContext>`
	const mutual = "ssl://127.0.0.2:61616?needClientAuth=true"
	for _, c := range []struct{ dial, a, listen, b, want string }{
		{"ssl", ofA, mutual, ofB, `^served:$`},
		{"ssl", absent, mutual, absent, `^refused:( key-store-unreadable: [^|]*\|){4}$`},
		{"ssl", ofA, "auto+" + mutual, absent, `^partly served: key-store-unreadable`},
		{"ssl", ofA, mutual, certs.SSLContext(t, ca.Issue("CN=b"), ca, certs.SelfSigned(t, "CN=web",
			certs.Authority, certs.ServerOnly)),
			`^served: trusted-certificate: trust store [^ ]*: CA "CN=web" has an extended key`},
		{"tcp", absent, "tcp://127.0.0.2:61616", absent, `^served:$`},
		{"ssl", ofA, "tcp://127.0.0.2:61616", "", `handshake-fails: .*uses TLS, but .* is plain tcp`},
		{"tcp", "", mutual, absent, `handshake-fails: .*is plain text, but .* requires TLS`},
		{"ssl", "", mutual, absent, `handshake-fails: .*needClientAuth, but this bridge has no key`},
		{"ssl", ofA, mutual, ofA, `handshake-fails: .*refuses the peer: wrong name`},
		{"ssl", certs.SSLContext(t, other.Issue("CN=a"), ca), mutual, ofB,
			`handshake-fails: .*refuses this broker: unknown issuer`},
		{"ssl", ofA, mutual, certs.SSLContext(t, ca.Issue("CN=b", certs.ExpiresIn(240*time.Hour)), ca),
			`^served: expiry: certificate "CN=b" .* expires in 10 days`},
		{"ssl", ofA, mutual, strings.Replace(ofB, certs.Password, "secret", 1),
			`^refused: key-store-invalid: key store [^ ]*: the password is wrong`},
		{"ssl", ofA, "auto+" + mutual, strings.Replace(ofB, certs.Password, "secret", 1),
			`^partly[^:]*: key-store-invalid: key store [^ ]*: the password is wrong`},
	} {
		from := a(strings.Replace(to("b", duplex), "tcp", c.dial, 1))
		peer := b()
		from.inside, peer.inside = c.a, c.b+`<transportConnectors><transportConnector uri="`+c.listen+
			`"/></transportConnectors>`
		r := checkNetworkWith(t, Options{Clients: config.OwnBroker}, from, peer)
		got := string(r.Verdict()) + ":"
		for _, f := range r.Findings {
			got += fmt.Sprintf(" %s: %s|", f.Rule, f.Text)
		}
		if !regexp.MustCompile(c.want).MatchString(got) {
			t.Errorf("%s, want %s", got, c.want)
		}
	}
}
