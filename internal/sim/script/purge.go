package script

import (
	"hopwire/internal/broker/admin"
	"hopwire/internal/sim"
)

// purge deletes a queue's messages as the queue's MBean does, including those that consumers hold.
func (s *Script) purge(l line, n *sim.Node) error {
	request := admin.Request{Action: admin.Delete, Queue: destination(l.word(1)),
		IncludeDelivered: true}
	core := n.Core()
	n.Operate(func() {
		core.Apply(request, func(r admin.Result, err error) {
			if err != nil {
				s.printf("refused: %v", err)
				return
			}
			s.printf("purged %d, left %d", r.Done, r.InFlight+r.Transacted+r.InDoubt)
		})
	})
	return nil
}
