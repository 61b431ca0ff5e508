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
// and without authentication. It has the permissions of the user as, or all if that is nil. The
// caller has checked the operator's role, and must call withdraw when the connection has ended.
func (b *Broker) AdmitOperator(clientID, secret string, as *message.Principal) (withdraw func()) {
	if b.logins.operators == nil {
		b.logins.operators = map[string]operatorLogin{}
	}
	b.logins.operators[secret] = operatorLogin{clientID, as}
	return func() { delete(b.logins.operators, secret) }
}

// operatorLogin has the arguments of AdmitOperator.
type operatorLogin struct {
	clientID string
	as       *message.Principal
}

// operatorOf reports whether a login is one that AdmitOperator has announced, and as which user.
func (c *Connection) operatorOf(info *message.ConnectionInfo) (as *message.Principal, is bool) {
	login, isAnnounced := c.b.logins.operators[info.Password]
	if c.conn.Remote.InProcess && isAnnounced && login.clientID == info.ClientID {
		return login.as, true
	}
	return nil, false
}

// DeadLetterTargets says which destinations get the dead letters of which others.
func (b *Broker) DeadLetterTargets() *inspect.DeadLetterTargets {
	return b.inspector.DeadLetterTargets()
}
