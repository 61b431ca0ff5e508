// Package address parses the URIs of brokers, scheme://host:port?options, and lists of them,
// scheme:(uri,uri)?options. The caller decides which schemes, options and lists are valid.
//
// Errors never show text that may be secret. In a password, the delimiters / , ( ) ? and @ must be
// percent-encoded. In case they are not, any text before an @, or other than digits in the place of
// a port, is treated as secret.
package address

import (
	"fmt"
	"net"
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"hopwire/internal/base/advice"
)

// Address is one URI.
type Address struct {
	Scheme string // lower case
	Host   string // without IPv6 brackets; "" if there is none
	Port   string // from 0 to 65535; "" if there is none
	Path   string // after the host, with its "/"; after the scheme if Bare
	Query  string // the options, as written
	Bare   bool   // no "//" follows the scheme
	User   bool   // user information precedes the host; it is ignored
}

var errSeveral = advice.New("only one address is allowed here",
	"put several in a list, as in failover:(tcp://a:61616,tcp://b:61616)")

// Split parses a URI that is not a list. The error says what is wrong and how to fix it, but does
// not contain the URI: use Shown for that.
func Split(text string) (Address, error) {
	text, query, _ := strings.Cut(strings.TrimSpace(text), "?")
	a := Address{Query: query}
	if strings.Contains(query, ",tcp://") || strings.Contains(query, ",ssl://") {
		return a, errSeveral
	}
	scheme, rest, found := strings.Cut(text, ":")
	_, notPort := strconv.Atoi(rest)
	switch {
	case text == "":
		return a, a.syntaxError("the address is empty")
	case !found || !IsScheme(scheme) || notPort == nil:
		return a, a.syntaxError("the scheme is missing")
	}
	a.Scheme = strings.ToLower(scheme)
	host, found := strings.CutPrefix(rest, "//")
	if !found {
		a.Path, a.Bare = rest, true
		return a, nil
	}
	given := host
	host, a.Path = authority(given)
	a.User = !strings.HasPrefix(given, host+a.Path)
	return a, a.setHostPort(host)
}

// authority splits the text after "//" into host:port and path, and drops any user information. A
// slash is taken as part of a password if the text before it cannot be a host.
func authority(text string) (host, path string) {
	host = text
	if i := strings.IndexByte(text, '/'); i >= 0 {
		host, path = text[:i], text[i:]
	}
	if i := strings.LastIndexByte(host, '@'); i >= 0 {
		return host[i+1:], path
	}
	if i := strings.LastIndexByte(path, '@'); i >= 0 && !isHost(host) {
		return authority(path[i+1:])
	}
	return host, path
}

// isHost reports whether text is a valid host or host:port.
func isHost(text string) bool {
	var a Address
	return a.setHostPort(text) == nil
}

// Reachable returns an error if the URI has no host.
func (a Address) Reachable() error {
	switch {
	case a.Bare:
		return a.syntaxError("// is missing after %s:", a.Scheme)
	case a.Host == "":
		return a.syntaxError("the host is missing")
	}
	return nil
}

// setHostPort parses host:port. Both parts are optional.
func (a *Address) setHostPort(text string) error {
	host, port, err := net.SplitHostPort(text)
	switch {
	case err == nil:
		a.Host, a.Port = host, port
	case strings.HasPrefix(text, "[") && strings.HasSuffix(text, "]"):
		a.Host = text[1 : len(text)-1]
	case strings.ContainsAny(text, "[]"):
		return a.syntaxError("the brackets do not match (an IPv6 address looks like [::1]:61616)")
	case strings.Contains(text, ","):
		return errSeveral
	case strings.Count(text, ":") > 1:
		return a.syntaxError("an IPv6 address needs brackets, as in tcp://[::1]:61616")
	default:
		a.Host = text
	}
	if a.Port != "" || err == nil {
		n, err := strconv.Atoi(a.Port)
		if err != nil || n < 0 || n > 65535 {
			return a.syntaxError("%s is not a port from 0 to 65535", shownPort(a.Port))
		}
		a.Port = strconv.Itoa(n)
	}
	if strings.ContainsAny(a.Host, " \t\r\n\"'<>\\,;()") {
		return a.syntaxError("%q is not a host name", a.Host)
	}
	return nil
}

// shownPort describes an invalid port for an error. It shows only digits, because other text may be
// part of an unescaped password.
func shownPort(text string) string {
	if strings.Trim(text, "0123456789") == "" {
		return strconv.Quote(text)
	}
	return "the text after the host's colon"
}

// AsksForTLS reports whether a scheme is meant to be encrypted, even if it is not a known one.
func AsksForTLS(scheme string) bool {
	scheme = strings.ToLower(scheme)
	for part := range strings.SplitSeq(scheme, "+") {
		if slices.Contains([]string{"wss", "https", "amqps", "mqtts", "stomps", "tcps"}, part) {
			return true
		}
	}
	return strings.Contains(scheme, "ssl") || strings.Contains(scheme, "tls")
}

// syntaxError advises a correct form. That form never drops the TLS that the address asks for.
func (a Address) syntaxError(format string, args ...any) error {
	scheme := "tcp"
	if AsksForTLS(a.Scheme) {
		scheme = a.Scheme
	}
	return advice.Add(fmt.Errorf(format, args...), "use "+scheme+"://host:port")
}

// IsScheme reports whether s is a valid URI scheme, in any letter case.
func IsScheme(s string) bool {
	for i, r := range strings.ToLower(s) {
		if (r < 'a' || r > 'z') && (i == 0 || !strings.ContainsRune("0123456789+-.", r)) {
			return false
		}
	}
	return s != ""
}

