package oidc

import (
	"context"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/go-jose/go-jose/v4"
	josejson "github.com/go-jose/go-jose/v4/json" // unlike encoding/json, it minds the case of names
	"github.com/go-jose/go-jose/v4/jwt"
)

const (
	// MaxToken is the longest token, in bytes. It fits into a string of OpenWire.
	MaxToken = 32_000
	maxName  = 1000 // bytes of a user's name
	// maxLifetime keeps the arithmetic of timers in range, whatever the exp claim says.
	maxLifetime = 10 * 365 * 24 * time.Hour
)

// algorithms has no HMAC, for which a forger could use a published key as the secret.
var algorithms = []jose.SignatureAlgorithm{jose.RS256, jose.RS384, jose.RS512, jose.PS256,
	jose.PS384, jose.PS512, jose.ES256, jose.ES384, jose.ES512, jose.EdDSA}

// Verifier checks the access tokens of one provider. It is safe for concurrent use.
type Verifier struct {
	settings
	published *provider
	signOn    *SignOn
}

// User is the content of a valid token.
type User struct {
	Names   []string // at least one
	Groups  []string
	Expires time.Time
}

// New returns the verifier for the options of a login module. The error carries a fix; see package
// advice. Logins that wait for the provider fail when ctx ends.
func New(ctx context.Context, spelling Spelling, options map[string]string, trust TLSConfig,
) (*Verifier, error) {
	s, err := parseOptions(spelling, options)
	if err != nil {
		return nil, err
	}
	v := &Verifier{settings: s, published: &provider{ctx: ctx, caller: caller{trust, s.timeout},
		url: s.provider, keysURL: s.keysURL, keyAge: s.keyAge}}
	if id := options["consoleClientId"]; id != "" {
		v.signOn = &SignOn{verifier: v, scope: "openid " + options["consoleScope"],
			client: client{v.published.caller, id, options["consoleClientSecret"]}}
	}
	return v, nil
}

// SignOn returns the console's single sign-on, or nil if the options ask for none.
func (v *Verifier) SignOn() *SignOn { return v.signOn }

// IsExposed reports whether the keys cross the network unencrypted.
func (v *Verifier) IsExposed() bool {
	return IsExposed(v.keysURL) || (v.keysURL == "" || v.signOn != nil) && IsExposed(v.provider)
}

// AcceptsConsoleIDTokens reports whether the ID tokens of single sign-on have an accepted audience.
// Only some providers mark them as ID tokens.
func (v *Verifier) AcceptsConsoleIDTokens() bool {
	return v.signOn != nil && slices.Contains(v.audiences, v.signOn.client.id)
}

// claims are the payload of a token.
type claims struct {
	jwt.Claims
	all map[string]json.RawMessage
}

// Verify checks an access token. leaf is the client's verified certificate, or nil. It may wait for
// the provider.
func (v *Verifier) Verify(token string, leaf *x509.Certificate) (User, error) {
	c, err := v.open(token, v.audiences)
	if err != nil {
		return User{}, err
	}
	// Keycloak and Amazon Cognito mark their ID tokens, which are not meant for a service.
	if kind := c.text("typ") + c.text("token_use"); strings.EqualFold(kind, "id") ||
		c.all["events"] != nil {
		return User{}, errors.New("the token is not an access token")
	}
	for _, name := range v.required {
		if c.all[name] == nil {
			return User{}, fmt.Errorf("the token has no claim %q", name)
		}
	}
	if err := v.checkBinding(c, leaf); err != nil {
		return User{}, err
	}
	u := User{Expires: time.Now().Add(maxLifetime)}
	if end := c.Expiry.Time(); end.Before(u.Expires) {
		u.Expires = end.Add(v.late)
	}
	for _, path := range v.names {
		names, _ := find(c.all, path)
		if len(names) == 0 || slices.ContainsFunc(names, isBadName) {
			return User{}, fmt.Errorf("the token has no user name in the claim %q", path)
		}
		u.Names = append(u.Names, names...)
	}
	u.Groups = v.groupsOf(c)
	return u, nil
}

func isBadName(name string) bool {
	return name == "" || len(name) > maxName || strings.ContainsFunc(name, unicode.IsControl)
}

