package message

// Principal is an authenticated user with its groups.
type Principal struct {
	User   string
	Groups []string
}

// Quota limits the producers and consumers of one connection. As in ActiveMQ, those on advisory
// topics are counted but never refused.
type Quota struct{ Producers, Consumers int }
