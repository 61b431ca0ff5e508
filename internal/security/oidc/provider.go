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
	skipped   map[string]error // why the provider's other keys are not among keys, by their ids
	fetched   time.Time        // of keys
	tried     time.Time        // the end of the last fetch
	failure   error            // of the last fetch
	fetching  chan struct{}    // closed by the fetch that is planned or running; nil if there is none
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
	if why := p.whySkipped(header.KeyID); why != nil {
		return fmt.Errorf("the provider's key %.100q cannot be used: %w", header.KeyID, why)
	}
	return errors.New("the token is not signed with one of the provider's keys")
}

func (p *provider) whySkipped(keyID string) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.skipped[keyID]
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
	keys, skipped, err := p.download()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.tried, p.failure = time.Now(), err
	if err == nil {
		p.keys, p.fetched = keys, p.tried
		p.skipped = skipped
	}
	close(p.fetching)
	p.fetching = nil
}

// download returns the public keys for signatures. It skips all others, as RFC 7517 asks, and
// returns the causes by the keys' ids.
func (p *provider) download() (keys []jose.JSONWebKey, skipped map[string]error, _ error) {
	address := p.keysURL
	if address == "" {
		e, err := p.discover(p.ctx)
		if err != nil {
			return nil, nil, err
		}
		address = e.Keys
	}
	var set struct {
		Keys []json.RawMessage `json:"keys"`
	}
	if err := p.get(p.ctx, address, &set); err != nil {
		return nil, nil, err
	}
	if set.Keys == nil || len(set.Keys) > maxKeys {
		return nil, nil, fmt.Errorf("%.200s is not a set of at most %d keys", address, maxKeys)
	}
	skipped = map[string]error{}
	for _, text := range set.Keys {
		k, err := parseKey(text)
		if err != nil {
			skipped[k.KeyID] = err
		} else {
			keys = append(keys, k)
		}
	}
	return keys, skipped, nil
}

// parseKey reads a public key for signatures. With an error, it returns only the key's id.
func parseKey(text json.RawMessage) (k jose.JSONWebKey, err error) {
	var members map[string]json.RawMessage
	if err := json.Unmarshal(text, &members); err != nil {
		return k, err
	}
	// Some providers pad the numbers of a key with "=", against the standard.
	for _, name := range []string{"n", "e", "x", "y"} {
		var number string
		if json.Unmarshal(members[name], &number) == nil {
			members[name], _ = json.Marshal(strings.TrimRight(number, "=")) // a string cannot fail
		}
	}
	text, _ = json.Marshal(members) // its values have been parsed as JSON
	if err = k.UnmarshalJSON(text); err == nil {
		err = checkKey(&k)
	}
	if err != nil {
		k = jose.JSONWebKey{}
		_ = json.Unmarshal(members["kid"], &k.KeyID) // a key need not have an id
	}
	return k, err
}

func checkKey(k *jose.JSONWebKey) error {
	r, isRSA := k.Key.(*rsa.PublicKey)
	switch {
	case !k.IsPublic():
		return errors.New("it is not a public key")
	case k.Use != "" && k.Use != "sig":
		return errors.New("it is not meant for signatures")
	case isRSA && r.N.BitLen() < minRSABits:
		return fmt.Errorf("it has %d bits, and an RSA key needs %d", r.N.BitLen(), minRSABits)
	}
	return nil
}
