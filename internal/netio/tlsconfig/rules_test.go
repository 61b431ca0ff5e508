package tlsconfig

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"io"
	"net"
	"testing"
	"time"

	"hopwire/test/kit/certs"
	"hopwire/test/kit/must"
)

func with(id asn1.ObjectIdentifier, critical bool, value []byte) certs.Option {
	return func(c *x509.Certificate) {
		c.ExtraExtensions = append(c.ExtraExtensions,
			pkix.Extension{Id: id, Critical: critical, Value: value})
	}
}

// tagged returns a GeneralName.
func tagged(kind int, content []byte) asn1.RawValue {
	return asn1.RawValue{Class: asn1.ClassContextSpecific, Tag: kind, Bytes: content,
		IsCompound: kind == directoryName || kind == 0}
}

func permits(critical bool, base asn1.RawValue) certs.Option {
	return with([]int{2, 5, 29, 30}, critical,
		must.Value(asn1.Marshal(nameConstraints{Permitted: []subtree{{base}}})))
}

func excludes(base asn1.RawValue) certs.Option {
	return with([]int{2, 5, 29, 30}, false,
		must.Value(asn1.Marshal(nameConstraints{Excluded: []subtree{{base}}})))
}

// ruleCase is a client's certificate, the one in the trust store, and a part of the refusal.
type ruleCase struct {
	peer, trusted *certs.Identity
	want          string
}

func verifyAll(t *testing.T, cases map[string]ruleCase) {
	t.Helper()
	for name, c := range cases {
		trust := &Credentials{Trusted: c.trusted.ClientConfig().RootCAs, Anchors: c.trusted.Chain()[:1]}
		chain, err := trust.verify(c.peer.Chain(), x509.ExtKeyUsageClientAuth, time.Now())
		says(t, name, err, c.want)
		if err == nil && chain[0] != c.peer.Certificate {
			t.Errorf("%s: the chain begins with a copy", name)
		}
	}
}

func TestNameConstraintsCoverTheNameThatLogsIn(t *testing.T) {
	root := certs.NewCA(t, "root")
	limited := func(o certs.Option) *certs.Identity { return root.Issue("CN=sub", certs.Authority, o) }
	partner := tagged(directoryName, certs.SelfSigned(t, "O=Partner").Certificate.RawSubject)
	lax, strict := limited(permits(false, partner)), limited(permits(true, partner))
	hosts := limited(permits(true, tagged(dnsName, []byte("example.com"))))
	mail := limited(permits(true, tagged(emailName, []byte("example.com"))))
	subnet := limited(permits(true, tagged(ipName, []byte{10, 0, 0, 0, 255, 0, 0, 0})))
	inSubject := func(address string) certs.Option {
		return func(c *x509.Certificate) {
			c.Subject.ExtraNames = append(c.Subject.ExtraNames, pkix.AttributeTypeAndValue{
				Type: []int{1, 2, 840, 113549, 1, 9, 1}, Value: asn1.RawValue{Tag: asn1.TagIA5String,
					Bytes: []byte(address)}})
		}
	}
	alternative := func(address string) certs.Option {
		return func(c *x509.Certificate) { c.EmailAddresses = []string{address} }
	}
	narrowRoot := certs.SelfSigned(t, "CN=narrow", certs.Authority,
		permits(true, tagged(dnsName, []byte("example.com"))))
	const refused = `name constraints of CA "CN=sub"`
	verifyAll(t, map[string]ruleCase{
		"inside":            {lax.Issue("CN=a, O=Partner"), root, ""},
		"inside, critical":  {strict.Issue("CN=a, O=PARTNER"), root, ""},
		"outside":           {lax.Issue("CN=admin, O=Example"), root, refused},
		"outside, critical": {strict.Issue("CN=admin, O=Example"), root, refused},
		"not a prefix":      {lax.Issue("O=Partner, CN=admin"), root, refused},
		"two levels down": {lax.Issue("CN=b, O=Partner", certs.Authority).Issue("CN=admin"), root,
			refused},
		"excluded":            {limited(excludes(partner)).Issue("CN=a, O=partner"), root, refused},
		"not excluded":        {limited(excludes(partner)).Issue("CN=a, O=Other"), root, ""},
		"a host inside":       {hosts.Issue("CN=mq.example.com"), root, ""},
		"a host outside":      {hosts.Issue("CN=admin"), root, refused},
		"a longer label":      {hosts.Issue("CN=badexample.com"), root, refused},
		"a person":            {hosts.Issue("CN=Ann Smith"), root, ""},
		"an alternative name": {hosts.Issue("CN=admin", certs.Hosts("a.example.com")), root, ""},
		"an address inside":   {subnet.Issue("CN=10.1.1.1"), root, ""},
		"an address outside":  {subnet.Issue("CN=11.1.1.1"), root, refused},
		"mail inside":         {mail.Issue("CN=a", inSubject("a@example.com")), root, ""},
		"mail outside":        {mail.Issue("CN=a", inSubject("a@other.com")), root, refused},
		"mail of a subdomain": {mail.Issue("CN=a", alternative("a@sub.example.com")), root, refused},
		"a root, common name": {narrowRoot.Issue("CN=admin"), narrowRoot, ""},
		"a root, alternative name": {narrowRoot.Issue("CN=a", certs.Hosts("other.com")), narrowRoot,
			`name constraints of CA "CN=narrow"`},
	})
}

