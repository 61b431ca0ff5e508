package message

var forwardingReasons = []ReasonText{
	{OneWay, "the peer's bridge only brings messages here, and no bridge leads back to it",
		"add a <networkConnector> to the peer here, or set duplex=\"true\" on the peer's", ""},
	{NoDemand, "no consumer on the peer", "connect a consumer on the peer", ""},
	{DemandUnseen, "the bridge cannot see the peer's consumers",
		"enable advisorySupport on the peer, or add the destination to staticallyIncludedDestinations",
		"The bridge's state is DEGRADED."},
	{DemandRefused, "this broker refused the bridge's subscription",
		"see the log for the cause; the bridge retries within a minute",
		"This also applies to a temporary destination that the bridge tried to create here."},
	{Excluded, "the network connector excludes the destination",
		"remove the destination from excludedDestinations", ""},
	{NotIncluded, "the network connector does not include the destination",
		"add the destination to dynamicallyIncludedDestinations or staticallyIncludedDestinations", ""},
	{TTLMessage, "the messages have reached the hop limit (messageTTL)",
		"raise messageTTL or networkTTL on the network connector", ""},
	{TTLConsumer, "the consumer is beyond the hop limit (consumerTTL)",
		"raise consumerTTL or networkTTL on the network connector",
		"In the return direction of a duplex connector the other broker does not advertise such a" +
			" consumer, so the code there is NO_DEMAND."},
	{AlreadyVisited, "the messages have already passed through that peer",
		"connect a consumer here, or on a broker that the messages have not passed through",
		"The message's broker path contains the peer, or a broker on the route to the consumers." +
			" It applies to topic messages, which never go back."},
	{ReplayOff, "the messages have already passed through that route, and replay is off",
		"set replayWhenNoConsumers, or connect a consumer here",
		"The message's broker path contains the peer, or a broker on the route to the consumers." +
			" A policy on the way forbids [replay](../networks/bridges.md#messages-that-must-come-back)," +
			" or a link needs a policy that allows it."},
	{ReplayDelay, "the replay delay has not passed", "wait for replayDelay to pass",
		"A timer replays the message; no other activity is needed. The delay grows for a message" +
			" that keeps returning while no consumer waits for it."},
	{LocalConsumerPresent, "a local consumer is connected",
		"wait for the local consumers; if they hang or select other messages, close them",
		"The message may be replayed, or continue on its route, only when no local consumer is left." +
			" One that has closed after a single message counts for another second." +
			" Most messages can also go to [a free worker](../networks/tuning.md#workers-that-start-late)."},
	{RateLimit, "the rate limit is reached", "wait, or raise rateLimit (per rateDuration)",
		"The limit is set in the destination's policy."},
	{OtherRoute, "the messages take another route",
		"free capacity on their route; they take another one if that route closes",
		"The message stays on another [route](../networks/routing.md), or this bridge is not the best" +
			" route to the consumers. On a topic it counts messages that were not sent here for the" +
			" brokers behind this bridge, which is normal in a mesh. On a network durable subscription," +
			" another one keeps the message."},
	{Rerouting, "a route is about to open, after another has closed or for a spoke's new queue",
		"wait for the route: usually 250 ms, longer on slow links, and up to a minute after a broker" +
			" on the way has returned with an empty disk",
		""},
	{GroupElsewhere, "the message group may belong to another broker",
		"free capacity on the route to that broker, close the group's consumer, or wait for the" +
			" group's earlier messages or for networkGroupLease to pass",
		"The [group's owner](../networks/routing.md#message-groups) is not behind this consumer or" +
			" bridge, or cannot be reached. Or this message or one before it" +
			" [waits for the other brokers](network-rules.md#group-leases)."},
	{ConsumerMoved, "the peer's consumers have failed over to this broker",
		"connect another consumer on the peer, or close one here",
		"This is detected with `monitorConnectionSplits`."},
	{RemoteWindowFull, "the peer has no capacity",
		"consume messages on the peer, or raise its limits",
		"The peer has no space for this destination, or has not confirmed the messages that the" +
			" bridge's prefetch allows. The bridge retries, and other destinations continue. Messages" +
			" of queues and of network durable subscriptions wait. While the peer has no space, other" +
			" topic messages are discarded for this bridge and counted."},
	{RemoteBusy, "the consumers behind the bridge have enough work",
		"add consumers on any broker, or wait for those that are busy",
		"While consumers on several brokers compete for a queue, a bridge takes only what those behind" +
			" it can work off. The other messages stay here for whichever consumer is ready first." +
			" A new consumer, which may close after one message, gets a few at a time at first." +
			" `balanceQueues=\"false\"` on the network connector turns this off."},
	{RemoteDenied, "the peer denies access to the bridge's user",
		"grant the bridge's user permission on the peer; the bridge retries by itself",
		"Only this destination is affected: its messages wait or are discarded as for" +
			" REMOTE_WINDOW_FULL. The bridge retries after 1 s, doubling to 60 s. The counter includes" +
			" refusals of the bridge's advisory consumer."},
	{RemoteSilent, "the peer is not responding", "check the peer and the network",
		"The messages wait until the peer responds or the link closes."},
	{InDoubt, "in doubt: forwarded, but not confirmed by the peer",
		"restore the bridge so that the peer can confirm them; if the peer is gone for good, run" +
			" hopwire retire PEER",
		"The link closed while the messages were being forwarded, so the peer may have stored them." +
			" They wait without a time limit, unless `inDoubtTimeout` is set." +
			" See [guarantees](../about/guarantees.md)."},
	{TakenBack, "the peer took back a blocked message", "",
		"A forwarded message was blocked by flow control here until its link closed, the consumers" +
			" here left, or another consumer had room for it. The peer still has the message and" +
			" delivers it to another consumer."},
	{FrameTooBig, "a message exceeds maxFrameSize",
		"raise wireFormat.maxFrameSize on the broker that receives the message",
		"On a bridge, the peer's limit applies and only that message waits. A client's send that" +
			" exceeds the transport connector's limit is rejected, and the log names the client and the" +
			" connector."},
	{NotEncodable, "a message cannot be encoded for the peer",
		"delete the message that the log names, and send it again with shorter headers",
		"OpenWire limits a header such as the correlation id to 65,535 bytes, or to 32,766 with" +
			" `wireFormat.tightEncodingEnabled`. Only that message waits."},
	{TempUnseen, "replies are waiting for a bridge to advertise the temporary destination",
		"check the bridge that leads back to the requester; the replies are rejected after 3 s",
		"The counter includes rejected replies, and requests that were forwarded after waiting 1 s" +
			" for an ActiveMQ peer to learn of their temporary destination."},
	{FedElsewhere, "an earlier broker has already delivered the message to this queue", "",
		"A [virtual topic](../messaging/virtual-destinations.md) message from a peer is not added to" +
			" the consumer queue again, because bridges carry that queue. The same holds for an MQTT" +
			" [shared subscription](../protocols/mqtt.md#one-group-across-brokers), and for the" +
			" target of a composite or a mirror that an earlier broker's rule has fed."},
	{Draining, "a drain of the messages has not finished",
		"run hopwire drain URL until the old queue is empty, or hopwire drain --release URL if the" +
			" old broker is gone",
		"Until then no bridge forwards the messages that it has brought, and the scheduled messages" +
			" that it takes away do not fire. See [migrating](../start/migrating.md)."},
}

