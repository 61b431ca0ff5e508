package message

// ReasonText explains one reason code to operators.
type ReasonText struct {
	Reason Reason
	// Summary is a short lower-case clause. hopwire status joins several of them in one line.
	Summary string
	// Fix is an instruction that follows "To fix: ". It is empty if no action is needed.
	Fix string
	// Details holds further sentences for the reference page, in Markdown.
	Details string
}

// ReasonGroup is one section of the reference page of reason codes.
type ReasonGroup struct {
	Title string
	Texts []ReasonText
}

// ReasonGroups returns the text of every reason code. Callers must not modify the result.
func ReasonGroups() []ReasonGroup {
	return []ReasonGroup{
		{"Consumers and transactions", consumerReasons},
		{"Flow control and the store", capacityReasons},
		{"Forwarding over a bridge", forwardingReasons},
		{"Bridges and discovery", bridgeReasons},
		{"Connections and access", connectionReasons},
		{"Discarded messages and removed destinations", discardReasons},
	}
}

func (r Reason) text() ReasonText {
	for _, group := range ReasonGroups() {
		for _, text := range group.Texts {
			if text.Reason == r {
				return text
			}
		}
	}
	return ReasonText{}
}

// Words returns the short description of the reason, or "" for an unknown one.
func (r Reason) Words() string { return r.text().Summary }

// Releases returns the instruction that resolves the reason, or "".
func (r Reason) Releases() string { return r.text().Fix }

// Commands returns the command lines in Releases that must be given a broker in a network.
func (r Reason) Commands() []string { return reasonCommands[r] }

var reasonCommands = map[Reason][]string{
	Paused:   {"hopwire resume QUEUE"},
	IDReused: {"hopwire retry QUEUE"},
	GaveUp:   {"hopwire connector start NAME"},
	Orphaned: {"hopwire adopt-durable CLIENT NAME"},
}

