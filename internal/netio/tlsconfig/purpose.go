package tlsconfig

import (
	"crypto/x509"
	"encoding/asn1"
	"fmt"
	"slices"
)

// checkPurpose fails unless the key usage and Netscape's certificate type allow an issued
// certificate for one side of a connection. Package x509 checks the extended key usage only.
func checkPurpose(c *x509.Certificate, use x509.ExtKeyUsage) error {
	usage, netscapeBit := x509.KeyUsageDigitalSignature, 0
	if use == x509.ExtKeyUsageServerAuth {
		usage, netscapeBit = usage|x509.KeyUsageKeyEncipherment, 1 // the latter for TLS_RSA_*
	}
	if extension(c, oidKeyUsage) != nil && c.KeyUsage&usage == 0 {
		return fmt.Errorf("the key usage of certificate %s does not allow TLS; issue it with"+
			" digitalSignature", Subject(c))
	}
	der := extension(c, oidNetscapeType)
	if der == nil {
		return nil
	}
	var types asn1.BitString
	if _, err := asn1.Unmarshal(der, &types); err != nil || types.At(netscapeBit) == 0 {
		return fmt.Errorf("the nsCertType of certificate %s does not allow this side of a connection;"+
			" issue it without that extension", Subject(c))
	}
	return nil
}

// allowsUse reports whether a certificate's extended key usage, if it has one, includes use.
func allowsUse(c *x509.Certificate, use x509.ExtKeyUsage) bool {
	return len(c.ExtKeyUsage)+len(c.UnknownExtKeyUsage) == 0 || slices.Contains(c.ExtKeyUsage, use) ||
		slices.Contains(c.ExtKeyUsage, x509.ExtKeyUsageAny)
}

// unknownCritical returns the critical extensions that neither package x509 nor this one knows.
func unknownCritical(c *x509.Certificate) []asn1.ObjectIdentifier {
	return slices.DeleteFunc(slices.Clone(c.UnhandledCriticalExtensions),
		func(id asn1.ObjectIdentifier) bool {
			return slices.Contains([]string{oidAlternativeName, oidNameConstraints, oidNetscapeType},
				id.String())
		})
}
