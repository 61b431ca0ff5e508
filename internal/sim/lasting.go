package sim

import "slices"

// This file has the faults that outlast EndFaults.

// KeepDown makes Start do nothing until EndLastingFaults. The broker must be down, and must not
// have a replicated store.
func (n *Node) KeepDown() { n.keptDown = true }

// KeepCut makes Heal do nothing for a cut or muted cable until EndLastingFaults.
func (w *World) KeepCut(a, b string) { w.cable(a, b).keptCut = true }

// IsKeptDown reports whether the broker is down for good.
func (n *Node) IsKeptDown() bool { return n.keptDown }

// KeptApart reports whether a lasting fault prevents a direct connection of two brokers.
func (w *World) KeptApart(a, b *Node) bool {
	return a.keptDown || b.keptDown || w.cable(a.Name(), b.Name()).keptCut
}

// HasLastingFaults reports whether a broker is kept down or a cable is kept cut.
func (w *World) HasLastingFaults() bool {
	return slices.ContainsFunc(w.nodes, (*Node).IsKeptDown) ||
		slices.ContainsFunc(w.cables, func(c *cable) bool { return c.keptCut })
}

// EndLastingFaults is EndFaults for all faults, including those that were kept.
func (w *World) EndLastingFaults() {
	for _, n := range w.nodes {
		n.keptDown = false
	}
	for _, c := range w.cables {
		c.keptCut = false
	}
	w.EndFaults()
}

// copyLastingFaults causes the lasting faults in a world with the same brokers.
func (w *World) copyLastingFaults(to *World) {
	for _, n := range w.nodes {
		if n.keptDown || n.isGone {
			to.Node(n.Name()).Crash(false, 0)
		}
	}
	for _, c := range w.cables {
		if c.keptCut {
			to.Cut(c.a, c.b, 0)
		}
	}
}
