package broker

import (
	"hopwire/internal/broker/conn"
	"hopwire/internal/domain/message"
)

// A held login takes a place of its connector's maximumConnections, which a user of a working login
// module may need. Most clients lose nothing if their hold ends early, so they give way first. A
// reconnecting failover client would lose its asynchronous sends, so it gives way last.

const (
	// freeShare is the part of a connector's places that ordinary held logins leave free: one in ten.
	freeShare = 10
	// Anybody can claim to be reconnecting, so a connector limits those long holds even without
	// maximumConnections. The limit is lower for throttled logins, which a guesser can cause at will.
	maxHeldReconnects      = 10_000
	maxThrottledReconnects = 256
)

// holdPool identifies the reconnecting logins that count towards one limit.
type holdPool struct {
	connector string
	outage    bool // the logins have met an outage, and not only the throttle
}

// keepPlace reports whether a login may stay held after a check that has had no verdict.
func (h *heldLogin) keepPlace(obstacle error) bool {
	var used, most int
	if holder, ok := h.c.conn.Out.(conn.LoginHolder); ok {
		used, most = holder.Places()
	}
	isCrowded := most > 1 && most-used < max(1, most/freeShare)
	switch {
	case !h.info.FailoverReconnect:
		return !isCrowded
	case h.pool != nil && h.pool.outage:
		return true
	case message.ReasonOf(obstacle) == message.LoginThrottled:
		return !isCrowded && h.joinPool(false, maxThrottledReconnects)
	case most > 1:
		return h.joinPool(true, min(most-1, maxHeldReconnects))
	}
	return h.joinPool(true, maxHeldReconnects)
}

// joinPool counts the login in a pool of its connector, and reports false if that pool is full.
func (h *heldLogin) joinPool(outage bool, limit int) bool {
	h.leavePool()
	l := &h.c.b.logins
	pool := holdPool{connector: h.c.conn.Remote.Connector, outage: outage}
	if l.held[pool] >= limit {
		return false
	}
	if l.held == nil {
		l.held = map[holdPool]int{}
	}
	l.held[pool]++
	h.pool = &pool
	return true
}

func (h *heldLogin) leavePool() {
	if h.pool != nil {
		h.c.b.logins.held[*h.pool]--
		h.pool = nil
	}
}
