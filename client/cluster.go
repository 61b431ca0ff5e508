package client

import (
	"errors"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"time"

	"hopwire/internal/netio/address"
	"hopwire/internal/netio/tlsconfig"
	"hopwire/openwire"
)

// moveTimeout is how long the old broker may take to read the rest of a connection that moves.
const moveTimeout = 5 * time.Second

var errMoved = errors.New("the broker asked its client to move")

// cluster holds the addresses that brokers have advertised. Only the goroutine that reads the link
// uses it.
type cluster struct {
	advertised []endpoint
	moveTo     []endpoint // the broker that the connection is asked to move to, if any
}

// onConnectionControl handles a broker's list of brokers and its request to move. An unchanged list
// never causes a move: otherwise the broker that clients were sent to would send some of them back.
func (c *Conn) onConnectionControl(l *link, x *openwire.ConnectionControl) {
	f := c.target.failover
	if f == nil {
		return
	}
	if list := c.target.parseAdvertised(x.ConnectedBrokers); f.updates && len(list) > 0 {
		if old := c.cluster.advertised; len(old) != len(list) || len(union(old, list)) != len(list) {
			c.cluster.moveTo = nil
			if x.RebalanceConnection && list[0].addr != l.addr {
				c.cluster.moveTo = list[:1]
			}
		}
		c.cluster.advertised = list
	}
	if to := c.target.parseAdvertised(x.ReconnectTo); f.redirects && len(to) > 0 {
		c.cluster.moveTo = to[:1]
	}
}

// parseAdvertised returns the brokers of a list that this client can connect to. Each gets the
// options that the URI gives for that address, or else those of its first address. The scheme
// must agree with that address about TLS, so that a broker cannot turn encryption off.
func (t *target) parseAdvertised(list string) (out []endpoint) {
	for uri := range strings.SplitSeq(list, ",") {
		u, err := address.Split(uri)
		if err != nil || !slices.Contains(address.OpenWireSchemes, u.Scheme) ||
			u.Host == "" || u.Port == "" {
			continue
		}
		addr := net.JoinHostPort(u.Host, u.Port)
		e := t.endpoints[max(0, indexOf(t.endpoints, addr))]
		if indexOf(out, addr) < 0 && e.encrypted == tlsconfig.Encrypted(u.Scheme) {
			e.addr = addr
			out = append(out, e)
		}
	}
	return out
}

func indexOf(list []endpoint, addr string) int {
	return slices.IndexFunc(list, func(e endpoint) bool { return e.addr == addr })
}

// union returns a new list with a, followed by the addresses of b that are not in a.
func union(a, b []endpoint) []endpoint {
	out := slices.Clone(a)
	for _, e := range b {
		if indexOf(a, e.addr) < 0 {
			out = append(out, e)
		}
	}
	return out
}

// connectOrder returns the brokers in the order of one connection attempt.
func (c *Conn) connectOrder() []endpoint {
	order := union(c.cluster.advertised, c.target.endpoints)
	if c.target.failover.randomize {
		rand.Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
	}
	order, c.cluster.moveTo = union(c.cluster.moveTo, order), nil
	return order
}

// leaveForMove gives up a link if that cannot lose or duplicate a send now, and reports whether it
// did. The broker closes its side when it has read everything.
func (c *Conn) leaveForMove(l *link) bool {
	c.mu.Lock()
	free := !c.tiedToBrokerLocked() && c.interruptLocked(l, errMoved)
	c.mu.Unlock()
	if !free {
		return false
	}
	defer time.AfterFunc(moveTimeout, func() { l.close(errMoved) }).Stop()
	for err := l.add(&openwire.ShutdownInfo{}); err == nil; {
		_, err = l.next()
	}
	return true
}

// tiedToBrokerLocked reports whether some state can only be completed by the current broker.
func (c *Conn) tiedToBrokerLocked() bool {
	return c.closing || len(c.pending) > 0 || len(c.temps) > 0 ||
		slices.ContainsFunc(c.sessions, func(s *Session) bool {
			return s.tx != nil ||
				slices.ContainsFunc(s.consumers, func(k *Consumer) bool { return k.info.Browser })
		})
}
