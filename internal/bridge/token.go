package bridge

import (
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/domain/message"
)

// Token is an access token, with the time after which its source should be asked again. That time
// is also set if the source has failed.
type Token struct {
	Text    string
	RenewIn time.Duration
}

// TokenSource gets a valid token. It calls done on the loop, later. refused is a token with which
// a login has failed, or "".
type TokenSource func(refused string, done func(Token, error))

// minRenewal is the least time between two calls of a TokenSource for one link.
const minRenewal = 100 * time.Millisecond

// SetTokenSource makes a token the password at the peer. Each link begins with a valid one, and
// passes its successors to a Hopwire peer without an interruption.
func (c *Connector) SetTokenSource(source TokenSource) {
	c.tokens = &tokenDialer{next: c.dialer, connector: c, source: source}
	c.dialer = c.tokens
}

// tokenDialer dials only once it has a token.
type tokenDialer struct {
	next      Dialer
	connector *Connector
	source    TokenSource

	refused string        // the token of the last dial, if a broker has refused it
	renewAt time.Duration // monotonic
	timer   loop.Timer
}

// Dial implements Dialer.
func (d *tokenDialer) Dial(uri string, up func(Link, Hello), receive func(message.Command),
	down func(error)) func() {
	c, cancelled := d.connector, false
	cancel := func() { cancelled = true }
	refused := d.refused
	d.refused = ""
	d.source(refused, func(t Token, err error) {
		switch {
		case cancelled:
		case err != nil:
			down(message.Errorf(message.Unavailable, "bridge %s: cannot get a token: %w", c.opts.Name, err))
		default:
			c.opts.RemotePassword, d.renewAt = t.Text, c.manager.env.Mono()+t.RenewIn
			cancel = d.next.Dial(uri, up, receive, down)
		}
	})
	return func() { cancel() }
}

// scheduleRenewal renews the token for as long as the connector's session lasts. If the source
// keeps failing, the peer closes the link when the last token expires.
func (d *tokenDialer) scheduleRenewal() {
	c, env := d.connector, d.connector.manager.env
	s := c.session
	loop.Stop(&d.timer)
	d.timer = env.After(max(d.renewAt-env.Mono(), minRenewal), func() {
		d.source("", func(t Token, err error) {
			if c.session != s {
				return
			}
			if err == nil && t.Text != c.opts.RemotePassword {
				c.opts.RemotePassword = t.Text
				s.RenewLogin()
			}
			d.renewAt = env.Mono() + t.RenewIn
			d.scheduleRenewal()
		})
	})
}
