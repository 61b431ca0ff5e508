package operate

import (
	"context"
	"io"

	"hopwire/internal/manage"
)

// Searches are the queries that read a whole queue. Cancelling ctx stops them.
type Searches interface {
	// Search counts, lists and groups the matching messages. Meanwhile it calls progress, which may
	// be nil, a few times a second with the result so far, which has no groups.
	Search(ctx context.Context, r SearchRequest, progress func(*SearchResult)) (*SearchResult, error)
	// Export writes the matching messages in the format of package export. It ignores r.Limit.
	Export(ctx context.Context, r SearchRequest, w io.Writer) error
}

// The limits of a search.
const (
	MaxGrepBytes = 1000
	MaxGroups    = 1000
)

// MessageFilter has the conditions that a selector cannot express. The zero value matches all.
type MessageFilter struct {
	// Grep is a text that the body must contain.
	Grep       string `json:"grep,omitempty"`
	IgnoreCase bool   `json:"ignoreCase,omitempty"`
	// Group is the ID of a DeadLetterGroup.
	Group string `json:"group,omitempty"`
	// Origin selects the dead letters of a destination, such as queue://ORDERS.
	Origin string `json:"origin,omitempty"`
	// MaxSequence, from a SearchResult, leaves out the messages that have arrived since that search.
	MaxSequence int64 `json:"maxSequence,omitempty"`
}

// Shown narrows a request to the messages that an operator has seen. The zero value selects all.
type Shown struct {
	// Entries has the Entry of each message. Unlike an id, that belongs to one message of a queue.
	Entries []string `json:"entries,omitempty"`
	// Cutoff, from a query, leaves out the messages that have arrived since that query.
	Cutoff string `json:"cutoff,omitempty"`
}

// SearchRequest selects the messages of a queue that meet all its conditions.
type SearchRequest struct {
	Queue    string
	Consumed bool // the consumed messages that Queue keeps, in place of the waiting ones
	Selector string
	IDs      []string // nil for any
	MessageFilter
	Shown
	Limit int // how many of them are listed: 0 to MaxBrowse
}

// SearchResult is the result of a search, or its progress.
type SearchResult struct {
	Total    int64 `json:"total"` // messages in the queue at the start
	Examined int64 `json:"examined"`
	Matched  int64 `json:"matched"`
	// Unreadable counts the bodies that are damaged or inflate beyond MaxBrowseBytes. They do not
	// match.
	Unreadable int64  `json:"unreadable"`
	Cutoff     string `json:"cutoff,omitempty"` // see Shown
	// MaxSequence is the highest brokerSequenceId among the matches.
	MaxSequence int64              `json:"maxSequence"`
	Items       manage.List[Match] `json:"items"`
	// Groups has the matches that have an origin or a cause, with the largest group first.
	Groups manage.List[DeadLetterGroup] `json:"groups"`
	// Ungrouped counts the matches that would be in further groups than MaxGroups.
	Ungrouped int64 `json:"ungrouped"`
	Consumed  bool  `json:"consumed,omitempty"` // as in MessagePage
}

// Match is a message that a search has found.
type Match struct {
	ID        string       `json:"id"`
	Entry     string       `json:"entry,omitempty"` // as in Message
	State     string       `json:"state"`           // as in Message
	ArrivedMs int64        `json:"arrivedMs"`
	Priority  int          `json:"priority"`
	BodyType  string       `json:"bodyType"`
	Length    int          `json:"length"`             // of the body in bytes, as stored
	Consumed  *Consumption `json:"consumed,omitempty"` // as in Message
	Origin    *Origin      `json:"origin,omitempty"`   // as in Message
	// Before, Text and After are an excerpt of the body, in which Text is the first occurrence of
	// Grep. Without Grep, After is the beginning of the body.
	Before string `json:"before"`
	Text   string `json:"text"`
	After  string `json:"after"`
}

// DeadLetterGroup is the dead letters that came from one destination for one cause.
type DeadLetterGroup struct {
	// ID depends only on Origin and Cause, so it is the same on every broker.
	ID     string `json:"id"`
	Origin string `json:"origin"`
	// Cause is the start of the property dlqDeliveryFailureCause, with # for each word with a digit.
	Cause    string `json:"cause"`
	Count    int64  `json:"count"`
	NewestMs int64  `json:"newestMs"` // the latest arrival on this broker, since 1970
}
