package operate

import (
	"context"
	"net"

	"hopwire/internal/manage"
)

// Queries are the requests that change nothing.
type Queries interface {
	// Overview returns the state of the broker without its long lists.
	Overview(ctx context.Context) (*Overview, error)
	// PartialStatus returns the status without its limits, and with only the list items that q names.
	// It is as cheap on a large broker as on a small one.
	PartialStatus(ctx context.Context, q StatusQuery) (*manage.Status, error)
	// Counts returns the Counts of Overview alone.
	Counts(ctx context.Context) (*Counts, error)
	// Destinations returns one page of the queues and topics.
	Destinations(ctx context.Context, q DestinationQuery) (*DestinationPage, error)
	// DestinationKeys returns this broker's part of a query to several brokers; see MergeKeys.
	DestinationKeys(ctx context.Context, q DestinationQuery) (*Keys, error)
	// Describe returns those of some destinations that exist. The names are as Keys has them.
	Describe(ctx context.Context, names []string) (*DestinationPage, error)
	// Destination returns one queue, or a topic given as topic://NAME.
	Destination(ctx context.Context, name string) (*Destination, error)
	// Explain reports why a queue's messages, or one of them, are waiting. The error is of kind
	// NotFound if the queue or the message does not exist.
	Explain(ctx context.Context, queue, messageID string) (*manage.Explanation, error)
	// Durables lists the durable subscriptions.
	Durables(ctx context.Context) (manage.List[manage.Subscription], error)
	// Browse returns one page of a queue's messages, including those in flight. It waits for
	// memory, which the page holds until ctx ends.
	Browse(ctx context.Context, r BrowseRequest) (*MessagePage, error)
	// Events returns the remembered events whose sequence is above after, oldest first.
	Events(ctx context.Context, after int64) (manage.List[Event], error)
	// History returns samples and incidents of the last 24 hours. The error is of kind NotFound for a
	// destination or bridge that does not exist and has left nothing in the history.
	History(ctx context.Context, q HistoryQuery) (*History, error)
}

// StatusQuery names what a partial status lists. Each name may be "".
type StatusQuery struct {
	Destination            string // written KIND://NAME; its reasons for waiting are left out
	ClientID, Subscription string // of a durable subscription
	Bridges                bool   // list the bridges, without their backlogs
}

// Changes are the requests that change a broker. They are logged with manage.Operator, and fail
// with an error of kind Denied in a context of manage.ReadOnly, unless package guard permits them.
type Changes interface {
	// Decide commits or rolls back a prepared transaction without its transaction manager. The error
	// is of kind NotFound if there is none with that id.
	Decide(ctx context.Context, xid string, commit bool) error
	// ChangeConnector starts, stops or removes the network connectors with the name in target. To add
	// a connector, target holds its XML element, and the result has the notices about it.
	ChangeConnector(ctx context.Context, action, target string) ([]string, error)
	// Purge durably deletes the waiting messages of a queue. A cutoff that is not "" spares those
	// that have arrived after it.
	Purge(ctx context.Context, queue, cutoff string) (*manage.Purged, error)
	// Remove durably deletes an unused destination. If the destination is in use, an error of kind
	// IllegalState names the user. It also fails if a message has arrived after the cutoff.
	Remove(ctx context.Context, destination, cutoff string) (*manage.Removed, error)
	// RemoveDurable durably deletes a durable subscription whose subscriber is offline.
	RemoveDurable(ctx context.Context, clientID, name string) (*manage.Removed, error)
	// AdoptDurable makes the bridge to peer forward an orphaned network durable subscription. An empty
	// peer means the subscription's original peer.
	AdoptDurable(ctx context.Context, clientID, name, peer string) (*manage.Adopted, error)
	// Create adds a queue, or a topic given as topic://NAME, unless it exists.
	Create(ctx context.Context, destination string) error
	// Send sends a message, and returns its id when the broker has confirmed it.
	Send(ctx context.Context, r SendRequest) (string, error)
	// SendFile checks the messages of an export, sends them in order and counts them. An error says
	// how many were sent before it.
	SendFile(ctx context.Context, r SendFileRequest) (int, error)
	// RemoveJob durably deletes the scheduled message with that scheduledJobId.
	RemoveJob(ctx context.Context, id string) error
	// RemoveJobs durably deletes the scheduled messages that are due from fromMs to toMs since 1970,
	// and counts them.
	RemoveJobs(ctx context.Context, fromMs, toMs int64) (int64, error)
	// AsClient returns a context for Dial and SetExpendable, if the operator may send to a destination
	// or, with consumes, take messages from it.
	AsClient(ctx context.Context, destination string, consumes bool) (context.Context, error)
	// Dial opens an OpenWire connection to the broker within the process.
	Dial(ctx context.Context) (net.Conn, error)
	// SetExpendable says whether the broker closes such a connection before its topic backlogs are
	// spilled or block a producer. isOpen is false if the connection has ended.
	SetExpendable(ctx context.Context, clientID string, on bool) (isOpen bool, err error)
}
