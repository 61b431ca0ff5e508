package verify

import (
	"time"

	"hopwire/internal/cli/verify/ledger"
)

// Cause explains some anomalies, and says whether the guarantees allow them.
type Cause struct {
	Code string `json:"cause"`
	// Promise is the one of docs/about/guarantees.md that is broken, or "" for one of the exceptions.
	Promise string `json:"brokenPromise,omitempty"`
	Text    string `json:"text"`
	Fix     string `json:"fix,omitempty"`
}

const (
	anyBroker         = "--clients=any-broker, provided that no two applications share a client id"
	followSubscribers = "In Hopwire, start each broker with " + anyBroker + ". In ActiveMQ, let such" +
		" a client fail over only between the brokers of one store."
	outlastOutages = "Between Hopwire brokers, remove inDoubtTimeout."
)

// The causes that break a promise.
var (
	lost = &Cause{Code: "LOST", Promise: "no loss",
		Text: "A confirmed message never arrived, and no broker offered it afterwards.",
		Fix: `Check that no broker has persistent="false" or has lost its disk, that all links were` +
			" up at the end, and that no wildcard consumer or dead letter queue took the message."}
	stuck = &Cause{Code: "STUCK", Promise: "nothing stuck",
		Text: "A message stayed on a broker while its consumer waited.",
		Fix: "Check that all links were up at the end, and lead both ways. ActiveMQ also needs" +
			` replayWhenNoConsumers="true" and a networkTTL that allows the way back.`}
	unmarkedRepeat = &Cause{Code: "UNMARKED_REPEAT", Promise: "no duplicates",
		Text: "A message arrived again without the redelivered flag.",
		Fix: `Set persistJMSRedelivered="true", without which ActiveMQ forgets the flag in a restart.` +
			` Between ActiveMQ brokers, set auditNetworkProducers="true". ` + outlastOutages}
	repeatDelivered = &Cause{Code: "REPEAT_DELIVERED", Promise: "no duplicates",
		Text: "A message with an id arrived again, without the redelivered flag or after its" +
			" consumer's commit.",
		Fix: "Give all brokers and slaves a duplicateWindow that is longer than an outage, and check" +
			" that none has lost its disk."}
	ackIgnored = &Cause{Code: "ACK_IGNORED", Promise: "no duplicates",
		Text: "An acknowledged message came again, although no connection had broken."}
	overtaken = &Cause{Code: "OVERTAKEN", Promise: "order",
		Text: "On one broker, a message arrived after a later one of its producer or group."}
	neverSent = &Cause{Code: "NEVER_SENT", Promise: "no loss",
		Text: "A message arrived with a body that no application has sent.",
		Fix:  "Check that no plugin changes messages, and that nothing else sends to these names."}
	partialCommit = &Cause{Code: "PARTIAL_COMMIT", Promise: "all or none",
		Text: "A transaction consumed its messages, but not all that it sent arrived."}
	rollbackIgnored = &Cause{Code: "ROLLBACK_IGNORED", Promise: "all or none",
		Text: "A message arrived although its transaction was rolled back."}
	commitUndone = &Cause{Code: "COMMIT_UNDONE", Promise: "all or none",
		Text: "A transaction's sends took effect, but a message that it had consumed came again.",
		Fix:  outlastOutages}
	subscriberMoved = &Cause{Code: "SUBSCRIBER_MOVED", Promise: "durable subscribers",
		Text: "A durable subscriber that changes its broker has a subscription on each, so it misses" +
			" a backlog or gets messages again.",
		Fix: followSubscribers}
	publicationLost = &Cause{Code: "PUBLICATION_LOST", Promise: "no loss",
		Text: "A topic's message never reached a connected subscriber, although no client lost its" +
			" connection.",
		Fix: "Check that no link was down during the run, and that no pendingMessageLimitStrategy" +
			" applies. In a loop with ActiveMQ, raise the networkTTL."}
	replyRefused = &Cause{Code: "REPLY_REFUSED", Promise: "replies",
		Text: "A broker refused a reply, although the requester and its temporary queue were there.",
		Fix:  "Reply to an ordinary queue."}
	replyLost = &Cause{Code: "REPLY_LOST", Promise: "replies",
		Text: "A broker accepted a reply that never arrived, although no client lost its connection.",
		Fix: "Check that the bridges carry temporary destinations, and that no link was down for a" +
			" minute. Or reply to an ordinary queue."}
)

