package broker

import (
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/inspect"
	"hopwire/internal/domain/message"
)

// Endpoints lists some of the connections, consumers, producers and durable subscriptions.
func (b *Broker) Endpoints(q inspect.EndpointQuery) inspect.Endpoints {
	return b.inspector.Endpoints(q)
}

// TempStatus returns the state of the temp store.
func (b *Broker) TempStatus() dest.TempStatus { return b.dests.Temp.Status() }

// AdmitOperator lets one connection from within the process log in with a secret as its password,
// and without authentication or authorization. The caller has checked the operator's role, and
// must call withdraw when the connection has ended.
func (b *Broker) AdmitOperator(clientID, secret string) (withdraw func()) {
	if b.logins.operators == nil {
		b.logins.operators = map[string]string{}
	}
	b.logins.operators[secret] = clientID
	return func() { delete(b.logins.operators, secret) }
}

// isOperator reports whether a login is one that AdmitOperator has announced.
func (c *Connection) isOperator(info *message.ConnectionInfo) bool {
	clientID, isAnnounced := c.b.logins.operators[info.Password]
	return c.conn.Remote.InProcess && isAnnounced && clientID == info.ClientID
}
