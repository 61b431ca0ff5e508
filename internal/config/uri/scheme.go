package uri

import (
	"slices"
	"strings"

	"hopwire/internal/config/schema"
	"hopwire/internal/netio/tlsconfig"
)

// IsOpenWire reports whether the URI is that of a connector that serves OpenWire.
func (u *URI) IsOpenWire() bool {
	for _, o := range u.Options {
		if u.IsAuto() && o.Name == "auto.protocols" && o.Value != "" &&
			!slices.Contains(strings.Split(o.Value, ","), "default") {
			return false
		}
	}
	s := schema.SchemeNamed(u.Scheme)
	return s != nil && s.IsOpenWire()
}

// OnlyOpenWire reports whether the URI is that of a connector that serves no other protocol.
func (u *URI) OnlyOpenWire() bool { return u.IsOpenWire() && !u.IsAuto() }

// IsAuto reports whether the connector detects the protocol.
func (u *URI) IsAuto() bool { return strings.HasPrefix(u.Scheme, "auto") }

// DialScheme returns the scheme to give to clients and peers. All of them know tcp and ssl, but not
// all know auto.
func (u *URI) DialScheme() string {
	switch {
	case !u.IsAuto() || !u.IsOpenWire():
		return u.Scheme
	case u.Encrypted():
		return "ssl"
	}
	return "tcp"
}

// Encrypted reports whether the URI's scheme has TLS.
func (u *URI) Encrypted() bool { return tlsconfig.Encrypted(u.Scheme) }

// TLS returns the TLS options of an address.
func (u *URI) TLS() (o tlsconfig.Options) {
	for _, prefixed := range []bool{false, true} { // an option with a prefix overrides one without
		for _, option := range u.Options {
			if name := TLSOptionName(option); name != "" && (name != option.Name) == prefixed {
				o.Set(name, option.Value)
			}
		}
	}
	return o
}

// TLSOptionName returns the name of a TLS option without its prefix, or "" for any other option.
func TLSOptionName(o Option) string {
	name := strings.TrimPrefix(strings.TrimPrefix(o.Name, "transport."), "socket.")
	if !slices.Contains(tlsconfig.OptionNames, name) {
		return ""
	}
	return name
}

// WithTLS returns the scheme that serves the same protocol over TLS.
func WithTLS(scheme string) string {
	switch {
	case scheme == "tcp", scheme == "nio":
		return "ssl"
	case strings.HasSuffix(scheme, "ws"):
		return scheme + "s"
	}
	return scheme + "+ssl"
}
