package script

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/sim"
	"hopwire/openwire/primitive"
)

// ask sends requests whose replies go to a temporary queue of the application.
func (s *Script) ask(l line, n *sim.Node) error {
	count := l.amount("n", 1, maxMessages)
	x := &client{c: s.w.Client(l.as())}
	s.clients[l.as()] = x
	logIn(x.c, l)
	if !x.c.Connect(n) {
		return fmt.Errorf("broker %s is down", l.word(0))
	}
	temp := x.c.Temp()
	x.s = x.c.Consume(sim.ConsumerSpec{From: temp, Handle: func(m *message.Message) {
		x.got = append(x.got, received{m.ID, s.w.Now(), m.RedeliveryCounter > 0, len(m.BrokerPath)})
	}})
	spec := sim.MessageSpec{To: destination(l.word(1)), ReplyTo: temp, Volatile: l.has("volatile")}
	s.sendNext(x.c, spec, count, 0)
	return nil
}

// reply answers a request with a synchronous send.
func (s *Script) reply(x *client, m *message.Message) {
	id := x.c.Send(sim.MessageSpec{To: m.ReplyTo}, func(err error) {
		if err != nil {
			x.refused++
		}
	})
	s.numbers[id] = len(s.numbers)
}

// split sends three parts with the properties of a received message, of which two are identical.
// It acknowledges the message when all parts are confirmed.
func (s *Script) split(x *client, m *message.Message, to message.Destination) {
	parts := []string{"twice", "twice", "once"}
	left := len(parts)
	for _, part := range parts {
		spec := sim.MessageSpec{To: to, Properties: m.Properties, Body: primitive.AppendText(nil, part)}
		id := x.c.Send(spec, func(err error) {
			if err == nil {
				left--
			}
			if left == 0 && x.last == m {
				x.s.Ack(1)
			}
		})
		s.numbers[id] = len(s.numbers)
	}
}

var ackModes = map[string]sim.AckMode{"auto": sim.Auto, "client": sim.ClientAck,
	"individual": sim.Individual, "manual": sim.Manual, "transacted": sim.Transacted,
	"delivery": sim.OnDelivery}

func destination(text string) message.Destination {
	d, _ := message.ParseDestination(text, message.Queue)
	return d
}

func (s *Script) sub(l line, n *sim.Node) error {
	name := l.as()
	prefetch := l.number("prefetch", 1000)
	batch := l.number("batch", 1)
	most := l.number("max", 0)
	work := l.time("work", 0)
	x := s.clients[name]
	if x == nil {
		x = &client{c: s.w.Client(name)}
		s.clients[name] = x
	}
	logIn(x.c, l)
	if l.option("durable", "") != "" {
		x.c.WithID(l.option("id", name))
	}
	x.leave()
	connect := x.c.Connect
	if l.has("failover") {
		connect = x.c.ConnectWithFailover
	}
	if !l.has("stays") && !connect(n) {
		return fmt.Errorf("broker %s is down", l.word(0))
	}
	count, replies, refills := 0, l.has("reply"), l.has("refill")
	mode, known := ackModes[l.option("ack", "auto")]
	if !known {
		return errors.New("ack is one of auto, client, delivery, individual, manual and transacted")
	}
	spec := sim.ConsumerSpec{From: destination(l.word(1)), Prefetch: prefetch, Work: work,
		Selector: l.option("selector", ""), Mode: mode, Batch: batch,
		Durable: l.option("durable", ""), Exclusive: l.has("exclusive"),
		Retroactive: l.has("retroactive"), RejectsMarked: l.has("rejectsMarked"),
		RejectsFlagged: l.has("rejectsFlagged"),
		Priority:       int8(l.amount("priority", 0, math.MaxInt8))}
	if group := l.option("shared", ""); group != "" {
		spec.Shared = network.NewJMSSubscription("", group, !l.has("nondurable"))
		spec.Refused = func(err error) { s.printf("%s is refused: %v", name, err) }
	}
	if l.has("tries") {
		spec.Refused = func(err error) { s.printf("%s is refused: %v", name, err) }
	}
	if spec.Credit = l.has("credit"); spec.Credit {
		spec.Prefetch = 0
	}
	if spec.Poll = l.time("poll", 0); spec.Poll > 0 && !spec.Credit {
		spec.Prefetch = -1
	}
	splitsTo := l.option("splits", "")
	spec.Handle = func(m *message.Message) {
		count++
		x.last = m
		if splitsTo != "" {
			s.split(x, m, destination(splitsTo))
		}
		if most == 0 || count <= most {
			x.got = append(x.got, received{m.ID, s.w.Now(), m.RedeliveryCounter > 0, len(m.BrokerPath)})
		}
		if replies && !m.ReplyTo.IsZero() {
			s.reply(x, m)
		}
		if refills {
			s.w.After(0, func() { x.s.Grant(1, false) })
		}
		if count == most {
			x.s.Stall()
		}
	}
	x.at, x.spec = n, spec
	if l.has("stays") {
		s.stay(x)
	} else {
		x.s = x.c.Consume(spec)
	}
	if refills && x.s != nil {
		x.s.Grant(1, false)
	}
	return nil
}

func (s *Script) consumer(name string) (*client, error) {
	if x := s.clients[name]; x != nil {
		return x, nil
	}
	return nil, fmt.Errorf("no application %q", name)
}

func (s *Script) close(l line) error {
	for _, name := range l.words() {
		x, err := s.consumer(name)
		if err != nil {
			return err
		}
		x.leave()
		x.c.Close()
	}
	return nil
}

