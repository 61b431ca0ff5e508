package stomp

import (
	"container/heap"
	"fmt"
	"math/rand/v2"
	"regexp"
	"strconv"
	"strings"

	"hopwire/internal/domain/message"
	"hopwire/internal/front/converter"
)

// maxUnacked limits the deliveries that a subscription tracks for open transactions. The prefetch
// size is no limit there, because the broker counts a topic message as acknowledged before the
// commit.
const maxUnacked = 1_000_000

// unacked is a delivery that the client has to acknowledge.
type unacked struct {
	converter.Receipt
	of       *subscription
	key      ackKey
	serial   uint64
	list     *unackedList // nil while its ACK or NACK is part of a transaction
	position int          // in list
	counted  bool         // the broker has counted this topic message as acknowledged
}

// moveTo takes a delivery out of its list, and puts it into another one unless that is nil.
func (u *unacked) moveTo(list *unackedList) {
	switch from := u.list; {
	case from == nil:
	case u.of.mode == cumulative:
		heap.Remove(from, u.position)
	default: // only a cumulative ACK needs the order
		from.Swap(u.position, from.Len()-1)
		from.Pop()
	}
	u.list = list
	if list != nil {
		heap.Push(list, u)
	}
}

// unackedList is a heap.Interface with the oldest delivery first. A rollback returns deliveries in
// any order.
type unackedList []*unacked

func (l *unackedList) Len() int           { return len(*l) }
func (l *unackedList) Less(i, j int) bool { return (*l)[i].serial < (*l)[j].serial }

func (l *unackedList) Swap(i, j int) {
	all := *l
	all[i], all[j] = all[j], all[i]
	all[i].position, all[j].position = i, j
}

func (l *unackedList) Push(x any) {
	if u, ok := x.(*unacked); ok {
		u.position, *l = len(*l), append(*l, u)
	}
}

func (l *unackedList) Pop() any {
	all, last := *l, len(*l)-1
	u := all[last]
	all[last], *l = nil, all[:last]
	return u
}

// ackKey is how an ACK names a delivery. It is unique among the deliveries that a client holds.
type ackKey struct {
	subscription string // only in 1.1; a client of 1.0 need not name it
	id           string // message-id; only before 1.2
	serial       uint64 // the end of the header ack; only in 1.2
}

// ackTable has the deliveries that a connection's client has to acknowledge.
type ackTable struct {
	byKey    map[ackKey]*unacked         // before 1.2
	bySerial converter.Numbered[unacked] // in 1.2
	serial   uint64                      // of the last delivery
	// prefix begins each ack header, which is "prefix-consumer-serial". It is random, so that an ACK
	// from an earlier connection matches nothing here, whichever broker had that connection.
	prefix   string
	returned bool // a subscription has ended with unacknowledged messages
}

// ackHeader matches the ack header of any connection.
var ackHeader = regexp.MustCompile(`^([0-9a-f]{16})-(\d+)-\d+$`)

// add records a delivery, and returns the key by which the client will name it.
func (t *ackTable) add(d *converter.Delivery, s *subscription, v version) ackKey {
	if t.byKey == nil {
		t.byKey, t.prefix = map[ackKey]*unacked{}, fmt.Sprintf("%016x", rand.Uint64())
	}
	t.serial++
	u := &unacked{Receipt: d.Receipt(), of: s, serial: t.serial}
	if v == v12 {
		if s.ackPrefix == "" {
			s.ackPrefix = fmt.Sprintf("%s-%d-", t.prefix, d.Consumer.Value)
		}
		u.key.serial = t.serial
		t.bySerial.Put(t.serial, u)
	} else {
		u.key.id = s.messageID(d.Message)
		if v == v11 {
			u.key.subscription = s.id
		}
		// Copies of a message in several queues have one id, and an AMQP sender may repeat its ids.
		for t.find(u.key) != nil {
			u.key.id += "#" + strconv.FormatUint(t.serial, 10)
		}
		t.byKey[u.key] = u
	}
	s.unacked++
	u.moveTo(&s.open)
	return u.key
}

// find returns a delivery of an open subscription, or nil.
func (t *ackTable) find(key ackKey) *unacked {
	if u := t.byKey[key]; u != nil && !u.of.closed {
		return u
	}
	return nil
}

// findByHeader is find for the value of the header ack.
func (t *ackTable) findByHeader(id string) *unacked {
	cut := strings.LastIndexByte(id, '-') + 1
	serial, err := strconv.ParseUint(id[cut:], 10, 64)
	u := t.bySerial.Get(serial)
	if err != nil || u == nil || u.of.closed || id[:cut] != u.of.ackPrefix || id[cut] == '0' {
		return nil
	}
	return u
}

func (t *ackTable) forget(u *unacked) {
	u.moveTo(nil)
	u.of.unacked--
	if u.key.serial != 0 {
		t.bySerial.Delete(u.key.serial)
	} else if t.byKey[u.key] == u {
		delete(t.byKey, u.key)
	}
}

