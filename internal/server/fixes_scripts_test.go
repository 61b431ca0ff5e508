package server

import (
	"strings"

	"hopwire/internal/domain/message"
)

// These cases of TestFollowingTheFixOfEachReasonCodeMakesMessagesFlow run in simulated time. Where
// a fix changes a file, "reconfigure" and "restart" stand for the restart.

const (
	// pair is a bridge from a to b, and line continues it to c.
	pair = "broker a; broker b; link a->b; "
	line = "broker a; broker b; broker c; "
	// threeMessages sends to Q on a, and lets them get as far as they can.
	threeMessages = "run 5s; send a Q n=3; run 5s"
	// relink replaces the connector of a. The options of the new one follow.
	relink = "stop a; run 1s; unlink a; link a->b "
	again  = "; start a; run 10s"
	// crashOfX is a consumer that dies of the first message.
	crashOfX = "sub a Q as X prefetch=1 ack=manual; run 1s; kill X; run 1s"
	// cameFromA leaves three messages on b, which came from a.
	cameFromA = "link a=b; sub b Q as X ack=manual; " + threeMessages + "; "
)

func usage(kind, limit string) string {
	return "\n<systemUsage><systemUsage><" + kind + "><" + kind + ` limit="` + limit + `"/></` + kind +
		"></systemUsage></systemUsage>"
}

func topicPolicy(content string) string {
	return "\n" + `<destinationPolicy><policyMap><policyEntries><policyEntry topic=">">` + content +
		"</policyEntry></policyEntries></policyMap></destinationPolicy>"
}

func pendingLimit(limit string) string {
	return topicPolicy(`<pendingMessageLimitStrategy><constantPendingMessageLimitStrategy limit="` +
		limit + `"/></pendingMessageLimitStrategy>`)
}

