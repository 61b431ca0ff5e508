// Package compare lets one broker be the judge of a network. It plays a program of JMS clients
// twice, step by step: on one broker, and on a network with roamingClients in which each connection
// has its own broker. The answers must be equal, and so must the messages that each queue and
// subscription delivers, apart from the [KnownDifferences].
//
// [Generate] writes the program of a seed, [Play] plays it, [Shrink] shortens one that differs,
// and [Search] does all three for a range of seeds.
//
// # Programs
//
// A program has one step on each line, and each step is awaited before the next. A step that is not
// possible, such as the use of a closed consumer, is skipped. So any part of a program is one too.
//
//	network pair|line|triangle|hub [delays=5ms,0s,20ms] [ttl] [roaming=false] [seed=7] [jitter=2ms]
//	    [file=mesh|chart|init|pair] [lists=excluded|included] [rules=all|a] [rights] [strict]
//	    [clocks=1h,0s,-50ms] [copies]
//	    Must come first. The brokers are a, b and c, and delays are those of a-b, b-c and c-a. A hub
//	    is b with the spokes a, c and d. The connectors are duplex, or with ttl there is one in each
//	    direction, with a consumerTTL. file takes the policy and the connector from a file that
//	    Hopwire gives its users. lists gives the connectors a list that lets everything pass. rules
//	    gives those brokers the composite queues K and F, the composite topic K, and the mirrors
//	    Mirror.*. rights turns authorization on. strict also judges each mark of redelivery, what
//	    waits for a broker that is down, and what stays on the disks in the end.
//	    clocks says how far each broker's clock is ahead. copies lets each broker deliver a durable
//	    subscription's message once, in any order, with or without the flag. The shape single, one
//	    broker, tests the judge itself.
//	connect A on=b [id=ledger] [clock=-1h|none] · disconnect A
//	    clock shifts the timestamps of its messages, or leaves them out.
//	failover A on=b [silent] [late]
//	    Breaks the connection and restores it under the same ids. With silent, the old broker
//	    notices only after 30 s. With late, the client waits 200 ms before it reconnects.
//	consume A queue://Q as=C1 [durable=d] [color=red] [prefetch=0] [listen] [transacted]
//	    [rejectsMarked] [exclusive] · close C1
//	    color is a selector. A listener takes each message at once, and so does each non-durable
//	    subscriber. Other consumers take messages only in receive and drain. rejectsMarked is
//	    maximumRedeliveries=0. A second after its first exclusive consumer, a queue is judged as one
//	    message group. Its other consumers must be exclusive too.
//	abort C1 [n=2]
//	    Takes up to n messages in a transaction, rolls it back, and closes the consumer.
//	receive C1 [n=2]
//	    Takes up to n messages, and waits a second for each. Which those are is not compared.
//	drain C1
//	    Polls without waiting until the network has delivered all that one broker has.
//	unsubscribe A d
//	intrude ledger/d on=b [own|unsubscribe]
//	    A user without permissions connects with the client id of a durable subscription, and tries
//	    to open it, to replace it by one of its own topic, or to remove it.
//	temporary A as=T1 · delete T1
//	    Creates a temporary queue with a listener; deletes it.
//	send A queue://Q|topic://T|T1 [n=3] [color=red] [groups=2] [scheduled] [expires=2s]
//	    [commit|rollback] [fresh] [closes]
//	    Sends persistent messages, which are named m0, m1 and so on. With groups, they belong to
//	    that many message groups in turn. Scheduled messages are due when the program has ended.
//	    fresh gives the groups new names, and closes ends each with JMSXGroupSeq=-1.
//	send A,B,C …
//	    Sends as a connection pool does: each message, or transaction of one message, over the next
//	    connection, as soon as the previous one is confirmed.
//	share A,B queue://Q groups=120 [fresh] [closes]
//	    Waits 5 s, and sends one message to each group. A consumer without open groups must get a
//	    third of an even share, or of its share on one broker if that is less. The step needs
//	    listeners, 30 groups for each, and all links.
//	jobs A · cancel A [all]
//	    Lists the scheduled messages; removes the oldest, or all.
//	wait 2s
//	load a-b [n=2] [body=300000] [buffer=4000000]
//	    Limits a link to 64,000 bytes a second, and lets another queue's backlog cross from a to b
//	    during the next steps. buffer is how much unsent data the link accepts. A load or a long
//	    delay makes the comparison wait longer, and excuses no difference.
//	stop b [kill] [late] [on=c] · start b · restart b [kill] [late] [on=c]
//	    The broker's clients fail over. On one broker, they only reconnect. A connection to a
//	    broker that is down reaches the next one.
//	backup b · start b [empty|restored] [early] · add [delay=5ms] [early]
//	    A broker starts with an empty disk, or from its last backup. add links a new broker to all
//	    others, or in a line and a hub to b. With early, publishers connect and send before the links
//	    are up.
//	retire b · handover b
//	    Remove a broker that is down for good: with the loss of its disk, or as hopwire hand-over
//	    does. That is possible only while its queues are empty.
//	roaming off|on
//	    Disconnects all clients, and changes roamingClients by a rolling restart. While it is off,
//	    the steps that need it are skipped, and a durable subscriber stays on its broker.
//	cut a-b · heal a-b · reset a-b
//	    reset is a cut that heals at once. A cut or a stop may last only while no other does, and
//	    only if the other brokers still reach each other.
//	end [on=b]
//	    Must come last. It ends the faults, drains and closes all consumers, and then drains each
//	    queue and durable subscription on that broker. Each dead letter must then have a cause.
package compare
