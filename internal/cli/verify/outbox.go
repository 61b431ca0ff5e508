package verify

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"

	"hopwire/client"
	"hopwire/internal/base/rungroup"
	"hopwire/internal/cli/verify/ledger"
)

const (
	// idProperty is the default of a policy's duplicateIdProperty.
	idProperty     = "_AMQ_DUPL_ID"
	repeatProperty = "repeat" // is set in the second probe of probeWindow
	// After one message in repeatEvery, the relay repeats one of its last repeatDepth on purpose.
	repeatEvery = 5
	repeatDepth = 30
)

// outbox is a table of messages with ids, which outlives the instances of the relay that sends
// them. Only the brokers' duplicateWindow keeps the relay's repeats from the consumer.
type outbox struct {
	run    *Run
	ledger *ledger.Ledger
	source *source

	// Only the relay uses these, and its instances follow each other.
	last        int // the number of the latest message, or unknownNumber
	isConfirmed bool

	mu sync.Mutex
	// onlyBroker has, by number, the broker that got all sends of a message. It is "" if several
	// brokers may have got one.
	onlyBroker []string
}

// buildOutbox has a relay that repeats sends, and a consumer that must get each message once.
func buildOutbox(a *application) {
	l := a.newLedger()
	o := &outbox{run: a.run, ledger: l, source: a.addQueue("", l), last: unknownNumber}
	a.outbox = o
	a.addRoles(1, role{name: "consumer", mode: client.Transacted, open: o.openConsumer})
	turn := a.run.pace(1)
	open := func(ctx context.Context, in *instance) (work, error) {
		producer, err := in.session.Producer(ctx, o.source.sendTo)
		return func(life context.Context) error { return o.relay(life, in, producer, turn) }, err
	}
	a.addRoles(1, role{name: "relay", endsWithLink: true, open: open})
}

// relay is the work of one instance. Unlike the other roles, it abandons a send when life ends.
func (o *outbox) relay(life context.Context, in *instance, p *client.Producer,
	turn func(context.Context) bool) error {
	// A relay can end before it has noted a confirmation, so each begins with the latest message.
	for isFirst := true; turn(life); isFirst = false {
		if !isFirst || o.last == unknownNumber {
			o.last = o.ledger.Send(ledger.Unordered)
			o.isConfirmed = false
		}
		confirmation, err := o.send(life, in, p, o.last)
		if err != nil {
			return err
		}
		if !o.isConfirmed {
			o.ledger.Confirm(o.last, confirmation)
			o.isConfirmed = true
		}
		earlier := o.last - 1 - rand.N(repeatDepth)
		if o.last%repeatEvery == 0 && o.ledger.HasArrived(earlier) {
			if _, err := o.send(life, in, p, earlier); err != nil {
				return err
			}
		}
	}
	return nil
}

// send sends a message of the table. Each send has the same id, but a new JMSMessageID.
func (o *outbox) send(ctx context.Context, in *instance, p *client.Producer, number int,
) (ledger.Confirmation, error) {
	m := withID(newMessage(body(number), 0), fmt.Sprint(o.run.prefix, "-", number))
	confirmation, err := in.send(ctx, p, m)
	broker := confirmation.Broker
	if err != nil || confirmation.Resent {
		broker = "" // the connection may fail over with the send before it is closed
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if number == len(o.onlyBroker) {
		o.onlyBroker = append(o.onlyBroker, broker)
	} else if o.onlyBroker[number] != broker {
		o.onlyBroker[number] = ""
	}
	return confirmation, err
}

// wasSentToSeveral reports whether the sends of a message may have gone to different brokers.
func (o *outbox) wasSentToSeveral(number int) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.onlyBroker[number] == ""
}

func withID(m *client.Message, id string) *client.Message {
	_ = m.SetProperty(idProperty, id) // a string is always valid
	return m
}

// openConsumer commits each message. What comes after the commit is a second copy and no
// redelivery, even if it has the redelivered mark.
func (o *outbox) openConsumer(ctx context.Context, in *instance) (work, error) {
	consumer, err := o.source.subscribe(ctx, in.session)
	return func(life context.Context) error {
		for {
			m, err := consumer.Receive(life)
			if err != nil {
				return err
			}
			if !o.source.takeProbe(m) {
				o.ledger.Arrive(numberOf(m), in.delivery(m))
			}
			switch err := in.session.Commit(ctx); {
			case err == nil:
				o.ledger.Commit(numberOf(m))
			case !errors.Is(err, client.ErrInDoubt) && !errors.Is(err, client.ErrRolledBack):
				return err
			}
		}
	}, err
}

// probeWindow checks that a broker drops a repeat. It sends two probes with one id, and a third
// that arrives after them.
func (o *outbox) probeWindow(ctx context.Context, p *client.Producer, broker string) error {
	id := o.run.prefix + "-probe-" + broker
	original := broker + " (original)"
	end := broker + " (end)"
	// A repeat with another body would become a dead letter, so only a property tells the two apart.
	repeat := withID(newMessage(probeMark+original, 0), id)
	_ = repeat.SetProperty(repeatProperty, true) // a boolean is always valid
	for _, m := range []*client.Message{
		withID(newMessage(probeMark+original, 0), id),
		repeat,
		newMessage(probeMark+end, 0),
	} {
		if err := p.Send(ctx, m); err != nil {
			return err
		}
	}
	for o.source.probeFrom(original) == nil || o.source.probeFrom(end) == nil {
		if rungroup.Sleep(ctx, pollInterval) != nil {
			return ctx.Err()
		}
	}
	if _, isRepeat := o.source.probeFrom(original).Property(repeatProperty); isRepeat {
		return notOfferedError(fmt.Sprintf(`broker %s delivers a repeated send; in Hopwire, add`+
			` <policyEntry queue="%s.*.%s" duplicateWindow="600000"/>, with the limits of your other`+
			" entries", broker, o.run.o.Prefix, Outbox))
	}
	return nil
}
