package tlsconfig

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strings"
)

// Object identifiers of RFC 5280, and Netscape's.
const (
	oidCommonName      = "2.5.4.3"
	oidEmailAddress    = "1.2.840.113549.1.9.1"
	oidKeyUsage        = "2.5.29.15"
	oidAlternativeName = "2.5.29.17"
	oidNameConstraints = "2.5.29.30"
	oidNetscapeType    = "2.16.840.1.113730.1.1"
)

// The kinds of a GeneralName (RFC 5280, section 4.2.1.6).
const (
	emailName     = 1
	dnsName       = 2
	directoryName = 4
	uriName       = 6
	ipName        = 7
)

// extension returns the value of a certificate's extension, or nil.
func extension(c *x509.Certificate, oid string) []byte {
	for _, e := range c.Extensions {
		if e.Id.String() == oid {
			return e.Value
		}
	}
	return nil
}

// fold removes what RFC 5280, section 7.1, ignores in a name: case and repeated white space.
func fold(text string) string { return strings.ToLower(strings.Join(strings.Fields(text), " ")) }

// canonical returns the parts of a distinguished name in a form that is the same for all spellings
// and string types. A name that cannot be decoded equals only itself.
func canonical(der []byte) []string {
	if parts, ok := decodeName(der); ok {
		return parts
	}
	return []string{string(der)}
}

func decodeName(der []byte) (parts []string, ok bool) {
	var sequence pkix.RDNSequence
	if _, err := asn1.Unmarshal(der, &sequence); err != nil {
		return nil, false
	}
	for _, set := range sequence {
		var pairs []string
		for _, a := range set {
			text, isText := a.Value.(string)
			if !isText {
				return nil, false
			}
			pairs = append(pairs, fmt.Sprintf("%s=%q", a.Type, fold(text)))
		}
		slices.Sort(pairs)
		parts = append(parts, strings.Join(pairs, "+"))
	}
	return parts, true
}

// NamesIssuer reports whether a certificate names another as its issuer, in any spelling. It checks
// no signature.
func NamesIssuer(c, issuer *x509.Certificate) bool {
	// The first comparison is cheap, and a trust store may have thousands of entries.
	return fold(c.Issuer.CommonName) == fold(issuer.Subject.CommonName) &&
		slices.Equal(canonical(c.RawIssuer), canonical(issuer.RawSubject))
}

// nameConstraints is the extension of RFC 5280, section 4.2.1.10.
type nameConstraints struct {
	Permitted []subtree `asn1:"optional,tag:0"`
	Excluded  []subtree `asn1:"optional,tag:1"`
}

type subtree struct{ Base asn1.RawValue }

// checkConstraints applies the name constraints of a chain's authorities. Package x509 applies them
// to alternative names only, but it is the subject that logs in.
func checkConstraints(chain []*x509.Certificate) error {
	for i, authority := range chain {
		der := extension(authority, oidNameConstraints)
		if der == nil {
			continue
		}
		var constraints nameConstraints
		_, err := asn1.Unmarshal(der, &constraints)
		for j, c := range chain[:i] {
			if j > 0 && NamesIssuer(c, c) { // an authority's new key, which RFC 5280 exempts
				continue
			}
			// Java ignores the constraints of a trusted authority, so those are not extended to names
			// that the subject only implies.
			names, malformed := namesOf(c, i < len(chain)-1)
			if err != nil || malformed != nil || !constraints.allow(names) {
				return constraintError(authority, c)
			}
		}
	}
	return nil
}

func constraintError(authority, c *x509.Certificate) error {
	return fmt.Errorf("the name constraints of CA %s do not allow the names of certificate %s;"+
		" issue it with names that they allow, or from another CA", Subject(authority), Subject(c))
}

// hostLike matches a common name that stands for a host.
var hostLike = regexp.MustCompile(`^(\*\.)?[[:alnum:]][[:alnum:]-]*(\.[[:alnum:]][[:alnum:]-]*)*$`)

// namesOf returns a certificate's subject and alternative names. With implied, as in Java, the
// subject's common name and e-mail address stand in for alternative names that are missing.
func namesOf(c *x509.Certificate, implied bool) (names []asn1.RawValue, err error) {
	alternative := extension(c, oidAlternativeName)
	if alternative != nil {
		if _, err := asn1.Unmarshal(alternative, &names); err != nil {
			return nil, err
		}
	}
	add := func(kind int, value []byte) {
		names = append(names, asn1.RawValue{Tag: kind, Bytes: value})
	}
	if len(c.Subject.Names) > 0 {
		add(directoryName, c.RawSubject)
	}
	for _, a := range c.Subject.Names {
		text, _ := a.Value.(string)
		switch oid, ip := a.Type.String(), net.ParseIP(text); {
		case !implied:
		case oid == oidEmailAddress && alternative == nil:
			add(emailName, []byte(text))
		case oid != oidCommonName:
		case ip != nil && len(c.IPAddresses) == 0:
			add(ipName, ip)
		case ip == nil && len(c.DNSNames) == 0 && hostLike.MatchString(text):
			add(dnsName, []byte(text))
		}
	}
	return names, nil
}

// allow reports whether no name is excluded, and each is permitted if any of its kind is.
func (n nameConstraints) allow(names []asn1.RawValue) bool {
	for _, name := range names {
		ofKind := func(s subtree) bool { return s.Base.Tag == name.Tag }
		covers := func(s subtree) bool { return ofKind(s) && within(name, s.Base.Bytes) }
		if name.Tag == directoryName && slices.ContainsFunc(n.Excluded, ofKind) {
			if _, ok := decodeName(name.Bytes); !ok { // it would match nothing
				return false
			}
		}
		switch restricted := slices.ContainsFunc(n.Permitted, ofKind); name.Tag {
		case uriName: // package x509 has checked it
		case emailName, dnsName, directoryName, ipName:
			if slices.ContainsFunc(n.Excluded, covers) ||
				restricted && !slices.ContainsFunc(n.Permitted, covers) {
				return false
			}
		default: // there are no rules for comparing these
			if restricted || slices.ContainsFunc(n.Excluded, ofKind) {
				return false
			}
		}
	}
	return true
}

// within reports whether a name is in a subtree of its kind.
func within(name asn1.RawValue, base []byte) bool {
	text, suffix := strings.ToLower(string(name.Bytes)), strings.ToLower(string(base))
	switch {
	case name.Tag == directoryName:
		parts, prefix := canonical(name.Bytes), canonical(base)
		return len(parts) >= len(prefix) && slices.Equal(parts[:len(prefix)], prefix)
	case name.Tag == ipName:
		half := len(base) / 2
		return (&net.IPNet{IP: base[:half], Mask: base[half:]}).Contains(name.Bytes)
	case suffix == "", suffix[0] == '.':
		return strings.HasSuffix(text, suffix)
	case name.Tag == emailName: // a mailbox, or all mailboxes of one host
		return text == suffix || strings.HasSuffix(text, "@"+suffix)
	}
	return text == suffix || strings.HasSuffix(text, "."+suffix)
}
