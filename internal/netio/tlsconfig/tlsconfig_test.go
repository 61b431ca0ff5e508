package tlsconfig

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"math/big"
	"strings"
	"testing"
	"time"

	"hopwire/test/kit/certs"
)

const day = 24 * time.Hour

func says(t *testing.T, name string, err error, want string) {
	t.Helper()
	if (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("%s: %v, want %q", name, err, want)
	}
}

// selfCert returns a new self-signed certificate with the same subject and key.
func selfCert(t *testing.T, id *certs.Identity) *certs.Identity {
	again := *id.Certificate
	again.NotAfter, again.SerialNumber = time.Now().Add(day), nil
	der, err := x509.CreateCertificate(rand.Reader, &again, &again, id.Key.Public(), id.Key)
	says(t, "signing", err, "")
	c, err := x509.ParseCertificate(der)
	says(t, "parsing", err, "")
	return &certs.Identity{Certificate: c}
}

// deltaCRL returns a list in PEM which says that nothing has changed since the list with number 1.
func deltaCRL(t *testing.T, ca *certs.Identity) []byte {
	der, err := x509.CreateRevocationList(rand.Reader, &x509.RevocationList{Number: big.NewInt(2),
		ThisUpdate: time.Now(), NextUpdate: time.Now().Add(day), ExtraExtensions: []pkix.Extension{
			{Id: []int{2, 5, 29, 27}, Critical: true, Value: []byte{2, 1, 1}}}}, ca.Certificate, ca.Key)
	says(t, "signing", err, "")
	return pem.EncodeToMemory(&pem.Block{Type: "X509 CRL", Bytes: der})
}

func TestChainsAreVerifiedByJavasRules(t *testing.T) {
	root := certs.NewCA(t, "root")
	middle := root.Issue("CN=middle", certs.Authority)
	leaf, old := middle.Issue("CN=leaf"), middle.Issue("CN=old", certs.ExpiresIn(-day))
	self := certs.SelfSigned(t, "CN=self", certs.ExpiresIn(-day))
	plain := certs.SelfSigned(t, "CN=plain")
	serverOnly := root.Issue("CN=web", certs.ServerOnly)
	forged := certs.NewCA(t, "root").Issue("CN=middle", certs.Authority)
	lists := func(all ...[]byte) [][]byte { return all }
	for name, c := range map[string]struct {
		peer, trusted *certs.Identity
		lists         [][]byte
		want          string
	}{
		"through an intermediate":  {leaf, root, nil, ""},
		"to an intermediate":       {leaf, middle, nil, ""},
		"itself trusted":           {leaf, leaf, nil, ""},
		"itself trusted, expired":  {self, self, nil, ""},
		"renewed with its key":     {selfCert(t, self), self, nil, ""},
		"expired":                  {old, root, nil, `"CN=old" expired on`},
		"a namesake":               {certs.SelfSigned(t, "CN=plain"), plain, nil, "unknown issuer"},
		"a namesake of the issuer": {forged.Issue("CN=leaf"), root, nil, "unknown issuer"},
		"issued by no authority":   {plain.Issue("CN=leaf"), plain, nil, "unknown issuer"},
		"for servers only":         {serverOnly, root, nil, "extended key usage"},
		"not revoked":              {leaf, root, lists(root.CRL(day), middle.CRL(day, old)), ""},
		"revoked": {leaf, root, lists(root.CRL(day), middle.CRL(day, leaf)),
			`"CN=leaf" was revoked`},
		"its issuer revoked": {leaf, root, lists(root.CRL(day, middle), middle.CRL(day)),
			`"CN=middle" was revoked`},
		"itself trusted, revoked": {leaf, leaf, lists(middle.CRL(day, leaf)), "was revoked"},
		"itself trusted, no list": {plain, plain, lists(root.CRL(day)), ""},
		"a list is missing":       {leaf, root, lists(middle.CRL(day)), "no revocation list"},
		"a list is forged":        {leaf, middle, lists(forged.CRL(day)), "no revocation list"},
		"revoked, and renewed with its key": {selfCert(t, leaf), leaf, lists(middle.CRL(day, leaf)),
			"unknown issuer"},
		"only a delta list":  {leaf, middle, lists(deltaCRL(t, middle)), "no revocation list"},
		"with a delta list":  {leaf, middle, lists(middle.CRL(day), deltaCRL(t, middle)), ""},
		"a list has expired": {leaf, middle, lists(middle.CRL(-time.Hour)), "list of"},
	} {
		trust := &Credentials{Trusted: c.trusted.ClientConfig().RootCAs,
			Anchors: c.trusted.Chain()[:1]}
		for _, text := range c.lists {
			block, _ := pem.Decode(text)
			l, err := ParseRevocationList(block.Bytes)
			if err != nil {
				t.Fatal(err)
			}
			trust.Revocations = append(trust.Revocations, l)
		}
		_, err := trust.verify(c.peer.Chain(), x509.ExtKeyUsageClientAuth, time.Now())
		says(t, name, err, c.want)
	}
}

