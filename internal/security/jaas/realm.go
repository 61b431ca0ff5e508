package jaas

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"time"

	"hopwire/internal/base/advice"
	"hopwire/internal/base/charset"
	"hopwire/internal/broker/access"
	"hopwire/internal/security/loginconfig"
)

// credentials are the input of a module: a user name and password, or a certificate's subject.
type credentials struct {
	user, password, subject string
	isToken                 bool              // the password is meant for a token module
	isIDToken               bool              // see access.Login
	leaf                    *x509.Certificate // of a client that has sent a password; may be nil
}

// identity is the result of a module that succeeded.
type identity struct {
	name     string
	aliases  []string // further names
	groups   []string
	noGroups string      // see message.Principal
	expires  time.Time   // of a token; zero for other credentials
	guest    bool        // the credentials were not checked
	outdated func() bool // see message.Principal; may be nil

	passwordChanged func() bool // likewise
}

// module is a login module.
type module interface {
	// login returns errIgnored if the module neither succeeds nor fails, and an *access.Outage if it
	// cannot tell.
	login(ctx context.Context, c credentials) (identity, error)
}

var errIgnored = errors.New("ignored")

// realm is an entry of login.config.
type realm struct {
	steps []step
	files []polledFile
}

type step struct {
	loginconfig.Module
	module module
}

// Limits on a realm and on the realms that a message lists.
const (
	maxModules      = 100
	maxRealmsListed = 10
)

const (
	nobodyLogsIn = "nobody can log in through this realm"
	hasNULBytes  = "the file has NUL bytes, as in UTF-16"
	saveAsUTF8   = charset.SaveAsUTF8
)

// buildRealm reads login.config and creates the modules of a realm. The error is a *Problem.
func buildRealm(ctx context.Context, o *Options, name string) (realm, error) {
	entries, err := findRealm(o, name)
	if err != nil {
		return realm{}, err
	}
	var r realm
	for _, e := range entries {
		b := builder{ctx, o, e.Options, &r}
		m, err := b.module(e.Class)
		if err != nil {
			a := advice.Of(err)
			return realm{}, &Problem{Broken, o.File, e.Line, a.Text, nobodyLogsIn, a.Fix}
		}
		r.steps = append(r.steps, step{e, m})
	}
	return r, nil
}

// findRealm returns the modules of a realm. As in Java, the realm "other" stands in for a missing
// one. Karaf defines its realm without a login.config.
func findRealm(o *Options, name string) ([]loginconfig.Module, error) {
	data, err := o.ReadFile(o.File)
	if err != nil && (name != "karaf" || !errors.Is(err, fs.ErrNotExist)) {
		return nil, unreadable(o.File, err, nobodyLogsIn)
	}
	text := charset.Text(data)
	if strings.ContainsRune(text, 0) {
		return nil, &Problem{Broken, o.File, 0, hasNULBytes, nobodyLogsIn, saveAsUTF8}
	}
	realms, err := loginconfig.Parse(text, o.Properties)
	if e, failed := errors.AsType[*loginconfig.Error](err); failed {
		return nil, &Problem{Broken, o.File, e.Line, e.Text, nobodyLogsIn, "correct the file"}
	}
	modules := realms[name]
	switch {
	case len(modules) > 0:
	case name == "karaf":
		modules = []loginconfig.Module{{Class: karafClass}}
	default:
		modules = realms["other"]
	}
	switch {
	case len(modules) > maxModules:
		return nil, &Problem{Broken, o.File, modules[maxModules].Line,
			fmt.Sprintf("realm %q has more than %d modules", name, maxModules), nobodyLogsIn, "remove some"}
	case len(modules) == 0:
		fix := "add it"
		delete(realms, name)
		if others := slices.Sorted(maps.Keys(realms)); len(others) > 0 {
			fix += fmt.Sprintf(", or let the plugin name one of %.60q",
				others[:min(len(others), maxRealmsListed)])
		}
		return nil, &Problem{Broken, o.File, 0,
			fmt.Sprintf("there is no realm %q with a login module", name), nobodyLogsIn, fix}
	}
	return modules, nil
}

