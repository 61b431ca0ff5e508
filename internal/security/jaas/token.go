package jaas

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"hopwire/internal/base/advice"
	"hopwire/internal/broker/access"
	"hopwire/internal/security/oidc"
)

// The classes of the two spellings of the token module.
const (
	oidcClass   = "org.apache.activemq.artemis.spi.core.security.jaas.OIDCLoginModule"
	oauth2Class = activeMQ + "OAuth2LoginModule"
)

// tokenModule takes the password as an access token, and ignores the user name.
type tokenModule struct{ verifier *oidc.Verifier }

func (b builder) token(spelling oidc.Spelling) (module, error) {
	trust, err := b.trust("provider")
	if err != nil {
		return nil, err
	}
	reach := oidc.Access{Trust: trust}
	if path := b.besideLoginConfig("bearerTokenFile"); path != "" {
		reach.Bearer = func() ([]byte, error) { return b.env.ReadFile(path) }
		if _, err := reach.Bearer(); err != nil {
			return nil, advice.New("bearerTokenFile: "+err.Error(),
				"name a file with the token that may read the provider's keys")
		}
	}
	v, err := oidc.New(b.ctx, spelling, b.options, reach)
	return tokenModule{v}, err
}

// trust returns how a module verifies its server, which an error calls by the given word.
func (b builder) trust(server string) (oidc.TLSConfig, error) {
	path := b.besideLoginConfig("caCertificate")
	if path == "" {
		return oidc.TLSConfig(b.env.DirectoryTLS), nil
	}
	trust := oidc.TrustFile(path, b.env.ReadFile)
	if _, err := trust(""); err != nil {
		return nil, advice.New("caCertificate: "+err.Error(),
			"name a file with the certificate of the "+server+"'s CA")
	}
	return trust, nil
}

// besideLoginConfig returns the path that an option names, or "".
func (b builder) besideLoginConfig(option string) string {
	path := b.options[option]
	if path == "" || filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(filepath.Dir(b.env.File), path)
}

func (m tokenModule) login(_ context.Context, c credentials) (identity, error) {
	u, err := m.verify(c)
	if err != nil {
		return identity{}, err
	}
	return identity{name: u.Names[0], aliases: u.Names[1:], groups: u.Groups, expires: u.Expires,
		noGroups: u.NoGroups}, nil
}

func (m tokenModule) verify(c credentials) (oidc.User, error) {
	if c.isIDToken {
		return m.verifier.VerifyIDToken(c.password)
	}
	return m.verifier.Verify(c.password, c.leaf)
}

// takesAsToken reports whether a password is meant for one of the realm's token modules.
func (r realm) takesAsToken(password string) bool {
	return access.LooksLikeToken(password) && slices.ContainsFunc(r.steps, func(s step) bool {
		_, is := s.module.(tokenModule)
		return is
	})
}

// IsToken implements access.TokenAuthenticator.
func (a *Authenticator) IsToken(l access.Login) bool {
	if !access.LooksLikeToken(l.Password) || a.usesCertificate(l) {
		return false
	}
	r, err := a.realm(a.options.PasswordRealm)
	return err == nil && r.takesAsToken(l.Password)
}

// SignOn returns the single sign-on of the first module that has a consoleClientId, or nil.
func (a *Authenticator) SignOn() *oidc.SignOn {
	r, _ := a.realm(a.options.PasswordRealm) // Check reports why it has no modules
	for _, s := range r.steps {
		if m, is := s.module.(tokenModule); is && m.verifier.SignOn() != nil {
			return m.verifier.SignOn()
		}
	}
	return nil
}

// checkTokens finds the weak settings of token modules.
func (r realm) checkTokens(file string) (problems []*Problem) {
	for _, s := range r.steps {
		m, is := s.module.(tokenModule)
		if is && m.verifier.IsExposed() {
			problems = append(problems, &Problem{Suspect, file, s.Line,
				"the identity provider is reached without TLS",
				"anybody on the network path can replace its keys, and then forge tokens", "use https"})
		}
		if is && m.verifier.AcceptsConsoleIDTokens() {
			problems = append(problems, &Problem{Suspect, file, s.Line,
				"consoleClientId is also an accepted audience",
				"with some providers, the console's ID tokens then work as access tokens",
				"give the broker an audience that is no client's id"})
		}
		if is && m.verifier.SplitDN() != "" {
			problems = append(problems, &Problem{Suspect, file, s.Line,
				fmt.Sprintf("roleMapping has the entry %.100q, which looks like a part of a DN",
					m.verifier.SplitDN()),
				"each comma begins another entry, so the DN is not mapped",
				"put the DN in single quotes: 'CN=mq,DC=example'=admins"})
		}
		if is && strings.EqualFold(s.Options["allowPlainJWT"], "true") {
			problems = append(problems, &Problem{Suspect, file, s.Line, "allowPlainJWT has no effect",
				"unsigned tokens are always refused", "remove it"})
		}
	}
	return problems
}
