// Package network holds the network scripts. Each script sets up a network of brokers, acts on it,
// and contains the expected output, so the scripts are the readable reference for behaviour.
//
// A script tests one rule, is named for it, and is in the folder of its subject. To run one:
// go test ./test/network -run Scripts/replay/cannot-flap. A number in its first line, N001 to N329,
// refers to the catalogue of ActiveMQ's network behaviour (the folder catalogue), and one such as
// B026 to a problem that users have reported. Where Hopwire deliberately differs from the
// catalogue, the comment says so. Higher numbers only let scripts cite each other, and a new script
// needs none.
//
// The scripts run in the simulated world of package sim: brokers and bridges are the real code,
// while time and connections are simulated. An hour of simulated time takes milliseconds, and the
// output is always the same. "go test ./test/network -rewrite" regenerates the expected output;
// review the diff before you commit it.
//
// # Syntax
//
// A block consists of commands, a line of four dashes, and the output of those commands. An empty
// line separates blocks, and "#" begins a comment. Most commands print nothing.
//
// Messages are named m0, m1 … in the order in which they are sent; "m0-m8/2" means m0 m2 m4 m6 m8.
// A destination is a queue unless it begins with topic://. Below, "·" separates commands that share
// a description. Package internal/sim/script plays the language and explains how to add a command.
//
// # Brokers and links
//
//	broker a [activemq] [volatile] [advisories=false] [replay] [delay=3s] [selectorAware]
//	         [audit=false] [rate=100] [per=1s] [memory=200000] [memory=Q2:200000] [tempStore]
//	         [gc=60s] [gcNetworks] [rights=(net:rw:OPEN.>,net:r:topic://ActiveMQ.Advisory.>)]
//	    Starts a broker. Policy options apply to all its destinations. activemq makes it behave
//	    toward its peers like ActiveMQ, and volatile makes it non-persistent. gc removes
//	    destinations that are unused for that time, and gcNetworks also those that only bridges
//	    consume. rights limits the listed users to read, write and admin on the given patterns. A
//	    connector acts as its userName locally and as its remoteUserName on the peer.
//	broker a clients=own-broker …
//	    Has the answer of --clients, any-broker or own-broker.
//	broker a hubLinks=1 …
//	    Filters and summarizes routes for its spokes from two peers or routes on, in place of 17.
//	broker a detourRecords=512 …
//	    Its durable topics share that many duplicate-detection records, in place of 262,144.
//	broker a [replay=false] [level=7]
//	    Any of replay, delay, selectorAware and rate adds a conditionalNetworkBridgeFilterFactory,
//	    which forbids replay unless replay is given without a value. level is the protocol level that
//	    the broker announces.
//	broker a [compat=6] [rejectDurableConsumers=true] [policy.maxPageSize=10] …
//	  <destinationInterceptors>…
//	    Any other option is an attribute of <broker> or, with "policy.", of the default
//	    policyEntry. Following lines that begin with < are placed inside <broker>; there,
//	    tcp://b:61616 leads to broker b. An unsupported setting is an error.
//	link a->b [name=nc] [conduit=false] [decrease=true] [dynamic=(x,y)] [static=(x)] [ttl=2] …
//	    Adds a connector to a. The options are networkConnector attributes, some abbreviated.
//	link a=b …
//	    Adds a duplex connector to a. The password token:10s is an access token that lasts that
//	    long; as the remotePassword of any connector it is renewed.
//	delay a-b [by=50ms]
//	    Makes every later command between two brokers take that much longer, in each direction.
//	bandwidth a-b bytes=64000 [buffer=65536]
//	    Limits each direction to that many bytes a second, which the connections share; 0 removes the
//	    limit. A connection accepts messages until buffer bytes are unsent. A large buffer stands for
//	    a proxy. The option body of send sets the size of a message. Neither a
//	    delay nor a bandwidth is a fault, so both outlast heal and settle.
//	reconfigure a [live|later] …
//	    Restarts a broker with new settings, written as for broker; its connectors stay. With
//	    live, the broker keeps running and reloads its policies, virtual destinations and
//	    destination list. With later, the settings apply from its next start on. Without the option
//	    activemq, a broker that has imitated ActiveMQ is migrated with its store.
//	unlink a
//	    Removes a's connectors from its next start on; link adds new ones.
//	grant b net:w:SECRET.>
//	    Adds a permission, from the broker's next start on.
//
// # Faults
//
//	crash a [noticed=30s] · start a · restart a · stop a [for=2s]
//	    crash loses unsynced writes. With noticed it also loses commands in transit, and peers
//	    notice within that time. restart is crash and start. stop is a clean shutdown; with for,
//	    the broker starts again after that time.
//	start a empty
//	    Starts a broker that is down with an empty store, and so with a new id.
//	backup a · start a restored
//	    Saves the store as hopwire backup does; starts a broker that is down from its last backup.
//	start a lastRun
//	    Starts a broker that is down as hopwire hand-over does, which moves its subscriptions.
//	retire a c [tries] · retire c leaving
//	    Retires the peer c as hopwire retire does on a. With tries, a refusal is not printed. With
//	    leaving, c retires itself and stops, as at the end of hopwire hand-over; it moves nothing.
//	discard a
//	    Crashes a broker for good, with its disk. settle retires the id of each lost disk.
//	clock a ahead=-1h
//	    Sets the skew of the broker's wall clock.
//	lock a · unlock a
//	    A locked broker refuses the login of the user "bridge".
//	disk a full · disk a room=10000 · disk a free · disk a slow=50ms · disk a unreadable=30
//	    room leaves that many bytes free. unreadable fails that percentage of reads.
//	disk a stalls=40s [leaves=6s]
//	    No operation of the store ends for that time. With leaves, the broker then acts as with
//	    leaveOnDiskStall: it closes its clients and its links, and returns 10 s after the stall.
//	cut a-b [noticed=30s] · mute a->b [noticed=30s] · clog a->b · heal a-b
//	    cut breaks the connections and loses commands in transit; each side notices within the
//	    given time, by default at once. mute breaks one direction only. clog holds one direction
//	    back without loss. All three last until heal.
//	crash a forever · cut a-b forever · mute a->b forever
//	    start and heal do not end such a fault. settle ends it, but first requires that old and new
//	    queue messages reach a consumer wherever the healthy brokers have a route.
//	reset a-b [noticed=30s]
//	    Is cut followed at once by heal.
//	stall a->b [for=1s]
//	    Delays the connections that a made to b.
//	linger a->b [for=1s]
//	    a abandons its connections, and its last commands arrive that much later.
//	pause a-b [for=1s]
//	    Stops the connectors between two brokers, and starts them again.
//
// # Replicated stores
//
//	broker a members=3 [learners=1] …
//	    Gives a broker a replicated store, with members m1, m2 and so on, and runs until it has a
//	    master. Clients and peers reach whichever member is master. crash and stop hit the master,
//	    start starts all members, and disk and clock apply to all.
//	member a master|slave|slaves|all|m2 FAULT [for=2s]
//	    The fault is crash, stop, start, freeze, isolate, mute (its packets are lost), stall (its log
//	    finishes no write) or full. wipe, loseLog, loseStore and unopenable crash a member and
//	    destroy its copy; rotLog and rotStore damage it unnoticed. With for, the fault ends or the
//	    member starts after that time; the end of isolate or mute heals all links of the group.
//	members a
//	    Prints each member's role and condition.
//
// # Applications
//
//	sub b q.orders as CB1 [prefetch=1] [selector=(color='red')] [durable=name] [batch=10]
//	    [ack=client|manual|individual|transacted|delivery] [work=20ms] [max=5] [reply] [stays]
//	    [exclusive] [retroactive] [priority=5] [user=u] [password=p] [rejectsMarked] [id=ledger]
//	    [failover] [rejectsFlagged]
//	    Opens a consumer on its own connection. With max, it stops handling messages after that
//	    many and keeps the prefetched ones until it is closed. With reply it answers requests,
//	    and with stays it reconnects whenever it loses its connection. With tries, a refusal is
//	    printed. rejectsMarked is maximumRedeliveries=0: a message that a consumer has failed on
//	    becomes a dead letter unseen. rejectsFlagged does that to every message with the redelivered
//	    flag. id replaces its name as a durable subscriber's client id.
//	    ack=delivery is STOMP's ack:auto: each message counts as handled when it arrives. With
//	    failover, it is a new process that uses the failover transport; see the command failover.
//	sub b q.orders as CB1 poll=250ms [credit]
//	    Opens a consumer without a prefetch that never waits for a message, and asks again after that
//	    time when it has found none. With credit, it asks by a drain, as AMQP has it.
//	receive a,b q.orders as R [n=5] [work=10ms] [pause=5ms] [timeout=1s] [ack=auto] [prefetch=1]
//	    [selector=(color='red')]
//	    Opens a consumer for each message, as Spring does: receives one, works, commits, closes and
//	    pauses. It uses the brokers in turn, and ends after n messages or with close.
//	relay a,b IN OUT,LOG as R [n=2] [batch=3] [body=100] [work=5ms] [prefetch=1] [failover]
//	    [ends=(commit,rollback,cut,late,replay)]
//	    In each transaction, receives up to batch messages from IN, and for each sends n to OUT and
//	    n to LOG. It reconnects to the brokers in turn, with failover under the same ids. ends says
//	    how its first transactions end. cut breaks the connection during the commit. late lets the
//	    commit arrive after the reconnect. replay breaks the connection just before the commit; with
//	    failover, the sends and the commit follow on the next connection.
//	ack CB1 [n=5] · close CB1 · kill CB1 [noticed=5s]
//	sub b q.orders as CB1 credit [refill] · credit CB1 [n=5] [drain] · release CB1 [failed]
//	    Opens a consumer with link credit, as AMQP has it; replaces its credit; gives back its
//	    oldest unacknowledged message. With refill, it has one credit whenever it is idle.
//	failover CB1 a [noticed=5s]
//	    Breaks the consumer's connection and reconnects it to a broker under the same ids.
//	send a q.orders [n=30] [every=10ms] [volatile] [type=x] [color=red] [body=100] [priority=9]
//	    [group=g] [groupSeq=-1] [expires=5s] [begin|commit|rollback] [as P1] [failover] [user=u]
//	    [password=p] [newProducer] [anonymous] [noTimestamp] [receipt]
//	    Sends messages without waiting for each confirmation. They are persistent unless volatile.
//	    With receipt, they are like those of STOMP with a receipt and without the header persistent.
//	    With begin, the transaction stays open until a later send commits it. With prepare, it
//	    is an XA branch that stays prepared until a later send rolls it back.
//	    groups=30 sends to that many groups in turn. newProducer first replaces the producer.
//	    An anonymous application has no client id of its own. sub and converse take that option too.
//	    type is the JMSType, and any unknown option becomes a property.
//	    copy=C begins with the properties of the last message that C has received.
//	send a topic://T fanout=F …
//	    Sends as one connection of the fanout transport F. The same sends to another broker have the
//	    same ids and names.
//	pool a,b,c q.orders [n=30] [groups=4] [fresh=3] [commit=2] [each=3s] [within=5s] …
//	    Sends to the brokers in turn, each message as soon as the previous one is confirmed, and
//	    advances the time until the last one is. fresh begins a new group after that many messages,
//	    and commit sends that many in each transaction. It prints if one send has taken longer than
//	    each, or all longer than within. The options for the message are those of send.
//	outbox a,b,c q.orders as O [n=100] [every=10ms] [batch=5] [commit] · outboxed O
//	    Sends numbered rows, each with an _AMQ_DUPL_ID. When its connection ends, it opens a new one
//	    to the next broker, and repeats from the start of the first batch that is not confirmed. With
//	    commit, a batch is a transaction. outboxed prints how many rows are missing or doubled.
//	sub a q.orders as S prefetch=1 ack=manual splits=q.parts
//	    Sends three parts with each message's properties, and acknowledges when they are confirmed.
//	lose P1 [after=2ms] [noticed=5s] [orderly]
//	    Breaks a producer's connection. Its next send with failover repeats the unconfirmed messages.
//	    With orderly, the producer closes the connection, without waiting for its confirmations.
//	ask a q.requests as CA [n=3] [volatile]
//	    Sends requests. got then lists the replies, which are named like other messages.
//	request a,b,c q.requests as CA [n=3] [every=100ms] · move CA [noticed=5s]
//	    Sends requests while it is connected, and fails over to the next broker with its temporary
//	    queue. move breaks its connection. settle requires that replies still reach that queue.
//	    With the option idle, the requester opens no consumer, so that another connection can.
//	converse a q.requests as CA [n=3] [topic] [wait=1s] [tries] [confirmed]
//	    Sends requests one at a time, each with a new temporary queue or topic that it deletes
//	    afterwards. With tries, the command is skipped while the broker is down. With confirmed, each
//	    destination and each consumer asks for a confirmation, as a JMS client does.
//	watch a topic://ActiveMQ.Advisory.Queue as W [show=(property,…)]
//	    Prints each message when it arrives.
//	tail a q.orders as T [selector=(…)] [user=NAME] [stalled]
//	    Watches as hopwire tail does. A stalled watcher reads nothing until tailed.
//	make a q.orders · delete a q.orders · pauseQueue a q.orders [off]
//	transfer a q.orders topic://T [force]
//	    Acts like hopwire move, and prints the result when the move has ended.
//	retry a q.DLQ [every=100ms] [dryRun]
//	    Acts like hopwire retry, and prints the result when the retry has ended.
//	consumed a q.orders · replay a q.orders q.other [every=100ms]
//	    Act like hopwire browse --consumed and hopwire copy --consumed.
//	replay-step a q.orders q.other [every=100ms] [lost]
//	    Begin a replay in steps, or run its next step. With lost, the answer does not arrive.
//	purge a q.orders
//	    Acts like the purge of the queue's MBean, and prints the result.
//	unsubscribe b as CB1 durable=name [tries]
//	    With tries, the command does nothing if the broker is down or refuses.
//	adopt a CLIENT NAME [peer=b] · drop a CLIENT NAME
//	    Act like hopwire adopt-durable and hopwire remove-durable.
//
// # MQTT devices
//
// A device speaks MQTT 5 to the real front. Its topics are written as in MQTT.
//
//	connect a as D [id=D] [clean] [expiry=1h] [user=u] [will=TOPIC] [willDelay=5s] [willRetain]
//	    [keepAlive=60s] [window=10] [work=10ms] [virtual] [filters=(a/#,b)] [qos=1] [always]
//	    Connects with a session that never expires or, with clean, ends with the connection. An
//	    earlier connection falls silent, and its broker is not told. The will is "offline". window is
//	    the Receive Maximum, work delays each acknowledgement, and virtual selects
//	    mqtt-virtual-topic-subscriptions. Commands wait for the CONNACK. The device subscribes to
//	    filters if the CONNACK says that no session is present or, with always, in any case.
//	disconnect D [abruptly] [old] [late=DURATION]
//	    abruptly closes the socket without a DISCONNECT; old does that to the silent connections.
//	    late delays the connection's last packets, so that the next connection can overtake them.
//	filter D a/# [qos=1] [remove]
//	    Subscribes or unsubscribes.
//	publish D a/b [text=online] [n=30] [every=10ms] [qos=1] [retain] [empty]
//	    Without text, the payloads are p0, p1 … in the order of the commands.
//	heard D E [topics] [dups]
//	    Prints the payloads that arrived since the last heard. A retained one has an asterisk. dups
//	    shows the DUP flag too.
//	devices [D E]
//	    Prints the state of each device's connections.
//
// # Time and queries
//
//	run 3s                     advances the time
//	got CA CB1                 the messages that applications received, in order
//	count · redelivered · unflagged · ordered · rate [per=1s]
//	                           summaries of the same; without names, for all applications
//	unique                     how many distinct messages all applications received
//	groupOrder [CA CB1]        whether together they received each group in order, without repeats;
//	                           the messages without a group count as one group
//	shares [CA CB1] [from=90] [least=10] [most=50]
//	                           whether each received that many of the messages from m90 on
//	finished [CA CB1]          the time from the first message that they handled to the last
//	longest                    the longest broker path of a received message
//	state a q.orders [received]
//	browse a q.orders
//	tailed T                   what a watcher has seen, and how many messages it has skipped
//	explain a q.orders [hints]
//	attention a                the destinations and failures that need attention
//	departures a q.orders      where its messages have gone
//	trace a on|off · trace a m0
//	                           switches tracing; the steps that a has recorded for a message
//	links                      all connectors, with their message counts
//	peers a                    whether each peer of a is linked, away or retired
//	demand a q.orders          the demand that a's bridges have for a destination
//	durables a [memory]        a broker's durable subscriptions and orphans
//	networkDurables [topic://T]
//	                           the number of network durable subscriptions of each broker
//	temps                      the number of temporary destinations of each broker
//	inMemory                   whether each broker holds messages in memory
//	spilled a                  how many messages went to a's temp store
//	captured a->b [ConsumerInfo]
//	                           the commands that a has sent to b
//
// # Checking the guarantees
//
//	guarantees [ordered] [kept=(topic://T)]
//	    Starts the checkers: no message may be stuck, lost, duplicated or circling. ordered also
//	    requires each producer's order, or with prioritizedMessages that of priorities. kept
//	    requires that a durable subscription, or a queue behind a virtual destination, which has
//	    received a message from a broker misses no later one from there. Each transaction must have
//	    all of its effects or none.
//	guarantees roaming [kept=(topic://T)]
//	    For brokers with roamingClients. kept then holds for the messages of all brokers, wherever
//	    the subscriber moves, and only a fault may let two applications use one client id.
//	guarantees roaming steady
//	    For a run in which links may be slow, and nothing fails but by cut. Until a cut, no link may
//	    end, message groups and exclusive consumers keep the order of the confirmed sends, and each
//	    _AMQ_DUPL_ID arrives once. A durable subscriber or a consumer of a virtual topic's queue, if
//	    opened with tries, must miss nothing that is published after its confirmation. In a run with
//	    a cut or a deletion, that holds for the publications on its own broker.
//	guarantees roaming steady detour
//	    The same for a full mesh in which one link fails. Subscriptions must still miss nothing.
//	guarantees thrifty=2
//	    Also checks for waste, in a run without faults. Messages may cross 1.2 times that many links
//	    on average, a free consumer may wait 2 s beside a backlog, and groups keep their order.
//	settle [at=b] [all] [connected] [paths] [replays] [silent] [probe=topic://T]
//	    Ends the faults, closes the consumers, consumes all messages and prints the result. With
//	    at, the only consumers are at first on b. all requires that no message is stranded away
//	    from b, and connected that every broker has a route to b. paths requires that only of the
//	    brokers from which some path passes all TTLs and lists. replays means all, if every broker
//	    has such a path to every other. probe finally publishes on every broker, and each subscriber
//	    of that topic must receive the messages of the brokers that have such a path to it.
//	    paths also requires that a forwarded message follows its consumer. silent requires that
//	    idle brokers exchange only keep-alives.
//
// # Commands of generated scripts
//
// The scripts that hopwire sim generates (docs/networks/simulation.md) also use these:
//
//	world [seed=7] [jitter=20ms] [diskJitter=5ms] [turn=3] [flying=40] [xa] [trusted]
//	    Must come first. jitter and diskJitter are the largest random delays of commands and
//	    writes. turn limits the events per loop iteration, and flying the messages in transit on a
//	    connection. xa makes transactions two-phase, and trusted gives applications all permissions.
//	broker a file=(conf/activemq.xml) [hosts=(10.0.0.7)]
//	    Starts a broker from a configuration file; hosts are further addresses of it.
//	broker a activemq [forgets] [ackLag=5ms]
//	    With forgets, the broker loses its dedup records at a restart. With ackLag, it deletes a
//	    message that returns within that time of leaving.
package network
