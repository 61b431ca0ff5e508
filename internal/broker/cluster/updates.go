package cluster

import (
	"time"

	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/core"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
)

// SettleTime is how long a new peer is left out of cluster updates. Peers that come together then
// move clients only once, a bridge that fails its login not at all, and the new broker knows its
// own peers when the clients arrive.
const SettleTime = 500 * time.Millisecond

// Updates sends the lists of one broker to its failover clients.
type Updates struct {
	rt       *core.Runtime
	conns    *conn.Table
	lists    map[string]*List // by the name of a transport connector
	settling bool
}

// NewUpdates creates an Updates without lists.
func NewUpdates(rt *core.Runtime, conns *conn.Table) *Updates {
	return &Updates{rt: rt, conns: conns}
}

// SetConnectors replaces the lists with one for each of the named transport connectors.
func (u *Updates) SetConnectors(connectors map[string]policy.Cluster) {
	u.lists = map[string]*List{}
	for name, p := range connectors {
		u.lists[name] = New(p)
	}
}

// LinkChanged updates the lists when a bridge starts or stops.
func (u *Updates) LinkChanged(e network.Event) {
	if len(u.lists) == 0 {
		return
	}
	shrunk := map[*List]bool{}
	for _, l := range u.lists {
		shrunk[l] = l.Unlink(e.Link)
		if e.Started {
			l.Link(Peer{Link: e.Link, Name: e.Peer.Name, URL: e.Peer.URL})
		}
	}
	u.send(shrunk, (*List).Stay)
	if e.Started && !u.settling {
		u.settling = true
		u.rt.After(SettleTime, u.settle)
	}
}

func (u *Updates) settle() {
	u.settling = false
	grown := map[*List]bool{}
	for _, l := range u.lists {
		grown[l] = l.Settle()
	}
	u.send(grown, (*List).Next)
}

func (u *Updates) send(changed map[*List]bool,
	command func(l *List, self string) *message.ConnectionControl) {
	for _, c := range u.conns.All() {
		if l := u.listFor(c); changed[l] {
			c.Out.Send(command(l, u.rt.URL))
		}
	}
}

func (u *Updates) listFor(c *conn.Conn) *List {
	if c.IsBridge || !c.Info.FaultTolerant {
		return nil
	}
	return u.lists[c.Remote.Connector]
}

// Welcome returns the ConnectionControl that follows a client's login. A client that has just
// failed over or been rebalanced is not sent on. FaultTolerant stays false, as in ActiveMQ: it
// describes the broker, and a client that reads true switches optimizeAcknowledge off.
func (u *Updates) Welcome(c *conn.Conn) *message.ConnectionControl {
	switch l := u.listFor(c); {
	case l == nil:
		return &message.ConnectionControl{}
	case c.Info.FailoverReconnect:
		return l.Stay(u.rt.URL)
	default:
		return l.Next(u.rt.URL)
	}
}
