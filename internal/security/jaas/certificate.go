package jaas

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// certificateModule is ActiveMQ's TextFileCertificateLoginModule.
type certificateModule struct {
	users  *file[subjects]
	groups *file[memberships]
}

// subjects maps the distinguished names of certificates to users.
type subjects struct {
	exact    map[string]string
	patterns []subjectPattern // sorted by user
}

type subjectPattern struct {
	user    string
	pattern *regexp.Regexp
}

// user returns the user of a subject, or "". An exact name wins over a pattern.
func (s subjects) user(subject string) string {
	if user, known := s.exact[subject]; known {
		return user
	}
	for _, p := range s.patterns {
		if p.pattern.MatchString(subject) {
			return p.user
		}
	}
	return ""
}

func (m certificateModule) login(_ context.Context, c credentials) (identity, error) {
	subject := c.subject
	if subject == "" {
		return identity{}, errors.New("the plugin passed no certificate")
	}
	users, err := m.users.get()
	if err != nil {
		return identity{}, err
	}
	all, err := m.groups.get()
	if err != nil {
		return identity{}, err
	}
	user := users.user(subject)
	if user == "" {
		return identity{}, fmt.Errorf("%s has no user for the certificate %.1000s", m.users.path, subject)
	}
	groups := all[user]
	return identity{name: user, groups: groups, outdated: func() bool {
		users, readable := m.users.loaded()
		return readable && users.user(subject) != user || leftGroup(m.groups, user, groups)
	}}, nil
}

// parseSubjects reads lines of the forms user=DN and user=/regular expression/.
func parseSubjects(values map[string]string, warn warnFunc) subjects {
	s := subjects{exact: map[string]string{}}
	for _, user := range slices.Sorted(maps.Keys(values)) {
		text := values[user]
		if len(text) > 2 && text[0] == '/' && text[len(text)-1] == '/' {
			if pattern, err := compileJava(text[1 : len(text)-1]); err == nil {
				s.patterns = append(s.patterns, subjectPattern{user, pattern})
			} else {
				warn(fmt.Sprintf("the regular expression of %s is not supported: %.200v", quote(user), err),
					"it matches no certificate", "write it in RE2's syntax")
			}
			continue
		}
		if first, twice := s.exact[text]; twice {
			warn(quote(first)+" and "+quote(user)+" have the same name of a certificate",
				"the certificate logs in as "+quote(first), "remove one")
			continue
		}
		s.exact[text] = user
		if unusualName.MatchString(text) && !strings.Contains(text, `"`) {
			warn("the name of "+quote(user)+" is not written as Java prints it",
				"it matches no certificate, as in ActiveMQ",
				"copy the Owner from keytool -printcert, such as CN=a, O=b")
		}
	}
	return s
}

// unusualName finds the spellings of other tools: a comma without a space, spaces around =,
// OpenSSL's slashes, a keyword in lower case, or a blank at the end.
var unusualName = regexp.MustCompile(`,\S| =|^/|(^|, )[a-z]\w*=|\s$`)

// nestedClass finds Java's unions and intersections of character classes, which RE2 would take for
// plain characters.
var nestedClass = regexp.MustCompile(`\[[^\]]*(\[|&&)`)

var escapedCharacter = regexp.MustCompile(`\\.`)

// compileJava compiles a Java regular expression that must match a whole text.
func compileJava(expression string) (*regexp.Regexp, error) {
	if nestedClass.MatchString(escapedCharacter.ReplaceAllString(expression, "x")) {
		return nil, errors.New("it has a nested character class")
	}
	if _, err := regexp.Compile(expression); err != nil { // a stray ) could escape the anchors
		return nil, err
	}
	return regexp.Compile(`\A(?:` + expression + `)\z`)
}
