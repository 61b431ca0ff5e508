// Package ldap checks passwords and finds groups in a directory, with the options of ActiveMQ's
// LDAPLoginModule. A login opens a connection, searches the user's entry as the broker's account,
// binds as that entry, and searches its groups as the broker's account again.
//
// Permissions (permissions.go) keeps a copy of the permissions in a directory, for both of
// ActiveMQ's LDAP authorization maps. Each load opens a connection and reads all of them.
package ldap

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	goldap "github.com/go-ldap/ldap/v3"

	"hopwire/internal/broker/access"
)

const (
	loginTimeout   = 10 * time.Second // for a whole login, including the wait for a connection
	connectTimeout = 4 * time.Second  // for one server to accept the connection and the account
	maxConnections = 16
	maxGroups      = 10_000 // of one user
	maxNameBytes   = 1024
)

var (
	errNoSuchUser    = errors.New("the directory has no such user")
	errTooManyGroups = fmt.Errorf("the user is in more than %d groups", maxGroups)
)

// Directory is the directory of one login module. It is safe for concurrent use.
type Directory struct {
	settings
	tlsConfig   TLSConfig
	connections chan struct{} // holds one value for each open connection
	lookupSRV   srvLookup
	failures    failures
}

// TLSConfig returns the configuration for one ldaps connection to a host.
type TLSConfig func(host string) (*tls.Config, error)

// New validates the options of a login module, and does not connect.
func New(options map[string]string, tlsConfig TLSConfig) (*Directory, error) {
	s, err := parseOptions(options)
	if err != nil {
		return nil, err
	}
	return &Directory{settings: s, tlsConfig: tlsConfig, lookupSRV: net.DefaultResolver.LookupSRV,
		connections: make(chan struct{}, maxConnections)}, nil
}

// Login checks a password and returns the user's groups. The error is meant for the broker's log.
// It is an *access.Outage if the directory has given no verdict.
func (d *Directory) Login(ctx context.Context, user, password string) ([]string, error) {
	switch {
	case password == "" || password[0] == 0:
		// A directory takes a bind without a password for an anonymous one, and lets it succeed.
		return nil, errors.New("the password is empty")
	case len(user) > maxNameBytes:
		return nil, fmt.Errorf("the user name is longer than %d bytes", maxNameBytes)
	}
	ctx, cancel := context.WithTimeout(ctx, loginTimeout)
	defer cancel()
	select {
	case d.connections <- struct{}{}:
		defer func() { <-d.connections }()
	case <-ctx.Done():
		return nil, &access.Outage{
			Err: fmt.Errorf("all %d connections to the directory stayed busy", maxConnections)}
	}
	var outage *access.Outage
	for left := 1; left > 0 && ctx.Err() == nil; left-- {
		c, err := d.connect(ctx)
		if err != nil {
			return nil, cmp.Or(outage, &access.Outage{Err: err})
		}
		groups, err := c.loginWithin(ctx, user, password)
		if err == nil || isVerdict(err) {
			return groups, err
		}
		d.failures.add(c.server, time.Now())
		if outage == nil {
			left = c.serverCount
		}
		// A directory may delay or disconnect only the binds with a wrong password.
		outage = &access.Outage{Err: err, MayHideGuess: true}
		if !isUnavailable(err) { // the other servers must not count that wrong password too
			break
		}
	}
	return nil, cmp.Or(outage, &access.Outage{Err: ctx.Err()})
}

// loginWithin is login, which it ends with ctx. It closes the connection.
func (c *connection) loginWithin(ctx context.Context, user, password string) ([]string, error) {
	defer c.Close()
	defer context.AfterFunc(ctx, func() { c.socket.Close() })()
	groups, err := c.login(user, password)
	switch {
	case err == nil || isVerdict(err):
		return groups, err
	case ctx.Err() != nil:
		return nil, fmt.Errorf("directory %s did not answer within %v", c.server.address(), loginTimeout)
	}
	return nil, fmt.Errorf("directory %s: %w", c.server.address(), err)
}

// isUnavailable reports whether a server has said that it cannot serve requests now.
func isUnavailable(err error) bool {
	e, hasCode := errors.AsType[*goldap.Error](err)
	return hasCode &&
		(e.ResultCode == goldap.LDAPResultBusy || e.ResultCode == goldap.LDAPResultUnavailable)
}

// isVerdict reports whether an error of connection.login is an answer that the directory would give
// again. The library reports a broken connection with ErrorNetwork, or without a code.
func isVerdict(err error) bool {
	e, hasCode := errors.AsType[*goldap.Error](err)
	if !hasCode {
		return errors.Is(err, errNoSuchUser) || errors.Is(err, errTooManyGroups) ||
			errors.Is(err, goldap.ErrSizeLimitExceeded)
	}
	switch e.ResultCode {
	case goldap.ErrorNetwork, goldap.ErrorUnexpectedResponse, goldap.LDAPResultBusy,
		goldap.LDAPResultUnavailable, goldap.LDAPResultTimeLimitExceeded, goldap.LDAPResultOther:
		return false
	}
	return true
}

// connection is a connection to one server, bound as the broker's account.
type connection struct {
	*goldap.Conn
	*settings
	server server
	socket net.Conn
	// serverCount is the number of servers among which server was chosen.
	serverCount int
}

