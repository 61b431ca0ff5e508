package sessions

import (
	"crypto/sha256"
	"fmt"

	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/network/roaming"
)

// This file decides whether two sessions with one client id, on different brokers, belong to one
// client. The decision rests on the operator's answer to --clients, on attributes in the file, and
// on what the client has sent. It never rests on timing: a rolling deployment starts its new
// instance before it stops the old one, and so looks like two sites that share a client id.

// verdict says whose session another broker has claimed.
type verdict uint8

const (
	// unknown means that the session may be this client's or another's. Both sessions stay, the
	// unconsumed backlog is copied, and possible repeats get the redelivered flag.
	unknown verdict = iota
	// same means that both sessions are one client's. The earlier session moves to the later one.
	same
	// apart means that the sessions belong to different clients. Both are left alone.
	apart
)

// identify returns the verdict on another broker's claim to a durable subscription.
func (s *subscriber) identify(c *roaming.Claim) verdict {
	r := s.header.Failover
	switch {
	case s.header.Login == c.Login:
		return same
	case r == nil || c.Namesake == nil:
		return apart
	case r.Continues(c.Login, c.ConnectTime):
		return same
	case s.t.rt.SeparateSites || c.IsOfSeparateSite || !r.Matches(c.Namesake):
		return apart
	}
	return unknown
}

// identify returns the verdict on another broker's claim to an MQTT session. MQTT demands unique
// client ids, so the verdict is same until the id is marked (device_namesake.go). With own-broker
// or followDevices="false", no claim crosses the link, and so every session is apart.
func (s *Device) identify(c *roaming.Claim) verdict {
	h := &s.header
	switch {
	case h.Pinned || s.claim().Login != c.Login:
		return apart
	case s.t.outlivesBrokers():
		return same
	case h.Doubted > c.Born, c.Doubted > s.lastCleanStart(): // a later clean start ends a mark
		return unknown
	}
	return same
}

// needsProof reports whether only a repeated connection id proves that a subscriber has moved.
func (t *table) needsProof() bool { return t.network.Scope() == roaming.Failover }

// loginFor returns the login of a subscription that moves without proof. With any-broker, the
// client id alone identifies the subscriber. With followDurable, the topic and selector count too.
func (t *Subscribers) loginFor(sub *Subscription) string {
	if t.network.Scope() == roaming.Durables {
		return definitionOf(sub)
	}
	return ""
}

// provenLogin returns the login of a subscription that needs proof, and that a connection uses. c
// is nil if the connection is unknown. Only the login of a failover client can be the same on two
// brokers.
func (t *table) provenLogin(definition string, c *conn.Conn) string {
	parts := []string{definition, string(t.rt.ID)}
	if c != nil && c.FailsOver() {
		parts = []string{definition, string(c.ID), c.Principal.User}
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%q", parts))
	return fmt.Sprintf("%x", sum[:16])
}

// mayBeOfTwin reports whether a failover client has come to a subscription that another client may
// use, whose broker is this one.
func (s *subscriber) mayBeOfTwin(cl *claim) bool {
	return cl.conn.Info.FailoverReconnect && s.header.Login != cl.Login && s.continuesFor(cl)
}
