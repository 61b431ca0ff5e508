package manage

// Limit is something that can run out, with its use.
type Limit struct {
	Name    string `json:"name"`
	Title   string `json:"title"`             // Name in words
	Subject string `json:"subject,omitempty"` // the connector, user, destination or policy
	Setting string `json:"setting,omitempty"` // that an operator can raise
	Unit    string `json:"unit"`              // "bytes" or "count"
	Used    int64  `json:"used"`
	Limit   int64  `json:"limit"` // above 0
	// User is the largest user, and UserUsed its part of Used.
	User     string `json:"user,omitempty"`
	UserUsed int64  `json:"userUsed,omitempty"`
	// FullInMs is when the limit will be reached, if its use has been growing steadily.
	FullInMs int64 `json:"fullInMs,omitempty"`
	// Severity and Advice are those of its finding, if it needs attention.
	Severity string  `json:"severity,omitempty"`
	Advice   *Advice `json:"advice,omitempty"`
	// FilledBy is the destination with the most messages, if messages are what uses the limit up.
	FilledBy string `json:"filledBy,omitempty"`
	// Commands are the command lines in the fix that must be given a broker in a network.
	Commands []string `json:"commands,omitempty"`
}

// The values of Limit.Unit.
const (
	InBytes = "bytes"
	InCount = "count"
)
