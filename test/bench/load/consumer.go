package load

import "sync/atomic"

// A consumer flushes its acknowledgements at ackBytes, or before it blocks.
const ackBytes = 4 << 10

// consumer receives from a lane.
type consumer struct {
	*conn
	client
	lane      *lane
	number    int // in its lane
	uncounted int // messages not yet reported to the lane
	latency   hist
}

// consume counts and acknowledges messages until the connection fails.
func (c *consumer) consume(measuring *atomic.Bool) error {
	c.idle = c.count
	for {
		body, err := c.receive()
		if err != nil {
			return err
		}
		c.uncounted++
		if measuring.Load() && len(body) >= stampBytes {
			c.latency.add(age(body))
		}
		if len(c.out) >= ackBytes {
			if err := c.flush(); err != nil {
				return err
			}
		}
	}
}

func (c *consumer) count() {
	if c.uncounted > 0 {
		c.lane.received(c.number, c.uncounted)
		c.uncounted = 0
	}
	if c.lane.o.Behind {
		c.lane.awaitSends()
	}
}
