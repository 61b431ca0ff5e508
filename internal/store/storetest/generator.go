package storetest

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// Generated expirations lie in [expireFrom, expireFrom+expireSpan).
const (
	expireFrom = int64(1_800_000_000_000)
	expireSpan = int64(1000)
)

var peers = []message.BrokerID{"ID:a-1", "ID:b-22", "", "ID:a"}

// generator creates random batches that obey the contract, as a broker's would.
type generator struct {
	r         *rand.Rand
	m         *model // the state after all generated batches
	nextID    store.DestID
	seqs      map[store.DestID]store.Seq // the next sequence of each queue
	topics    topics
	lastDedup map[string]uint64   // the last dedup number per destination and peer
	skipped   map[string][]uint64 // skipped dedup numbers, which may still be put
	made      []*store.Batch
}

func newGenerator(seed uint64) *generator {
	return &generator{r: rand.New(rand.NewPCG(seed, 7)), m: newModel(), nextID: 1,
		seqs: map[store.DestID]store.Seq{}, lastDedup: map[string]uint64{},
		skipped: map[string][]uint64{}, topics: newTopics()}
}

// Batches returns n random batches that obey the contract, for an empty store. The store may be
// reopened after any of them.
func Batches(seed uint64, n int) []*store.Batch {
	k := newGenerator(seed)
	for range n {
		k.batch()
		clear(k.skipped)
	}
	return k.made
}

// modelAfter replays the first n batches.
func (k *generator) modelAfter(n int) *model {
	m := newModel()
	for _, b := range k.made[:n] {
		m.apply(b)
		m.reclaim()
	}
	return m
}

// batch generates a batch of a few operations. Each is applied to the model at once, so that the
// next one is valid. The batch ends by writing the number of batches to the metadata.
func (k *generator) batch() *store.Batch {
	b := &store.Batch{}
	clear(k.topics.low)
	for range 1 + k.r.IntN(5) {
		k.action(b)
	}
	k.made = append(k.made, b)
	k.add(b, store.Op{Kind: store.PutMeta, Name: batchCountMeta, Value: fmt.Append(nil, len(k.made))})
	k.m.reclaim()
	return b
}

const batchCountMeta = "batches"

func (k *generator) add(b *store.Batch, ops ...store.Op) {
	k.m.apply(&store.Batch{Ops: ops})
	b.Ops = append(b.Ops, ops...)
}

func (k *generator) action(b *store.Batch) {
	if len(k.m.dests) == 0 {
		k.create(b)
		return
	}
	id := k.m.ids()[k.r.IntN(len(k.m.dests))]
	switch p := k.r.IntN(100); {
	case k.m.dests[id].header.Prepared != nil:
		if p < 30 {
			k.drop(b, id)
		}
	case p < 5:
		k.create(b)
	case p < 6:
		k.prepare(b)
	case p < 7:
		k.drop(b, id)
	case p < 19:
		k.putDedup(b, id, 1+k.r.IntN(4))
	case p < 20:
		k.putDedup(b, id, 600)
	case p < 26:
		k.dropDedup(b, id)
	case p < 28:
		k.producerSeqs(b, id, 1+k.r.IntN(20))
	case p < 29:
		k.dropWindow(b, id)
	case p < 32:
		k.add(b, store.Op{Kind: store.PutMeta, Name: fmt.Sprint("m", k.r.IntN(3)),
			Value: fmt.Append(nil, k.r.Uint32())})
	case p < 34:
		k.add(b, store.Op{Kind: store.PutMeta, Name: fmt.Sprint("m", k.r.IntN(3))},
			store.Op{Kind: store.Nothing})
	case p < 38:
		k.add(b, recordOp(k.r))
	case k.isLog(id):
		k.logAction(b, id)
	default:
		k.messages(b, id)
	}
}

// messages puts, removes or redelivers messages of a queue or references of a subscription.
func (k *generator) messages(b *store.Batch, id store.DestID) {
	put := k.put
	if k.m.dests[id].header.Subscription != nil {
		put = k.putReferences
	}
	switch p := k.r.IntN(70); {
	case p < 33:
		put(b, id, 1+k.r.IntN(5))
	case p < 36:
		put(b, id, 300+k.r.IntN(400))
	case p < 53:
		k.remove(b, id, k.r.IntN(5), false)
	case p < 58:
		k.remove(b, id, 700, k.r.IntN(2) == 0)
	case p < 59:
		k.removeRange(b, id)
	default:
		k.redeliver(b, id)
	}
}

