package tokens

import (
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"hopwire/test/kit/idp"
	"hopwire/test/kit/must"
)

// mocked is a hosted provider, with the tokens that its documentation describes.
type mocked struct {
	issuer string // in its recipe
	// client has the claims of an access token that gives the group apps. It is nil if the provider
	// issues none for services.
	client idp.Claims
	// nearMisses are changes after which that token must be refused.
	nearMisses []idp.Claims
	// signOn makes the provider answer the console's login for an administrator.
	signOn func(s *idp.State, issuer string)
}

// consoleID is the console's client id in the recipes.
const consoleID = "CONSOLE_ID"

var operators = []string{"mq-operators"}

// providers are named as the headings of their recipes.
var providers = map[string]mocked{
	"Amazon Cognito": {
		issuer: "https://cognito-idp.REGION.amazonaws.com/POOL_ID",
		client: idp.Claims{"aud": nil, "token_use": "access", "client_id": "APP_CLIENT_ID"},
		nearMisses: []idp.Claims{{"client_id": "other"}, {"client_id": consoleID}, {"client_id": nil},
			{"client_id": []string{"APP_CLIENT_ID"}}, {"client_id": "app_client_id"},
			{"token_use": nil}, {"token_use": "refresh"}, {"token_use": "id"}, {"typ": "ID"},
			{"token_use": "id", "aud": "APP_CLIENT_ID"},
			{"aud": "https://other.example.com"}, {"aud": []string{}}, {"aud": ""},
			{"iss": "https://cognito-idp.REGION.amazonaws.com/OTHER_POOL"}},
		signOn: func(s *idp.State, _ string) {
			s.Access = idp.Claims{"aud": nil, "token_use": "access", "client_id": consoleID}
			s.ID = idp.Claims{"token_use": "id", "cognito:groups": operators}
		}},
	"Auth0": {
		issuer:     "https://TENANT.auth0.com",
		client:     idp.Claims{"aud": "https://mq.example.com", "permissions": []string{"apps"}},
		nearMisses: []idp.Claims{{"aud": "https://other.example.com"}, {"aud": consoleID}},
		signOn: func(s *idp.State, _ string) {
			s.Opaque = "eyJhbGciOiJkaXIiLCJlbmMiOiJBMjU2R0NNIn0..aXY.dGV4dA.dGFn" // a JWE
			s.ID = idp.Claims{"https://mq.example.com/roles": []string{"admins"}}
		}},
	"Microsoft Entra ID": {
		issuer: "https://login.microsoftonline.com/TENANT_ID/v2.0",
		client: idp.Claims{"aud": "BROKER_APP_ID", "oid": "ann", "roles": []string{"apps"}},
		nearMisses: []idp.Claims{{"aud": consoleID}, {"iss": "https://sts.windows.net/TENANT_ID/"},
			{"iss": "https://login.microsoftonline.com/OTHER/v2.0"}},
		signOn: func(s *idp.State, _ string) {
			const graph = "00000003-0000-0000-c000-000000000000"
			s.Access = idp.Claims{"iss": "https://sts.windows.net/TENANT_ID/", "aud": graph}
			s.ID = idp.Claims{"oid": "ann", "roles": []string{"admins"}}
		}},
	"Okta": {
		issuer:     "https://ORG.okta.com/oauth2/SERVER_ID",
		client:     idp.Claims{"aud": "api://hopwire", "scp": []string{"mq.use"}},
		nearMisses: []idp.Claims{{"aud": "api://default"}, {"aud": nil, "cid": "api://hopwire"}},
		signOn: func(s *idp.State, _ string) {
			s.Access = idp.Claims{"aud": "api://hopwire", "groups": operators}
		}},
	"Okta's org server": {
		issuer: "https://ORG.okta.com",
		signOn: func(s *idp.State, issuer string) {
			s.Access = idp.Claims{"aud": issuer, "sub": "ann@example.com"}
			s.ID = idp.Claims{"preferred_username": "ann", "groups": operators}
		}},
}

func TestTheRecipesAdmitTheirProvidersTokensAndNoNearMiss(t *testing.T) {
	t.Parallel()
	for heading, m := range providers {
		t.Run(heading, func(t *testing.T) {
			t.Parallel()
			p := idp.Start(t)
			p.Change(func(s *idp.State) { m.signOn(s, p.URL) })
			n := startWith(t, idp.Recipe(t, heading, m.issuer, p.URL), "a", "")
			b := newBrowser(t)
			b.do(get, n.console).want(t, 200, "<title>")
			b.do(get, n.console+sessionPath).want(t, 200, `"user":"ann","readOnly":false`)

			// The session has just used these tokens, so the cache of logins knows one of them.
			id := p.State().IssuedID
			for _, authorization := range []string{"Bearer " + id, basic("", id)} {
				request(t, http.DefaultClient, get, n.console+sessionPath, "Authorization", authorization).
					want(t, 401, "not valid")
			}
			wantRefused(t, n, id, "the console's ID token")
			if m.client == nil {
				return
			}
			c, err := byOpenWire(t, n.address, "any", p.Token(m.client))
			must.OK(t, err)
			must.OK(t, c.publish("shared.news"))
			for _, change := range m.nearMisses {
				claims := maps.Clone(m.client)
				maps.Copy(claims, change)
				wantRefused(t, n, p.Token(claims), fmt.Sprint("a token with ", change))
			}
		})
	}
}