var consumerReasons = []ReasonText{
	{NoConsumer, "no consumer",
		"connect a consumer here, or on a broker that a bridge leads to",
		"`explain` also shows why each bridge does not take the messages. The counter includes" +
			" replies whose temporary destination closed with its requester, blocked sends whose" +
			" destination was removed, and dead letters sent to a topic without a subscriber."},
	{SelectorNoMatch, "no selector matches",
		"connect a consumer whose selector matches the message",
		"For a bridge, the selectors of all remote consumers reject the message. At a" +
			" [virtual destination](../messaging/virtual-destinations.md), the message was not passed on."},
	{NoLocal, "the consumer excludes its own connection's messages (noLocal)",
		"connect a consumer on another connection", ""},
	{BeforeSubscription, "published before the subscription began", "",
		"A peer has kept the message for another durable subscriber. It is counted at a newer" +
			" subscription, which would not have had it on one broker either."},
	{NotTarget, "addressed to another consumer",
		"connect the consumer that the message is addressed to",
		"On a bridge it counts messages that the peer sent over a link that is not duplex, which" +
			" were rejected. Under `ignored` in `status --all` it counts browsers on the peer and" +
			" commands that had no recipient here."},
	{ReceiverLimit, "a message exceeds an AMQP receiver's max-message-size",
		"raise or remove max-message-size in the receiver's program, or connect another consumer",
		"A receiver has refused the message. It is withheld from receivers whose limit it exceeds," +
			" and they receive the other messages. No setting of the broker changes that limit."},
	{Paused, "an operator has paused the queue", "run hopwire resume QUEUE",
		"The pause outlasts a restart and a failover."},
	{ConsumersTooSlow, "the consumers work, but too slowly", "add consumers, or speed them up",
		"At their recent rate they need more than 3 s for the backlog, beyond their usual time between" +
			" acknowledgements. `explain` gives the rates, how long the backlog lasts or when it reaches a" +
			" limit, and the consumer with the most work in its prefetch. Other rows of `explain` count" +
			" the same messages."},
	{WindowFull, "the consumer's prefetch is full",
		"make the consumer acknowledge its messages, or add consumers",
		"A larger prefetch helps only a consumer that acknowledges in batches larger than its" +
			" prefetch. The code also applies to the prefetch of a bridge."},
	{NoCredit, "the consumer has no link credit",
		"make the AMQP receiver take its messages and grant more credit",
		"A closed session window has the same effect."},
	{InFlight, "delivered but not acknowledged",
		"make the consumer acknowledge its messages; if it hangs, restart it",
		"A consumer counts as stalled when it has acknowledged nothing for 10 s, or for three times its" +
			" usual pause if that is longer."},
	{RedeliveryLoop, "a message keeps being redelivered, and may crash its consumer",
		"correct the consumer, or set maxDeliveryAttempts in the policyEntry, which makes such a" +
			" message a dead letter",
		"The oldest message has come back five times, and its consumer has finished no other; or it" +
			" was released or rolled back ten times. For a" +
			" queue, `explain` gives the commands that set it aside. Another row counts it too."},
	{Returned, "a consumer gave messages back",
		"find out in the consumer's log why it fails; if it has no redelivery limit, give it one",
		"It rolled back, released them, or ended without acknowledging them. An occasional return among" +
			" consumed messages is no finding."},
	{TempGone, "a reply was refused because its temporary destination no longer exists",
		"speed up the service that replies, or make the requesters wait longer and stay connected",
		"The counters have these replies under `NO_CONSUMER`."},
	{NoTarget, "a virtual or composite destination had no queue, subscriber or bridge for a message",
		"let each service consume from its queue, and declare that queue in <destinations>",
		"The persistent message was confirmed and dropped, as in ActiveMQ. Messages of MQTT clients are" +
			" counted, but raise no finding, because their topics may all be virtual."},
	{QueueSkipped, "the queue has missed messages of its virtual topic because it had no consumer",
		"start the service; to keep its messages while it is away, add" +
			" virtualSelectorCacheBrokerPlugin or remove selectorAware; if it is gone, delete the queue",
		"The virtual topic has `selectorAware`, and no selector is cached for the queue. These" +
			" persistent messages are also counted under `SELECTOR_NO_MATCH`."},
	{SimilarName, "sent to a destination with a similar name",
		"use the same destination in producers and consumers",
		"This destination has a consumer and has had no message since the start, while the other one" +
			" has messages and no consumer. The names differ in case, punctuation, a prefix or a typing" +
			" error, or one is a queue and the other a topic. Or the other one is a virtual topic, and" +
			" this one is not named like its queues."},
	{Uncommitted, "part of a transaction that has not been committed", "make the producer commit",
		"The messages are not in the destination yet, so its size does not include them. The" +
			" transaction needs attention once it has sent nothing for 10 s, or is a minute old. A" +
			" `backlogWarningAge` replaces both times."},
	{Isolated, "after a lost connection, the consumer gets the affected messages one at a time",
		"wait until the consumer has acknowledged what it holds",
		"The policy has [`maxDeliveryAttempts`](../messaging/destinations.md#messages-that-crash-their-" +
			"consumer). A last attempt also waits for other consumers with the same host and user."},
	{LinkFull, "the link is busy, or the client or peer is not reading from its connection",
		"find out why the client or peer reads slowly, or raise wireFormat.maxBytesPerSecond" +
			" if the link has that limit",
		"4 MiB of messages are already waiting to be written to a client. A bridge takes only what its" +
			" link sends in about 20 ms, so this code is normal while a backlog crosses."},
	{ExclusiveOwned, "an exclusive consumer owns the queue",
		"wait for that consumer; if it hangs, close it, and the next one takes over", ""},
	{GroupOwned, "another consumer owns the message group",
		"wait for that consumer; if it hangs, close it, and another one takes over its groups",
		"A message with a negative `JMSXGroupSeq` closes its group. A bridge owns a group for as long" +
			" as it accepts the group's messages."},
	{NotStarted, "dispatch has not started yet",
		"connect more consumers (consumersBeforeDispatchStarts), or wait for timeBeforeDispatchStarts",
		""},
	{InTransaction, "part of an open or prepared transaction",
		"commit or roll back the transaction",
		"The message was acknowledged in an open transaction or in a prepared XA branch." +
			" `hopwire transactions` lists the prepared branches."},
	{TransactionLimit, "too many transactions, or too many sends in one",
		"finish some transactions, or commit in smaller batches",
		"A connection may have 4,096 open transactions, and a broker 10,000 XA branches." +
			" `maxOpenTransactions` and `maxOpenLocalTransactionsPerConnection` set other limits. A" +
			" transaction that reaches `maxUncommittedCount` is rolled back."},
	{SlowConsumer, "a slow consumer was aborted",
		"speed up the consumer, or relax the slowConsumerStrategy",
		"The log names the consumer and the cause. On a bridge, the peer aborted the bridge's" +
			" advisory consumer, and the bridge opened a new one."},
}

