package transport

import "time"

// echoEvery is the interval of Echo.
const echoEvery = 2 * time.Second

// Echo calls keepAlive every 2 s while the peer is sending, or while the connection is held. The
// peer can thus tell a broken link from a slow one and from a busy receiver. A single read does not
// count as sending, because it may be the peer's own echo. keepAlive must not block.
func (c *Conn) Echo(keepAlive func()) {
	if c.opt.SendKeepAlive {
		c.echoAfter(c.reads.Load(), keepAlive)
	}
}

func (c *Conn) echoAfter(before uint64, keepAlive func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ended {
		return
	}
	time.AfterFunc(echoEvery, func() {
		reads := c.reads.Load()
		if reads-before > 1 || c.held.Load() > 0 {
			keepAlive()
		}
		c.echoAfter(reads, keepAlive)
	})
}

// WatchInput returns a function that reports whether anything has been read since its last call, or
// the connection is held. It returns nil if the inactivity monitor is off.
func (c *Conn) WatchInput() (heard func() bool) {
	if !c.opt.InactivityMonitor {
		return nil
	}
	var last uint64
	return func() bool {
		before := last
		last = c.reads.Load()
		return last != before || c.held.Load() > 0
	}
}
