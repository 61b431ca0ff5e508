package mbean

import (
	"cmp"
	"slices"
	"strings"

	"hopwire/internal/bridge"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
)

// connector is the state of a transport connector's MBean.
type connector struct {
	v *View
	manage.Connector
}

func (v *View) connectorName(name string) ObjectName {
	return v.name("connector", "clientConnectors", "connectorName", name)
}

func connectorBeans(v *View, _ ObjectName) (beans []Bean) {
	for _, c := range slices.Concat(v.status().Connectors, v.ops.UnstartedTransportConnectors()) {
		beans = append(beans, Bean{v.connectorName(c.Name), connectorClass, connector{v, c}})
	}
	return beans
}

func countConnections(c connector) (n int) {
	for _, x := range c.v.endpoints(operate.EndpointQuery{Part: operate.NoEndpoints}).connections {
		if x.Connector == c.Name {
			n++
		}
	}
	return n
}

func setConnector(isOpen bool) func(connector, arguments) error {
	return func(c connector, _ arguments) error {
		return c.v.ops.SetTransportConnector(c.v.ctx, c.Name, isOpen)
	}
}

var connectorClass = &Class{Name: jmxPackage + "ConnectorView",
	Description: "A transport connector",
	Attributes: []Attribute{
		attr("Name", func(c connector) string { return c.Name }),
		attr("BrokerName", func(c connector) string { return c.v.identity().broker }),
		attr("URI", func(c connector) string { return c.Address }),
		attr("Started", func(c connector) bool { return c.v.ops.IsTransportConnectorOpen(c.Name) }),
		attr("StatisticsEnabled", func(connector) bool { return true }),
		attr("ConnectionCount", countConnections),
	},
	Operations: slices.Concat(
		op(func(c connector, _ arguments) (int, error) { return countConnections(c), nil },
			"connectionCount()"),
		action(setConnector(true), "start()"), action(setConnector(false), "stop()")),
	Omitted: strings.Fields(`AllowLinkStealingEnabled AuditNetworkProducers AutoStart BrokerInfoString
		ConnectURI DiscoveryURI EnableStatusMonitor MaxConnectionExceededCount
		MaximumConsumersAllowedPerConnection MaximumProducersAllowedPerConnection PublishableConnectURI
		RebalanceClusterClients UpdateClusterClients UpdateClusterClientsOnRemove UpdateClusterFilter`),
}

// connection is the state of a connection's two MBeans.
type connection struct {
	v *View
	*operate.Connection
}

// remoteAddress returns an address as ActiveMQ writes it, with tcp:// even for TLS.
func remoteAddress(address string) string {
	if strings.Contains(address, "://") {
		return address
	}
	return "tcp://" + address
}

func (v *View) connectionName(c *operate.Connection, viewType, name string) ObjectName {
	return v.connectorName(c.Connector).with("connectionViewType", viewType, "connectionName", name)
}

func connectionBeans(v *View, pattern ObjectName) (beans []Bean) {
	q := operate.EndpointQuery{Part: operate.NoEndpoints}
	switch name := pattern.literal("connectionName"); pattern.literal("connectionViewType") {
	case "clientId":
		q.ClientID = name
	case "remoteAddress":
		_, q.Address, _ = strings.Cut(name, "//")
	}
	list := v.endpoints(q).connections
	for i := range list {
		c := connection{v, &list[i]}
		beans = append(beans,
			Bean{v.connectionName(c.Connection, "clientId", c.ClientID), connectionClass, c},
			Bean{v.connectionName(c.Connection, "remoteAddress", remoteAddress(c.Address)),
				connectionClass, c})
	}
	return beans
}

// endpoints returns the connection's consumers and producers.
func (c connection) endpoints() *endpoints {
	return c.v.endpoints(operate.EndpointQuery{Connection: message.ConnectionID(c.ID)})
}

var connectionClass = &Class{Name: jmxPackage + "ConnectionView", Description: "A connection",
	Attributes: []Attribute{
		attr("ClientId", func(c connection) string { return c.ClientID }),
		attr("ConnectionId", func(c connection) string { return c.ClientID }), // as in ActiveMQ
		attr("UserName", func(c connection) Nullable { return Nullable(c.User) }),
		attr("RemoteAddress", func(c connection) string { return remoteAddress(c.Address) }),
		attr("Active", func(connection) bool { return true }), // only those are listed
		attr("Connected", func(connection) bool { return true }),
		attr("ConnectedTimestamp", func(c connection) int64 { return c.v.nowMs - c.SinceMs }),
		attr("FaultTolerantConnection", func(c connection) bool { return c.Failover }),
		attr("NetworkConnection", func(c connection) bool { return c.Peer != "" }),
		attr("Consumers", func(c connection) []ObjectName {
			return namesOf(c.endpoints().subscriptions)
		}),
		attr("Producers", func(c connection) []ObjectName {
			return namesOf(c.endpoints().producersThat(hasDestination)) // ActiveMQ leaves out the others
		}),
	},
	Operations: action(func(c connection, _ arguments) error {
		return c.v.ops.CloseConnection(c.v.ctx, c.ID)
	}, "stop()"),
	Omitted: strings.Fields(`ActiveTransactionCount Blocked DispatchQueueSize Manageable
		OldestActiveTransactionDuration Slow WireFormatInfo`),
}

