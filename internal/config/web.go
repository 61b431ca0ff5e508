package config

import (
	"cmp"
	"net"
	"net/netip"
	"slices"
	"strconv"

	"hopwire/internal/tlsconfig"
	"hopwire/internal/tlsconfig/keystore"
)

// Web is ActiveMQ's web server, as jetty.xml describes it.
type Web struct {
	Pos   Pos
	Ports []WebPort
	// At most one of Users, the path of a jetty-realm.properties, and JAAS is set. With neither, the
	// file asks for no login.
	Users string
	JAAS  *JAAS
	// Admins are the roles that may change the broker, and Readers those that may only read. "*" is
	// any user.
	Admins, Readers []string
	// Included and Excluded restrict the addresses of clients. Without Included, all are included.
	Included, Excluded []AddressRange
}

// WebPort is a connector of the web server.
type WebPort struct {
	Host string // "" is every address
	Port int
	Keys *keystore.Files // nil for plain HTTP
	TLS  tlsconfig.Options
}

// HasLogin reports whether users must log in.
func (w *Web) HasLogin() bool { return w.Users != "" || w.JAAS != nil }

// Address returns HOST:PORT.
func (p WebPort) Address() string {
	return net.JoinHostPort(cmp.Or(p.Host, "0.0.0.0"), strconv.Itoa(p.Port))
}

// URL returns the address of the console.
func (p WebPort) URL() string {
	if p.Keys != nil {
		return "https://" + p.Address() + "/"
	}
	return "http://" + p.Address() + "/"
}

// IsLoopback reports whether only this machine can reach the port.
func (p WebPort) IsLoopback() bool {
	ip, _ := netip.ParseAddr(p.Host)
	return p.Host == "localhost" || ip.IsLoopback()
}

// AddressRange is the IP addresses from First to Last.
type AddressRange struct{ First, Last netip.Addr }

// Allows reports whether a client's address may use the web server.
func (w *Web) Allows(a netip.Addr) bool {
	has := func(r AddressRange) bool { return r.First.Compare(a) <= 0 && a.Compare(r.Last) <= 0 }
	return (len(w.Included) == 0 || slices.ContainsFunc(w.Included, has)) &&
		!slices.ContainsFunc(w.Excluded, has)
}
