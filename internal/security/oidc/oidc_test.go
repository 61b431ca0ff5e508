package oidc_test

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"

	"hopwire/internal/base/advice"
	"hopwire/internal/security/oidc"
	"hopwire/test/kit/idp"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

type options = map[string]string

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(advice.Of(err).String(), text) {
		t.Errorf("got %v, want an error with %q", err, text)
	}
}

func verifier(t *testing.T, p *idp.Provider, more options) *oidc.Verifier {
	o := options{"provider": p.URL, "audience": "other, " + idp.Audience}
	maps.Copy(o, more)
	v, err := oidc.New(t.Context(), oidc.Artemis, o, oidc.Access{})
	must.OK(t, err)
	return v
}

func verify(v *oidc.Verifier, token string) error {
	_, err := v.Verify(token, nil)
	return err
}

var encode = base64.RawURLEncoding.EncodeToString

func TestAForgedOrForeignTokenIsRefusedWithoutBeingQuoted(t *testing.T) {
	t.Parallel()
	p := idp.Start(t)
	private, err := rsa.GenerateKey(rand.Reader, 2048)
	must.OK(t, err)
	weak, err := rsa.GenerateKey(rand.Reader, 1024)
	must.OK(t, err)
	public, err := x509.MarshalPKIXPublicKey(&private.PublicKey)
	must.OK(t, err)
	key := jose.JSONWebKey{Key: private, KeyID: "rsa", Algorithm: "RS256"}
	short := jose.JSONWebKey{Key: weak, KeyID: "short", Algorithm: "RS256"}
	encrypting, impostor := idp.NewKey(t), idp.NewKey(t)
	encrypting.Use, impostor.KeyID = "enc", p.State().Keys[0].KeyID
	p.Change(func(s *idp.State) { s.Keys = append(s.Keys, short, encrypting, key) })
	v, good := verifier(t, p, options{"requiredClaims": "jti"}), p.Token(nil)
	must.OK(t, verify(v, good))
	parts, other := strings.Split(good, "."), strings.Split(p.Token(idp.Claims{"sub": "root"}), ".")
	with := func(name string, value any) string { return p.Token(idp.Claims{name: value}) }
	var all sync.WaitGroup // those with an unknown key share one fetch
	for _, c := range []struct{ token, want string }{
		{encode([]byte(`{"alg":"none"}`)) + "." + parts[1] + ".", `algorithm is "none"`},
		{parts[0] + "." + parts[1] + ".", "signature is wrong"},
		{parts[0] + "." + other[1] + "." + parts[2], "signature is wrong"},
		{p.Sign(impostor), "signature is wrong"},
		{p.Sign(jose.JSONWebKey{Key: public, KeyID: "rsa", Algorithm: "HS256"}), `is "HS256"`},
		{p.Sign(jose.JSONWebKey{Key: private, KeyID: "rsa", Algorithm: "PS256"}), "is wrong"},
		{p.Sign(idp.NewKey(t)), "not signed with one of"},
		{p.Sign(short), "it has 1024 bits"},
		{p.Sign(encrypting), "not meant for signatures"},
		{with("exp", time.Now().Unix()-1), "expired at"},
		{with("exp", nil), "no exp claim"},
		{with("exp", "soon"), "claims are not valid"},
		{with("nbf", time.Now().Unix()+3600), "not valid yet"},
		{with("iss", p.URL+"/other"), "issuer is"},
		{with("iss", nil), "issuer is"},
		{with("aud", []string{"account", "Hopwire"}), "audience is"},
		{p.Token(idp.Claims{"aud": nil, "AUD": idp.Audience}), "audience is"},
		{with("typ", "ID"), "not an access token"},
		{with("cnf", idp.Claims{"jkt": "x"}), "cnf claim"},
		{with("jti", nil), `no claim "jti"`},
		{with("sub", nil), "no user name"},
		{with("sub", ""), "no user name"},
		{with("sub", "a\nb"), "no user name"},
		{with("filler", strings.Repeat("x", oidc.MaxToken)), "longer than 32000"},
		{"a-password-of-a-user", "not a signed JWT"},
	} {
		all.Go(func() {
			err := verify(v, c.token)
			wantError(t, err, c.want)
			if err != nil && strings.Contains(err.Error(), c.token[:16]) {
				t.Errorf("%v quotes the token", err)
			}
		})
	}
	all.Wait()
}