// open returns the claims of a token that the provider has signed for one of the audiences, and
// that is valid now. The errors of the parsers are not passed on, because they may quote the token.
func (v *Verifier) open(text string, audiences []string) (*claims, error) {
	if len(text) > MaxToken {
		return nil, fmt.Errorf("the token is longer than %d bytes", MaxToken)
	}
	token, err := jose.ParseSignedCompact(text, algorithms)
	if e, ok := errors.AsType[*jose.ErrUnexpectedSignatureAlgorithm](err); ok {
		return nil, fmt.Errorf("the token's algorithm is %.10q, and not one of RSA, ECDSA or EdDSA",
			e.Got)
	} else if err != nil {
		return nil, errors.New("the password is not a signed JWT")
	}
	// The claims come first, so that the tokens of another provider cause no fetch.
	c, payload := new(claims), token.UnsafePayloadWithoutVerification()
	if json.Unmarshal(payload, &c.all) != nil || josejson.Unmarshal(payload, &c.Claims) != nil {
		return nil, errors.New("the token's claims are not valid")
	}
	if err := v.checkClaims(c, audiences); err != nil {
		return nil, err
	}
	return c, v.published.verify(token)
}

func (v *Verifier) checkClaims(c *claims, audiences []string) error {
	switch now := time.Now(); {
	case strings.TrimRight(c.Issuer, "/") != strings.TrimRight(v.issuer, "/"):
		return fmt.Errorf("the token's issuer is %.100q, and not %q", c.Issuer, v.issuer)
	case !slices.ContainsFunc(audiences, c.Audience.Contains):
		return fmt.Errorf("the token's audience is %.60q, and not one of %q",
			[]string(c.Audience[:min(len(c.Audience), 3)]), audiences)
	case c.Expiry == nil:
		return errors.New("the token has no exp claim")
	case !now.Add(-v.late).Before(c.Expiry.Time()):
		return fmt.Errorf("the token expired at %s", c.Expiry.Time().UTC().Format(time.RFC3339))
	case c.NotBefore != nil && now.Add(v.early).Before(c.NotBefore.Time()):
		return errors.New("the token is not valid yet; compare the clocks of provider and broker")
	}
	return nil
}

// checkBinding refuses a token that the provider has bound to a key, unless that is the client's
// certificate (RFC 8705).
func (v *Verifier) checkBinding(c *claims, leaf *x509.Certificate) error {
	if c.all["cnf"] == nil && !v.needsBinding {
		return nil
	}
	if leaf != nil {
		sum := sha256.Sum256(leaf.Raw)
		if c.text("cnf.x5t#S256") == base64.RawURLEncoding.EncodeToString(sum[:]) {
			return nil
		}
	}
	return errors.New("the token's cnf claim does not name the client's certificate")
}

func (v *Verifier) groupsOf(c *claims) (groups []string) {
	for _, path := range v.groups {
		roles, isText := find(c.all, path)
		if isText {
			roles = strings.FieldsFunc(roles[0], v.separator)
		}
		for _, role := range roles {
			role = strings.TrimSpace(role)
			if mapped := v.mapping[role]; mapped != nil {
				groups = append(groups, mapped...)
			} else if role != "" {
				groups = append(groups, role)
			}
		}
	}
	return groups
}

// text returns a claim that is a string, or "".
func (c *claims) text(path string) string {
	if values, isText := find(c.all, path); isText {
		return values[0]
	}
	return ""
}

// find returns a claim that is a string or a list of strings. Dots in path lead into objects, but
// may also be part of a name, as in https://example.com/roles.
func find(object map[string]json.RawMessage, path string) (values []string, isText bool) {
	if raw := object[path]; raw != nil {
		var text string
		if json.Unmarshal(raw, &text) == nil {
			return []string{text}, true
		}
		if json.Unmarshal(raw, &values) != nil {
			return nil, false
		}
		return values, false
	}
	for i, r := range path {
		var inner map[string]json.RawMessage
		if r == '.' && json.Unmarshal(object[path[:i]], &inner) == nil {
			if values, isText = find(inner, path[i+1:]); values != nil {
				return values, isText
			}
		}
	}
	return nil, false
}
