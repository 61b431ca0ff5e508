package network

// Answer is a broker's answer for --clients, as it tells its peers. It is "" if the attribute
// roamingClients decides instead. Such a broker may differ from its peers on purpose.
type Answer string

// The answers.
const (
	AnyBroker Answer = "any-broker"
	OwnBroker Answer = "own-broker"
	NoAnswer  Answer = "none"
)
