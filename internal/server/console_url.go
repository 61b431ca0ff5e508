package server

import (
	"cmp"
	"net"
	"net/netip"
	"net/url"
	"os"

	"hopwire/internal/manage/operate"
)

// consoleURL returns the address by which the consoles of other brokers link to this one's, or "".
func (b *Broker) consoleURL() operate.ConsoleURL {
	served := b.HTTPURLs()
	if len(served) == 0 {
		return ""
	}
	// If other machines can use the first port, their files of peers may rely on its announcement. A
	// network console still finds this broker, because its own file lists each address.
	public := b.httpPorts()[0].plan.PublicURL
	if b.networkConsole != nil && public == "" && b.httpPorts()[0].plan.IsLoopback() {
		public = b.networkConsole.plan.PublicURL
	}
	// An address that is not valid gives no link. Check has refused an invalid PublicURL.
	address, _ := operate.ParseConsoleURL(cmp.Or(public, withHostName(served[0])))
	return address
}

// withHostName puts the machine's name into the URL of a port that listens on all addresses.
func withHostName(address string) string {
	u, err := url.Parse(address)
	if err != nil {
		return ""
	}
	if ip, _ := netip.ParseAddr(u.Hostname()); ip.IsUnspecified() || u.Hostname() == "" {
		name, _ := os.Hostname() // without one, the URL is not valid
		u.Host = net.JoinHostPort(name, u.Port())
	}
	return u.String()
}
