package verify

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"hopwire/client"
	"hopwire/internal/base/rungroup"
	"hopwire/internal/cli/verify/ledger"
)

// The names of the applications.
const (
	Queue        = "queue"
	Transactions = "transactions"
	Groups       = "groups"
	Requests     = "requests"
	Durable      = "durable"
	VirtualTopic = "virtual-topic"
	Scheduled    = "scheduled"
	Outbox       = "outbox"
	// Topic runs only if it is selected. A link that breaks may lose its messages, and no client can
	// tell that from a fault.
	Topic = "topic"
)

var patterns = []struct {
	name  string
	build func(*application)
}{
	{Queue, buildQueue},
	{Transactions, buildTransactions},
	{Groups, buildGroups},
	{Requests, buildRequests},
	{Durable, buildDurable},
	{VirtualTopic, buildVirtualTopic},
	{Scheduled, buildScheduled},
	{Outbox, buildOutbox},
	{Topic, buildTopic},
}

// Applications returns the names of all applications.
func Applications() (names []string) {
	for _, p := range patterns {
		names = append(names, p.name)
	}
	return names
}

// DefaultApplications returns the names of the applications that run unless others are selected.
func DefaultApplications() []string {
	return slices.DeleteFunc(Applications(), func(name string) bool { return name == Topic })
}

func (r *Run) newApplications() (all []*application) {
	selected := r.o.Only
	if len(selected) == 0 {
		selected = DefaultApplications()
	}
	for _, p := range patterns {
		if slices.Contains(selected, p.name) {
			a := &application{run: r, name: p.name, group: rungroup.New(context.Background()),
				instances: map[*instance]bool{}}
			p.build(a)
			all = append(all, a)
		}
	}
	return all
}

// buildQueue has two producers and one consumer, which must get each producer's messages in order.
func buildQueue(a *application) {
	l := a.newLedger()
	s := a.addQueue("", l)
	s.lag = time.Second // so each fault meets a backlog, which only the store can save
	a.addConsumers(1, s)
	a.addProducers(2, s.sendTo, func(producer int) *client.Message {
		return a.numbered(l.Send(ledger.Sequence(producer + 1)))
	}, l)
}

// groupCount is the number of message groups.
const groupCount = 20

// buildGroups has two consumers, which together must get each group in order.
func buildGroups(a *application) {
	l := a.newLedger()
	s := a.addQueue("", l)
	a.addConsumers(2, s)
	a.addProducers(1, s.sendTo, func(int) *client.Message {
		// Low numbers are frequent, so some groups have several messages under way at once.
		group := 1 + rand.N(1+rand.N(ledger.Sequence(groupCount)))
		m := a.numbered(l.Send(group))
		m.GroupID = fmt.Sprint("customer-", group)
		return m
	}, l)
}

func buildDurable(a *application) {
	l := a.newLedger()
	topic := client.Topic(a.destinationName(""))
	s := a.addSource(topic, topic, l)
	s.clientID = a.destinationName(".consumer")
	a.addConsumers(1, s)
	a.addProducers(1, topic, func(int) *client.Message {
		return a.numbered(l.Send(ledger.Ordered))
	}, l)
}

// buildTopic has a producer and a non-durable subscriber for each address, because a loss can
// depend on the path between two brokers.
func buildTopic(a *application) {
	topic := client.Topic(a.destinationName(""))
	addresses := a.run.brokers.addresses
	for range addresses {
		a.addConsumers(1, a.addSource(topic, topic, a.newLedger()))
	}
	var mu sync.Mutex // so that all ledgers give the same number
	a.addProducers(len(addresses), topic, func(producer int) *client.Message {
		mu.Lock()
		defer mu.Unlock()
		var number int
		for _, l := range a.ledgers {
			number = l.Send(ledger.Sequence(producer + 1))
		}
		return a.numbered(number)
	}, a.ledgers...)
	for i := range a.roles {
		a.roles[i].home = addresses[i%len(addresses)]
	}
}

