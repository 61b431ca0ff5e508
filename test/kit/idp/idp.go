// Package idp is a small OpenID Connect provider on loopback, for what a real one does not do on
// request: it signs any claims, rotates its keys, fails, and issues tokens that last for seconds.
package idp

import (
	"cmp"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"

	"hopwire/test/kit/must"
)

// Audience is in the tokens by default, and Secret is that of every confidential client.
const (
	Audience = "hopwire"
	Secret   = "s3cret+of/the client"
)

// Claims are the payload of a token. A nil value removes a default claim.
type Claims map[string]any

// State is what a test can see and change.
type State struct {
	Keys     []jose.JSONWebKey // private; the last one signs
	Down     bool              // every request fails
	Lifetime time.Duration     // of the access tokens of the token endpoint
	Access   Claims            // added to those
	ID       Claims            // added to ID tokens
	Opaque   string            // if set, it replaces the access tokens
	Bearer   string            // if set, the keys are served only with this token
	Ended    bool              // refresh tokens are refused

	Requests, Fetches, Grants int // all; for the keys; for tokens

	Asked    url.Values // the form of the last request that got a token
	IssuedID string     // the last ID token
}

// Provider is a running provider.
type Provider struct {
	URL string

	t     testing.TB
	mu    sync.Mutex
	state State
	codes map[string]url.Values // the request that each code answers
}

// Start starts a provider with one key, until the test ends.
func Start(t testing.TB) *Provider {
	p := &Provider{t: t, codes: map[string]url.Values{},
		state: State{Keys: []jose.JSONWebKey{NewKey(t)}, Lifetime: time.Hour}}
	server := httptest.NewServer(http.HandlerFunc(p.serve))
	t.Cleanup(server.Close)
	p.URL = server.URL
	return p
}

// NewKey returns a private key with a new id.
func NewKey(t testing.TB) jose.JSONWebKey {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	return jose.JSONWebKey{Key: key, KeyID: rand.Text(), Algorithm: string(jose.ES256), Use: "sig"}
}

// Change changes the state.
func (p *Provider) Change(change func(*State)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	change(&p.state)
}

// State returns a copy of the state.
func (p *Provider) State() (s State) {
	p.Change(func(now *State) { s = *now })
	return s
}

// Token returns a token of the user ann that lasts for an hour, unless claims say otherwise.
func (p *Provider) Token(claims Claims) string {
	keys := p.State().Keys
	return p.Sign(keys[len(keys)-1], claims)
}

// Sign is Token with any key, by the key's algorithm.
func (p *Provider) Sign(key jose.JSONWebKey, claims ...Claims) string {
	all := Claims{"iss": p.URL, "aud": Audience, "sub": "ann", "jti": rand.Text(),
		"exp": time.Now().Add(time.Hour).Unix()}
	for _, c := range claims {
		maps.Copy(all, c)
	}
	maps.DeleteFunc(all, func(_ string, value any) bool { return value == nil })
	payload, err := json.Marshal(all)
	must.OK(p.t, err)
	signer, err := jose.NewSigner(
		jose.SigningKey{Algorithm: jose.SignatureAlgorithm(key.Algorithm), Key: key}, nil)
	must.OK(p.t, err)
	signed, err := signer.Sign(payload)
	must.OK(p.t, err)
	text, err := signed.CompactSerialize()
	must.OK(p.t, err)
	return text
}

func (p *Provider) serve(w http.ResponseWriter, r *http.Request) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.state.Requests++
	var answer any
	switch path := r.URL.Path; {
	case p.state.Down:
		w.WriteHeader(http.StatusServiceUnavailable)
	case path == "/.well-known/openid-configuration":
		answer = Claims{"issuer": p.URL, "jwks_uri": p.URL + "/keys",
			"authorization_endpoint": p.URL + "/authorize", "token_endpoint": p.URL + "/token",
			"end_session_endpoint": p.URL + "/logout"}
	case path == "/keys" && p.state.Bearer != "" &&
		r.Header.Get("Authorization") != "Bearer "+p.state.Bearer:
		w.WriteHeader(http.StatusForbidden)
	case path == "/keys" && !strings.Contains(r.Header.Get("Accept"), "application/jwk-set+json"):
		w.WriteHeader(http.StatusNotAcceptable) // as Kubernetes does
	case path == "/keys":
		p.state.Fetches++
		var set jose.JSONWebKeySet
		for _, k := range p.state.Keys {
			set.Keys = append(set.Keys, k.Public())
		}
		answer = set
	case path == "/authorize": // ann is always logged in
		code, query := rand.Text(), r.URL.Query()
		p.codes[code] = query
		http.Redirect(w, r, query.Get("redirect_uri")+"?"+
			url.Values{"code": {code}, "state": {query.Get("state")}}.Encode(), http.StatusFound)
		return
	case path == "/token":
		grant, refusal := p.grant(r)
		answer = grant
		if refusal != "" {
			w.WriteHeader(http.StatusBadRequest)
			answer = Claims{"error": refusal}
		}
	default:
		w.WriteHeader(http.StatusNotFound)
	}
	_ = json.NewEncoder(w).Encode(answer) // fails if the client has gone
}

// grant answers at the token endpoint. It wants a client's secret in the form, as some providers
// do. Keycloak covers Basic authentication.
func (p *Provider) grant(r *http.Request) (_ Claims, refusal string) {
	s, key := &p.state, p.state.Keys[len(p.state.Keys)-1]
	client, _, _ := r.BasicAuth()
	client = cmp.Or(r.PostFormValue("client_id"), client)
	access := Claims{"exp": time.Now().Add(s.Lifetime + time.Second).Unix()}
	answer := Claims{"expires_in": s.Lifetime.Seconds()}
	switch r.PostFormValue("grant_type") {
	case "client_credentials":
		if r.PostFormValue("client_secret") != Secret {
			return nil, "invalid_client"
		}
		access["sub"] = client
	case "authorization_code":
		asked := p.codes[r.PostFormValue("code")]
		delete(p.codes, r.PostFormValue("code"))
		sum := sha256.Sum256([]byte(r.PostFormValue("code_verifier")))
		if asked.Get("code_challenge") != base64.RawURLEncoding.EncodeToString(sum[:]) {
			return nil, "invalid_grant"
		}
		s.IssuedID = p.Sign(key, Claims{"aud": client, "nonce": asked.Get("nonce")}, s.ID)
		answer["id_token"] = s.IssuedID
		answer["refresh_token"] = "refresh"
	case "refresh_token":
		if s.Ended || r.PostFormValue("refresh_token") != "refresh" {
			return nil, "invalid_grant"
		}
		if strings.Contains(r.PostFormValue("scope"), "openid") {
			s.IssuedID = p.Sign(key, Claims{"aud": client}, s.ID)
			answer["id_token"] = s.IssuedID
		}
	default:
		return nil, "unsupported_grant_type"
	}
	s.Grants++
	s.Asked = r.PostForm
	answer["access_token"] = cmp.Or(s.Opaque, p.Sign(key, access, s.Access))
	return answer, ""
}
