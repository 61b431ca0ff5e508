package client

import (
	"errors"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"time"

	"hopwire/internal/address"
	"hopwire/openwire"
)

// partingTime is how long a broker may take to read the last of a connection that moves.
const partingTime = 5 * time.Second

var errMoved = errors.New("the broker asked its client to move")

// cluster is what brokers told of each other. It belongs to the goroutine that reads the link.
type cluster struct {
	told   []endpoint
	moveTo []endpoint // the one that the connection is asked to move to, or none
}

// steered takes a broker's list of brokers, and its wish that the connection move. The same brokers
// as before move nobody: the one that clients were sent to would send a part of them back.
func (c *Conn) steered(l *link, x *openwire.ConnectionControl) {
	f := c.target.failover
	if f == nil {
		return
	}
	if list := c.target.named(x.ConnectedBrokers); f.updates && len(list) > 0 {
		if old := c.cluster.told; len(old) != len(list) || len(union(old, list)) != len(list) {
			c.cluster.moveTo = nil
			if x.RebalanceConnection && list[0].addr != l.addr {
				c.cluster.moveTo = list[:1]
			}
		}
		c.cluster.told = list
	}
	if to := c.target.named(x.ReconnectTo); f.redirects && len(to) > 0 {
		c.cluster.moveTo = to[:1]
	}
}

// named gives the brokers of a list that this client can talk to. Their options are those that the
// application gave for that address, or else for its first.
func (t *target) named(list string) (out []endpoint) {
	for uri := range strings.SplitSeq(list, ",") {
		u, err := address.Split(uri)
		if err != nil || u.Scheme != "tcp" && u.Scheme != "nio" || u.Host == "" || u.Port == "" {
			continue
		}
		addr := net.JoinHostPort(u.Host, u.Port)
		if indexOf(out, addr) < 0 {
			e := t.endpoints[max(0, indexOf(t.endpoints, addr))]
			e.addr = addr
			out = append(out, e)
		}
	}
	return out
}

func indexOf(list []endpoint, addr string) int {
	return slices.IndexFunc(list, func(e endpoint) bool { return e.addr == addr })
}

// union is a new list of a, and of those of b whose addresses a has not.
func union(a, b []endpoint) []endpoint {
	out := slices.Clone(a)
	for _, e := range b {
		if indexOf(a, e.addr) < 0 {
			out = append(out, e)
		}
	}
	return out
}

// round gives the brokers in the order of one attempt.
func (c *Conn) round() []endpoint {
	order := union(c.cluster.told, c.target.endpoints)
	if c.target.failover.randomize {
		rand.Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
	}
	order, c.cluster.moveTo = union(c.cluster.moveTo, order), nil
	return order
}

// part leaves a link for another if no send is lost or doubled by that now, and reports whether it
// did. The broker closes its side when it has read all that was sent.
func (c *Conn) part(l *link) bool {
	c.mu.Lock()
	free := !c.boundLocked() && c.interruptLocked(l, errMoved)
	c.mu.Unlock()
	if !free {
		return false
	}
	defer time.AfterFunc(partingTime, func() { l.close(errMoved) }).Stop()
	for err := l.add(&openwire.ShutdownInfo{}); err == nil; {
		_, err = l.next()
	}
	return true
}

// boundLocked reports whether the connection has something that only its broker can finish.
func (c *Conn) boundLocked() bool {
	return c.closing || len(c.pending) > 0 || len(c.temps) > 0 ||
		slices.ContainsFunc(c.sessions, func(s *Session) bool {
			return s.tx != nil ||
				slices.ContainsFunc(s.consumers, func(k *Consumer) bool { return k.info.Browser })
		})
}
