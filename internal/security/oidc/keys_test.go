package oidc_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"testing"

	"hopwire/internal/security/oidc"
	"hopwire/test/kit/idp"
	"hopwire/test/kit/must"
)

// publishing returns the URL of a set with the provider's key, whose modulus has a suffix.
func publishing(t *testing.T, p *idp.Provider, suffix string) string {
	var key map[string]string
	must.OK(t, json.Unmarshal(must.Get(p.State().Keys[0].Public().MarshalJSON())(t), &key))
	key["n"] += suffix
	set := must.Get(json.Marshal(map[string][]map[string]string{"keys": {key}}))(t)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = w.Write(set) // the login fails without it
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func TestAPaddedKeyIsUsedAndAnUnreadableOneIsNamed(t *testing.T) {
	t.Parallel()
	p := idp.Start(t)
	check := func(suffix string) error {
		v, err := oidc.New(t.Context(), oidc.ActiveMQ, options{"oauth2.issuer": p.URL,
			"oauth2.audience": idp.Audience, "oauth2.jwksUrl": publishing(t, p, suffix)}, oidc.Access{})
		must.OK(t, err)
		return verify(v, p.Token(nil))
	}
	must.OK(t, check("=="))
	wantError(t, check("!"), `key "`+p.State().Keys[0].KeyID+`" cannot be used: `)
}
