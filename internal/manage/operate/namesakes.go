package operate

import (
	"context"

	"hopwire/internal/manage"
)

// Namesakes are one broker's part of comparing the durable subscriptions that have the same client
// id and name on several brokers. Package allbrokers makes the comparison.
type Namesakes interface {
	// DurableUse says when a durable subscription was last used, and what it has delivered.
	DurableUse(ctx context.Context, clientID, name string) (*DurableUse, error)
	// CompareDurable reads a subscription's messages, and counts those that its namesakes have not
	// consumed. With Remove it is a change.
	CompareDurable(ctx context.Context, c DurableComparison) (*DurableCompared, error)
}

// DurableUse describes a durable subscription to the brokers of its namesakes.
type DurableUse struct {
	Destination string `json:"destination"`
	Size        int64  `json:"size"`
	Cutoff      string `json:"cutoff"`
	Connected   bool   `json:"connected"`
	// UnusedMs is how long it has had no consumer. With UnusedAtLeast, the broker has started since.
	UnusedMs      int64    `json:"unusedMs"`
	UnusedAtLeast bool     `json:"unusedAtLeast,omitempty"`
	Consumed      Consumed `json:"consumed"`
}

// Consumed is what a broker remembers of the messages that a subscriber has consumed.
type Consumed struct {
	// Hashes is an encoded audit.Digest.
	Hashes []byte `json:"hashes,omitempty"`
	// ForgottenMs, if set, says how long ago the subscriber may last have consumed another message.
	ForgottenMs *int64 `json:"forgottenMs,omitempty"`
}

// DurableComparison is the request of CompareDurable.
type DurableComparison struct {
	ClientID string `json:"clientId" maxLength:"65535"`
	Name     string `json:"name" maxLength:"65535"`
	// Cutoff is that of the subscription's DurableUse. Later messages are not compared.
	Cutoff    string     `json:"cutoff" maxLength:"1000"`
	Namesakes []Consumed `json:"namesakes,omitempty" maxItems:"10000"`
	// Remove deletes the subscription if its namesakes have consumed all messages, and else fails.
	Remove bool `json:"remove,omitempty"`
}

// DurableCompared is the result of CompareDurable.
type DurableCompared struct {
	Unconsumed int64 `json:"unconsumed"` // the messages that no namesake has consumed
	Unknown    int64 `json:"unknown"`    // those for which a namesake does not remember that
	// Refusal says what a deletion could lose, or is "".
	Refusal string          `json:"refusal,omitempty"`
	Removed *manage.Removed `json:"removed,omitempty"`
}
