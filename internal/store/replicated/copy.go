package replicated

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/store/disk"
	"hopwire/internal/store/replicated/member"
)

// A copy of the store travels on a stream of its own. The sender writes the length of the offer in
// 2 bytes, big-endian, and the offer. If the receiver wants the copy, it answers with one byte. The
// sender writes the export and ends its side, and the receiver answers with a second byte when the
// copy is installed. After an error either side closes the stream.

// The rates at which a store is read in the background, in bytes per second.
const (
	copyRate  = 48 << 20 // while the broker serves clients
	scrubRate = 16 << 20
)

var errRefused = errors.New("the member has refused it, or its log has the reason")

// SendSnapshot implements member.Host.
func (n *node) SendSnapshot(to string, offer []byte, done func(error)) {
	n.group.Go("send a copy", func(ctx context.Context) error {
		began := time.Now()
		err := n.send(ctx, to, offer)
		if err == nil {
			n.opts.Log.Info("a member has got a copy of the store", "member", to,
				"took", time.Since(began).Round(time.Millisecond))
		}
		n.warn("a member could not get a copy of the store", to, err)
		n.loop.Post(func() { done(err) })
		return nil
	})
}

// warn logs the error of a copy, unless it is that of the previous attempt.
func (n *node) warn(what, peer string, err error) {
	if err == nil || n.group.Context().Err() != nil {
		n.warned.Store(nil)
		return
	}
	if last := n.warned.Swap(new(err.Error())); last == nil || *last != err.Error() {
		n.opts.Log.Warn(what, "member", peer, "error", err)
	}
}

func (n *node) send(ctx context.Context, to string, offer []byte) error {
	s, err := n.network.Dial(ctx, to)
	if err != nil {
		return err
	}
	defer s.Close()
	defer context.AfterFunc(ctx, func() { _ = s.Close() })()
	answer := make([]byte, 1)
	if _, err := s.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(offer))),
		offer...)); err != nil {
		return err
	}
	if _, err := io.ReadFull(s, answer); err != nil {
		return errRefused
	}
	var w io.Writer = s
	if n.isMaster() {
		w = &paced{ctx: ctx, to: s, rate: copyRate}
	}
	if err := n.export(ctx, w); err != nil {
		return err
	}
	if err := s.CloseWrite(); err != nil {
		return err
	}
	if _, err := io.ReadFull(s, answer); err != nil {
		return errRefused
	}
	return nil
}

// export writes the content of the store, and reports damage to the member.
func (n *node) export(ctx context.Context, w io.Writer) error {
	err := n.opts.Copier.Export(ctx, w, n.data.Load())
	if message.KindOf(err) == message.Corrupt {
		n.fail(err)
	}
	return err
}

// Serve implements Receiver.
func (n *node) Serve(from string, s Stream) {
	if !n.started.Load() || !n.receiving.TryLock() {
		return
	}
	defer n.receiving.Unlock()
	ctx := n.group.Context()
	offer, err := readOffer(s)
	wanted := make(chan bool, 1)
	if err != nil || !n.loop.Call(ctx, func() { wanted <- n.member.WantsSnapshot(from, offer) }) ||
		!<-wanted {
		return
	}
	n.opts.Log.Info("getting a copy of the store", "from", from)
	state, err := n.receive(ctx, s)
	if err == nil {
		done := make(chan struct{})
		n.loop.Post(func() { n.member.Restore(from, offer, state, func() { close(done) }) })
		select {
		case <-done:
			_, _ = s.Write([]byte{1}) // if it is lost, the leader learns it from raft
		case <-ctx.Done():
			return // Install may be using the copy; the next start deletes it
		}
	}
	n.warn("cannot get a copy of the store", from, errors.Join(err, n.opts.remove(incomingName)))
}

func readOffer(r io.Reader) ([]byte, error) {
	size := make([]byte, 2)
	if _, err := io.ReadFull(r, size); err != nil {
		return nil, err
	}
	offer := make([]byte, binary.BigEndian.Uint16(size))
	_, err := io.ReadFull(r, offer)
	return offer, err
}

// receive reads a copy into a new store in incoming/, and returns its state.
func (n *node) receive(ctx context.Context, s Stream) (state member.State, err error) {
	if err := n.opts.remove(incomingName); err != nil {
		return state, err
	}
	o := n.opts.innerOptions(incomingName)
	o.OnDamage = nil // this member's own store is not affected
	st, err := disk.Open(ctx, o)
	if err != nil {
		return state, err
	}
	defer context.AfterFunc(ctx, func() { _ = st.Close() })() // a write may wait for space
	if _, err = s.Write([]byte{1}); err == nil {
		err = n.opts.Copier.Import(ctx, s, st)
	}
	if err == nil {
		state, err = member.ReadState(st)
	}
	return state, errors.Join(err, st.Close())
}

// Install implements member.Host.
func (n *node) Install(done func()) {
	n.onWorker(func() error {
		o := n.opts.storeOptions()
		o.Prepare = nil
		if err := n.data.Load().Close(); err != nil {
			return err
		}
		if err := disk.Replace(o, incomingName); err != nil {
			return err
		}
		data, err := disk.Open(n.group.Context(), o)
		if err != nil {
			return err
		}
		n.data.Store(data)
		n.written, err = member.ReadState(data)
		return err
	}, false, done)
}

// paced is a writer with a limited rate.
type paced struct {
	ctx  context.Context //nolint:containedctx // io.Writer takes none
	to   io.Writer
	rate int // bytes per second
	next time.Time
}

// Write implements io.Writer.
func (p *paced) Write(b []byte) (int, error) {
	const burst = 20 * time.Millisecond
	now := time.Now()
	if wait := p.next.Sub(now); wait > burst {
		select {
		case <-p.ctx.Done():
			return 0, context.Cause(p.ctx)
		case <-time.After(wait):
		}
	} else if wait < -burst {
		p.next = now
	}
	p.next = p.next.Add(time.Duration(len(b)) * time.Second / time.Duration(p.rate))
	return p.to.Write(b)
}
