package broker

import (
	"cmp"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/broker/access"
	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/failure"
	"hopwire/internal/domain/message"
)

// A login that cannot be checked now is not refused. Many clients take a refusal as final, and
// Java's failover client has already sent messages behind its login. So the broker holds the login,
// with the commands behind it, and asks the Authenticator again. If the hold ends without a
// verdict, the connection is closed in a way that makes the client reconnect.

const (
	// defaultLoginHold is the hold of a connection whose front is no conn.LoginHolder.
	defaultLoginHold = 25 * time.Second
	// The pause before a check is repeated doubles from minLoginPause to maxLoginPause.
	minLoginPause = 250 * time.Millisecond
	maxLoginPause = 2 * time.Second
)

var (
	errNotChecked = message.Errorf(message.Unavailable,
		"the login was not checked in time: try again later")
	errUserChanged = message.Errorf(message.Unavailable,
		"the user changed during the login: try again")
)

// verdict is the result of one check of a login.
type verdict struct {
	userName string // of the credentials that the verdict is about
	as       message.Principal
	err      error
}

// loginResult receives the user that a login has been admitted as, or why it has failed.
type loginResult func(*message.ConnectionInfo, message.Principal, error)

// authenticate checks a login and passes the result to finish. While the Authenticator works in the
// background, the front holds back the connection's further commands.
func (c *Connection) authenticate(info *message.ConnectionInfo, finish loginResult) {
	l := &c.b.logins
	if c.conn.Remote.ForeignPage != "" {
		finish = c.requirePassword(finish)
	}
	check := c.checkOf(info)
	operator, isOperator := c.operatorOf(info)
	if err := c.checkLogin(info); err != nil || l.authenticator == nil || isOperator {
		finish(info, *cmp.Or(operator, &message.Principal{User: info.UserName}), err)
		return
	}
	apply := func(v verdict) {
		if v.err == nil {
			info.UserName = v.userName
		}
		finish(info, v.as, v.err)
	}
	if _, canWait := c.conn.Out.(conn.LoginGate); l.background == nil || !canWait {
		apply(check())
		return
	}
	hold := defaultLoginHold
	if holder, ok := c.conn.Out.(conn.LoginHolder); ok {
		hold = holder.HoldLogin(info.FailoverReconnect)
	}
	c.suspend()
	h := &heldLogin{c: c, info: info, check: check, apply: apply, pause: minLoginPause}
	h.deadline = c.b.rt.After(hold, h.giveUp)
	h.try()
}

// requirePassword returns a loginResult that refuses a login unless its password has been checked.
// A browser lets any site connect to any address that it can reach, such as 127.0.0.1.
func (c *Connection) requirePassword(finish loginResult) loginResult {
	return func(info *message.ConnectionInfo, as message.Principal, err error) {
		isChecked := c.b.logins.authenticator != nil && info.Password != "" && !as.Guest
		if err == nil && !isChecked {
			err = message.Errorf(message.Denied, "pages of %s may not connect unless the broker checks"+
				" their password; give them a login, or add that site to the connector's option"+
				" websocket.allowedOrigins", c.conn.Remote.ForeignPage)
		}
		finish(info, as, err)
	}
}

// checkOf returns the function that asks the Authenticator about a login. That function may run
// outside the loop, and more than once.
func (c *Connection) checkOf(info *message.ConnectionInfo) func() verdict {
	users := c.b.logins.authenticator
	ask := func(l access.Login) verdict {
		as, err := users.Authenticate(l)
		return verdict{l.UserName, as, err}
	}
	login := c.loginOf(info)
	other, hasOther := login, false
	if out, ok := c.conn.Out.(conn.AmbiguousLogin); ok {
		other.UserName, other.Password, hasOther = out.OtherLogin()
	}
	login.Denials = access.Denials{}
	other.Denials = access.Denials{}
	return func() verdict {
		first := ask(login)
		if first.err == nil || !hasOther || message.ReasonOf(first.err) == message.LoginThrottled {
			return first
		}
		// The login is denied only if both readings of its credentials are.
		if second := ask(other); message.KindOf(second.err) != message.Denied {
			return second
		}
		return first
	}
}

