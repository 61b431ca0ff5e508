package postgres

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"hopwire/internal/domain/message"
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

// isTransient reports whether an attempt that failed on conn should be repeated on a new one.
func isTransient(err error, conn *connection) bool {
	if code := sqlState(err); code != "" {
		return slices.Contains(transientStates, code[:min(2, len(code))])
	}
	return conn.pgx.IsClosed() || errors.Is(err, errLagging) || pgconn.Timeout(err) ||
		errors.Is(err, context.Canceled)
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

// errLagging is the failure of a read that has not seen this broker's last commit.
var errLagging = errors.New("a read has reached a standby that lags behind")

// lostWritesError is a database that lacks that many of this broker's commits.
type lostWritesError int64

func (e lostWritesError) Error() string {
	return fmt.Sprintf("the database has lost the last %d confirmed writes, as after a restore"+
		" or the promotion of an asynchronous replica; start the broker again to go on without them",
		int64(e))
}

var errClosed = message.Errorf(message.Unavailable, "store: it is closed")

func internal(format string, args ...any) error {
	return message.Errorf(message.Internal, "store: "+format, args...)
}

func corrupt(what string, err error) error {
	return message.Errorf(message.Corrupt, "store: %s is damaged: %w", what, err)
}