// IsList reports whether the text after a scheme is a list in parentheses.
func IsList(rest string) bool { return strings.HasPrefix(strings.TrimPrefix(rest, "//"), "(") }

// Members splits the list that follows a scheme: "(a,b)?options", or "a,b", where options belong to
// the last member. Members may be lists themselves, and empty ones are skipped. tail is the text
// after the parentheses.
func Members(rest string) (members []string, tail string, err error) {
	list := strings.TrimPrefix(rest, "//")
	if strings.HasPrefix(list, "(") {
		end := Closing(list)
		if end < 0 {
			return nil, "", fmt.Errorf("a ( is not closed")
		}
		list, tail = list[1:end], list[end+1:]
	}
	depth, start := 0, 0
	member := func(end int) {
		if m := strings.TrimSpace(list[start:end]); m != "" {
			members = append(members, m)
		}
		start = end + 1
	}
	for i := range len(list) {
		switch list[i] {
		case '(':
			depth++
		case ')':
			depth--
		case ',':
			if depth == 0 {
				member(i)
			}
		}
	}
	member(len(list))
	if len(members) == 0 {
		return nil, "", fmt.Errorf("the list has no address")
	}
	return members, tail, nil
}

// Closing returns the index of the ")" that matches the "(" at index 0, or -1.
func Closing(s string) int {
	depth := 0
	for i := range len(s) {
		switch s[i] {
		case '(':
			depth++
		case ')':
			if depth--; depth == 0 {
				return i
			}
		}
	}
	return -1
}

var errPercent = advice.New("% must be followed by two hexadecimal digits",
	"write %25 for a percent sign")

// Path decodes the path of a URI. As in Java, "+" stays a plus sign.
func Path(text string) (string, error) {
	path, err := url.PathUnescape(text)
	if err != nil {
		return "", errPercent
	}
	if rest, ok := strings.CutPrefix(path, "/"); ok && len(filepath.VolumeName(rest)) == len("C:") {
		return rest, nil // file:/C:/conf on Windows
	}
	return path, nil
}

// Option is one option of a URI, decoded.
type Option struct{ Name, Value string }

// Options decodes a query in its written order, as ActiveMQ does: "&" separates, "+" is a space,
// and an option without "=" has the value "". The separator may also be written "&amp;". A
// doubled "?" before the query counts as one.
func Options(query string) ([]Option, error) {
	var out []Option
	for i, pair := range strings.Split(strings.TrimPrefix(query, "?"), "&") {
		name, value, _ := strings.Cut(strings.TrimPrefix(pair, "amp;"), "=")
		if name == "" && value == "" {
			continue
		}
		plain, err := url.QueryUnescape(name)
		if err == nil {
			value, err = url.QueryUnescape(value)
		}
		if err != nil {
			return nil, fmt.Errorf("option %d: %w", i+1, errPercent)
		}
		out = append(out, Option{plain, value})
	}
	return out, nil
}

// listStart matches the beginning of a list.
var listStart = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9+.-]*:\(`)

// hostPort matches a host with an optional numeric port, or an IPv6 address even without brackets.
var hostPort = regexp.MustCompile(
	`^([^:]*(:[0-9]*)?|[0-9a-fA-F:.]*|\[[0-9a-fA-F:.]*(%[0-9A-Za-z]+)?\]?(:[0-9]*)?)$`)

// Shown returns a URI, or a list of them, without the parts that may be secret, for use in
// messages. It removes options and any text before an "@", and replaces a non-numeric port by
// "...".
func Shown(uri string) string {
	var out strings.Builder
	start, _, _ := strings.Cut(uri, "//")
	if at := strings.LastIndexByte(start, '@'); at >= 0 { // a URI without its scheme
		out.WriteString(listStart.FindString(uri))
		uri = uri[at+1:]
	}
	for uri != "" {
		i := strings.IndexByte(uri, '?')
		if j := strings.Index(uri, "//"); j >= 0 && (i < 0 || j < i) {
			out.WriteString(uri[:j+2])
			var host string
			host, uri = shownHost(uri[j+2:])
			out.WriteString(host)
			continue
		}
		if i < 0 {
			out.WriteString(uri)
			break
		}
		out.WriteString(uri[:i])
		options := untilAny(uri[i:], "),")
		uri = uri[i+len(options):]
		if continuesSecret(options, uri) {
			break
		}
	}
	return out.String()
}

// shownHost returns the displayable host:port at the start of the text after "//", and the rest.
func shownHost(text string) (host, rest string) {
	member, _, _ := strings.Cut(text, "//") // the next URI has its own host
	before, _, _ := strings.Cut(member, "?")
	at := strings.LastIndexByte(before, '@')
	if at < 0 && !hostPort.MatchString(untilAny(before, "/(),")) {
		at = strings.LastIndexByte(member, '@') // the "?" is part of the password
	}
	text = text[at+1:]
	if host = untilAny(text, "/(),?"); hostPort.MatchString(host) {
		return host, text[len(host):]
	}
	return untilAny(host, ":") + ":...", text[len(untilAny(text, "),?")):]
}

// untilAny returns the text before the first of chars.
func untilAny(text, chars string) string {
	if i := strings.IndexAny(text, chars); i >= 0 {
		return text[:i]
	}
	return text
}

// OpenWireSchemes are the schemes with which a broker can be dialled. Go has no need for a separate
// nio, and auto differs from tcp only for the listener. The slice must not be changed.
var OpenWireSchemes = []string{"tcp", "nio", "auto", "auto+nio", "ssl", "nio+ssl", "auto+ssl",
	"auto+nio+ssl"}
