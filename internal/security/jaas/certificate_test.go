package jaas

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"strings"
	"testing"

	"hopwire/internal/broker/access"
)

func withSubject(t *testing.T, name pkix.Name) access.Login {
	der, err := asn1.Marshal(name.ToRDNSequence())
	if err != nil {
		t.Fatal(err)
	}
	return access.Login{TLS: true, Certificates: []*x509.Certificate{{RawSubject: der}}}
}

func TestASubjectIsFoundByItsNameOrByAWholeMatch(t *testing.T) {
	f := setUp(t, bySubject, files{"groups": "g=hub,spoke", "users": `hub=CN=hub, O=Shop
		spoke=/CN=\\w+, O=Shop|CN=x/
		tight=CN=tight,O=Other
		look=/(?=CN).*/
		class=/CN=[a-z&&[^b]]+/
		stray=/CN=a)|(.*/`})
	f.options.PasswordRealm, f.options.CertificateRealm = "", "r"
	shop := []string{"Shop"}
	for _, c := range []struct {
		name       pkix.Name
		want, user string
	}{
		{pkix.Name{CommonName: "hub", Organization: shop}, "CN=hub, O=Shop [g]", "hub"},
		{pkix.Name{CommonName: "a", Organization: shop}, "CN=a, O=Shop [g]", "spoke"},
		{pkix.Name{CommonName: "a", Organization: []string{"Shop2"}}, "certificate CN=a, O=Shop2", ""},
		{pkix.Name{CommonName: "hub, O=Shop"}, `certificate CN="hub, O=Shop"`, ""},
		{pkix.Name{CommonName: "tight", Organization: []string{"Other"}}, "has no user", ""},
		{pkix.Name{}, "no valid subject", ""},
	} {
		if p := f.expectOf(withSubject(t, c.name), c.want); strings.Join(p.Names, "") != c.user {
			t.Errorf("%v is %v", c.name, p.Names)
		}
	}
	for _, user := range []string{"tight", "look", "class", "stray"} {
		if !strings.Contains(f.problems(), `"`+user+`"`) {
			t.Errorf("no warning about %s in %s", user, f.problems())
		}
	}
	f.options.UsePrincipalName = true
	f.expectOf(withSubject(t, pkix.Name{CommonName: "x"}), "spoke [g]")
}

func TestTheDualPluginAcceptsNoPasswordOverTLS(t *testing.T) {
	f := setUp(t, byPassword+"; }; ssl {"+bySubject, files{"users": "u=p\nc=CN=c", "groups": ""})
	f.options.CertificateRealm = "ssl"
	f.expect("u", "p", "u []")
	f.expectOf(access.Login{UserName: "u", Password: "p", TLS: true}, "without SSL certificate")
	l := withSubject(t, pkix.Name{CommonName: "c"})
	l.UserName = "u"
	f.expectOf(l, "CN=c []")
}
