package store

import (
	"errors"
	"iter"

	"hopwire/internal/domain/message"
)

// DestID identifies a destination within a store. It is never reused, except that a restore starts
// over after it has deleted and dropped all that an unfinished one had put.
type DestID uint64

// Seq is a message's position in its destination. It is never reused; 0 means none.
type Seq uint64

// Header is the stored state of a destination, apart from its messages. A starting broker reads
// only the headers. Every stored sequence is >= Head and < Reserved, of the header or of one of its
// Bands.
type Header struct {
	ID          DestID
	Destination message.Destination
	// Subscription is set for a durable subscription, and nil for queues and topic logs. Destination
	// is then the subscribed topic, pattern or composite. Both are written once and must be the same
	// in all headers of an ID, or Apply fails with an Internal error. For queues and topic logs, the
	// kind of Destination must not change.
	Subscription *Subscription
	// Prepared is set for a hidden destination that holds the sends of a prepared XA branch, with
	// consecutive sequences from 1. Destination is then zero. The header and the messages are put
	// once, in one batch, and are removed by DropDestination.
	Prepared *Prepared
	Reserved Seq // sequences below it may have been assigned; raised in blocks
	// The Head of a topic log never decreases. The messages below it are deleted, and no reference to
	// them remains.
	Head Seq
	// Count and Bytes describe the stored messages; for a subscription, the referenced ones. They are
	// unused for a topic log.
	Count int64
	Bytes int64
	// ForwardedBelow holds a high-water mark per peer: no message at or above it was ever handed to a
	// link to that peer. Under a reserved name, the broker records whether there was any bridge.
	ForwardedBelow map[message.BrokerID]Seq
	// DeliveredBelow is a high-water mark: no message at or above it was ever delivered to a client.
	DeliveredBelow Seq
	// Bands has the priority bands that a queue or a subscription has ever used, in ascending order.
	// It is nil for a destination that has never used priorities.
	Bands []Band
}

// Prepared is a prepared XA branch. Until it completes, its sends are invisible and the messages
// that it acknowledged are not delivered to anyone else.
type Prepared struct {
	ID   message.TransactionID
	Time int64 // when it was prepared, in ms since the epoch
	Acks []AckRef
	Lost int64 // sent messages that a repair could not read; such a branch must not commit
	// Ahead is the number of further sends that a large transaction has spilled into chunks. A chunk
	// is stored as a branch whose ID is not an xid.
	Ahead int64
	// Resent means that some of the messages were sent by a client after a failover.
	Resent bool
}

// AckRef identifies a queue message or a reference that a prepared branch acknowledged. It has
// everything that is needed to remove the message without reading it.
type AckRef struct {
	Dest       DestID
	Seq        Seq
	Expiration int64
	Size       int64 // of the message
	Redelivery int32
}

// Name is the identity of a destination, which is unique within a store.
type Name struct {
	Destination            message.Destination // of a queue or topic log
	ClientID, Subscription string
	Prepared               message.TransactionID
}

// Name returns the identity of the destination.
func (h *Header) Name() Name {
	switch {
	case h.Prepared != nil:
		return Name{Prepared: h.Prepared.ID}
	case h.Subscription != nil:
		return Name{ClientID: h.Subscription.ClientID, Subscription: h.Subscription.Name}
	}
	return Name{Destination: h.Destination}
}

// Older returns the destinations that have the same Name as a newer one. A store has none, unless
// an older version repaired it or the record of a removal was lost.
func Older(headers iter.Seq[Header]) map[DestID]bool {
	newest, older := map[Name]DestID{}, map[DestID]bool{}
	for h := range headers {
		other, twice := newest[h.Name()]
		if twice {
			older[min(other, h.ID)] = true
		}
		newest[h.Name()] = max(other, h.ID)
	}
	return older
}

// IsLog reports whether the destination is a topic log, which holds the messages of a topic for its
// subscriptions.
func (h *Header) IsLog() bool {
	return h.Destination.Kind == message.Topic && h.Subscription == nil && h.Prepared == nil
}

// Subscription identifies a durable subscription and the messages that it selects.
type Subscription struct {
	ClientID string
	Name     string
	Selector string
	NoLocal  bool
}

// Key identifies a message in a dedup record.
type Key = message.DedupKey

// DedupRecord records that a message from a peer was accepted. N numbers the records of one
// destination and peer from 1, and is never reused. Records may be put out of order, because one
// send may wait for space while later ones do not.
type DedupRecord struct {
	N   uint64
	Key Key
}