var capacityReasons = []ReasonText{
	{MemoryFull, "producers are blocked because memory is full",
		"consume messages, or raise the memory limit",
		"With `sendFailIfNoSpace` or `sendFailIfNoSpaceAfterTimeout` the send fails instead, which" +
			" is counted and logged. A producer's sends stay in order, and other producers that have" +
			" capacity continue. The broker [stops reading](../operating/overload.md) from a client" +
			" with many blocked sends, and later if it has a message to acknowledge or a transaction" +
			" to finish. So open a consumer before flooding its destination, or on another" +
			" connection. The counter includes messages that a topic stops keeping for retroactive" +
			" consumers, and non-persistent messages discarded for an offline durable subscriber."},
	{StoreFull, "producers are blocked because the store is full",
		"consume messages, raise storeUsage, or free disk space",
		"Sends block or fail as for MEMORY_FULL."},
	{DestinationFull, "producers are blocked because the destination has reached its limit",
		"consume messages from the destination, or raise its limit",
		"The [limit](../operating/system-usage.md#keep-one-queue-from-blocking-the-others) is the" +
			" `storeLimit` of a `policyEntry`, or the `<usage>` of a `<filteredKahaDB>`. Sends block" +
			" or fail as for MEMORY_FULL. Other destinations are not affected."},
	{DuplicateIDsFull, "producers are blocked because the broker remembers too many ids",
		"raise maxDuplicateIds and restart, or shorten the duplicateWindow, which lets older repeats" +
			" through",
		"No id is forgotten before the end of its [window](../messaging/duplicates.md). Sends with a" +
			" new id block or fail as for MEMORY_FULL. Repeats, messages without an id, and destinations" +
			" with few ids are not affected."},
	{StoreUnavailable, "producers are blocked because the store is unavailable",
		"start the database or the group's other members, or repair the connection to them; if the" +
			" store's directory is gone, put it back",
		"The broker reconnects by itself, and then goes on. Sends block or fail as for MEMORY_FULL." +
			" When the lease runs out, deliveries stop too. A broker whose store's directory has been" +
			" deleted or moved blocks persistent messages in the same way, until the directory is back."},
	{DiskStalled, "the broker's disk finishes no write, or keeps failing to read",
		"repair the disk of this machine, or the connection to its storage",
		"The fault has lasted for 5 s. With `leaveOnDiskStall`, a broker of a mesh then [leaves its" +
			" clients to the other brokers](../networks/roaming.md#when-a-disk-stalls), and returns by" +
			" itself when the disk works again."},
	{NoMajority, "nothing is confirmed because a replicated store has no majority",
		"start the other members, and check their disks and the network between them",
		"A master needs more than half of the voters. Without them it holds back all output and" +
			" becomes a slave, and no other member takes over. `hopwire members` shows which are missing." +
			" If they are lost for good, see `hopwire members recover`."},
	{TempFull, "producers are blocked because memory and the temp store are full",
		"consume messages, raise tempUsage or memoryUsage, or free disk space",
		"The temp store, which would free memory, is full or cannot be written. The broker checks" +
			" again every second. Sends block or fail as for MEMORY_FULL."},
	{SchedulerFull, "producers of scheduled messages are blocked because the scheduler is full",
		"wait until scheduled messages are delivered, remove some, or raise jobSchedulerUsage",
		"With `persistent=\"false\"`, `memoryUsage` is a limit too. Sends block or fail as for" +
			" MEMORY_FULL. Other producers are not affected."},
	{Scheduled, "scheduled for later", "wait until they are due",
		"The messages have a delay, a period or a cron entry, or wait for the `redeliveryPlugin`. They" +
			" are not in the destination yet, so its size does not include them."},
	{SchedulerOff, "scheduled messages are not delivered because the scheduler is off",
		`set schedulerSupport="true" and restart the broker`,
		"They stay in the store until the scheduler is on."},
	{Committing, "being written to disk", "wait for the write to finish", ""},
	{ReceiptsUnread, "producers are blocked until the duplicate-detection records are loaded",
		"wait, and check the log for disk errors; the broker retries every second",
		"This affects `failover:` clients and peers, whose resends must be recognised. It lasts a" +
			" moment after the start, or as long as the disk returns errors. The sends count as" +
			" blocked by flow control. The counter includes failed reads."},
	{AwaitingPeers, "the broker has just started, and does not have its peers' subscriptions yet",
		"wait 5 s, or longer on a slow link; if a peer is gone for good, run hopwire retire PEER",
		"This holds back sends and due jobs for topics and virtual topics, and" +
			" the later sends of the same connection."},
	{NoAnswer, "a linked broker has not answered a query",
		"repair the link, or restart that broker if it is frozen",
		"A broker [waits for an answer](network-rules.md#waiting-for-other-brokers) while bytes arrive" +
			" on the link. Without the answer, it goes on as during a partition."},
	{Unreadable, "stored messages are damaged and cannot be read",
		"stop the broker and run hopwire repair FILE, which keeps every readable message; hopwire" +
			" purge QUEUE would also delete a queue's undamaged messages",
		"Damaged messages are not delivered and do not hold up others. They are delivered if they" +
			" become readable again. The code also counts an invalid record that was removed," +
			" unreadable duplicate-detection records (a resend is then accepted twice), and two stored" +
			" destinations with one name (the newer one is used). Each damaged place is counted once," +
			" and the log describes it. On a topic, `hopwire purge` deletes only the damaged messages." +
			" It never repairs the store. See [the store](../storage/store.md)."},
	{FrameMemory, "large frames are waiting for memory", "",
		"Frames above 32 KiB have used up the memory set aside for reading them, or for blocked" +
			" sends. Their connections pause until other frames have arrived in full, or those sends" +
			" have found space. `status` shows this under `frames`."},
	{FrameSlow, "a connection was closed because it sent a large frame too slowly",
		"speed up the sender or its network, and send the message again",
		"Within 10 s it sent less than 256 KiB, or less than a thirtieth of the memory that it held," +
			" while other frames waited for that memory. The partial frame is discarded."},
	{ConnectionGone, "a blocked send was discarded because its connection was lost", "",
		"The send was never confirmed, so the client sends it again. A send that asks for no" +
			" confirmation [is kept](../operating/overload.md#a-client-that-disconnects). The counter" +
			" includes the non-persistent messages of a large commit that a restart interrupted."},
}

