// Package settings converts a configuration into the options of the core and of its bridges, and
// validates them. Real and simulated brokers both get their options here.
package settings

import (
	"cmp"
	"math/rand/v2"

	"hopwire/internal/base/advice"
	"hopwire/internal/base/memlimit"
	"hopwire/internal/bridge/options"
	"hopwire/internal/broker"
	"hopwire/internal/broker/journal"
	"hopwire/internal/broker/txn"
	"hopwire/internal/config"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/front/amqp/mapping"
	"hopwire/internal/netio/transport"
	"hopwire/internal/netio/wire"
	"hopwire/internal/setup/registry"
)

// A memory limit may be a percentage of the Java heap. That is the heap of ActiveMQ's Java options,
// up to half of the available memory, because the process needs more than its limit. Without such
// an option it is ActiveMQ's usual 1 GiB, up to a quarter.
const (
	NominalHeapBytes  = 1 << 30
	memoryShare       = 4
	javaHeapShare     = 2
	fallbackDiskBytes = 100 << 30
	// residentBytes is the message memory above which waiting persistent messages are kept only in the
	// store. That is enough, because a page is read back faster than it is consumed.
	residentBytes = 64 << 20
	// databaseRereads gives a database five minutes to show messages that it has confirmed.
	databaseRereads = 300
)

// DiskCapacity returns the bytes of the disk that has a directory, or 0 if they are unknown. It is
// a parameter so that the simulation does not link the disk store.
type DiskCapacity func(dir string) int64

// NoDisk is the DiskCapacity of a broker that has no real disk.
func NoDisk(string) int64 { return 0 }

// Broker returns the core's options for a configured broker.
func Broker(c *config.Broker, capacity DiskCapacity, id message.BrokerID,
	url string) broker.Options {
	o := broker.Options{
		Name:              c.Name,
		ID:                id,
		URL:               url,
		DataDirectory:     c.Persistence.Directory,
		Persistent:        !c.Persistence.Memory,
		Advisories:        c.AdvisorySupport,
		Statistics:        c.Statistics,
		Connectors:        addressesByScheme(c.Transports),
		TimeStamping:      c.TimeStamping,
		MessagePlugins:    c.Plugins,
		Scheduler:         Scheduler(c, capacity),
		Policies:          &c.Policy,
		MemoryLimitBytes:  MemoryLimit(c.Usage.Memory, NominalHeap()),
		Shrink:            memlimit.Available().Shrink(),
		AckLinger:         journal.DefaultLinger,
		ResidentBytes:     residentBytes >> memlimit.Available().Shrink(),
		StoreLimitBytes:   StoreLimit(c, capacity),
		StoreFilters:      storeFilters(c, capacity),
		TempLimitBytes:    TempLimit(c, capacity),
		SendFailIfNoSpace: c.Usage.FailIfNoSpace,
		Reloads:           c.CheckPeriod > 0,
		Predeclared:       c.Destinations,
		Virtual:           c.Virtual,

		CreateTempsOnSend: c.MakeTempsOnSend,
		GuardTemps:        c.GuardTemps,

		AnonymousAdvisories: c.AnonymousAdvisories,
		MonitorSplits:       c.MonitorSplits,

		PeerGroups:          c.PeerGroups,
		ConnectorUsers:      c.ConnectorUsers(),
		DiscoversPeers:      c.DiscoversPeers(),
		PopulateUserID:      c.PopulateUserID,
		MaxDuplicateIDs:     c.MaxDuplicateIDs,
		BytesBody:           mapping.BytesBody,
		MaxUncommitted:      c.MaxUncommitted,
		CommitWithoutFailed: c.CommitWithoutFailed,
		TransactionLimits:   txn.Limits{Open: c.MaxOpenTransactions, Local: c.MaxOpenLocal},
		ScopeXAByUser:       c.ScopeXAByUser,
		TakeoverByAnyUser:   c.TakeoverByAnyUser,
		UserLimits:          c.UserLimits,

		StoresQueuesFirst: c.Persistence.StoresQueuesFirst,
		StoresTopicsFirst: c.Persistence.StoresTopicsFirst,
		StopGracePeriod:   c.StopGracePeriod,

		LastRun:                c.LastRun,
		RoamingClients:         c.RoamingClients,
		SeparateSites:          c.HasSeparateSites(),
		Answer:                 answerOf(c),
		FollowDurable:          c.FollowDurable,
		RejectDurableConsumers: c.RejectDurableConsumers,
		OfflineDurableTimeout:  c.OfflineDurableTimeout,
		OfflineDurableCheck:    c.OfflineDurableCheck,

		PurgePeriod:       c.PurgePeriod,
		MaxPurgedPerSweep: c.MaxPurgedPerSweep,
	}
	switch c.Persistence.PurgeRecoveredXA {
	case "COMMIT":
		o.Recovered = txn.CommitRecovered
	case "ROLLBACK":
		o.Recovered = txn.RollbackRecovered
	}
	if c.Persistence.Database != nil {
		o.MissingRereads = databaseRereads
	}
	if c.Usage.FailAfter > 0 {
		o.SendFailIfNoSpaceAfter = c.Usage.FailAfter
	}
	return o
}

