package verify

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"hopwire/client"
	"hopwire/internal/base/rungroup"
	"hopwire/internal/cli/verify/ledger"
)

// application is one pattern of messaging, with its clients and its ledgers.
type application struct {
	run     *Run
	name    string
	roles   []role
	sources []*source
	ledgers []*ledger.Ledger
	delay   time.Duration // of scheduled messages

	transactions *ledger.Transactions // nil in most applications
	replies      *replies             // the same
	outbox       *outbox              // the same

	group   *rungroup.Group
	skipped string // why it does not run

	mu sync.Mutex
	// doubt says why the run proves nothing about the application. It is void once more messages are
	// confirmed than confirmedAtDoubt.
	doubt            string
	confirmedAtDoubt int
	instances        map[*instance]bool // those that are open
}

// recorder takes the deliveries of a source.
type recorder interface {
	Arrive(number int, d ledger.Delivery)
	Recover(number int, d ledger.Delivery)
}

// source is a queue or a durable subscription from which an application receives.
type source struct {
	sendTo, receiveFrom *client.Destination
	clientID            string // only of a durable subscription
	recorder            recorder
	lag                 time.Duration // by which its consumers stay behind the producers

	mu      sync.Mutex
	probes  map[string]*client.Message // by the broker that they were sent to
	brokers map[string]bool            // those that its consumers have used
}

// subscriptionName is that of the durable subscription.
const subscriptionName = "verify"

func (s *source) subscribe(ctx context.Context, session *client.Session) (*client.Consumer, error) {
	if s.clientID != "" {
		return session.Consumer(ctx, s.receiveFrom, client.WithDurable(subscriptionName))
	}
	return session.Consumer(ctx, s.receiveFrom)
}

// takeProbe reports whether a message is a probe, and records it if so.
func (s *source) takeProbe(m *client.Message) bool {
	broker, isProbe := probeOrigin(m)
	if isProbe {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.probes[broker] = m
	}
	return isProbe
}

func (s *source) probeFrom(broker string) *client.Message {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.probes[broker]
}

func (s *source) noteBroker(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if name != "" {
		s.brokers[name] = true
	}
}

// start deploys the roles, and stops them again if the application cannot work on these brokers.
func (a *application) start(ctx context.Context, conns []*client.Conn) {
	err := a.openRoles(ctx)
	for _, conn := range conns {
		for _, s := range a.sources {
			if err == nil {
				err = a.probe(ctx, conn, s)
			}
		}
	}
	if err != nil {
		a.skipped = err.Error()
		a.stop()
	}
	// Silence may be a fault of the broker, unlike a refusal or a feature that is switched off.
	if err != nil && !isRefusal(err) && !errors.As(err, new(notOfferedError)) {
		a.setDoubt("could not start; leave it out with --only if that is intended")
	}
}

// notOfferedError means that the brokers are not set up for an application.
type notOfferedError string

func (e notOfferedError) Error() string { return string(e) }

func (a *application) setDoubt(why string) {
	confirmed := a.progress().Confirmed
	a.mu.Lock()
	defer a.mu.Unlock()
	a.doubt = why
	a.confirmedAtDoubt = confirmed
}

func (a *application) setOpen(in *instance, isOpen bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if isOpen {
		a.instances[in] = true
	} else {
		delete(a.instances, in)
	}
}

// isConnected reports whether each role has a broker at the moment.
func (a *application) isConnected() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	for in := range a.instances {
		if in.conn.Addr() == "" {
			return false
		}
	}
	return len(a.instances) == len(a.roles)
}

func (a *application) openRoles(ctx context.Context) error {
	opened := make(chan error, len(a.roles))
	for _, ro := range a.roles {
		a.group.Go(ro.name, func(ctx context.Context) error {
			a.deploy(ctx, ro, opened)
			return nil
		})
	}
	ctx, cancel := context.WithTimeout(ctx, a.run.o.ProbeWait)
	defer cancel()
	for range a.roles {
		select {
		case err := <-opened:
			if err != nil {
				return err
			}
		case <-ctx.Done():
			return fmt.Errorf("its clients could not connect within %s; check maximumConnections",
				a.run.o.ProbeWait)
		}
	}
	return nil
}

// probe sends messages to one broker until one reaches a source's consumer. After that, the broker
// knows the consumer, and has no excuse for a lost message.
func (a *application) probe(ctx context.Context, conn *client.Conn, s *source) error {
	ctx, cancel := context.WithTimeout(ctx, a.run.o.ProbeWait)
	defer cancel()
	broker := a.run.brokers.awaitName(ctx, conn)
	session, err := conn.Session(ctx, client.AutoAck)
	if err != nil {
		return err
	}
	producer, err := session.Producer(ctx, s.sendTo)
	for err == nil && s.probeFrom(broker) == nil {
		err = producer.Send(ctx, newMessage(probeMark+broker, min(a.delay, time.Millisecond)))
		_ = rungroup.Sleep(ctx, pollInterval) // what follows notices a cancellation
	}
	if err == nil && a.outbox != nil {
		err = a.outbox.probeWindow(ctx, producer, broker)
	}
	switch {
	case err != nil && ctx.Err() != nil:
		silence := fmt.Sprintf("no message from broker %s reached the consumer of %s within %s", broker,
			client.FormatDestination(s.receiveFrom), a.run.o.ProbeWait)
		if a.name == VirtualTopic {
			return notOfferedError(silence + "; it needs the default virtual topic, and bridges that" +
				" carry its queues")
		}
		return errors.New(silence + "; check that the bridges are up and carry it")
	case err != nil:
		return err
	}
	_, wasScheduled := s.probeFrom(broker).Property("scheduledJobId")
	if a.delay > 0 && !wasScheduled {
		return notOfferedError("broker " + broker + ` has no scheduler; set schedulerSupport="true"`)
	}
	return nil
}

func (a *application) stop() {
	a.group.Stop()
	_ = a.group.Wait() // the roles return no error
}

func (a *application) progress() Progress {
	p := Progress{Application: a.name}
	for _, l := range a.ledgers {
		c := l.Counts()
		p.Confirmed += c.Confirmed
		p.Arrived += c.Arrived
		p.Missing += c.Missing
		p.Anomalies += c.Anomalies
	}
	if a.replies != nil {
		p.Anomalies += a.replies.refused()
	}
	return p
}

// missesMessages reports whether a confirmed message, a reply or the rest of a transaction is due.
func (a *application) missesMessages() bool {
	switch {
	case a.name == Topic && a.run.brokers.hadOutage(a.run.began, time.Now()):
		return false // what its subscribers have missed never comes
	case a.progress().Missing > 0:
		return true
	case a.replies != nil:
		return a.replies.awaited(nil)
	case a.transactions != nil:
		mayHeal := func(torn ledger.Anomaly) bool { return torn.Missing }
		return slices.ContainsFunc(a.transactions.Torn(), mayHeal)
	}
	return false
}

func (a *application) longestWait() (longest time.Duration) {
	for _, l := range a.ledgers {
		longest = max(longest, l.Counts().LongestWait-a.delay-a.sources[0].lag)
	}
	if a.replies != nil {
		longest = max(longest, a.replies.longestWait())
	}
	return longest
}
