package jaas

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"

	"hopwire/internal/broker/access"
	"hopwire/test/kit/idp"
)

func TestALoginIsUncheckedIfAnUnavailableModuleCouldHaveAdmittedIt(t *testing.T) {
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch answer := r.URL.Path[1:]; answer {
		case "404", "408", "422", "429", "500", "503":
			status, _ := strconv.Atoi(answer)
			w.WriteHeader(status)
		default:
			fmt.Fprint(w, answer)
		}
	}))
	defer service.Close()
	stopped := httptest.NewServer(nil)
	stopped.Close()
	for chain, want := range map[string]string{
		"required:down":                                "outage",
		"required:404":                                 "denied",
		"required:422":                                 "denied",
		"required:408":                                 "outage or guess",
		"required:429":                                 "outage or guess",
		"required:503":                                 "outage or guess",
		"required:500":                                 "outage or guess",
		"required:down required:allow":                 "outage",
		"required:down required:deny":                  "denied",
		"required:deny sufficient:down":                "denied",
		"requisite:down required:deny":                 "outage",
		"sufficient:down sufficient:allow":             "admitted",
		"sufficient:down required:deny":                "outage or guess",
		"sufficient:deny sufficient:down":              "outage or guess",
		"optional:down required:deny":                  "denied",
		"optional:down required:allow":                 "admitted",
		"required:down sufficient:allow required:deny": "outage or guess",
	} {
		var modules []string
		for module := range strings.FieldsSeq(chain) {
			flag, answer, _ := strings.Cut(module, ":")
			text := serviceAt(service.URL + "/" + answer)
			if answer == "down" {
				text = serviceAt(stopped.URL)
			}
			modules = append(modules, strings.Replace(text, "required", flag, 1))
		}
		f := setUp(t, strings.Join(modules, ";"), nil)
		_, err := f.Authenticate(access.Login{UserName: "ann", Password: "x"})
		got := "admitted"
		switch outage, is := errors.AsType[*access.Outage](err); {
		case is && outage.MayHideGuess:
			got = "outage or guess"
		case is:
			got = "outage"
		case err != nil:
			got = "denied"
		}
		if chain == "required:404" && len(f.Check()) == 0 {
			t.Error("status 404 is not reported, although the url may be wrong")
		}
		if got != want {
			t.Errorf("%s: %s, want %s", chain, got, want)
		}
	}
}

func TestATokenIsUncheckedWhileItsKeyCannotBeFetched(t *testing.T) {
	p := idp.Start(t)
	p.Change(func(s *idp.State) { s.Down = true })
	f := setUp(t, fmt.Sprintf("@OAuth2LoginModule sufficient oauth2.issuer=%q oauth2.audience=%s; %s",
		p.URL, idp.Audience, byPassword), files{"users": "u=p", "groups": ""})
	f.expect("u", p.Token(nil), unchecked+"cannot fetch the provider's keys")
	f.expect("u", p.Token(idp.Claims{"exp": 1}), "the token expired")
	f.expect("u", "wrong", "the password is wrong")
}
