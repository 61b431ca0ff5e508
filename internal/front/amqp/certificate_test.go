package amqp_test

import (
	"crypto/tls"
	"os"
	"path/filepath"
	"testing"

	"hopwire/internal/front/amqp/codec"
	"hopwire/test/kit/certs"
	"hopwire/test/kit/must"
)

func TestExternalLogsInWithTheCertificate(t *testing.T) {
	ca, conf := certs.NewCA(t, "ca"), t.TempDir()
	for name, text := range map[string]string{"users": "known=CN=known\n", "groups": "users=known\n",
		"login.config": `activemq {
			org.apache.activemq.jaas.TextFileCertificateLoginModule required
			org.apache.activemq.jaas.textfiledn.user="users"
			org.apache.activemq.jaas.textfiledn.group="groups"; };`} {
		must.OK(t, os.WriteFile(filepath.Join(conf, name), []byte(text), 0o600))
	}
	b := startWith(t, "amqp+ssl://127.0.0.1:0?needClientAuth=true",
		`<plugins><jaasCertificateAuthenticationPlugin configuration="activemq"/></plugins>`+
			certs.SSLContext(t, ca.Issue("CN=broker", certs.Hosts("127.0.0.1")), ca),
		map[string]string{"activemq.conf": conf})
	for name, want := range map[string]codec.SASLCode{"known": codec.SASLOK, "other": codec.SASLAuth} {
		conn, err := tls.Dial("tcp", address(b, "amqp+ssl"), ca.ClientConfig(ca.Issue("CN="+name)))
		must.OK(t, err)
		p, open := newPeer(t, conn), container("")
		p.exchangeHeader(codec.SASLHeader)
		p.send(&codec.SASLInit{Mechanism: expect[*codec.SASLMechanisms](p).Mechanisms[0],
			Response: []byte("known")})
		if got := expect[*codec.SASLOutcome](p).Code; got != want {
			t.Fatalf("certificate %s: outcome %d", name, got)
		}
		if want == codec.SASLOK {
			p.exchangeHeader(codec.AMQPHeader)
			p.send(&open, &codec.Begin{})
			expect[*codec.Open](p)
			expect[*codec.Begin](p)
		}
	}
}