// runCheck runs check, outside the loop if that is possible, and then done on the loop.
func (l *logins) runCheck(check func() verdict, done func(verdict)) {
	switch {
	case l.background == nil:
		done(check())
	case l.pending >= maxPendingLogins:
		done(verdict{err: message.Errorf(message.Unavailable,
			"the broker is already checking %d logins: try again later", l.pending)})
	default:
		l.pending++
		v := verdict{err: errNotChecked} // fail closed
		l.background(func() { v = check() }, func() {
			l.pending--
			done(v)
		})
	}
}

// heldLogin is a login that waits for a verdict while its connection is suspended.
type heldLogin struct {
	c     *Connection
	info  *message.ConnectionInfo
	check func() verdict
	apply func(verdict)

	deadline loop.Timer    // nil once the hold has ended
	retry    loop.Timer    // starts the next check
	pause    time.Duration // before the next check
	obstacle error         // why the latest check had no verdict
	pool     *holdPool     // in which the login is counted; may be nil
}

func (h *heldLogin) try() {
	if h.isPointless() {
		h.giveUp()
		return
	}
	h.c.b.logins.runCheck(h.check, h.checked)
}

func (h *heldLogin) isPointless() bool { return h.c.conn.Closed || h.c.b.rt.Stopping() }

func (h *heldLogin) checked(v verdict) {
	if h.deadline == nil {
		return
	}
	if message.KindOf(v.err) != message.Unavailable {
		h.c.b.rt.Failures.LoginCheckedAt = h.c.b.rt.Mono()
	}
	if v.err == nil && v.as.IsOutdated() {
		v.err = errUserChanged
	}
	if message.KindOf(v.err) != message.Unavailable || h.isPointless() || !h.keepPlace(v.err) {
		h.end(v)
		return
	}
	if h.obstacle == nil {
		h.c.reportUnchecked(h.info, "the login is held", v.err)
	}
	h.obstacle = v.err
	if o := h.c.opening; o != nil {
		o.wasHeld = true
	}
	// The logins after a failover arrive together. Random pauses keep them from returning together.
	rt := h.c.b.rt
	h.retry = rt.After(h.pause-time.Duration(rt.Rand()%uint64(h.pause/2)), h.try)
	h.pause = min(2*h.pause, maxLoginPause)
}

func (h *heldLogin) giveUp() { h.end(verdict{err: cmp.Or(h.obstacle, errNotChecked)}) }

func (h *heldLogin) end(v verdict) {
	loop.Stop(&h.deadline)
	loop.Stop(&h.retry)
	h.leavePool()
	h.c.after(h.info, func(error) { h.apply(v) })(nil)
}

// closeUnchecked ends a connection whose login has no verdict. The commands behind the login stay
// unanswered, so that a failover client repeats those that it waits for.
func (c *Connection) closeUnchecked(info *message.ConnectionInfo, err error) {
	c.refused = true
	outcome := "the connection is closed"
	if info.FailoverReconnect {
		outcome += ", and any asynchronous sends behind its login are lost"
	}
	c.reportUnchecked(info, outcome, err)
	if !failsOver(info) {
		c.conn.SendError(&info.Header, err)
	}
	c.close(err.Error())
}

// failsOver reports whether a login is that of a failover client. Such a client passes an error on
// to its application, but tries again if its connection just ends.
func failsOver(info *message.ConnectionInfo) bool {
	return info.FaultTolerant || info.FailoverReconnect
}

// reportUnchecked counts and logs why a login has no verdict, and what the broker does about it.
func (c *Connection) reportUnchecked(info *message.ConnectionInfo, outcome string, err error) {
	cn := c.conn
	reason := cmp.Or(message.ReasonOf(err), message.LoginUnavailable)
	client := cn.Identity(info.ClientID, info.UserName)
	text := outcome + ": " + access.Explain(err)
	kind := event.LoginHeld
	if c.refused {
		kind = event.ConnectionRefused
	}
	c.b.rt.Report(event.Event{Kind: kind, Reason: reason, Client: client,
		Of: cn.Remote.Host() + ": " + outcome, Text: cn.Remote.Place() + ": " + text})
	cn.Fail(failure.Failure{Reason: reason, Client: *client, Text: text})
}