// buildVirtualTopic has a queue with one consumer, and a queue with two. Those two have no order: a
// consumer that closes leaves its prefetched messages to the other.
func buildVirtualTopic(a *application) {
	single := a.newLedger()
	shared := a.newLedger()
	topic := client.Topic("VirtualTopic." + a.run.prefix)
	a.addConsumers(1, a.addSource(topic, client.Queue("Consumer.verify1."+topic.PhysicalName), single))
	a.addConsumers(2, a.addSource(topic, client.Queue("Consumer.verify2."+topic.PhysicalName), shared))
	a.addProducers(1, topic, func(int) *client.Message {
		shared.Send(ledger.Unordered) // with one producer, both ledgers give the same number
		return a.numbered(single.Send(ledger.Ordered))
	}, single, shared)
}

func buildScheduled(a *application) {
	a.delay = time.Second
	l := a.newLedger()
	s := a.addQueue("", l)
	a.addConsumers(1, s)
	a.addProducers(1, s.sendTo, func(int) *client.Message {
		return a.numbered(l.Send(ledger.Unordered))
	}, l)
}

func (a *application) newLedger() *ledger.Ledger {
	l := new(ledger.Ledger)
	a.ledgers = append(a.ledgers, l)
	return l
}

func (a *application) numbered(number int) *client.Message {
	return newMessage(body(number), a.delay)
}

func (a *application) destinationName(suffix string) string {
	return a.run.prefix + "." + a.name + suffix
}

func (a *application) addSource(sendTo, receiveFrom *client.Destination, r recorder) *source {
	s := &source{sendTo: sendTo, receiveFrom: receiveFrom, recorder: r,
		probes: map[string]*client.Message{}, brokers: map[string]bool{}}
	a.sources = append(a.sources, s)
	return s
}

func (a *application) addQueue(suffix string, r recorder) *source {
	queue := client.Queue(a.destinationName(suffix))
	return a.addSource(queue, queue, r)
}

func (a *application) addRoles(n int, ro role) {
	a.roles = append(a.roles, slices.Repeat([]role{ro}, n)...)
}

// addProducers adds roles that send the messages of next, each after the last was confirmed.
func (a *application) addProducers(n int, to *client.Destination,
	next func(producer int) *client.Message, ledgers ...*ledger.Ledger) {
	for i := range n {
		turn := a.run.pace(n)
		open := func(ctx context.Context, in *instance) (work, error) {
			producer, err := in.session.Producer(ctx, to)
			return func(life context.Context) error {
				for turn(life) {
					m := next(i)
					confirmation, err := in.send(ctx, producer, m)
					if err != nil {
						return err
					}
					for _, l := range ledgers {
						l.Confirm(numberOf(m), confirmation)
					}
				}
				return nil
			}, err
		}
		a.addRoles(1, role{name: "producer", open: open})
	}
}

// addConsumers adds roles that only record their messages.
func (a *application) addConsumers(n int, s *source) {
	open := func(ctx context.Context, in *instance) (work, error) {
		return in.consume(ctx, s, func(*client.Message) error { return nil })
	}
	a.addRoles(n, role{name: "consumer", clientID: s.clientID, mode: client.ClientAck, open: open})
}

// consume opens a consumer that records, handles and then acknowledges each message.
func (in *instance) consume(ctx context.Context, s *source, handle func(*client.Message) error,
) (work, error) {
	consumer, err := s.subscribe(ctx, in.session)
	return func(life context.Context) error {
		for {
			m, err := consumer.Receive(life)
			s.noteBroker(in.broker())
			if err != nil {
				return err
			}
			if !s.takeProbe(m) {
				hasLagged := s.lag <= 0 ||
					rungroup.Sleep(life, min(s.lag, s.lag-time.Since(m.Timestamp))) == nil
				if !hasLagged {
					return nil
				}
				s.recorder.Arrive(numberOf(m), in.delivery(m))
				if err := handle(m); err != nil {
					return err
				}
			}
			if err := m.Ack(); err != nil {
				return err
			}
		}
	}, err
}
