package verify

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"hopwire/client"
	"hopwire/internal/cli/verify/ledger"
)

const (
	// A transaction receives up to batchSize messages within batchTime. It is therefore open for
	// most of the time, which is when a fault can tear it.
	batchSize = 3
	batchTime = 250 * time.Millisecond
	// One transaction in rollbackEvery is rolled back on purpose.
	rollbackEvery = 10
)

// buildTransactions has two workers. Each of their transactions receives some messages, and sends
// one message to each of two other queues.
func buildTransactions(a *application) {
	t := new(ledger.Transactions)
	a.transactions = t
	a.ledgers = []*ledger.Ledger{&t.In, &t.Out}
	input := a.addQueue(".in", &t.In)
	outputs := []*source{a.addQueue(".out1", t), a.addQueue(".out2", t)}
	for _, s := range outputs {
		a.addConsumers(1, s)
	}
	open := func(ctx context.Context, in *instance) (_ work, err error) {
		w := &worker{instance: in, ledger: t, input: input, outputs: outputs}
		if w.producer, err = in.session.Producer(ctx, nil); err != nil {
			return nil, err
		}
		w.consumer, err = input.subscribe(ctx, in.session)
		return func(life context.Context) error { return w.work(ctx, life) }, err
	}
	a.addRoles(2, role{name: "worker", mode: client.Transacted, open: open})
	a.addProducers(1, input.sendTo, func(int) *client.Message {
		return a.numbered(t.In.Send(ledger.Unordered))
	}, &t.In)
}

// worker is an instance that receives and sends in transactions.
type worker struct {
	*instance
	ledger   *ledger.Transactions
	input    *source
	outputs  []*source
	consumer *client.Consumer
	producer *client.Producer
}

func (w *worker) work(ctx, life context.Context) error {
	for {
		inputs, err := w.receive(life)
		if err != nil {
			return err
		}
		if len(inputs) == 0 { // only probes
			err = w.session.Commit(ctx)
		} else {
			err = w.process(ctx, inputs)
		}
		// A failover causes these two errors, and the session goes on after them.
		if err != nil && !errors.Is(err, client.ErrInDoubt) && !errors.Is(err, client.ErrRolledBack) {
			return err
		}
	}
}

// receive waits for a message, and then briefly for more.
func (w *worker) receive(life context.Context) (inputs []ledger.Input, err error) {
	m, err := w.consumer.Receive(life)
	if err != nil {
		return nil, err
	}
	batch, cancel := context.WithTimeout(life, batchTime)
	defer cancel()
	for m != nil {
		if !w.input.takeProbe(m) {
			inputs = append(inputs, ledger.Input{Number: numberOf(m), Delivery: w.delivery(m)})
		}
		if len(inputs) == batchSize {
			break
		}
		m, _ = w.consumer.Receive(batch) // the commit meets any error other than the timeout
	}
	return inputs, nil
}

// process sends the outputs of a transaction, and ends it.
func (w *worker) process(ctx context.Context, inputs []ledger.Input) error {
	w.run.unanswered.Add(1)
	defer w.run.unanswered.Add(-1)
	tx := w.ledger.Begin(inputs, len(w.outputs))
	var sent []ledger.Confirmation
	for i, number := range tx.Outputs {
		m := newMessage(body(number), 0)
		if err := w.producer.Send(ctx, m, client.To(w.outputs[i].sendTo)); err != nil {
			w.ledger.End(tx, ledger.RolledBack, nil) // by the end of the instance
			return err
		}
		sent = append(sent, ledger.Confirmation{ID: m.ID, Broker: w.broker()})
	}
	if rand.N(rollbackEvery) == 0 {
		w.ledger.End(tx, ledger.RolledBack, nil)
		return w.session.Rollback(ctx)
	}
	err := w.session.Commit(ctx)
	switch {
	case err == nil:
		w.ledger.End(tx, ledger.Committed, sent)
	case errors.Is(err, client.ErrRolledBack):
		w.ledger.End(tx, ledger.RolledBack, nil)
	}
	return err
}