func TestClaimsBecomeNamesAndGroupsInBothSpellings(t *testing.T) {
	t.Parallel()
	p := idp.Start(t)
	token := p.Token(idp.Claims{"name": "ann admin", "scope": "read write", "groups": "a, b c",
		"https://example.com/roles": []string{"x"}, "number": 1,
		"resource_access": idp.Claims{"mq.prod": idp.Claims{"roles": []string{"ops", "/y z"}}}})
	artemis := options{"provider": p.URL + "/", "audience": idp.Audience}
	activeMQ := options{"oauth2.issuer": p.URL, "oauth2.audience": idp.Audience}
	for _, c := range []struct {
		spelling    oidc.Spelling
		base, more  options
		names, want string
	}{
		{oidc.Artemis, artemis, nil, "ann", ""},
		{oidc.Artemis, artemis, options{"identityPaths": "name, sub", "roleMapping": "ops=a, ops=b",
			"rolesPaths": "scope,absent,number,resource_access.mq.prod.roles"},
			"ann admin|ann", "read|write|a|b|/y z"},
		{oidc.ActiveMQ, activeMQ, nil, "ann", "a|b c"},
		{oidc.ActiveMQ, activeMQ, options{"oauth2.jwksUrl": p.URL + "/keys",
			"oauth2.usernameClaim": "name", "oauth2.groupsClaim": "https://example.com/roles"},
			"ann admin", "x"},
	} {
		o := maps.Clone(c.base)
		maps.Copy(o, c.more)
		v, err := oidc.New(t.Context(), c.spelling, o, oidc.Access{})
		must.OK(t, err)
		u, err := v.Verify(token, nil)
		if err != nil || strings.Join(u.Names, "|") != c.names || strings.Join(u.Groups, "|") != c.want {
			t.Errorf("%v: got %+v, %v", o, u, err)
		}
	}
}

func TestMaxClockSkewProlongsATokenAndABoundOneNeedsItsCertificate(t *testing.T) {
	t.Parallel()
	p := idp.Start(t)
	end := time.Now().Add(-time.Minute).Truncate(time.Second)
	u, err := verifier(t, p, options{"maxClockSkew": "3600"}).
		Verify(p.Token(idp.Claims{"exp": end.Unix()}), nil)
	if err != nil || !u.Expires.Equal(end.Add(time.Hour)) {
		t.Errorf("got %+v, %v", u, err)
	}
	v := verifier(t, p, options{"requireOAuth2MTLS": "true"})
	leaf := &x509.Certificate{Raw: []byte("a")}
	sum := sha256.Sum256(leaf.Raw)
	bound := p.Token(idp.Claims{"cnf": idp.Claims{"x5t#S256": encode(sum[:])}})
	_, err = v.Verify(bound, leaf)
	must.OK(t, err)
	_, err = v.Verify(bound, &x509.Certificate{Raw: []byte("b")})
	wantError(t, err, "cnf claim")
	_, err = v.Verify(p.Token(nil), leaf)
	wantError(t, err, "cnf claim")
}

func TestANewKeyWorksAtOnceAndAWithdrawnOneEnds(t *testing.T) {
	t.Parallel()
	p := idp.Start(t)
	v, old := verifier(t, p, options{"cacheKeysSeconds": "1"}), p.Token(nil)
	must.OK(t, verify(v, old))
	p.Change(func(s *idp.State) { s.Keys = append(s.Keys, idp.NewKey(t)) })
	must.OK(t, verify(v, p.Token(nil)))
	must.OK(t, verify(v, old))
	p.Change(func(s *idp.State) { s.Keys = slices.Clone(s.Keys[1:]) })
	wait.For(t, wait.Timeout, "the old key is refused", func() (string, bool) {
		return "it is accepted", verify(v, old) != nil
	})
}

func TestTokensWithUnknownKeysCauseOneFetchInTwoSeconds(t *testing.T) {
	t.Parallel()
	p := idp.Start(t)
	v, began := verifier(t, p, nil), time.Now()
	var all sync.WaitGroup
	for range 100 {
		token := p.Sign(idp.NewKey(t))
		all.Go(func() {
			wantError(t, verify(v, token), "not signed with one of")
			wantError(t, verify(v, token), "not signed with one of")
		})
	}
	all.Wait()
	if n, most := p.State().Fetches, 1+int(time.Since(began)/(2*time.Second)); n > most {
		t.Errorf("%d fetches, want at most %d", n, most)
	}
}

func TestKnownKeysOutlastAnOutageAndTheFirstAreFetchedAfterOne(t *testing.T) {
	t.Parallel()
	p := idp.Start(t)
	p.Change(func(s *idp.State) { s.Down = true })
	v := verifier(t, p, options{"cacheKeysSeconds": "0"})
	wantError(t, verify(v, p.Token(nil)), "cannot fetch the provider's keys: "+p.URL)
	p.Change(func(s *idp.State) { s.Down = false })
	must.OK(t, verify(v, p.Token(nil)))
	p.Change(func(s *idp.State) { s.Down = true })
	wantError(t, verify(v, p.Sign(idp.NewKey(t))), "HTTP status 503")
	must.OK(t, verify(v, p.Token(nil)))
}

