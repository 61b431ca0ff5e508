package txn

import (
	"math/rand/v2"
	"syscall"
	"testing"
	"time"

	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/core"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/ingress"
	"hopwire/internal/broker/journal"
	"hopwire/internal/broker/network/peers"
	"hopwire/internal/domain/message"
)

// reconnected drives the transactions of a client that has failed over. Its commands have any ids
// and need no response.
type reconnected struct{ *Set }

func newReconnected() reconnected {
	rt := &core.Runtime{}
	j := journal.New(rt, nil, nil, journal.Config{})
	dests := dest.New(rt, j, dest.Config{})
	in := ingress.New(ingress.Deps{Runtime: rt, Journal: j, Dests: dests, Conns: conn.NewTable(),
		Peers: &peers.Directory{}}, ingress.Config{})
	c := &conn.Conn{ID: "c", Opened: true, Info: &message.ConnectionInfo{FailoverReconnect: true}}
	return reconnected{New(rt, j, dests, in, Config{}).NewSet(c, nil)}
}

func (r reconnected) transact(how message.TransactionType, tx int64, commandID int32) {
	cmd := &message.TransactionInfo{CommandID: commandID, Connection: "c",
		ID: message.TransactionID{Connection: "c", Value: tx}, Type: how}
	r.CountCommand(cmd)
	if how == message.Begin || r.open[cmd.ID] != nil { // an error would need an Outbox
		r.Handle(cmd)
	}
}

func (r reconnected) keepAlive(commandID int32) {
	r.CountCommand(&message.KeepAliveInfo{CommandID: commandID})
}

func TestTransactionCountsCommandsSinceItsBegin(t *testing.T) {
	for seed := range uint64(50) {
		rnd, r := rand.New(rand.NewPCG(seed, 1)), newReconnected()
		type begin struct{ commandID, since int32 }
		open := map[message.TransactionID]*begin{}
		for n, next := int64(1), int32(1); n < 400; n++ {
			commandID := next
			next++
			if rnd.IntN(3) == 0 {
				commandID = rnd.Int32N(next) // a replayed command, or one without an id
			}
			for _, b := range open {
				if commandID > b.commandID {
					b.since++
				}
			}
			tx := message.TransactionID{Connection: "c", Value: rnd.Int64N(n) + 1}
			switch rnd.IntN(5) {
			case 0:
				tx.Value = n
				if commandID > 0 {
					r.transact(message.Begin, n, commandID)
					open[tx] = &begin{commandID: commandID}
				}
			case 1:
				r.transact(message.Rollback, tx.Value, commandID)
				delete(open, tx)
			default:
				r.keepAlive(commandID)
			}
			for tx, b := range open {
				if got := r.commandsSince(r.open[tx]); got != b.since {
					t.Fatalf("seed %d: %d commands are counted since command %d, want %d", seed, got,
						b.commandID, b.since)
				}
			}
		}
	}
}

// A command whose id is above or below all BEGINs does not visit the open transactions. If it did,
// this test would take half a minute.
func TestCountingCommandsDoesNotVisitOpenTransactions(t *testing.T) {
	const open, commands = 4000, 500_000
	r := newReconnected()
	for n := range int32(open) {
		r.transact(message.Begin, int64(n), n+2)
	}
	began := cpuTime(t)
	for n := range int32(commands) {
		r.keepAlive(open + 2 + n)
		r.keepAlive(0)
	}
	if took := cpuTime(t) - began; took > 10*time.Second {
		t.Errorf("a million commands with %d open transactions took %v", len(r.open), took)
	}
	for _, tx := range r.open {
		if n := r.commandsSince(tx); n != open+1-tx.start.id+commands || tx.start.outOfOrder != 0 {
			t.Fatalf("%d commands are counted since command %d", n, tx.start.id)
		}
	}
}

// cpuTime returns the CPU time that the process has used. Wall time would depend on the machine's
// load.
func cpuTime(t *testing.T) time.Duration {
	t.Helper()
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		t.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