// PeerDedup holds the dedup records of one destination and peer.
type PeerDedup struct {
	Peer message.BrokerID
	Next uint64        // above every N that was ever put, even if all records were dropped
	List []DedupRecord // ascending by N
}

// DedupState is the stored state by which a destination recognizes duplicates.
type DedupState struct {
	Peers     []PeerDedup
	Producers []ProducerWindow
	// Damage is a Corrupt error if some records cannot be read, possibly of peers that are missing
	// from Peers. From is then higher than any N of any peer, and new records must start there.
	Damage error
	From   uint64
}

// ProducerWindow holds the sequence numbers that one producer has used in a destination.
type ProducerWindow struct {
	Producer message.ProducerID
	Window   *message.SequenceWindow
	// Damage is a Corrupt error if the record cannot be read, and exactly then the window is nil.
	// Producer is zero if the key is unreadable too. A PutProducerSeq starts a new window.
	Damage error
}

// Stored is one element of a page: a message, or a report of damage. A reference is resolved to its
// message. A store keeps every field of a message except Header and Data, and does not distinguish
// an empty BrokerPath or Cluster from nil.
type Stored struct {
	Seq Seq
	// To is 0 for a message. Otherwise this element is the unreadable range Seq <= seq < To, and
	// Damage says why. It is unknown which of these sequences exist, if any. Nothing has been deleted,
	// so a later read may succeed.
	To         Seq
	Redelivery int32 // 0 if Damage is set
	Message    *message.Message
	// Damage is a Corrupt error if the message cannot be read, because its record is malformed or its
	// reference is dangling. Exactly then Message is nil. The rest of the page is not affected, and
	// the message can be deleted like any other.
	Damage error
	// Expiration is set only together with Damage. It is the value that DeleteMessage needs, 0 for
	// none. The store has to search for it, because expirations are indexed by time.
	Expiration int64
	// Spilled marks an element that comes from the temp store. Only Overlay sets it.
	Spilled bool
}

// ErrDangling is wrapped by the embedded store's Damage of a reference whose message was deleted.
// The files are intact then.
var ErrDangling = errors.New("does not have")

// Next returns the sequence at which to continue after a page that ends with s.
func (s *Stored) Next() Seq { return max(s.Seq+1, s.To) }

// OpKind is the kind of an Op.
type OpKind uint8

// The kinds of Op, with the fields that each uses.
const (
	Nothing         OpKind = iota // has no effect
	PutHeader                     // Header
	DropDestination               // Dest: deletes its header and all records; the ID is not reused
	// PutMessage uses Dest, Seq, Message and NoExpiry. Each sequence is written only once. Dest must
	// not be a subscription.
	PutMessage
	// DeleteMessage uses Dest, Seq and Expiration, which must be exactly the message's, or 0 if it was
	// put with NoExpiry. Dest must not be a topic log or a prepared branch.
	DeleteMessage
	SetRedelivery // Dest, Seq, Count: for a stored message or reference
	// PutDedup uses Dest, Peer and Dedup. It fails with an Internal error if N was put before, is
	// below a dropped number, or is below Next as it was when the store was opened.
	PutDedup
	DropDedup // Dest, Peer, Dedup: drops all records below Dedup.N
	PutMeta   // Name, Value; a nil Value deletes
	// PutReference uses Dest, Seq, Source and Expiration. It adds message Seq.Position() of the topic
	// log Source to the subscription Dest, as Seq. That message must be put in the same batch, or have
	// had a reference when the batch began. Each sequence is written only once. A topic log is dropped
	// together with, or after, all references to it.
	PutReference
	// PutProducerSeq uses Dest, ID and Count. It adds the message's sequence number to its producer's
	// window, which keeps Count numbers. The window is written once per Apply.
	PutProducerSeq
	DropProducerWindow // Dest, ID: deletes the window of the producer
	// DeleteRange uses Dest, Seq and To. It deletes the messages Seq <= seq < To with all their
	// records, whether they are readable or not. Dest must not be a topic log or a prepared branch.
	DeleteRange
	// PutJob uses Job. No stored job may have its ID. To change a job, delete it and put it again.
	PutJob
	DeleteJob // Job, which must be stored exactly so
	// PutRecord stores Value and Message under the key Name, replacing any record with that key.
	PutRecord
	DeleteRecord // Name; the record need not exist
)