// forgetAll forgets the deliveries of a closed subscription, except those in open transactions.
func (t *ackTable) forgetAll(s *subscription) {
	for _, list := range []*unackedList{&s.open, &s.uncommitted} {
		for len(*list) > 0 {
			t.returned = true
			t.forget((*list)[len(*list)-1])
		}
	}
}

// acknowledge executes ACK and NACK. A NACK sends the message to the dead letter queue. As in
// ActiveMQ, it never applies to earlier messages.
func (c *connection) acknowledge(f *frame) error {
	nack := f.command == "NACK"
	if nack && c.version == v10 {
		return refuse("NACK needs STOMP 1.1 or later")
	}
	tx, err := c.transactionOf(f)
	if err != nil {
		return err
	}
	u, id, err := c.namedBy(f)
	if err == nil && u == nil {
		err = c.checkUnmatched(f, id, tx)
	}
	switch {
	case err != nil:
		return err
	case u != nil && tx != nil && u.of.unacked > maxUnacked:
		tx.fail(refuse("more than %d messages are acknowledged in open transactions; commit sooner",
			maxUnacked))
		return tx.failure
	case u != nil && nack && u.of.info.Browser:
		return refuse("a message of a queue browser cannot be refused with NACK")
	case u != nil && nack && tx != nil && u.list != nil:
		u.moveTo(nil)
		tx.refused = append(tx.refused, u)
		fallthrough
	case u == nil || u.list == nil:
		if done := c.receipt(f); done != nil {
			done(nil)
		}
	case nack:
		c.settle(u, message.PoisonAck, nil, c.ackReceipt(f, u))
	default:
		done := c.ackReceipt(f, u)
		if u.of.mode == cumulative {
			c.settleBefore(u, u.list, tx)
			c.settleBefore(u, &u.of.open, tx)
		}
		c.settle(u, message.IndividualAck, tx, done)
	}
	return nil
}

// namedBy returns the delivery that an ACK or NACK names, or nil, and the id in the frame.
func (c *connection) namedBy(f *frame) (u *unacked, id string, err error) {
	if c.version == v12 {
		id, err = f.require("id")
		return c.acks.findByHeader(id), id, err
	}
	var key ackKey
	if key.id, err = f.require("message-id"); err == nil && c.version == v11 {
		key.subscription, err = f.require("subscription")
	}
	return c.acks.find(key), key.id, err
}

// checkUnmatched handles an ACK or NACK that matches no delivery. That is no error if it may be a
// repetition, or follows the end of its subscription. But if the message has returned to the queue,
// tx fails, because its commit would let the message be processed twice. tx may be nil.
func (c *connection) checkUnmatched(f *frame, id string, tx *transaction) error {
	plausible, returned := strings.HasPrefix(id, "ID:"), c.acks.returned
	if c.version == v12 {
		plausible, returned = false, false
		if parts := ackHeader.FindStringSubmatch(id); parts != nil {
			consumer, _ := strconv.ParseInt(parts[2], 10, 64)
			plausible = parts[1] == c.acks.prefix
			returned = !plausible || c.consumers[consumer] == nil
		}
	} else if name, ok := f.lookup("subscription"); ok && (name != "" || c.version == v11) {
		returned = len(c.subscriptions[name]) == 0
	}
	switch {
	case returned && tx != nil:
		err := refuse("%s in transaction %s: no open subscription holds the message", f.command,
			f.get("transaction"))
		tx.fail(err)
		return err
	case !plausible:
		return refuse("Unexpected %s received for message-id [%.200s]: no such message awaits an"+
			" acknowledgement on this connection", f.command, id)
	}
	return nil
}

// settleBefore acknowledges the deliveries of a list that came before u.
func (c *connection) settleBefore(u *unacked, list *unackedList, tx *transaction) {
	for len(*list) > 0 && (*list)[0].serial < u.serial {
		c.settle((*list)[0], message.IndividualAck, tx, nil)
	}
}

// settle acknowledges one message to the broker. tx and done may be nil.
func (c *connection) settle(u *unacked, kind message.AckType, tx *transaction,
	done func(*message.Throwable)) {
	if tx != nil {
		u.moveTo(nil)
		tx.acked = append(tx.acked, u)
	} else {
		c.acks.forget(u)
	}
	if u.counted {
		if done != nil {
			done(nil)
		}
		return
	}
	u.counted = u.of.onlyCounted
	if kind == message.IndividualAck && tx == nil {
		c.client.Acknowledge(u.Receipt, done)
		return
	}
	ack := u.Ack(kind)
	if kind == message.PoisonAck {
		ack.PoisonCause = &message.Throwable{Class: "java.lang.Throwable", Message: "STOMP NACK"}
	}
	if tx != nil {
		ack.Transaction = tx.id
	}
	c.client.Execute(ack, done)
}
