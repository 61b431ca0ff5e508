package deploy

import (
	"net"
	"slices"
	"strconv"
	"strings"

	"hopwire/internal/config"
	"hopwire/internal/setup/configcheck"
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

// forbiddenPort returns a port that is new in a host's configuration, and that the service's user
// may not open, or "".
func (h *host) forbiddenPort() string {
	for _, port := range h.openedPorts(true) {
		number, _ := strconv.Atoi(port) // the configuration has been checked
		isNew := h.oldConfig == nil || !slices.Contains(portsOf(h.oldConfig), port)
		isTaken := h.isRunning() && slices.Contains(h.listening, port) // allowing it would not help
		if isNew && !isTaken && number > 0 && number < h.lowestPort {
			return port
		}
	}
	return ""
}

// openedPorts returns the ports that a broker opens for its console, and if it takes clients, for
// them.
func (h *host) openedPorts(takesClients bool) (ports []string) {
	if !h.hasOwnHTTP {
		ports = consolePorts(h.config)
	}
	ports = append(ports, h.consolePort)
	if takesClients {
		for _, t := range configcheck.Opened(h.config.Broker()) {
			ports = append(ports, t.URI.Port)
		}
	}
	return slices.DeleteFunc(ports, func(port string) bool { return port == "0" || port == "" })
}
