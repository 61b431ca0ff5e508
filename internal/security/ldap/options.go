package ldap

import (
	"cmp"
	"fmt"
	"net"
	"net/url"
	"strings"

	goldap "github.com/go-ldap/ldap/v3"

	"hopwire/internal/base/advice"
)

// server is one URL of connectionURL.
type server struct {
	host, port string
	tls        bool
	root       string // the DN in the URL's path, to which the search bases are relative
	// domain is set if the URL has no host, and its root ends in dc components. As in Java, the
	// servers are then those of the domain's SRV records, and host is used only if there are none.
	domain string
}

func (s server) address() string { return net.JoinHostPort(s.host, s.port) }

// search is a base, a scope and a filter with the placeholders {0} and {1}.
type search struct {
	base    string
	subtree bool
	filter  filter
}

// settings are the options of an LDAPLoginModule.
type settings struct {
	servers            []server
	account, password  string // "" searches anonymously
	users, roles       search
	expand             filter // nil without expandRoles
	roleName, userRole string // attributes; "" if not used
}

func parseOptions(o map[string]string) (s settings, err error) {
	isTrue := func(name string) bool { return strings.EqualFold(o[name], "true") }
	s = settings{roleName: o["roleName"], userRole: o["userRoleName"],
		users: search{base: o["userBase"], subtree: isTrue("userSearchSubtree")},
		roles: search{base: o["roleBase"], subtree: isTrue("roleSearchSubtree")}}
	if err := s.parseConnection(o); err != nil {
		return s, err
	}
	if s.users.filter, err = parseFilter(o, "userSearchMatching", 1); err != nil {
		return s, err
	}
	if s.roleName == "" {
		return s, nil
	}
	if s.roles.filter, err = parseFilter(o, "roleSearchMatching", 2); err != nil {
		return s, err
	}
	if isTrue("expandRoles") {
		s.expand, err = parseFilter(o, "expandRolesMatching", 1)
	}
	return s, err
}

// parseConnection reads the servers and the broker's account.
func (s *settings) parseConnection(o map[string]string) (err error) {
	if s.servers, err = parseServers(o["connectionURL"], o["connectionProtocol"]); err != nil {
		return err
	}
	switch mechanism := cmp.Or(o["authentication"], "simple"); strings.ToLower(mechanism) {
	case "none":
	case "simple":
		s.account, s.password = o["connectionUsername"], o["connectionPassword"]
		if s.account == "" || s.password == "" {
			return advice.New("connectionUsername or connectionPassword is empty",
				"set both and connectionURL, or search anonymously with authentication=none")
		}
	default:
		return advice.Add(fmt.Errorf("authentication %q is not supported", mechanism),
			"use simple over ldaps")
	}
	return nil
}

// parseServers reads a list of URLs, separated by spaces.
func parseServers(list, protocol string) (servers []server, err error) {
	for text := range strings.FieldsSeq(list) {
		u, err := url.Parse(text)
		if err != nil || u.Scheme != "ldap" && u.Scheme != "ldaps" || u.Opaque != "" {
			return nil, advice.New("connectionURL is not valid",
				"write ldap://host:389 or ldaps://host:636")
		}
		s := server{host: cmp.Or(u.Hostname(), "localhost"), port: cmp.Or(u.Port(), "389"),
			root: strings.TrimPrefix(u.Path, "/")}
		if u.Scheme == "ldaps" || strings.EqualFold(protocol, "ssl") {
			s.tls, s.port = true, cmp.Or(u.Port(), "636")
		}
		if u.Host == "" {
			s.domain = domainOf(s.root)
		}
		servers = append(servers, s)
	}
	if len(servers) == 0 {
		return nil, advice.New("connectionURL is missing", "set it to ldaps://host:636")
	}
	return servers, nil
}

// filter is a java.text.MessageFormat pattern for a search filter.
type filter []filterPart

// filterPart is literal text, followed by an argument unless that is negative.
type filterPart struct {
	text     string
	argument int
}

// parseFilter reads the option called name, which may use the given number of arguments. As in a
// MessageFormat, single quotes protect braces, and two of them stand for one.
func parseFilter(options map[string]string, name string, arguments int) (filter, error) {
	var f filter
	var text strings.Builder
	rest, quoted := strings.TrimSpace(options[name]), false
	if rest == "" {
		return nil, advice.New(name+" is missing", "set it to a search filter with {0}")
	}
	if rest[0] != '(' {
		rest = "(" + rest + ")"
	}
	for ; rest != ""; rest = rest[1:] {
		switch {
		case strings.HasPrefix(rest, "''"):
			text.WriteByte('\'')
			rest = rest[1:]
		case rest[0] == '\'':
			quoted = !quoted
		case rest[0] != '{' || quoted:
			text.WriteByte(rest[0])
		case len(rest) > 2 && rest[2] == '}' && int(rest[1]-'0') < arguments:
			f = append(f, filterPart{text.String(), int(rest[1] - '0')})
			text.Reset()
			rest = rest[2:]
		default:
			return nil, advice.New(name+" has an unknown placeholder",
				fmt.Sprintf("the last one that it may use is {%d}", arguments-1))
		}
	}
	f = append(f, filterPart{text.String(), -1})
	if _, err := goldap.CompileFilter(f.with("x", "x")); err != nil {
		return nil, advice.New(name+" is not a valid search filter", "check its parentheses")
	}
	return f, nil
}

// with returns the filter with escaped values in place of the placeholders.
func (f filter) with(values ...string) string {
	var out strings.Builder
	for _, p := range f {
		out.WriteString(p.text)
		if p.argument >= 0 {
			out.WriteString(goldap.EscapeFilter(values[p.argument]))
		}
	}
	return toRFC4515(out.String())
}

// toRFC4515 rewrites the extensions of JNDI: blanks between the parts of a filter and, in a
// value, pairs of parentheses and a backslash before a character that stands for itself.
func toRFC4515(text string) string {
	var out []byte
	depth := 0 // of parentheses since the start of a comparison; 0 outside any
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case depth == 0 && strings.IndexByte(" \t\r\n", c) >= 0:
		case depth == 0 && strings.IndexByte("()&|!", c) >= 0:
			out = append(out, c)
		case c == '\\' && i+1 < len(text) && strings.IndexByte(hexDigits, text[i+1]) < 0:
			i++
			out = fmt.Appendf(out, `\%02x`, text[i])
		case c == '(':
			depth++
			out = append(out, `\28`...)
		case c == ')' && depth > 1:
			depth--
			out = append(out, `\29`...)
		case c == ')':
			depth = 0
			out = append(out, c)
		default:
			depth = max(depth, 1)
			out = append(out, c)
		}
	}
	return string(out)
}

const hexDigits = "0123456789abcdefABCDEF"