// login runs the modules by their control flags, like javax.security.auth.login.LoginContext. It
// returns at least one identity, or the reasons of all failures. That error is an *access.Outage if
// the modules that could not tell might have let the user in.
func (r realm) login(ctx context.Context, c credentials,
	denials access.Denials) ([]identity, error) {
	var identities []identity
	var reasons []string
	var doubt doubt
	failed := false
	for i, s := range r.steps {
		id, err := r.ask(ctx, i, c, denials)
		if errors.Is(err, errIgnored) {
			continue
		}
		doubt.add(s, err)
		if err == nil {
			identities = append(identities, id)
			if s.Flag == loginconfig.Sufficient && !failed {
				break
			}
			continue
		}
		reasons = append(reasons, s.Class[strings.LastIndexByte(s.Class, '.')+1:]+": "+err.Error())
		failed = failed || s.mustSucceed()
		if s.Flag == loginconfig.Requisite {
			break
		}
	}
	switch {
	case len(identities) > 0 && !failed:
		return identities, nil
	case len(reasons) == 0:
		return nil, errors.New("no login module applies to these credentials")
	}
	err := errors.New(strings.Join(reasons, "; "))
	if doubt.hasOutage && !doubt.denied {
		return nil, &access.Outage{Err: err, MayHideGuess: doubt.mayHideGuess}
	}
	return nil, err
}

// ask returns the result of the module at position i, or its earlier denial. denials may be nil.
func (r realm) ask(ctx context.Context, i int, c credentials,
	denials access.Denials) (identity, error) {
	if err := denials[i]; err != nil {
		return identity{}, err
	}
	id, err := r.steps[i].module.login(ctx, c)
	if _, isOutage := errors.AsType[*access.Outage](err); err != nil && !isOutage && denials != nil {
		denials[i] = err
	}
	return id, err
}

// doubt follows a login through a realm as if every module that cannot tell had succeeded.
type doubt struct {
	hasOutage    bool
	admitted     bool // a sufficient module would have ended the login
	denied       bool // before that, a module that must succeed has denied the login
	mayHideGuess bool // see access.Outage
}

// add takes the result of the next module.
func (d *doubt) add(s step, err error) {
	outage, isOutage := errors.AsType[*access.Outage](err)
	if isOutage {
		d.hasOutage = true
		d.mayHideGuess = d.mayHideGuess || outage.MayHideGuess
	}
	if err == nil || isOutage {
		d.admitted = d.admitted || s.Flag == loginconfig.Sufficient
		return
	}
	if _, checksTokens := s.module.(tokenModule); !checksTokens {
		d.mayHideGuess = true // this module would have accepted the right password
	}
	if s.mustSucceed() && !d.admitted {
		d.denied = true
	}
}

func (s step) mustSucceed() bool {
	return s.Flag == loginconfig.Required || s.Flag == loginconfig.Requisite
}

// checkKind finds a module that can never succeed, because the plugin does not give it the kind of
// credentials that it needs.
func (r realm) checkKind(o *Options, name string) *Problem {
	for _, s := range r.steps {
		p := &Problem{Severity: Suspect, File: o.File, Line: s.Line, Consequence: "it always fails"}
		switch s.module.(type) {
		case guestModule:
		case certificateModule:
			if name != o.CertificateRealm {
				p.Text = fmt.Sprintf("realm %q is used for passwords, but this module checks certificates",
					name)
				p.Fix = "use jaasCertificateAuthenticationPlugin or jaasDualAuthenticationPlugin"
				return p
			}
		default:
			if name != o.PasswordRealm {
				p.Text = fmt.Sprintf("realm %q is used for certificates, but this module checks passwords",
					name)
				p.Fix = "use TextFileCertificateLoginModule"
				return p
			}
		}
	}
	return nil
}
