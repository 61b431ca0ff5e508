package sim

import (
	"slices"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/bridge"
	"hopwire/internal/broker"
	"hopwire/internal/broker/inspect"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/store"
)

// plantedSeeds is the number of seeds within which a planted fault must show.
const plantedSeeds = 400

// faultyStorage is a storage with some methods replaced.
type faultyStorage struct {
	broker.Storage
	commit   func(b *store.Batch, done func(error))
	receipts func(d store.DestID, done func(store.DedupState, error))
}

func (s faultyStorage) Commit(b *store.Batch, done func(error)) {
	if s.commit != nil {
		s.commit(b, done)
		return
	}
	s.Storage.Commit(b, done)
}

func (s faultyStorage) Dedup(d store.DestID, done func(store.DedupState, error)) {
	if s.receipts != nil {
		s.receipts(d, done)
		return
	}
	s.Storage.Dedup(d, done)
}

// faultyLocal is a local broker with some methods replaced.
type faultyLocal struct {
	*broker.Broker
	settle func(id message.ConsumerID, refs []message.EntryRef, how network.Settlement)
	known  func(peer message.BrokerID, keys []network.InDoubtKey,
		done func([]bool, bool)) bool
	receive func(m *message.Message, from network.Peer, done func(error))
	wake    func(id message.ConsumerID)
	inDoubt func(done func([]network.InDoubtEntry))
	resolve func(peer message.BrokerID, refs []message.EntryRef, how network.Resolution)

	subscribe func(s *network.Subscription) error
}

func (f *faultyLocal) Subscribe(s *network.Subscription) error {
	if f.subscribe != nil {
		return f.subscribe(s)
	}
	return f.Broker.Subscribe(s)
}

func (f *faultyLocal) Settle(id message.ConsumerID, refs []message.EntryRef,
	how network.Settlement) {
	if f.settle != nil {
		f.settle(id, refs, how)
		return
	}
	f.Broker.Settle(id, refs, how)
}

func (f *faultyLocal) Known(from network.Asker, links []message.ConnectionID,
	keys []network.InDoubtKey, done func([]bool, bool)) {
	if f.known == nil || !f.known(from.Peer, keys, done) {
		f.Broker.Known(from, links, keys, done)
	}
}

func (f *faultyLocal) Receive(m *message.Message, from network.Peer, done func(error)) {
	if f.receive != nil {
		f.receive(m, from, done)
		return
	}
	f.Broker.Receive(m, from, done)
}

func (f *faultyLocal) Wake(id message.ConsumerID) {
	if f.wake != nil {
		f.wake(id)
		return
	}
	f.Broker.Wake(id)
}

func (f *faultyLocal) InDoubt(p message.BrokerID, after message.EntryRef, limit int,
	done func([]network.InDoubtEntry)) {
	if f.inDoubt != nil {
		f.inDoubt(done)
		return
	}
	f.Broker.InDoubt(p, after, limit, done)
}

func (f *faultyLocal) Resolve(p message.BrokerID, refs []message.EntryRef,
	how network.Resolution) {
	if f.resolve != nil {
		f.resolve(p, refs, how)
		return
	}
	f.Broker.Resolve(p, refs, how)
}

func localPlant(change func(l *FaultContext, f *faultyLocal)) *PlantedFault {
	return &PlantedFault{Local: func(l *FaultContext, b *broker.Broker) bridge.Local {
		f := &faultyLocal{Broker: b}
		change(l, f)
		return f
	}}
}

func commitPlant(change func(s broker.Storage, b *store.Batch, done func(error))) *PlantedFault {
	return &PlantedFault{Store: func(_ *FaultContext, s broker.Storage) broker.Storage {
		return faultyStorage{Storage: s, commit: func(b *store.Batch, done func(error)) {
			change(s, b, done)
		}}
	}}
}

// lossyEnv loses timers of a certain length.
type lossyEnv struct{ loop.Env }

