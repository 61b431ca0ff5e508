package jaas

import (
	"context"
	"errors"
	"strings"

	"hopwire/internal/security/httplogin"
	"hopwire/internal/security/oidc"
)

// httpClass names the module that asks an HTTP service. ActiveMQ has no such module.
const httpClass = "hopwire.HTTPLoginModule"

type httpModule struct{ service *httplogin.Service }

func (b builder) http() (module, error) {
	trust, err := b.trust("service")
	if err != nil {
		return nil, err
	}
	service, err := httplogin.New(b.ctx, b.options, trust)
	return httpModule{service}, err
}

func (m httpModule) login(ctx context.Context, c credentials) (identity, error) {
	switch {
	case c.user == "":
		return identity{}, errNoUserName
	case c.isToken:
		return identity{}, errors.New("a token for another module is not sent to the login service")
	}
	groups, err := m.service.Login(ctx, c.user, c.password)
	id := identity{name: c.user, groups: groups}
	if len(groups) == 0 {
		id.noGroups = "the login service has named no group after allow"
	}
	return id, err
}

// checkServices finds the login services that lack TLS, have a slip in their URL, or have failed at
// the latest login.
func (r realm) checkServices(file string) (problems []*Problem) {
	for _, s := range r.steps {
		m, is := s.module.(httpModule)
		if !is {
			continue
		}
		if oidc.IsExposed(s.Options["url"]) {
			problems = append(problems, &Problem{Suspect, file, s.Line,
				"the login service is reached without TLS",
				"the users' passwords cross the network in clear text", "use https"})
		}
		if url := s.Options["url"]; strings.HasSuffix(url, " ") && !strings.ContainsAny(url, "?#") {
			problems = append(problems, &Problem{Suspect, file, s.Line, "the option url ends in a blank",
				"the blank is part of the path, which the service probably does not know", "remove it"})
		}
		if err := m.service.Outage(); err != nil {
			problems = append(problems, &Problem{Broken, file, s.Line, err.Error(), moduleFails,
				"repair the service, or correct the module's options and restart the broker"})
		}
	}
	return problems
}
