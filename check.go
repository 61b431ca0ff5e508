package hopwire

import (
	"cmp"
	"fmt"
	"path/filepath"

	"hopwire/internal/bridge"
	"hopwire/internal/config"
	"hopwire/internal/configcheck"
	"hopwire/internal/manage"
)

// Check returns the warnings that a start logs, a line each: ports that are open to the network
// without authentication, connectors that never connect or have no rights, and messages in the
// store's directory that a start deletes or does not see. It reads the disk and writes nothing. The
// error is one with which Start would refuse.
func (s *Setup) Check() (warnings []string, err error) {
	c := s.config.Broker()
	for _, f := range append(configcheck.Broker(c), configcheck.Store(c, s.beside)...) {
		if f.Rule == configcheck.OpenListener && s.options.StrictListeners {
			return nil, fmt.Errorf("%w: %s (refused by --strict-listeners)", ErrRefused, f.Line())
		}
		warnings = append(warnings, f.Line())
	}
	return warnings, nil
}

// Connectors are those that the broker will listen with, as Broker.Connectors gives them; port 0 is
// any free one.
func (s *Setup) Connectors() []Connector {
	var out []Connector
	for _, t := range opened(s.config.Broker()) {
		out = append(out, Connector{Name: t.Name, Address: addressOf(t.URI, t.URI.Port)})
	}
	return out
}

// Bridges are those that the broker will have to begin with. State is "" where one is made, and
// tells otherwise why it is not; of several addresses URI is the first that the file names.
func (s *Setup) Bridges() []Bridge {
	var out []manage.Bridge
	c := s.config.Broker()
	for _, n := range c.Networks {
		if n.Agent != nil {
			b := manage.Bridge{Name: n.Name, URI: n.URI.String(), State: manage.Discovering}
			if !n.AutoStart {
				b.State = bridge.Stopped.String()
			}
			out = append(out, b)
		}
		for _, l := range n.Links {
			b := manage.Bridge{Name: n.Name, URI: l.Peers[0].URI.String(), Addresses: len(l.Peers)}
			if !n.AutoStart {
				b.State = bridge.Stopped.String()
			}
			out = append(out, b)
		}
	}
	return append(out, unservedBridges(c)...)
}

// Routing names the network connectors that reach consumers at any distance between Hopwire
// brokers: those without a TTL, unless Options.OneHop is set.
func (s *Setup) Routing() (names []string) {
	for _, n := range configcheck.Routing(s.config.Broker()) {
		names = append(names, n.Name)
	}
	return names
}

// Meets describes a port that the brokers of both setups need; "" if there is none. s.Meets(s)
// finds a port that one broker needs twice.
func (s *Setup) Meets(o *Setup) string {
	return configcheck.SamePort(s.config.Broker(), o.config.Broker())
}

// unservedBridges stand for the network connectors that never connect.
func unservedBridges(c *config.Broker) (out []manage.Bridge) {
	for _, u := range c.Unserved {
		out = append(out, manage.Bridge{Name: cmp.Or(u.Name, u.URI), URI: u.URI,
			State: manage.NotHonoured, Error: fmt.Sprintf("line %d: %s", u.Pos.Line, u.Why)})
	}
	return out
}

// Beside names the brokers that run in the same process, so that Check does not take their stores
// for abandoned ones.
func (s *Setup) Beside(others []*Setup) {
	for _, o := range others {
		s.beside = append(s.beside, filepath.Clean(o.Folder()))
	}
}
