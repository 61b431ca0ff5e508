package kahadb

import (
	"encoding/binary"
	"errors"
	"fmt"

	"hopwire/internal/domain/message"
)

// kind is the type of a journal record, its first byte.
type kind byte

const (
	kindTrace kind = iota
	kindAdd
	kindRemove
	kindPrepare
	kindCommit
	kindRollback
	kindRemoveDestination
	kindSubscription
	kindProducerAudit
	kindAckFileMap
	kindUpdate
	kindAddJob
	kindRescheduleJob
	kindRemoveJob
	kindRemoveJobs
	kindDestroyScheduler
	kindRewritten // begins a file of compacted acknowledgements
)

// The field numbers of the records, by the kinds that have them.
const (
	// kindAdd and kindRemove; kindPrepare, kindCommit and kindRollback have only the first.
	fieldTransaction     = 1
	fieldDestination     = 2
	fieldMessageID       = 3
	fieldMessage         = 4 // of kindAdd
	fieldPrioritized     = 6 // of kindAdd
	fieldAckSubscription = 5 // of kindRemove

	// kindSubscription; kindRemoveDestination has only the first.
	fieldSubject      = 1
	fieldSubscription = 2
	fieldRetroactive  = 3
	fieldDefinition   = 4 // missing in an unsubscription

	fieldUpdated    = 1 // of kindUpdate: the fields of a kindAdd
	fieldSourceFile = 1 // of kindRewritten

	fieldJobID      = 2
	fieldJobCron    = 4 // of kindAddJob, as are the next three
	fieldJobRepeat  = 7
	fieldJobMessage = 8
	fieldJobDue     = 9
	fieldJobWasDue  = 3 // of kindRescheduleJob and kindRemoveJob; -1 for any time
	fieldJobNextDue = 4 // of kindRescheduleJob
	fieldJobFired   = 5 // of kindRescheduleJob
	fieldJobsFrom   = 2 // of kindRemoveJobs
	fieldJobsUntil  = 3

	maxField = 9
)

var errMalformed = errors.New("a record is malformed")

// fields is a Protocol Buffers message with small field numbers. It refers to the parsed bytes.
type fields struct {
	number [maxField + 1]int64
	data   [maxField + 1][]byte // nil if missing
}

func (f *fields) parse(b []byte) error {
	const varint, lengthDelimited = 0, 2
	*f = fields{}
	for len(b) > 0 {
		tag, n := binary.Uvarint(b)
		if n <= 0 {
			return errMalformed
		}
		value, m := binary.Uvarint(b[n:])
		field, wireType := tag>>3, tag&7
		if m <= 0 || field == 0 {
			return errMalformed
		}
		if field > maxField {
			field = 0 // a field of a newer ActiveMQ; slot 0 is never read
		}
		switch b = b[n+m:]; {
		case wireType == varint:
			f.number[field] = int64(value)
		case wireType == lengthDelimited && value <= uint64(len(b)):
			f.data[field], b = b[:value:value], b[value:]
		default:
			return errMalformed
		}
	}
	return nil
}

// record is one command of a journal. A kindUpdate record holds the fields of the kindAdd inside
// it.
type record struct {
	kind kind
	fields
	destination message.Destination // if the kind has one
	transaction txID                // zero if there is none
}

// txID identifies an XA branch or a local transaction. A local one has its encoded id in Global.
type txID = message.TransactionID

// parse reads a kind, a length and the fields.
func (r *record) parse(b []byte) error {
	if len(b) == 0 {
		return errMalformed
	}
	if r.kind = kind(b[0]); r.kind > kindRewritten {
		return fmt.Errorf("a record has the unknown type %d", b[0])
	}
	size, n := binary.Uvarint(b[1:])
	if n <= 0 || size != uint64(len(b)-1-n) {
		return errMalformed
	}
	err := r.fields.parse(b[1+n:])
	if err == nil && r.kind == kindUpdate {
		err = r.fields.parse(r.data[fieldUpdated])
	}
	if err != nil {
		return err
	}
	r.transaction = txID{}
	switch r.kind {
	case kindAdd, kindUpdate, kindRemove:
		if r.data[fieldMessageID] == nil {
			return errMalformed
		}
		if r.data[fieldTransaction] != nil {
			err = r.parseTransaction()
		}
		return errors.Join(err, r.parseDestination(r.data[fieldDestination]))
	case kindPrepare, kindCommit, kindRollback:
		return r.parseTransaction()
	case kindSubscription, kindRemoveDestination:
		return r.parseDestination(r.data[fieldSubject])
	default:
		return nil
	}
}

// destinationKinds are in the order of KahaDB's numbers.
var destinationKinds = [...]message.Kind{message.Queue, message.Topic, message.TempQueue,
	message.TempTopic}

func (r *record) parseDestination(b []byte) error {
	const fieldType, fieldName = 1, 2
	var f fields
	if f.parse(b) != nil || f.data[fieldName] == nil ||
		uint64(f.number[fieldType]) >= uint64(len(destinationKinds)) {
		return errMalformed
	}
	r.destination.Kind = destinationKinds[f.number[fieldType]]
	if name := f.data[fieldName]; r.destination.Name != string(name) { // allocate only for a new name
		r.destination.Name = string(name)
	}
	return nil
}

func (r *record) parseTransaction() error {
	const fieldLocal, fieldXA = 1, 2
	const fieldFormat, fieldBranch, fieldGlobal = 1, 2, 3
	var f fields
	if err := f.parse(r.data[fieldTransaction]); err != nil {
		return err
	}
	if local := f.data[fieldLocal]; len(local) > 0 {
		r.transaction = txID{Global: string(local)}
		return nil
	}
	if xid := f.data[fieldXA]; xid == nil || f.parse(xid) != nil {
		return errMalformed
	}
	r.transaction = txID{XA: true, FormatID: int32(f.number[fieldFormat]),
		Global: string(f.data[fieldGlobal]), Branch: string(f.data[fieldBranch])}
	return nil
}
