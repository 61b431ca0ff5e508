package tokens

import (
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"strings"
	"testing"
	"time"

	"hopwire/test/kit/idp"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

const (
	get         = http.MethodGet
	sessionPath = "api/v1/session"
	userAgent   = "like Gecko"
)

func basic(user, password string) string {
	return "Basic " + base64.StdEncoding.EncodeToString([]byte(user+":"+password))
}

func TestTheHTTPPortTakesATokenAsBearerOrPasswordUntilItExpires(t *testing.T) {
	t.Parallel()
	p := idp.Start(t)
	n := start(t, p, "a", "")
	as := func(authorization string) response {
		return request(t, http.DefaultClient, get, n.console+sessionPath, "Authorization", authorization)
	}
	of := func(groups string) string { return p.Token(idp.Claims{"groups": groups}) }
	as("Bearer "+of("admins")).want(t, 200, `"user":"ann","readOnly":false`)
	as(basic("carl", of("viewers"))).want(t, 200, `"user":"ann","readOnly":true`)
	as(basic("carl", "plain")).want(t, 200, `"user":"carl"`)
	as("bearer "+of("apps")).want(t, 403, "has no role")
	as("Bearer "+p.Token(idp.Claims{"aud": "x", "groups": "admins"})).want(t, 401, "not valid")
	as("Bearer plain").want(t, 401, "")

	var token string
	var stream *http.Response
	expires := shortly(t, p, func(next string) error {
		token = next
		r, err := http.NewRequestWithContext(deadline(t), get, n.console+"api/v1/stream", nil)
		must.OK(t, err)
		r.Header.Set("Authorization", "Bearer "+token)
		opened, err := http.DefaultClient.Do(r)
		if err != nil {
			return err
		}
		t.Cleanup(func() { opened.Body.Close() })
		stream = opened
		if stream.StatusCode != http.StatusOK {
			return fmt.Errorf("status %d", stream.StatusCode)
		}
		return nil
	})
	wait.For(t, wait.Timeout, "the end of the token", func() (string, bool) {
		late := time.Now().After(expires)
		r, err := tryRequest(t, http.DefaultClient, get, n.console+sessionPath,
			"Authorization", "Bearer "+token)
		if err != nil {
			return err.Error(), false
		}
		if late && r.StatusCode == http.StatusOK {
			t.Fatal("the login cache has outlived the token")
		}
		return r.body, r.StatusCode == http.StatusUnauthorized
	})
	_, _ = io.Copy(io.Discard, stream.Body) // the broker cuts the connection
	must.OK(t, stream.Request.Context().Err())
}

func TestTheGroupsOfATokenAreAnOperatorsPermissions(t *testing.T) {
	t.Parallel()
	p := idp.Start(t)
	n := start(t, p, "a", "")
	create := func(name string, groups ...string) response {
		token := p.Token(idp.Claims{"groups": groups})
		exec := "api/jolokia/exec/org.apache.activemq:type=Broker,brokerName=a/addTopic/" + name
		return request(t, http.DefaultClient, get, n.console+exec, "Authorization", "Bearer "+token)
	}
	create("own.ann", "apps", "hopwire-operator").want(t, 200, `"status":200`)
	create("own.bob", "apps", "hopwire-operator").want(t, 200, "needs the permission admin")
	create("own.ann", "apps", "viewers").want(t, 200, "read-only")
}

func TestTheFileServerTakesItsRolesFromAToken(t *testing.T) {
	t.Parallel()
	p := idp.Start(t)
	n := start(t, p, "a", "")
	of := func(groups string) string { return p.Token(idp.Claims{"groups": groups}) }
	as := func(token, method, path string) response {
		return request(t, http.DefaultClient, method, n.console+path, "Authorization", "Bearer "+token)
	}
	const file = "fileserver/blob"
	as(of("viewers"), get, file).want(t, 403, "needs the role fileserver") // the broker has a map
	as(of("viewers"), http.MethodPut, file).want(t, 403, "may only read")
	as(of("fileserver"), get, file).want(t, 404, "")
	as(of("fileserver"), get, sessionPath).want(t, 403, "may use only")
	as(p.Token(idp.Claims{"groups": "admins", "exp": 1}), get, file).want(t, 401, "not valid")
	as("", get, "fileserver/login/x/"+of("admins")+"/blob").want(t, 403, "copied into messages")
}

// browser keeps cookies, and follows redirects up to a given path.
type browser struct {
	t      *testing.T
	client http.Client
	stopAt string
}

func newBrowser(t *testing.T) *browser {
	jar, err := cookiejar.New(nil)
	must.OK(t, err)
	b := &browser{t: t}
	b.client = http.Client{Jar: jar, CheckRedirect: func(r *http.Request, _ []*http.Request) error {
		if r.URL.Path == b.stopAt {
			return http.ErrUseLastResponse
		}
		return nil
	}}
	return b
}

func (b *browser) do(method, url string, headers ...string) response {
	b.t.Helper()
	return request(b.t, &b.client, method, url, append(headers, "User-Agent", userAgent)...)
}

// poll repeats a GET until done accepts its response.
func (b *browser) poll(url, what string, done func(response) bool) {
	b.t.Helper()
	wait.For(b.t, wait.Timeout, what, func() (string, bool) {
		r, err := tryRequest(b.t, &b.client, get, url, "User-Agent", userAgent)
		if err != nil {
			return err.Error(), false
		}
		return r.body, done(r)
	})
}

// await repeats a GET until it has a status and a text.
func (b *browser) await(url string, status int, text string) {
	b.t.Helper()
	b.poll(url, fmt.Sprint(status, " with ", text), func(r response) bool {
		return r.StatusCode == status && strings.Contains(r.body, text)
	})
}

// callback begins a login, and returns the address to which the provider sends the browser back.
func (b *browser) callback(n *node) string {
	b.stopAt = "/sso/callback"
	defer func() { b.stopAt = "" }()
	return b.do(get, n.console).Header.Get("Location")
}

func TestSingleSignOnAcceptsOnlyTheAnswerToItsOwnRequest(t *testing.T) {
	t.Parallel()
	p := idp.Start(t)
	p.Change(func(s *idp.State) { s.Access = idp.Claims{"groups": "admins"} })
	n := start(t, p, "a", "")
	b, other := newBrowser(t), newBrowser(t)
	own, foreign := b.callback(n), other.callback(n)
	newBrowser(t).do(get, own).want(t, 400, "another browser")
	b.do(get, foreign).want(t, 400, "another browser")
	code, _, _ := strings.Cut(foreign, "&state=")
	_, state, _ := strings.Cut(own, "&state=")
	b.do(get, code+"&state="+state).want(t, 502, "not confirmed") // by PKCE
	for _, claims := range []idp.Claims{{"nonce": "other"}, {"aud": "other"}, {"iss": "other"}} {
		p.Change(func(s *idp.State) { s.ID = claims })
		b.do(get, n.console).want(t, 502, "not confirmed")
	}
	p.Change(func(s *idp.State) { s.ID, s.Access = nil, idp.Claims{"groups": "apps"} })
	b.do(get, n.console).want(t, 403, "no role")
	p.Change(func(s *idp.State) { s.Access = idp.Claims{"groups": "admins", "aud": "other"} })
	b.do(get, n.console).want(t, 403, "refused the provider's token")
	refused := b.do(get, n.console+sessionPath)
	if got := refused.Header.Get("WWW-Authenticate"); !strings.HasPrefix(got, "Bearer") {
		t.Errorf("got %d with the challenge %q, which opens a dialog", refused.StatusCode, got)
	}
	if got := b.do(get, n.console+"?password").Header.Get("WWW-Authenticate"); got[:5] != "Basic" {
		t.Errorf("?password has the challenge %q", got)
	}

	p.Change(func(s *idp.State) { s.Access = idp.Claims{"groups": "admins"} })
	b.do(get, own).want(t, 200, "<title>")
	b.do(get, n.console+sessionPath).want(t, 200, `"singleSignOn":true`)
	b.do(http.MethodPost, n.console+"sso/logout", "Origin", "https://other.test").want(t, 403, "")
	b.do(http.MethodPost, n.console+"sso/logout").want(t, 403, "only the console")
	stolen := b.client.Jar.Cookies(refused.Request.URL)
	b.do(http.MethodPost, n.console+"sso/logout", "Origin", n.console).want(t, 200, "signed-out")
	b.client.Jar.SetCookies(refused.Request.URL, stolen)
	b.do(get, n.console+sessionPath).want(t, 401, "")
}

func TestAConsoleSessionIsRenewedUntilTheProviderEndsIt(t *testing.T) {
	t.Parallel()
	p := idp.Start(t)
	p.Change(func(s *idp.State) {
		s.Lifetime, s.Access = 2*time.Second, idp.Claims{"groups": "admins"}
	})
	n, b := start(t, p, "a", ""), newBrowser(t)
	b.await(n.console, 200, "<title>")
	p.Change(func(s *idp.State) { s.Access = idp.Claims{"groups": "viewers"} })
	b.await(n.console+sessionPath, 200, `"readOnly":true`)
	p.Change(func(s *idp.State) { s.Down = true })
	b.await(n.console+sessionPath, 401, "")
	p.Change(func(s *idp.State) { s.Down = false })
	b.await(n.console+sessionPath, 200, "ann")
	p.Change(func(s *idp.State) { s.Ended = true })
	b.await(n.console+sessionPath, 401, "")
}
