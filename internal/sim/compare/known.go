package compare

// KnownDifference is a way in which a network with roamingClients is not one broker.
type KnownDifference struct {
	Name string
	Text string // as the manual shows it
}

// The known differences. The comparison makes an exception for each, where it names it.
var (
	producerOrder = KnownDifference{"order",
		"A queue's messages may overtake each other, unless they are in one group or the queue has an" +
			" exclusive consumer. If a link or a broker fails, only a group's messages from one connection" +
			" keep their order. A topic's messages may overtake each other if they come from different" +
			" connections, or in a loop of connectors with TTLs."}
	earlyMessage = KnownDifference{"early message",
		"A new subscription may get a message that was still on its way between brokers."}
	tempNews = KnownDifference{"temporary queue",
		"Other brokers hear after the delay of the links that a temporary queue is deleted, and" +
			" after a fault within two minutes. Until then they confirm and drop sends to it."}
	outage = KnownDifference{"outage",
		"A broker that is down keeps its messages and jobs until it returns. Later messages overtake" +
			" them. Its jobs cannot be changed meanwhile, nor can its durable subscriptions if the" +
			" connectors have TTLs. A durable" +
			" subscriber that moves while a broker or a link is down can get the waiting messages late."}
	rerouting = KnownDifference{"rerouting",
		"Non-durable subscribers can miss the messages that are under way when a link or a broker" +
			" fails. A temporary queue misses only those that a broker holds when it stops."}
	markedRepeat = KnownDifference{"flagged repeat",
		"After a lost connection, a message may come again, with the redelivered flag. One broker does" +
			" that too, but with other messages. So may an early message in a new queue of a virtual" +
			" topic. A consumer that closes after a failover can leave its prefetched messages flagged." +
			" After a durable subscriber has moved during a fault, new messages can be flagged if their" +
			" producer's clock is behind a broker's."}
	lostDisk = KnownDifference{"lost disk",
		"The messages that were on a lost disk alone are lost. If the connectors have TTLs, so is a" +
			" durable subscription whose subscriber was last there, until that subscribes again."}
	restore = KnownDifference{"restore",
		"A restored backup brings back its messages and subscriptions, also those that have gone" +
			" since. A message that has left the broker and come back since the backup can be lost."}
	distantSelector = KnownDifference{"distant selector",
		"A broker knows the selectors of durable subscribers only on its neighbours. If a message" +
			" expires because of a slow link, it becomes a dead letter even if the subscribers further" +
			" away do not select it."}
	browser = KnownDifference{"browser", "A browser sees only its own broker's part of a queue."}
	local   = KnownDifference{"local state",
		"Statistics, advisories and limits belong to each broker. A retroactive durable subscription" +
			" recovers only what its own broker has kept."}
	delay = KnownDifference{"delay",
		"A confirmed message needs the time of the links to reach another broker. So a consumer that" +
			" keeps calling receiveNoWait may not find the message at once."}
	xa = KnownDifference{"XA", "An XA branch stays on the broker that has prepared it."}
)

// KnownDifferences lists them all. The generated programs do not meet those from browser on, which
// come from the tests with real clients behind a load balancer.
var KnownDifferences = []KnownDifference{producerOrder, earlyMessage, tempNews, outage, rerouting,
	markedRepeat, lostDisk, restore, distantSelector, browser, local, delay, xa}
