package operate

import "hopwire/internal/manage"

// Roster lists the brokers of a network. The first is the one that was asked.
type Roster struct {
	Brokers manage.List[RosterEntry] `json:"brokers"`
}

// RosterEntry is a broker as it, or one of its peers, describes it. Nothing in it is verified.
type RosterEntry struct {
	ID   string `json:"id"` // "" if only its peer's connector is known
	Name string `json:"name"`
	// Silent says why the broker has not described itself, with the fix. It is "" if it has.
	Silent string `json:"silent,omitempty"`
	// Unmanageable means that it is ActiveMQ, or has never been reached.
	Unmanageable bool `json:"unmanageable,omitempty"`
	// Linked means that it belongs to another cluster: each way to it crosses a connector that
	// hopwire init --link has written.
	Linked bool `json:"linked,omitempty"`
	Presentation
}

// LinkPrefix begins the name of the network connector that hopwire init --link writes.
const LinkPrefix = "link-to-"

// Presentation is what a broker says of itself for a Roster.
type Presentation struct {
	// Console is "" if the broker has no HTTP port, or withholds its address.
	Console     ConsoleURL `json:"console,omitempty"`
	Connections int        `json:"connections"`
	Counts      Counts     `json:"counts"`
}
