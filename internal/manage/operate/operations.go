// Package operate declares the operations of the management model, and has the types that package
// hopwire does not export: clients and jobs, actions on messages, health, and the map of a network.
package operate

import (
	"context"
	"errors"
	"io"

	"hopwire/internal/broker/admin"
	"hopwire/internal/broker/inspect"
	"hopwire/internal/manage"
)

// Subject is a broker that can be managed, whether or not it has started.
type Subject interface {
	// Presence answers at once, without involving the broker's loop.
	Presence() *manage.Presence
	// Status returns a snapshot of the broker.
	Status(ctx context.Context) (*manage.Status, error)
	// Report returns the files for a bug report, also if the loop hangs. A read-only operator is
	// refused.
	Report(ctx context.Context, q ReportQuery) (*Report, error)
	// Stop begins a clean stop.
	Stop()
	// Operations fails while the broker is waiting to start.
	Operations() (Operations, error)
}

// Operations are the lists and actions of a broker that has started.
type Operations interface {
	Queries
	Searches
	Watching
	Changes
	Tuning
	Network
	Membership
	Access
	MBeans
	Namesakes
	// Backup writes a backup of the store as it is now; see package backup.
	Backup(ctx context.Context, w io.Writer) error
	// Clients lists the connections, consumers and producers.
	Clients(ctx context.Context) (*Clients, error)
	// Jobs lists the first MaxJobs scheduled messages of the destinations that match a pattern, or of
	// all if it is "".
	Jobs(ctx context.Context, destination string) (manage.List[Job], error)
	// CloseConnection closes the connection with that client id or connection id.
	CloseConnection(ctx context.Context, id string) error
	// Pause stops or resumes the deliveries of a queue.
	Pause(ctx context.Context, queue string, paused bool) error
	// Apply deletes, moves, copies or retries messages of a queue, and returns when that is durable.
	// Meanwhile it calls progress, which may be nil, a few times a second. Cancelling ctx stops it. A
	// result that comes with an error counts what was done before.
	Apply(ctx context.Context, r MessageRequest, progress func(Applied)) (*Applied, error)
}

// Clients are the connections of a broker, with their consumers and producers.
type Clients struct {
	Broker      string                  `json:"broker"`
	Connections manage.List[Connection] `json:"connections"`
	Consumers   manage.List[Consumer]   `json:"consumers"`
	Producers   manage.List[Producer]   `json:"producers"`
	// Watchers are apart from Consumers, because the views that imitate ActiveMQ leave them out.
	Watchers []Consumer `json:"watchers,omitempty"`
}

// Client identifies a connection.
type Client struct {
	ClientID string `json:"clientId"`
	User     string `json:"user"`
	Address  string `json:"address"`
}

// Connection is a client's connection, or one that a peer has opened for its bridge.
type Connection struct {
	ID string `json:"id"`
	Client
	Connector      string `json:"connector"`
	Protocol       string `json:"protocol"` // OpenWire, STOMP, MQTT or AMQP
	TLS            bool   `json:"tls"`
	Failover       bool   `json:"failover"`
	Peer           string `json:"peer,omitempty"`   // the broker whose bridge it is
	Member         string `json:"member,omitempty"` // the slave that relays it
	SinceMs        int64  `json:"sinceMs"`
	Consumers      int    `json:"consumers"`
	Watchers       int    `json:"watchers,omitempty"`
	Producers      int    `json:"producers"`
	Unacknowledged int64  `json:"unacknowledged"`
	// Sent counts the messages from the client, and Delivered those to it. InPerSecond and
	// OutPerSecond are their rates in the last seconds.
	Sent         int64   `json:"sent"`
	Delivered    int64   `json:"delivered"`
	InPerSecond  float64 `json:"inPerSecond"`
	OutPerSecond float64 `json:"outPerSecond"`
}

