package ingress

import (
	"time"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/journal"
	"hopwire/internal/domain/message"
)

// A consumer may receive a message before it is durable. If the broker crashes then, the store has
// no trace of the message, and the resend of its failover: client looks new. So after a crash, the
// first sends of each client that reconnects get the redelivered flag (dedup_roaming.go).
//
// The store shows a crash by a metadata record. The record is written with the first send that a
// client could repeat, and deleted by a clean stop.

// MetaResendsExpected names that record. Its value has no meaning.
const MetaResendsExpected = "resendsExpected"

// ReadCrashed reports whether the previous run has ended without a clean stop, after a send that a
// client could repeat.
func ReadCrashed(st journal.MetaReader) (bool, error) {
	value, err := st.Meta(MetaResendsExpected)
	return value != nil, err
}

// ReturnTime is how long a broker expects its clients back after they have lost their connections.
const ReturnTime = 10 * time.Minute

// crashRecord is the state of the record in the store.
type crashRecord uint8

const (
	recordAbsent crashRecord = iota
	recordPending
	recordDurable
)

// crashes is what the broker knows of the previous run's crash, and stores for the next run.
type crashes struct {
	record crashRecord
	// settled has the connections that have ended in this run, after they had repeated all that they
	// had sent before the crash. It is nil unless the previous run has crashed. A connection that is
	// missing only gets the redelivered flag without need.
	settled map[message.ConnectionID]struct{}
}

func newCrashes(hasCrashed bool) crashes {
	if !hasCrashed {
		return crashes{}
	}
	return crashes{record: recordDurable, settled: map[message.ConnectionID]struct{}{}}
}

// HasCrashed returns Config.HasCrashed.
func (in *Ingress) HasCrashed() bool { return in.cfg.HasCrashed }

// expectResends writes the record before the first send that a client could repeat.
func (in *Ingress) expectResends(s *Send) {
	if in.crashes.record != recordAbsent || !in.rt.Persistent || !s.mayBeResent() {
		return
	}
	in.crashes.record = recordPending
	in.journal.Unheld(func() {
		in.journal.PutMeta(MetaResendsExpected, []byte("1"))
		in.journal.WhenDurable(func() { in.crashes.record = recordDurable })
	})
}

// RecordCleanStop deletes the record, because each client has had an answer for each send that was
// executed. The record stays if the clients of an earlier crash may not have returned yet, and
// if a full disk has kept sends from being stored.
func (in *Ingress) RecordCleanStop() {
	awaitsClients := in.crashes.settled != nil && in.rt.Mono()-in.rt.Started < ReturnTime
	if in.crashes.record != recordAbsent && !awaitsClients && !in.journal.Holding() {
		in.journal.PutMeta(MetaResendsExpected, nil)
	}
}

// mayFollowCrash reports whether a client's send may repeat one that the previous run has delivered
// and not stored. A transaction's messages are delivered only when they are durable.
func (s *Send) mayFollowCrash() bool {
	settled := s.in.crashes.settled
	if settled == nil || !s.Conn.Info.FailoverReconnect || s.tx != nil {
		return false
	}
	if s.in.rt.Mono()-s.Conn.Since > resendTime {
		return false
	}
	_, isSettled := settled[s.Conn.ID]
	return !isSettled && !s.in.dests.Policies().Find(dest.First(s.Name)).ForgetsDeliveries
}

// noteSettled is called when a connection breaks. Its client's next connection repeats only what it
// has sent in this run, unless this connection broke while the client was still repeating.
func (sd *Sender) noteSettled() {
	settled, c := sd.in.crashes.settled, sd.conn
	if settled == nil || !c.Opened || !c.FailsOver() {
		return
	}
	if c.Info.FailoverReconnect && sd.in.rt.Mono()-c.Since <= resendTime {
		return
	}
	if len(settled) >= MaxKeptProducers {
		clear(settled)
	}
	settled[c.ID] = struct{}{}
}
