package broker

import (
	"time"

	"hopwire/internal/broker/conn"
	"hopwire/internal/domain/message"
)

// A client may give up on a login that takes long, close the connection and connect again, perhaps
// to another broker. The front ends such a connection unless commands wait behind the login. Those
// commands are still executed, but the login must not disturb the client's newer connection.

// slowLogin is the time after which a client may have given up on a login that was never held. A
// client that closes sooner is taken for one that does not wait for answers.
const slowLogin = time.Second

// WasAbandoned reports whether the client had given up on its login by the time that it succeeded.
func (c *Connection) WasAbandoned() bool { return c.abandoned }

// YieldsClientID returns conn.Conn.YieldsClientID.
func (c *Connection) YieldsClientID() bool { return c.conn.YieldsClientID }

// isAbandoned reports whether the client has given up on the login that is under way.
func (c *Connection) isAbandoned() bool {
	o := c.opening
	isLate := o != nil && (o.wasHeld || c.b.rt.Mono()-c.conn.Asked >= slowLogin)
	return isLate && c.conn.IsClosedByClient()
}

// unlessAbandoned continues a login with next, unless the front finds that the client has gone and
// has left no commands.
func (c *Connection) unlessAbandoned(info *message.ConnectionInfo, next func()) {
	holder, ok := c.conn.Out.(conn.LoginHolder)
	if !ok || !c.isAbandoned() {
		next()
		return
	}
	holder.EndIfAbandoned()
	c.awaitEnd(info, c.conn, conn.WaitLimits{Closed: conn.TransitTime}, next)
}

// yieldIfAbandoned gives an abandoned login a client id of its own, if a newer connection may have
// the client's id.
func (c *Connection) yieldIfAbandoned(info *message.ConnectionInfo, user string) {
	if c.conn.YieldsClientID || !c.isAbandoned() {
		return
	}
	c.abandoned = true
	if c.mayHaveSuccessor(info.ClientID, user) {
		c.conn.YieldsClientID = true
		info.ClientID = string(info.ID)
	}
}

func (c *Connection) mayHaveSuccessor(clientID, user string) bool {
	b := c.b
	if holder := b.conns.ByClientID(clientID); holder != nil {
		return holder.Principal.User == user && b.connections[holder].loginNumber > c.loginNumber
	}
	// The only way to ask the other brokers is a claim, which would close the newer connection.
	if c.conn.Remote.Protocol == conn.MQTT {
		return b.mqtt.Roams()
	}
	return b.rt.Roaming
}
