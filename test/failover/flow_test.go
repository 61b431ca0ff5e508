package failover

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"sync"
	"time"

	"hopwire/client"
	"hopwire/test/interop/jms"
	"hopwire/test/wait"
)

// Each producer sends a burst at each tick, which keeps commits in flight at a modest cost.
const (
	burst = 10
	tick  = 20 * time.Millisecond
	// maxBacklog holds a producer back, so that a slow consumer does not fall ever further behind.
	maxBacklog = 200
)

// flow is one producer's numbered messages to one queue.
type flow struct {
	queue string
	// kept is set if the queue is only read at the end, from the hub.
	kept bool
	// mayRepeat is set where the guarantees allow a message to arrive again.
	mayRepeat bool

	stop chan struct{}
	done chan struct{}

	mu        sync.Mutex
	confirmed int
	err       error       // the first failed send
	arrivals  map[int]int // by number
	// committed has the numbers whose acknowledgement a master has confirmed, and undone those that
	// have arrived even so.
	committed map[int]bool
	undone    []int
}

func newFlow(queue string) *flow {
	return &flow{queue: queue, stop: make(chan struct{}), done: make(chan struct{}),
		arrivals: map[int]int{}, committed: map[int]bool{}}
}

// settle notes the outcome of n sends.
func (f *flow) settle(n int, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err == nil {
		f.confirmed += n
	} else if f.err == nil {
		f.err = err
	}
}

func (f *flow) arrive(body string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	n, err := strconv.Atoi(body)
	if err != nil {
		f.err = err
	}
	f.arrivals[n]++
	if f.committed[n] {
		f.undone = append(f.undone, n)
	}
}

// commit notes that a transaction has consumed messages that have arrived.
func (f *flow) commit(bodies []string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, body := range bodies {
		n, _ := strconv.Atoi(body) // arrive has checked it
		f.committed[n] = true
	}
}

// commits returns how many messages transactions have consumed, and which of them have come back.
func (f *flow) commits() (committed int, undone []int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.committed), slices.Clone(f.undone)
}

// counts returns how many messages were confirmed, and how many different ones have arrived.
func (f *flow) counts() (confirmed, arrived int, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.confirmed, len(f.arrivals), f.err
}

// run calls send with the first number of each burst, until the flow is stopped.
func (f *flow) run(ctx context.Context, tick time.Duration, send func(first int), flush func()) {
	defer close(f.done)
	ticker := time.NewTicker(tick)
	defer ticker.Stop()
	for first := 0; ; {
		select {
		case <-ctx.Done():
			return
		case <-f.stop:
			flush()
			return
		case <-ticker.C:
			if _, arrived, _ := f.counts(); f.kept || first-arrived < maxBacklog {
				send(first)
				first += burst
			}
		}
	}
}

// produce sends a flow with the Go client, with up to 100 sends in flight.
func (s *site) produce(f *flow, url string) {
	ctx := s.t.Context()
	p, err := s.session(url).Producer(ctx, client.Queue(f.queue), client.Window(100))
	if err != nil {
		s.t.Fatal(err)
	}
	go f.run(ctx, s.tick, func(first int) {
		for n := first; n < first+burst; n++ {
			f.settle(0, p.SendAsync(ctx, client.NewText(strconv.Itoa(n)),
				func(err error) { f.settle(1, err) }))
		}
	}, func() { f.settle(0, p.Flush(ctx)) })
}

// produceInJava sends a flow with ActiveMQ's own client.
func (s *site) produceInJava(f *flow, url string) {
	session := jms.Start(s.t, jms.V5).Connect(url).Session(jms.Auto)
	go f.run(s.t.Context(), s.tick, func(first int) {
		_, err := session.TrySend(jms.SendOptions{Dest: "queue://" + f.queue, N: burst, From: first,
			Body: "{}", Blocked: 2 * wait.Timeout})
		f.settle(burst, err)
	}, func() {})
}

// consume receives a flow with the Go client. Only without failover: does that show duplicates.
func (s *site) consume(f *flow, url string) {
	if _, err := s.session(url).Consume(s.t.Context(), client.Queue(f.queue),
		func(_ context.Context, m *client.Message) error {
			body, _ := m.Text() // arrive refuses an empty text
			f.arrive(body)
			return nil
		}); err != nil {
		s.t.Fatal(err)
	}
}

// consumeInJava receives a flow with ActiveMQ's own client.
func (s *site) consumeInJava(f *flow, url string) {
	c := jms.Start(s.t, jms.V5).Connect(url + "&jms.redeliveryPolicy.maximumRedeliveries=-1").
		Consumer("queue://" + f.queue)
	go func() {
		ticker := time.NewTicker(10 * tick)
		defer ticker.Stop()
		for seen := 0; s.t.Context().Err() == nil; <-ticker.C {
			for _, m := range c.Received()[seen:] {
				f.arrive(m.Body)
				seen++
			}
		}
	}()
}

