package operate

import "hopwire/internal/manage"

// The limits of a BrowseRequest.
const (
	MaxBrowse      = 1000     // messages
	MaxBrowseBytes = 32 << 20 // of their bodies and properties together
)

// BrowseRequest selects one page of a queue's messages, in the order of delivery.
type BrowseRequest struct {
	Queue string
	// Consumed selects the consumed messages that Queue keeps, in the order of their consumption.
	Consumed bool
	// In place of Queue, a request may name a durable subscription, a topic for its retained message,
	// or a job for its scheduled message. The page of the last two has at most one message.
	ClientID, Subscription string
	RetainedOf             string
	Job                    string

	Selector string
	ID       string // a JMSMessageID
	Entry    string // that of a Message
	Offset   int64
	Limit    int // 1 to MaxBrowse
	// BodyBytes is how much of each body is returned. With 0, only its type and length are.
	BodyBytes int
}

// MessagePage is the result of a BrowseRequest.
type MessagePage struct {
	Total  int64  `json:"total"`            // in the queue, whatever the selector
	More   bool   `json:"more"`             // another page follows
	Cutoff string `json:"cutoff,omitempty"` // of a queue; see Shown
	// Consumed repeats that of the request. 0.10.0 refuses a page that does not.
	Consumed bool                 `json:"consumed,omitempty"`
	Items    manage.List[Message] `json:"items"`
}

// Message is a message in a queue.
type Message struct {
	ID string `json:"id"`
	// Entry tells the message apart from others with its id in the same queue.
	Entry string `json:"entry,omitempty"`
	// Consumed is set in the state "consumed". ArrivedMs is then the time of consumption too.
	Consumed *Consumption `json:"consumed,omitempty"`
	// State is "pending", "inFlight", "transacted", "inDoubt" or "consumed". Only a pending message
	// can be moved or deleted. It is "" for a retained, a scheduled or a watched message.
	State               string `json:"state"`
	Destination         string `json:"destination"`
	OriginalDestination string `json:"originalDestination,omitempty"`
	ReplyTo             string `json:"replyTo,omitempty"`
	CorrelationID       string `json:"correlationId,omitempty"`
	Type                string `json:"type,omitempty"`
	GroupID             string `json:"groupId,omitempty"`
	GroupSequence       int32  `json:"groupSequence,omitempty"`
	UserID              string `json:"userId,omitempty"`
	Persistent          bool   `json:"persistent"`
	Priority            int    `json:"priority"`
	Redeliveries        int32  `json:"redeliveries"`
	TimestampMs         int64  `json:"timestampMs"`  // since 1970; 0 if the producer set none
	ArrivedMs           int64  `json:"arrivedMs"`    // since 1970, on this broker
	ExpirationMs        int64  `json:"expirationMs"` // since 1970; 0 is never
	// Origin is set for a dead letter.
	Origin *Origin `json:"origin,omitempty"`
	// Route lists the brokers that have forwarded it, in order.
	Route      manage.List[RouteStep] `json:"route"`
	Properties manage.List[Property]  `json:"properties"`
	Body       Body                   `json:"body"`
}

// Origin says where a dead letter has failed.
type Origin struct {
	Destination string `json:"destination"`
	// ClientID and Subscription name the durable subscription, if it was one.
	ClientID     string `json:"clientId,omitempty"`
	Subscription string `json:"subscription,omitempty"`
}

// RouteStep is a broker in the path of a message.
type RouteStep struct {
	ID   string `json:"id"`
	Name string `json:"name,omitempty"` // "" if this broker does not know it
}

// Property is a property of a message, or an entry of a map or stream body.
type Property struct {
	Name string `json:"name"`
	// Type is "string", "boolean", "byte", "short", "int", "long", "float" or "double". A message
	// that is read may also have "char", "bytes" (in base64), "map", "list" and "null".
	Type  string `json:"type"`
	Value string `json:"value"`
}

// Body is the body of a message, or its beginning.
type Body struct {
	// Type is "text", "bytes", "map", "stream", "object", "blob" or "none".
	Type      string     `json:"type"`
	Length    int        `json:"length"` // in bytes, as stored
	Text      string     `json:"text,omitempty"`
	Bytes     []byte     `json:"bytes,omitempty"`   // of a bytes or object message
	Entries   []Property `json:"entries,omitempty"` // of a map or stream message
	Truncated bool       `json:"truncated,omitempty"`
	Error     string     `json:"error,omitempty"` // why the body or the properties cannot be decoded
}

// SendRequest is a text message that an operator sends. It passes the broker's login and
// authorization as User, like the message of any client.
type SendRequest struct {
	Destination   string     `json:"destination"`
	Text          string     `json:"text"`
	Properties    []Property `json:"properties,omitempty"`
	CorrelationID string     `json:"correlationId,omitempty"`
	Type          string     `json:"type,omitempty"`
	ReplyTo       string     `json:"replyTo,omitempty"`
	GroupID       string     `json:"groupId,omitempty"`
	NonPersistent bool       `json:"nonPersistent,omitempty"`
	Priority      *int       `json:"priority,omitempty"` // 0 to 9; the default is 4
	TimeToLiveMs  int64      `json:"timeToLiveMs,omitempty"`
	User          string     `json:"user,omitempty"`
	Password      string     `json:"password,omitempty"`
}

// SendFileRequest sends the messages of an export, under the same rules as a SendRequest.
type SendFileRequest struct {
	Destination string `json:"destination"`
	File        string `json:"file"` // the content
	User        string `json:"user,omitempty"`
	Password    string `json:"password,omitempty"`
}
