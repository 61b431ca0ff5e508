// Package network holds the network scripts: what a network of brokers does, written so that
// people can read it, with the transcript inside. They are the reference for behaviour. A file is
// one rule and has the number of its scenario: n001.txt is N001 of the catalogue (claims about
// networks of brokers), b026.txt is B026 (what people reported). Where a catalogue's text and the
// design of Hopwire differ, the design holds, and the file's comment says so. From n800 on are
// rules of our own, which are in no catalogue.
//
// Everything runs in the simulated world of package sim: the brokers and bridges are the real
// ones, time and connections are not. A script of an hour takes milliseconds, and always gives the
// same transcript. "go test ./test/network -rewrite" writes the transcripts anew; read the
// difference before you believe it.
//
// # The language
//
// Package internal/sim/script plays it, and says how a verb is added.
//
// A block is some commands, a line of four dashes, and what they print. Blocks are separated by an
// empty line; "#" begins a comment. Most commands print nothing. Messages are named m0, m1 … in
// the order in which the script sends them; "m0-m8/2" is m0 m2 m4 m6 m8. Destinations are queues
// unless they begin with topic://.
//
// Brokers and links:
//
//	broker a [activemq] [volatile] [advisories=false] [replay] [delay=3s] [selectorAware]
//	         [audit=false] [rate=100] [per=1s] [memory=200000] [memory=Q2:200000] [spool]
//	         [gc=60s] [gcNetworks]
//	         [rights=(net:rw:OPEN.>,net:r:topic://ActiveMQ.Advisory.>)]
//	    starts a broker; the options are those of a policy for all its destinations, activemq makes
//	    it behave toward its peers as if it were no Hopwire broker; gc removes destinations that
//	    nobody uses for that time, with gcNetworks those that bridges alone consume; with rights a
//	    user named there may read, write and administer no more than they say (a connector's users
//	    are its userName at home and its remoteUserName at the peer)
//	broker a [compat=6] [rejectDurableConsumers=true] [policy.maxPageSize=10] …
//	  <destinationInterceptors>…
//	    any other option is an attribute of <broker>, with "policy." of the policyEntry for all
//	    destinations; lines below that begin with < stand inside <broker>, where tcp://b:61616 leads
//	    to broker b; a setting that is not honoured is a mistake
//	link a->b [name=nc] [conduit=false] [decrease=true] [dynamic=(x,y)] [static=(x)] …
//	    a connector on a; the options are the attributes of networkConnector, some have short names
//	link a=b …
//	    a duplex connector on a
//	reconfigure a [live] …
//	    restarts a broker with other settings, written as for broker; its connectors stay; with live
//	    it runs on, and its virtual destinations alone change
//	grant b net:w:SECRET.>
//	    one right more, from the broker's next start
//	crash a [noticed=30s] · restart a · stop a · start a
//	    crash loses what the disk had not synced; with noticed also what was on its way; restart is
//	    crash and start
//	clock a ahead=-1h · lock a · unlock a
//	    sets its time of day; a locked broker refuses the user "bridge"
//	disk a full · disk a free · disk a slow=50ms · disk a unreadable=30 (percent of reads)
//	cut a-b [noticed=30s] · heal a-b · clog a->b · stall a->b [for=1s]
//	    cut loses what is on its way, and each side notices within the time (at once without one);
//	    clog holds back one direction until heal; stall the connection that a made to b, for a while
//	reset a-b [noticed=30s] · linger a->b [for=1s]
//	    reset is cut and heal at once; with linger a gives its connections up, and what it sent
//	    arrives that much later
//
// Applications:
//
//	sub b q.orders as CB1 [prefetch=1] [selector=(color='red')] [ack=client|manual|individual]
//	    [durable=name] [batch=10] [work=20ms] [max=5] [reply] [user=u] [password=p]
//	    [exclusive] [priority=5]
//	    a consumer with a connection of its own; with max the application stops after so many
//	    messages and keeps what it was sent beyond that until it is closed; with reply it answers
//	    requests
//	ask a q.requests as CA [n=3] [volatile]
//	    sends requests; what got tells of the application are the answers, which have names, too
//	converse a q.requests as CA [n=3] [topic] [wait=1s]
//	    asks one after the other, each time with a new temporary queue or topic, which it removes
//	watch a topic://ActiveMQ.Advisory.Queue as W [show=(property,…)]
//	    prints each message when it comes
//	make a q.orders · delete a q.orders
//	close CB1 · kill CB1 [noticed=5s] · ack CB1 [n=5]
//	failover CB1 a [noticed=5s]   is killed, and comes to a broker under the ids that it had
//	send a q.orders [n=30] [every=10ms] [volatile] [type=x] [color=red] [body=100]
//	    [priority=9] [group=g] [groupSeq=-1] [expires=5s] [commit|rollback] [as P1] [failover]
//	    [user=u] [password=p]
//	    sends persistent messages, type is their JMSType, and waits for no confirmation before the
//	    next; what is not known as an option becomes a property
//
// Promises:
//
//	promises        from here on checkers watch: nothing stuck, lost, twice or in circles
//	settle [at=b]   ends faults and consumers, has everything consumed, and prints the verdict
//	promises [ordered] [kept=(topic://T)] · settle at=b [all] [connected]
//	    promise more: the order of each producer; that a durable subscription, or a queue behind a
//	    virtual destination, which had a message from a broker before misses none from there; that
//	    nothing is stranded away from b; that a way leads to b from every broker
//
// What drawn stories (docs/simulation.md) use beside all that:
//
//	world [seed=7] [jitter=20ms] [diskJitter=5ms] [turn=3] [flying=40] [xa] [trusted]
//	    comes first: how much later commands and writes may be, the events of a turn, the messages
//	    that fill a connection; transactions have two phases; applications have all rights
//	broker a file=(conf/activemq.xml) [hosts=(10.0.0.7)] · broker a activemq [forgets] [ackLag=5ms]
//	    forgets loses its receipts at a start; what comes back within ackLag is deleted
//	mute a->b [noticed=30s] · stop a for=2s · disk a room=10000
//	    cuts one direction until heal; starts again by itself; leaves so many bytes
//	sub b q.orders as CB1 stays     connects again whenever it has to
//	pause a-b [for=1s]              stops the connectors between them, and starts them again
//	converse … tries · unsubscribe … tries   do nothing where the broker is away, or refuses
//
// Durable subscriptions:
//
//	unsubscribe b as CB1 durable=name
//	durables a [memory]   those of a broker, and its orphans
//	proxies [topic://T]   how many each broker has for its bridges
//	unlink a              it starts without its connectors from now on; link gives it others
//	adopt a CLIENT NAME [peer=b] · drop a CLIENT NAME   as hopwire adopt-durable and remove-durable
//
// Time and questions:
//
//	run 3s
//	got CA CB1      what applications got, in order
//	count · redelivered · ordered · rate [per=1s]   the same, shorter; without names: of all
//	unique · longest   how many different messages all got, and over how many brokers at most
//	state a q.orders [received]
//	browse a q.orders
//	explain a q.orders
//	links           all connectors and what they carried
//	temps · holds   of each broker: its temporary destinations; whether messages take memory
//	demand a q.orders   the ways to its consumers that the bridges of a know
//	spooled a       how many messages went to its spool
//	captured a->b [ConsumerInfo]   commands that crossed since the link began
package network
