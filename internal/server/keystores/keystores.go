package keystores

import (
	"context"
	"fmt"
	"log/slog"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"hopwire/internal/base/rungroup"
	"hopwire/internal/config"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/netio/tlsconfig"
	"hopwire/internal/netio/tlsconfig/keystore"
	"hopwire/internal/netio/transport"
)

const (
	// refreshPeriod is how often the files for TLS are checked for changes.
	refreshPeriod = time.Second
	// expiryPeriod is how often the log repeats its warnings about expiry.
	expiryPeriod = 24 * time.Hour
	// contextOption marks the URI of a bridge with the index of its connector's own <sslContext>. All
	// bridges share one dialer, which gets nothing but the URI.
	contextOption = "sslContext"
)

// Set has the key stores of one broker, and keeps them up to date. It is safe for
// concurrent use, and never reads a file while it is locked.
type Set struct {
	log    *slog.Logger
	served []keystore.Files // see servedFiles

	mu    sync.Mutex
	files []keystore.Files // the broker's, then those of network connectors; only appended to
	open  map[keystore.Files]*keystore.Context
	first chan struct{} // closed when the first one has been opened
}

// Open reads the files that the broker's connectors need.
func Open(c *config.Broker, log *slog.Logger) (*Set, error) {
	s := &Set{log: log, served: servedFiles(c), files: []keystore.Files{c.TLS},
		open: map[keystore.Files]*keystore.Context{}, first: make(chan struct{})}
	for _, used := range c.SSLContexts() {
		// A connector that needs optional files reports their error when it is opened.
		if _, err := s.Get(used.Files); err != nil && !used.Optional {
			return nil, fmt.Errorf("%s: %w", used.Pos, err)
		}
	}
	return s, nil
}

// Get returns the content of the files. It reads them at the first call that succeeds.
func (s *Set) Get(f keystore.Files) (*keystore.Context, error) {
	s.mu.Lock()
	c := s.open[f]
	s.mu.Unlock()
	if c != nil {
		return c, nil
	}
	c, err := keystore.Open(f)
	if err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.open[f] == nil {
		s.open[f] = c
		s.warnOfExpiry(c)
	}
	select {
	case <-s.first:
	default:
		close(s.first)
	}
	return s.open[f], nil
}

// ForMember returns the credentials with which a member meets its group, or nil without TLS. A
// slave may wait for months, so the files are watched until opened is called. The broker then does.
func (s *Set) ForMember(c *config.Broker) (keys tlsconfig.Source, opened func()) {
	r := c.Persistence.Replication
	if r == nil {
		return nil, func() {}
	}
	g := rungroup.New(context.Background())
	g.Go("key stores of a slave", s.Watch)
	s.mu.Lock()
	defer s.mu.Unlock()
	if r.Bind.Encrypted() {
		keys = s.open[c.TLS] // Open has read them
	}
	return keys, func() {
		g.Stop()
		_ = g.Wait() // Watch returns no error
	}
}

// index returns the position of f in s.files. s.mu must be held.
func (s *Set) index(f keystore.Files) int {
	if !slices.Contains(s.files, f) {
		s.files = append(s.files, f)
	}
	return slices.Index(s.files, f)
}

