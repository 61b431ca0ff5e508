package jaas

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"

	"hopwire/internal/broker/access"
	"hopwire/internal/domain/message"
	"hopwire/internal/security/ldap"
)

// Options describe a JAAS plugin and the environment of the JVM that would run it.
type Options struct {
	File string // the path of login.config
	// The names of the realms. With both, TLS connections use CertificateRealm and others use
	// PasswordRealm; with one, all connections use it.
	PasswordRealm, CertificateRealm string
	// KarafUsers is the path of the users.properties for a realm "karaf" that File does not define.
	KarafUsers string
	// UsePrincipalName names a user as the login module does, also after a certificate login
	// (useAuthenticatedPrincipalForJMSXUserID).
	UsePrincipalName bool

	Properties   map[string]string // Java's system properties
	Getenv       func(name string) string
	ReadFile     func(path string) ([]byte, error) // must limit the size, and must not block
	DirectoryTLS ldap.TLSConfig
}

// Authenticator implements access.Authenticator.
type Authenticator struct {
	ctx     context.Context
	options Options

	mu     sync.Mutex
	realms map[string]realm // those that could be built; they stay until a restart
}

// New returns an authenticator, and reads nothing yet. Logins that wait for a directory fail when
// ctx ends.
func New(ctx context.Context, o Options) *Authenticator {
	return &Authenticator{ctx: ctx, options: o, realms: map[string]realm{}}
}

func (a *Authenticator) realm(name string) (realm, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if r, built := a.realms[name]; built {
		return r, nil
	}
	r, err := buildRealm(a.ctx, &a.options, name)
	if err == nil {
		a.realms[name] = r
	}
	return r, err
}

// Authenticate implements access.Authenticator.
func (a *Authenticator) Authenticate(l access.Login) (message.Principal, error) {
	o := &a.options
	name, c := o.PasswordRealm, credentials{user: l.UserName, password: l.Password}
	c.isIDToken = l.IDToken
	if len(l.Certificates) > 0 {
		c.leaf = l.Certificates[0]
	}
	if a.usesCertificate(l) {
		if len(l.Certificates) == 0 {
			return message.Principal{}, &message.Error{Kind: message.Denied,
				Text: "Unable to authenticate transport without SSL certificate.",
				Cause: errors.New("connect over TLS with a client certificate, to a transport" +
					" connector that has needClientAuth=true")}
		}
		subject, err := distinguishedName(l.Certificates[0].RawSubject)
		if err != nil {
			return message.Principal{}, access.InvalidLogin(l.UserName, err)
		}
		name, c = o.CertificateRealm, credentials{subject: subject}
	}
	r, err := a.realm(name)
	if err != nil { // the next login reads login.config again
		return message.Principal{}, access.UncheckedLogin(&access.Outage{Err: err})
	}
	c.isToken = r.takesAsToken(c.password)
	identities, err := r.login(a.ctx, c, l.Denials)
	if outage, is := errors.AsType[*access.Outage](err); is {
		return message.Principal{}, access.UncheckedLogin(outage)
	}
	if err != nil {
		return message.Principal{}, access.InvalidLogin(l.UserName, err)
	}
	return a.principal(c, identities), nil
}

func (a *Authenticator) usesCertificate(l access.Login) bool {
	return a.options.CertificateRealm != "" && (l.TLS || a.options.PasswordRealm == "")
}

// principal merges the results of the modules that succeeded.
func (a *Authenticator) principal(c credentials, identities []identity) message.Principal {
	p := message.Principal{User: identities[0].name, Guest: true}
	for _, id := range identities {
		// ActiveMQ names a guest as the client claims. That would let a guest replace the connections
		// of any user, so here a name counts only if a module has checked it.
		if !id.guest && !a.options.UsePrincipalName {
			p.User = c.user + c.subject
		}
		p.Guest = p.Guest && id.guest
		p.Names = append(append(p.Names, id.name), id.aliases...)
		p.Groups = append(p.Groups, id.groups...)
		p.NoGroups = cmp.Or(p.NoGroups, id.noGroups)
	}
	for _, id := range identities { // nothing has checked the name that came with a token
		if !id.expires.IsZero() && (p.Expires.IsZero() || id.expires.Before(p.Expires)) {
			p.User, p.Expires = id.name, id.expires
		}
	}
	slices.Sort(p.Groups)
	p.Groups = slices.Compact(p.Groups)
	p.PasswordChanged = func() bool {
		return slices.ContainsFunc(identities, func(id identity) bool {
			return id.passwordChanged != nil && id.passwordChanged()
		})
	}
	p.Outdated = func() bool {
		return slices.ContainsFunc(identities, func(id identity) bool {
			return id.outdated != nil && id.outdated()
		})
	}
	return p
}

// Poll rereads the changed files of the modules that have reload=true. It returns their paths once
// a change has lasted from one call to the next, so that a half-written file disconnects nobody.
// Calls must not overlap.
func (a *Authenticator) Poll() (changed []string) {
	var files []polledFile
	a.mu.Lock()
	for _, r := range a.realms {
		files = append(files, r.files...)
	}
	a.mu.Unlock()
	settled := true
	for _, f := range files {
		settled = f.poll() && settled
	}
	for _, f := range files {
		if settled && f.takeChange() {
			changed = append(changed, f.name())
		}
	}
	slices.Sort(changed)
	return slices.Compact(changed)
}

// Check reads all files, and returns their mistakes. It does not contact a directory or a service.
func (a *Authenticator) Check() (problems []*Problem) {
	for _, name := range slices.Compact([]string{a.options.PasswordRealm,
		a.options.CertificateRealm}) {
		if name == "" {
			continue
		}
		r, err := a.realm(name)
		if p, failed := errors.AsType[*Problem](err); failed {
			problems = append(problems, p)
			continue
		}
		if p := r.checkKind(&a.options, name); p != nil {
			problems = append(problems, p)
		}
		problems = append(problems, r.checkOptions(a.options.File)...)
		problems = append(problems, r.checkTimeouts(a.options.File)...)
		problems = append(problems, r.checkTokens(a.options.File)...)
		problems = append(problems, r.checkServices(a.options.File)...)
		for _, f := range r.files {
			problems = append(problems, f.problems()...)
		}
	}
	return problems
}

// UserFiles returns the paths of the files in which the modules have users and groups.
func (a *Authenticator) UserFiles() (paths []string) {
	for _, name := range []string{a.options.PasswordRealm, a.options.CertificateRealm} {
		if name == "" {
			continue
		}
		r, err := a.realm(name)
		if err != nil {
			continue // it lets nobody in, and Check says why
		}
		for _, f := range r.files {
			paths = append(paths, f.name())
		}
	}
	slices.Sort(paths)
	return slices.Compact(paths)
}
