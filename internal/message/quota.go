package message

// Quota is how many producers and consumers one connection may have open. Those of advisories count
// and are never refused, as with ActiveMQ.
type Quota struct{ Producers, Consumers int }
