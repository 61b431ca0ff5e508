package jaas

import (
	"fmt"
	"slices"
	"testing"

	"hopwire/internal/broker/access"
	"hopwire/test/kit/idp"
)

func TestTokenModulesStackWithEachOtherAndWithPasswords(t *testing.T) {
	t.Parallel()
	first, second := idp.Start(t), idp.Start(t)
	f := setUp(t, fmt.Sprintf(`@GuestLoginModule optional;
		@OAuth2LoginModule sufficient oauth2.issuer=%q oauth2.audience=hopwire;
		%s sufficient provider=%q audience=hopwire identityPaths="sub,azp" rolesPaths=scope;
		%s`, first.URL, oidcClass, second.URL, byPassword),
		files{"users": "carl=plain", "groups": "staff=carl"})
	f.expect("carl", first.Token(idp.Claims{"groups": "a"}), "ann [a guests]")
	p := f.expect("carl", second.Token(idp.Claims{"azp": "app", "scope": "b c"}), "ann [b c guests]")
	if !slices.Equal(p.Names, []string{"guest", "ann", "app"}) || p.Guest || p.Expires.IsZero() {
		t.Errorf("got %+v", p)
	}
	if p = f.expect("carl", "plain", "carl [guests staff]"); !p.Expires.IsZero() {
		t.Errorf("a password expires at %v", p.Expires)
	}
	f.expect("carl", first.Token(idp.Claims{"exp": 1}), "OAuth2LoginModule: the token expired")
}

func TestOnlyARealmWithATokenModuleSparesTokensTheThrottleAndTheDirectory(t *testing.T) {
	t.Parallel()
	p := idp.Start(t)
	login := access.Login{UserName: "dora", Password: p.Token(idp.Claims{"exp": 1})}
	f := setUp(t, fmt.Sprintf(`@OAuth2LoginModule sufficient oauth2.issuer=%q oauth2.audience=hopwire;
		%s`, p.URL, ldapAt("ldap"+p.URL[len("http"):])), nil)
	f.expectOf(login, "a token is not sent to the directory")
	if !f.IsToken(login) || f.IsToken(access.Login{Password: "a.guessed.password"}) ||
		setUp(t, byPassword, nil).IsToken(login) {
		t.Error("IsToken is wrong")
	}
}
