package script

import (
	"fmt"

	"hopwire/internal/bridge"
)

// demand tells what the bridges of a broker know of the consumers of a destination.
func (s *Script) demand(l line) error {
	n, err := s.node(l.word(0))
	if err != nil {
		return err
	}
	if !n.Up() {
		return fmt.Errorf("broker %s is down", n.Name())
	}
	dest := destination(l.word(1))
	tell := func(st bridge.Status) {
		for _, d := range st.Demands {
			if d.Destination == dest {
				s.printf("%s to %s: %s distance=%d priority=%d", n.Name(), st.Peer.Name, d.State,
					d.Distance, d.Priority)
			}
		}
	}
	for _, c := range n.Connectors() {
		tell(c.Status())
	}
	for _, a := range n.Home().Accepted() {
		tell(a.Status())
	}
	return nil
}