var consumerFixes = []fixCase{
	{message.NoConsumer, "connect a consumer here", played{"",
		"broker a; " + threeMessages, "sub a Q as C; run 1s", 3}},
	{message.NoConsumer, "reconnect the durable subscriber", played{"topic://T",
		"broker a; sub a topic://T as C durable=s; run 1s; close C; run 1s; send a topic://T; run 1s",
		"sub a topic://T as C durable=s; run 1s", 1}},
	{message.SelectorNoMatch, "connect a consumer whose selector matches", played{"",
		"broker a; sub a Q as X selector=(color='red'); send a Q color=blue; run 1s",
		"sub a Q as C selector=(color='blue'); run 1s", 1}},
	{message.NotTarget, "connect the consumer that the message is addressed to", played{
		"topic://T.PTP", "broker a" + topicPolicy("<dispatchPolicy><clientIdFilterDispatchPolicy/>"+
			"</dispatchPolicy>") + "; sub a topic://T.PTP as X; run 1s;" +
			" send a topic://T.PTP PTP_CLIENTID=C-1; run 1s",
		"sub a topic://T.PTP as C; run 1s; send a topic://T.PTP PTP_CLIENTID=C-1; run 1s", 1}},
	{message.Paused, "run hopwire resume", played{"",
		"broker a; sub a Q as C; run 1s; hopwire pause a; " + threeMessages,
		"hopwire resume a; run 1s", 3}},
	// In the 10 s after the fix, the first consumer alone would finish 50 messages.
	{message.ConsumersTooSlow, "add consumers, or speed them up", played{"",
		"broker a; sub a Q as C prefetch=1 work=200ms; send a Q n=200; run 4100ms",
		"close C; sub a Q as C prefetch=1 work=20ms; run 10s", 200}},
	{message.ConsumersTooSlow, "add consumers, and reconnect consumer ID:X-1:1:1 of client X-1" +
		" with a prefetch of 1 instead of 1000", played{"",
		"broker a; sub a Q as X work=10s; send a Q n=200; run 21s",
		"close X; sub a Q as X prefetch=1 work=10s; run 1s; sub a Q as C; run 1s", 197}},
	{message.WindowFull, "make the consumer acknowledge", played{"",
		"broker a; sub a Q as C prefetch=2 ack=manual; " + threeMessages, "ack C; run 1s", 3}},
	{message.WindowFull, "add consumers", played{"",
		"broker a; sub a Q as X prefetch=1 ack=manual; " + threeMessages, "sub a Q as C; run 1s", 2}},
	{message.NoCredit, "grant more credit", played{"",
		"broker a; sub a Q as C credit; " + threeMessages, "credit C n=3; run 1s", 3}},
	{message.InFlight, "if it hangs, restart it", played{"",
		"broker a; sub a Q as X ack=manual; " + threeMessages, "close X; sub a Q as C; run 1s", 3}},
	{message.RedeliveryLoop, "maxDeliveryAttempts in the policyEntry", played{"",
		"broker a; " + threeMessages + strings.Repeat("; "+crashOfX, 5),
		"reconfigure a policy.maxDeliveryAttempts=2; restart a" + strings.Repeat("; "+crashOfX, 2) +
			"; sub a Q as C; run 1s", 2}},
	{message.SimilarName, "use the same destination", played{"queue://q",
		"broker a; sub a q as C; " + threeMessages, "close C; sub a Q as C; run 1s", 3}},
	{message.NoTarget, "consume from its queue", played{ordersTopic,
		"broker a;" + threeOrders, "sub a " + billingQueue + " as C; run 1s;" + threeOrders, 3}},
	{message.QueueSkipped, "start the service", played{billingQueue,
		"broker a\n  <destinationInterceptors><virtualDestinationInterceptor><virtualDestinations>" +
			selectorAware + "</virtualDestinations></virtualDestinationInterceptor>" +
			"</destinationInterceptors>; sub a " + billingQueue + " as C; run 1s; close C;" + threeOrders,
		"sub a " + billingQueue + " as C; run 1s;" + threeOrders, 3}},
	{message.Uncommitted, "make the producer commit", played{"",
		"broker a; sub a Q as C; send a Q n=3 begin; run 1m", "send a Q commit; run 1s", 4}},
	{message.Isolated, "wait until the consumer has acknowledged", played{"",
		"broker a policy.maxDeliveryAttempts=3; sub a Q as X ack=manual; " + threeMessages +
			"; kill X; sub a Q as C ack=manual; run 1s", "ack C; run 1s; ack C; run 1s", 3}},
	{message.LinkFull, "find out why the client or peer reads slowly", played{"",
		"world flying=4; " + pair + "sub b Q as C; run 5s; send a Q n=100; run 5s; clog a->b;" +
			" send a Q n=50; run 1s", "heal a-b; run 5s", 150}},
	{message.ExclusiveOwned, "if it hangs, close it", played{"",
		"broker a; sub a Q as X exclusive prefetch=1 ack=manual; run 1s; sub a Q as C; " + threeMessages,
		"close X; run 1s", 3}},
	{message.GroupOwned, "if it hangs, close it", played{"",
		"broker a; sub a Q as X prefetch=1 ack=manual; send a Q n=3 group=g; run 1s; sub a Q as C;" +
			" run 1s", "close X; run 1s", 3}},
	{message.NotStarted, "connect more consumers", played{"",
		"broker a policy.consumersBeforeDispatchStarts=2 policy.timeBeforeDispatchStarts=600000;" +
			" sub a Q as C; " + threeMessages, "sub a Q as X selector=(color='red'); run 1s", 3}},
	// The broker rolls back the transaction of a client that has gone.
	{message.InTransaction, "roll back the transaction", played{"",
		"broker a; sub a Q as X ack=transacted batch=10; " + threeMessages + "; sub a Q as C; run 1s",
		"kill X; run 1s", 3}},
	{message.TransactionLimit, "commit in smaller batches", played{"",
		"broker a maxUncommittedCount=2; sub a Q as C; send a Q n=3 commit; run 1s",
		"send a Q n=2 commit; run 1s; send a Q commit; run 1s", 3}},
	{message.SlowConsumer, "speed up the consumer", played{"topic://T",
		"broker a" + topicPolicy(`<slowConsumerStrategy><abortSlowAckConsumerStrategy checkPeriod="1000"`+
			` maxTimeSinceLastAck="2000"/></slowConsumerStrategy>`) +
			"; sub a topic://T as C work=2m; run 1s; send a topic://T n=3; run 1m",
		"close C; sub a topic://T as C work=1s; run 1s; send a topic://T n=3; run 10s", 3}},
}

