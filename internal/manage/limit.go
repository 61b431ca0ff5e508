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
	Commands *CommandLines `json:"commands,omitempty"`
}

// CommandLines are held by a pointer, because programs may compare the structs that contain them.
type CommandLines []string

// NewCommandLines returns nil if there are no lines.
func NewCommandLines(lines []string) *CommandLines {
	if len(lines) == 0 {
		return nil
	}
	return new(CommandLines(lines))
}

// All returns the lines. It may be called on nil.
func (c *CommandLines) All() []string {
	if c == nil {
		return nil
	}
	return *c
}

// The values of Limit.Unit.
const (
	InBytes = "bytes"
	InCount = "count"
)