func (s *Script) kill(l line) error {
	x, err := s.consumer(l.word(0))
	if err == nil {
		x.leave()
		x.c.Crash(l.time("noticed", 0))
	}
	return err
}

// failOver breaks a consumer's connection and reconnects it to a broker under the same ids.
func (s *Script) failOver(l line) error {
	n, err := s.running(l.word(1))
	if err != nil {
		return err
	}
	if err := s.kill(l); err != nil {
		return err
	}
	if x := s.clients[l.word(0)]; x.s != nil && x.c.Reconnect(n) {
		x.at, x.s = n, x.s.Resume()
	}
	return nil
}

func (s *Script) ack(l line) error {
	x, err := s.consumer(l.word(0))
	if err == nil {
		x.s.Ack(l.amount("n", maxMessages, maxMessages))
	}
	return err
}

func (s *Script) credit(l line) error {
	x, err := s.consumer(l.word(0))
	if err == nil {
		x.s.Grant(l.amount("n", 1, maxMessages), l.has("drain"))
	}
	return err
}

func (s *Script) release(l line) error {
	x, err := s.consumer(l.word(0))
	if err == nil {
		x.s.Release(l.has("failed"))
	}
	return err
}

func logIn(c *sim.Client, l line) {
	c.User, c.Password = l.option("user", ""), l.option("password", "")
	c.Anonymous = l.has("anonymous")
}

func (s *Script) send(l line, n *sim.Node) error {
	c := s.producer(l, n)
	if l.has("newProducer") {
		c.RenewProducer()
	}
	count, every := l.amount("n", 1, maxMessages), l.time("every", 0)
	groups := l.amount("groups", 0, maxMessages)
	spec, err := s.messageOf(l)
	if err != nil {
		return err
	}
	commits, rollsBack := l.has("commit"), l.has("rollback")
	prepares := l.has("prepare")
	if prepares {
		c.BeginBranch()
	} else if l.has("begin") || commits || rollsBack {
		c.Begin()
	}
	if groups > 0 {
		s.sendToGroups(c, spec, count, groups, every)
	} else {
		s.sendNext(c, spec, count, every)
	}
	switch {
	case commits:
		c.Commit(func(error) {})
	case prepares:
		c.Prepare()
	case rollsBack:
		c.Rollback()
	}
	return nil
}

// producer returns the application that sends for a line, connected if the broker is up.
func (s *Script) producer(l line, n *sim.Node) *sim.Client {
	name := cmp.Or(l.as(), "P"+n.Name())
	fanout := l.option("fanout", "") // clients with one name give their messages the same ids
	c := s.sender[name]
	if c == nil {
		c = s.w.Client(cmp.Or(fanout, name))
		s.sender[name] = c
	}
	logIn(c, l)
	switch failover := l.has("failover") || fanout != ""; {
	case c.Node() == n:
	case failover:
		c.Reconnect(n)
	default:
		c.Connect(n)
	}
	return c
}

// messageOf reads the message of a send line. All options that are still unread become properties.
func (s *Script) messageOf(l line) (spec sim.MessageSpec, err error) {
	spec = sim.MessageSpec{To: destination(l.word(1)), Volatile: l.has("volatile"),
		Type: l.option("type", ""), Priority: new(uint8(l.amount("priority", 4, 9))),
		Group: l.option("group", ""), GroupSequence: int32(l.number("groupSeq", 0)),
		NoTimestamp: l.has("noTimestamp"), StoredUnasked: l.has("receipt")}
	if size := l.amount("body", 0, maxBodyBytes); size > 0 {
		spec.Body = make([]byte, size)
	}
	if life := l.time("expires", 0); life > 0 {
		spec.Expiration = s.w.Wall() + life.Milliseconds()
	}
	var props primitive.Map
	if name := l.option("copy", ""); name != "" {
		from := s.clients[name]
		if from == nil || from.last == nil {
			return spec, fmt.Errorf("application %q has received no message to copy", name)
		}
		props, _ = primitive.ParseMap(from.last.Properties) // it may have none
	}
	for _, a := range l.rest() {
		props.Set(a.name, a.value)
	}
	if len(props) > 0 {
		spec.Properties, err = primitive.AppendMap(nil, props)
	}
	return spec, err
}

func (s *Script) sendNext(c *sim.Client, m sim.MessageSpec, left int, every time.Duration) {
	for ; left > 0; left-- {
		id := c.Send(m, func(error) {})
		if _, isNamed := s.numbers[id]; !isNamed || c.Node() == nil {
			s.numbers[id] = len(s.numbers)
		}
		if every > 0 && left > 1 {
			s.w.After(every, func() { s.sendNext(c, m, left-1, every) })
			return
		}
	}
}

// lose breaks a producer's connection after a time. What is in transit then is lost.
func (s *Script) lose(l line) error {
	c := s.sender[l.word(0)]
	if c == nil {
		return fmt.Errorf("no producer %q", l.word(0))
	}
	if l.has("orderly") {
		s.w.After(l.time("after", 0), c.Close)
		return nil
	}
	noticed := l.time("noticed", 0)
	s.w.After(l.time("after", 0), func() { c.Crash(noticed) })
	return nil
}

// sendToGroups is sendNext for messages that go to several groups in turn.
func (s *Script) sendToGroups(c *sim.Client, m sim.MessageSpec, left, groups int,
	every time.Duration) {
	for ; left > 0; left-- {
		m.Group = fmt.Sprint("g", left%groups)
		s.sendNext(c, m, 1, 0)
		if every > 0 {
			s.w.After(every, func() { s.sendToGroups(c, m, left-1, groups, every) })
			return
		}
	}
}