// connect tries each server once. Those that have failed lately come last.
func (d *Directory) connect(ctx context.Context) (*connection, error) {
	var reasons []string
	var servers []server
	for _, s := range d.servers {
		servers = append(servers, d.locate(ctx, s)...)
	}
	for _, s := range d.failures.order(servers, time.Now()) {
		c, err := d.connectTo(ctx, s)
		if err == nil {
			d.failures.remove(s)
			c.serverCount = len(servers)
			return c, nil
		}
		reasons = append(reasons, fmt.Sprintf("directory %s: %v", s.address(), err))
		if ctx.Err() != nil {
			break
		}
		d.failures.add(s, time.Now())
	}
	return nil, errors.New(strings.Join(reasons, ", "))
}

func (d *Directory) connectTo(ctx context.Context, s server) (*connection, error) {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	socket, err := new(net.Dialer).DialContext(ctx, "tcp", s.address())
	if err != nil {
		return nil, fmt.Errorf("cannot connect: %w", err)
	}
	defer context.AfterFunc(ctx, func() { socket.Close() })()
	stream := socket
	if s.tls {
		if stream, err = d.handshake(ctx, socket, s.host); err != nil {
			socket.Close()
			return nil, fmt.Errorf("TLS: %w", err)
		}
	}
	c := &connection{Conn: goldap.NewConn(stream, s.tls), settings: &d.settings, server: s,
		socket: socket}
	c.SetTimeout(loginTimeout)
	c.Start()
	if d.account != "" {
		err = c.bindAccount()
	}
	if ctx.Err() != nil {
		err = fmt.Errorf("no answer within %v", connectTimeout)
	}
	if err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

func (d *Directory) handshake(ctx context.Context, socket net.Conn, host string) (net.Conn, error) {
	config, err := d.tlsConfig(host)
	if err != nil {
		return nil, err
	}
	c := tls.Client(socket, config)
	return c, c.HandshakeContext(ctx)
}

// Close closes the socket first, because the library would wait for a server that does not read.
func (c *connection) Close() {
	c.socket.Close()
	_ = c.Conn.Close() // its only error is that of the closed socket
}

// bindAccount binds as the broker's account, or anonymously if there is none.
func (c *connection) bindAccount() error {
	_, err := c.SimpleBind(&goldap.SimpleBindRequest{Username: c.account, Password: c.password,
		AllowEmptyPassword: c.account == ""})
	if err != nil {
		return fmt.Errorf("the bind as connectionUsername failed: %w", err)
	}
	return nil
}

func (c *connection) login(user, password string) ([]string, error) {
	found, err := c.find(c.users, c.users.filter.with(user), c.userRole, 1)
	if len(found) == 0 && err != nil {
		return nil, fmt.Errorf("the search in userBase failed: %w", err)
	}
	if len(found) == 0 || found[0].DN == "" {
		// This bind can only fail. It makes an unknown user take about as long as a wrong password.
		_ = c.Bind(joinDN("cn=no-such-user", c.users.base, c.server.root), rand.Text())
		return nil, errNoSuchUser
	}
	entry := found[0] // as in ActiveMQ, the first of several counts
	if err := c.Bind(entry.DN, password); err != nil {
		return nil, fmt.Errorf("the bind as %q failed: %w", entry.DN, err)
	}
	groups := entry.GetEqualFoldAttributeValues(c.userRole)
	if c.roleName == "" {
		return groups, nil
	}
	if err := c.bindAccount(); err != nil {
		return nil, err
	}
	roles, err := c.findRoles(entry.DN, user)
	if err != nil {
		return nil, fmt.Errorf("the search in roleBase failed: %w", err)
	}
	return append(groups, roles...), nil
}

// findRoles returns the names of a user's groups and, with expandRoles, of their groups in turn.
func (c *connection) findRoles(dn, user string) (names []string, err error) {
	seen := map[string]bool{}
	for filters := []string{c.roles.filter.with(dn, user)}; len(filters) > 0; filters = filters[1:] {
		found, err := c.find(c.roles, filters[0], c.roleName, maxGroups)
		if err != nil {
			return nil, err
		}
		for _, e := range found {
			if seen[e.DN] {
				continue
			}
			seen[e.DN] = true
			if len(seen) > maxGroups {
				return nil, errTooManyGroups
			}
			names = append(names, e.GetEqualFoldAttributeValues(c.roleName)...)
			if c.expand != nil {
				filters = append(filters, c.expand.with(e.DN))
			}
		}
	}
	return names, nil
}

// find returns entries with one attribute, or with none if it is "". Past the limit it returns the
// first entries together with an error.
func (c *connection) find(in search, filter, attribute string, limit int) ([]*goldap.Entry, error) {
	request := &goldap.SearchRequest{BaseDN: joinDN(in.base, c.server.root),
		Scope: goldap.ScopeSingleLevel, DerefAliases: goldap.DerefAlways, SizeLimit: limit,
		EnforceSizeLimit: true, Filter: filter, Attributes: []string{attribute}}
	if in.subtree {
		request.Scope = goldap.ScopeWholeSubtree
	}
	if attribute == "" {
		request.Attributes[0] = "1.1" // no attributes: RFC 4511, section 4.5.1.8
	}
	result, err := c.Search(request)
	if result == nil {
		return nil, err
	}
	return result.Entries, err
}

func joinDN(parts ...string) string {
	return strings.Join(slices.DeleteFunc(parts, func(p string) bool { return p == "" }), ",")
}
