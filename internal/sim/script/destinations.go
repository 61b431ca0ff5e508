package script

import (
	"fmt"
	"strings"
	"time"

	"hopwire/internal/broker"
	"hopwire/internal/message"
	"hopwire/internal/sim"
)

// visitor connects a new application to the broker that a line names first.
func (s *Script) visitor(l line, name string) (*sim.Client, error) {
	n, err := s.node(l.word(0))
	if err != nil {
		return nil, err
	}
	c := s.w.Client(name)
	if logIn(c, l); !c.Connect(n) {
		return nil, fmt.Errorf("broker %s is down", n.Name())
	}
	return c, nil
}

func (s *Script) make(l line) error { return s.byHand(l, (*sim.Client).Make) }

func (s *Script) delete(l line) error { return s.byHand(l, (*sim.Client).Delete) }

func (s *Script) byHand(l line, do func(*sim.Client, message.Destination)) error {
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
	n, err := s.running(l.word(0))
	if err != nil {
		return err
	}
	file, err := s.fileOf(l)
	if err != nil {
		return err
	}
	if n.Refile(file); l.has("live") {
		n.Operate(func() { n.Core().ChangeVirtual(file.Broker().Virtual) })
		return nil
	}
	n.Crash(false, 0)
	n.Start()
	return nil
}

// watch prints each message of a destination when it comes.
func (s *Script) watch(l line) error {
	c, err := s.visitor(l, l.as())
	if err != nil {
		return err
	}
	shown := strings.FieldsFunc(l.option("show", ""), func(r rune) bool { return r == ',' })
	c.Consume(sim.Wants{From: destination(l.word(1)), Handle: func(m *message.Message) {
		what := s.named([]message.MessageID{m.ID})
		if m.Data != nil {
			what = strings.TrimPrefix(fmt.Sprintf("%T", m.Data), "*message.")
		}
		words := []string{what, strings.TrimPrefix(m.Destination.String(),
			"topic://"+message.AdvisoryPrefix)}
		for _, name := range shown {
			words = append(words, fmt.Sprint(name, "=", message.View{Message: m}.Field(name)))
		}
		s.printf("%s: %s", c.Name(), strings.Join(words, " "))
	}})
	return nil
}

// converse sends requests one after the other, each with a temporary destination of its own that
// goes when the reply is there or the wait is over.
func (s *Script) converse(l line) error {
	if s.inVain(l) {
		return nil
	}
	c, err := s.visitor(l, l.as())
	if err != nil {
		return err
	}
	x := &client{c: c}
	s.clients[l.as()] = x
	to, left := destination(l.word(1)), l.amount("n", 1, messagesMost)
	patience := l.time("wait", time.Second)
	kind := message.TempQueue
	if l.has("topic") {
		kind = message.TempTopic
	}
	var next func()
	next = func() {
		if left--; left < 0 {
			return
		}
		var replies *sim.Consumer
		temp := c.TempOf(kind)
		end := func() {
			if !replies.Closed() {
				replies.Close()
				c.Delete(temp)
				next()
			}
		}
		replies = c.Consume(sim.Wants{From: temp, Handle: func(m *message.Message) {
			x.got = append(x.got, receipt{id: m.ID, at: s.w.Now(), path: len(m.BrokerPath)})
			s.w.After(0, end)
		}})
		x.s = replies
		s.sendNext(c, sim.Mail{To: to, ReplyTo: temp}, 1, 0)
		s.w.After(patience, end)
	}
	next()
	return nil
}

func (s *Script) temps(line) error {
	s.ofEach("temporary destinations", func(st broker.Status) any {
		count := 0
		for _, d := range st.Destinations {
			if d.Name.IsTemp() {
				count++
			}
		}
		return count
	})
	return nil
}

func (s *Script) holds(line) error {
	s.ofEach("messages in memory", func(st broker.Status) any { return st.MemoryBytes > 0 })
	return nil
}

// ofEach prints a fact of all brokers that are up in one line.
func (s *Script) ofEach(what string, fact func(broker.Status) any) {
	var facts []string
	for _, n := range s.w.Nodes() {
		if n.Up() {
			facts = append(facts, fmt.Sprint(n.Name(), "=", fact(n.Core().Status())))
		}
	}
	s.printf("%s: %s", what, strings.Join(facts, " "))
}