// Mark returns a link whose addresses with TLS name the connector's own <sslContext>, if any.
func (s *Set) Mark(n *config.Network, l config.Link) config.Link {
	if n.TLS == nil {
		return l
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	mark := config.Option{Name: contextOption, Value: strconv.Itoa(s.index(*n.TLS))}
	l.Peers = slices.Clone(l.Peers)
	for i, p := range l.Peers {
		if u := *p.URI; u.Encrypted() {
			u.Options = append(slices.Clone(u.Options), mark)
			l.Peers[i].URI = &u
		}
	}
	return l
}

// Dial opens the connection of a bridge.
func (s *Set) Dial(ctx context.Context, uri string) (*transport.Conn, error) {
	u, err := transport.ParseURI(uri)
	if err != nil || !u.Encrypted() {
		return transport.Dial(ctx, uri)
	}
	mark := u.Options[contextOption]
	i, _ := strconv.Atoi(mark) // without a mark it is 0, the broker's
	s.mu.Lock()
	files := s.files // it is only ever appended to
	s.mu.Unlock()
	if i < 0 || i >= len(files) {
		return nil, message.Errorf(message.Unavailable, "%s is not an option of a URI; remove it",
			contextOption)
	}
	f := files[i]
	keys, err := s.Get(f)
	if err != nil {
		return nil, message.Errorf(message.Unavailable, "%w", err)
	}
	return transport.DialWith(ctx, strings.TrimSuffix(uri, contextOption+"="+url.QueryEscape(mark)),
		keys)
}

// Forget stops watching the files of a removed connector, unless another uses them too.
func (s *Set) Forget(removed *config.Network, others []*config.Network) {
	if removed.TLS == nil || slices.ContainsFunc(others, func(n *config.Network) bool {
		return n.TLS != nil && *n.TLS == *removed.TLS
	}) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.index(*removed.TLS) > 0 {
		delete(s.open, *removed.TLS)
	}
}

// all returns the open contexts, ordered by their files.
func (s *Set) all() (out []*keystore.Context) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for f := range s.open {
		s.index(f)
	}
	for _, f := range s.files {
		if c := s.open[f]; c != nil {
			out = append(out, c)
		}
	}
	return out
}

// Watch reads changed files again until ctx ends. Without TLS it never wakes up.
func (s *Set) Watch(ctx context.Context) error {
	select {
	case <-s.first:
	case <-ctx.Done():
	}
	for refresh, remind := time.Tick(refreshPeriod), time.Tick(expiryPeriod); ; {
		select {
		case <-ctx.Done():
			return nil
		case <-refresh:
			for _, c := range s.all() {
				s.refresh(c)
			}
		case <-remind:
			for _, c := range s.all() {
				s.warnOfExpiry(c)
			}
		}
	}
}

func (s *Set) refresh(c *keystore.Context) {
	reloaded := false
	for _, change := range c.Refresh() {
		if change.Err != nil {
			s.log.Warn(staleLine(change.Err))
			continue
		}
		reloaded = true
		s.log.Info(string(change.Role)+" reloaded", "file", change.Path)
	}
	if reloaded {
		s.warnOfExpiry(c)
	}
}

func staleLine(err *keystore.Error) string {
	return err.Error() + "; the previous " + string(err.Role) + " stays in use"
}

func (s *Set) warnOfExpiry(c *keystore.Context) {
	now := time.Now()
	for _, v := range c.Validities(now) {
		if v.Due(now) {
			s.log.Warn(v.Describe(now))
		}
	}
}

// Describe adds the certificates and the warnings about them to a status.
func (s *Set) Describe(to *manage.Status) {
	now := time.Now()
	warn := func(line string) {
		if !slices.Contains(to.Warnings, line) {
			to.Warnings = append(to.Warnings, line)
		}
	}
	ends := s.servedEnds()
	for _, c := range s.all() {
		for _, v := range c.Validities(now) {
			row := manage.Certificate{Use: string(v.Role), File: v.Path, Subject: v.Subject,
				NotAfter: v.NotAfter.UTC().Format(time.RFC3339), Expiring: v.Due(now),
				ExpiresInMs: v.NotAfter.UnixMilli() - now.UnixMilli()}
			row.Unusable = v.Role == keystore.KeyStore && v.NotAfter.Equal(ends[c]) && now.After(ends[c])
			if !slices.Contains(to.Certificates, row) {
				to.Certificates = append(to.Certificates, row)
			}
			if row.Expiring {
				warn(v.Describe(now))
			}
		}
		for _, err := range c.Stale() {
			warn(staleLine(err))
		}
	}
}
