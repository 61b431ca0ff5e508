package groups

import (
	"hash/crc32"

	"hopwire/internal/broker/network/channels"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// orderTime is a reading of the logical clock: network.MinOrderTime, plus a tick of the network
// clock followed by brokerBits of the broker id's hash, so that two brokers' times differ.
type orderTime = int64

const brokerBits = 9

type clock struct {
	*channels.Clock
	hash int64
}

func newClock(c *channels.Clock, broker message.BrokerID) clock {
	return clock{Clock: c, hash: int64(crc32.ChecksumIEEE([]byte(broker)) % (1 << brokerBits))}
}

// next returns an order time that is later than all that this broker has assigned or observed.
func (c *clock) next() orderTime { return c.timeOf(c.NextTick()) }

func (c *clock) timeOf(t int64) orderTime { return network.MinOrderTime + t<<brokerBits + c.hash }

// observe advances the clock to another broker's order time, and reports whether that is valid.
func (c *clock) observe(s orderTime, isTrusted bool) (valid bool) {
	return s >= network.MinOrderTime && c.ObserveTick((s-network.MinOrderTime)>>brokerBits, isTrusted)
}
