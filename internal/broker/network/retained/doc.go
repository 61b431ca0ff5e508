// Package retained stores the topics' retained messages, and shares them with other Hopwire
// brokers. The messages themselves are in the topics' recovery buffers, from which
// new subscribers get them as on a single broker. This package owns their versions, their records
// in the store, and the tombstones of cleared ones.
//
// Terms:
//
//	entry       the state of one topic: its version, and its retained message if any
//	version     orders the retained messages of a topic, on all brokers
//	header      what is stored and sent with a retained message: its version and path
//	tombstone   an entry whose message was cleared
//	copy        a retained message that was published to another broker
//	live copy   the same publication as an ordinary message, for the current subscribers
//	hub, spoke  a broker that has had several peers; a broker whose only peer is a hub
//	interest    a filter of a spoke's subscribers; the hub knows it as a want
//
// # Versions
//
// The broker that a message is published to gives it a version, and the highest version wins
// (header.go). Its time is that of the network: each broker follows the fastest clock that it has
// heard of from trusted peers, so a broker with a slow clock can replace a message that it has
// never seen. A message that is cleared, expires or is dropped leaves a tombstone, which keeps
// older versions from coming back. It lasts while a peer may need it (tombstones.go).
//
// # Who has what
//
// A hub gets and stores everything that may reach it, and passes it on. It needs no routes, and all
// paths of a ring are as good as one. Two brokers that have only each other both act as hubs
// (role.go).
//
// A spoke asks its hub for what its subscribers may read of their filters (interest.go), and caches
// the answers and later changes in memory. The spoke announces the versions of the entries in its
// own store. The hub remembers which spokes store an entry, and sends them the new version, without
// the message, when the entry is replaced.
//
// A broker's own message is paged out only when it has no copy of another's left (paging.go). An
// evicted copy keeps its version, and is fetched again on demand (copies.go). So an entry has a
// message, is evicted, or is a tombstone, and only a tombstone tells a peer that there is no
// message.
//
// A new link starts from nothing: the spoke asks again, and a hub gets the version of each entry,
// in a scan of the table, and requests the messages that it lacks (exchange.go). The commands form
// a stream of frames with a window (stream.go). An entry that changes while it waits for the window
// is sent once.
//
// These are the states of an entry. A higher version replaces any of them with a message or a
// tombstone.
//
//	none --published or learnt--> message --memory is short (a copy)--> evicted
//	 ^                             |   ^                                 |   |
//	 |                  cleared or |   +-------------fetched-------------+   |
//	 |                     dropped v                                         |
//	 +----no peer needs it---- tombstone <------its source has none----------+
//
// A spoke also forgets an entry that is replaced while its subscribers have no interest in it.
//
// # Subscribers
//
// The live copy crosses the bridges like any topic message, so it may arrive before or after the
// retained one, or never. It has the time of its version in Message.Arrival, which ActiveMQ does
// not use. subscriber.go and given.go make sure that a subscriber gets one of the two. An MQTT
// SUBSCRIBE on a spoke waits for the answer (Table.Await), so that it sees the order of a single
// broker. A durable subscription gets a message that is paged out or evicted even if its subscriber
// leaves or the broker restarts first (owed.go).
//
// # Invariants
//
//  1. While a broker has an entry, its version never goes down, and a message that is published
//     there gets a higher one.
//  2. A hub that gets a new version passes it to the hubs, and to the spokes that want it or store
//     an older one, unless they are on its path or their link may not carry it. A hub that is
//     directly linked with the sender gets a change only if that link fails (channels.Table.Relay).
//  3. A spoke hears of a change that was published on its hub only once that is durable.
//  4. A tombstone is kept while a peer may hold an older version.
//  5. An evicted copy is never sent as a tombstone.
//  6. A subscriber of a topic does not get the live copy of a version that it has been given,
//     unless an older live copy has come between. The repeat then has the redelivered flag.
package retained