func TestTheCommonNameCountsOnlyWithoutDNSNames(t *testing.T) {
	for _, c := range []struct{ cn, alternative, host, want string }{
		{"mq.example", "", "MQ.example", ""},
		{"*.example", "", "mq.example", ""},
		{"*.example", "", "a.mq.example", "wrong name"},
		{"mq.example", "10.0.0.1", "mq.example", ""},
		{"mq.example", "other.example", "mq.example", "wrong name"},
		{"10.0.0.1", "", "10.0.0.1", "add that IP address"},
		{"x", "10.0.0.1", "10.0.0.1", ""},
		{"x", "fe80::1", "fe80::1%eth0", ""},
		{"my_broker", "", "my_broker", ""},
	} {
		id := certs.SelfSigned(t, "CN="+c.cn, certs.Hosts(strings.Fields(c.alternative)...))
		says(t, fmt.Sprint(c), CheckHostName(id.Certificate, c.host), c.want)
	}
}

func TestADirectoryNeedsATrustedCertificateForItsName(t *testing.T) {
	ca := certs.NewCA(t, "ca")
	for want, id := range map[string]*certs.Identity{"": ca.Issue("CN=ldap.example"),
		"wrong name": ca.Issue("CN=other"), "unknown issuer": certs.SelfSigned(t, "CN=ldap.example")} {
		config := DirectoryClient(&Credentials{Trusted: ca.ClientConfig().RootCAs}, "ldap.example")
		says(t, want, config.VerifyConnection(tls.ConnectionState{PeerCertificates: id.Chain()}), want)
	}
}

func TestProtocolsAndSuitesNeverGoBelowTLS12AndSayWhatDiffers(t *testing.T) {
	const v12, v13 = "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256", "TLS_AES_256_GCM_SHA384"
	for _, c := range []struct{ protocols, suites, want string }{
		{"", "", "303 0 [], 0 deviations"},
		{"TLSv1.3", "", "304 0 [], 0 deviations"},
		{"TLSv1,TLSv1.1, TLSv1.2", "", "303 303 [], 1 deviations"},
		{"SSLv3", "", "303 0 [], 1 deviations"},
		{"", v12 + ",TLS_EMPTY_RENEGOTIATION_INFO_SCSV", "303 303 [c02f], 0 deviations"},
		{"", "SSL_RSA_WITH_AES_128_CBC_SHA,TLS_DHE_RSA_WITH_AES_128_GCM_SHA256",
			"303 303 [2f], 1 deviations"},
		{"", v13, "304 0 [], 1 deviations"},
		{"TLSv1.2", v12 + "," + v13, "303 303 [c02f], 0 deviations"},
		{"TLSv1.3", v12, "304 0 [], 1 deviations"},
		{"", "SSL_RSA_WITH_RC4_128_SHA", "303 0 [], 1 deviations"},
	} {
		var config tls.Config
		deviations := Options{Protocols: c.protocols, CipherSuites: c.suites}.apply(&config)
		if got := fmt.Sprintf("%x %x %x, %d deviations", config.MinVersion, config.MaxVersion,
			config.CipherSuites, len(deviations)); got != c.want {
			t.Errorf("%v: %s: %v", c, got, deviations)
		}
	}
}

func TestAListenerWithoutATrustStoreTrustsNoPublicAuthority(t *testing.T) {
	h := Server(&Credentials{}, Options{WantClientAuth: true}, "")
	if !h.Config.ClientCAs.Equal(x509.NewCertPool()) {
		t.Error("it has authorities")
	}
	state := tls.ConnectionState{PeerCertificates: certs.NewCA(t, "ca").Issue("CN=a").Chain()}
	says(t, "a client", h.Config.VerifyConnection(state), "unknown issuer")
	if h.Chain() != nil {
		t.Error("a chain that was refused is passed on")
	}
}
