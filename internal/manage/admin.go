package manage

import (
	"context"

	"hopwire/internal/bridge"
	"hopwire/internal/broker/admin"
	"hopwire/internal/domain/message"
)

type operatorKey struct{}

// WithOperator records in ctx the user and process that made a request, for the log.
func WithOperator(ctx context.Context, who string) context.Context {
	return context.WithValue(ctx, operatorKey{}, who)
}

// Operator returns the value set by WithOperator, or "".
func Operator(ctx context.Context) string {
	who, _ := ctx.Value(operatorKey{}).(string)
	return who
}

type readOnlyKey struct{}

// ReadOnly marks a request as that of an operator who may change nothing.
func ReadOnly(ctx context.Context) context.Context {
	return ReadOnlyBecause(ctx, "this login is read-only; a change needs a user with the admin role,"+
		" or with the role hopwire-operator for the user's own destinations")
}

// ReadOnlyBecause is ReadOnly with another text for the refusal.
func ReadOnlyBecause(ctx context.Context, why string) context.Context {
	return context.WithValue(ctx, readOnlyKey{}, why)
}

// MayChange returns an error of kind Denied in a context of ReadOnly.
func MayChange(ctx context.Context) error {
	if why, readOnly := ctx.Value(readOnlyKey{}).(string); readOnly {
		return message.Errorf(message.Denied, "%s", why)
	}
	return nil
}

// The actions of operate.Changes.ChangeConnector.
const (
	StartConnector  = "start"
	StopConnector   = "stop"
	AddConnector    = "add"
	RemoveConnector = "remove"
)

// Purged is the result of purging a queue. It counts the dropped and the remaining messages.
type Purged struct {
	Dropped    int64 `json:"dropped"`
	InFlight   int64 `json:"inFlight"`   // delivered and not yet acknowledged
	Transacted int64 `json:"transacted"` // in open and prepared transactions
	InDoubt    int64 `json:"inDoubt"`    // a peer may have them
	Parked     int   `json:"parkedSends"`
	Scheduled  int64 `json:"scheduled,omitempty"` // they arrive when they are due
}

// Removed is the result of removing a destination or a durable subscription.
type Removed struct {
	Dropped int64  `json:"dropped"`
	InDoubt int64  `json:"inDoubt"` // the part of Dropped that a peer may have
	Remark  string `json:"remark,omitempty"`
}

// FromPurged converts the core's result of a purge.
func FromPurged(p admin.Purged) *Purged {
	return &Purged{Dropped: p.Dropped, InFlight: p.InFlight, Transacted: p.Transacted,
		InDoubt: p.InDoubt, Parked: p.BlockedSends, Scheduled: p.Scheduled}
}

// FromRemoved converts the core's result of a removal.
func FromRemoved(r admin.Removed) *Removed {
	return &Removed{Dropped: r.Dropped, InDoubt: r.InDoubt, Remark: r.Remark}
}

// Adopted names the bridge that now forwards an orphaned network durable subscription.
type Adopted struct {
	Size      int64  `json:"size"` // messages in the subscription
	Connector string `json:"connector"`
	Peer      string `json:"peer"`
}

// MarkOrphans sets Subscription.Orphaned for the given orphans.
func (s *Status) MarkOrphans(orphans []bridge.Orphan) {
	byKey := map[[2]string]*bridge.Orphan{}
	for i := range orphans {
		byKey[[2]string{orphans[i].ClientID, orphans[i].Name}] = &orphans[i]
	}
	for i := range s.Subscriptions {
		x := &s.Subscriptions[i]
		if o := byKey[[2]string{x.ClientID, x.Name}]; o != nil {
			x.Orphaned, x.Peer = o.Why, o.PeerName
		}
	}
}
