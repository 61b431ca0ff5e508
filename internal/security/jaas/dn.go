package jaas

import (
	"encoding/asn1"
	"errors"
	"fmt"
	"slices"
	"strings"

	"hopwire/internal/base/charset"
)

// keywords are the attribute names that Java prints. Other attributes appear as OID.1.2.3.
var keywords = map[string]string{
	"2.5.4.3": "CN", "2.5.4.4": "SURNAME", "2.5.4.5": "SERIALNUMBER", "2.5.4.6": "C", "2.5.4.7": "L",
	"2.5.4.8": "ST", "2.5.4.9": "STREET", "2.5.4.10": "O", "2.5.4.11": "OU", "2.5.4.12": "T",
	"2.5.4.42": "GIVENNAME", "2.5.4.43": "INITIALS", "2.5.4.44": "GENERATION", "2.5.4.46": "DNQ",
	"0.9.2342.19200300.100.1.1": "UID", "0.9.2342.19200300.100.1.25": "DC",
	"1.2.840.113549.1.9.1": "EMAILADDRESS", "1.3.6.1.4.1.42.2.11.2.1": "IP",
}

type attribute struct {
	Type  asn1.ObjectIdentifier
	Value asn1.RawValue
}

// attributeSET is a relative distinguished name. The suffix makes encoding/asn1 expect a set.
type attributeSET []attribute

// distinguishedName formats a DER-encoded name as Java's getSubjectDN().getName() does. Go's own
// form differs in order, separators, keywords and quoting.
func distinguishedName(der []byte) (string, error) {
	var sets []attributeSET
	if _, err := asn1.Unmarshal(der, &sets); err != nil || len(sets) == 0 {
		return "", errors.New("the certificate has no valid subject")
	}
	var parts []string
	for _, set := range slices.Backward(sets) {
		var pairs []string
		for _, a := range set {
			keyword, known := keywords[a.Type.String()]
			if !known {
				keyword = "OID." + a.Type.String()
			}
			pairs = append(pairs, keyword+"="+attributeValue(a.Value))
		}
		parts = append(parts, strings.Join(pairs, " + "))
	}
	return strings.Join(parts, ", "), nil
}

func attributeValue(v asn1.RawValue) string {
	switch v.Tag {
	case asn1.TagUTF8String, asn1.TagPrintableString, asn1.TagIA5String, asn1.TagGeneralString:
		return quoteValue(string(v.Bytes))
	case asn1.TagT61String:
		return quoteValue(charset.Decode(v.Bytes, charset.Latin1))
	case asn1.TagBMPString:
		return quoteValue(charset.Decode(v.Bytes, "UTF-16BE"))
	}
	return fmt.Sprintf("#%x", v.FullBytes)
}

// quoteValue quotes a value that could be mistaken for several attributes. Java does not escape the
// quotes around a value that has its own; here they are, so that two subjects never look the same.
func quoteValue(text string) string {
	if !strings.ContainsAny(text, ",+=\n<>#;\\\"") && !strings.Contains(text, "  ") &&
		strings.Trim(text, " ") == text {
		return text
	}
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(text) + `"`
}
