package oidc

import (
	"cmp"
	"context"
	"crypto/rsa"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/go-jose/go-jose/v4"

	"hopwire/internal/broker/access"
)

const (
	// fetchInterval is the least time between two fetches of the keys. Anybody can ask for one, with a
	// token that names an unknown key.
	fetchInterval = 2 * time.Second
	// fetchWait is how long a login whose key is known waits for a periodic fetch.
	fetchWait  = time.Second
	maxKeys    = 100
	minRSABits = 2048
)

// endpoints are the part of a discovery document that is used.
type endpoints struct {
	Keys          string `json:"jwks_uri"`
	Authorization string `json:"authorization_endpoint"`
	Token         string `json:"token_endpoint"`
	EndSession    string `json:"end_session_endpoint"`
}

// provider holds what an identity provider has published.
type provider struct {
	ctx context.Context //nolint:containedctx // a fetch serves many logins
	caller
	url, keysURL string
	keyAge       time.Duration
	bearer       func() ([]byte, error) // see Access

	mu        sync.Mutex
	endpoints *endpoints // nil until a discovery has succeeded
	keys      []jose.JSONWebKey
	fetched   time.Time     // of keys
	tried     time.Time     // the end of the last fetch
	failure   error         // of the last fetch
	fetching  chan struct{} // closed by the fetch that is planned or running; nil if there is none
}

// get reads a document of the provider.
func (p *provider) get(ctx context.Context, address string, result any) error {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return err
	}
	// Only the server that the options name for the keys gets the broker's own token. A discovery
	// document could name any server.
	logsIn := p.bearer != nil && isOnServer(r.URL, cmp.Or(p.keysURL, p.url))
	if logsIn {
		token, err := p.bearer()
		if err != nil {
			return fmt.Errorf("bearerTokenFile: %w", err)
		}
		r.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(token)))
	}
	err = p.do(r, result)
	e, _ := errors.AsType[*statusError](err)
	denied := e != nil && (e.status == http.StatusUnauthorized || e.status == http.StatusForbidden)
	switch {
	case !denied:
		return err
	case logsIn:
		return fmt.Errorf("%w; it refuses the token of bearerTokenFile", err)
	case p.bearer != nil:
		return fmt.Errorf("%w; this server gets the token of bearerTokenFile only if oauth2.jwksUrl"+
			" names it", err)
	}
	return fmt.Errorf("%w; if it wants a login, set bearerTokenFile", err)
}

// isOnServer reports whether u has the scheme, the host and the port of another URL.
func isOnServer(u *url.URL, other string) bool {
	server, err := url.Parse(other)
	return err == nil && u.Scheme == server.Scheme && strings.EqualFold(u.Host, server.Host)
}

// discover returns the provider's endpoints. It asks only until it has succeeded once.
func (p *provider) discover(ctx context.Context) (*endpoints, error) {
	p.mu.Lock()
	e := p.endpoints
	p.mu.Unlock()
	if e != nil {
		return e, nil
	}
	e = new(endpoints)
	address := strings.TrimRight(p.url, "/") + "/.well-known/openid-configuration"
	if err := p.get(ctx, address, e); err != nil {
		return nil, err
	}
	for i, u := range []string{e.Keys, e.Authorization, e.Token, e.EndSession} {
		if (u != "" || i == 0) && (checkURL("", u) != nil || IsExposed(u) && !IsExposed(p.url)) {
			return nil, fmt.Errorf("%s has the endpoint %.200q, which is not an HTTPS URL", address, u)
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.endpoints = e
	return e, nil
}

// verify checks that one of the provider's keys has signed a token. It fetches the keys if they are
// old, or if the token may have a new one.
func (p *provider) verify(token *jose.JSONWebSignature) error {
	header := token.Signatures[0].Header
	named := func(k jose.JSONWebKey) bool { return header.KeyID != "" && k.KeyID == header.KeyID }
	signed := func(k jose.JSONWebKey) bool {
		if header.KeyID != "" && !named(k) || k.Algorithm != "" && k.Algorithm != header.Algorithm {
			return false
		}
		_, err := token.Verify(k.Key)
		return err == nil
	}
	keys, old, failure := p.current()
	valid := slices.ContainsFunc(keys, signed)
	if known := valid || slices.ContainsFunc(keys, named); old || !known {
		p.refresh(known)
		keys, _, failure = p.current()
		valid = slices.ContainsFunc(keys, signed)
	}
	switch {
	case valid:
		return nil
	case slices.ContainsFunc(keys, named):
		return errors.New("the token's signature is wrong")
	case failure != nil:
		return &access.Outage{Err: fmt.Errorf("cannot fetch the provider's keys: %w", failure)}
	}
	return errors.New("the token is not signed with one of the provider's keys")
}

func (p *provider) current() (keys []jose.JSONWebKey, old bool, failure error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.keys, time.Since(p.fetched) > p.keyAge, p.failure
}

// refresh waits for the next fetch, which all callers share. If the caller can do without, it waits
// only briefly, and not at all for a provider that has failed.
func (p *provider) refresh(optional bool) {
	p.mu.Lock()
	if p.fetching == nil {
		p.fetching = make(chan struct{})
		time.AfterFunc(time.Until(p.tried.Add(fetchInterval)), p.fetch)
	}
	done, failed := p.fetching, p.failure != nil
	p.mu.Unlock()
	var limit <-chan time.Time
	if optional {
		if failed {
			return
		}
		limit = time.After(fetchWait)
	}
	select {
	case <-done:
	case <-limit:
	case <-p.ctx.Done():
	}
}

func (p *provider) fetch() {
	keys, err := p.download()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.tried, p.failure = time.Now(), err
	if err == nil {
		p.keys, p.fetched = keys, p.tried
	}
	close(p.fetching)
	p.fetching = nil
}

// download returns the public keys for signatures. It skips all others, as RFC 7517 asks.
func (p *provider) download() (keys []jose.JSONWebKey, _ error) {
	address := p.keysURL
	if address == "" {
		e, err := p.discover(p.ctx)
		if err != nil {
			return nil, err
		}
		address = e.Keys
	}
	var set struct {
		Keys []json.RawMessage `json:"keys"`
	}
	if err := p.get(p.ctx, address, &set); err != nil {
		return nil, err
	}
	if set.Keys == nil || len(set.Keys) > maxKeys {
		return nil, fmt.Errorf("%.200s is not a set of at most %d keys", address, maxKeys)
	}
	for _, text := range set.Keys {
		var k jose.JSONWebKey
		if k.UnmarshalJSON(text) != nil || !k.IsPublic() || k.Use != "" && k.Use != "sig" {
			continue
		}
		if r, isRSA := k.Key.(*rsa.PublicKey); !isRSA || r.N.BitLen() >= minRSABits {
			keys = append(keys, k)
		}
	}
	return keys, nil
}
