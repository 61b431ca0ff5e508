package keystore

import (
	"cmp"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"hopwire/internal/netio/tlsconfig"
)

// Files are the paths and passwords of an <sslContext>. Each may be "".
type Files struct {
	KeyStore, KeyStorePassword string
	KeyPassword                string // of the keys; the default is KeyStorePassword
	KeyFile                    string // the key in PEM or DER, if KeyStore has only certificates

	TrustStore, TrustStorePassword string
	CRL                            string
}

// Role is what a file is used as.
type Role string

// The roles.
const (
	KeyStore    Role = "key store"
	TrustStore  Role = "trust store"
	Revocations Role = "revocation list"
)

// Error is a file that cannot be used.
type Error struct {
	Role Role
	Path string
	Err  error
}

func (e *Error) Error() string { return fmt.Sprintf("%s %s: %v", e.Role, e.Path, e.Err) }

// Unwrap returns Err, which matches fs.ErrNotExist for a missing file.
func (e *Error) Unwrap() error { return e.Err }

// Context has the current content of the files. It implements tlsconfig.Source, and is safe for
// concurrent use.
type Context struct {
	files   Files
	current atomic.Pointer[tlsconfig.Credentials]

	mu      sync.Mutex
	parts   []*part
	skipped []tlsconfig.Concern // the entries of the trust store that cannot be parsed
}

// part is the file or files of one role. The roles are reloaded separately, so that a damaged key
// store does not hold back a revocation.
type part struct {
	role  Role
	paths []string
	// The files' states when they were last read, and when Refresh last looked.
	read, seen []fs.FileInfo
	validities []Validity
	err        *Error // of the last reading
}

// Open reads the files. The error is the first *Error.
func Open(f Files) (*Context, error) {
	c, errs := Inspect(f)
	if len(errs) > 0 {
		return nil, errs[0]
	}
	return c, nil
}

// Inspect is Open for a report: it reads the files that it can. A Context that comes with errors
// must not be used for connections.
func Inspect(f Files) (c *Context, errs []*Error) {
	c = &Context{files: f}
	c.current.Store(&tlsconfig.Credentials{})
	for _, p := range []*part{{role: KeyStore, paths: []string{f.KeyStore, f.KeyFile}},
		{role: TrustStore, paths: []string{f.TrustStore}}, {role: Revocations, paths: []string{f.CRL}},
	} {
		if p.paths[0] == "" {
			continue
		}
		p.paths = slices.DeleteFunc(p.paths, func(path string) bool { return path == "" })
		p.read = p.stat()
		if p.err = c.load(p); p.err != nil {
			errs = append(errs, p.err)
		}
		c.parts = append(c.parts, p)
	}
	return c, errs
}

// Credentials implements tlsconfig.Source.
func (c *Context) Credentials() *tlsconfig.Credentials { return c.current.Load() }

// Concerns returns the entries of the trust store that are skipped, and the first few others that
// deserve a warning. use is what peers present their certificates for.
func (c *Context) Concerns(use x509.ExtKeyUsage) []tlsconfig.Concern {
	c.mu.Lock()
	defer c.mu.Unlock()
	all, counts := slices.Clone(c.skipped), map[string]int{}
	for _, anchor := range c.Credentials().Anchors {
		if concern := tlsconfig.Review(anchor, use); concern != nil {
			counts[concern.Consequence]++
			if counts[concern.Consequence] <= maxWarnings {
				all = append(all, *concern)
			}
		}
	}
	return all
}

// Change is a file that Refresh has read again.
type Change struct {
	Role Role
	Path string
	Err  *Error // if it is not nil, the earlier content stays in use
}

