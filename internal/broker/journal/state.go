package journal

import (
	"slices"

	"hopwire/internal/broker/audit"
	"hopwire/internal/broker/queue"
	"hopwire/internal/message"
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
	// Producers holds the sequence windows of local producers. It is nil until the first send.
	Producers  *audit.Producers
	Forwarding Forwarding

	count, bytes int64  // of stored messages, including those that are not durable yet
	reserved     uint64 // sequences below it are not reused after a restart
	delivered    deliveredMark
	touched      bool // the header goes into the next batch
	hasHeader    bool // a header has been handed to the store

	log      topicLog  // of a topic
	refs     []*LogRef // of a durable subscription: one for each of its topics
	retained refHeap   // those of refs that retain messages
}

// Forwarding records how far a queue has been forwarded to peers, so that after a crash the broker
// knows which messages are in doubt. Package peering maintains it.
type Forwarding struct {
	// Marks has a high-water mark for each peer. Only lower sequences have been forwarded to it.
	Marks map[message.BrokerID]uint64
	// BootMarks are the marks of the previous run, until the peer has answered for all messages
	// below its mark. BootAsked has the sequence up to which it has been asked.
	BootMarks, BootAsked map[message.BrokerID]uint64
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
	for peer, mark := range f.BootMarks {
		if seq < mark && seq >= f.BootAsked[peer] {
			out = append(out, peer)
		}
	}
	slices.Sort(out)
	return out
}

// StoredCount returns the number of messages that have a record, durable or not.
func (d *State) StoredCount() int64 { return d.count }

// StoredBytes returns the size of those messages.
func (d *State) StoredBytes() int64 { return d.bytes }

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

// A header reserves as many sequences as the destination has used since the start, within these
// bounds. Each reservation costs a sync, even for non-persistent messages.
const (
	minSequenceBlock = 1000
	maxSequenceBlock = 1 << 20
)

// Reserve makes sure that a restart will not reuse sequence seq. used is the number of messages
// that the destination has had since the start.
func (j *Journal) Reserve(d *State, seq uint64, used int64) {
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
	d.Queue.Restore(uint64(h.Head), d.reserved, h.Count)
	d.delivered.restore(uint64(min(h.DeliveredBelow, h.Reserved)))
	f := &d.Forwarding
	f.BootExit = min(Exit(h.ForwardedBelow[anyPeer]), ExitAhead)
	f.Exit = f.BootExit
	for peer, seq := range h.ForwardedBelow {
		if peer == anyPeer || expired(peer) {
			continue
		}
		if f.Marks == nil {
			f.Marks = map[message.BrokerID]uint64{}
			f.BootMarks = map[message.BrokerID]uint64{}
			f.BootAsked = map[message.BrokerID]uint64{}
		}
		f.Marks[peer] = uint64(seq)
		f.BootMarks[peer] = uint64(min(seq, h.Reserved)) // new messages get higher sequences
	}
}

func (d *State) header(h *store.Header) {
	*h = store.Header{ID: d.ID, Destination: d.Name, Reserved: store.Seq(d.reserved),
		Count: d.count, Bytes: d.bytes, Subscription: d.Record}
	if d.Queue != nil {
		h.DeliveredBelow = store.Seq(d.delivered.current)
	}
	if f := &d.Forwarding; len(f.Marks) > 0 || f.Exit != NoExit {
		h.ForwardedBelow = make(map[message.BrokerID]store.Seq, len(f.Marks)+1)
		if f.Exit != NoExit {
			h.ForwardedBelow[anyPeer] = store.Seq(f.Exit)
		}
		for peer, seq := range f.Marks {
			h.ForwardedBelow[peer] = store.Seq(seq)
		}
	}
}
