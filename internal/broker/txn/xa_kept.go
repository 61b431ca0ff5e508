package txn

import (
	"encoding/json"
	"strconv"
	"strings"

	"hopwire/internal/broker/dest"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// A queue with keepConsumed keeps a message when its acknowledgement is committed. A branch of the
// previous run no longer has the message or the consumer. So the prepare stores which clients have
// acknowledged, and the commit reads the messages before it deletes them.

// consumersPrefix and a prepared branch's store id are the key of the record with its consumers.
const consumersPrefix = "xa-consumers/"

// consumerAcks is what one consumer has acknowledged in a branch. It is stored as JSON.
type consumerAcks struct {
	ClientID string                       `json:"clientId"`
	Acks     map[store.DestID][]store.Seq `json:"acks"`
}

// withheldMessage is a message that a branch of the previous run has acknowledged.
type withheldMessage struct {
	store.AckRef
	message *message.Message
}

func (x *branch) consumersKey() string {
	return consumersPrefix + strconv.FormatUint(uint64(x.storeID), 10)
}

// storeConsumers adds the record to the write group of a prepare, if any queue needs it.
func (tx *Tx) storeConsumers() {
	x := tx.branch
	for _, c := range tx.consumers {
		var acks map[store.DestID][]store.Seq
		c.EachAcked(tx, func(ref dest.Ref) {
			if !ref.Entry.Stored || !ref.Dest.KeepsConsumed() {
				return
			}
			if acks == nil {
				acks = map[store.DestID][]store.Seq{}
			}
			acks[ref.Dest.ID] = append(acks[ref.Dest.ID], store.Seq(ref.Entry.Seq))
		})
		if acks != nil {
			x.consumers = append(x.consumers, consumerAcks{c.Conn().ClientID, acks})
		}
	}
	if x.consumers != nil {
		text, _ := json.Marshal(x.consumers) // strings and numbers cannot fail
		tx.m.journal.PutRecord(x.consumersKey(), text, nil)
	}
}

func (tx *Tx) dropConsumers() {
	if x := tx.branch; x.consumers != nil {
		tx.m.journal.DeleteRecord(x.consumersKey())
	}
}

// RestoreConsumers gives the restored branches their consumers. It deletes the records of the
// branches that a release without keepConsumed has completed.
func (m *Manager) RestoreConsumers(records []store.Record) {
	byKey := map[string]*branch{}
	for _, tx := range m.prepared {
		byKey[tx.branch.consumersKey()] = tx.branch
	}
	for _, r := range records {
		if !strings.HasPrefix(r.Key, consumersPrefix) {
			continue
		}
		if x := byKey[r.Key]; x == nil || json.Unmarshal(r.Value, &x.consumers) != nil {
			m.journal.DeleteRecord(r.Key)
		}
	}
}

// readToKeep reads the withheld messages that the commit will keep, and then calls done. After an
// error, the commit must not go on.
func (tx *Tx) readToKeep(done func(error)) {
	x := tx.branch
	x.toKeep = nil
	// The commit deletes the messages, so this is the last chance to read them.
	tx.readWithheld(tx.withheldIn((*dest.Destination).KeepsConsumed), retryOnError,
		func(ref store.AckRef, m *message.Message) {
			x.toKeep = append(x.toKeep, withheldMessage{ref, m})
		}, done)
}

// keepWithheld adds the copies to the write group of the commit. The client is unknown if the queue
// has got its keepConsumed after the prepare.
func (tx *Tx) keepWithheld() {
	x := tx.branch
	if x.toKeep == nil {
		return
	}
	clients := map[store.AckRef]string{}
	for _, c := range x.consumers {
		for id, sequences := range c.Acks {
			for _, seq := range sequences {
				clients[store.AckRef{Dest: id, Seq: seq}] = c.ClientID
			}
		}
	}
	for _, w := range x.toKeep {
		if d := tx.m.dests.ByID(w.Dest); d != nil {
			d.Keep(w.message, w.Redelivery, clients[store.AckRef{Dest: w.Dest, Seq: w.Seq}])
		}
	}
	x.toKeep = nil
}