var connectionReasons = []ReasonText{
	{LoginRefused, "a login was refused",
		"correct that client's user name, password or client id; the broker's log names the client",
		"On a bridge, the peer refused the bridge's user name or password. On a broker, the" +
			" credentials were wrong, the client id was in use, or a peer had no broker id or this" +
			" broker's own."},
	{LoginUnavailable, "a login could not be checked",
		"repair the login service, directory, identity provider or file that the cause names",
		"The broker holds the login and tries again. If the outage lasts, it closes the connection so" +
			" that the client reconnects. The HTTP port answers with status 503."},
	{LoginThrottled, "a login had to wait because too many from its address have failed",
		"stop the clients that fail with LOGIN_REFUSED; if the address is a load balancer's, use the" +
			" PROXY protocol (proxyProtocolFrom)",
		"The login has not been checked, and is held as for `LOGIN_UNAVAILABLE`. The HTTP port" +
			" answers with status 429."},
	{AccessDenied, "a user lacks permission",
		"grant the permission in this broker's authorizationMap",
		"Every refusal is counted for the broker and for the destination. On a bridge, its user may" +
			" not read or create the destination here; the bridge retries after 1 s, doubling to 60 s." +
			" On a wildcard durable subscription, the messages wait for another member of a shared" +
			" subscription, were kept before the subscription had a recorded user, or wait until a" +
			" withdrawn permission is granted again."},
	{PasswordChanged, "a connection logged in with a password that is no longer valid",
		"give these clients the new password and restart them, or restore the old password",
		"They work until they have to reconnect. The broker cannot see a change in an LDAP directory."},
	{CommandRefused, "a client's command was refused",
		"correct the client; the error that it receives says what is wrong",
		"This is the code of every refusal that has no other, such as that of an invalid selector," +
			" destination, acknowledgement or frame."},
	{Disconnected, "the broker disconnected a client",
		"correct the client; if it stops responding, check its heartbeats, what blocks it and the" +
			" network, and let a device disconnect before it sleeps",
		"This is the code of every [disconnection](../operating/log.md#why-a-client-was-disconnected)" +
			" that has no other."},
	{HandshakeFailed, "a connection failed before its login",
		"check the port, the protocol, the trust store and the certificate of that client",
		"A health check that connects and closes without sending anything does not count."},
	{CertificateExpiry, "a certificate or a revocation list expires soon, or has expired",
		"replace the file with a valid one; the broker reloads it",
		"It is critical once a port of the serving broker has no valid certificate."},
	{MemberNotReady, "a member of a replicated store is not ready to take over",
		"give that member a valid certificate, and the same files as the master",
		"See [Replication](../storage/replication.md#ready-to-take-over)."},
	{TwoGroups, "two replicated groups that share a member both have a master",
		"stop the group that clients should not use, and keep its directories, which have the only" +
			" copy of its messages", "This follows `hopwire recover` if the old group runs too."},
	{AddressDenied, "a connection was refused for its address",
		"stop that client, or change the allowList or denyList of the connector", ""},
	{ConnectionLimit, "connections were refused because there are too many",
		"raise maximumConnections or the limit of open files; the log says which was reached", ""},
	{UserConnectionLimit, "a login was refused because its user has too many connections",
		"close some of the user's connections, or raise maxConnectionsPerUser or the user's <userLimit>",
		"The client receives the error, except that a `failover:` client tries again. The credentials" +
			" were right."},
	{MaxDestinations, "a policy allows no more destinations",
		"delete unused destinations, or raise maxDestinations in the <policyEntry>",
		"The client receives the error."},
	{ConnectionQuota, "a connection has too many producers or consumers",
		"close some, or raise maximumProducersAllowedPerConnection or" +
			" maximumConsumersAllowedPerConnection",
		"The client receives the error."},
	{LinkStolen, "a connection was replaced by a new one with the same client id",
		"give each application its own client id",
		"This happens on a connector with `allowLinkStealing`. The replaced client is notified, and" +
			" the log names both. Two applications with one client id keep disconnecting each other."},
	{SessionNotKept, "an MQTT 5 client has returned for a session that ended with its connection",
		"set a session expiry interval in the client's CONNECT, or let the client use MQTT 3.1.1",
		"The client asks for no clean start, but sends no session expiry interval, which MQTT 5" +
			" defines as 0. It has lost its subscriptions, and the messages of its absence."},
	{Unstable, "a broker keeps crashing or pausing, or keeps losing its master or a link",
		"remove the cause on the machine or the link that the finding names",
		"The [count](history-rules.md#crashes-pauses-elections-and-broken-links) survives a restart." +
			" Clean stops and transfers do not count."},
	{NotReloaded, "the changed configuration file is invalid or needs a restart",
		"correct the file or restart the broker; the log says which",
		"See [reloading](../operating/operations.md#reloading-the-file) for the changes that a" +
			" running broker applies."},
}

