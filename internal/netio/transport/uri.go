// Package transport provides the sockets below every protocol. It parses the URIs and socket
// options of activemq.xml, listens and dials, and enforces the connection limits.
//
// A [Conn] has an inactivity monitor ([Conn.Watch]). A [Writer] coalesces a connection's output on
// one goroutine, or writes small output at once, and gives up on a peer that reads nothing.
//
// TLS is below the protocols too. [DialWith] and a listener with [Listener.UseTLS] finish the
// handshake before they return a Conn. A listener limits the memory and the processor time of
// unfinished handshakes; see handshakes.go. Afterwards records.go collects the encrypted output.
package transport

import (
	"cmp"
	"net"
	"slices"
	"strings"

	"hopwire/internal/base/advice"
	"hopwire/internal/domain/message"
	"hopwire/internal/netio/address"
	"hopwire/internal/netio/tlsconfig"
)

// DefaultPort is the port of a URI that names none.
const DefaultPort = "61616"

// URI is the address of a connector or broker: scheme://host:port?options.
type URI struct {
	Scheme  string
	Host    string
	Port    string
	Options map[string]string // with decoded values
	text    string
}

// String returns the URI as written, but without its options, which may hold secrets.
func (u URI) String() string { return u.text }

// Address returns host:port.
func (u URI) Address() string { return net.JoinHostPort(u.Host, u.Port) }

// Encrypted reports whether the scheme has TLS.
func (u URI) Encrypted() bool { return tlsconfig.Encrypted(u.Scheme) }

// isOpenWire reports whether the scheme stands for OpenWire alone.
func (u URI) isOpenWire() bool {
	return slices.Contains(address.OpenWireSchemes, u.Scheme) && !strings.HasPrefix(u.Scheme, "auto")
}

// ParseURI parses the URI of a broker, whose scheme must be one of address.OpenWireSchemes. For
// lists such as failover: and static:, see address.Members.
func ParseURI(text string) (URI, error) {
	return parseURI(text, func(s string) bool { return slices.Contains(address.OpenWireSchemes, s) })
}

// ParseListenURI parses the URI of a transport connector. It accepts any scheme, because the scheme
// selects the protocol, which is the caller's concern.
func ParseListenURI(text string) (URI, error) {
	return parseURI(text, func(string) bool { return true })
}

func parseURI(text string, known func(scheme string) bool) (URI, error) {
	shown, _, _ := strings.Cut(strings.TrimSpace(text), "?")
	shown = address.Shown(shown)
	a, err := address.Split(text)
	switch {
	case err != nil:
	case !known(a.Scheme):
		return URI{}, advice.Add(message.Errorf(message.Unavailable,
			"uri %q: the transport %q is not known", shown, a.Scheme), "use tcp:// or ssl://")
	default:
		err = a.Reachable()
	}
	u := URI{Scheme: a.Scheme, Host: a.Host, Port: a.Port, Options: map[string]string{}, text: shown}
	u.Port = cmp.Or(u.Port, DefaultPort)
	var options []address.Option
	if err == nil {
		options, err = address.Options(a.Query)
	}
	if err != nil {
		return URI{}, message.Errorf(message.Protocol, "uri %q: %w", shown, err)
	}
	for _, o := range options {
		u.Options[o.Name] = o.Value
	}
	return u, nil
}
