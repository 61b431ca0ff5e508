package jaas

import (
	"context"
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
	trust := oidc.TLSConfig(b.env.DirectoryTLS)
	if path := b.options["caCertificate"]; path != "" {
		if !filepath.IsAbs(path) {
			path = filepath.Join(filepath.Dir(b.env.File), path)
		}
		trust = oidc.TrustFile(path, b.env.ReadFile)
		if _, err := trust(""); err != nil {
			return nil, advice.New("caCertificate: "+err.Error(),
				"name a file with the certificate of the provider's CA")
		}
	}
	v, err := oidc.New(b.ctx, spelling, b.options, trust)
	return tokenModule{v}, err
}

func (m tokenModule) login(_ context.Context, c credentials) (identity, error) {
	u, err := m.verifier.Verify(c.password, c.leaf)
	if err != nil {
		return identity{}, err
	}
	return identity{name: u.Names[0], aliases: u.Names[1:], groups: u.Groups, expires: u.Expires}, nil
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
		if is && strings.EqualFold(s.Options["allowPlainJWT"], "true") {
			problems = append(problems, &Problem{Suspect, file, s.Line, "allowPlainJWT has no effect",
				"unsigned tokens are always refused", "remove it"})
		}
	}
	return problems
}