// NominalHeap returns the bytes that stand in for the Java heap on this machine.
func NominalHeap() int64 {
	if m := memlimit.Available().Bytes; m > 0 {
		return min(NominalHeapBytes, m/memoryShare)
	}
	return NominalHeapBytes
}

// StoreLimit returns storeUsage in bytes; 0 is no limit.
func StoreLimit(c *config.Broker, capacity DiskCapacity) int64 {
	return diskLimit(c, capacity, c.Usage.Store, c.Persistence.Directory)
}

// storeFilters returns the filters of an mKahaDB, with their limits in bytes.
func storeFilters(c *config.Broker, capacity DiskCapacity) (all []policy.StoreFilter) {
	for _, f := range c.Persistence.Filters {
		all = append(all, policy.StoreFilter{Destination: f.Destination, Source: f.Pos.String(),
			LimitBytes:     diskLimit(c, capacity, f.Limit, c.Persistence.Directory),
			PerDestination: f.PerDestination})
	}
	return all
}

// TempLimit returns tempUsage in bytes; 0 is no limit.
func TempLimit(c *config.Broker, capacity DiskCapacity) int64 {
	return diskLimit(c, capacity, c.Usage.Temp, c.Persistence.TempDirectory)
}

// diskLimit returns a limit in bytes. A percentage without a total refers to the disk of dir.
func diskLimit(c *config.Broker, capacity DiskCapacity, l config.Limit, dir string) int64 {
	if l.Percent == 0 || l.Total > 0 || c.Persistence.Memory {
		return limit(l, fallbackDiskBytes)
	}
	return limit(l, cmp.Or(capacity(dir), fallbackDiskBytes))
}

// JavaHeap returns the bytes of the heap that Java's options ask for, and how many of them count on
// this machine. Both are 0 without such an option.
func JavaHeap(h config.Heap) (asked, counted int64) {
	memory := memlimit.Available().Bytes
	asked = cmp.Or(h.Bytes, int64(float64(memory)*h.Percent/100))
	if memory == 0 {
		return asked, asked
	}
	return asked, min(asked, memory/javaHeapShare)
}

// Heap returns the bytes of which percentOfJvmHeap is a share: Java's heap, or else nominal.
func Heap(l config.Limit, nominal int64) int64 {
	_, counted := JavaHeap(l.Heap)
	return cmp.Or(counted, nominal)
}

// MemoryLimit returns memoryUsage in bytes. The default is capped at the Heap, for small machines.
func MemoryLimit(l config.Limit, nominal int64) int64 {
	heap := Heap(l, nominal)
	if l.Default {
		return min(l.Bytes, heap)
	}
	return limit(l, heap)
}

func limit(l config.Limit, whole int64) int64 {
	if l.Percent > 0 {
		return cmp.Or(l.Total, whole) / 100 * int64(l.Percent)
	}
	return l.Bytes
}

// Connector returns the options of one bridge of a networkConnector. A connector with several peers
// has a bridge for each, and as in ActiveMQ they share its name.
func Connector(n *config.Network, link config.Link, compat int) options.Options {
	o := options.Default(compat)
	o.Name = n.Name
	for _, p := range link.Peers {
		o.URIs = append(o.URIs, p.URI.Text())
	}
	o.Duplex, o.StaticBridge, o.DynamicOnly = n.Duplex, n.StaticBridge, n.DynamicOnly
	o.SyncDurableSubs, o.ForceDurable = n.SyncDurableSubs, n.Forced()
	o.DurableDestinations = config.Patterns(n.Durable)
	o.ConduitSubscriptions = n.ConduitSubscriptions
	o.ConduitNetworkQueueSubscriptions = n.ConduitNetworkQueueSubscriptions
	o.DynamicallyIncluded = config.Patterns(n.Dynamic)
	o.StaticallyIncluded = config.Patterns(n.Static)
	o.Excluded = config.Patterns(n.Excluded)
	o.DestinationFilter = n.DestinationFilter
	o.UseVirtualDestSubs = n.UseVirtualDestSubs
	o.BridgeTempDestinations = n.BridgeTempDestinations
	o.DecreaseNetworkConsumerPriority = n.DecreaseConsumerPriority
	o.ConsumerPriorityBase = int8(n.ConsumerPriorityBase)
	o.Routed, o.WeighConsumers, o.Unbalanced = n.Routed, n.WeighConsumers, n.Unbalanced
	o.ConsumerTTL, o.MessageTTL = int32(n.ConsumerTTL), int32(n.MessageTTL)
	o.PrefetchSize = int32(n.Prefetch)
	o.AdvisoryPrefetchSize = int32(n.AdvisoryPrefetch)
	o.AdvisoryAckPercentage = n.AdvisoryAckPct
	o.AlwaysSyncSend = n.AlwaysSyncSend
	o.UseCompression, o.AdjustExpiration = n.UseCompression, n.AdjustExpiration
	o.SuppressDuplicateQueueSubscriptions = n.SuppressDuplicateQueues
	o.SuppressDuplicateTopicSubscriptions = n.SuppressDuplicateTopics
	o.UserName, o.Password = n.UserName, n.Password
	o.RemoteUserName, o.RemotePassword = n.RemoteUserName, n.RemotePassword
	if n.Token != nil { // the client's secret is only for the provider
		o.ByToken, o.RemoteUserName, o.RemotePassword = true, n.Token.ID, ""
	}
	o.ClientIDToken = cmp.Or(n.ClientIDToken, o.ClientIDToken)
	o.InitialReconnectDelay = n.BackOff.Initial
	o.MaxReconnectDelay = n.BackOff.Max
	o.UseExponentialBackOff = n.BackOff.Exponential
	o.BackOffMultiplier = n.BackOff.Multiplier
	o.QuickRelink = !n.BackOff.Chosen
	o.Discovered = n.Agent != nil
	o.MinConnectTime = n.BackOff.MinConnectTime
	o.MaxReconnectAttempts = n.BackOff.MaxAttempts
	o.AdvisoryForFailedForward = n.AdvisoryForFailed
	o.InDoubtTimeout = cmp.Or(n.InDoubtTimeout, options.DefaultInDoubtTimeout)
	if n.InDoubtTimeout < 0 {
		o.InDoubtTimeout = options.NeverTimeout
	}
	o.ForwardAhead, o.FollowDevices = n.ForwardAhead, n.FollowDevices
	return o
}

