package script

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"hopwire/internal/broker"
	"hopwire/internal/broker/admin"
	"hopwire/internal/domain/message"
	"hopwire/internal/sim"
)

// newClient connects a new application to the broker that the line names first.
func (s *Script) newClient(l line, name string) (*sim.Client, error) {
	n, err := s.node(l.word(0))
	if err != nil {
		return nil, err
	}
	c := s.w.Client(name)
	logIn(c, l)
	if !c.Connect(n) {
		return nil, fmt.Errorf("broker %s is down", n.Name())
	}
	return c, nil
}

func (s *Script) make(l line) error { return s.withProducer(l, (*sim.Client).CreateDestination) }

func (s *Script) delete(l line) error { return s.withProducer(l, (*sim.Client).DeleteDestination) }

func (s *Script) pauseQueue(l line, n *sim.Node) error {
	core, name, isPaused := n.Core(), destination(l.word(1)), !l.has("off")
	n.Operate(func() {
		core.Pause(name, isPaused, "an operator", func(err error) {
			if err != nil {
				s.printf("%v", err)
			}
		})
	})
	return nil
}

// transfer moves a queue's messages to another destination, as hopwire move does.
func (s *Script) transfer(l line, n *sim.Node) error {
	request := admin.Request{Action: admin.Move, Queue: destination(l.word(1)),
		To: destination(l.word(2)), Force: l.has("force")}
	s.apply(n, request, func(r admin.Result) {
		s.printf("moved %d, left %d that nobody selects", r.Done, r.Rejected)
	})
	return nil
}

// retry returns a queue's dead letters, as hopwire retry does.
func (s *Script) retry(l line, n *sim.Node) error {
	request := admin.Request{Action: admin.Retry, Queue: destination(l.word(1)),
		Interval: l.time("every", 0), DryRun: l.has("dryRun")}
	s.apply(n, request, func(r admin.Result) {
		s.printf("retried %d, left %d", r.Done, r.NotRetried)
	})
	return nil
}

// consumed lists the consumed messages that a queue keeps, as hopwire browse --consumed does.
func (s *Script) consumed(l line, n *sim.Node) error {
	byClient := map[string][]message.MessageID{}
	request := admin.Request{Action: admin.List, Queue: destination(l.word(1)), Consumed: true,
		Visit: func(x admin.Listed) bool {
			client := x.Consumption.ClientID
			byClient[client] = append(byClient[client], x.Message.ID)
			return true
		}}
	s.apply(n, request, func(r admin.Result) {
		s.printf("%s keeps %d", n.Name(), r.Done)
		for _, client := range slices.Sorted(maps.Keys(byClient)) {
			s.printMessages(byClient[client], "  consumed by %s", client)
		}
	})
	s.w.Run(100 * time.Millisecond)
	return nil
}

// replay copies consumed messages, as hopwire copy --consumed does.
func (s *Script) replay(l line, n *sim.Node) error {
	request := admin.Request{Action: admin.Copy, Queue: destination(l.word(1)), Consumed: true,
		To: destination(l.word(2)), Interval: l.time("every", 0)}
	s.apply(n, request, func(r admin.Result) { s.printf("replayed %d", r.Done) })
	return nil
}

// replayStep runs the next step of a replay, and begins the replay if none is unfinished.
func (s *Script) replayStep(l line, n *sim.Node) error {
	request := admin.Request{Action: admin.Copy, Queue: destination(l.word(1)), Consumed: true,
		To: destination(l.word(2)), Interval: l.time("every", 0), At: s.replayAt}
	request.Begin = request.At.IsZero()
	isLost := l.has("lost")
	s.apply(n, request, func(r admin.Result) {
		if !isLost {
			s.replayAt = r.Next
			s.printf("replayed %d, %d flagged, %d gone, %d remain", r.Done, r.Repeated, r.Gone, r.Remaining)
		}
	})
	return nil
}

// purge deletes a queue's messages as the queue's MBean does, including those that consumers hold.
func (s *Script) purge(l line, n *sim.Node) error {
	request := admin.Request{Action: admin.Delete, Queue: destination(l.word(1)),
		IncludeDelivered: true}
	s.apply(n, request, func(r admin.Result) {
		s.printf("purged %d, left %d", r.Done, r.InFlight+r.Transacted+r.InDoubt)
	})
	return nil
}

// apply runs an operator's request on a broker. It prints a refusal, or else calls done.
func (s *Script) apply(n *sim.Node, request admin.Request, done func(admin.Result)) {
	core := n.Core()
	n.Operate(func() {
		core.Apply(request, func(r admin.Result, err error) {
			if err != nil {
				s.printf("refused: %v", err)
				return
			}
			done(r)
		})
	})
}