var bridgeReasons = []ReasonText{
	{BridgeDown, "a bridge is down",
		"check the peer and the network; the broker that has the network connector reconnects",
		"A stopped connector does not reconnect. The counter includes topic messages that had not" +
			" been forwarded when the link closed."},
	{GaveUp, "a bridge has stopped after maxReconnectAttempts failures in a row",
		"run hopwire connector start NAME", ""},
	{SelfConnect, "a bridge leads back to this broker", "correct the network connector's uri", ""},
	{SameName, "two brokers in the network have the same name",
		"give each broker its own brokerName",
		"Each of the two closes the other's link when it connects, which is logged. If a peer has" +
			" this broker's own name, there is only a warning. The code is counted once per connection."},
	{SamePeer, "a connector with the same name is already linked to that peer",
		"correct the address, or what its name resolves to; if you want two bridges to that broker," +
			" give the connectors different names",
		"The other link uses a different address. This one stands by until that link closes."},
	{DuplexMirror, "two bridges forward in the same direction",
		"remove one of the network connectors, or turn off duplex on the peer",
		"This broker has a connector to the peer, and the peer has a duplex connector to this" +
			" broker. Messages are divided between the two bridges. The code is counted once per link."},
	{Implausible, "a peer sent invalid routing information", "",
		"The peer advertised a route with a repeated broker, a broker without an id or more than 64" +
			" links, advertised an advisory consumer, or introduced itself again as another broker." +
			" The information is ignored."},
	{ClockSkew, "the clock of a peer or producer differs from this broker's",
		"synchronise the clocks",
		"A bridge counts each difference that it detects. The broker counts each message that" +
			" arrives expired and at least 5 s old. See [networks](../networks/bridges.md)."},
	{DiscoveryFailed, "discovery cannot find peers or advertise this broker",
		"check DNS, or the network interface and route for multicast",
		"The code is counted when the failure begins. Discovery retries at each interval."},
	{DiscoveryRefused, "a discovered address was rejected",
		"see the connector's line in hopwire status for the last one",
		"The announcement was malformed, was not sent to the group, had a scheme other than `tcp` or" +
			" `nio`, or exceeded the limit on discovered peers."},
	{Followed, "a durable subscription moved to the broker of its subscriber", "",
		"The empty subscription here is deleted after the handover. The counter counts subscriptions," +
			" and the surplus copies of their messages."},
	{RuleMissing, "a broker lacks a virtual destination that its peers have",
		"give every broker the same destinationInterceptors",
		"What its own producers send is not copied or forwarded. See" +
			" [virtual destinations](../messaging/virtual-destinations.md#in-a-network)."},
	{AnswersDiffer, "linked brokers have different answers for --clients",
		"start all brokers with the same --clients or HOPWIRE_CLIENTS",
		"Nothing is deleted meanwhile. A broker whose file sets `roamingClients` is not compared." +
			" See [changing the answer](../networks/clients.md#changing-the-answer)."},
	{ClientsUnknown, "a client id is on two brokers, which have no answer for --clients",
		"start all brokers with --clients=any-broker if that is the same client, or with" +
			" --clients=own-broker if each site has its own",
		"See [when a client changes its broker](../networks/clients.md)."},
	{Orphaned, "no bridge forwards this network durable subscription",
		"run hopwire adopt-durable CLIENT NAME to forward its messages",
		"Its bridge was renamed or removed or no longer carries the topic, or its peer is retired." +
			" Without `roamingClients`, it suffices that no connector lists the peer, and that it has" +
			" been away for an hour. `hopwire remove-durable` deletes the subscription and its" +
			" messages instead. See [durable subscribers](../networks/durable-subscribers.md)."},
}