func wantRefused(t *testing.T, n *node, token, what string) {
	t.Helper()
	_, err := byOpenWire(t, n.address, "any", token)
	if err == nil || !strings.Contains(err.Error(), "password is invalid") {
		t.Errorf("%s gets %v", what, err)
	}
}

func TestTheIDTokenCountsOnlyIfItIsTheConsolesAndTheAccessTokenIsForNoService(t *testing.T) {
	t.Parallel()
	p := idp.Start(t)
	n := start(t, p, "a", "")
	signOn := func(opaque string, access, id idp.Claims) response {
		all := idp.Claims{"groups": "admins"}
		maps.Copy(all, id)
		p.Change(func(s *idp.State) { s.Opaque, s.Access, s.ID = opaque, access, all })
		return newBrowser(t).do(get, n.console)
	}
	signOn("opaque", nil, nil).want(t, 200, "<title>")
	for _, id := range []idp.Claims{{"aud": "other"}, {"aud": idp.Audience}, {"iss": "other"},
		{"nonce": "other"}, {"exp": 1}, {"aud": []string{"console", "other"}, "azp": "other"},
		{"aud": nil, "token_use": "access", "client_id": "console"}} {
		signOn("opaque", nil, id).want(t, 502, "not confirmed")
	}
	signOn("opaque", nil, idp.Claims{"groups": "apps"}).want(t, 403, "no role")
	// The provider addresses services, and has not given this user the broker.
	for _, access := range []idp.Claims{{"aud": "other"}, {"aud": nil}, {"exp": 1},
		{"aud": []string{p.URL, "other"}}} {
		signOn("", access, nil).want(t, 403, "refused the provider's token")
	}
	signOn("", idp.Claims{"groups": "apps"}, nil).want(t, 403, "no role")
}

func TestASessionByIDTokenFollowsItsRenewalsButNoOtherUser(t *testing.T) {
	t.Parallel()
	p := idp.Start(t)
	renewAs := func(user, group string) {
		p.Change(func(s *idp.State) { s.ID = idp.Claims{"sub": user, "groups": group} })
	}
	p.Change(func(s *idp.State) { s.Opaque, s.Lifetime = "opaque", 2*time.Second })
	renewAs("ann", "admins")
	n, b := start(t, p, "a", ""), newBrowser(t)
	b.await(n.console, 200, "<title>")
	renewAs("ann", "viewers")
	b.await(n.console+sessionPath, 200, `"readOnly":true`)
	grants := p.State().Grants
	renewAs("root", "admins")
	b.poll(n.console+sessionPath, "the end of the session", func(r response) bool {
		if strings.Contains(r.body, "root") {
			t.Fatal("the session has become that of another user")
		}
		return r.StatusCode == http.StatusUnauthorized && p.State().Grants > grants
	})
}

func TestSigningOutAtCognitoHasItsOwnParameter(t *testing.T) {
	t.Parallel()
	p := idp.Start(t)
	m := providers["Amazon Cognito"]
	p.Change(func(s *idp.State) { m.signOn(s, p.URL) })
	n, b := startWith(t, idp.Recipe(t, "Amazon Cognito", m.issuer, p.URL), "a", ""), newBrowser(t)
	b.do(get, n.console).want(t, 200, "<title>")
	b.do(http.MethodPost, n.console+"sso/logout", "Origin", n.console).
		want(t, 200, "u0026logout_uri="+url.QueryEscape(n.console+"sso/signed-out"))
}

func TestARefusalSaysWhyTheTokenHasNotGivenThePermission(t *testing.T) {
	t.Parallel()
	p := idp.Start(t)
	n := start(t, p, "a", "")
	tooMany := idp.Claims{"_claim_names": idp.Claims{"groups": "src1"}}
	for _, c := range []struct {
		claims     idp.Claims
		topic      string
		log, admin string // the cause for a client, and on the HTTP port
	}{
		{idp.Claims{"sub": "ann@example.com", "groups": "apps"}, "own.ann@example.com",
			"has the character '.', so the entry for own.{user} gives it nothing", `has [\"apps\"]`},
		{tooMany, "shared.a", "above 200 groups", "above 200 groups"},
		{idp.Claims{"sub": "bob", "hasgroups": true}, "shared.b", "above 200 groups", "above 200 groups"},
		{idp.Claims{"sub": "eve", "roles": "apps"}, "shared.c", "no groups in", "no groups in"},
	} {
		token := p.Token(c.claims)
		s, err := byOpenWire(t, n.address, "any", token)
		must.OK(t, err)
		if s.publish(c.topic) == nil {
			t.Errorf("%v may send to %s", c.claims, c.topic)
		}
		n.awaitLog(t, c.log)
		request(t, http.DefaultClient, get, n.console+"api/v1/explain?destination=topic://"+c.topic,
			"Authorization", basic("carl", "plain")).want(t, 200, c.log)
		request(t, http.DefaultClient, get, n.console+sessionPath, "Authorization", "Bearer "+token).
			want(t, 403, c.admin)
	}
}