// The causes that the guarantees allow.
var (
	redelivered = &Cause{Code: "REDELIVERED",
		Text: "A broker or a connection failed before the message's acknowledgement was stored.",
		Fix:  "Check for a repeat when a message has the redelivered flag."}
	backlogCopied = &Cause{Code: "BACKLOG_COPIED",
		Text: "A durable subscriber has changed its broker, and its subscription there had messages" +
			" that it had already consumed elsewhere. A link that breaks can have the same effect.",
		Fix: "Start each broker with " + anyBroker + ". Or check for a repeat when a message has the" +
			" redelivered flag."}
	resentAfterCrash = &Cause{Code: "RESENT",
		Text: "A consumer got the message before it was on disk, and its producer sent it again after" +
			" a failover.",
		Fix: "Consume in a transaction."}
	resentElsewhere = &Cause{Code: "RESENT_ELSEWHERE",
		Text: "A producer repeated an unconfirmed send after a failover within the network.",
		Fix: "A Hopwire broker drops such a repeat if it can ask the first broker. In ActiveMQ, let" +
			" the client fail over only between the brokers of one store."}
	repeatedElsewhere = &Cause{Code: "REPEATED_ELSEWHERE",
		Text: "A sender repeated a message on another broker of the network, which did not know its id.",
		Fix: "Start each broker with " + anyBroker + ". A repeat is then dropped while the first" +
			" broker can be asked."}
	copiedTwice = &Cause{Code: "COPIED_TWICE",
		Text: "Two brokers may each copy a virtual topic's message if the topic is bridged together" +
			" with its queues.",
		Fix: "Exclude the topic on the network connectors."}
	routeChanged = &Cause{Code: "ROUTE_CHANGED",
		Text: "A later message took another way through the network, after a client had moved or a" +
			" link had broken.",
		Fix: "Where the order matters, use message groups, and in Hopwire " + anyBroker + ". Or" +
			" keep producer and consumers on the brokers of one store."}
	publishedInOutage = &Cause{Code: "PUBLISHED_IN_OUTAGE",
		Text: "A broker or a connection went away at about the time of a publication. A topic keeps" +
			" nothing for a non-durable subscriber through that.",
		Fix: "Use a durable subscription, or a virtual topic."}
	replyInOutage = &Cause{Code: "REPLY_IN_OUTAGE",
		Text: "A broker or a connection went away before the reply arrived. A temporary queue keeps" +
			" nothing through that.",
		Fix: "Repeat a request after a timeout, or reply to an ordinary queue."}
)

// brokerAway makes the result incomplete.
var brokerAway = &Cause{Code: "BROKER_AWAY",
	Text: "A message did not arrive, but a broker that may have it was away at the end.",
	Fix:  "Start all brokers again before the run ends."}

// circumstances are the facts of a run on which an anomaly's cause depends.
type circumstances struct {
	application string
	// isNetwork is set if the brokers have several names. A master and its slaves share one.
	isNetwork       bool
	brokerAway      bool // a broker could not be searched for missing messages
	wasCutOff       bool // a client had no broker when the drain ended
	subscriberMoved bool // the application's durable subscriber has used several brokers
	hadOutage       func(from, to time.Time) bool
	// wasSentToSeveral is the method of an outbox. It is nil for the other applications.
	wasSentToSeveral func(number int) bool
}

// noticeTime is how long a client may need to notice that its connection is dead.
const noticeTime = time.Minute

func (c circumstances) causeOf(a ledger.Anomaly) *Cause {
	if c.application == Topic && a.Kind == ledger.Lost {
		// After an outage, the bridges and the subscriptions need time to come back.
		if c.hadOutage(a.Sent.Add(-noticeTime), a.Sent.Add(noticeTime)) {
			return publishedInOutage
		}
		return publicationLost
	}
	isUndelivered := a.Missing || a.Kind == ledger.Stuck
	if (a.Missing && c.brokerAway) || (isUndelivered && c.wasCutOff) {
		return brokerAway
	}
	switch a.Kind {
	case ledger.Lost:
		return lost
	case ledger.Stuck:
		if c.subscriberMoved {
			return subscriberMoved
		}
		return stuck
	case ledger.DoubledMarked, ledger.DoubledUnmarked:
		if c.application == Outbox {
			return c.causeOfRepeatWithID(a)
		}
		return c.causeOfRepeat(a)
	case ledger.OutOfOrder:
		return c.causeOfDisorder(a)
	case ledger.Torn:
		if a.Missing {
			return partialCommit
		}
		return rollbackIgnored
	}
	return neverSent
}

func (c circumstances) causeOfRepeat(a ledger.Anomaly) *Cause {
	isMarked := a.Kind == ledger.DoubledMarked
	switch {
	case isMarked && !a.AfterCommit:
		hadOutage := c.hadOutage(a.Sent, a.Time.Add(noticeTime))
		if c.subscriberMoved && !hadOutage {
			return backlogCopied
		}
		// In a network, a link can break without any client noticing.
		if c.isNetwork || hadOutage {
			return redelivered
		}
		return ackIgnored
	case a.Resent && c.isNetwork:
		return resentElsewhere
	case a.Resent && !a.AfterCommit:
		// After a commit the message was on disk, so the broker must recognise the resend.
		return resentAfterCrash
	case isMarked:
		return commitUndone
	case c.subscriberMoved:
		return subscriberMoved
	case c.isNetwork && c.application == VirtualTopic:
		return copiedTwice
	}
	return unmarkedRepeat
}

// causeOfRepeatWithID is causeOfRepeat for the outbox. A message with an id is on disk before a
// consumer gets it, so a crash does not excuse a second copy.
func (c circumstances) causeOfRepeatWithID(a ledger.Anomaly) *Cause {
	switch {
	case a.Kind == ledger.DoubledMarked && !a.AfterCommit:
		return c.causeOfRepeat(a)
	case c.isNetwork && c.wasSentToSeveral(a.Number):
		return repeatedElsewhere
	}
	return repeatDelivered
}

func (c circumstances) causeOfDisorder(a ledger.Anomaly) *Cause {
	switch {
	case a.Redelivered:
		return redelivered
	case c.isNetwork:
		return routeChanged
	}
	return overtaken
}
