// Package virtualqueues keeps the queues of virtual topics on all brokers of a network. Its Table
// owns the states of those queues, and stores them. After Start, it listens to destinations,
// consumers and channels.
//
// Terms:
//
//	state  whether a queue exists or is deleted, and the time of that change
//	use    a consumer that opens or closes, which advances the time of its queue's state
//
// A virtual topic feeds only the queues that exist on the publisher's broker. With roamingClients,
// such a queue therefore exists on every broker, whether it has a consumer or not, and deleting it
// on one broker deletes it on all.
//
// Neighbours tell each other the state of these queues when a link opens, and then each change.
// The later state wins. A deleted queue's state is kept, or a broker that was away would bring the
// queue back. A broker that still uses the queue answers a deletion with a later state of its own.
//
// A queue's cached selectors (virtualSelectorCacheBrokerPlugin) travel with its state, even if that
// state loses. Each broker adds them to its own. With singleSelectorPerDestination, the selectors
// that have changed last replace the earlier ones.
//
// Without roamingClients, a queue exists only on the brokers whose messages may reach its
// consumers, and a deletion destroys no other broker's messages (homes.go). A queue that fills a
// broker where it has never had a consumer is forwarded to a broker where it has (offload.go).
package virtualqueues
