package jaas

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"hopwire/internal/broker/access"
	"hopwire/test/kit/need"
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

func TestASubjectIsPrintedAsByJava(t *testing.T) {
	need.Slow(t)
	need.Java(t)
	t.Parallel()
	text := func(tag int, value string) asn1.RawValue {
		return asn1.RawValue{Tag: tag, Bytes: []byte(value)}
	}
	cn := asn1.ObjectIdentifier{2, 5, 4, 3}
	name := pkix.RDNSequence{{{Type: cn, Value: "a"},
		{Type: asn1.ObjectIdentifier{2, 5, 4, 97}, Value: "b"}}}
	for _, value := range []asn1.RawValue{text(asn1.TagT61String, "\xe4"),
		text(asn1.TagBMPString, "\x00a\x01\x41"), text(asn1.TagNumericString, "12")} {
		name = append(name, pkix.RelativeDistinguishedNameSET{{Type: cn, Value: value}})
	}
	for _, value := range []string{"Acme, Inc.", " a", "a ", "a  b", "a b", `a"b\c`, "#1", "a+b",
		"Łódź", "*.x_y@z", ""} {
		name = append(name, pkix.RelativeDistinguishedNameSET{{Type: cn, Value: value}})
	}
	for dotted := range keywords {
		var oid asn1.ObjectIdentifier
		for part := range strings.SplitSeq(dotted, ".") {
			n, _ := strconv.Atoi(part)
			oid = append(oid, n)
		}
		name = append(name, pkix.RelativeDistinguishedNameSET{{Type: oid, Value: "x"}})
	}
	der, err := asn1.Marshal(name)
	if err != nil {
		t.Fatal(err)
	}
	key, _ := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	template := &x509.Certificate{RawSubject: der}
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	keytool := exec.Command("keytool", "-J-Dfile.encoding=UTF-8", "-J-Dstdout.encoding=UTF-8",
		"-J-Duser.language=en", "-printcert")
	keytool.Stdin = bytes.NewReader(certificate)
	out, err := keytool.CombinedOutput()
	want, _, _ := strings.Cut(strings.TrimPrefix(string(out), "Owner: "), "\n")
	if got, _ := distinguishedName(der); err != nil || got != want {
		t.Errorf("%v\n got %s\nwant %s", err, got, want)
	}
}
