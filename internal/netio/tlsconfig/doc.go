// Package tlsconfig makes TLS behave as it does in ActiveMQ. It knows no protocol and opens no file
// or socket.
//
// [Options] are the TLS options of a URI, and [Credentials] are the keys and the trust of an
// <sslContext>. Package keystore reads the latter from files. For each connection, [Server],
// [Client] or [ClientOf] returns a [Handshake]: the tls.Config to use, the peer's verified chain,
// and a plain explanation of a failure. Package transport runs the handshakes.
//
// Certificates are verified here instead of by crypto/tls, because Java's rules differ: a host name
// may be in the common name, a certificate that is itself in the trust store is accepted even after
// it has expired, key usage counts, name constraints cover the subject, and revocation lists apply.
// Package x509 still parses the certificates, builds the chains and checks the signatures.
package tlsconfig
