package keystore

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"math/big"
	"regexp"
	"slices"
	"testing"

	"hopwire/test/kit/certs"
	"hopwire/test/kit/must"
)

// changed returns a certificate in PEM with other bytes. A trust store checks no signature.
func changed(id *certs.Identity, old, replacement string) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE",
		Bytes: bytes.ReplaceAll(id.Certificate.Raw, []byte(old), []byte(replacement))})
}

func TestEachTrustedCertificateThatDoesNotWorkAsInJavaIsNamed(t *testing.T) {
	ca := certs.NewCA(t, "c-a")
	numbered := certs.SelfSigned(t, "CN=n", func(c *x509.Certificate) {
		c.SerialNumber = big.NewInt(0x7abcdef012)
	})
	for want, entry := range map[string][]byte{
		`^$`: changed(numbered, "\x7a\xbc\xde\xf0\x12", "\x8a\xbc\xde\xf0\x12"), // a negative serial

		`^certificate 2 \(SHA-256 .*skipped`: changed(ca, "c-a", "c_a"),
		`"CN=c-a" has X.509 version 1`:       changed(ca, "\xa0\x03\x02\x01\x02", "\xa0\x03\x02\x01\x00"),
		`"CN=c-a" is signed with SHA-224`:    changed(ca, "\x3d\x04\x03\x02", "\x3d\x04\x03\x01"),
		`"CN=c-a" has a key for the`:         changed(ca, "\xce\x3d\x02\x01", "\xce\x3d\x02\x09"),
	} {
		c := must.Value(Open(Files{TrustStore: certs.File(t, "t",
			slices.Concat(ca.CertificatePEM(), entry))}))
		got := ""
		for _, concern := range c.Concerns(x509.ExtKeyUsageClientAuth) {
			got += concern.Text
		}
		if !regexp.MustCompile(want).MatchString(got) {
			t.Errorf("%q, want %s", got, want)
		}
	}
}

func TestAKeyFileMayHaveAByteOrderMarkAndIsNamedIfItIsDamaged(t *testing.T) {
	id := certs.SelfSigned(t, "CN=a")
	marked := func(data []byte) string { return certs.File(t, "f", append([]byte("\uFEFF"), data...)) }
	files := Files{KeyStore: marked(id.CertificatePEM()), KeyFile: marked(id.KeyPEM())}
	if _, err := Open(files); err != nil {
		t.Error(err)
	}
	files.KeyFile = marked(id.KeyPEM()[:100])
	if _, errs := Inspect(files); len(errs) != 1 || errs[0].Path != files.KeyFile {
		t.Errorf("%v, want an error about %s", errs, files.KeyFile)
	}
}

func TestAFileInUTF16IsNamedAsSuch(t *testing.T) {
	_, err := Open(Files{KeyStore: certs.File(t, "f", []byte("\xff\xfe-\x00-\x00"))})
	if err == nil || !regexp.MustCompile(`UTF-16.*save it as`).MatchString(err.Error()) {
		t.Errorf("the error is %v", err)
	}
}
