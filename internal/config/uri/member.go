package uri

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"strings"

	"hopwire/internal/base/advice"
	"hopwire/internal/netio/address"
)

const (
	// maxHostBytes leaves room for the port in an address of 255 bytes.
	maxHostBytes = 249
	// MemberPort is the default port of replicatedLevelDB.
	MemberPort = "61619"
)

// MemberAddress returns the text by which a group knows a member: host:port in lower case, with an
// IPv6 address in brackets. text may have the scheme tcp:// or ssl://, and may lack the port 61619.
func MemberAddress(text string) (string, error) {
	u, err := ParseMember(text, MemberPort, false)
	if err != nil {
		return "", err
	}
	return u.Address(), nil
}

// ParseMember parses an address of a replicatedStore. Its Scheme is "" if the text has none. Only
// an address to listen at may have options, or stand for all addresses of the machine.
func ParseMember(text, defaultPort string, listens bool) (*URI, error) {
	text = strings.TrimSpace(text)
	if strings.ContainsAny(text, " \t\r\n;()") {
		return nil, advice.New("an address has no space, semicolon or parenthesis",
			"separate several by commas")
	}
	u, full := new(URI), text
	if !strings.Contains(text, "://") {
		full = "tcp://" + text
	}
	if err := u.plain(full); err != nil {
		return nil, err
	}
	if full == text {
		u.Scheme, _, _ = strings.Cut(strings.ToLower(text), ":")
	}
	u.Host, u.Port = strings.ToLower(u.Host), cmp.Or(u.Port, defaultPort)
	ip, err := netip.ParseAddr(u.Host)
	if err == nil {
		u.Host = ip.Unmap().String()
	}
	const form = "write tcp://HOST:PORT or ssl://HOST:PORT"
	switch {
	case u.Scheme != "" && u.Scheme != "tcp" && u.Scheme != "ssl":
		err = advice.New("members do not use this scheme", form)
	case len(u.Host) > maxHostBytes:
		return nil, advice.New(fmt.Sprintf("a host name has over %d bytes", maxHostBytes), form)
	case u.Host == "" || strings.ContainsFunc(u.Host, unprintable):
		err = advice.New("the host is missing, or is not a host name", form)
	case u.User || strings.Trim(u.Path, "/") != "":
		err = advice.New("a member's address has no user and no path", form)
	case u.Port == "0":
		err = advice.New("the other members could not find port 0", "choose one, such as "+MemberPort)
	case !listens && len(u.Options) > 0:
		err = advice.New("a member's address has no options", "set TLS options on bind")
	case !listens && ip.IsUnspecified():
		err = advice.New("the other members cannot connect to this host", "give its name or address")
	default:
		u.Path = ""
		return u, nil
	}
	return nil, fmt.Errorf("%q: %w", address.Shown(text), err)
}

func unprintable(c rune) bool { return c <= ' ' || c > '~' }

// OnLoopback reports whether only this machine can reach the address of a member.
func OnLoopback(hostPort string) bool {
	host, _, _ := net.SplitHostPort(hostPort)
	ip, err := netip.ParseAddr(host)
	return host == "localhost" || err == nil && ip.IsLoopback()
}
