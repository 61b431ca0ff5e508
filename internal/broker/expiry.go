package broker

import (
	"slices"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/broker/access"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/failure"
	"hopwire/internal/domain/message"
)

// expiryRecheck is the longest wait for the end of a token. Timers follow the monotonic clock, so
// they do not notice that the machine has slept or that its time was set.
const expiryRecheck = time.Minute

// watchExpiry closes a connection that has logged in by token when that has expired.
func (c *Connection) watchExpiry() {
	rt, cn := c.b.rt, c.conn
	loop.Stop(&c.expiry)
	if cn.Principal.Expires.IsZero() {
		return
	}
	left := func() time.Duration { return cn.Principal.Expires.Sub(time.UnixMilli(rt.Wall())) }
	c.expiry = rt.After(min(left(), expiryRecheck), func() {
		if left() > 0 {
			c.watchExpiry()
			return
		}
		c.close("its token has expired")
	})
}

// IsRenewal reports whether a command repeats the login of a connection that has logged in by
// token. A bridge presents its next token that way.
func (c *Connection) IsRenewal(cmd message.Command) bool {
	info, isLogin := cmd.(*message.ConnectionInfo)
	return isLogin && c.expiry != nil && info.ID == c.conn.ID
}

// renewal is a connection's wait for the verdict on a new token.
type renewal struct {
	latest   *message.ConnectionInfo // has the newest token
	reported bool                    // an outage has been logged
}

// renew lets the connection live as long as a new token. Other commands go on during the check.
// After a refusal, the old token still counts.
func (c *Connection) renew(info *message.ConnectionInfo) {
	if c.renewal == nil {
		c.renewal = &renewal{latest: info}
		c.checkRenewal()
		return
	}
	if replaced := c.renewal.latest; replaced.ResponseRequired {
		c.conn.SendError(&replaced.Header,
			message.Errorf(message.Unavailable, "the token was not checked: a newer one has arrived"))
	}
	c.renewal.latest = info
}

// checkRenewal asks until there is a verdict or the old token has expired, because a bridge
// presents each token only once.
func (c *Connection) checkRenewal() {
	r := c.renewal
	info := r.latest
	c.b.logins.runCheck(c.checkOf(info), func(v verdict) {
		switch {
		case !c.IsRenewal(r.latest):
			c.renewal = nil
		case info != r.latest:
			c.checkRenewal()
		case message.KindOf(v.err) == message.Unavailable:
			if !r.reported {
				r.reported = true
				c.reportUnchecked(info, "the new token is held", v.err)
			}
			c.b.rt.After(maxLoginPause, c.checkRenewal)
		default:
			c.renewal = nil
			c.finishRenewal(info, v.as, v.err)
		}
	})
}

func (c *Connection) finishRenewal(info *message.ConnectionInfo, as message.Principal, err error) {
	cn, old := c.conn, &c.conn.Principal
	switch {
	case err != nil:
		c.b.rt.Report(event.Event{Kind: event.ConnectionRefused, Reason: message.LoginRefused,
			Of: "renewal of " + old.User, Text: "the new token of client " + cn.ClientID + " at " +
				cn.Remote.Address + ": " + access.Explain(err)})
		cn.Fail(failure.Failure{Reason: message.LoginRefused,
			Text: "its new token: " + access.Explain(err)})
		if info.ResponseRequired { // a bridge would take a ConnectionError for the loss of a message
			cn.SendError(&info.Header, err)
		}
		return
	case as.Expires.IsZero() || as.User != old.User || !slices.Equal(as.Names, old.Names) ||
		!slices.Equal(as.Groups, old.Groups):
		c.close("its new token has another user or other groups")
		return
	default:
		old.Expires = as.Expires
		c.watchExpiry()
	}
	cn.Answer(info, nil)
}
