package access

import (
	"crypto/x509"
	"errors"
	"strings"

	"hopwire/internal/domain/message"
)

// Login is what a client or a peer presents to an Authenticator.
type Login struct {
	UserName, Password string
	Host               string              // the source, as in conn.Remote.Host
	TLS                bool                // the connection is encrypted
	Certificates       []*x509.Certificate // the verified chain, leaf first; nil if there is none
	// IDToken means that Password is an ID token which the broker itself has fetched for the console's
	// single sign-on. It must never be set for what a client has sent.
	IDToken bool
	// Denials is shared by the checks of one held login, which never overlap. It may be nil.
	Denials Denials
}

// Denials has the errors of the login modules that have denied a login, by their position in the
// realm. Those modules are not asked again, because a directory locks an account after a few tries.
type Denials map[int]error

// Authenticator checks a user's credentials.
type Authenticator interface {
	// Authenticate returns the user's principal, or an error whose text goes to the client and whose
	// Cause goes to the log. It may block, and may be called from several goroutines at once: a
	// running broker calls it outside its loop. It must have its own timeout, because a stopping
	// broker waits for it. An error of the kind message.Unavailable is no verdict on the credentials,
	// and the broker asks again.
	Authenticate(l Login) (message.Principal, error)
}

// TokenAuthenticator is an Authenticator that may take a password as a signed token.
type TokenAuthenticator interface {
	// IsToken reports whether it does so for a login. Such a password cannot be guessed.
	IsToken(l Login) bool
}

// LooksLikeToken reports whether a text has the form of a JWT: three parts, of which the first is a
// JSON object in base64.
func LooksLikeToken(text string) bool {
	return len(text) > 30 && strings.HasPrefix(text, "eyJ") && strings.Count(text, ".") == 2
}

// ShownName returns a user name for a log or an error. A client may have put its token there.
func ShownName(userName string) string {
	if LooksLikeToken(strings.TrimPrefix(userName, "Bearer ")) {
		return "a token, which belongs in the password"
	}
	return userName
}

// InvalidLogin returns ActiveMQ's error for wrong credentials. Its text is the same for every
// cause, so that it does not help guessing. cause may be nil.
func InvalidLogin(userName string, cause error) error {
	return &message.Error{Kind: message.Denied, Cause: cause,
		Text: "User name [" + ShownName(userName) + "] or password is invalid."}
}

// Outage is the error of a service, directory or file that cannot say whether credentials are
// right.
type Outage struct {
	Err error
	// MayHideGuess means that the right password might have succeeded. For example, a service may fail
	// only for wrong passwords. Such attempts must be slowed like guesses.
	MayHideGuess bool
}

func (o *Outage) Error() string { return o.Err.Error() }

// UncheckedLogin returns an Authenticator's error for an outage. Its text reveals no cause.
func UncheckedLogin(cause *Outage) error {
	return &message.Error{Kind: message.Unavailable, Cause: cause,
		Text: "the broker cannot check the login now: try again later"}
}

// Explain returns the text of an Authenticator's error with its cause. It is not for the client.
func Explain(err error) string {
	if e, ok := errors.AsType[*message.Error](err); ok && e.Cause != nil {
		return err.Error() + " (" + e.Cause.Error() + ")"
	}
	return err.Error()
}
