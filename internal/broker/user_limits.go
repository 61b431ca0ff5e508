package broker

import (
	"slices"

	"hopwire/internal/base/plural"
	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/failure"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// maxDelayedRetries is how many refused failover clients may wait for the end of their connection.
// Each takes a place of its connector's maximumConnections, which other users need.
const maxDelayedRetries = 100

// ChangeUserLimits replaces the limits of users' connections. A lower limit closes no connection.
func (b *Broker) ChangeUserLimits(limits policy.UserLimits) { b.conns.SetUserLimits(limits) }

// checkUserLimit returns an error if a login would take its user beyond the limit. replaced are the
// connections that the login closes.
func (c *Connection) checkUserLimit(user string, replaced []*conn.Conn) error {
	used, limit := c.b.conns.OfUser(user)
	// A bridge carries the messages of many users, so a leak of one must not cut the network.
	if limit == nil || used < *limit || c.conn.IsBridge {
		return nil
	}
	// This adds no connection, so it is allowed even above a limit that was lowered.
	isOwn := func(old *conn.Conn) bool { return old.Principal.User == user && !old.IsBridge }
	if slices.ContainsFunc(replaced, isOwn) {
		return nil
	}
	return message.WithReason(message.UserConnectionLimit, message.Errorf(message.Limit,
		"user %s has %s to broker %s, and may have %d: close one, or raise the user's limit"+
			" (maxConnectionsPerUser, userLimit)",
		conn.ShownUser(user), plural.Of(used, "connection"), c.b.rt.Name, *limit))
}

// refuseAtLimit counts, logs and ends a login that checkUserLimit has refused.
func (c *Connection) refuseAtLimit(info *message.ConnectionInfo, user string, err error) {
	c.refused = true
	l, rt, cn := &c.b.logins, c.b.rt, c.conn
	client := cn.Identity(info.ClientID, user)
	rt.Report(event.Event{Kind: event.ConnectionRefused, Reason: message.UserConnectionLimit,
		Of: "user " + client.User, Text: cn.Remote.Place() + ": " + err.Error(), Client: client})
	cn.Fail(failure.Failure{Reason: message.UserConnectionLimit, Client: *client, Text: err.Error()})

	if !failsOver(info) {
		cn.SendError(&info.Header, err)
	}
	why := "refused: " + err.Error()
	if !failsOver(info) || l.delayedRetries >= maxDelayedRetries {
		c.close(why)
		return
	}
	// Java's client does not back off after a connection that was accepted, so the broker sets the
	// pace. The commands behind the login stay unanswered, and the client repeats them.
	l.delayedRetries++
	c.suspend()
	rt.After(refusedDelay, func() {
		l.delayedRetries--
		c.close(why)
	})
}