// commitEach is how many messages a transaction receives. A flow sends a multiple of it.
const commitEach = burst

// transact receives a flow in transactions, with the Go client. It finds the master itself, because
// with failover: the client would hide a message that comes back.
func (s *site) transact(f *flow, _ string) {
	go func() {
		ticker := time.NewTicker(tick)
		defer ticker.Stop()
		for i := 0; s.t.Context().Err() == nil; <-ticker.C {
			_ = transactAt(s.t.Context(), s.hubs[i%len(s.hubs)].URL(), f) // it is not the master
			i++
		}
	}()
}

func transactAt(ctx context.Context, url string, f *flow) error {
	opening, cancel := context.WithTimeout(ctx, attempt)
	defer cancel()
	conn, session, err := openWith(opening, url, client.Transacted)
	if err != nil {
		return err
	}
	defer conn.Close(opening)
	consumer, err := session.Consumer(opening, client.Queue(f.queue))
	for bodies := []string(nil); err == nil; {
		var m *client.Message
		if m, err = consumer.Receive(ctx); err != nil {
			break
		}
		body, _ := m.Text() // arrive refuses an empty text
		f.arrive(body)
		if bodies = append(bodies, body); len(bodies) < commitEach {
			continue
		}
		if err = session.Commit(ctx); err == nil {
			f.commit(bodies)
		}
		bodies = nil
	}
	return err
}

// transactInJava receives a flow in transactions, with ActiveMQ's own client.
func (s *site) transactInJava(f *flow, url string) {
	session := jms.Start(s.t, jms.V5).Connect(url + "&jms.checkForDuplicates=false" +
		"&jms.redeliveryPolicy.maximumRedeliveries=-1&jms.redeliveryPolicy.initialRedeliveryDelay=0" +
		"&jms.redeliveryPolicy.redeliveryDelay=0").Session(jms.Transacted)
	c := session.Consumer(jms.ConsumerOptions{Dest: "queue://" + f.queue, Pull: true})
	go func() {
		for s.t.Context().Err() == nil {
			messages, err := c.TryReceive(2*commitEach, 10*tick)
			f.settle(0, err)
			if err != nil {
				return
			}
			bodies := jms.Bodies(messages)
			for _, body := range bodies {
				f.arrive(body)
			}
			if len(bodies) > 0 && session.Commit() == nil { // a failover rolls it back, or hides its end
				f.commit(bodies)
			}
		}
	}()
}

// advance waits until each flow has had new messages confirmed and, unless it is kept, until all
// that were confirmed before have arrived.
func (s *site) advance(flows []*flow) {
	s.t.Helper()
	var before []int
	for _, f := range flows {
		confirmed, _, _ := f.counts()
		before = append(before, confirmed)
	}
	for i, f := range flows {
		s.until(f.queue+" to move", func() (string, bool) {
			confirmed, arrived, err := f.counts()
			if err != nil {
				s.t.Fatalf("%s: a send has failed instead of waiting: %v", f.queue, err)
			}
			goal := before[i] + s.progress
			return fmt.Sprintf("%d confirmed, %d arrived", confirmed, arrived),
				confirmed >= goal && (f.kept || arrived >= goal)
		})
	}
}

// compare returns the numbers below n that have not arrived, and those that have arrived again.
func (f *flow) compare(n int) (lost, doubled []int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for i := range n {
		switch times := f.arrivals[i]; {
		case times == 0:
			lost = append(lost, i)
		case times > 1:
			doubled = append(doubled, i)
		}
	}
	return lost, doubled
}

// browse reads the hub's queue of a flow until it has the last of n messages. Unlike consuming,
// that can be repeated if the master changes meanwhile.
func (s *site) browse(f *flow, n int) {
	s.t.Helper()
	s.until("the last message of "+f.queue, func() (string, bool) {
		clear(f.arrivals) // the producer has ended
		err := browseEach(s.t.Context(), s.master().URL(), f.queue, func(m *client.Message) {
			body, _ := m.Text() // arrive refuses an empty text
			f.arrive(body)
		})
		return fmt.Sprintf("%d of %d (%v)", len(f.arrivals), n, err), err == nil && f.arrivals[n-1] > 0
	})
}

func browseEach(ctx context.Context, url, queue string, visit func(*client.Message)) error {
	ctx, cancel := context.WithTimeout(ctx, wait.Timeout)
	defer cancel()
	conn, session, err := open(ctx, url)
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	b, err := session.Browser(ctx, client.Queue(queue))
	for err == nil {
		var m *client.Message
		if m, err = b.Next(ctx); err == nil {
			visit(m)
		}
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}