func (k *generator) create(b *store.Batch) {
	h := &store.Header{ID: k.nextID, Head: 1, Reserved: 1, Destination: message.Destination{
		Kind: message.Kind(1 + k.r.IntN(4)), Name: fmt.Sprint("d.", k.nextID)}}
	k.seqs[h.ID] = 1
	k.nextID += 1 + store.DestID(k.r.IntN(2)*k.r.IntN(300))
	if h.Destination.Kind == message.Topic {
		h.Head, h.Reserved = k.topics.next, k.topics.next
		k.subscribe(h)
	}
	k.add(b, store.Op{Kind: store.PutHeader, Header: h})
}

// prepare creates a prepared branch with sends and acknowledgements.
func (k *generator) prepare(b *store.Batch) {
	h := &store.Header{ID: k.nextID, Head: 1, Prepared: &store.Prepared{Time: k.r.Int64N(1000),
		ID: message.TransactionID{XA: true, FormatID: k.r.Int32(), Global: "g\x00", Branch: "b"}}}
	k.nextID++
	for range k.r.IntN(3) {
		dest := store.DestID(1 + k.r.IntN(1000)) // there is no destination 0
		h.Prepared.Acks = append(h.Prepared.Acks, store.AckRef{Dest: dest,
			Seq: store.Seq(k.r.Uint32()), Expiration: k.r.Int64N(10), Size: k.r.Int64N(3000),
			Redelivery: k.r.Int32N(5)})
	}
	for range k.r.IntN(5) * k.r.IntN(40) {
		m := Message(k.r, k.r.IntN(10) == 0)
		h.Count++
		h.Bytes += m.Size()
		b.Bytes += m.Size()
		k.add(b, store.Op{Kind: store.PutMessage, Dest: h.ID, Seq: store.Seq(h.Count), Message: m})
	}
	h.Reserved = store.Seq(h.Count) + 1
	k.add(b, store.Op{Kind: store.PutHeader, Header: h})
}

// header puts a header that agrees with the model. Its head sometimes lags.
func (k *generator) header(b *store.Batch, id store.DestID) {
	d := k.m.dests[id]
	h := *d.header
	h.Count, h.Bytes = 0, 0
	next := k.seqs[id]
	if h.Subscription != nil {
		next = k.topics.next
	}
	first := next
	for _, s := range k.m.stored(id) {
		h.Count++
		h.Bytes += s.Message.Size()
		first = min(first, s.Seq)
	}
	if k.r.IntN(3) > 0 {
		h.Head = first
	}
	if h.Reserved < next {
		h.Reserved = next + store.Seq(k.r.IntN(1000))
	}
	h.ForwardedBelow = maps.Clone(h.ForwardedBelow)
	if k.r.IntN(8) == 0 {
		if h.ForwardedBelow == nil {
			h.ForwardedBelow = map[message.BrokerID]store.Seq{}
		}
		h.ForwardedBelow[peers[k.r.IntN(len(peers))]] = next
		h.DeliveredBelow = next * (next % 2) // sometimes back to 0
	}
	k.add(b, store.Op{Kind: store.PutHeader, Header: &h})
}

func (k *generator) put(b *store.Batch, id store.DestID, n int) {
	gaps := k.r.IntN(2) == 0
	for range n {
		seq := k.seqs[id]
		k.seqs[id]++
		if gaps && k.r.IntN(10) == 0 {
			continue // acknowledged before it was written
		}
		m := Message(k.r, n < 10)
		b.Bytes += m.Size()
		k.add(b, store.Op{Kind: store.PutMessage, Dest: id, Seq: seq, Message: m})
	}
	k.header(b, id)
}

// remove deletes n messages, consecutive or scattered.
func (k *generator) remove(b *store.Batch, id store.DestID, n int, scattered bool) {
	all := k.m.stored(id)
	if scattered {
		k.r.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
		n = min(n, len(all)/2)
	} else if k.r.IntN(2) == 0 && len(all) > 1 {
		all = all[k.r.IntN(len(all)):]
	}
	for _, s := range all[:min(n, len(all))] {
		k.add(b, store.Op{Kind: store.DeleteMessage, Dest: id, Seq: s.Seq,
			Expiration: k.m.dests[id].msgs[s.Seq].expiration})
	}
	k.header(b, id)
}

// removeRange deletes a range with arbitrary bounds, as a broker does for unreadable messages.
func (k *generator) removeRange(b *store.Batch, id store.DestID) {
	all := k.m.stored(id)
	if len(all) == 0 {
		return
	}
	from := all[k.r.IntN(len(all))].Seq
	k.add(b, store.Op{Kind: store.DeleteRange, Dest: id, Seq: from,
		To: from + store.Seq(k.r.IntN(400))})
	k.header(b, id)
}