var capacityFixes = []fixCase{
	{message.MemoryFull, "consume messages", played{"",
		"broker a memory=20000; send a Q n=20 body=4000 volatile; run 5s", "sub a Q as C; run 5s", 20}},
	{message.StoreFull, "free disk space", played{"",
		"broker a; sub a Q as C; run 1s; disk a full; " + threeMessages, "disk a free; run 5s", 3}},
	{message.DestinationFull, "consume messages from queue://Q", played{"",
		"broker a policy.storeLimit=10000; send a Q n=20 body=4000; run 5s", "sub a Q as C; run 5s", 20}},
	{message.DuplicateIDsFull, "shorten the duplicateWindow", played{"",
		"broker a maxDuplicateIds=2 policy.duplicateWindow=600000; sub a Q as C; outbox a Q as O n=3;" +
			" run 5s", "reconfigure a live maxDuplicateIds=2 policy.duplicateWindow=1000; run 5s", 3}},
	{message.TempFull, "consume messages", played{"",
		"broker a tempStore memory=20000; disk a room=9000; send a Q n=40 body=4000 volatile; run 5s",
		"sub a Q as C; run 10s", 40}},
	{message.SchedulerFull, "wait until scheduled messages are delivered", played{"",
		"broker a schedulerSupport=true" + usage("jobSchedulerUsage", "5000") +
			"; sub a Q as C; send a Q n=4 body=4000 every=100ms AMQ_SCHEDULED_DELAY=10000; run 5s",
		"run 1m", 4}},
	{message.Scheduled, "wait until they are due", played{"",
		"broker a schedulerSupport=true; sub a Q as C; send a Q AMQ_SCHEDULED_DELAY=10000; run 5s",
		"run 6s", 1}},
	{message.SchedulerOff, `set schedulerSupport="true" and restart`, played{"",
		"broker a schedulerSupport=true; send a Q AMQ_SCHEDULED_DELAY=10000; run 1s;" +
			" reconfigure a schedulerSupport=false; sub a Q as C stays; run 1m",
		"reconfigure a schedulerSupport=true; run 1m", 1}},
	{message.Committing, "wait for the write to finish", played{"",
		pair + "sub b Q as C; run 5s; disk a slow=5s; send a Q; run 1s", "run 30s", 1}},
	{message.AwaitingPeers, "wait 5 s, or longer on a slow link", played{"topic://T",
		"broker a roamingClients=true; broker b roamingClients=true; link b=a; run 5s; crash b;" +
			" restart a; sub a topic://T as C; send a topic://T; run 4s", "run 5s", 1}},
	{message.ReceiptsUnread, "the broker retries every second", played{"",
		pair + "sub b Q as C stays; run 5s; send a Q; run 5s; restart b; disk b unreadable=100;" +
			" run 1m; send a Q; run 5s", "disk b; run 1m", 2}},
}

