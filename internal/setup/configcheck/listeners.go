package configcheck

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strings"

	"hopwire/internal/base/advice"
	"hopwire/internal/config"
	"hopwire/internal/setup/settings"
)

// Opened returns the transport connectors that get a port.
func Opened(b *config.Broker) []*config.Transport {
	return slices.DeleteFunc(slices.Clone(b.Transports),
		func(t *config.Transport) bool { return !t.AutoStart })
}

// Essential reports whether a broker refuses to start if it cannot open a connector. That holds for
// plain OpenWire with a uri only. A file whose other connectors collide has always been accepted.
func Essential(t *config.Transport) bool { return t.URI.OnlyOpenWire() && !t.Implied }

// NoListenerFix is what to do about a broker that no client can reach. It names loopback, because
// the file may have meant its listeners to be encrypted.
const NoListenerFix = "add a transportConnector with uri tcp://127.0.0.1:61616; for other" +
	" machines, use ssl:// or a trusted network's address"

// Listeners checks that the broker can open its ports, and has at least one.
func Listeners(b *config.Broker) []Finding {
	found := append(checkPorts(b), memberPort(b)...)
	for _, t := range Opened(b) {
		if err := settings.CheckListener(t.URI); err != nil && !Essential(t) {
			a := advice.Of(err)
			found = append(found, Finding{Level: NotServed, Rule: ListenerOption, Pos: t.Pos,
				Text: "connector " + t.Name + ": " + a.Text, Consequence: "it is not opened",
				Fix: cmp.Or(a.Fix, "correct the value")})
		}
	}
	return found
}

func checkPorts(b *config.Broker) []Finding {
	if len(Opened(b)) == 0 {
		return []Finding{{Level: NotServed, Rule: NoListener, Pos: b.Pos,
			Text:        "broker " + b.Name + " opens no transport connector",
			Consequence: "no client and no other broker can connect", Fix: NoListenerFix}}
	}
	const fix = "give each transport connector its own port"
	if first, second := clash(b, b, essential); first != nil {
		return []Finding{{Level: Error, Rule: PortClash, Pos: second.Pos, Text: SamePort(b, b),
			Consequence: doesNotStart, Fix: fix}}
	}
	if first, second := clash(b, b, Opened); first != nil {
		return []Finding{{Level: Risk, Rule: PortClash, Pos: second.Pos,
			Text: describeClash(first, second), Consequence: "one of them is not opened", Fix: fix}}
	}
	return nil
}

// SamePort describes two essential listeners of two brokers that need the same port; "" if there
// are none. If both arguments are one broker, it compares that broker's listeners with each other.
func SamePort(a, b *config.Broker) string {
	first, second := clash(a, b, essential)
	if first == nil {
		return ""
	}
	return describeClash(first, second)
}

func essential(b *config.Broker) []*config.Transport {
	return slices.DeleteFunc(Opened(b), func(t *config.Transport) bool { return !Essential(t) })
}

func describeClash(first, second *config.Transport) string {
	return fmt.Sprintf("%s and %s both listen on port %s", first.Pos, second.Pos, second.URI.Port) +
		ofHosts(first.URI.Host, second.URI.Host)
}

// clash returns a listener of b and a later one of a that need the same port, in linear time.
func clash(a, b *config.Broker, of func(*config.Broker) []*config.Transport,
) (first, second *config.Transport) {
	taken := ports{}
	if a != b {
		for _, t := range of(b) {
			taken.add(t)
		}
	}
	for _, t := range of(a) {
		if holder := taken.holder(t); holder != nil {
			return holder, t
		}
		if a == b {
			taken.add(t)
		}
	}
	return nil, nil
}

// ports indexes listeners by port and host.
type ports map[[2]string]*config.Transport

// Keys in place of a host: the listener on the wildcard address, and the first on any address.
const wildcardHost, someHost = " wildcard", " some"

func (p ports) add(t *config.Transport) {
	host := hostOf(t.URI)
	if isWildcard(t.URI.Host) {
		host = wildcardHost
	}
	for _, key := range [][2]string{{t.URI.Port, host}, {t.URI.Port, someHost}} {
		if p[key] == nil {
			p[key] = t
		}
	}
}

// holder returns a listener that has the port that t needs.
func (p ports) holder(t *config.Transport) *config.Transport {
	hosts := []string{hostOf(t.URI), wildcardHost}
	if isWildcard(t.URI.Host) {
		hosts = []string{someHost}
	}
	for _, host := range hosts {
		if u := p[[2]string{t.URI.Port, host}]; u != nil && samePort(t.URI, u.URI) {
			return u
		}
	}
	return nil
}

// ofHosts says on which addresses two listeners want a port.
func ofHosts(a, b string) string {
	if a == b || !isWildcard(a) && !isWildcard(b) {
		return " of " + b
	}
	if isWildcard(b) {
		a, b = b, a
	}
	if isWildcard(b) {
		return " of every address"
	}
	return ": " + a + " is every address, " + b + " among them"
}

// samePort reports whether two listeners cannot both be opened.
func samePort(a, b *config.URI) bool {
	if a.Port != b.Port || a.Port == "" || a.Port == "0" {
		return false
	}
	return isWildcard(a.Host) || isWildcard(b.Host) || hostOf(a) == hostOf(b)
}

func isWildcard(host string) bool {
	ip := net.ParseIP(host)
	return ip != nil && ip.IsUnspecified()
}

// hostOf returns a host in a canonical spelling.
func hostOf(u *config.URI) string {
	if ip := net.ParseIP(u.Host); ip != nil {
		return ip.String()
	}
	if strings.EqualFold(u.Host, "localhost") {
		return "127.0.0.1"
	}
	return strings.ToLower(u.Host)
}
