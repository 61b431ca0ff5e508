package tlsconfig

import (
	"bytes"
	"cmp"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"hopwire/internal/base/advice"
)

// explainUntrusted turns the error of x509's Verify into one that names the certificate which must
// be replaced. x509 often names the peer's own, or only says that it has found no chain.
func (c *Credentials) explainUntrusted(presented []*x509.Certificate, use x509.ExtKeyUsage,
	err error, now time.Time) error {
	leaf := presented[0]
	path, anchored := c.pathByNames(presented)
	if invalid, ok := errors.AsType[x509.CertificateInvalidError](err); ok {
		constrained := slices.IndexFunc(path[1:], func(a *x509.Certificate) bool {
			return extension(a, oidNameConstraints) != nil
		})
		switch c := invalid.Cert; {
		case invalid.Reason == x509.Expired && now.Before(c.NotBefore):
			return fmt.Errorf("certificate %s is not valid before %s; check the clocks", Subject(c),
				Date(c.NotBefore))
		case invalid.Reason == x509.Expired:
			return fmt.Errorf("certificate %s expired on %s; renew it", Subject(c), Date(c.NotAfter))
		case invalid.Reason == x509.CANotAuthorizedForThisName && constrained >= 0:
			return cmp.Or(checkConstraints(path), constraintError(path[1+constrained], leaf))
		}
	}
	_, unknown := errors.AsType[x509.UnknownAuthorityError](err)
	_, noRoots := errors.AsType[x509.SystemRootsError](err)
	if flaw := flawOf(path, anchored, use); flaw != nil && (anchored || !unknown && !noRoots) {
		return flaw
	}
	switch last := presented[len(presented)-1]; {
	case !unknown && !noRoots:
		return fmt.Errorf("certificate %s is not accepted: %s", Subject(leaf), shown(err.Error()))
	case strings.Contains(err.Error(), "insecure algorithm"):
		return fmt.Errorf("certificate %s or its issuer is signed with SHA-1 or MD5; issue it again"+
			" with SHA-256", Subject(leaf))
	case bytes.Equal(leaf.RawIssuer, leaf.RawSubject):
		return fmt.Errorf("unknown issuer: certificate %s is self-signed; add it to the trust store",
			Subject(leaf))
	default:
		return fmt.Errorf("unknown issuer %q of certificate %s; add the issuer to the trust store",
			shown(last.Issuer.String()), Subject(leaf))
	}
}

// pathByNames returns the chain that the names of the issuers suggest, and whether it ends in the
// trust store. It is not verified.
func (c *Credentials) pathByNames(presented []*x509.Certificate) (path []*x509.Certificate,
	anchored bool) {
	path = []*x509.Certificate{presented[0]}
	for len(path) <= maxChain {
		last := path[len(path)-1]
		isIssuer := func(a *x509.Certificate) bool {
			return canIssue(a) && NamesIssuer(last, a) && !slices.Contains(path, a) &&
				(last.AuthorityKeyId == nil || a.SubjectKeyId == nil ||
					bytes.Equal(last.AuthorityKeyId, a.SubjectKeyId))
		}
		if i := slices.IndexFunc(c.Anchors, isIssuer); i >= 0 {
			return append(path, c.Anchors[i]), true
		}
		i := slices.IndexFunc(presented, isIssuer)
		if i < 0 {
			break
		}
		path = append(path, presented[i])
	}
	return path, false
}

// flawOf returns why x509 refuses a member of a path, or nil. An authority's flaw comes first,
// because it may be the cause of those below it.
func flawOf(path []*x509.Certificate, anchored bool, use x509.ExtKeyUsage) error {
	for i, c := range slices.Backward(path) {
		role := "certificate"
		if i > 0 {
			role = "CA"
		}
		var flaw error
		switch isAnchor := anchored && i == len(path)-1; {
		case i > 0 && c.BasicConstraintsValid && c.MaxPathLen >= 0 && i-1 > c.MaxPathLen:
			flaw = fmt.Errorf("allows %d CAs below it, and the chain has %d; issue it with a"+
				" greater pathlen, or trust the CA below it", c.MaxPathLen, i-1)
		case isAnchor:
			flaw = ownFlaw(c, use)
		default:
			flaw = cmp.Or(ownFlaw(c, use), signatureFlaw(c))
		}
		if flaw != nil {
			return fmt.Errorf("%s %s %w", role, Subject(c), flaw)
		}
	}
	return nil
}