var forwardingFixes = []fixCase{
	{message.NoDemand, "connect a consumer on the peer", played{"",
		pair + threeMessages, "sub b Q as C; run 1s", 3}},
	{message.DemandUnseen, "enable advisorySupport on the peer", played{"",
		"broker a; broker b advisories=false; link a->b; sub b Q as C stays; run 10s; " + threeMessages,
		"reconfigure b; run 1m", 3}},
	{message.DemandUnseen, "add the destination to staticallyIncludedDestinations", played{"",
		"broker a; broker b advisories=false; link a->b; sub b Q as C; run 10s; " + threeMessages,
		relink + "static=(Q)" + again, 3}},
	// The log says that a subscription with the bridge's name exists for another topic.
	{message.DemandRefused, "see the log for the cause", played{"topic://T",
		"broker a; broker b; sub a topic://other as NC_b_inbound_a durable=NC-DS_a_T; run 1s;" +
			" close NC_b_inbound_a; run 1s; link a->b; sub b topic://T as C durable=s; run 10s",
		"drop a NC_b_inbound_a NC-DS_a_T; run 2m; send a topic://T; run 1s", 1}},
	{message.Excluded, "remove the destination from excludedDestinations", played{"",
		"broker a; broker b; link a->b excluded=(Q); sub b Q as C; " + threeMessages, relink + again, 3}},
	{message.NotIncluded, "add the destination to dynamicallyIncludedDestinations", played{"",
		"broker a; broker b; link a->b dynamic=(R); sub b Q as C; " + threeMessages,
		relink + "dynamic=(R,Q)" + again, 3}},
	{message.TTLMessage, "raise messageTTL", played{"",
		line + "link a->b ttl=2; link b->c consumerTTL=2 messageTTL=1; sub b Q as X ack=manual; " +
			threeMessages + "; close X; sub c Q as C; run 5s",
		"stop b; run 1s; unlink b; link b->c ttl=2; start b; run 10s", 3}},
	{message.TTLConsumer, "raise consumerTTL or networkTTL", played{"",
		line + "link a->b ttl=1; link b->c ttl=2; sub c Q as C; " + threeMessages,
		relink + "ttl=2" + again, 3}},
	{message.AlreadyVisited, "connect a consumer here", played{"topic://T",
		"broker a; broker b; link a=b ttl=3; sub a topic://T as A; sub b topic://T as X; run 5s;" +
			" send a topic://T; run 1s",
		"sub b topic://T as C; run 1s; send a topic://T; run 1s", 1}},
	{message.ReplayOff, `replayWhenNoConsumers="true"`, played{"",
		"broker a; broker b replay=false; " + cameFromA + "close X; sub a Q as C; run 5s",
		"reconfigure b replay; run 1m", 3}},
	{message.ReplayDelay, "wait for replayDelay", played{"",
		"broker a; broker b replay delay=1m; " + cameFromA + "close X; sub a Q as C; run 5s",
		"run 1m", 3}},
	{message.LocalConsumerPresent, "select other messages, close them", played{"",
		"broker a activemq; broker b replay; " + cameFromA + "sub b Q as Y selector=(color='red');" +
			" run 1s; close X; sub a Q as C; run 5s", "close Y; run 10s", 3}},
	{message.RateLimit, "wait", played{"",
		"broker a rate=1 per=1m; broker b; link a->b; sub b Q as C; " + threeMessages, "run 3m", 3}},
	// The direct bridge to c is the best route, and is full.
	{message.OtherRoute, "free capacity on their route", played{"",
		line + "link a->b; link b->c; link a->c prefetch=1; sub c Q as C; run 5s; clog a->c;" +
			" send a Q n=3; run 1s", "heal a-c; run 5s", 3}},
	{message.Rerouting, "wait for the route", played{"",
		line + "link a->b; link b->c; link a->c; sub c Q as C; run 5s; cut a-c; send a Q n=3; run 50ms",
		"run 500ms", 3}},
	{message.GroupElsewhere, "close the group's consumer", played{"",
		"broker a policy.networkGroupLease=5000; broker b policy.networkGroupLease=5000;" +
			" link a=b prefetch=1; sub b Q as X; run 10s; send a Q group=g; run 1s; sub a Q as C; run 1s;" +
			" clog a->b; send a Q n=3 group=g; run 1s", "close X; run 1s; heal a-b; run 1m", 3}},
	{message.ConsumerMoved, "connect another consumer on the peer", played{"",
		"broker a monitorConnectionSplits=true; broker b; link a->b;" +
			" sub b Q as X prefetch=1 ack=manual; run 5s; failover X a noticed=1h; " + threeMessages,
		"sub b Q as C; run 5s", 1}},
	{message.RemoteWindowFull, "consume messages on the peer", played{"",
		"broker a; broker b memory=20000; link a->b static=(Q) prefetch=2; run 5s;" +
			" send a Q n=20 body=4000 volatile; run 5s", "sub b Q as C; run 1m", 20}},
	{message.RemoteBusy, "add consumers on any broker", played{"",
		pair + "sub a Q as X prefetch=1 ack=manual; sub b Q as Y prefetch=2 ack=manual; run 3s;" +
			" send a Q n=20; run 3s", "sub b Q as C; run 5s", 17}},
	{message.RemoteDenied, "grant the bridge's user permission on the peer", played{"",
		"broker a; broker b rights=(net:r:topic://ActiveMQ.Advisory.>); link a->b remoteUserName=net;" +
			" sub b Q as C stays; " + threeMessages, "grant b net:wa:Q; restart b; run 2m", 3}},
	{message.RemoteSilent, "check the peer and the network", played{"",
		pair + "sub b Q as C; run 5s; clog a->b; send a Q n=3; run 1m", "heal a-b; run 5s", 3}},
	{message.InDoubt, "restore the bridge", played{"",
		pair + "sub b Q as C; run 5s; clog a->b; send a Q; run 1s; cut a-b; run 5s",
		"heal a-b; run 1m", 1}},
	{message.TempUnseen, "check the bridge that leads back", played{"",
		"broker a; broker b; link a->b; link b->a; sub b Q as X reply; run 5s; stall b->a for=10s;" +
			" ask a Q as Y; run 5s", "run 10s; ask a Q as C; run 5s", 1}},
}

