package sim

import (
	"cmp"
	"time"

	"hopwire/internal/bridge"
	"hopwire/internal/message"
	"hopwire/internal/policy"
)

// Link is an address of a connector, and whom it leads to.
type Link struct {
	From, To *Node // To is nil where no broker of the world has the address
	URI      string
	Options  *bridge.Options
}

// Links gives all that are configured, whether they run or not.
func (w *World) Links() []Link {
	var all []Link
	for _, n := range w.nodes {
		for i := range n.connectors {
			for _, uri := range n.connectors[i].URIs {
				all = append(all, Link{n, w.Node(w.hostOf(uri)), uri, &n.connectors[i]})
			}
		}
	}
	return all
}

// Twin makes a new world with the same brokers and connectors, and without planted faults.
func (w *World) Twin() *World {
	t := New(w.seed, Options{Trusted: w.opt.Trusted})
	for _, n := range w.nodes {
		cfg := n.cfg
		cfg.Plant = nil
		twin := t.Broker(cfg)
		for _, o := range n.connectors[min(len(twin.connectors), len(n.connectors)):] {
			twin.Connect(o)
		}
	}
	return t
}

// Mend ends all faults. Clocks stay as they are.
func (w *World) Mend() {
	w.trace("the faults are over")
	for _, c := range w.cables {
		if c.refuses() != nil {
			w.Heal(c.a, c.b)
		}
	}
	for _, n := range w.nodes {
		for _, x := range n.disks() {
			x.slow, x.spoilt = 0, 0
			x.store.SetCapacity(0, 0)
		}
		n.locked = false
		n.Start()
	}
}

// Deciding reports whether the transaction manager has a branch yet to commit.
func (w *World) Deciding() bool { return w.manager != nil && len(w.manager.decided) > 0 }

// World is the one that the broker is in.
func (n *Node) World() *World { return n.w }

// Idle reports whether the broker runs and has nothing to do.
func (n *Node) Idle() bool { return n.life != nil && !n.life.env.pending }

// Turns counts those of the broker's loop. Between them nothing changes there.
func (n *Node) Turns() int { return n.turns }

// Stopping reports whether the broker is on its way to a clean stop.
func (n *Node) Stopping() bool { return n.life != nil && n.stopping }

// EndedSince reports whether the broker has crashed or stopped at a time or later.
func (n *Node) EndedSince(t time.Duration) bool {
	return n.lives > 1 && n.ended >= t || n.life == nil || n.stopping
}

// Foreign reports whether the broker stands for an ActiveMQ.
func (n *Node) Foreign() bool { return n.cfg.ActiveMQ }

// Stores reports whether the broker is persistent.
func (n *Node) Stores() bool { return n.options.Persistent }

// expires reports whether the broker gives a time to live to messages without one.
func (n *Node) expires() bool {
	t := n.options.TimeStamping
	return t != nil && t.ZeroExpirationOverride > 0
}

// Policy gives what holds for a destination at the broker.
func (n *Node) Policy(d message.Destination) *policy.Entry {
	return cmp.Or(n.options.Policies, &policy.Map{}).Find(d)
}

// Room leaves so many bytes on the disks of store and spool, of which 8,000 are the reserve.
func (n *Node) Room(freeBytes int64) {
	n.w.trace("%s: %d bytes are left on its disks", n.cfg.Name, freeBytes)
	for _, x := range n.disks() {
		x.store.SetCapacity(x.store.Space().UsedBytes+freeBytes, 8000)
	}
}
