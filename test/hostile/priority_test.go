package hostile

import (
	"context"
	"fmt"
	"testing"

	"hopwire/client"
)

const prioritizedPolicy = `<destinationPolicy><policyMap><policyEntries>
  <policyEntry queue="PRIORITIES" prioritizedMessages="true"/>
  <policyEntry topic="PRIORITIES" prioritizedMessages="true"/>
</policyEntries></policyMap></destinationPolicy>`

// priorities is a lane with a prioritised queue and a prioritised durable subscription. Each has a
// producer of all ten priorities and a transacted consumer.
type priorities struct {
	ledgers [2]ledger // of prioritizedDests
	made    bool
}

var prioritizedDests = [2]*client.Destination{client.Queue("PRIORITIES"),
	client.Topic("PRIORITIES")}

const urgent = "urgent" // the client id and the name of the subscription

func priorityOptions(d *client.Destination) []client.ConsumerOption {
	if d == prioritizedDests[0] {
		return nil
	}
	return []client.ConsumerOption{client.WithDurable(urgent)}
}

func (l *priorities) begin(t *testing.T, p *process) {
	t.Helper()
	if !l.made {
		l.made = true
		subscribed(t, p, prioritizedDests[1], urgent, func(context.Context, *client.Consumer) {})
	}
}

func (l *priorities) clients(round int) (list []worker) {
	for i, d := range prioritizedDests {
		book := &l.ledgers[i]
		list = append(list, worker{run: func(ctx context.Context, c *client.Conn) error {
			return book.producePriorities(ctx, c, d, round)
		}}, worker{[]string{"", urgent}[i], func(ctx context.Context, c *client.Conn) error {
			s, err := c.Session(ctx, client.Transacted)
			if err != nil {
				return err
			}
			return book.consume(ctx, s, d, func(*client.Message) error { return nil },
				priorityOptions(d)...)
		}})
	}
	return list
}

// producePriorities sends until the broker is gone. Each text is the round and a rising number.
func (l *ledger) producePriorities(ctx context.Context, conn *client.Conn, to *client.Destination,
	round int) error {
	s, err := conn.Session(ctx, client.AutoAck)
	if err != nil {
		return err
	}
	p, err := s.Producer(ctx, to, client.Window(20))
	if err != nil {
		return err
	}
	for i := 0; ; i++ {
		key := fmt.Sprintf("%d-%07d", round, i)
		l.tried.add(key)
		if err := p.SendAsync(ctx, client.NewText(key), func(err error) {
			if err == nil {
				l.confirmed.add(key)
			}
		}, client.Priority(i*7%10)); err != nil {
			return nil
		}
	}
}

func (l *priorities) check(t *testing.T, p *process) {
	t.Helper()
	for i, d := range prioritizedDests {
		asClient(t, p, func(ctx context.Context, s *client.Session) {
			l.ledgers[i].check(t, drainByPriority(ctx, t, s, d))
		}, client.WithClientID(urgent))
		l.ledgers[i].clear()
	}
}

// drainByPriority consumes all messages, checks their order, and counts each text.
func drainByPriority(ctx context.Context, t *testing.T, s *client.Session,
	d *client.Destination) map[string]int {
	t.Helper()
	const end = "the end"
	p, err := s.Producer(ctx, d)
	if err == nil {
		err = p.Send(ctx, client.NewText(end), client.Priority(0))
	}
	if err != nil {
		t.Fatal(err)
	}
	k, err := s.Consumer(ctx, d, priorityOptions(d)...)
	if err != nil {
		t.Fatal(err)
	}
	for got, last := map[string]int{}, ""; ; {
		m, err := k.Receive(ctx)
		if err != nil {
			t.Fatalf("after %d messages: %v", len(got), err)
		}
		text, err := m.Text()
		if err != nil {
			t.Fatal(err)
		}
		if text == end {
			return got
		}
		rank := fmt.Sprint(9-m.Priority, " ", text)
		if rank < last {
			t.Fatalf("%v: %q came after %q (9 - priority, round, number)", d, rank, last)
		}
		last = rank
		got[text]++
	}
}

func (l *priorities) told() (string, int) {
	q, s := &l.ledgers[0], &l.ledgers[1]
	return fmt.Sprintf("priorities: %d of %d received from the queue, %d of %d from the subscription",
			q.consumed.ever, q.confirmed.ever, s.consumed.ever, s.confirmed.ever),
		min(q.consumed.ever, s.consumed.ever)
}
