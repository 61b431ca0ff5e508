package ledger

import (
	"slices"
	"sync"
	"time"
)

// Outcome is what a client knows about the end of a transaction.
type Outcome int

// The outcomes. A transaction is in doubt until End gives it another.
const (
	InDoubt Outcome = iota
	Committed
	RolledBack
)

// Input is a message that a transaction has received.
type Input struct {
	Number int
	Delivery
}

// Transaction is one attempt to consume some messages and to send others.
type Transaction struct {
	// Outputs are the numbers of the messages to send.
	Outputs []int

	inputs    []Input
	began     time.Time
	outcome   Outcome
	hasEffect bool // it was committed, or one of its outputs has arrived
}

// Transactions checks that each transaction has all of its effects or none. A message of In counts
// as arrived only when a transaction that received it has taken effect. The zero value is ready to
// use.
type Transactions struct {
	In, Out Ledger

	mu sync.Mutex
	// open has the transactions by the numbers of their outputs, except those that are committed and
	// whole.
	open map[int]*Transaction
}

// Begin records a transaction with at least one input and one output, before it sends anything.
func (t *Transactions) Begin(inputs []Input, outputs int) *Transaction {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.open == nil {
		t.open = map[int]*Transaction{}
	}
	tx := &Transaction{inputs: inputs, began: time.Now()}
	for range outputs {
		number := t.Out.Send(Unordered)
		tx.Outputs = append(tx.Outputs, number)
		t.open[number] = tx
	}
	return tx
}

// End records the outcome. For a committed transaction, sent describes each of its outputs.
func (t *Transactions) End(tx *Transaction, outcome Outcome, sent []Confirmation) {
	t.mu.Lock()
	defer t.mu.Unlock()
	tx.outcome = outcome
	if outcome != Committed {
		return
	}
	for i, number := range tx.Outputs {
		t.Out.Confirm(number, sent[i])
	}
	t.takeEffect(tx)
}

// Arrive records the delivery of an output.
func (t *Transactions) Arrive(number int, d Delivery) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.Out.Arrive(number, d)
	if tx := t.open[number]; tx != nil && tx.outcome != RolledBack {
		t.takeEffect(tx)
	}
}

// Recover is Ledger.Recover for an output. The output proves that its transaction took effect.
func (t *Transactions) Recover(number int, d Delivery) {
	t.Out.Recover(number, d)
	if !t.Out.HasArrived(number) { // its commit was not confirmed
		t.Arrive(number, d)
	}
}

func (t *Transactions) takeEffect(tx *Transaction) {
	if !tx.hasEffect {
		tx.hasEffect = true
		for _, in := range tx.inputs {
			t.In.Arrive(in.Number, in.Delivery)
			t.In.Commit(in.Number)
		}
	}
	if tx.outcome == Committed && t.arrivedOutputs(tx) == len(tx.Outputs) {
		for _, number := range tx.Outputs {
			delete(t.open, number)
		}
	}
}

func (t *Transactions) arrivedOutputs(tx *Transaction) (n int) {
	for _, number := range tx.Outputs {
		if t.Out.HasArrived(number) {
			n++
		}
	}
	return n
}

// Torn returns an anomaly for each transaction that has had only some of its effects, under the
// number of its first input. An input that comes back after its commit is an anomaly of In.
func (t *Transactions) Torn() []Anomaly {
	t.mu.Lock()
	defer t.mu.Unlock()
	var torn []Anomaly
	for number, tx := range t.open {
		if number != tx.Outputs[0] || !t.isTorn(tx) {
			continue
		}
		first := tx.inputs[0]
		torn = append(torn, Anomaly{Kind: Torn, Number: first.Number, Time: tx.began, ID: first.ID,
			ReceivedFrom: first.Broker, Missing: tx.outcome != RolledBack})
	}
	return torn
}

func (t *Transactions) isTorn(tx *Transaction) bool {
	arrived := t.arrivedOutputs(tx)
	switch {
	case tx.outcome == RolledBack:
		return arrived > 0
	case tx.hasEffect:
		return arrived < len(tx.Outputs)
	}
	// The commit was not answered and has sent nothing, so its inputs must come again.
	return slices.ContainsFunc(tx.inputs, func(in Input) bool { return t.In.isMissing(in.Number) })
}
