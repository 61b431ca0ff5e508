package ldap

import (
	"context"
	"fmt"
	"log/slog"
	"reflect"
	"slices"
	"sync/atomic"
	"time"

	"hopwire/internal/base/rungroup"
	"hopwire/internal/broker/access"
	"hopwire/internal/domain/message"
	"hopwire/internal/security"
)

const (
	firstLoadTimeout = 10 * time.Second // delays the broker's start
	loadTimeout      = 5 * time.Minute
	retryPeriod      = 5 * time.Second
)

// PermissionsOptions describe one of ActiveMQ's two authorization maps in a directory.
type PermissionsOptions struct {
	Cached bool // cachedLDAPAuthorizationMap, not lDAPAuthorizationMap
	// Attributes has every attribute of the element. Booleans are "true" or "false", and groupClass
	// is "groups", "users" or, if it matches nobody, "".
	Attributes map[string]string
	Refresh    time.Duration // between two loads; 0 keeps the first permissions
	TLS        TLSConfig
}

// Permissions keeps a copy of the permissions in a directory. Call First, and then Follow. The
// other methods may be called at any time, from any goroutine.
type Permissions struct {
	directory Directory
	settings  mapSettings
	refresh   time.Duration

	current *security.Map
	notes   []string
	failed  bool // the last load
	known   atomic.Bool
	problem atomic.Pointer[string]
}

// NewPermissions validates the options, and does not connect.
func NewPermissions(o PermissionsOptions) (_ *Permissions, err error) {
	r := &Permissions{refresh: o.Refresh, current: &security.Map{Temp: &security.Permissions{}}}
	r.directory.tlsConfig = o.TLS
	if err := r.directory.parseConnection(o.Attributes); err != nil {
		return nil, err
	}
	r.settings, err = parseMapOptions(o.Cached, o.Attributes)
	return r, err
}

// First returns the permissions to start with. If the directory does not answer soon, they deny
// everything.
func (r *Permissions) First(ctx context.Context, log *slog.Logger) *security.Map {
	r.known.Store(r.update(ctx, firstLoadTimeout, log))
	return r.current
}

// Follow calls install whenever the permissions have changed, until ctx ends. narrowed says that
// some permission to read may have been withdrawn.
func (r *Permissions) Follow(ctx context.Context, log *slog.Logger,
	install func(m *security.Map, narrowed bool)) {
	for r.failed || r.refresh > 0 {
		pause := r.refresh
		if r.failed && (pause == 0 || pause > retryPeriod) {
			pause = retryPeriod
		}
		if rungroup.Sleep(ctx, pause) != nil {
			return
		}
		last := r.current
		changed := r.update(ctx, loadTimeout, log)
		if changed {
			install(r.current, !r.current.KeepsReaders(last))
			r.known.Store(true) // only now, so that no login overtakes the first permissions
		}
	}
}

// Known reports whether the permissions have ever been read.
func (r *Permissions) Known() bool { return r.known.Load() }

// ErrUnknown refuses a login while the permissions have never been read. A client that got in
// without any permission would not subscribe again later, and a session that it resumed would stop
// keeping messages.
var ErrUnknown error = &message.Error{Kind: message.Unavailable,
	Text: "the broker has not read its permissions from LDAP yet: try again later"}

// Guard returns an authenticator that fails with ErrUnknown until the permissions are known.
func (r *Permissions) Guard(users access.Authenticator) access.Authenticator {
	if users == nil {
		return nil // without authentication nobody has any permission
	}
	return guard{r, users}
}

type guard struct {
	perms *Permissions
	users access.Authenticator
}

// Authenticate implements access.Authenticator.
func (g guard) Authenticate(l access.Login) (message.Principal, error) {
	if !g.perms.Known() {
		return message.Principal{}, ErrUnknown
	}
	return g.users.Authenticate(l)
}

// Problems says why the permissions are missing or out of date, if they are.
func (r *Permissions) Problems() []string {
	if p := r.problem.Load(); p != nil && *p != "" {
		return []string{*p}
	}
	return nil
}

// update reads the permissions, and reports whether they have changed. It logs only what is new.
func (r *Permissions) update(ctx context.Context, timeout time.Duration, log *slog.Logger) bool {
	m, notes, err := r.load(ctx, timeout)
	if ctx.Err() != nil {
		return false
	}
	problem := ""
	switch {
	case err != nil && r.Known():
		problem = "the permissions cannot be refreshed from LDAP, so the last ones stay: " + err.Error()
	case err != nil:
		problem = "the permissions cannot be read from LDAP, so nobody can log in: " + err.Error()
	case len(m.Entries) == 0:
		problem = "LDAP has no permissions on any queue or topic; check the search bases and filters"
	}
	// The text of a network error has a new local port each time.
	if problem != "" && !slices.Contains(r.Problems(), problem) && (err == nil || !r.failed) {
		log.Warn(problem)
	}
	r.problem.Store(&problem)
	recovered := r.failed
	r.failed = err != nil
	if r.failed {
		return false
	}
	for _, note := range notes {
		if !slices.Contains(r.notes, note) {
			log.Warn("permissions in LDAP: " + note)
		}
	}
	changed := !r.Known() || !reflect.DeepEqual(m, r.current)
	if changed || recovered {
		log.Info("permissions read from LDAP", "destinations", len(m.Entries))
	}
	if changed {
		r.current = m
	}
	r.notes = notes
	return changed
}

func (r *Permissions) load(ctx context.Context,
	timeout time.Duration) (*security.Map, []string, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	c, err := r.directory.connect(ctx)
	if err != nil {
		return nil, nil, err
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { c.socket.Close() })()
	l := &loader{connection: c, mapSettings: &r.settings, members: map[string]member{},
		perms: map[message.Destination]*security.Permissions{}}
	m, err := l.load()
	if err != nil && ctx.Err() != nil {
		err = fmt.Errorf("the searches did not end within %v", timeout)
	}
	if err != nil {
		r.directory.failures.add(c.server, time.Now())
		return nil, nil, fmt.Errorf("directory %s: %w", c.server.address(), err)
	}
	return m, l.notes, nil
}