// network is the state of a network connector's MBean.
type network struct {
	v *View
	operate.NetworkConnector
}

func networkConnectorBeans(v *View, _ ObjectName) (beans []Bean) {
	for _, n := range v.settings().NetworkConnectors {
		beans = append(beans, Bean{v.name("connector", "networkConnectors", "networkConnectorName",
			n.Name), networkClass, network{v, n}})
	}
	return beans
}

func changeConnector(what string) func(network, arguments) error {
	return func(n network, _ arguments) error {
		_, err := n.v.ops.ChangeConnector(n.v.ctx, what, n.Name)
		return err
	}
}

var networkClass = &Class{Name: jmxPackage + "NetworkConnectorView",
	Description: "A network connector",
	Attributes: []Attribute{
		attr("Name", func(n network) string { return n.Name }),
		attr("Uri", func(n network) string { return n.URI }),
		attr("UserName", func(n network) Nullable { return Nullable(n.User) }),
		attr("AutoStart", func(n network) bool { return n.AutoStart }),
		attr("Duplex", func(n network) bool { return n.Duplex }),
		attr("DynamicOnly", func(n network) bool { return n.DynamicOnly }),
		attr("ConduitSubscriptions", func(n network) bool { return n.ConduitSubscriptions }),
		attr("BridgeTempDestinations", func(n network) bool { return n.BridgeTempDestinations }),
		attr("DecreaseNetworkConsumerPriority",
			func(n network) bool { return n.DecreaseConsumerPriority }),
		attr("SuppressDuplicateQueueSubscriptions",
			func(n network) bool { return n.SuppressDuplicateQueues }),
		attr("SuppressDuplicateTopicSubscriptions",
			func(n network) bool { return n.SuppressDuplicateTopics }),
		attr("MessageTTL", func(n network) int { return n.MessageTTL }),
		attr("ConsumerTTL", func(n network) int { return n.ConsumerTTL }),
		attr("PrefetchSize", func(n network) int { return n.Prefetch }),
	},
	Operations: slices.Concat(action(changeConnector(manage.StartConnector), "start()"),
		action(changeConnector(manage.StopConnector), "stop()")),
	Omitted: strings.Fields(`AdvisoryPrefetchSize BridgeExceptionCount DispatchAsync
		LocalExceptionCount LocalUri Password RemoteExceptionCount RemotePassword RemoteUserName
		StartedTimestamp StoppedTimestamp`),
}

// link is the state of a bridge's MBean.
type link struct {
	v *View
	*manage.Bridge
}

// bridgeBeans returns the running bridges. Scripts detect an outage by the absence of the MBean.
func bridgeBeans(v *View, _ ObjectName) (beans []Bean) {
	list := v.bridges()
	for i := range list {
		b, side := &list[i], "networkConnectors"
		if b.Accepted {
			side = "duplexNetworkConnectors"
		}
		// A degraded bridge is connected too, and carries its static destinations.
		if b.State == bridge.Running.String() || b.State == bridge.Degraded.String() {
			beans = append(beans, Bean{v.name("connector", side, "networkConnectorName", b.Name,
				"networkBridge", remoteAddress(cmp.Or(b.URI, b.Peer))), bridgeClass, link{v, b}})
		}
	}
	return beans
}

var bridgeClass = &Class{Name: jmxPackage + "NetworkBridgeView", Description: "A running bridge",
	Attributes: []Attribute{
		attr("LocalBrokerName", func(l link) string { return l.v.identity().broker }),
		attr("RemoteBrokerName", func(l link) string { return l.Peer }),
		attr("RemoteBrokerId", func(l link) string { return l.PeerID }),
		attr("RemoteAddress", func(l link) string { return remoteAddress(l.URI) }),
		attr("CreatedByDuplex", func(l link) bool { return l.Accepted }),
		attr("EnqueueCounter", func(l link) int64 { return l.Forwarded + int64(l.InFlight) }),
		attr("DequeueCounter", func(l link) int64 { return l.Forwarded }),
		attr("ReceivedCounter", func(l link) int64 { return l.Received }),
		attr("StartedTimestamp", func(l link) int64 { return l.v.nowMs - l.SinceMs }),
	},
	Omitted: strings.Fields("LocalAddress LocalExceptionCount RemoteExceptionCount"),
}