// Consumer is a consumer, a queue browser or a watcher.
type Consumer struct {
	ID string `json:"id"`
	Client
	Destination    string `json:"destination"`
	Selector       string `json:"selector,omitempty"`
	Subscription   string `json:"subscription,omitempty"` // the name of its durable subscription
	Browser        bool   `json:"browser"`
	Watcher        bool   `json:"watcher,omitempty"`
	Exclusive      bool   `json:"exclusive"`
	Slow           bool   `json:"slow"`
	NoLocal        bool   `json:"noLocal,omitempty"`
	Retroactive    bool   `json:"retroactive,omitempty"`
	Priority       int8   `json:"priority,omitempty"`
	Prefetch       int    `json:"prefetch"`
	Unacknowledged int64  `json:"unacknowledged"`
	Pending        int64  `json:"pending"` // topic messages that wait for it
	Dispatched     int64  `json:"dispatched"`
	Acknowledged   int64  `json:"acknowledged"`
}

// Producer is a producer.
type Producer struct {
	ID string `json:"id"`
	Client
	Destination string `json:"destination"` // "" if each message names its own
	WindowBytes int64  `json:"windowBytes"` // producerWindowSize; 0 is none
	Sent        int64  `json:"sent"`
}

// AddWatchers converts the core's list of watchers, and counts them for their connections.
func (all *Clients) AddWatchers(watchers []inspect.Watcher) {
	byConnection := map[string]int{}
	for i := range watchers {
		w := &watchers[i]
		byConnection[string(w.Client.ID)]++
		who := Client{ClientID: w.Client.ClientID, User: w.Client.User, Address: w.Client.Remote.Address}
		all.Watchers = append(all.Watchers, Consumer{ID: w.ID, Client: who, Watcher: true,
			Destination: w.Destination.String(), Selector: w.Selector, Dispatched: w.Shown,
			Unacknowledged: w.Unread, Acknowledged: w.Shown - w.Unread})
	}
	for i := range all.Connections {
		all.Connections[i].Watchers = byConnection[all.Connections[i].ID]
	}
}

// FromClients converts the core's list of connections. broker is the broker's name.
func FromClients(broker string, clients []inspect.Client) *Clients {
	out := &Clients{Broker: broker}
	for i := range clients {
		c := &clients[i]
		who := Client{ClientID: c.ClientID, User: c.User, Address: c.Remote.Address}
		x := Connection{ID: string(c.ID), Client: who, Connector: c.Remote.Connector,
			Member:   c.Remote.Member,
			Protocol: string(c.Remote.Protocol), TLS: c.Remote.TLS, Failover: c.Failover, Peer: c.Peer,
			SinceMs: c.Since.Milliseconds(), Sent: c.Sent, Delivered: c.Delivered,
			InPerSecond: c.InPerSecond, OutPerSecond: c.OutPerSecond,
			Consumers: len(c.Consumers), Producers: len(c.Producers)}
		for j := range c.Consumers {
			k := &c.Consumers[j]
			x.Unacknowledged += k.InFlight
			out.Consumers = append(out.Consumers, Consumer{ID: k.Info.ID.String(), Client: who,
				Destination: k.Info.Destination.String(), Selector: k.Info.Selector,
				Subscription: k.Info.SubscriptionName, Browser: k.Info.Browser,
				Exclusive: k.Info.Exclusive, Slow: k.Slow, Prefetch: k.Prefetch,
				NoLocal: k.Info.NoLocal, Retroactive: k.Info.Retroactive, Priority: k.Info.Priority,
				Unacknowledged: k.InFlight, Pending: k.Pending, Dispatched: k.Dispatched,
				Acknowledged: k.Acknowledged})
		}
		for _, p := range c.Producers {
			out.Producers = append(out.Producers, Producer{ID: p.ID.String(), Client: who,
				Destination: nameOf(p.Destination), WindowBytes: int64(p.WindowSize), Sent: p.Sent})
		}
		out.Connections = append(out.Connections, x)
	}
	return out
}

// ErrUnknownOption means that a broker of an earlier release has refused a request, because it does
// not know one of the fields.
var ErrUnknownOption = errors.New("the broker's version of Hopwire lacks an option of this request")

