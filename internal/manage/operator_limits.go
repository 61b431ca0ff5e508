package manage

import (
	"context"

	"hopwire/internal/domain/message"
)

// OperatorLimits describes an operator who is not an administrator. Package guard enforces them.
// The JSON goes to the brokers that answer a request for the one that has checked the login.
type OperatorLimits struct {
	// User, Groups and Names are those of the login's message.Principal.
	User   string   `json:"user,omitempty"`
	Groups []string `json:"groups,omitempty"`
	Names  []string `json:"names,omitempty"`
	// Acts means that the operator may send to and manage the destinations that its groups may.
	Acts bool `json:"acts,omitempty"`
	// Blind means that the operator may see no message, whatever its groups.
	Blind bool `json:"blind,omitempty"`
	// Anonymous means that the broker demands logins and the request has none. It may still send a
	// message that comes with a login of its own.
	Anonymous bool `json:"anonymous,omitempty"`
	// Mapped means that the broker that has checked the login has an authorizationPlugin.
	Mapped bool `json:"mapped,omitempty"`
}

// Principal returns the operator as a user of the authorization map.
func (l *OperatorLimits) Principal() *message.Principal {
	return &message.Principal{User: l.User, Groups: l.Groups, Names: l.Names}
}

// Hides reports whether some messages may be hidden from the operator. l may be nil.
func (l *OperatorLimits) Hides() bool { return l != nil && (l.Blind || l.Mapped) }

// LoginNeeded is the refusal of an operator who is OperatorLimits.Anonymous.
const LoginNeeded = "this broker demands logins, so messages and changes need the name and the" +
	" password of one of its users"

type limitsKey struct{}

// WithLimits marks a request as that of an operator who is not an administrator. It is also
// ReadOnly, so every change is refused unless package guard permits it.
func WithLimits(ctx context.Context, l *OperatorLimits) context.Context {
	ctx = context.WithValue(ctx, limitsKey{}, l)
	switch {
	case l.Anonymous:
		return ReadOnlyBecause(ctx, LoginNeeded)
	case l.Acts:
		return ReadOnlyBecause(ctx, "this needs a user with the admin role")
	}
	return ReadOnly(ctx)
}

// LimitsOf returns the value of WithLimits, or nil for an administrator.
func LimitsOf(ctx context.Context) *OperatorLimits {
	l, _ := ctx.Value(limitsKey{}).(*OperatorLimits)
	return l
}

// MayAct is like MayChange, but also accepts an operator who may change some destinations.
func MayAct(ctx context.Context) error {
	if l := LimitsOf(ctx); l != nil && l.Acts {
		return nil
	}
	return MayChange(ctx)
}

// Permitted undoes ReadOnly, for one change that package guard has checked.
func Permitted(ctx context.Context) context.Context {
	return context.WithValue(ctx, readOnlyKey{}, nil)
}
