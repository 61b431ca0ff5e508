package tlsconfig

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"
)

// Failure is a failed handshake.
type Failure struct {
	Reason string // the cause, and what to do about it
	Err    error  // the error of crypto/tls or of the socket
}

func (f *Failure) Error() string { return "TLS handshake failed: " + f.Reason }

// Unwrap returns Err.
func (f *Failure) Unwrap() error { return f.Err }

// Alert returns the description of the alert if err is one that the peer has sent, or else "".
func Alert(err error) string {
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "remote error" {
		return strings.TrimPrefix(op.Err.Error(), "tls: ")
	}
	return ""
}

// PlainText reports whether a handshake failed because the peer does not speak TLS.
func PlainText(err error) bool {
	header, ok := errors.AsType[tls.RecordHeaderError](err)
	return ok && header.Conn != nil
}

// NothingInCommon reports whether a client's handshake has failed for lack of a common version or
// cipher suite, after the server had agreed to TLS.
func NothingInCommon(err error) bool {
	switch Alert(err) {
	case "protocol version not supported", "handshake failure", "insufficient security level":
		return true
	}
	// MySQL 5.7.20 answers a hello that it cannot serve with an error packet in plain text.
	return PlainText(err) || strings.Contains(err.Error(), "server selected unsupported protocol")
}

// Explain returns the cause of a failed handshake. err may also come from a client's first read,
// because in TLS 1.3 the client learns only then that its certificate was refused.
func (h *Handshake) Explain(err error) *Failure {
	return &Failure{Reason: h.reason(err), Err: err}
}

const (
	noVersion = "no common TLS version; Hopwire needs TLS 1.2 or 1.3, so check enabledProtocols on" +
		" both sides"
	noSuite = "no common cipher suite; check enabledCipherSuites on both sides"
)

func (h *Handshake) reason(err error) string {
	text := strings.TrimPrefix(err.Error(), "tls: ")
	switch alert := Alert(err); {
	case h.refusal != nil:
		return h.refusal.Error()
	case alert != "":
		return h.explainAlert(alert)
	case PlainText(err) && h.Server:
		return "plain text on a TLS port; the peer must connect with ssl://"
	case PlainText(err):
		return "TLS on a plain port: the peer answers in plain text; use tcp://, or the peer's ssl port"
	case strings.Contains(text, "didn't provide a certificate"):
		return errNoCertificate.Error()
	case strings.HasPrefix(text, "failed to parse") && strings.Contains(text, "x509: "):
		_, cause, _ := strings.Cut(text, "x509: ")
		return "the peer's certificate, or one in its chain, is malformed (" + shown(cause) + "); " +
			ParseFix
	case strings.Contains(text, "unsupported public key"),
		strings.Contains(text, "unsupported type of public key"):
		return "the peer's certificate has a key for Ed448, RSASSA-PSS or another algorithm that is" +
			" not supported; " + keyFix
	case strings.Contains(text, "unsupported versions"), strings.Contains(text, "protocol version"):
		return noVersion
	case strings.Contains(text, "no cipher suite"):
		return noSuite
	case strings.Contains(text, "bad record MAC") && h.Server:
		// OpenSSL sends its alert unencrypted when it refuses a certificate in TLS 1.3.
		return "the peer aborted, probably because it does not accept " + h.own()
	}
	return shown(text)
}

func (h *Handshake) explainAlert(alert string) string {
	refused := strings.Contains(alert, "certificate")
	anonymous := h.asked && (h.presented == nil || len(h.presented.Certificate) == 0)
	switch {
	case alert == "protocol version not supported":
		return noVersion
	case anonymous && len(h.Config.Certificates) == 0:
		return "no client certificate, but the peer requires one; configure a key store"
	case anonymous:
		return "no client certificate: the peer requires one, and does not trust the issuer of " +
			h.own() + "; add the issuer to the peer's trust store"
	case refused:
		return fmt.Sprintf("the peer refused %s (%s); the peer's log says why", h.own(), alert)
	case alert == "handshake failure" && !h.asked && !h.Server:
		return "the peer found no common cipher suite, or has no certificate; check" +
			" enabledCipherSuites on both sides, and the peer's key store"
	}
	return "the peer aborted with the alert \"" + alert + "\"; the peer's log says why"
}

// own describes this side's certificate, with its expiry if that is past.
func (h *Handshake) own() string {
	c := h.presented
	if (c == nil || c.Leaf == nil) && len(h.Config.Certificates) == 1 {
		c = &h.Config.Certificates[0]
	}
	switch {
	case c == nil || c.Leaf == nil:
		return "our certificate"
	case time.Now().After(c.Leaf.NotAfter):
		return "our certificate " + Subject(c.Leaf) + ", which expired on " + Date(c.Leaf.NotAfter)
	}
	return "our certificate " + Subject(c.Leaf)
}