func (e lossyEnv) After(d time.Duration, f func()) loop.Timer {
	if d > 5*time.Millisecond && d < 4*time.Second && e.Rand()%16 == 0 {
		f = func() {}
	}
	return e.Env.After(d, f)
}

// dropOfCancelled removes the operations of one kind for each destination that has more of them
// than puts, which means that a put was cancelled.
func dropOfCancelled(b *store.Batch, kind store.OpKind) {
	more := map[store.DestID]int{}
	for _, op := range b.Ops {
		switch op.Kind {
		case kind:
			more[op.Dest]++
		case store.PutMessage:
			more[op.Dest]--
		}
	}
	for i, op := range b.Ops {
		if op.Kind == kind && more[op.Dest] > 0 {
			b.Ops[i] = store.Op{}
		}
	}
}

// dedupRecordsAhead stores the dedup records of a batch that was refused for lack of space.
func dedupRecordsAhead(_ *FaultContext, s broker.Storage) broker.Storage {
	type place struct {
		dest store.DestID
		peer message.BrokerID
		n    uint64
	}
	ahead := map[place]bool{}
	return faultyStorage{Storage: s, commit: func(b *store.Batch, done func(error)) {
		rest, receipts := &store.Batch{Bytes: b.Bytes}, &store.Batch{}
		for _, op := range b.Ops {
			if op.Kind == store.PutDedup {
				if ahead[place{op.Dest, op.Peer, op.Dedup.N}] {
					continue
				}
				receipts.Ops = append(receipts.Ops, op)
			}
			rest.Ops = append(rest.Ops, op)
		}
		s.Commit(rest, func(err error) {
			if message.KindOf(err) == message.Limit {
				for _, op := range receipts.Ops {
					ahead[place{op.Dest, op.Peer, op.Dedup.N}] = true
				}
				s.Commit(receipts, func(error) {})
			}
			done(err)
		})
	}}
}

// lateAcks applies each peer acknowledgement again a second later, by message id. As on an ActiveMQ
// broker, that deletes a message which has returned meanwhile.
func lateAcks(l *FaultContext, f *faultyLocal) {
	ids := map[message.EntryRef]message.MessageID{}
	f.subscribe = func(s *network.Subscription) error {
		wrapped := *s
		wrapped.Sink = recorder{s.Sink, ids}
		return f.Broker.Subscribe(&wrapped)
	}
	f.settle = func(id message.ConsumerID, refs []message.EntryRef, how network.Settlement) {
		f.Broker.Settle(id, refs, how)
		for _, r := range refs {
			if how == network.Acked && r.Destination.Kind == message.Queue {
				l.Node.w.After(time.Second, func() {
					l.Post(func() { takeAway(f.Broker, r.Destination, ids[r]) })
				})
			}
		}
	}
}

// deletionsApart writes the changes of queues with deletions after those of the other queues. It
// confirms only when both parts are durable, so nothing but an unanswered commit is harmed.
func deletionsApart(s broker.Storage, b *store.Batch, done func(error)) {
	deletes := map[store.DestID]bool{}
	for _, op := range b.Ops {
		if op.Kind == store.DeleteMessage {
			deletes[op.Dest] = true
		}
	}
	first, second := &store.Batch{Bytes: b.Bytes}, &store.Batch{}
	for _, op := range b.Ops {
		if deletes[op.Dest] {
			second.Ops = append(second.Ops, op)
		} else {
			first.Ops = append(first.Ops, op)
		}
	}
	s.Commit(first, func(error) {})
	s.Commit(second, done)
}

// arrivalsAwaitDoubts holds back the messages of all peers while any peer has to answer for one.
// The messages still arrive if every fault heals.
func arrivalsAwaitDoubts(l *FaultContext, f *faultyLocal) {
	hasDoubt := func(d inspect.DestinationStatus) bool {
		return slices.Contains(d.Waits, message.InDoubt)
	}
	f.receive = func(m *message.Message, from network.Peer, done func(error)) {
		if !slices.ContainsFunc(f.Status().Destinations, hasDoubt) {
			f.Broker.Receive(m, from, done)
			return
		}
		l.Node.w.After(time.Second, func() {
			l.Post(func() { f.receive(m, from, done) })
		})
	}
}

