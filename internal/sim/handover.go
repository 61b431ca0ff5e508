package sim

import (
	"slices"
	"time"

	"hopwire/internal/broker/inspect"
	"hopwire/internal/domain/message"
)

// lastRunFollowTime is the longest followDurableTimeout of a hand-over, as in package server.
const lastRunFollowTime = 10 * time.Second

// StartLastRun starts a broker that is down as hopwire hand-over does, so that it gives its durable
// subscriptions to its peers. The command moves the queues as a client, which is not simulated.
func (n *Node) StartLastRun() {
	n.options.LastRun = true
	n.options.FollowDurable = min(n.options.FollowDurable, lastRunFollowTime)
	for i := range n.connectors {
		o := &n.connectors[i]
		if n.options.RoamingClients && o.FollowsDevices() {
			o.FollowDevices = "true"
		} else if !n.options.RoamingClients && o.FollowDevices == "auto" {
			o.FollowDevices = "false"
		}
		o.Excluded = append(slices.Clone(o.Excluded), message.Destination{Kind: message.Queue, Name: ">"})
	}
	n.Start()
}

// NeededSubscriptions returns the durable subscriptions for which hopwire hand-over would fail.
func (n *Node) NeededSubscriptions() []inspect.SubscriptionStatus {
	return slices.DeleteFunc(n.Core().Status().Subscriptions, func(s inspect.SubscriptionStatus) bool {
		isOwn := s.Peer == "" && !s.Elsewhere
		return !isOwn && s.Size == 0
	})
}
