package message

import "time"

// Principal is an authenticated user with its groups.
type Principal struct {
	User   string
	Groups []string
	// Names are the user's names according to the JAAS login modules. User differs from them after a
	// certificate login, where it is the certificate's subject.
	Names []string
	// NoGroups says why the user's token has brought no groups, for the text of a refusal. It is ""
	// if the token has, and after another kind of login.
	NoGroups string
	// Guest means that only a guest module has admitted the login, whatever its credentials.
	Guest bool
	// Expires is the end of the token that the user has logged in with, or zero after another kind of
	// login. The broker then closes the connection.
	Expires time.Time
	// Outdated reports whether the user has been removed or has left a group since the login. The
	// broker then closes the connection. It does not block, and may be nil.
	Outdated func() bool
	// PasswordChanged reports whether the password of the login is no longer the user's. It does not
	// block, and may be nil.
	PasswordChanged func() bool
}

// IsOutdated calls Outdated, if there is one.
func (p *Principal) IsOutdated() bool { return p.Outdated != nil && p.Outdated() }

// Quota limits the producers and consumers of one connection. As in ActiveMQ, those on advisory
// topics are counted but never refused.
type Quota struct{ Producers, Consumers int }
