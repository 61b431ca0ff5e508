package command

import (
	"fmt"
	"strings"

	"github.com/alecthomas/kong"
)

// ExpandHelp replaces each help tag of the form @name by its text in flagHelp, and gives each
// command its text in commandHelp.
func ExpandHelp(k *kong.Kong) error {
	return kong.Visit(k.Model, func(node kong.Visitable, next kong.Next) error {
		if n, ok := node.(*kong.Node); ok {
			n.Detail = commandHelp[n.Name]
		}
		if v, ok := node.(*kong.Value); ok && strings.HasPrefix(v.Help, "@") {
			if v.Help = flagHelp[v.Help[1:]]; v.Help == "" {
				return fmt.Errorf("no help text for %s", v.Name)
			}
		}
		return next(nil)
	})
}

// flagHelp holds the help texts that are too long for a tag. They are not kong variables, because
// kong would parse all of those for every flag, which takes a third of the start-up time.
var flagHelp = map[string]string{
	"anyBrokerURL": "The broker's URL: tcp://host:port, ssl://host:port or failover:(...). Alias:" +
		" --amqurl. $HOPWIRE_BROKER_URL replaces the default. For its addresses, $HOPWIRE_BROKER_USER," +
		" $HOPWIRE_BROKER_PASSWORD and $HOPWIRE_BROKER_CA give the login and the trust store.",
	"initHosts": "The names or IP addresses by which brokers and clients reach the machines," +
		" separated by commas.",
	"initSecondSite": "Hosts of a replicated group that keep a copy at another site, as learners." +
		" Without --hosts, they are added to the group in DIR.",
	"initAlias": "Further names for every certificate, such as that of a load balancer." +
		" The applications of a new replicated group get the first.",
	"initBalancer": "The addresses or ranges from which load balancers connect. The clients' ports" +
		" then require the PROXY protocol from there.",
	"initLink": "The directory of another cluster, which the cluster in DIR then dials. Both" +
		" directories are edited.",
	"anyDest": "The destination: queue://NAME, topic://NAME or a queue name. Default:" +
		" queue://TEST.",

	"verifyURLs": "The address of each broker, as tcp://host:port or ssl://host:port, or your" +
		" clients' failover: URL. Default: $HOPWIRE_BROKER_URL, or tcp://localhost:61616.",
	"verifyRedeploy": "The mean time after which a client closes and connects anew; 0 is never.",
	"verifyWait":     "At the end, give up on missing messages when none has arrived for this long.",
	"verifyOnly": "Run only these: queue, transactions, groups, requests, durable, virtual-topic," +
		" scheduled, outbox, topic. Default: all but topic.",

	"tlsTrust": "For ssl://, the trusted certificates: JKS, PKCS#12 or PEM. Default: the system's." +
		" Alias: --ca.",
	"tlsKeys": "For ssl://, the client's certificate and key: JKS, PKCS#12 or PEM." +
		" Alias: --cert.",
	"tlsKeyPassword": "The password of the key, if it differs.",
	"tlsKeyFile":     "The key in PEM, if --keyStore has only the certificate. Alias: --key.",

	"reportFile": "The zip archive to write, or - for standard output. Default:" +
		" hopwire-report-DATE-TIME.zip.",

	"allBrokersFlag": "Act on every broker of the selected broker's network, and fail if one does" +
		" not answer.",
	"clientBroker": "Connect to the broker with this name, which hopwire status lists, or to this" +
		" host of $HOPWIRE_BROKER_URL.",
	"verifyBroker": "One more broker, by its name. Repeatable.",
	"tailCount":    "Exit after this many messages. Alias: --limit.",
	"brokerFlag":   "Select the broker with this name or URL. Repeatable.",
	"urlFlag": "Select a remote broker by its HTTP port, such as" +
		" https://USER@HOST:8161. Repeatable.",
	"passwordFileFlag": "A file with the password for --url. Default: $HOPWIRE_PASSWORD.",
	"caFlag": "For https://, the trusted certificates: PEM, JKS or PKCS#12." +
		" Default: the system's.",
	"pidFlag": "Select the brokers of this process. hopwire status shows the process ids.",
	"dataDirFlag": "Select the running brokers whose store is in this directory or up to four" +
		" levels below it. Requires the broker's user or root.",

	"simFile": "Scripts to run or, with --topology, broker configuration files. Without files," +
		" random networks are simulated.",
	"simQueue":    "The queues that applications use. Default: the queues named in the files.",
	"simHost":     "Map a connector's host, or host:port, to a broker, if the files leave it unclear.",
	"simStranded": "Accept messages that stay behind on a broker when their consumer moves.",

	"demoStay": "Run four brokers with traffic until Ctrl-C, to explore in the console.",
	"demoReplicated": "Run three members of a replicated store under load, kill the master and" +
		" delete its disk. Fails if a confirmed message is lost or duplicated.",

	"memberVerb":    "list (the default), add, promote, remove, transfer, switch or recover.",
	"memberAddress": "The member's HOST:PORT, as in the members attribute.",

	"statusAll": "Include empty and temporary destinations, and do not shorten lists.",
	"statusSort": "Order of destinations and durable subscriptions: pending (stuck and fullest" +
		" first) or name.",

	"historyDest": "A queue or topic://NAME; MQTT's a/b works too. Default: the whole broker.",
	"explainDest": "A queue name, topic://NAME (for its durable subscriptions) or temp-queue://NAME." +
		" MQTT's a/b works too." +
		" A wildcard (A.* or A.>) or a list (A,B) selects the destinations that have messages." +
		" Without a name, it lists what needs attention in the network, worst first.",

	"property": "Set a property, or JMSCorrelationID, JMSType or JMSReplyTo. For a number, write" +
		" NAME:int=5; the other types are long, double and boolean. Repeatable.",

	"removeNamesakes": "Compare it with the subscriptions of that name on all brokers, and refuse if" +
		" that could lose a message. --force then deletes it anyway.",
	"listKind": "queues, topics, durables, connections, consumers, producers or jobs; or" +
		" namesakes, the durable subscriptions that exist on several brokers.",
	"listSort": "Sort by name, messages, in, out, oldest or stored; connections also by protocol," +
		" sent or delivered. The largest come first.",
	"listDest": "Only those that use this queue or topic://NAME. Wildcards are allowed.",

	"filterGrep":  "Only the messages whose body contains this text. It is not a pattern.",
	"filterGroup": "Only the dead letters of this group; hopwire dead-letters lists the ids.",

	"periodSince": "Only the messages that have arrived, or become dead letters, since this time:" +
		" 2h, 09:00, 'yesterday 14:30' or '2027-01-05 14:30'.",
	"periodUntil": "Only those from before this time. A day without a time means its start.",

	"messagesSelector": "Only the messages that match this JMS selector.",
	"messagesRate":     "At most this many messages per second, or as in 600/min.",
	"messagesContinue": "Continue an interrupted command, with the token that it has printed.",
	"messagesID":       "Only the message with this id. Repeatable.",

	"purgeDest": "One queue; wildcards are taken literally. With topic://NAME, only damaged" +
		" messages are deleted.",

	"containerHandOver": "In a StatefulSet: after a stop that is a scale-in, run hopwire hand-over" +
		" for at most this time. Each broker must have the name of its pod.",
	"containerRoleLabel": "In a StatefulSet: keep this label of the pod at master or standby, for a" +
		" Service to select.",
	"containerGuardUpdate": "Start no broker. Fail if an update of a replicated group's StatefulSet" +
		" to this number of pods could cost its majority. The chart runs this for Argo CD.",

	"handOverTo": "The peers that may take the queues; the first that has a link gets all. Default:" +
		" any.",
	"handOverWait": "How long to wait without progress for durable subscribers and for the peers'" +
		" bridges.",
	"peerConnector": "Keep this transport connector open during a hand-over, so that peers can ask" +
		" about their messages in doubt. Clients must not use it.",
	"healthProbe": "Check only that the broker answers (live), or that it also accepts clients" +
		" (ready).",

	"startFile": "Configuration files, one per broker. As in ActiveMQ, xbean:FILE and" +
		" broker:(tcp://HOST:PORT)?OPTIONS are accepted too.",
	"startCompat": "Use the defaults of this ActiveMQ generation: 5 for versions up to 5.17, 6 for" +
		" 5.18 and later. 0 means 5, with a warning about settings that only newer versions have.",
	"startOneHop": "Network connectors without a TTL or routing=\"true\" reach the neighbouring" +
		" broker only, as in ActiveMQ. By default they reach any distance between Hopwire brokers.",
	"startClients": "Which brokers of a network a client may use. any-broker: a client id is one" +
		" client on all brokers, as with roamingClients=\"true\". own-broker: the brokers are" +
		" separate sites, as in ActiveMQ. Default: the variable HOPWIRE_CLIENTS. An attribute in the" +
		" file wins.",
	"startDefine": "Set the value of the placeholder NAME, like a Java system property. As in" +
		" ActiveMQ, the file needs a placeholder bean such as PropertyPlaceholderConfigurer, which" +
		" decides whether its property files take precedence.",
	"startHTTP": "Serve the console, the API and the metrics at PORT (on loopback), HOST:PORT or" +
		" https://HOST:PORT; off serves none. Each further file gets the next port. Default: as the" +
		" file or its jetty.xml says.",
	"httpUsers": "The users of the HTTP port, one NAME: PASSWORD, ROLE a line. The role admin" +
		" may change the broker; others are groups of the authorizationPlugin. Required beyond loopback.",
	"httpRealm": "A realm of login.config that checks the logins of the HTTP port, such as tokens." +
		" Its group admins may change the broker, and viewers may read.",
	"httpPeers": "A file with the HTTP addresses of the other brokers, to which --all-brokers and" +
		" the console may pass a login. Default: http-peers.txt beside the configuration file.",
	"networkConsole": "Serve a second HTTP port at HOST:PORT, with the TLS key, users and peers" +
		" that hopwire deploy --console installs beside the configuration file.",
	"httpURL": "The address by which the consoles of other brokers link to this one's, and to which" +
		" single sign-on returns. Default: that of the port.",
	"startJMX": "Serve JMX over RMI at PORT (on loopback), HOST:PORT or ssl://HOST:PORT. Any host" +
		" but loopback needs users.",
	"startJMXPublic": "The HOST or HOST:PORT at which JMX clients reach the port, as behind a" +
		" container's port mapping.",
	"startJMXPassword": "Take the JMX port's users from this jmx.password. Default: the file in" +
		" ActiveMQ's Java options, or else the users of the HTTP port.",
	"startJMXAccess": "The jmx.access with those users' permissions. Default: the file in ActiveMQ's" +
		" Java options, or else the one beside the password file.",
	"logFile": "Also write the log to this file, such as data/activemq.log, and rotate it.",
	"startHTTPStock": "Accept ActiveMQ's stock passwords, such as admin/admin, from other" +
		" machines.",
	"startHTTPFiles":     "Serve /fileserver for blob messages, with their bodies in this directory.",
	"startHTTPFileLimit": "The largest file that /fileserver accepts. The default is 1gb.",
	"startHTTPKeys": "Serve HTTPS with this certificate and key: JKS, PKCS#12 or PEM. Its password" +
		" is read from $HOPWIRE_HTTP_KEY_STORE_PASSWORD.",
	"startHTTPKeyFile": "The key in PEM, if --http-key-store has only the certificate.",
	"startHTTPHost":    "Accept this name, such as a proxy's, in Host and Origin headers. Repeatable.",
	"startHTTPSessions": "Serve /api/message, and let a cookie keep a topic's consumer between" +
		" requests, as in ActiveMQ.",

	"drainRelease": "Abandon unfinished drains, so that bridges forward their messages. The URL is" +
		" then that of the new broker.",

	"connectorName": "The connector's name. For add: a file with one <networkConnector> element, or" +
		" - for standard input.",

	"producerPersistent": "Send persistent messages (the default). Use --persistent=false for" +
		" non-persistent ones.",
	"producerSleep":      "Milliseconds to wait between messages.",
	"producerBatch":      "Messages per transaction. 0 sends without transactions.",
	"producerTTL":        "Time to live in milliseconds. 0 means no expiry.",
	"producerSize":       "Send bytes messages of this size, at most 100 MiB minus 64 KiB.",
	"producerTextSize":   "Send text messages of this size, at most 100 MiB minus 64 KiB.",
	"producerPayloadURL": "Send the content of a file (PATH or file:PATH) or an HTTP URL as text.",
	"producerFrom": "Send the messages in a file of hopwire browse --export, or in standard input" +
		" for -.",
	"producerGroupID": "The message group (JMSXGroupID).",

	"sendTTL": "Time to live, such as 30s. Default: no expiry.",
	"tailDest": "A queue's name, or topic://NAME. It may be a wildcard, A.* (one element) or A.>" +
		" (any number), or a list, A,B.",

	"consumerBytes": "Print every bytes message as text, or with false none. Default: those that" +
		" are UTF-8.",
	"consumerCount": "Messages to receive per thread. Default: up to 1000. If set, receiving fewer" +
		" is a failure. Alias: --limit.",
	"consumerAckMode": "AUTO_ACKNOWLEDGE, CLIENT_ACKNOWLEDGE, DUPS_OK_ACKNOWLEDGE," +
		" INDIVIDUAL_ACKNOWLEDGE or SESSION_TRANSACTED.",
	"consumerDurable": "Use a durable topic subscription, named after the thread (consumer-1, ...)." +
		" It keeps messages while the consumer is offline.",
	"consumerClientID": "The client id. Required with --durable.",
	"consumerWait": "Exit when no message arrives for this long, such as 500ms or 10s. 0 waits" +
		" forever, as ActiveMQ's consumer does.",

	"browseDest": "Queue names. A wildcard, A.* (one element) or A.> (any number), or a list, A,B," +
		" shows the messages of all matching queues. Quote wildcards in the shell.",
	"browseExport": "Write the messages to a new file, which hopwire producer --from sends again." +
		" - is standard output.",
	"browseBroker": "Read as an operator from the broker with this name, as hopwire purge does." +
		" The login is then that of the HTTP port.",
	"browseConsumed": "Read the consumed messages that the queue keeps (keepConsumed), as an" +
		" operator. --since and --until then mean the time of consumption.",
	"browseAnywhere": "Read the queue's waiting messages, its dead letters and its consumed messages.",
	"copyConsumed": "Replay the consumed messages that the queue keeps (keepConsumed). The target" +
		" may be the same queue.",
	"browseHTTP": "Like --broker, for a broker's HTTP port, such as https://USER@HOST:8161.",
	"browseSame": "A queue name, as an alternative to the argument.",
	"browseURL":  "The broker's URL: tcp://host:port or failover:(tcp://...). Alias: --brokerUrl.",
	"browseSelect": "A selector in ActiveMQ's short form: a comma means AND, and NAME='a*b?' is a" +
		" wildcard match.",
}

