package postgres

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
)

// PostgreSQL's error codes.
const (
	divisionByZero        = "22012"
	notNullViolation      = "23502"
	uniqueViolation       = "23505"
	insufficientPrivilege = "42501"
	duplicateObject       = "42710"
	duplicateTable        = "42P07"
	lockNotAvailable      = "55P03"
	diskFull              = "53100"
	unknownDatabase       = "3D000"
	invalidAuthorization  = "28" // a class
)

// transientStates begin the codes of errors that may end by themselves: connection failures, a
// read-only server, deadlocks, a lack of resources, lock timeouts, shutdowns, and I/O errors.
var transientStates = []string{"08", "25", "40", "53", "55", "57", "58"}

// sqlState returns the code of an error that the server has sent, or "".
func sqlState(err error) string {
	if e, ok := errors.AsType[*pgconn.PgError](err); ok {
		return e.Code
	}
	return ""
}

// Transient implements sqlstore.Conn.
func (c *connection) Transient(err error) bool {
	if code := sqlState(err); code != "" {
		return slices.Contains(transientStates, code[:min(2, len(code))])
	}
	return c.Closed() || pgconn.Timeout(err) || errors.Is(err, context.Canceled)
}

// misconfigured reports whether connecting failed because of the settings, so that a starting
// broker should not wait.
func misconfigured(err error) bool {
	code := sqlState(err)
	_, unverified := errors.AsType[*tls.CertificateVerificationError](err)
	_, untrusted := errors.AsType[x509.UnknownAuthorityError](err)
	return strings.HasPrefix(code, invalidAuthorization) || code == unknownDatabase || unverified ||
		untrusted
}

// oneLine returns the text of an error. pgx gives each address that it has tried a line of its own.
func oneLine(err error) string {
	if e, ok := errors.AsType[*pgconn.ConnectError](err); ok && e.Unwrap() != nil {
		err = e.Unwrap()
	}
	lines := slices.Compact(strings.Split(err.Error(), "\n"))
	// With sslmode=prefer, a server without TLS is tried again in plain text. That attempt says more.
	noTLS := func(line string) bool { return strings.HasSuffix(line, "server refused TLS connection") }
	if others := slices.DeleteFunc(slices.Clone(lines), noTLS); len(others) > 0 {
		lines = others
	}
	for i := range lines {
		lines[i] = strings.TrimSpace(lines[i])
	}
	return strings.Join(lines, "; ")
}
