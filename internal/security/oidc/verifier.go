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
	// NoGroups says why Groups is empty although the options name claims for it, or is "".
	NoGroups string
}

// New returns the verifier for the options of a login module. The error carries a fix; see package
// advice. Logins that wait for the provider fail when ctx ends.
func New(ctx context.Context, spelling Spelling, options map[string]string, access Access,
) (*Verifier, error) {
	s, err := parseOptions(spelling, options)
	if err != nil {
		return nil, err
	}
	v := &Verifier{settings: s, published: &provider{ctx: ctx, caller: caller{access.Trust, s.timeout},
		url: s.provider, keysURL: s.keysURL, keyAge: s.keyAge, bearer: access.Bearer}}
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

// SplitDN returns an entry of roleMapping that seems to be a piece of a DN, or "".
func (v *Verifier) SplitDN() string { return v.mapping.splitDN }

// claims are the payload of a token.
type claims struct {
	jwt.Claims
	all map[string]json.RawMessage
}

// namesOnlyItsClient reports whether this is an access token in the default form of Amazon Cognito,
// which has no aud claim. Cognito's guide has services compare client_id instead.
func (c *claims) namesOnlyItsClient() bool {
	return c.all["aud"] == nil && c.text("token_use") == "access" && c.text("client_id") != ""
}

// audience returns those for whom an access token was issued.
func (c *claims) audience() []string {
	if c.namesOnlyItsClient() {
		return []string{c.text("client_id")}
	}
	return c.Audience
}

// isMarkedAsID reports whether the token says that it is an ID token, as those of Keycloak and
// Amazon Cognito do.
func (c *claims) isMarkedAsID() bool {
	return strings.EqualFold(c.text("typ"), "id") || strings.EqualFold(c.text("token_use"), "id")
}

// Verify checks an access token. leaf is the client's verified certificate, or nil. It may wait for
// the provider. The error is an *access.Outage if the token's key cannot be fetched.
func (v *Verifier) Verify(token string, leaf *x509.Certificate) (User, error) {
	c, err := v.open(token, v.audiences)
	if err != nil {
		return User{}, err
	}
	if c.isMarkedAsID() || c.all["events"] != nil {
		return User{}, errors.New("the token is not an access token")
	}
	return v.userOf(c, leaf)
}

// VerifyIDToken checks the ID token of a Grant of the verifier's own single sign-on. It must not be
// called with what a client has sent: a browser gets to see its ID token when it signs out.
func (v *Verifier) VerifyIDToken(token string) (User, error) {
	if v.signOn == nil {
		return User{}, errors.New("an ID token counts only for the module with consoleClientId")
	}
	c, err := v.signOn.openIDToken(token)
	if err != nil {
		return User{}, err
	}
	return v.userOf(c, nil)
}

// userOf applies the options to the claims of a valid token.
func (v *Verifier) userOf(c *claims, leaf *x509.Certificate) (User, error) {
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
	if len(u.Groups) == 0 {
		u.NoGroups = v.whyNoGroups(c)
	}
	return u, nil
}

func isBadName(name string) bool {
	return name == "" || len(name) > maxName || strings.ContainsFunc(name, unicode.IsControl)
}

// parse splits a token, and verifies nothing. The errors of the parsers are not passed on, because
// they may quote the token.
func parse(text string) (*jose.JSONWebSignature, *claims, error) {
	if len(text) > MaxToken {
		return nil, nil, fmt.Errorf("the token is longer than %d bytes", MaxToken)
	}
	token, err := jose.ParseSignedCompact(text, algorithms)
	if e, ok := errors.AsType[*jose.ErrUnexpectedSignatureAlgorithm](err); ok {
		return nil, nil, fmt.Errorf("the token's algorithm is %.10q, and not one of RSA, ECDSA or"+
			" EdDSA", e.Got)
	} else if err != nil {
		return nil, nil, errNoJWT
	}
	c, payload := new(claims), token.UnsafePayloadWithoutVerification()
	if json.Unmarshal(payload, &c.all) != nil || josejson.Unmarshal(payload, &c.Claims) != nil {
		return nil, nil, errors.New("the token's claims are not valid")
	}
	return token, c, nil
}

var errNoJWT = errors.New("the password is not a signed JWT")

// open returns the claims of a token that the provider has signed for one of the audiences, and
// that is valid now.
func (v *Verifier) open(text string, audiences []string) (*claims, error) {
	token, c, err := parse(text)
	if err != nil {
		return nil, err
	}
	// The claims come first, so that the tokens of another provider cause no fetch.
	if err := v.checkClaims(c, audiences); err != nil {
		return nil, err
	}
	return c, v.published.verify(token)
}

// isIssuer reports whether a URL is that of the provider.
func (v *Verifier) isIssuer(url string) bool {
	return strings.TrimRight(url, "/") == strings.TrimRight(v.issuer, "/")
}

func (v *Verifier) checkClaims(c *claims, audiences []string) error {
	audience := c.audience()
	switch now := time.Now(); {
	case !v.isIssuer(c.Issuer):
		return fmt.Errorf("the token's issuer is %.100q, and not %q", c.Issuer, v.issuer)
	case !slices.ContainsFunc(audiences, jwt.Audience(audience).Contains):
		return fmt.Errorf("the token's audience is %.60q, and not one of %q",
			audience[:min(len(audience), 3)], audiences)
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
		// Some providers write a list of one role as a string, whose commas may be those of a DN.
		if isText && v.mapping.groups[roles[0]] == nil {
			roles = strings.FieldsFunc(roles[0], v.separator)
		}
		for _, role := range roles {
			groups = append(groups, v.mapping.groupsFor(role)...)
		}
	}
	return groups
}

// whyNoGroups returns User.NoGroups for a token without groups.
func (v *Verifier) whyNoGroups(c *claims) string {
	for _, path := range v.groups {
		// Entra ID has these two ways to say that a user is in too many groups for a token. The first is
		// a distributed claim of OpenID Connect.
		elsewhere := c.text("_claim_names."+path) != ""
		omitted := path == "groups" && c.all["hasgroups"] != nil
		if elsewhere || omitted {
			return fmt.Sprintf("the provider has left the claim %q out of the token, as Entra ID does"+
				" above 200 groups: use app roles, or only the groups assigned to the application", path)
		}
	}
	if len(v.groups) == 0 {
		return ""
	}
	return fmt.Sprintf("the token has no groups in the claims %q: let the provider add them", v.groups)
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