// Refresh reads the files that have changed, once they have stayed the same since the previous
// call. The wait lets a writer finish, also one that replaces a certificate and then its key.
func (c *Context) Refresh() (changes []Change) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range c.parts {
		now, before := p.stat(), p.seen
		p.seen = now
		unchanged, failed := slices.EqualFunc(now, p.read, sameState), p.err
		// A file that could not be opened may become readable without any visible change.
		retry := failed != nil && failed.Unreadable()
		if unchanged && !retry || !slices.EqualFunc(now, before, sameState) {
			continue
		}
		p.read, p.err = now, c.load(p)
		if !unchanged || p.err == nil || !p.err.Unreadable() {
			changes = append(changes, Change{p.role, p.paths[0], p.err})
		}
	}
	return changes
}

// stat returns the state of each file, or nil for a missing one.
func (p *part) stat() (states []fs.FileInfo) {
	for _, path := range p.paths {
		info, _ := os.Stat(path) // reading reports the error
		states = append(states, info)
	}
	return states
}

func sameState(a, b fs.FileInfo) bool {
	if a == nil || b == nil {
		return a == b
	}
	return os.SameFile(a, b) && a.Size() == b.Size() && a.ModTime().Equal(b.ModTime())
}

// load reads a part and, if it is valid, puts it into use.
func (c *Context) load(p *part) *Error {
	var data []byte
	for i, path := range p.paths {
		content, err := readFile(path)
		if err != nil {
			return &Error{p.role, path, err}
		}
		if i > 0 {
			data, content = append(certificateAsPEM(data), '\n'), keyAsPEM(content)
			if blocks, err := pemBlocks(content); err != nil || len(blocks) == 0 {
				return &Error{p.role, path, errors.New("the file is incomplete, or not a key in PEM or DER")}
			}
		}
		data = append(data, content...)
	}
	next := *c.current.Load()
	validities, err := c.parse(p.role, data, &next)
	if err != nil {
		return &Error{p.role, p.paths[0], err}
	}
	for i := range validities {
		validities[i].Role, validities[i].Path = p.role, p.paths[0]
	}
	p.validities = validities
	c.current.Store(&next)
	return nil
}

// parse sets the field of to that belongs to a role.
func (c *Context) parse(role Role, data []byte, to *tlsconfig.Credentials) ([]Validity, error) {
	switch f := c.files; role {
	case KeyStore:
		s, err := parseStore(data, f.KeyStorePassword)
		if err != nil {
			return nil, err
		}
		to.Certificates, err = s.certificates(cmp.Or(f.KeyPassword, f.KeyStorePassword), time.Now())
		return validitiesOfKeys(to.Certificates), err
	case TrustStore:
		s, err := parseStore(data, f.TrustStorePassword)
		if err != nil {
			return nil, err
		}
		anchors, skipped, err := s.anchors()
		c.skipped = skipped
		to.Trusted, to.Anchors = x509.NewCertPool(), anchors
		for _, a := range anchors {
			to.Trusted.AddCert(a)
		}
		return validitiesOf(anchors), err
	}
	lists, err := parseRevocationLists(data)
	to.Revocations = lists
	return validitiesOfLists(lists), err
}

// maxFileBytes limits a file. Revocation lists are the largest.
const maxFileBytes = 32 << 20

// unreadableError is an error of the operating system, without the call and the path.
type unreadableError struct{ error }

func (e unreadableError) Unwrap() error { return e.error }

// Unreadable reports whether the file could not be opened, so that nothing is known of its content.
func (e *Error) Unreadable() bool { return errors.As(e.Err, new(unreadableError)) }

func readFile(path string) (data []byte, err error) {
	info, err := os.Stat(path)
	switch {
	case err != nil:
	case !info.Mode().IsRegular():
		return nil, errors.New("not a regular file")
	case info.Size() > maxFileBytes:
		return nil, fmt.Errorf("the file is larger than %d bytes", maxFileBytes)
	default:
		data, err = os.ReadFile(path)
	}
	if e, ok := errors.AsType[*fs.PathError](err); ok {
		err = unreadableError{e.Err}
	}
	return data, err
}