// recorder remembers the message id of each forwarded entry.
type recorder struct {
	network.Sink
	ids map[message.EntryRef]message.MessageID
}

func (r recorder) Deliver(d network.Delivery) bool {
	r.ids[d.Ref] = d.Message.ID
	return r.Sink.Deliver(d)
}

// blind is a filter that lets every message return to a visited broker.
type blind struct{ network.Filter }

func (b blind) Decide(c network.Candidate) message.Decision {
	v := b.Filter.Decide(c)
	if v.Reason == message.ReplayOff {
		return message.Decision{}
	}
	return v
}

// ghost is a connection that acknowledges and discards every message.
type ghost struct{ conn *broker.Connection }

func (*ghost) Respond(int32)        {}
func (*ghost) Send(message.Command) {}
func (*ghost) Close(string)         {}
func (*ghost) Room() bool           { return true }
func (*ghost) OnRoom(func())        {}
func (*ghost) Written() uint64      { return 1 }
func (*ghost) Cut()                 {}
func (*ghost) Finish()              {}
func (g *ghost) Deliver(c message.ConsumerID, d message.Destination, m *message.Message, _ int32) {
	g.conn.Handle(&message.MessageAck{Consumer: c, Destination: d, Type: message.StandardAck,
		Last: m.ID, HasLast: true, Count: 1})
}

// takeAway deletes a message from a queue by its id.
func takeAway(b *broker.Broker, d message.Destination, id message.MessageID) {
	g := &ghost{}
	g.conn = b.Connect(g, broker.Remote{}, nil)
	conn := message.ConnectionID("ghost " + id.String())
	g.conn.Handle(&message.ConnectionInfo{ID: conn, ClientID: string(conn)})
	g.conn.Handle(&message.SessionInfo{ID: message.SessionID{Connection: conn, Value: 1}})
	g.conn.Handle(&message.ConsumerInfo{ID: message.ConsumerID{Connection: conn, Session: 1},
		Destination: d, PrefetchSize: 1, Selector: "JMSMessageID='" + id.String() + "'"})
	b.EndIteration()
	g.conn.Gone()
}