// Op is one change. Only the fields that its kind uses are set.
type Op struct {
	Kind    OpKind
	Dest    DestID
	Seq     Seq
	To      Seq
	Source  DestID           // a topic log
	Message *message.Message // must not be modified afterwards
	// NoExpiry keeps the message out of Expired, whatever its expiration. A repair does not preserve
	// this, so it is only for messages that do not outlive the process.
	NoExpiry   bool
	Header     *Header // a store copies it, because the batch's memory is reused
	Expiration int64   // ms since the epoch; 0 is never
	Count      int32
	Peer       message.BrokerID
	Dedup      DedupRecord
	ID         *message.MessageID // may point into a message; must not be modified
	Job        *Job               // must not be modified afterwards
	Name       string
	Value      []byte
}

// Batch is an atomic group of changes. After a crash, either all or none of its changes exist, and
// a batch exists only if all earlier ones do.
type Batch struct {
	Ops   []Op
	Bytes int64 // size of the messages that are put, for limits on batches and commits
}

// Puts reports whether the batch puts a message, a reference or a job. Only such a batch is refused
// when space is low.
func (b *Batch) Puts() bool {
	for i := range b.Ops {
		if b.Ops[i].Puts() {
			return true
		}
	}
	return false
}

// Puts reports whether the operation puts a message, a reference or a job.
func (o *Op) Puts() bool {
	return o.Kind == PutMessage || o.Kind == PutReference || o.Kind == PutJob
}

// PageRequest asks for the stored messages of one destination with From <= seq < To, in ascending
// order. A page ends with its Count-th element, or with the message that brings its size to Bytes;
// zero means no limit. An unreadable message or range counts as one element of size 0. Only an
// empty page shows that the range has no more messages.
type PageRequest struct {
	Dest  DestID
	From  Seq
	To    Seq
	Count int
	Bytes int64
}

// ExpiredRef identifies a queue message or a reference that has expired.
type ExpiredRef struct {
	Dest       DestID
	Seq        Seq
	Expiration int64
}

// Space describes a store's size and free space. Full means that the free space is below the
// reserve, and the broker should stop putting messages. Writes that are already under way may use
// the upper half of the reserve. Below that, Apply refuses puts.
type Space struct {
	UsedBytes    int64
	FreeBytes    int64 // -1 if unknown
	ReserveBytes int64
	Full         bool
	// Unavailable says why a store on another machine cannot be reached, or is "". Its reads and
	// writes wait meanwhile, and the broker should stop putting messages.
	Unavailable string
	// MaxMessageBytes is the size of the largest message that the store can write, or 0 for any size.
	MaxMessageBytes int64
	// Damaged means that the store has met damage in a file that it still has.
	Damaged bool
}

// Store is the storage of one broker. One goroutine calls Apply, and another may read at the same
// time.
type Store interface {
	// Headers returns all destinations, ordered by ID. The broker calls it once, at start.
	Headers() ([]Header, error)
	// Meta returns a metadata entry, or nil if there is none.
	Meta(name string) ([]byte, error)
	RecordScanner
	// Records returns the records with some keys, in the order of the keys. It leaves out a key that
	// has no record, and sees every batch that was applied before the call.
	Records(keys []string) ([]Record, error)
	// Apply makes the batches durable, in order, with one sync. It may keep the messages but nothing
	// else, because the memory of the batches is reused.
	//
	// After an error of kind message.Limit, nothing was applied and the call may be repeated. After
	// any other error the process must stop. A put fails with an Internal error unless, at the end of
	// its batch, its destination has a header that Allows its sequence.
	Apply(batches []*Batch) error
	// Page reads messages. It sees every batch that was applied before the call.
	Page(r PageRequest) ([]Stored, error)
	// Dedup returns the duplicate-detection state of a destination. Peers lists every peer that ever
	// had a record, even if all were dropped, ordered by name. Producers is ordered by id.
	Dedup(dest DestID) (DedupState, error)
	// Expired returns up to limit messages that expire earlier than before (ms since the epoch),
	// ordered by expiration, destination and sequence. If after is not nil, the result starts after
	// it. It includes references, but not the messages of topic logs or prepared branches.
	Expired(after *ExpiredRef, before int64, limit int) ([]ExpiredRef, error)
	JobReader
	Snapshotter
	// Space returns the store's size and free space. Any goroutine may call it at any time.
	Space() Space
	// Close closes the store. Everything that was applied is there when it is opened again.
	Close() error
}

// IsFailedRead reports whether the machine is to blame for the error of a read. An error without a
// kind counts, so that no failure goes unnoticed. Damaged data is no such fault: it lasts until a
// repair, and the broker works around it.
func IsFailedRead(err error) bool {
	kind := message.KindOf(err)
	isOfMachine := kind == message.Unavailable || kind == message.Internal
	return err != nil && isOfMachine && !errors.Is(err, ErrLeaseLost)
}