var bridgeFixes = []fixCase{
	{message.BridgeDown, "check the peer and the network", played{"",
		pair + "sub b Q as C; run 5s; cut a-b; " + threeMessages, "heal a-b; run 1m", 3}},
	{message.SelfConnect, "correct the network connector's uri", played{"",
		"broker a; broker b; link a->a; sub b Q as C; " + threeMessages, relink + again, 3}},
	{message.SamePeer, "give the connectors different names", played{"",
		"broker a; broker b; link a->b dynamic=(R); run 5s; link a->b dynamic=(Q);" +
			" sub b Q as C; " + threeMessages,
		relink + "dynamic=(R); link a->b name=second dynamic=(Q)" + again, 3}},
	// The messages flow before the fix too, so this shows that the fix does not stop them.
	{message.DuplexMirror, "remove one of the network connectors", played{"",
		pair + "link b=a; sub b Q as C; " + threeMessages,
		"stop a; run 1s; unlink a; start a; run 1m; " + threeMessages, 6}},
	{message.ClockSkew, "synchronise the clocks", played{"",
		"broker a; clock a ahead=1h; sub a Q as C; send a Q expires=1m; run 1s",
		"clock a ahead=0s; send a Q expires=1m; run 1s", 1}},
	{message.Orphaned, "run hopwire adopt-durable", played{"topic://T",
		pair + "sub b topic://T as C durable=s stays; run 5s; stop b; run 2s; send a topic://T n=3;" +
			" run 2s; " + relink + "name=renamed; start a; start b; run 1m",
		"adopt a NC_b_inbound_a NC-DS_a_T; run 10s", 3}},
	{message.LoginRefused, "correct that client's user name, password", played{"",
		"broker a; broker b; lock b; link a->b userName=bridge; sub b Q as C; " + threeMessages,
		relink + "userName=other" + again, 3}},
	{message.AccessDenied, "grant the permission", played{"",
		"broker a rights=(app:r:other); sub a Q as C user=app; " + threeMessages,
		"grant a app:ra:Q; restart a; run 1s; sub a Q as C user=app; run 1s", 3}},
	{message.MaxDestinations, "raise maxDestinations", played{"",
		"broker a policy.maxDestinations=1; send a other; " + threeMessages,
		"reconfigure a policy.maxDestinations=100; run 1s; sub a Q as C; " + threeMessages, 3}},
}

var discardFixes = []fixCase{
	{message.Expired, "a longer time to live", played{"",
		"broker a; send a Q expires=300ms; run 1s", "send a Q expires=1m; run 1s; sub a Q as C; run 1s",
		1}},
	{message.PendingLimit, "raise the limit of the pendingMessageLimitStrategy", played{"topic://T",
		"broker a" + pendingLimit("2") + "; sub a topic://T as X prefetch=1 work=1s; run 1s;" +
			" send a topic://T n=10; run 1m",
		"reconfigure a" + pendingLimit("100") + "; sub a topic://T as C prefetch=1 work=1s; run 1s;" +
			" send a topic://T n=10; run 1m", 10}},
	{message.AdvisoryTopic, "send to another topic", played{"",
		"broker a; sub a topic://T as C; run 1s; send a topic://ActiveMQ.Advisory.Mine; run 1s",
		"send a topic://T; run 1s", 1}},
	// C subscribes after the message was sent to the topic, so it gets only a delayed one.
	{message.NotScheduled, `set schedulerSupport="true"`, played{"topic://T",
		"broker a schedulerSupport=false; send a topic://T AMQ_SCHEDULED_DELAY=10000; run 1s;" +
			" sub a topic://T as C; run 1m",
		"reconfigure a schedulerSupport=true; run 1s; send a topic://T AMQ_SCHEDULED_DELAY=10000;" +
			" run 1s; sub a topic://T as C; run 1m", 1}},
	{message.OfflineTimeout, "raise offlineDurableSubscriberTimeout", played{"topic://T",
		"broker a offlineDurableSubscriberTimeout=10000 offlineDurableSubscriberTaskSchedule=1000; " +
			offlineForAMinute,
		"reconfigure a offlineDurableSubscriberTimeout=600000" +
			" offlineDurableSubscriberTaskSchedule=1000; " + offlineForAMinute, 1}},
}

const offlineForAMinute = "sub a topic://T as C durable=s; run 1s; close C; run 1s;" +
	" send a topic://T; run 1m; sub a topic://T as C durable=s; run 1s"
