package address

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"

	"hopwire/internal/base/advice"
)

// A password with an unescaped "&", "," or ")" ends early, and its rest is read as an option or an
// address. This file keeps that rest out of messages.

// SecretWords are parts of the names of settings and options that hold a secret. The slice must not
// be changed.
var SecretWords = []string{"passw", "passcode", "pwd", "secret", "securitytoken", "credential"}

// NamesSecret reports whether a setting or an option with this name holds a secret.
func NamesSecret(name string) bool {
	name = strings.ToLower(name)
	return slices.ContainsFunc(SecretWords, func(w string) bool { return strings.Contains(name, w) })
}

// ShownNames maps the name of each option to what a message calls that option if it is unknown: its
// position if it follows a secret, and otherwise its name.
func ShownNames(options []Option) map[string]string {
	const byPosition = "number %d (if it is part of the password before it, write & as %%26)"
	shown := make(map[string]string, len(options))
	followsSecret := false
	for i, o := range options {
		shown[o.Name] = o.Name
		if followsSecret {
			shown[o.Name] = fmt.Sprintf(byPosition, i+1)
		}
		followsSecret = followsSecret || NamesSecret(o.Name)
	}
	return shown
}

// ErrCutSecret replaces the error for a URI for which CutsSecret holds.
var ErrCutSecret = advice.New("the URI is invalid, and a password in it seems to contain , or )",
	"write %2C and %29 for them")

// CutsSecret reports whether a URI has a secret option that a "," or a ")" seems to cut in two.
func CutsSecret(uri string) bool {
	for {
		_, query, found := strings.Cut(uri, "?")
		if !found {
			return false
		}
		options := untilAny(query, "),")
		uri = query[len(options):]
		if continuesSecret(options, uri) {
			return true
		}
	}
}

// afterMember matches what may follow a member of a list: the list's end, or the next URI.
var afterMember = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^[),\s]*($|\)[?/]|,\s*([A-Za-z][A-Za-z0-9+.-]*:)+(//|\())`)
})

// continuesSecret reports whether the text after some options may belong to a secret among them.
func continuesSecret(options, rest string) bool {
	for option := range strings.SplitSeq(options, "&") {
		if name, _, _ := strings.Cut(option, "="); NamesSecret(name) {
			return !afterMember().MatchString(rest)
		}
	}
	return false
}

// IsInsideSecret reports whether the place between two parts of a URI is in the middle of a
// password, either in an option or before the host.
func IsInsideSecret(before, after string) bool {
	last := before[strings.LastIndexAny(before, "?&;/@")+1:]
	if name, value, isOption := strings.Cut(last, "="); isOption && NamesSecret(name) {
		return value != ""
	}
	_, password, _ := strings.Cut(last, ":")
	return password != "" && strings.Contains(untilAny(after, "/?"), "@")
}
