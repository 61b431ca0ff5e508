// Package keystore reads the key store, trust store and revocation lists of an <sslContext>, and
// reads them again when they change.
//
// A store may be JKS, PKCS#12 or PEM. Its content decides which, because Java too opens either of
// its formats whatever type is declared. [Open] returns a [Context], which supplies the current
// tlsconfig.Credentials. Its owner calls [Context.Refresh] periodically.
package keystore