func TestAMistakeInTheOptionsNamesItsOption(t *testing.T) {
	for want, change := range map[string]options{
		"option audience is missing":        {"audience": " , "},
		"option provider is missing":        {"provider": ""},
		"provider is not a valid URL":       {"provider": "https://a:secret@host"},
		`roleMapping has the entry "admin"`: {"roleMapping": "a=b,admin"},
		`has the entry "'CN=a"`:             {"roleMapping": "'CN=a,DC=b=admins"},
		"would be sent without TLS":         {"provider": "http://idp.invalid", "bearerTokenFile": "t"},
		`maxClockSkew is "1m"`:              {"maxClockSkew": "1m"},
		"from 1 to 60000":                   {"httpTimeout": "0"},
	} {
		o := options{"provider": "https://localhost", "audience": "a"}
		maps.Copy(o, change)
		_, err := oidc.New(t.Context(), oidc.Artemis, o, oidc.Access{})
		wantError(t, err, want)
	}
}

func TestASourceKeepsItsTokenThroughAnOutageUntilItExpires(t *testing.T) {
	t.Parallel()
	p, warnings := idp.Start(t), 0
	p.Change(func(s *idp.State) { s.Lifetime = 3 * time.Second })
	o := oidc.SourceOptions{Endpoint: p.URL + "/token", ClientID: "edge", Secret: "wrong",
		OnFailure: func(error, time.Time) { warnings++ }}
	_, _, err := oidc.NewSource(o).Token(t.Context())
	wantError(t, err, "invalid_client")
	o.Secret = idp.Secret
	source, began := oidc.NewSource(o), time.Now()
	first, _, err := source.Token(t.Context())
	must.OK(t, err)
	p.Change(func(s *idp.State) { s.Down = true })
	wait.For(t, wait.Timeout, "the token ends", func() (string, bool) {
		token, _, err := source.Token(t.Context())
		return "the first token", token != first && err != nil
	})
	if lasted := time.Since(began); lasted < 3*time.Second || warnings > 1 {
		t.Errorf("the token lasted %v, with %d warnings", lasted, warnings)
	}
	p.Change(func(s *idp.State) { s.Down = false })
	wait.For(t, wait.Timeout, "a new token", func() (string, bool) {
		token, _, err := source.Token(t.Context())
		return "none", err == nil && token != first
	})
}

func TestARoleInQuotesMayHaveCommas(t *testing.T) {
	t.Parallel()
	p := idp.Start(t)
	const dn = "CN=O'Hara,OU=Groups,DC=corp"
	v, err := oidc.New(t.Context(), oidc.ActiveMQ, options{"oauth2.issuer": p.URL,
		"oauth2.audience": idp.Audience, "roleMapping": "a=b, '" + dn + "' = admins,'x,y'=z,cn=c=d"},
		oidc.Access{})
	must.OK(t, err)
	for want, claim := range map[string]any{
		"admins|b|z|d":     []string{dn, "a", "x,y", "cn=c"},
		"admins":           dn,
		"CN=other|DC=corp": "CN=other,DC=corp",
		"DC=corp|CN":       []string{"DC=corp", "CN"},
	} {
		u, err := v.Verify(p.Token(idp.Claims{"groups": claim}), nil)
		if got := strings.Join(u.Groups, "|"); err != nil || got != want {
			t.Errorf("%v gives %s (%v), want %s", claim, got, err, want)
		}
	}
	if v.SplitDN() != "" {
		t.Errorf("%s is taken for a part of a DN", v.SplitDN())
	}
}

func TestTheBrokersOwnTokenIsReadAnewAndGoesOnlyToTheServerOfTheOptions(t *testing.T) {
	t.Parallel()
	p := idp.Start(t)
	p.Change(func(s *idp.State) { s.Bearer = "second" })
	var file atomic.Value
	file.Store("first\n")
	open := func(provider string) *oidc.Verifier {
		v, err := oidc.New(t.Context(), oidc.Artemis, options{"provider": provider, "issuer": p.URL,
			"audience": idp.Audience, "httpTimeout": "60000"},
			oidc.Access{Bearer: func() ([]byte, error) { return []byte(file.Load().(string)), nil }})
		must.OK(t, err)
		return v
	}
	wantError(t, verify(verifier(t, p, options{"httpTimeout": "60000"}), p.Token(nil)),
		"set bearerTokenFile")
	v := open(p.URL)
	wantError(t, verify(v, p.Token(nil)), "refuses the token of bearerTokenFile")
	file.Store("second\n")
	must.OK(t, verify(v, p.Token(nil)))

	// Only the token would get the keys from the server that this document names.
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"jwks_uri": "%s/keys"}`, p.URL)
	}))
	defer other.Close()
	wantError(t, verify(open(other.URL), p.Token(nil)), "only if oauth2.jwksUrl names it")
}
