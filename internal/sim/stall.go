package sim

import (
	"time"

	"hopwire/internal/domain/message"
)

// This file has the fault of a disk that hangs, and what a broker with leaveOnDiskStall does about
// it. Package diskwatch decides when a broker leaves, and has simulated tests of its own.

const (
	// linksOutlastClients is how long after its clients a broker that leaves closes its links.
	linksOutlastClients = time.Second
	// diskRecovery is how long after the end of a stall such a broker returns.
	diskRecovery = 10 * time.Second
)

// StallDisk lets no new operation of the broker's store end for some time. The broker must not have
// a replicated store.
func (n *Node) StallDisk(d time.Duration) {
	n.w.trace("%s: disk stalls for %v", n.cfg.Name, d)
	n.disk.stalledUntil = n.w.now + d
	n.disturbed = n.disk.stalledUntil
}

// Withdraw closes the broker's clients and then its links, and refuses new connections until its
// disk has recovered or the broker has restarted.
func (n *Node) Withdraw() {
	p := n.process
	if p == nil {
		return
	}
	n.w.trace("%s: leaves the network", n.cfg.Name)
	p.withdrawnUntil = max(n.w.now, n.disk.stalledUntil) + diskRecovery
	n.Operate(func() { p.core.CloseClients(message.DiskStalled, "the disk has stalled") })
	p.env.After(linksOutlastClients, func() {
		for _, c := range p.connectors {
			c.Restart("the disk has stalled")
			c.Stop(nil)
		}
		for _, other := range n.w.nodes {
			if other != n {
				n.w.Reset(n.Name(), other.Name(), 0)
			}
		}
	})
	p.env.After(p.withdrawnUntil-n.w.now, func() {
		if n.stopping {
			return
		}
		for _, c := range p.connectors {
			c.Start()
		}
	})
}

// isWithdrawn reports whether the process refuses connections after Withdraw.
func (p *process) isWithdrawn() bool { return p.node.w.now < p.withdrawnUntil }
