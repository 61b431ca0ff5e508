package tlsconfig

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"sync"
	"time"
)

// RevocationList is the certificate revocation list of one issuer.
type RevocationList struct {
	Issuer                 string
	ThisUpdate, NextUpdate time.Time // NextUpdate is zero if the list never expires

	delta   bool                  // it has only the changes since a complete list
	list    *pkix.CertificateList //nolint:staticcheck // see ParseRevocationList
	revoked map[string]time.Time  // by serial number
	signers sync.Map              // an issuer's public key -> whether it signed the list
}

// oidDeltaIndicator is the extension that marks a delta list (RFC 5280, section 5.2.4).
const oidDeltaIndicator = "2.5.29.27"

// ParseRevocationList parses a list in DER.
func ParseRevocationList(der []byte) (*RevocationList, error) {
	//nolint:staticcheck // x509.ParseRevocationList refuses version 1, which openssl ca writes
	list, err := x509.ParseDERCRL(der)
	if err != nil {
		return nil, err
	}
	var issuer pkix.Name
	content := &list.TBSCertList
	issuer.FillFromRDNSequence(&content.Issuer)
	l := &RevocationList{Issuer: issuer.String(), ThisUpdate: content.ThisUpdate,
		NextUpdate: content.NextUpdate, list: list, revoked: map[string]time.Time{}}
	for _, entry := range content.RevokedCertificates {
		l.revoked[entry.SerialNumber.String()] = entry.RevocationTime
	}
	for _, e := range content.Extensions {
		l.delta = l.delta || e.Id.String() == oidDeltaIndicator
	}
	return l, nil
}

func (l *RevocationList) signedBy(issuer *x509.Certificate) bool {
	key := string(issuer.RawSubjectPublicKeyInfo)
	signed, known := l.signers.Load(key)
	if !known {
		signed = issuer.CheckCRLSignature(l.list) == nil //nolint:staticcheck // as above
		l.signers.Store(key, signed)
	}
	return signed.(bool)
}

// checkRevocation checks a verified chain. As in Java, each certificate below the trusted one needs
// a current list of its issuer. A certificate that is itself trusted needs none, but is refused if
// it is listed.
func checkRevocation(lists []*RevocationList, chain []*x509.Certificate, now time.Time) error {
	if lists == nil {
		return nil
	}
	for i, c := range chain {
		trusted, issuer := i == len(chain)-1, fold(c.Issuer.String())
		var newest *RevocationList
		for _, l := range lists {
			if fold(l.Issuer) != issuer || !trusted && !l.signedBy(chain[i+1]) {
				continue
			}
			if at, ok := l.revoked[c.SerialNumber.String()]; ok {
				return fmt.Errorf("certificate %s was revoked on %s", Subject(c), Date(at))
			}
			if !l.delta && (newest == nil || l.ThisUpdate.After(newest.ThisUpdate)) {
				newest = l
			}
		}
		switch {
		case trusted:
		case newest == nil:
			return fmt.Errorf("certificate %s cannot be checked: crlPath has no revocation list of its"+
				" issuer %s; add a complete one", Subject(c), Subject(chain[i+1]))
		case !newest.NextUpdate.IsZero() && now.After(newest.NextUpdate):
			return fmt.Errorf("certificate %s cannot be checked: the revocation list of %s expired on"+
				" %s; renew it", Subject(c), Subject(chain[i+1]), Date(newest.NextUpdate))
		}
	}
	return nil
}