// DialOrder returns uris in the order in which a link tries them. It may shuffle them in place.
func DialOrder(l config.Link, uris []string) []string {
	if l.Randomize {
		rand.Shuffle(len(uris), func(i, j int) { uris[i], uris[j] = uris[j], uris[i] })
	}
	return uris
}

// Check applies the checks of transports, bridges and the authenticator to a configuration. The
// error is a config.Problems.
func Check(c *config.Broker, compat int) error {
	var problems config.Problems
	add := func(at config.Pos, subject string, err error) {
		if err != nil {
			a := advice.Of(err)
			problems = append(problems,
				config.Problem{Pos: at, Text: subject + a.Text, Fix: cmp.Or(a.Fix, "correct the value")})
		}
	}
	for _, t := range c.Transports {
		if t.URI.OnlyOpenWire() { // the broker starts without any other
			add(t.Pos, "connector "+t.Name+": ", CheckListener(t.URI))
		}
	}
	for _, n := range c.Networks {
		links := n.Links
		if n.Agent != nil { // a stand-in for the peers that it will find
			links = []config.Link{n.LinkTo(config.URI{Scheme: "tcp", Host: "peer"})}
		}
		for _, l := range links {
			o := Connector(n, l, compat)
			add(n.Pos, "", o.Validate())
			for _, p := range l.Peers {
				add(n.Pos, "networkConnector "+n.Name+": ", checkPeer(p.URI))
			}
		}
	}
	if c.Auth != nil {
		_, err := Authenticator(c.Auth)
		add(c.Pos, "simpleAuthenticationPlugin: ", err)
	}
	if a := c.Authorization; a != nil && a.LDAP != nil {
		_, err := LDAPPermissions(a.LDAP)
		add(a.LDAP.Pos, "permissions from LDAP: ", err)
	}
	if len(problems) == 0 {
		return nil
	}
	return problems
}

func addressesByScheme(connectors []*config.Transport) map[string]string {
	addresses := map[string]string{}
	for _, t := range connectors {
		addresses[t.URI.Scheme] = t.URI.String()
	}
	return addresses
}

// CheckListener validates the URI of a transport connector, with the options of its protocol.
func CheckListener(u *config.URI) error {
	t, err := transport.ParseListenURI(u.Text())
	if err != nil {
		return err
	}
	o, err := transport.ParseOptions(t)
	if err != nil {
		return err
	}
	p, err := registry.Protocol(t.Scheme)
	if err != nil {
		return err
	}
	return p.Validate(o)
}

// checkPeer validates the URI of a bridge's peer. Bridges always use OpenWire.
func checkPeer(u *config.URI) error {
	t, err := transport.ParseURI(u.Text())
	if err != nil {
		return err
	}
	o, err := transport.ParseOptions(t)
	if err != nil {
		return err
	}
	_, err = wire.OfferOf(o.WireFormat)
	return err
}

// answerOf returns the answer for --clients that a broker compares with those of its peers.
func answerOf(c *config.Broker) broker.Answer {
	switch {
	case c.HasRoamingAttribute:
		return ""
	case c.Clients == "":
		return broker.NoAnswer
	}
	return broker.Answer(c.Clients)
}