func (k *generator) redeliver(b *store.Batch, id store.DestID) {
	seqs := slices.Sorted(maps.Keys(k.m.dests[id].msgs))
	if len(seqs) == 0 {
		return
	}
	k.add(b, store.Op{Kind: store.SetRedelivery, Dest: id, Seq: seqs[k.r.IntN(len(seqs))],
		Count: k.r.Int32N(1000)})
}

func (k *generator) putDedup(b *store.Batch, id store.DestID, n int) {
	peer := peers[k.r.IntN(len(peers))]
	key := fmt.Sprint(id, peer)
	for range n {
		var rc store.DedupRecord
		if left := k.skipped[key]; len(left) > 0 && k.r.IntN(3) == 0 {
			i := k.r.IntN(len(left))
			rc.N = left[i]
			k.skipped[key] = slices.Delete(left, i, i+1)
		} else {
			k.lastDedup[key]++
			if k.r.IntN(2) == 0 {
				k.skipped[key] = append(left, k.lastDedup[key])
				k.lastDedup[key]++
			}
			rc.N = k.lastDedup[key]
		}
		for i := range rc.Key {
			rc.Key[i] = byte(k.r.Uint32())
		}
		k.add(b, store.Op{Kind: store.PutDedup, Dest: id, Peer: peer, Dedup: rc})
	}
}

func (k *generator) dropDedup(b *store.Batch, id store.DestID) {
	peer := peers[k.r.IntN(len(peers))]
	key := fmt.Sprint(id, peer)
	n := k.lastDedup[key] + 2
	if k.r.IntN(4) > 0 {
		n = k.r.Uint64N(n + 1)
	}
	k.skipped[key] = slices.DeleteFunc(k.skipped[key], func(left uint64) bool { return left < n })
	k.add(b, store.Op{Kind: store.DropDedup, Dest: id, Peer: peer,
		Dedup: store.DedupRecord{N: n}})
}

// topics is the generator's state of topic logs and subscriptions, beyond the model.
type topics struct {
	next store.Seq                           // the next sequence, shared by all topics
	of   map[store.DestID]store.DestID       // a subscription's topic log; missing if it takes all
	used map[store.DestID]map[store.Seq]bool // references that a subscription ever had
	low  map[store.DestID]store.Seq          // the first sequence that the current batch put to a log
}

func newTopics() topics {
	return topics{next: 1, of: map[store.DestID]store.DestID{},
		used: map[store.DestID]map[store.Seq]bool{}, low: map[store.DestID]store.Seq{}}
}

func (k *generator) isLog(id store.DestID) bool { return k.m.dests[id].header.IsLog() }

// logs returns the ids of the topic logs.
func (k *generator) logs() []store.DestID {
	return slices.DeleteFunc(k.m.ids(), func(id store.DestID) bool { return !k.isLog(id) })
}

// subscribers returns the ids of the subscriptions that receive a topic log's messages.
func (k *generator) subscribers(log store.DestID) []store.DestID {
	return slices.DeleteFunc(k.m.ids(), func(id store.DestID) bool {
		of := k.topics.of[id]
		return k.m.dests[id].header.Subscription == nil || of != 0 && of != log
	})
}

// subscribe randomly turns the header of a topic log into that of a subscription.
func (k *generator) subscribe(h *store.Header) {
	logs := k.logs()
	if len(logs) == 0 || k.r.IntN(3) == 0 {
		return
	}
	h.Subscription = &store.Subscription{ClientID: fmt.Sprint("c", k.r.IntN(3)),
		Name: fmt.Sprint("s", h.ID), NoLocal: k.r.IntN(2) == 0}
	if k.r.IntN(2) == 0 {
		h.Subscription.Selector = "a = 'b' OR c > 5"
	}
	k.topics.used[h.ID] = map[store.Seq]bool{}
	log := logs[k.r.IntN(len(logs))]
	switch k.r.IntN(4) {
	case 0:
		h.Destination.Name = "d.>"
	case 1:
		h.Destination.Name = "d.*,topic://e"
	default:
		h.Destination = k.m.dests[log].header.Destination
		k.topics.of[h.ID] = log
	}
}

func (k *generator) logAction(b *store.Batch, id store.DestID) {
	switch p := k.r.IntN(10); {
	case p < 5:
		k.publish(b, id, 1+k.r.IntN(5))
	case p < 6:
		k.publish(b, id, 300+k.r.IntN(200))
	case p < 7:
		k.consume(b, id)
		fallthrough
	default:
		k.logHeader(b, id)
	}
}