// commandHelp holds the longer help of the commands, by their names.
var commandHelp = map[string]string{
	"adopt-durable": `When a network connector or a broker is renamed, the durable subscriptions of its
bridge are left behind. hopwire status shows each as "durable NAME of CLIENTID ... ORPHANED". This
command makes the running bridge to the same peer forward the subscription's messages, and then
deletes the empty subscription.`,
	"backup": `The backup has everything that the store held at one moment, and the broker keeps
running. To back up a stopped broker, name its configuration; default stands for that of hopwire
start without a file. The backup is verified while it is written. A file appears only when it is
complete, and only its owner can read it.

Exit codes: 0 done, 1 failure or unreadable messages, 2 wrong file or user, 3 the broker is not
running, or the store of the named configuration is in use.`,
	"report": `Writes a zip archive that you can attach to a bug report. For each selected broker,
the archive contains the version, status, findings, history, recent log and settings, and profiles
of the heap, the goroutines and the CPU. If the broker is in a replicated group, the other members
are included too. The command lists any part that a broker could not supply.

The archive contains no password and no message body. With --url, log in as an administrator.

The exit code is 0 if the archive was written, even if some parts are missing. It is 2 if the
archive's file already exists or cannot be created, 3 if no broker answers, and 1 for any other
failure.`,
	"check": "Lists errors, features that are not served, behaviour that differs from ActiveMQ, and" +
		" risks. Several files are also checked as a network. Nothing is written and no port is" +
		" opened.\n\nThe last line is the verdict: served (exit code 0), partly served (1) or" +
		" refused (2). With --path the exit code is 0 if there is a route and 1 if there is none." +
		"\n\nWith --production the checklist follows, and the last line is ready for production" +
		" (0) or not ready for production (1, or 2 for a refused file).",
	"completion": `To load the completions into the current shell:

    source <(hopwire completion bash)
    source <(hopwire completion zsh)
    hopwire completion fish | source`,
	"connector": `The change applies to one running broker until it stops. The configuration file
is not changed. hopwire status lists the connectors. Adding one requires a broker that was started
with --allow-new-connectors.`,
	"consumer": `Prints and acknowledges messages, which removes them from the queue. To read
messages without removing them, use hopwire browse or hopwire tail. Under a wildcard or a list,
standard error names the destination whenever it changes. Only --json prints binary bodies whole.

Exit codes: 0 the requested messages arrived or, without --messageCount, none arrived for --wait;
1 fewer than --messageCount arrived, or another failure; 2 invalid command line; 3 the broker is
unreachable.`,
	"container": `The entry point of the container image. It takes the flags of hopwire start, and
the variables of ActiveMQ's image: ACTIVEMQ_CONNECTION_USER and _PASSWORD for clients,
ACTIVEMQ_WEB_USER and _PASSWORD for the console on port 8161, and the -D options in ACTIVEMQ_OPTS.
It runs /opt/apache-activemq/conf/activemq.xml with --one-hop, or without that file a broker with
the image's five ports, which needs a login for clients or HOPWIRE_ALLOW_ANONYMOUS=true. The
arguments "activemq console" are accepted, and "hopwire COMMAND" runs that command instead.`,
	"dead-letters": `Reads each queue, and counts its messages by their original destination and
their property dlqDeliveryFailureCause. Words with a digit count as equal, and are shown as #.
Without a name, it reads every dead letter queue that has messages. It exits with 1 if the broker
has no dead letter queue at all, except with --all-brokers. An empty queue is no error. To retry
one group:

    hopwire retry ActiveMQ.DLQ --group ID`,
	"disconnect": `The client's unacknowledged messages return to their queues, and its open
transactions roll back. A client with a failover URL connects again.`,
	"drain": `Empties the old broker into the new one. Stop its producers first. It is safe to run
an interrupted drain again.

Into Hopwire it moves the queues, and lists durable subscriptions, scheduled messages and prepared
transactions. Messages drained from ActiveMQ do not cross the new broker's bridges until their old
queue is empty.

From Hopwire into ActiveMQ it also moves durable subscriptions and scheduled messages, unless queues
are named. It first lists what must stay. Neither broker should have clients or bridges meanwhile.`,
	"hand-over": `For a broker that leaves its network for good. Stop it first. This starts it
without the ports of its clients, drains its queues into a Hopwire peer, and lets its bridges
forward what they keep for durable subscribers. With roamingClients, its durable subscriptions and
MQTT sessions move to a peer. It then lists what stays in the store, and exits with 1 if there is
anything. Otherwise the other brokers retire it. It is safe to run again with the same peer.

Scheduled messages and the redeliveryPlugin's retries move too, with their ids and times. The peer
must not have schedulerSupport="false".`,
	"health": `Exits with 0 if every selected broker has started, listens, has space in its stores and
has all bridges running that it dials, and keeps no orphaned subscription for a connected peer.
Otherwise it prints each problem and exits with 1, or with 3 if a broker does not answer. A bridge
that an operator has stopped is not a problem, and neither is a slave whose master is selected too.
If a bridge that the peer dials is down, only --strict fails, and only once messages wait for it.

A slave of a replicated store is healthy while its group has a master. Members that are missing,
full or behind are warnings, which do not change the exit code. So is a slow disk or database.

It also prints each broker's findings, as hopwire explain --local does. They do not change the exit
code, because a restart would not fix them. With --strict, it exits with 1 for a critical one.`,
	"retire": `For a broker that is dead, or that was removed without hopwire hand-over. Run it on any
broker that has had a link with it; hopwire peers lists those. All brokers then stop waiting for it,
also those that are down at the moment. A peer that is linked is refused.

It deletes no message. Messages in doubt return to their queues with the redelivered flag, and come
twice if the peer had delivered them. Messages for its durable subscribers are kept. A retired
broker that links again is a peer again.`,
	"import": `Stop ActiveMQ first. Its queues, durable subscriptions, prepared transactions and
scheduled messages are copied into a new Hopwire store, and its files are not changed. hopwire start
does the same by itself if its directory has KahaDB data and no store. An interrupted import leaves
no store, and can be repeated. --dry-run also shows which journal files each destination pins.
--clean-up deletes the imported files, also while Hopwire runs, and nothing else.

Exit codes: 0 done, 1 damage, too little disk space or an existing store, 2 wrong directory or user,
3 a broker is running.`,
	"init": `Writes DIR/conf/activemq.xml and DIR/conf/credentials.properties. The broker has
the ports, the scheduler and the console of hopwire start without a file, all on loopback, and keeps
its data in DIR/data. Existing files are never overwritten.

With --replicated it writes DIR/conf/member-1.xml to member-3.xml instead. They share a random
token, so only their owner can read them.

With --hosts it writes a cluster for production: a directory for each host, one with their shared
files, one for applications, and one to keep private. The brokers have TLS, logins, permissions and
a console. docs/start/production.md is the guide.

    hopwire init --replicated --hosts mq1,mq2,mq3 prod   messages survive the loss of a host
    hopwire init --mesh --hosts mq1,mq2,mq3 prod         each host carries a part of the load
    hopwire init --hosts mq1 prod                        one broker
    hopwire init --add mq4 prod                          also tells a running replicated group
    hopwire init --second-site b1,b2,b3 prod             likewise, for hosts that do not vote
    hopwire init --remove mq2 prod                       likewise
    hopwire init --renew prod                            new certificates for the hosts
    hopwire init --link prod shop                        a bridge from the cluster shop to prod

hopwire deploy installs the result. A file that is updated or removed is first saved below
DIR/admin/replaced.`,
	"deploy": `Copies DIR/shared into the hosts' directories, checks them, shows what differs on each
host, and installs that in /etc/hopwire. It starts stopped brokers. Where a change needs a restart,
it takes one host at a time, and waits until that host has joined and serves all its ports. A host
that fails gets its previous files back, and the command stops. It does not restart a voter that its
group needs for a majority, and never changes the group's members.

Each deployment has a number, and the hosts keep the last ten. If the hosts have a change that DIR
has not seen, the command refuses to overwrite it.

--from also takes over hosts that were migrated from ActiveMQ. Their files stay where they are.

    hopwire deploy --dry-run prod
    hopwire deploy --skip mq2 prod                          while mq2 is down
    hopwire deploy --package hopwire_0.11.0_amd64.deb prod  install, upgrade or downgrade
    hopwire deploy --history prod                           who has deployed what, and when
    hopwire deploy --rollback prod                          return to the previous deployment
    hopwire deploy --fetch prod                             merge a colleague's change
    hopwire deploy --from mq1 prod                          rebuild a lost directory
    hopwire deploy --from mq1,mq2,mq3 prod                  take over migrated hosts
    hopwire deploy --console 8162 prod                      give them one console

"ssh HOST" must log in with a key, as root or as a user who may use sudo without a password. A
second run changes nothing, and an interrupted run can be repeated. docs/operating/deploy.md is the
guide.`,
	"map": `Shows the brokers of the network, and the bridges between them with their traffic. Hopwire
brokers answer over their bridges. ActiveMQ brokers are shown as their Hopwire neighbours see
them.`,
	"history": `Each row is a step: its highest backlog and age, its fewest consumers, and its average
rates. A shorter --since has shorter steps, down to 2 seconds for the last 5 minutes.

    hopwire history                     the broker, its largest backlogs and all incidents
    hopwire history orders --since 1h   one queue
    hopwire history --bridge billing    the bridges to broker billing`,

	"members": `Without an action, lists the members of a replicated group, as the selected broker sees
them. If several members run on this machine, the command asks the master. The following actions
change the group. The master carries out one change at a time.

    hopwire members add 10.0.0.4:61619        it votes as soon as it has caught up
    hopwire members add --learner dr:61619    it keeps a copy, and never votes
    hopwire members promote dr:61619          a learner becomes a voter
    hopwire members remove 10.0.0.2:61619     refused if no running majority would be left
    hopwire members transfer [ADDRESS]        the master hands over, and becomes a slave
    hopwire members switch dr:61619           learners become voters, and voters learners
    hopwire members recover [--accept-loss]   the majority is lost; found a new group

switch moves the group to its second site without losing a message, and is safe to repeat. To switch
back, name a member of the first site. Without --accept-loss, recover only shows the best copy and
its age, and exits with 1.

In the list, lag is the number of committed writes that a member lacks. Behind is the time since the
member was last known to have every committed write. The list exits with 0 even if members are down,
so use hopwire health for monitoring.`,
	"move": `Moves the messages that are waiting in the queue, in their order. Messages that are in
flight, in a transaction or in doubt stay. After a crash or an interrupt, each persistent message is
in exactly one of the two destinations. A message keeps its JMSMessageID.

If the target is the queue itself, only the messages that another broker has forwarded are moved.
They then count as sent to this broker, so that their earlier hops no longer hold them back.`,
	"pause": `Consumers and bridges get no further messages. Producers can still send, and browsers can
read. The pause outlasts a restart and a failover, until hopwire resume.`,
	"producer": `Sends generated test messages, or the body given by --message or --payloadUrl.
Standard input is read only with --stdin, --from - or --payloadUrl /dev/stdin.

With --from, each message keeps its body, properties and headers, and gets a new id and timestamp.
Its time to live starts anew. The whole file is checked before the first message is sent.`,
	"purge": `Deletes the messages that are waiting in the queue. Messages that are in flight, in
a transaction or in doubt are kept. This cannot be undone.`,
	"recover": `After a disaster, prefer hopwire members recover, which works on running members. This
command is for a drill, a damaged member or new addresses. Stop all members first. Without
--accept-loss nothing is changed: it prints the member's log position, by which to choose the member
that has lost the least, and the next steps. With --accept-loss the member leaves its group, and at
its next start founds a new one with the members in its file. What the old group confirmed without
it is lost. The old group is not stopped: if it runs too, both only report each other.

Exit codes: 0 recovered, 1 not recovered (also without --accept-loss), 2 wrong file or user, 3 the
member is running.`,
	"repair": `Stop the broker first. All readable data is copied into a new store, which replaces
the old one. The old store is kept beside it, so the disk needs as much free space as the store
uses, plus 64 MiB. Unreadable messages are counted for each destination. An undamaged store is left
unchanged.

Exit codes: 0 repaired or undamaged, 1 cannot be repaired or too little disk space, 2 wrong file or
user, 3 the broker is running.`,
	"restore": `The configuration selects the store, which must be empty and not in use. It may be
of another kind than the store that was backed up. A file is verified before the store is touched.
No broker starts on a store whose restore was interrupted; run the command again.

Exit codes: 0 done, 1 a damaged backup or a store that has data, 2 wrong file or user, 3 the store
is in use.`,
	"retry": `Moves each dead letter back to the queue that it came from, with its redelivery count
and its expiration reset. A durable subscriber's dead letter returns to that subscriber alone. Other
dead letters of topics stay, because all subscribers would get them.`,
	"send": `Sends one persistent message, and waits until the broker confirms it. A body in UTF-8
becomes a text message, and any other a bytes message. Standard input is sent unchanged, with its
last newline. Examples:

    hopwire send orders '{"id":7}' -p region=EU -p amount:int=150
    hopwire send topic://images < photo.jpg
    hopwire send --reply prices 'ABC-1'

With --reply, the answer's body goes to a pipe or a file unchanged.

Exit codes: 0 confirmed and, with --reply, answered; 1 refused, or no answer; 2 invalid command
line; 3 the broker is unreachable.`,
	"sim": `Each run simulates random producers, consumers and faults, and the same seed repeats
the same run. No port is opened and no file is written. To test your own network:

    hopwire sim --topology shop.xml hub.xml

Exit codes: 0 all guarantees held, 1 a guarantee was violated, 2 invalid file or command line.`,
	"start": `Without a file, a persistent broker with a scheduler listens on 127.0.0.1 for OpenWire
(port 61616), STOMP (61613), MQTT (1883) and AMQP (5672), and has its console at
http://127.0.0.1:8161/. Only OpenWire's port must be free. It asks for no login, and keeps its data
in ~/.local/share/hopwire (or $XDG_DATA_HOME/hopwire).
SIGINT, SIGTERM and SIGHUP stop the brokers cleanly. Examples:

    hopwire start
    hopwire start conf/activemq.xml
    hopwire start 'broker:(tcp://127.0.0.1:61616)?persistent=false'`,
	"tail": `Prints the destination, headers and body of each new message until Ctrl-C. It needs read
permission, and under a wildcard shows only the destinations that the user may read. It is no
consumer, so it never slows or changes delivery. If it falls 8 MiB behind, it skips messages and
says how many on standard error. Examples:

    hopwire tail orders
    hopwire tail 'topic://sensors.>' --selector 'celsius > 30'
    hopwire tail orders --json | jq -r .text

It shows what reaches this broker, and draws nothing over a bridge. A message that is published on
another broker appears only if a consumer draws it here. To see the others, tail that broker, or
subscribe to the topic with hopwire consumer. ActiveMQ cannot be tailed.

Exit codes: 0 ended by Ctrl-C, or at --count if that is given; 1 refused, or interrupted before
--count; 2 invalid command line; 3 the broker is unreachable.`,
	"verify": `Runs typical applications against Hopwire or ActiveMQ brokers, while you restart, kill
or cut whatever you like. Each connection picks one of the addresses at random, and fails over. At
the end, or after Ctrl-C, it reports what was lost, stuck, duplicated or out of order, and deletes
its destinations. It causes no fault itself.

Exit codes: 0 no promise was broken, 1 a promise was broken or no application can run, 2 invalid
command line, 3 no broker answers, or not all messages are accounted for because one is away.`,
	"trace": `Shows what each Hopwire broker of the network has done with a message, by its
JMSMessageID or JMSCorrelationID. A broker records messages only after hopwire trace --on or
--sample on that broker, or if it was started with --trace. It keeps the latest 50,000 steps in
memory.`,
}
