package deploy

import (
	"net"
	"slices"
	"strconv"
	"strings"

	"hopwire/internal/config"
)

// parsePorts converts the hexadecimal ports of /proc/net/tcp to those of an address.
func parsePorts(text []byte) (ports []string) {
	for word := range strings.FieldsSeq(string(text)) {
		port, err := strconv.ParseUint(word, 16, 16)
		if err == nil {
			ports = append(ports, strconv.FormatUint(port, 10))
		}
	}
	return ports
}

func consolePorts(c *config.Config) (ports []string) {
	if c.Web == nil {
		return nil
	}
	for _, p := range c.Web.Ports {
		_, port, _ := net.SplitHostPort(p.Address()) // it was joined from the two
		ports = append(ports, port)
	}
	return ports
}

func portsOf(c *config.Config) []string {
	ports := consolePorts(c)
	for _, t := range c.Broker().Transports {
		ports = append(ports, t.URI.Port)
	}
	return ports
}

// takenPort returns a port that is new in a host's configuration and already in use, or "". A
// restart need not show that, because a slave may open its ports only when it takes over.
func (h *host) takenPort(old *config.Config) string {
	for _, port := range portsOf(h.config) {
		if slices.Contains(h.listening, port) && !slices.Contains(portsOf(old), port) {
			return port
		}
	}
	return ""
}

// lacksConsole reports whether a broker runs without its HTTP port, of which it only warns.
func (h *host) lacksConsole() bool {
	isClosed := func(port string) bool { return port != "0" && !slices.Contains(h.listening, port) }
	return !h.hasOwnHTTP && slices.ContainsFunc(consolePorts(h.config), isClosed)
}
