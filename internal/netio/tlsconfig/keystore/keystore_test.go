package keystore

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"software.sslmate.com/src/go-pkcs12"

	"hopwire/test/kit/certs"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
)

// content lists the common names of a store's keys with their chains, and of what it trusts.
func content(data []byte, password, keyPassword string) string {
	s, err := parseStore(data, password)
	if err != nil {
		return err.Error()
	}
	var keys, trusted []string
	if len(s.entries) > 0 {
		all, err := s.certificates(keyPassword, time.Now())
		if err != nil {
			return err.Error()
		}
		for _, c := range all {
			var chain []string
			for _, der := range c.Certificate {
				chain = append(chain, must.Value(x509.ParseCertificate(der)).Subject.CommonName)
			}
			keys = append(keys, strings.Join(chain, "<"))
		}
	}
	anchors, _, err := s.anchors()
	if err != nil {
		return err.Error()
	}
	for _, c := range anchors {
		trusted = append(trusted, c.Subject.CommonName)
	}
	slices.Sort(trusted)
	return fmt.Sprint("keys ", keys, ", trusts ", trusted)
}

func TestEveryFormatGivesItsKeysAndTrustsWhatJavaTrusts(t *testing.T) {
	root, other := certs.NewCA(t, "root"), certs.NewCA(t, "other")
	middle := root.Issue("CN=middle", certs.Authority)
	leaf := middle.Issue("CN=leaf")
	const pw, own = certs.Password, "keys [leaf<middle<root], trusts [leaf]"
	p12 := func(e *pkcs12.Encoder, password string) []byte {
		return must.Value(e.Encode(leaf.Key, leaf.Certificate,
			[]*x509.Certificate{root.Certificate, other.Certificate, middle.Certificate}, password))
	}
	trust := func(e *pkcs12.Encoder, password string) []byte {
		return must.Value(e.EncodeTrustStore([]*x509.Certificate{root.Certificate}, password))
	}
	for name, c := range map[string]struct {
		data           []byte
		password, want string
	}{
		"AES":                 {p12(pkcs12.Modern2023, pw), pw, own},
		"3DES":                {p12(pkcs12.LegacyDES, pw), pw, own},
		"RC2":                 {p12(pkcs12.LegacyRC2, pw), pw, own},
		"not ASCII":           {p12(pkcs12.Modern2023, "пароль"), "пароль", own},
		"not ASCII, legacy":   {p12(pkcs12.LegacyRC2, "пароль"), "пароль", own},
		"empty password":      {p12(pkcs12.LegacyDES, ""), "", own},
		"not encrypted":       {p12(pkcs12.Passwordless, ""), "", own},
		"wrong password":      {p12(pkcs12.Modern2023, pw), "wrong", errPassword.Error()},
		"missing password":    {trust(pkcs12.Modern2023, pw), "", errNoPassword.Error()},
		"PKCS#12 trust store": {trust(pkcs12.Modern2023, pw), pw, "keys [], trusts [root]"},
		"JKS": {certs.JKS(leaf, other), pw,
			"keys [leaf<middle<root], trusts [leaf other]"},
		"JKS, wrong password": {certs.JKS(nil, root), "wrong", errPassword.Error()},
		"JKS, no password":    {certs.JKS(nil, root), "", "keys [], trusts [root]"},
		"JKS, no entries":     {certs.JKS(nil), pw, "keys [], trusts []"},
		"PEM, no certificate": {root.CRL(day), "", "the file has no trusted certificate"},
		"PEM":                 {leaf.PEM(), "", own},
		"PEM, leaf last": {slices.Concat(middle.CertificatePEM(), leaf.CertificatePEM(), leaf.KeyPEM()),
			"", "keys [leaf<middle], trusts [leaf]"},
		"PEM, another key": {slices.Concat(leaf.CertificatePEM(), root.KeyPEM()), "",
			"the private key does not belong to the certificate"},
		"PEM bundle": {slices.Concat([]byte("\xef\xbb\xbf"), root.CertificatePEM(), []byte("# note\n"),
			other.CertificatePEM()), "", "keys [], trusts [other root]"},
		"PEM, cut": {slices.Concat(root.CertificatePEM(), other.CertificatePEM()[:99]), "",
			errDamaged.Error()},
		"DER":  {root.Certificate.Raw, "", "keys [], trusts [root]"},
		"text": {[]byte("hello"), "", "the file is not JKS, PKCS#12 or PEM"},
	} {
		if got := content(c.data, c.password, c.password); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

func TestStoresOfKeytoolAreRead(t *testing.T) {
	need.Slow(t)
	dir, ca := t.TempDir(), certs.NewCA(t, "ca")
	caFile := certs.File(t, "ca.pem", ca.CertificatePEM())
	for _, arguments := range []string{
		"-genkeypair -keystore p12 -alias a -dname CN=old -keyalg EC -startdate -9d -validity 1",
		"-genkeypair -keystore p12 -alias b -dname CN=new -keyalg RSA -J-Dkeystore.pkcs12.legacy",
		"-importcert -keystore p12 -alias ca -file " + caFile,
		"-genkeypair -keystore jks -storetype jks -alias A -dname CN=a -keyalg EC -keypass another",
		"-genkeypair -keystore dsa -alias a -dname CN=a -keyalg DSA",
	} {
		certs.Keytool(t, dir, arguments)
	}
	for _, c := range []struct{ file, keyPassword, want string }{
		{"p12", certs.Password, "keys [new old], trusts [ca new old]"},
		{"jks", "another", "keys [a], trusts [a]"},
		{"jks", certs.Password, ErrKeyPassword.Error()},
		{"dsa", certs.Password, errKeyType.Error()},
	} {
		data := must.Value(os.ReadFile(filepath.Join(dir, c.file)))
		if got := content(data, certs.Password, c.keyPassword); got != c.want {
			t.Errorf("%s: %s, want %s", c.file, got, c.want)
		}
	}
}

func TestAnEncryptedKeyInPEMNeedsItsPassword(t *testing.T) {
	id := certs.SelfSigned(t, "CN=a")
	// A PKCS#12 file has the key in the form that openssl pkcs8 -topk8 writes.
	file := must.Value(decode[pfx](id.PKCS12()))
	parts := must.Value(decode[[]contentInfo](must.Value(decode[[]byte](file.Safe.Content.Bytes))))
	key := must.Value(parts[1].bags(certs.Password))[0].Value.Bytes
	data := append(id.CertificatePEM(),
		pem.EncodeToMemory(&pem.Block{Type: "ENCRYPTED PRIVATE KEY", Bytes: key})...)
	for password, want := range map[string]string{certs.Password: "keys [a], trusts [a]",
		"wrong": ErrKeyPassword.Error()} {
		if got := content(data, "", password); got != want {
			t.Errorf("with %s: %s, want %s", password, got, want)
		}
	}
}

func TestATruncatedOrChangedStoreIsAnErrorAndNoPanic(t *testing.T) {
	id := certs.SelfSigned(t, "CN=a")
	fast := must.Value(pkcs12.Modern2023.WithIterations(1).Encode(id.Key, id.Certificate, nil, ""))
	for password, whole := range map[string][]byte{certs.Password: certs.JKS(id, id), "": fast} {
		for n := range whole {
			if _, err := parseStore(whole[:n], password); err == nil {
				t.Fatalf("%d of %d bytes are accepted", n, len(whole))
			}
			changed := slices.Clone(whole)
			changed[n] ^= 0x55
			content(changed, "", password) // without a password, no checksum stops it early
		}
	}
}

func TestACertificateAndItsKeyAreReplacedTogether(t *testing.T) {
	old, renewed := certs.SelfSigned(t, "CN=old"), certs.SelfSigned(t, "CN=renewed")
	f := Files{KeyStore: certs.File(t, "cert", old.CertificatePEM()),
		KeyFile: certs.File(t, "key", old.KeyPEM())}
	c := must.Value(Open(f))
	refresh := func(changes int, stale bool, serves *certs.Identity) {
		t.Helper()
		got := c.Refresh()
		leaf := c.Credentials().Certificates[0].Leaf
		if len(got) != changes || len(c.Stale()) > 0 != stale || !leaf.Equal(serves.Certificate) {
			t.Fatalf("changes %v, stale %v, serves %s", got, c.Stale(), leaf.Subject)
		}
	}
	replace := func(path string, data []byte) {
		if err := os.Rename(certs.File(t, "new", data), path); err != nil {
			t.Fatal(err)
		}
	}
	refresh(0, false, old)
	replace(f.KeyStore, renewed.CertificatePEM())
	refresh(0, false, old) // the writer may not have finished
	refresh(1, true, old)
	refresh(0, true, old) // it is reported once
	os.Remove(f.KeyFile)
	refresh(0, true, old)
	refresh(1, true, old)
	refresh(0, true, old)
	replace(f.KeyFile, renewed.KeyPEM())
	refresh(0, true, old)
	refresh(1, false, renewed)
}

func TestRemovingTheLastTrustedCertificateWithdrawsIt(t *testing.T) {
	id := certs.SelfSigned(t, "CN=a")
	for format, empty := range map[string][]byte{"JKS": certs.JKS(nil),
		"PKCS#12": must.Value(pkcs12.Modern2023.EncodeTrustStore(nil, certs.Password))} {
		path := certs.File(t, "trust", certs.JKS(nil, id))
		c := must.Value(Open(Files{TrustStore: path, TrustStorePassword: certs.Password}))
		if err := os.Rename(certs.File(t, "new", empty), path); err != nil {
			t.Fatal(err)
		}
		c.Refresh() // it sees the change, and waits for the writer
		c.Refresh()
		if got := c.Credentials(); len(got.Anchors) > 0 || !got.Trusted.Equal(x509.NewCertPool()) {
			t.Errorf("%s: %d certificates are trusted; stale: %v", format, len(got.Anchors), c.Stale())
		}
	}
}

func TestWarningsBegin30DaysBeforeExpiry(t *testing.T) {
	ca := certs.NewCA(t, "ca")
	c := must.Value(Open(Files{KeyStore: certs.File(t, "k",
		ca.Issue("CN=a", certs.ExpiresIn(40*day)).PEM()),
		TrustStore: certs.File(t, "t", ca.CertificatePEM()), CRL: certs.File(t, "c", ca.CRL(7*day))}))
	for days, want := range map[time.Duration]string{0: "[]", 6: "[revocation list]",
		9: "[revocation list]", 11: "[key store revocation list]",
		340: "[key store key store trust store revocation list]"} {
		now, due := time.Now().Add(days*day), []Role{}
		for _, v := range c.Validities(now) {
			if v.Due(now) {
				due = append(due, v.Role)
			}
		}
		if fmt.Sprint(due) != want {
			t.Errorf("after %d days: %v, want %s", days, due, want)
		}
	}
}
