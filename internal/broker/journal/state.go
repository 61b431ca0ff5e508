package journal

import (
	"slices"

	"hopwire/internal/broker/audit"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// State is the part of a destination that goes into its stored header. Package dest embeds it in
// its Destination and sets the exported fields.
type State struct {
	ID    store.DestID
	Name  message.Destination
	Queue *queue.Queue // nil for a topic
	Gone  bool         // the destination has been removed
	// Record is set if the destination is the queue of a durable subscription.
	Record *store.Subscription
	// Kept is set if the destination holds the consumed messages of the queue Name.
	Kept *KeptState
	// Producers holds the sequence windows of local producers. It is nil until the first send.
	Producers  *audit.Producers
	Forwarding Forwarding

	count, bytes int64  // of stored messages, including those that are not durable yet
	reserved     uint64 // sequences below it are not reused after a restart
	touched      bool   // the header goes into the next batch
	hasHeader    bool   // a header has been handed to the store

	deliveries
	race     *ackRace          // nil until a large message is written
	failures map[uint64]uint16 // failed deliveries by sequence; nil for most
	spans    []Span

	log      topicLog  // of a topic
	refs     []*LogRef // of a durable subscription: one for each of its topics
	retained refHeap   // those of refs that retain messages
	weights  int64     // the sum of LogRef.weight over retained
}

// Forwarding records how far a queue has been forwarded to peers, so that after a crash the broker
// knows which messages are in doubt. Package indoubt maintains it.
type Forwarding struct {
	// Marks has the high-water marks for each peer. Only sequences that they cover have been forwarded
	// to it.
	Marks map[message.BrokerID]queue.Marks
	// BootMarks are the marks of the previous run, until the peer has answered for all messages
	// that they cover. BootAsked has the sequence up to which it has been asked.
	BootMarks map[message.BrokerID]queue.Marks
	BootAsked map[message.BrokerID]uint64
	// Exit is the queue's current value, and BootExit the one stored by the previous run.
	Exit, BootExit Exit
}

// Exit says whether messages have ever been able to leave a queue over a bridge. After a restart
// this is all that the broker knows about where consumed messages went.
type Exit store.Seq

// The values of Exit. They are stored.
const (
	NoExit          Exit = iota
	ExitWhenDurable      // a bridge may take messages once they are durable
	ExitAhead            // and earlier (forwardAhead), so a message may have left without any record
)

// anyPeer is the key under which Header.ForwardedBelow stores the Exit.
const anyPeer message.BrokerID = "(any)"

// InDoubtPeers returns the peers that may have received a stored message in the previous run.
func (f *Forwarding) InDoubtPeers(seq uint64) []message.BrokerID {
	var out []message.BrokerID
	for peer, marks := range f.BootMarks {
		if marks.Covers(seq) && seq >= f.BootAsked[peer] {
			out = append(out, peer)
		}
	}
	slices.Sort(out)
	return out
}

// StoredCount returns the number of messages that have a record, durable or not.
func (d *State) StoredCount() int64 { return d.count }

// StoredBytes returns the size of the stored messages of a queue or a durable subscription: their
// bodies, their properties and recordBytes for each. The header has the sums, so it is known after
// a restart. The store's files may be smaller, by compression, or larger, until a compaction.
//
// For a topic it estimates the size of its log, which has each message once however many
// subscriptions keep it. That takes a step for each subscription with a backlog; see logBytes.
func (d *State) StoredBytes() int64 {
	if d.Queue == nil {
		return d.logBytes((*LogRef).Part)
	}
	return storedSize(d.bytes, d.count)
}

// QuotaBytes is StoredBytes without the guesses that DoubtShares has marked.
func (d *State) QuotaBytes() int64 {
	if d.Queue == nil {
		return d.logBytes((*LogRef).KnownPart)
	}
	return d.StoredBytes()
}

// StoredSize returns what a message adds to StoredBytes.
func StoredSize(m *message.Message) int64 { return storedSize(m.Size(), 1) }

// recordBytes is about what the ids and headers of a message take in a store.
const recordBytes = 200

// storedSize converts the sum of message.Message.Size over n messages, which includes their
// overhead in memory, to their size in a store.
func storedSize(size, n int64) int64 {
	var empty message.Message
	return max(0, size-n*empty.Size()) + n*recordBytes
}

// HasHeader reports whether the store has a header of the destination, or is being given one.
func (d *State) HasHeader() bool { return d.hasHeader }

// Reserved returns the sequence below which a restart reuses none. It is 0 for a destination that
// has never reserved any.
func (d *State) Reserved() uint64 { return d.reserved }

// Touch adds the destination's header to the next batch.
func (j *Journal) Touch(d *State) {
	if !d.touched {
		d.touched = true
		j.touched = append(j.touched, d)
	}
}

// RaiseExit stores that a bridge may take messages from a queue in that way.
func (j *Journal) RaiseExit(d *State, exit Exit) {
	if exit > d.Forwarding.Exit {
		d.Forwarding.Exit = exit
		if d.hasHeader {
			j.Touch(d)
		}
	}
}

// A header reserves as many sequences as the destination has used since the start, within these
// bounds. Each reservation costs a sync, even for non-persistent messages.
const (
	minSequenceBlock = 1000
	maxSequenceBlock = 1 << 20
)

// Reserve makes sure that a restart will not reuse sequence seq. used is the number of messages
// that the destination has had since the start.
//
// The band of a priority reserves nothing ahead: every header has the band's next sequence, which
// is above all stored messages because each put touches the header. An empty band is then
// recognised at the next start without a read.
func (j *Journal) Reserve(d *State, seq uint64, used int64) {
	if message.BandOf(seq) > 0 {
		if d.reserved == 0 && j.rt.Persistent && !d.Name.IsTemp() {
			d.reserved = 1
			j.Touch(d)
		}
		return
	}
	if seq >= d.reserved && j.rt.Persistent && !d.Name.IsTemp() {
		d.reserved = seq + uint64(min(max(minSequenceBlock, used), maxSequenceBlock))
		j.Touch(d)
	}
}

// Restore initialises a destination and its queue from the stored header. Forwarding marks are
// dropped for peers that have expired.
func (j *Journal) Restore(d *State, h *store.Header, expired func(message.BrokerID) bool) {
	d.hasHeader = true
	d.count, d.bytes = h.Count, h.Bytes
	d.reserved = uint64(h.Reserved)
	if d.Name.Kind == message.Topic { // topic logs use broker sequences
		j.rt.SkipSequences(int64(h.Reserved))
		d.log.last, d.log.head = uint64(max(h.Reserved, 1))-1, uint64(h.Head)
	}
	if d.Queue == nil {
		return
	}
	f := &d.Forwarding
	f.BootExit = min(Exit(h.ForwardedBelow[anyPeer]), ExitAhead)
	f.Exit = f.BootExit
	ranges := make([]queue.Range, 0, 1+len(h.Bands))
	for b := range h.AllBands() {
		ranges = append(ranges, queue.Range{From: uint64(b.Head), To: uint64(b.Reserved)})
		if b.DeliveredBelow > 0 {
			stored := queue.NewCover(uint64(b.DeliveredBelow))
			d.deliveredOf(b.Reserved.Band()).restore(stored, uint64(b.Reserved))
		}
		f.restore(&b, expired)
		if d.Record != nil {
			j.rt.SkipSequences(int64(b.Reserved.Position()))
		}
	}
	d.Queue.Restore(h.Count, ranges...)
}

// restore takes the marks of one band.
func (f *Forwarding) restore(b *store.Band, expired func(message.BrokerID) bool) {
	for peer, seq := range b.ForwardedBelow {
		if peer == anyPeer || expired(peer) {
			continue
		}
		if f.Marks == nil {
			f.Marks = map[message.BrokerID]queue.Marks{}
			f.BootMarks = map[message.BrokerID]queue.Marks{}
			f.BootAsked = map[message.BrokerID]uint64{}
		}
		f.Marks[peer] = f.Marks[peer].With(uint64(seq))
		// New messages get higher sequences.
		f.BootMarks[peer] = f.BootMarks[peer].With(uint64(min(seq, b.Reserved)))
	}
}

// stored returns the marks of one band for a header, or nil if it has none.
func (f *Forwarding) stored(band int) (out map[message.BrokerID]store.Seq) {
	put := func(peer message.BrokerID, seq store.Seq) {
		if out == nil {
			out = make(map[message.BrokerID]store.Seq, len(f.Marks)+1)
		}
		out[peer] = seq
	}
	if band == 0 && f.Exit != NoExit {
		put(anyPeer, store.Seq(f.Exit))
	}
	for peer, marks := range f.Marks {
		if seq := marks.Of(band); seq > 0 {
			put(peer, store.Seq(seq))
		}
	}
	return out
}

// header fills in a header, except for the heads.
func (d *State) header(h *store.Header) {
	*h = store.Header{ID: d.ID, Destination: d.Name, Reserved: store.Seq(d.reserved),
		Count: d.count, Bytes: d.bytes, Subscription: d.Record}
	if d.Kept != nil {
		h.Destination = d.Kept.StoredAs
	}
	q := d.Queue
	if q == nil {
		return
	}
	h.DeliveredBelow = store.Seq(d.deliveredBelow(0))
	h.ForwardedBelow = d.Forwarding.stored(0)
	for b := 1; b < q.Bands(); b++ {
		if !q.BandUsed(b) {
			continue
		}
		if h.Bands == nil {
			h.Bands = make([]store.Band, 0, q.Bands()-b)
		}
		h.Bands = append(h.Bands, store.Band{Reserved: store.Seq(q.NextSeq(b)),
			DeliveredBelow: store.Seq(d.deliveredBelow(b)), ForwardedBelow: d.Forwarding.stored(b)})
	}
}

// bandEnd returns a sequence above all stored messages of a band.
func (d *State) bandEnd(band int) uint64 {
	if band == 0 {
		return d.reserved
	}
	return d.Queue.NextSeq(band)
}
