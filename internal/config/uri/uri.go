package uri

import (
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"

	"hopwire/internal/base/advice"
	"hopwire/internal/config/schema"
	"hopwire/internal/netio/address"
)

// Limits on composite URIs: how deep they nest, and how many members one has.
const (
	maxURIDepth   = 5
	maxURIMembers = 1000
)

// URI is a transport's or a discovery agent's address: either Host and Port, or Members.
type URI struct {
	Scheme  string
	Host    string // without the brackets of IPv6; "" when the URI has none
	Port    string // as written; "" when the URI has none, "0" is any free one
	Path    string // what follows the address, without "?"
	Members []*URI // of a composite such as static:(a,b)
	User    bool   // the URI has a user name, which is ignored
	Options []Option
}

// Option is name=value of a URI's query, decoded.
type Option = address.Option

// composites are the schemes whose URIs list others, with or without parentheses.
var composites = map[string]bool{"static": true, "simple": true, "masterslave": true,
	"failover": true, "fanout": true, "discovery": true}

// Text returns the URI with its options, in a form that Parse and package transport can parse.
// As in ActiveMQ, a plus stands for a space. Use String in messages, because options may hold
// secrets.
func (u *URI) Text() string {
	text := u.String()
	if u.Members != nil {
		text = u.Scheme + ":(" + u.JoinMembers((*URI).Text) + ")"
	}
	for i, o := range u.Options {
		text += string("?&"[min(i, 1)]) + url.QueryEscape(o.Name) + "=" + url.QueryEscape(o.Value)
	}
	return text
}

// String returns the address without options, as messages show it.
func (u *URI) String() string {
	if u.Members != nil {
		return u.Scheme + ":(" + u.JoinMembers((*URI).String) + ")"
	}
	if u.Host == "" && u.Port == "" {
		return u.Scheme + "://" + u.Path
	}
	return u.Scheme + "://" + u.Address() + u.Path
}

// JoinMembers returns the members in a format, separated by commas.
func (u *URI) JoinMembers(format func(*URI) string) string {
	parts := make([]string, len(u.Members))
	for i, m := range u.Members {
		parts[i] = format(m)
	}
	return strings.Join(parts, ",")
}

// Address returns host:port, the host alone when there is no port. IPv6 is in brackets.
func (u *URI) Address() string {
	switch {
	case u.Port != "":
		return net.JoinHostPort(u.Host, u.Port)
	case strings.Contains(u.Host, ":"):
		return "[" + u.Host + "]"
	}
	return u.Host
}

// Parse reads a URI, also a composite one.
func Parse(text string) (*URI, error) {
	u, err := parseURI(strings.TrimSpace(text), 0)
	if err != nil && address.CutsSecret(text) {
		return nil, address.ErrCutSecret
	}
	return u, err
}

func parseURI(text string, depth int) (*URI, error) {
	if depth > maxURIDepth {
		return nil, fmt.Errorf("URIs are nested more than %d deep", maxURIDepth)
	}
	scheme, rest, _ := strings.Cut(text, ":")
	scheme = strings.ToLower(scheme)
	inOpen := composites[scheme] && (scheme != "discovery" || strings.Contains(rest, ":"))
	u, err := &URI{Scheme: scheme}, error(nil)
	if address.IsScheme(scheme) && (address.IsList(rest) || inOpen) {
		err = u.list(rest, depth)
	} else {
		err = u.plain(text)
	}
	if err != nil {
		return nil, err
	}
	return u, nil
}

// list reads (uri,uri)?query.
func (u *URI) list(rest string, depth int) error {
	members, tail, err := address.Members(rest)
	if err != nil {
		return u.wrap(u.Scheme+":"+rest, err)
	}
	if len(members) > maxURIMembers {
		return fmt.Errorf("%s: lists more than %d addresses", u.Scheme, maxURIMembers)
	}
	var query string
	u.Path, query, _ = strings.Cut(tail, "?")
	for _, part := range members {
		m, err := parseURI(part, depth+1)
		if err != nil {
			return err
		}
		u.Members = append(u.Members, m)
	}
	u.Options, err = address.Options(query)
	return u.wrap(u.Scheme+":"+rest, err)
}

// plain reads //host:port/path?query.
func (u *URI) plain(text string) error {
	a, err := address.Split(text)
	if err != nil {
		return u.wrap(text, err)
	}
	s := schema.SchemeNamed(a.Scheme)
	if a.Bare && s != nil && s.Status == schema.Supported {
		return u.wrap(text, advice.New("// is missing after "+a.Scheme+":",
			"use "+a.Scheme+"://host:port"))
	}
	u.Host, u.Port, u.Path, u.User = a.Host, a.Port, a.Path, a.User
	u.Options, err = address.Options(a.Query)
	return u.wrap(text, err)
}

// wrap prefixes an error with the URI, without its options.
func (u *URI) wrap(text string, err error) error {
	if err == nil {
		return nil
	}
	text, _, _ = strings.Cut(text, "?")
	return fmt.Errorf("%q: %w", address.Shown(text), err)
}

// OptionsUnder returns the options that match a pattern "prefix.*", without the prefix.
func (u *URI) OptionsUnder(pattern string) (out []Option) {
	for _, o := range u.Options {
		if name, ok := strings.CutPrefix(o.Name, strings.TrimSuffix(pattern, "*")); ok {
			out = append(out, Option{Name: name, Value: o.Value})
		}
	}
	return out
}

// Inherit adds options to every member address that does not set them itself.
func (u *URI) Inherit(options []Option) {
	for _, m := range u.Members {
		if m.Members != nil {
			m.Inherit(options)
			continue
		}
		for _, o := range options {
			if !slices.ContainsFunc(m.Options, func(own Option) bool { return own.Name == o.Name }) {
				m.Options = append(m.Options, o)
			}
		}
	}
}

// NamesUser reports whether an address of the URI has a user before its host.
// NamesUser reports whether the URI or one of its members has a user name.
func (u *URI) NamesUser() bool { return u.User || slices.ContainsFunc(u.Members, (*URI).NamesUser) }