// publish puts messages to a topic log, and references to some of its subscriptions, in random
// order.
func (k *generator) publish(b *store.Batch, id store.DestID, n int) {
	subs := k.subscribers(id)
	var ops []store.Op
	for range n {
		seq := k.topics.next
		k.topics.next += 1 + store.Seq(k.r.IntN(2)*k.r.IntN(3))
		m := Message(k.r, n < 10)
		b.Bytes += m.Size()
		k.topics.low[id] = cmp.Or(k.topics.low[id], seq)
		ops = append(ops, store.Op{Kind: store.PutMessage, Dest: id, Seq: seq, Message: m})
		for _, sub := range subs {
			if k.r.IntN(4) > 0 {
				ops = append(ops, k.reference(sub, id, seq, m))
			}
		}
	}
	if k.r.IntN(2) == 0 {
		k.r.Shuffle(len(ops), func(i, j int) { ops[i], ops[j] = ops[j], ops[i] })
	}
	k.add(b, ops...)
	for _, sub := range subs {
		k.header(b, sub)
	}
	k.logHeader(b, id)
}

func (k *generator) reference(sub, log store.DestID, seq store.Seq, m *message.Message) store.Op {
	k.topics.used[sub][seq] = true
	return store.Op{Kind: store.PutReference, Dest: sub, Seq: seq, Source: log,
		Expiration: m.Expiration}
}

// putReferences gives a subscription new references to existing messages.
func (k *generator) putReferences(b *store.Batch, id store.DestID, n int) {
	h := k.m.dests[id].header
	for _, log := range k.logs() {
		if of := k.topics.of[id]; of != 0 && of != log {
			continue
		}
		for _, s := range k.m.stored(log) {
			if n > 0 && s.Seq >= h.Head && !k.topics.used[id][s.Seq] && k.r.IntN(2) == 0 {
				k.add(b, k.reference(id, log, s.Seq, s.Message))
				n--
			}
		}
	}
	k.header(b, id)
}

// consume removes all references to the first messages of a log.
func (k *generator) consume(b *store.Batch, id store.DestID) {
	all := k.m.stored(id)
	if len(all) == 0 {
		return
	}
	k.deleteReferences(b, id, all[k.r.IntN(len(all))].Seq+1)
}

// deleteReferences deletes all references to a topic log's messages below a sequence.
func (k *generator) deleteReferences(b *store.Batch, id store.DestID, below store.Seq) {
	for _, sub := range k.subscribers(id) {
		msgs := k.m.dests[sub].msgs
		for _, seq := range slices.Sorted(maps.Keys(msgs)) {
			if msgs[seq].source == id && seq < below {
				k.add(b, store.Op{Kind: store.DeleteMessage, Dest: sub, Seq: seq,
					Expiration: msgs[seq].expiration})
			}
		}
		k.header(b, sub)
	}
}

// logHeader puts a topic log's header. Its head is at most the first message that is referenced or
// was put by this batch, and sometimes lags. Count and Bytes are arbitrary.
func (k *generator) logHeader(b *store.Batch, id store.DestID) {
	h := *k.m.dests[id].header
	first := cmp.Or(k.topics.low[id], k.topics.next)
	for _, sub := range k.subscribers(id) {
		for seq, e := range k.m.dests[sub].msgs {
			if e.source == id {
				first = min(first, seq)
			}
		}
	}
	if k.r.IntN(3) > 0 {
		h.Head = max(h.Head, first)
	}
	if h.Reserved < k.topics.next {
		h.Reserved = k.topics.next + store.Seq(k.r.IntN(1000))
	}
	h.Count, h.Bytes = k.r.Int64N(1000), k.r.Int64N(1000)
	k.add(b, store.Op{Kind: store.PutHeader, Header: &h})
}

// drop drops a destination. For a topic log, it first deletes all references to it, and drops the
// subscriptions of that topic before or after the log.
func (k *generator) drop(b *store.Batch, id store.DestID) {
	drop := []store.Op{{Kind: store.DropDestination, Dest: id}}
	if k.isLog(id) {
		for _, sub := range k.subscribers(id) {
			if k.topics.of[sub] == id {
				drop = append(drop, store.Op{Kind: store.DropDestination, Dest: sub})
			}
		}
		k.deleteReferences(b, id, k.topics.next)
		k.r.Shuffle(len(drop), func(i, j int) { drop[i], drop[j] = drop[j], drop[i] })
	}
	k.add(b, drop...)
}