func (s *Script) withProducer(l line, do func(*sim.Client, message.Destination)) error {
	n, err := s.running(l.word(0))
	if err != nil {
		return err
	}
	c := s.producer(l, n)
	if c.Node() == nil {
		return fmt.Errorf("broker %s is stopping", n.Name())
	}
	do(c, destination(l.word(1)))
	return nil
}

func (s *Script) reconfigure(l line) error {
	find, later := s.running, l.has("later")
	if later {
		find = s.node
	}
	n, err := find(l.word(0))
	if err != nil {
		return err
	}
	n.SetLevel(l.number("level", 0))
	n.SetActiveMQ(l.has("activemq"))
	file, err := s.fileOf(l)
	if err != nil {
		return err
	}
	n.Reconfigure(file)
	if l.has("live") {
		c := file.Broker()
		n.Operate(func() {
			n.Core().ChangePolicies(&c.Policy)
			n.Core().ChangeVirtual(c.Virtual)
			n.Core().ChangeUserLimits(c.UserLimits)
			n.Core().Declare(c.Destinations)
		})
		return nil
	}
	if !later {
		n.Crash(false, 0)
		n.Start()
	}
	return nil
}

// watch prints each message of a destination when it arrives.
func (s *Script) watch(l line) error {
	c, err := s.newClient(l, l.as())
	if err != nil {
		return err
	}
	shown := strings.FieldsFunc(l.option("show", ""), func(r rune) bool { return r == ',' })
	isInner := l.has("inner") // The fields are those of the message that an advisory contains.
	c.Consume(sim.ConsumerSpec{From: destination(l.word(1)), Handle: func(m *message.Message) {
		what := s.named([]message.MessageID{m.ID})
		if m.Data != nil {
			what = strings.TrimPrefix(fmt.Sprintf("%T", m.Data), "*message.")
		}
		words := []string{what, strings.TrimPrefix(m.Destination.String(),
			"topic://"+message.AdvisoryPrefix)}
		if subject, isNested := m.Data.(*message.Message); isNested && isInner {
			m = subject
		}
		for _, name := range shown {
			words = append(words, fmt.Sprint(name, "=", message.View{Message: m}.Field(name)))
		}
		s.printf("%s: %s", c.Name(), strings.Join(words, " "))
	}})
	return nil
}

// converse sends requests one at a time. Each has its own temporary destination, which is deleted
// when the reply arrives or the wait is over.
func (s *Script) converse(l line) error {
	c, err := s.newClient(l, l.as())
	if err != nil {
		return err
	}
	x := &client{c: c}
	s.clients[l.as()] = x
	to, left := destination(l.word(1)), l.amount("n", 1, maxMessages)
	timeout := l.time("wait", time.Second)
	kind := message.TempQueue
	if l.has("topic") {
		kind = message.TempTopic
	}
	var refused func(error)
	if l.has("confirmed") {
		refused = func(err error) { s.printf("%s is refused: %v", l.as(), err) }
	}
	var next func()
	ask := func(temp message.Destination) {
		var replies *sim.Consumer
		end := func() {
			if !replies.Closed() {
				replies.Close()
				c.DeleteDestination(temp)
				next()
			}
		}
		handle := func(m *message.Message) {
			x.got = append(x.got, received{id: m.ID, at: s.w.Now(), path: len(m.BrokerPath)})
			s.w.After(0, end)
		}
		replies = c.Consume(sim.ConsumerSpec{From: temp, Handle: handle, Refused: refused})
		x.s = replies
		s.sendNext(c, sim.MessageSpec{To: to, ReplyTo: temp}, 1, 0)
		s.w.After(timeout, end)
	}
	next = func() {
		left--
		switch {
		case left < 0:
		case refused == nil:
			ask(c.TempOf(kind))
		default:
			c.ConfirmedTempOf(kind, func(temp message.Destination, err error) {
				if err == nil {
					ask(temp)
				}
			})
		}
	}
	next()
	return nil
}

func (s *Script) temps(line) error {
	s.printPerBroker("temporary destinations", func(b *broker.Broker) any {
		count := 0
		for _, d := range b.Status().Destinations {
			if d.Name.IsTemp() {
				count++
			}
		}
		return count
	})
	return nil
}

func (s *Script) inMemory(line) error {
	s.printPerBroker("messages in memory", func(b *broker.Broker) any {
		return b.Status().MemoryBytes > 0
	})
	return nil
}

// printPerBroker prints one value for each running broker, on one line.
func (s *Script) printPerBroker(what string, fact func(*broker.Broker) any) {
	var facts []string
	for _, n := range s.w.Nodes() {
		if n.Up() {
			facts = append(facts, fmt.Sprint(n.Name(), "=", fact(n.Core())))
		}
	}
	s.printf("%s: %s", what, strings.Join(facts, " "))
}
