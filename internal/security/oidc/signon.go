package oidc

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
)

// SignOn runs the authorization code grant of OpenID Connect, with PKCE. It keeps no state.
type SignOn struct {
	verifier *Verifier
	client   client
	scope    string
}

// Attempt holds the values that tie the provider's answer to one request of one browser. Each of
// the last three must be unguessable, and Verifier must have at least 43 characters.
type Attempt struct{ RedirectURI, State, Nonce, Verifier string }

// Begin returns the address of the provider's login page.
func (s *SignOn) Begin(ctx context.Context, a Attempt) (string, error) {
	e, err := s.verifier.published.discover(ctx)
	if err != nil {
		return "", err
	}
	if e.Authorization == "" || e.Token == "" {
		return "", errors.New("the provider publishes no authorization endpoint or no token endpoint")
	}
	challenge := sha256.Sum256([]byte(a.Verifier))
	return withQuery(e.Authorization, url.Values{"response_type": {"code"},
		"client_id": {s.client.id}, "scope": {strings.TrimSpace(s.scope)},
		"redirect_uri": {a.RedirectURI}, "state": {a.State}, "nonce": {a.Nonce},
		"code_challenge":        {base64.RawURLEncoding.EncodeToString(challenge[:])},
		"code_challenge_method": {"S256"}}), nil
}

// Finish exchanges the provider's code for tokens, and checks that the ID token belongs to the
// attempt. The caller must still verify the access token.
func (s *SignOn) Finish(ctx context.Context, a Attempt, code string) (Grant, error) {
	g, err := s.request(ctx, url.Values{"grant_type": {"authorization_code"}, "code": {code},
		"redirect_uri": {a.RedirectURI}, "code_verifier": {a.Verifier}})
	if err != nil {
		return Grant{}, err
	}
	if g.id == "" {
		return Grant{}, errors.New("the provider sent no ID token")
	}
	c, err := s.verifier.open(g.id, []string{s.client.id})
	if err != nil {
		return Grant{}, fmt.Errorf("ID token: %w", err)
	}
	if c.text("nonce") != a.Nonce {
		return Grant{}, errors.New("the ID token has the nonce of another login")
	}
	return g, nil
}

// ErrEnded means that the provider has ended a session, for example after a logout.
var ErrEnded = errors.New("the provider has ended the session")

// Refresh returns the successor of a grant, or ErrEnded. Other errors may pass. Without a refresh
// token, a grant lasts as long as its access token.
func (s *SignOn) Refresh(ctx context.Context, old Grant) (Grant, error) {
	if old.refresh == "" {
		return Grant{}, errors.New("the provider sent no refresh token")
	}
	g, err := s.request(ctx,
		url.Values{"grant_type": {"refresh_token"}, "refresh_token": {old.refresh}})
	if e, ok := errors.AsType[*statusError](err); ok && e.status < http.StatusInternalServerError &&
		e.Code == "invalid_grant" {
		return Grant{}, ErrEnded
	}
	g.refresh, g.id = cmp.Or(g.refresh, old.refresh), cmp.Or(g.id, old.id)
	return g, err
}

// LogoutURL returns the page that ends a grant's session at the provider and then leads to back.
// It returns "" if the provider has none.
func (s *SignOn) LogoutURL(ctx context.Context, g Grant, back string) string {
	e, err := s.verifier.published.discover(ctx)
	if err != nil || e.EndSession == "" {
		return ""
	}
	return withQuery(e.EndSession, url.Values{"client_id": {s.client.id}, "id_token_hint": {g.id},
		"post_logout_redirect_uri": {back}})
}

func (s *SignOn) request(ctx context.Context, form url.Values) (Grant, error) {
	e, err := s.verifier.published.discover(ctx)
	if err != nil {
		return Grant{}, err
	}
	return s.client.request(ctx, e.Token, form)
}

func withQuery(address string, query url.Values) string {
	if strings.Contains(address, "?") {
		return address + "&" + query.Encode()
	}
	return address + "?" + query.Encode()
}
