package broker

import (
	"slices"
	"time"

	"hopwire/internal/broker/conn"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// What a client has sent before closing a connection takes effect before its next connection does.
// So an authenticated login waits for each connection that may be its client's previous one; see
// conn.Conn.AwaitEnd. Most logins find no such connection, and do not wait.

const (
	// earlierLoginTime is how long a login waits for a closed connection whose own login is still
	// being checked. The client may have closed that connection because the check hangs. The time
	// allows a held login one more try.
	earlierLoginTime = maxLoginPause + time.Second
	// guessTime is how long a login waits for a closed connection that may be another client's.
	guessTime = 500 * time.Millisecond
	// recentLogins is how many of the newest connections are searched for such a connection.
	recentLogins = 64
	// maxLimitWaits is how many logins may wait for a place within their user's limit. Each takes a
	// place of its connector's maximumConnections, which other users need.
	maxLimitWaits = 16
)

// loginKey identifies a client that has not been authenticated. It includes the host, so that
// another client cannot delay a client by giving its names.
type loginKey struct{ clientID, user, host string }

// loginOrder is the broker's record of the logins that are under way.
type loginOrder struct {
	latest     map[loginKey]*Connection
	limitWaits int
}

// openLogin is a connection's state from its ConnectionInfo until it is opened or closed.
type openLogin struct {
	key     loginKey
	earlier *Connection // the same client's previous login, if that was still under way
	later   *Connection // the login whose earlier this one is
	wasHeld bool        // a check has had no verdict
}

// beginLogin records the arrival of a ConnectionInfo.
func (c *Connection) beginLogin(info *message.ConnectionInfo) {
	if c.conn.Opened || c.conn.IsBridge {
		return
	}
	c.endLogin() // a refused client may try again
	key := loginKey{clientID: info.ClientID, user: info.UserName, host: c.conn.Remote.Host()}
	earlier := c.b.order.latest[key]
	if earlier != nil {
		earlier.opening.later = c
	}
	c.conn.Asked = c.b.rt.Mono()
	c.opening = &openLogin{key: key, earlier: earlier}
	c.b.order.latest[key] = c
}

// endLogin undoes beginLogin.
func (c *Connection) endLogin() {
	o := c.opening
	if o == nil {
		return
	}
	c.opening = nil
	latest := c.b.order.latest
	wasLatest := latest[o.key] == c
	if wasLatest {
		delete(latest, o.key)
	}
	if c.conn.Opened || !o.earlier.isLoggingInAs(o.key) {
		return
	}
	// This login has come to nothing, so the client's next login must wait for the one before it.
	o.earlier.opening.later = o.later
	if wasLatest {
		latest[o.key] = o.earlier
	} else if o.later.isLoggingInAs(o.key) {
		o.later.opening.earlier = o.earlier
	}
}

// isLoggingInAs reports whether a client's login is under way on c, which may be nil.
func (c *Connection) isLoggingInAs(key loginKey) bool {
	return c != nil && c.opening != nil && c.opening.key == key
}

// awaitClientID continues a login after the authentication.
func (c *Connection) awaitClientID(info *message.ConnectionInfo, as message.Principal, err error) {
	if err != nil || c.conn.IsBridge {
		c.finishLogin(info, as, err)
		return
	}
	if _, canWait := c.conn.Out.(conn.LoginGate); !canWait {
		c.claimClientID(info, as)
		return
	}
	c.unlessAbandoned(info, func() { c.awaitEarlierLogin(info, as) })
}

// awaitEarlierLogin waits for the client's previous login. A client that does not wait for the
// answer to its login has commands behind that login.
func (c *Connection) awaitEarlierLogin(info *message.ConnectionInfo, as message.Principal) {
	var earlier *conn.Conn
	if o := c.opening; o != nil && o.earlier != nil && !o.earlier.refused {
		earlier = o.earlier.conn
	}
	c.awaitEnd(info, earlier, conn.WaitLimits{Closed: earlierLoginTime}, func() {
		if o := c.opening; o != nil && earlier != nil && o.earlier.conn != earlier {
			c.awaitEarlierLogin(info, as) // endLogin has put the login before it in its place
			return
		}
		c.yieldIfAbandoned(info, as.User)
		c.awaitPredecessor(info, as)
	})
}

// awaitPredecessor waits for the open connection that is most likely the client's previous one.
func (c *Connection) awaitPredecessor(info *message.ConnectionInfo, as message.Principal) {
	next := func() { c.awaitNewHolder(info, as, nil) }
	switch replaced, refusal := c.findPlace(info, as); {
	case refusal == nil && len(replaced) > 0:
		c.awaitEnd(info, replaced[0], conn.BeforeReplacing(conn.SendingTime), func() {
			c.awaitNewHolder(info, as, replaced[0])
		})
	case refusal == nil:
		c.awaitEnd(info, c.guessPredecessor(as.User), conn.WaitLimits{Closed: guessTime}, next)
	case message.ReasonOf(refusal) == message.UserConnectionLimit:
		c.awaitPlace(info, as.User, next)
	case message.KindOf(refusal) == message.InvalidClientID:
		c.awaitEnd(info, c.b.conns.ByClientID(info.ClientID), conn.BeforeRefusing(), next)
	default:
		next()
	}
}

// awaitNewHolder waits for a connection that this login replaces, if that connection has opened
// during the wait for previous and its client has closed it already. previous may be nil.
func (c *Connection) awaitNewHolder(info *message.ConnectionInfo, as message.Principal,
	previous *conn.Conn) {
	replaced, _ := c.findReplaced(info, as) // register reports a refusal
	if len(replaced) == 0 || replaced[0] == previous {
		c.claimClientID(info, as)
		return
	}
	c.awaitEnd(info, replaced[0], conn.BeforeReplacing(0), func() {
		c.awaitNewHolder(info, as, replaced[0])
	})
}

// guessPredecessor returns the newest connection of the same user, host and protocol, or nil. That
// is all that relates the connections of a client without a fixed client id.
func (c *Connection) guessPredecessor(user string) *conn.Conn {
	from := &c.conn.Remote
	for _, old := range slices.Backward(c.b.recentConnections()) {
		isAlike := old.Remote.Protocol == from.Protocol && old.Remote.Host() == from.Host()
		if isAlike && old.Principal.User == user && !old.IsBridge {
			return old
		}
	}
	return nil
}

func (b *Broker) recentConnections() []*conn.Conn {
	all := b.conns.All()
	return all[max(0, len(all)-recentLogins):]
}

// awaitPlace keeps a connection that its client has closed from counting against the user's limit.
func (c *Connection) awaitPlace(info *message.ConnectionInfo, user string, next func()) {
	order := &c.b.order
	if order.limitWaits == maxLimitWaits {
		next()
		return
	}
	leaving := c.guessPredecessor(user)
	key := policy.UserKey(user)
	for _, old := range c.b.recentConnections() {
		if policy.UserKey(old.Principal.User) == key && !old.IsBridge && old.IsClosedByClient() {
			leaving = old
			break
		}
	}
	p := conn.WaitLimits{Silent: conn.TransitTime, Sending: conn.TransitTime, Closed: guessTime}
	resume := c.after(info, func(error) { next() })
	done := func() {
		order.limitWaits--
		resume(nil)
	}
	if leaving == nil || !leaving.AwaitEnd(p, done) {
		next()
		return
	}
	order.limitWaits++
	c.suspend()
}

// awaitEnd continues a login with next, at once or after a wait for the end of old. old may be nil.
func (c *Connection) awaitEnd(info *message.ConnectionInfo, old *conn.Conn, p conn.WaitLimits,
	next func()) {
	resume := c.after(info, func(error) { next() })
	if old != nil && old.AwaitEnd(p, func() { resume(nil) }) {
		c.suspend()
	} else {
		next()
	}
}
