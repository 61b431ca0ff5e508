package mysql

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"slices"

	client "github.com/go-sql-driver/mysql"

	"hopwire/internal/store/sqlstore"
)

// The servers' error numbers.
const (
	diskFull        = 1021
	databaseDenied  = 1044
	loginDenied     = 1045
	nullValue       = 1048
	unknownDatabase = 1049
	tableFull       = 1114
	hostDenied      = 1130
	tableDenied     = 1142
	unknownTable    = 1146
	binlogCacheFull = 1197 // max_binlog_cache_size
	lockTimeout     = 1205
	deadlock        = 1213 // in Galera also a conflict between two nodes
	manyRows        = 1242 // of a subquery; see requirePrimary
	pluginDenied    = 1698
	passwordExpired = 1862
	hookFailed      = 3100 // among other causes, group_replication_transaction_size_limit
	tlsRequired     = 3159
)

var (
	errReadOnly = errors.New("the server is read-only")
	errNoQuorum = errors.New("the Galera node has no quorum, or is still joining its cluster")
)

// errorNumber returns the number of an error that the server has sent, or 0.
func errorNumber(err error) uint16 {
	if e, ok := errors.AsType[*client.MySQLError](err); ok {
		return e.Number
	}
	return 0
}

// permanentClasses begin the SQLSTATE of errors in the data, the statement or the privileges. Most
// errors that end by themselves have only the general HY000.
var permanentClasses = []string{"21", "22", "23", "3D", "42", "45"}

// Transient implements sqlstore.Conn.
func (c *connection) Transient(err error) bool {
	if e, ok := errors.AsType[*client.MySQLError](err); ok {
		return !slices.Contains(permanentClasses, string(e.SQLState[:2]))
	}
	return c.Closed() || errors.Is(err, errReadOnly) || errors.Is(err, context.DeadlineExceeded) ||
		errors.Is(err, context.Canceled)
}

// blamesServer reports whether a call has failed on a server that may well accept the next
// connection, and fail again. A server that is gone or read-only is passed over anyway, and a lock
// is no fault of the server.
func (c *connection) blamesServer(err error) bool {
	switch errorNumber(err) {
	case 0:
		return errors.Is(err, context.DeadlineExceeded)
	case lockTimeout, deadlock:
		return false
	}
	return c.Transient(err)
}

// misconfigured reports whether connecting failed because of the settings.
func misconfigured(err error) bool {
	_, unverified := errors.AsType[*tls.CertificateVerificationError](err)
	_, wrong := errors.AsType[sqlstore.SettingsError](err)
	is := func(target error) bool { return errors.Is(err, target) }
	return unverified || wrong ||
		slices.Contains([]uint16{databaseDenied, loginDenied, unknownDatabase, hostDenied, pluginDenied,
			passwordExpired, tlsRequired}, errorNumber(err)) ||
		slices.ContainsFunc([]error{client.ErrNoTLS, client.ErrUnknownPlugin, client.ErrOldPassword,
			client.ErrCleartextPassword}, is)
}

// olderTLS adds the fix to the error of a handshake.
func olderTLS(err error) sqlstore.SettingsError {
	return sqlstore.SettingsError(err.Error() + "; " + sqlstore.OlderTLS + ": enable those on the" +
		" server, check tlsVersions, tlsCiphersuites and the client's certificate, or do without TLS by" +
		" sslMode=DISABLED in the URL")
}

// connectFailure words an error without the driver's advice, whose options a data source lacks.
func connectFailure(err error) string {
	dial, _ := errors.AsType[*net.OpError](err)
	_, unverified := errors.AsType[*tls.CertificateVerificationError](err)
	switch {
	case unverified:
		return err.Error() + "; check trustCertificateKeyStoreUrl and sslMode of the data source"
	case errors.Is(err, client.ErrCleartextPassword):
		return "the account wants its password in plain text: set sslMode=VERIFY_IDENTITY in the URL"
	case errors.Is(err, client.ErrOldPassword):
		return "the account has a password hash from before MySQL 4.1: set its password again"
	case errors.Is(err, context.DeadlineExceeded):
		return "it does not answer"
	case dial != nil && dial.Op == "dial":
		return dial.Err.Error()
	}
	return err.Error()
}