// Action is the operation of a MessageRequest.
type Action string

// The actions.
const (
	Delete Action = "delete"
	Move   Action = "move"
	Copy   Action = "copy"
	Retry  Action = "retry" // move each message back to its queue or durable subscription
)

// MaxMessageIDs limits MessageRequest.IDs.
const MaxMessageIDs = 10_000

// The bounds of MessageRequest.Rate.
const (
	MinRate = 1.0 / 3600
	MaxRate = 1_000_000
)

// IsRate reports whether a number of messages per second is between one an hour and MaxRate.
func IsRate(perSecond float64) bool { return MinRate <= perSecond && perSecond <= MaxRate }

// MessageRequest applies an action to the messages of a queue that match all its conditions.
type MessageRequest struct {
	Action   Action   `json:"action"`
	Queue    string   `json:"queue"`
	To       string   `json:"to,omitempty"` // for Move and Copy
	Selector string   `json:"selector,omitempty"`
	IDs      []string `json:"ids,omitempty"`
	Limit    int64    `json:"limit,omitempty"` // at most this many; 0 is all
	// Consumed makes Copy replay the consumed messages that Queue keeps. To may then be Queue.
	Consumed bool `json:"consumed,omitempty"`
	// Force makes Move send messages to a topic even if no subscriber is known to select them,
	// provided that a bridge leads to subscribers that may.
	Force bool `json:"force,omitempty"`
	// Rate limits Move, Copy and Retry to that many messages per second; 0 is no limit.
	Rate float64 `json:"rate,omitempty"`
	// DryRun changes nothing. The result counts what the action would do now.
	DryRun bool `json:"dryRun,omitempty"`
	// Begin makes Move, Copy or Retry change nothing, and return the Position of its first step. A
	// request with that Position and the same conditions, apart from Cutoff and Limit, runs the step.
	Begin    bool   `json:"begin,omitempty"`
	Position string `json:"position,omitempty"`
	MessageFilter
	Shown
	// IncludeDelivered makes Delete and Copy also apply to the messages that consumers hold, as
	// ActiveMQ's MBeans do. The JSON API cannot set it.
	IncludeDelivered bool `json:"-"`
}

// Applied is the progress or the result of a MessageRequest.
type Applied struct {
	Total    int64 `json:"total"` // messages in the queue at the start
	Examined int64 `json:"examined"`
	Done     int64 `json:"done"`
	// These count the selected messages that stayed in the queue.
	InFlight   int64 `json:"inFlight"`
	Transacted int64 `json:"transacted"`
	InDoubt    int64 `json:"inDoubt"`
	NotRetried int64 `json:"notRetried"` // from no other queue and no durable subscription
	// Rejected counts those that no selector at the target matches.
	Rejected int64 `json:"rejected,omitempty"`
	// Unreadable counts the bodies that could not be searched; see SearchResult.
	Unreadable int64 `json:"unreadable,omitempty"`

	// Position is that of the next step, or "" if none follows. The progress of a step has one only
	// just before an error, if its counts are durable. Remaining counts the messages from there on.
	Position  string `json:"position,omitempty"`
	Remaining int64  `json:"remaining,omitempty"`
	// Gone counts the messages that Begin has counted, and that have left the queue since.
	Gone int64 `json:"gone,omitempty"`
	// Repeated counts the copies with the redelivered flag, which an earlier request may have made.
	Repeated int64 `json:"repeated,omitempty"`
}

// FromResult converts the core's result.
func FromResult(r admin.Result) Applied {
	return Applied{Total: r.Total, Examined: r.Examined, Done: r.Done, InFlight: r.InFlight,
		Transacted: r.Transacted, InDoubt: r.InDoubt, NotRetried: r.NotRetried, Rejected: r.Rejected,
		Position: r.Next.String(), Remaining: r.Remaining, Gone: r.Gone, Repeated: r.Repeated}
}
