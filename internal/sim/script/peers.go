package script

import (
	"hopwire/internal/domain/network"
	"hopwire/internal/sim"
)

// retire acts like hopwire retire on one broker or, with leaving, like the end of a hand-over.
func (s *Script) retire(l line, n *sim.Node) error {
	if l.has("leaving") {
		n.Leave(func() {})
		return nil
	}
	peer, isQuiet := l.word(1), l.has("tries")
	n.Retire(peer, func(err error) {
		if err != nil && !isQuiet {
			s.printf("refused: %v", err)
		}
	})
	return nil
}

// showPeers prints a broker's table of peers.
func (s *Script) showPeers(l line, n *sim.Node) error {
	for _, p := range n.Core().KnownPeers() {
		if p.State == network.PeerRetired {
			s.printf("%s (%s): %s, %s", p.Name, p.ID, p.State, p.Cause)
		} else {
			s.printf("%s (%s): %s", p.Name, p.ID, p.State)
		}
	}
	return nil
}
