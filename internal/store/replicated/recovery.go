package replicated

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/internal/store/disk/integrity"
	"hopwire/internal/store/replicated/member"
)

// Recoverer is a running member, whose group may have lost its majority.
type Recoverer interface {
	// Recover is member.Member.Recover. Any goroutine may call it.
	Recover(ctx context.Context, founder string) error
}

// Recover implements Recoverer.
func (n *node) Recover(ctx context.Context, founder string) error {
	result := make(chan error, 1)
	if !n.loop.Call(ctx, func() { result <- n.member.Recover(founder) }) {
		return errClosed
	}
	return <-result
}

// FoundSuccessor implements member.Host.
func (n *node) FoundSuccessor(payloads []member.Payload, s member.State, done func()) {
	n.opts.Log.Warn("founding a new group; what the old one confirmed without this member is lost")
	n.onWorker(func() error {
		data := n.data.Load()
		batches, err := decodePayloads(payloads)
		if err != nil {
			return err
		}
		raise, err := n.opts.Copier.RaiseSequence(withPending{data, batches}, time.Now())
		if err != nil {
			return err
		}
		last := s.Batch(n.written)
		last.Ops = append(last.Ops, raise)
		n.written = s
		return data.ApplyCommitted(append(batches, last), false)
	}, true, done)
}

// withPending is a store with the metadata that it will have after some batches.
type withPending struct {
	store.Store
	batches []*store.Batch
}

// Meta implements store.Store.
func (s withPending) Meta(name string) ([]byte, error) {
	for _, b := range slices.Backward(s.batches) {
		for i := range slices.Backward(b.Ops) {
			if op := &b.Ops[i]; op.Kind == store.PutMeta && op.Name == name {
				return op.Value, nil
			}
		}
	}
	return s.Store.Meta(name)
}

// Superseded implements member.Host.
func (n *node) Superseded(s member.Succession) { n.successor.Store(&s) }

func (o *Options) markSuperseded(s member.Succession) error {
	text, _ := json.Marshal(s) // it has only a number and a string
	return o.fileError("record that its group has been replaced", o.replaceFile(supersededName, text))
}

func (o *Options) readSuperseded() (s member.Succession, err error) {
	text, err := integrity.Read(o.fs(), o.path(supersededName))
	if integrity.Missing(err) {
		return s, nil
	}
	if err == nil {
		err = json.Unmarshal(text, &s)
	}
	if err != nil { // not Corrupt, because a damaged member would give up its store
		return s, message.Errorf(message.IllegalState, "its group has been replaced, but the file %s"+
			" cannot be read (%s); move the directory aside", supersededName, err.Error())
	}
	return s, nil
}
