package sim

// Retire retires a peer as hopwire retire does on this broker, which must be running. done gets the
// refusal, or nil.
func (n *Node) Retire(peer string, done func(error)) {
	n.w.trace("%s: retires %s", n.cfg.Name, peer)
	core := n.Core()
	n.Operate(func() {
		_, err := core.RetirePeer(peer)
		done(err)
	})
}

// Leave ends a running broker as hopwire hand-over does once the store is empty: the other brokers
// retire it when it has stopped.
func (n *Node) Leave(done func()) {
	n.w.trace("%s: leaves the network", n.cfg.Name)
	n.Operate(n.Core().LeaveNetwork)
	n.Stop(done)
}