var discardReasons = []ReasonText{
	{Expired, "the messages have expired",
		"consume them sooner, or send them with a longer time to live",
		"They leave at the next scan (`expireMessagesPeriod`) or when a consumer reaches them." +
			" The dead letter strategy decides whether an expired message goes to a dead letter" +
			" queue, which is logged. The counter includes only messages that were discarded instead." +
			" A dead letter that expires in its dead letter queue is discarded, and so is a topic" +
			" message that expires while it waits for a bridge. A message that expires while it waits for" +
			" non-durable topic consumers becomes one dead letter for all of them."},
	{DeliveryLimit, "the message has reached maxDeliveryAttempts", "",
		"Its consumer lost the connection or was aborted each time. It has become a dead letter, and" +
			" also counts as `POISONED` if no dead letter queue keeps it."},
	{Poisoned, "an undeliverable message was discarded",
		`set processNonPersistent="true" in the dead letter strategy to keep non-persistent ones`,
		"A consumer used up its redeliveries, or a peer can never accept the message, and no dead" +
			" letter queue took it: it is non-persistent, it is already a dead letter, the queue's name" +
			" would exceed 4,096 bytes, or the policy discards it. Messages that did reach a dead" +
			" letter queue are logged and not counted."},
	{DuplicateMessage, "a duplicate was discarded", "",
		"It is the resend of a client or a peer, or a repeat within a" +
			" [`duplicateWindow`](../messaging/duplicates.md). Under `ignored` in `status --all` it" +
			" counts subscriptions of the peer that another bridge already serves, as when two bridges" +
			" lead to one peer."},
	{IDReused, "a producer has used one id for different messages",
		"make that client give each message an id of its own, and deliver the dead letters with" +
			` hopwire retry QUEUE. If only its repeats differ, set sendReusedIdToDLQ="false"`,
		"The id is within its [`duplicateWindow`](../messaging/duplicates.md#one-id-for-two-messages)," +
			" but the body is different. The send is confirmed, and the message becomes a dead letter." +
			" Once the dead letter queue has no spare space, such sends fail after a destination's first" +
			" three, unless you set `sendReusedIdToDLQ=\"true\"`."},
	{PendingLimit, "messages for a slow topic consumer were evicted",
		"raise the limit of the pendingMessageLimitStrategy, or use a durable subscription",
		"The `messageEvictionStrategy` chooses the messages. They go to the dead letter queue if its" +
			" strategy accepts them, except with a limit of 0, as in ActiveMQ. The log names the" +
			" consumer. Bridges and advisories have no such limit."},
	{AdvisoryTopic, "a client's message to an advisory topic was discarded",
		"send to another topic",
		"Only the broker publishes advisories. The send is still confirmed."},
	{WrongTime, "a message's expiration or delay is off by decades",
		"give an expiration in milliseconds since 1970, and a delay in milliseconds from now",
		"The message is accepted, but expires at once or waits for more than 20 years."},
	{NotScheduled, "a scheduled message was delivered at once",
		`set schedulerSupport="true"; the log has the cause`,
		"A message with `AMQ_SCHEDULED_DELAY`, `AMQ_SCHEDULED_PERIOD` or `AMQ_SCHEDULED_CRON` is" +
			" delivered immediately and only once if the broker has `schedulerSupport=\"false\"`, if its" +
			" values are impossible and the broker does not refuse it, or if a peer forwards it with a" +
			" `scheduledJobId`. The first one on each destination is logged."},
	{Unsubscribed, "the messages were deleted with their durable subscription", "",
		"The client unsubscribed or changed its selector or topic, the topic was removed, or" +
			" `hopwire remove-durable` was run. The log says which."},
	{OfflineTimeout, "a durable subscription was deleted because it was offline too long",
		"raise offlineDurableSubscriberTimeout", "Its messages were deleted with it."},
	{Purged, "the messages were deleted by hopwire purge", "", ""},
	{DestinationRemoved, "the messages were deleted with their destination", "",
		"A client or `hopwire delete` removed the destination."},
	{Inactive, "an unused destination was removed (gcInactiveDestinations)", "", ""},
}
