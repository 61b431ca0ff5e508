package schema

// sslContext is the element with the files for TLS.
var sslContext = &Element{Name: "sslContext", Doc: "keys and certificates for TLS",
	Attributes: []Attribute{
		attr("keyStore", Text, "", Supported,
			"the file with the broker's private key and certificates: JKS, PKCS#12 or PEM"),
		attr("keyStorePassword", Text, "", Supported, "the password of the key store"),
		attr("keyStoreKeyPassword", Text, "", Supported,
			"the password of the private key. By default keyStorePassword"),
		attr("keyFile", Text, "", Supported,
			"the private key in PEM, if keyStore has only the certificates").own(),
		attr("trustStore", Text, "", Supported,
			"the file with the trusted certificates: JKS, PKCS#12 or PEM"),
		attr("trustStorePassword", Text, "", Supported, "the password of the trust store"),
		attr("crlPath", Text, "", Supported, "the file with the revocation lists: PEM or DER"),
		attr("keyStoreType", Text, "jks", NoEffect, "the file's content decides"),
		attr("trustStoreType", Text, "jks", NoEffect, "the file's content decides"),
		attr("keyStoreAlgorithm", Text, "", NoEffect, ""),
		attr("trustStoreAlgorithm", Text, "", NoEffect, ""),
		attr("secureRandomAlgorithm", Text, "SHA1PRNG", NoEffect, ""),
		attr("secureRandom", Object, "", NoEffect, ""),
		attr("protocol", Text, "TLS", NoEffect, "enabledProtocols in a URI selects the versions"),
		missing("provider", Text, "", differs("Go's TLS is used, not a security provider of Java",
			removeIt)),
	}, Properties: []Property{
		missingChild("keyManagers", noJavaCode),
		missingChild("trustManagers", noJavaCode).with(Restricts),
		missingChild("SSLContext", noJavaCode).with(Restricts),
		missingChild("sSLContext", noJavaCode).with(Restricts), // as XBean spells it
	}}

// clientAuthOptions are the options of a listener that may stand without a prefix.
var clientAuthOptions = []Attribute{
	{Name: "needClientAuth", Type: Bool, Default: "false", Guards: true,
		Doc: "with TLS, refuses clients without a trusted certificate"},
	attr("wantClientAuth", Bool, "false", Supported,
		"with TLS, asks clients for a certificate, and verifies one that they present"),
}

// tlsOptions returns the options that both sides have. prefix is put before their names.
func tlsOptions(prefix, verifyByDefault string) []Attribute {
	return []Attribute{
		attr(prefix+"enabledCipherSuites", Text, "", Supported,
			"the TLS cipher suites, by their Java names and separated by commas"),
		attr(prefix+"enabledProtocols", Text, "", Supported, "TLSv1.2, TLSv1.3 or both"),
		attr(prefix+"verifyHostName", Bool, verifyByDefault, Supported,
			"with TLS, the peer's certificate must be for its host"),
	}
}
