package operate

import "hopwire/internal/manage"

// MaxEvents is how many events a broker remembers.
const MaxEvents = 1000

// Event is a line of the broker's log, of level INFO or above.
type Event struct {
	Sequence int64              `json:"sequence"` // from 1, since the broker's start
	TimeMs   int64              `json:"timeMs"`   // since 1970
	Level    string             `json:"level"`    // "INFO", "WARN" or "ERROR"
	Text     string             `json:"text"`
	Fields   manage.List[Field] `json:"fields"`
}

// Field is a detail of an event, such as "reason", "destination", "bridge" or "by".
type Field struct {
	Name  string `json:"name"`
	Value string `json:"value"`
}

// MemberLog is a Subject that may be a slave of a replicated group. Its master may have been
// restarted since an outage, and then has no line about that outage.
type MemberLog interface {
	// MemberEvents returns the slave's own lines about its group, none of which quotes a message.
	MemberEvents() manage.List[Event]
}