// Planted holds the planted faults, by description.
var Planted = map[string]*PlantedFault{
	"timers get lost": {Clock: func(_ *FaultContext, e loop.Env) loop.Env {
		return lossyEnv{e}
	}},
	"a bridge's wake gets lost": localPlant(func(_ *FaultContext, f *faultyLocal) {
		f.wake = func(message.ConsumerID) {}
	}),
	"messages in doubt are never listed": localPlant(func(_ *FaultContext, f *faultyLocal) {
		f.inDoubt = func(done func([]network.InDoubtEntry)) { done(nil) }
	}),
	"all messages in doubt count as taken": localPlant(func(_ *FaultContext, f *faultyLocal) {
		f.resolve = func(p message.BrokerID, refs []message.EntryRef, _ network.Resolution) {
			f.Broker.Resolve(p, refs, network.WasTaken)
		}
	}),
	"a peer is answered before the message is stored": localPlant(
		func(_ *FaultContext, f *faultyLocal) {
			f.receive = func(m *message.Message, from network.Peer, done func(error)) {
				f.Broker.Receive(m, from, func(error) {})
				done(nil)
			}
		}),
	"a consumed message is kept after its acknowledgement": {
		Store: func(_ *FaultContext, s broker.Storage) broker.Storage {
			var late []store.Op // of the previous batch
			return faultyStorage{Storage: s, commit: func(b *store.Batch, done func(error)) {
				archives := map[store.DestID]bool{}
				for _, op := range b.Ops {
					if op.Kind == store.PutHeader {
						_, archives[op.Dest] = op.Header.KeptOf()
					}
				}
				now := &store.Batch{Ops: late, Bytes: b.Bytes}
				late = nil
				for _, op := range b.Ops {
					if archives[op.Dest] {
						late = append(late, op)
					} else {
						now.Ops = append(now.Ops, op)
					}
				}
				s.Commit(now, done)
			}}
		}},
	"the disk lies about its sync": commitPlant(
		func(s broker.Storage, b *store.Batch, done func(error)) {
			s.Commit(b, func(error) {})
			done(nil)
		}),
	"messages in doubt are offered to others": localPlant(func(_ *FaultContext, f *faultyLocal) {
		f.settle = func(id message.ConsumerID, refs []message.EntryRef, how network.Settlement) {
			if how == network.InDoubt {
				how = network.Returned
			}
			f.Broker.Settle(id, refs, how)
		}
	}),
	"every query is answered with unknown": localPlant(func(_ *FaultContext, f *faultyLocal) {
		f.known = func(_ message.BrokerID, keys []network.InDoubtKey, done func([]bool, bool)) bool {
			done(make([]bool, len(keys)), false)
			return true
		}
	}),
	"dedup records are forgotten at a restart": {
		Store: func(_ *FaultContext, s broker.Storage) broker.Storage {
			return faultyStorage{Storage: s, receipts: func(d store.DestID,
				done func(store.DedupState, error)) {
				s.Dedup(d, func(r store.DedupState, err error) {
					for i := range r.Peers {
						r.Peers[i].List = nil
					}
					done(r, err)
				})
			}}
		}},
	"a cancelled put drops its dedup record": commitPlant(
		func(s broker.Storage, b *store.Batch, done func(error)) {
			dropOfCancelled(b, store.PutDedup)
			s.Commit(b, done)
		}),
	"producer sequences are forgotten at a restart": {
		Store: func(_ *FaultContext, s broker.Storage) broker.Storage {
			return faultyStorage{Storage: s, receipts: func(d store.DestID,
				done func(store.DedupState, error)) {
				s.Dedup(d, func(r store.DedupState, err error) {
					r.Producers = nil
					done(r, err)
				})
			}}
		}},
	"acknowledgements by message id come late": localPlant(lateAcks),
	"every third arrival is late": localPlant(func(l *FaultContext, f *faultyLocal) {
		n := 0
		f.receive = func(m *message.Message, from network.Peer, done func(error)) {
			if n++; n%3 != 0 {
				f.Broker.Receive(m, from, done)
				return
			}
			l.Node.w.After(50*time.Millisecond, func() {
				l.Post(func() { f.Broker.Receive(m, from, done) })
			})
		}
	}),
	"a bridge does not look at the path": localPlant(func(_ *FaultContext, f *faultyLocal) {
		f.subscribe = func(s *network.Subscription) error {
			wrapped := *s
			wrapped.Filter = blind{s.Filter}
			return f.Broker.Subscribe(&wrapped)
		}
	}),
	"the delivered mark is lost in a crash": {
		Headers: func(h []store.Header) []store.Header {
			for i := range h {
				h[i].DeliveredBelow = 0
			}
			return h
		}},
	"a crash marks all stored messages": {
		Headers: func(h []store.Header) []store.Header {
			for i := range h {
				h[i].DeliveredBelow = h[i].Reserved
			}
			return h
		}},
	"a peer hides that it was killed": ofOneRun(localPlant(func(_ *FaultContext, f *faultyLocal) {
		f.known = func(peer message.BrokerID, keys []network.InDoubtKey, done func([]bool, bool)) bool {
			f.Broker.Known(network.Asker{Peer: peer, Ours: true}, nil, keys,
				func(known []bool, _ bool) { done(known, false) })
			return true
		}
	})),
	"deletions are stored after the rest of a batch": commitPlant(deletionsApart),
	"arrivals wait while a message is in doubt":      localPlant(arrivalsAwaitDoubts),
	"sequences are used again after a crash": {
		Headers: func(h []store.Header) []store.Header {
			for i := range h {
				h[i].Reserved = h[i].Head
			}
			return h
		}},
}

func ofOneRun(p *PlantedFault) *PlantedFault {
	p.OneRun = true
	return p
}