// changed returns an identity whose certificate has other bytes, and so an invalid signature.
func changed(id *certs.Identity, old, replacement string) *certs.Identity {
	der := bytes.ReplaceAll(id.Certificate.Raw, []byte(old), []byte(replacement))
	return &certs.Identity{Certificate: must.Value(x509.ParseCertificate(der)), Issuer: id.Issuer}
}

func TestEveryStatedPurposeCountsAndTheCertificateAtFaultIsNamed(t *testing.T) {
	root := certs.NewCA(t, "root")
	usage := func(u x509.KeyUsage) *certs.Identity {
		return root.Issue("CN=a", func(c *x509.Certificate) { c.KeyUsage = u })
	}
	netscape := func(bits byte) *certs.Identity {
		return root.Issue("CN=a", with([]int{2, 16, 840, 1, 113730, 1, 1}, true, []byte{3, 2, 0, bits}))
	}
	unknown := with([]int{1, 2, 3}, true, asn1.NullBytes)
	upn := with([]int{2, 5, 29, 17}, true, must.Value(asn1.Marshal([]asn1.RawValue{tagged(0,
		[]byte("\x06\x0a\x2b\x06\x01\x04\x01\x82\x37\x14\x02\x03\xa0\x05\x0c\x03a@b"))})))
	own := certs.SelfSigned(t, "CN=own", certs.ServerOnly, unknown)
	odd := certs.SelfSigned(t, "CN=odd", certs.Authority, unknown)
	short := certs.SelfSigned(t, "CN=short", certs.Authority,
		func(c *x509.Certificate) { c.MaxPathLenZero = true })
	respelt := *root
	respelt.Certificate = certs.NewCA(t, "ROOT").Certificate
	respelt.Certificate.PublicKey = root.Key.Public()
	respelt.Certificate.SubjectKeyId = root.Certificate.SubjectKeyId
	respelt.Certificate.RawSubject = bytes.Replace(respelt.Certificate.RawSubject,
		[]byte("\x13\x04"), []byte("\x0c\x04"), 1)
	otherSpelling := respelt.Issue("CN=a")
	otherSpelling.Issuer = nil
	const withSHA256, withSHA224 = "\xce\x3d\x04\x03\x02", "\xce\x3d\x04\x03\x01"
	verifyAll(t, map[string]ruleCase{
		"digitalSignature":         {usage(x509.KeyUsageDigitalSignature), root, ""},
		"keyEncipherment":          {usage(x509.KeyUsageKeyEncipherment), root, "key usage of"},
		"nonRepudiation":           {usage(x509.KeyUsageContentCommitment), root, "key usage of"},
		"keyAgreement":             {usage(x509.KeyUsageKeyAgreement), root, "key usage of"},
		"nsCertType client":        {netscape(0x80), root, ""},
		"nsCertType server":        {netscape(0x40), root, "nsCertType"},
		"itself trusted":           {own, own, ""},
		"a critical UPN":           {root.Issue("CN=a", upn), root, ""},
		"the issuer respelt":       {otherSpelling, root, ""},
		"a critical extension":     {root.Issue("CN=a", unknown), root, `certificate "CN=a" has the unk`},
		"a root with an extension": {odd.Issue("CN=a"), odd, `CA "CN=odd" has the unknown`},
		"an authority for servers": {root.Issue("CN=web", certs.Authority, certs.ServerOnly).
			Issue("CN=a"), root, `CA "CN=web" has an extended key usage`},
		"a path too long": {short.Issue("CN=sub", certs.Authority).Issue("CN=a"), short,
			`CA "CN=short" allows 0 CAs`},
		"SHA-224": {changed(root.Issue("CN=a"), withSHA256, withSHA224), root, "signed with SHA-224"},
	})
	h := Client(&Credentials{Certificates: []tls.Certificate{otherSpelling.TLS()}}, Options{}, "")
	chosen, _ := h.chooseCertificate(&tls.CertificateRequestInfo{Version: tls.VersionTLS13,
		SignatureSchemes: []tls.SignatureScheme{tls.ECDSAWithP256AndSHA256},
		AcceptableCAs:    [][]byte{root.Certificate.RawSubject}})
	if chosen.Leaf == nil {
		t.Error("a certificate whose issuer is spelt differently is not presented")
	}
}

func TestACertificateThatCannotBeParsedIsExplainedInTheHandshake(t *testing.T) {
	root := certs.NewCA(t, "root")
	own := root.Issue("CN=a-b").TLS()
	own.Certificate[0] = bytes.Replace(own.Certificate[0], []byte("a-b"), []byte("a_b"), 1)
	h := Server(&Credentials{Certificates: []tls.Certificate{root.Issue("CN=mq").TLS()},
		Trusted: root.ClientConfig().RootCAs}, Options{NeedClientAuth: true}, "")
	near, far := net.Pipe()
	defer near.Close()
	go func() {
		defer far.Close()
		_, _ = io.Copy(io.Discard, tls.Client(far, &tls.Config{InsecureSkipVerify: true,
			MaxVersion: tls.VersionTLS12,
			GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
				return &own, nil
			}}))
	}()
	says(t, "a_b", h.Explain(tls.Server(near, h.Config).Handshake()), "string_mask = utf8only")
}
