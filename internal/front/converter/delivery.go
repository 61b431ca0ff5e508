package converter

import (
	"slices"

	"hopwire/internal/domain/message"
	"hopwire/internal/netio/session"
)

// Delivery is a message that the broker has dispatched to a consumer. The message is shared, and
// must not be changed.
type Delivery struct {
	Consumer   message.ConsumerID
	From       message.Destination // differs from the consumer's if that has wildcards
	Message    *message.Message
	Redelivery int32
}

// Receipt is what is needed to acknowledge a delivery. It does not keep the message in memory.
type Receipt struct {
	Consumer message.ConsumerID
	From     message.Destination
	ID       message.MessageID
}

// Receipt returns the receipt of a delivery.
func (d *Delivery) Receipt() Receipt { return Receipt{d.Consumer, d.From, d.Message.ID} }

// Ack returns the acknowledgement of this message alone. kind is message.IndividualAck, or
// message.PoisonAck to dead-letter it.
func (r *Receipt) Ack(kind message.AckType) *message.MessageAck {
	return &message.MessageAck{Consumer: r.Consumer, Destination: r.From, Type: kind, Count: 1,
		First: r.ID, Last: r.ID, HasFirst: true, HasLast: true}
}

// Deliver queues the frame that carries a delivery to the client.
func (c *Client) Deliver(frame message.Command, d *Delivery) {
	c.deliveries++
	c.Session.DeliverFrame(frame, d.Message)
}

// DeliverAndAck is Deliver for a client that does not acknowledge. The message is acknowledged once
// it is being written to the socket, so those that are still queued survive the connection.
func (c *Client) DeliverAndAck(frame message.Command, d *Delivery) {
	queued := &session.Revocable{Command: frame}
	c.Deliver(queued, d)
	c.unwritten = append(c.unwritten, autoAck{d.Receipt(), c.deliveries, queued})
}

// autoAck is a delivery of DeliverAndAck. number is its position in the count of Session.Written.
type autoAck struct {
	Receipt
	number uint64
	frame  *session.Revocable
}

func (c *Client) ackWritten() {
	written := c.Session.Written()
	for len(c.unwritten) > 0 && c.unwritten[0].number <= written {
		r := c.unwritten[0].Receipt
		c.unwritten[0], c.unwritten = autoAck{}, c.unwritten[1:]
		c.ackNow(r)
	}
	if len(c.unwritten) == 0 {
		c.unwritten = nil // an idle connection keeps no memory
	}
}

// settleQueued takes back the queued deliveries of a consumer that is closing, and acknowledges
// those that the writer has taken already. It must not count on the others being written, because
// the connection may end or be cut first.
func (c *Client) settleQueued(id message.ConsumerID) {
	var acks []*message.MessageAck
	c.unwritten = slices.DeleteFunc(c.unwritten, func(a autoAck) bool {
		if a.Consumer == id && !a.frame.Revoke() {
			acks = append(acks, a.Ack(message.IndividualAck))
		}
		return a.Consumer == id
	})
	for _, a := range acks {
		c.Execute(a, nil)
	}
}

// Acknowledge consumes one delivery. done may be nil.
func (c *Client) Acknowledge(r Receipt, done func(*message.Throwable)) {
	if done == nil {
		c.ackNow(r)
	} else {
		c.Execute(r.Ack(message.IndividualAck), done)
	}
}

// ackNow acknowledges a message, without an allocation unless that has to be deferred.
func (c *Client) ackNow(r Receipt) {
	if c.depth > 0 {
		c.Execute(r.Ack(message.IndividualAck), nil)
		return
	}
	c.ack = *r.Ack(message.IndividualAck)
	c.Execute(&c.ack, nil)
}
