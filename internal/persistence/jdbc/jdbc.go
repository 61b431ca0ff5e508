// Package jdbc turns the data source of a jdbcPersistenceAdapter into the settings of a Go driver,
// so that Hopwire connects as the JDBC driver would. It opens no connection itself.
package jdbc

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"hopwire/internal/config"
	"hopwire/internal/config/datasource"
	"hopwire/internal/netio/tlsconfig"
	"hopwire/internal/netio/tlsconfig/keystore"
)

// neutral overrides each PG* variable that pgx would act on while it parses. The user and the
// password keep it from looking at the account and at ~/.pgpass.
const neutral = "host=localhost port=5432 user=- password=- connect_timeout=0 sslmode=disable " +
	"sslcert='' sslkey='' sslrootcert='' sslcertmode=allow sslnegotiation=postgres " +
	"target_session_attrs=any min_protocol_version=3.0 max_protocol_version=3.0 " +
	"channel_binding=prefer require_auth=''"

// keepAlive is the period of TCP's probes, which find a server that has vanished.
const keepAlive = 15 * time.Second

// ConnConfig returns the settings for connections to the first of a database's hosts that accepts
// writes. PG* variables, ~/.pgpass and service files have no effect. The schema is left to the
// statements, because a pooler may drop it. It fails if a certificate or key cannot be read.
func ConnConfig(d *config.Database) (*pgx.ConnConfig, error) {
	c, err := pgx.ParseConfig(neutral)
	if err != nil { // no connection string can override this one variable
		return nil, errors.New("the variable PGSERVICE names an unknown service; unset it, because " +
			"Hopwire takes the database's settings from its data source")
	}
	c.Database, c.User, c.Password = d.Name, d.User, d.Password
	c.ConnectTimeout = d.ConnectTimeout
	c.DialFunc = (&net.Dialer{KeepAlive: keepAlive}).DialContext
	c.ValidateConnect = pgconn.ValidateConnectTargetSessionAttrsReadWrite
	c.ChannelBinding = cmp.Or(d.TLS.ChannelBinding, c.ChannelBinding)
	c.RuntimeParams = map[string]string{"application_name": cmp.Or(d.Application, "hopwire")}
	if d.Options != "" {
		c.RuntimeParams["options"] = d.Options
	}
	if d.TLS.Direct {
		c.SSLNegotiation = "direct"
	}
	keys, err := openKeys(d)
	if err != nil {
		return nil, err
	}
	var attempts []*pgconn.FallbackConfig
	for _, h := range d.Hosts {
		for _, t := range encryptions(d.TLS, keys, h.Name) {
			attempts = append(attempts, &pgconn.FallbackConfig{Host: h.Name, Port: h.Port, TLSConfig: t})
		}
	}
	if len(attempts) == 0 {
		return nil, errors.New("the data source has no host")
	}
	first := attempts[0]
	c.Host, c.Port, c.TLSConfig, c.Fallbacks = first.Host, first.Port, first.TLSConfig, attempts[1:]
	return c, nil
}

// encryptions returns the ways to connect to one host, in order; nil is plain text.
func encryptions(t datasource.TLS, keys *keystore.Context, host string) []*tls.Config {
	c := encryption(t, keys, host)
	c.NextProtos = []string{"postgresql"}
	switch t.Mode {
	case datasource.Disable:
		return []*tls.Config{nil}
	case datasource.Allow:
		return []*tls.Config{nil, c}
	case datasource.Prefer:
		return []*tls.Config{c, nil}
	}
	return []*tls.Config{c}
}

func openKeys(d *config.Database) (*keystore.Context, error) {
	keys, err := keystore.Open(d.TLS.Files)
	if err != nil {
		return nil, fmt.Errorf("%w; %s", d.KeyError(err), d.KeyErrorFix())
	}
	return keys, nil
}

// encryption returns the configuration of all TLS connections to one host.
func encryption(t datasource.TLS, keys *keystore.Context, host string) *tls.Config {
	listed := tlsconfig.Client(keys.Credentials(),
		tlsconfig.Options{Protocols: t.Protocols, CipherSuites: t.CipherSuites}, host).Config
	c := &tls.Config{ServerName: host, MinVersion: listed.MinVersion, MaxVersion: listed.MaxVersion,
		CipherSuites:       listed.CipherSuites,
		InsecureSkipVerify: true} // VerifyConnection applies Java's rules instead
	// A tlsconfig.Handshake serves one connection, and this configuration serves all.
	handshake := func() *tls.Config {
		keys.Refresh()
		if t.Mode == datasource.VerifyFull {
			return tlsconfig.DirectoryClient(keys.Credentials(), host)
		}
		return tlsconfig.Client(keys.Credentials(), tlsconfig.Options{SkipServerName: true}, host).Config
	}
	c.GetClientCertificate = func(r *tls.CertificateRequestInfo) (*tls.Certificate, error) {
		return handshake().GetClientCertificate(r)
	}
	if t.Mode.Verifies() {
		c.VerifyConnection = func(s tls.ConnectionState) error {
			if err := handshake().VerifyConnection(s); err != nil { // its type marks it as no outage
				return &tls.CertificateVerificationError{UnverifiedCertificates: s.PeerCertificates, Err: err}
			}
			return nil
		}
	}
	return c
}
