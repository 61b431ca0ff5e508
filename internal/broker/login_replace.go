package broker

import (
	"slices"
	"time"

	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/event"
	"hopwire/internal/domain/message"
)

// claimClientID continues a login by asking the other brokers whether its client id is free.
func (c *Connection) claimClientID(info *message.ConnectionInfo, as message.Principal) {
	c.yieldIfAbandoned(info, as.User)
	finish := func(err error) { c.finishLogin(info, as, err) }
	// A claim may close the client's connection on another broker, so a refusal here comes first.
	_, refusal := c.findPlace(info, as)
	if refusal == nil && c.b.clientIDs.Claim(c.conn, info, as.User, c.after(info, finish)) {
		c.suspend()
		return
	}
	finish(nil)
}

// register closes the connections that this one replaces and enters it in the table.
func (c *Connection) register(info *message.ConnectionInfo, as message.Principal) error {
	b, cn := c.b, c.conn
	replaced, err := c.findPlace(info, as)
	if err != nil {
		return err
	}
	// Checks can finish out of order, and a client may have given up on a slow one and reconnected.
	isNewer := func(old *conn.Conn) bool { return b.connections[old].loginNumber > c.loginNumber }
	if slices.ContainsFunc(replaced, isNewer) {
		return message.Errorf(message.InvalidClientID, "Broker: %s - Client: %s has connected again"+
			" while this login was being checked", b.rt.Name, info.ClientID)
	}
	for _, old := range replaced {
		if cn.IsBridge && old.Peer.ID != cn.Peer.ID {
			c.reportSameName(old)
		}
		if !cn.IsBridge && old.ID != info.ID {
			c.steal(old, info.ClientID)
		} else {
			old.Close("replaced by a new connection of the same client")
		}
	}
	if cn.IsBridge && cn.Peer.Name == b.rt.Name {
		c.warnOfName("the broker at " + cn.Remote.Address + " (" + string(cn.Peer.ID) + ") is also" +
			" named " + cn.Peer.Name + "; give each broker of a network its own brokerName")
	}
	cn.Info = new(*info)
	cn.Info.Password = ""
	if !as.Expires.IsZero() { // advisories must not show the name that came with a token
		cn.Info.UserName = as.User
	}
	if info.ClientIP == "" { // advisories show it
		cn.Info.ClientIP = cn.Remote.Address
	}
	cn.ID, cn.ClientID, cn.Principal = info.ID, info.ClientID, as
	operator, isOperator := c.operatorOf(info)
	cn.IsAdministrator = isOperator && operator == nil
	if !cn.IsAdministrator { // An administrator has nil, which permits everything.
		cn.Permissions = b.access.For(as, "client "+cn.ClientID+" at "+cn.Remote.Place())
	}
	b.conns.Add(cn)
	b.connections[cn] = c
	c.endLogin()
	c.watchExpiry()
	return nil
}

// findPlace returns the connections that a login replaces, or why there is no place for it.
func (c *Connection) findPlace(info *message.ConnectionInfo,
	as message.Principal) (replaced []*conn.Conn, err error) {
	if replaced, err = c.findReplaced(info, as); err != nil {
		return nil, err
	}
	return replaced, c.checkUserLimit(as.User, replaced)
}

// findReplaced returns the connections of the same user that a login replaces:
//
//   - the one with the same connection id, which a failover client has lost;
//   - the one with the same client id, if the transport connector has allowLinkStealing;
//   - a peer's previous link, even if it is alive, because the answers of two must not mix.
func (c *Connection) findReplaced(info *message.ConnectionInfo,
	as message.Principal) (replaced []*conn.Conn, err error) {
	b, cn := c.b, c.conn
	if old := b.conns.ByID(info.ID); old != nil {
		if old.Principal.User != as.User && !b.logins.anyTakeover {
			return nil, message.Errorf(message.Denied, "Connection %s belongs to another user", info.ID)
		}
		replaced = append(replaced, old)
	}
	old := b.conns.ByClientID(info.ClientID)
	if old == nil || slices.Contains(replaced, old) {
		return replaced, nil
	}
	samePeer := cn.IsBridge && old.IsBridge &&
		(old.Peer.ID == cn.Peer.ID || old.Peer.Name == cn.Peer.Name)
	steals := cn.Remote.LinkStealing && !cn.IsBridge && !old.IsBridge
	if old.Principal.User != as.User || !samePeer && !steals {
		return nil, message.Errorf(message.InvalidClientID, "Broker: %s - Client: %s already"+
			" connected from %s, last heard of %v ago", b.rt.Name, info.ClientID, old.Remote.Address,
			b.idleTime(old))
	}
	return append(replaced, old), nil
}

func (b *Broker) idleTime(c *conn.Conn) time.Duration {
	return (b.rt.Mono() - b.connections[c].lastActive).Round(time.Second)
}

// steal closes the connection that has the client id, and tells it who has taken that. Two
// applications with the same client id would otherwise disconnect each other forever unnoticed.
func (c *Connection) steal(old *conn.Conn, clientID string) {
	rt := c.b.rt
	text := "client " + clientID + " at " + c.conn.Remote.Address + " replaces the connection of" +
		" client " + clientID + " at " + old.Remote.Address + ", last active " +
		c.b.idleTime(old).String() + " ago (allowLinkStealing)"
	old.Out.Send(&message.ConnectionError{Exception: message.Exception(
		message.Errorf(message.InvalidClientID, "Broker: %s - %s", rt.Name, text))})
	old.Lost = true
	old.CloseFor(message.LinkStolen, text)
}

// reportSameName informs the log and a bridge that is replaced by another broker with its name.
func (c *Connection) reportSameName(old *conn.Conn) {
	cn := c.conn
	text := "two brokers are named " + cn.Peer.Name + ", or one has lost its data directory: " +
		string(cn.Peer.ID) + " at " + cn.Remote.Address + " replaces the bridge of " +
		string(old.Peer.ID) + " at " + old.Remote.Address + "; give each broker its own brokerName"
	c.warnOfName(text)
	old.Out.Send(&message.ConnectionError{Exception: message.Exception(
		message.Errorf(message.InvalidClientID, "%s", text))})
}

func (c *Connection) warnOfName(text string) {
	c.b.rt.Report(event.Event{Kind: event.PeerWarning, Reason: message.SameName, Of: c.conn.Peer.Name,
		Text: text})
}