// ownFlaw says why no chain with a certificate is accepted for a use, or returns nil.
func ownFlaw(c *x509.Certificate, use x509.ExtKeyUsage) error {
	var key struct{ Algorithm pkix.AlgorithmIdentifier }
	switch unknown := unknownCritical(c); {
	case len(unknown) > 0:
		return advice.New("has the unknown critical extension "+shown(unknown[0].String()),
			"issue it without, or with the extension not critical")
	case !allowsUse(c, use):
		return advice.New("has an extended key usage that does not allow this side of a connection",
			"issue it for serverAuth and clientAuth")
	case c.PublicKeyAlgorithm == x509.UnknownPublicKeyAlgorithm, c.PublicKeyAlgorithm == x509.DSA:
		_, _ = asn1.Unmarshal(c.RawSubjectPublicKeyInfo, &key) // x509 has parsed it
		return advice.New("has a key for "+algorithmName(key.Algorithm)+", which is not supported",
			keyFix)
	}
	return nil
}

const keyFix = "issue it with an RSA, EC or Ed25519 key"

// signatureFlaw names a signature algorithm that x509 does not have, or returns nil.
func signatureFlaw(c *x509.Certificate) error {
	if c.SignatureAlgorithm != x509.UnknownSignatureAlgorithm {
		return nil
	}
	var signed struct {
		Content   asn1.RawValue
		Algorithm pkix.AlgorithmIdentifier
	}
	_, _ = asn1.Unmarshal(c.Raw, &signed) // x509 has parsed it
	name, fix := algorithmName(signed.Algorithm), "sign it again with SHA-256 and RSA or ECDSA"
	if name == pss {
		name += " with an unusual salt or hash"
		fix += ", or with -sigopt rsa_pss_saltlen:digest"
	}
	return advice.New("is signed with "+name+", which is not supported", fix)
}

const pss = "RSASSA-PSS"

func algorithmName(a pkix.AlgorithmIdentifier) string {
	oid := a.Algorithm.String()
	return cmp.Or(map[string]string{"1.2.840.113549.1.1.10": pss, "1.3.101.113": "Ed448",
		"1.2.840.113549.1.1.14": "SHA-224 and RSA", "1.2.840.10045.4.3.1": "SHA-224 and ECDSA",
		"1.2.840.10040.4.1": "DSA"}[oid], "the algorithm "+shown(oid))
}

// ParseFix says how to replace a certificate that package x509 cannot parse.
const ParseFix = "issue it again with its subject in UTF8String (OpenSSL: string_mask = utf8only)" +
	" and well-formed alternative names in ASCII"

// Concern is something to know about an entry of a trust store.
type Concern struct {
	Text, Consequence, Fix string
	// Differs is set if Java accepts certificates that are refused here.
	Differs bool
}

// Review returns the concern about a trusted certificate, or nil. use is what peers present their
// certificates for.
func Review(anchor *x509.Certificate, use x509.ExtKeyUsage) *Concern {
	differs := func(flaw error, consequence string) *Concern {
		a := advice.Of(flaw)
		return &Concern{"CA " + Subject(anchor) + " " + a.Text, consequence, a.Fix, true}
	}
	const beyond = "certificates beyond it are refused, while ActiveMQ accepts them"
	switch isRoot := NamesIssuer(anchor, anchor); {
	case anchor.Version < 3:
		return &Concern{Text: "certificate " + Subject(anchor) + " has X.509 version 1",
			Consequence: "as in ActiveMQ, its owner can issue certificates for any subject, and so log in" +
				" as anyone",
			Fix: "unless it is a CA, issue it again with basicConstraints=CA:FALSE"}
	case !anchor.IsCA:
	case ownFlaw(anchor, use) != nil:
		return differs(ownFlaw(anchor, use),
			"the certificates that it has issued are refused, while ActiveMQ accepts them")
	case signatureFlaw(anchor) != nil:
		return differs(signatureFlaw(anchor),
			"the certificates that it has signed in the same way are refused, while ActiveMQ accepts them")
	case extension(anchor, oidNameConstraints) != nil:
		return differs(advice.New("has a name constraint", "check the names that it has issued"), beyond)
	case isRoot && anchor.MaxPathLenZero:
		return differs(advice.New("has a path length of 0",
			"trust the CAs below it, if there are any"), beyond)
	}
	return nil
}
