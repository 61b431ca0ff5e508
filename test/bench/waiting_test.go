package bench

import (
	"fmt"
	"net"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"hopwire/client"
	"hopwire/internal/server"
	"hopwire/openwire"
	"hopwire/test/kit/inproc"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/openwireraw"
)

// waiter is a client that waits for the broker after each persistent message.
type waiter struct {
	*openwireraw.Conn
	t        *testing.T
	id       *openwire.ConnectionId
	producer *openwire.ProducerId
	sent     int64
}

var answered = openwire.BaseCommand{CommandID: 1, ResponseRequired: true}

func dialWaiter(t *testing.T, address string) *waiter {
	socket, err := net.Dial("tcp", address)
	must.OK(t, err)
	t.Cleanup(func() { socket.Close() })
	w := &waiter{Conn: openwireraw.Greet(t, socket, openwireraw.Hello()), t: t,
		id:       &openwire.ConnectionId{Value: "waiter"},
		producer: &openwire.ProducerId{ConnectionID: "waiter", SessionID: 1, Value: 1}}
	w.call(&openwire.ConnectionInfo{BaseCommand: answered, ConnectionID: w.id, ClientID: "waiter"})
	w.call(&openwire.SessionInfo{SessionID: &openwire.SessionId{ConnectionID: "waiter", Value: 1}},
		&openwire.ProducerInfo{BaseCommand: answered, ProducerID: w.producer})
	return w
}

// call sends commands in one write, and waits for the response to the last.
func (w *waiter) call(commands ...openwire.DataStructure) {
	w.Send(commands...)
	for {
		answer, err := w.Next()
		must.OK(w.t, err)
		switch answer := answer.(type) {
		case *openwire.Response, *openwire.IntegerResponse:
			return
		case *openwire.ExceptionResponse:
			w.t.Fatalf("the broker has refused a command: %+v", answer.Exception)
		}
	}
}

func (w *waiter) message() *openwire.Message {
	w.sent++
	return &openwire.Message{Type: openwire.TypeBytesMessage, ProducerID: w.producer, Persistent: true,
		Destination: &openwire.Destination{Type: openwire.TypeQueue, PhysicalName: "unread"},
		MessageID:   &openwire.MessageId{ProducerID: w.producer, ProducerSequenceID: w.sent},
		Priority:    4, Content: make([]byte, 1024)}
}

func (w *waiter) send() {
	m := w.message()
	m.BaseCommand = answered
	w.call(m)
}

func (w *waiter) commit() {
	m := w.message()
	m.TransactionID = &openwire.LocalTransactionId{ConnectionID: w.id, Value: w.sent}
	begin := openwire.TransactionInfo{ConnectionID: w.id, TransactionID: m.TransactionID,
		Type: openwire.TransactionBegin}
	commit := begin
	commit.BaseCommand, commit.Type = answered, openwire.TransactionCommitOnePhase
	w.call(&begin, m, &commit)
}

// commitBranch sends a message in an XA branch, which it commits in two phases.
func (w *waiter) commitBranch() {
	m := w.message()
	m.TransactionID = &openwire.XATransactionId{FormatID: 1,
		GlobalTransactionID: fmt.Append(nil, w.sent), BranchQualifier: []byte{1}}
	step := func(kind byte) *openwire.TransactionInfo {
		return &openwire.TransactionInfo{BaseCommand: answered, ConnectionID: w.id,
			TransactionID: m.TransactionID, Type: kind}
	}
	w.call(step(openwire.TransactionBegin))
	w.call(m, step(openwire.TransactionEnd))
	w.call(step(openwire.TransactionPrepare))
	w.call(step(openwire.TransactionCommitTwoPhase))
}

// waitingSteps are what waitingBudget and waitingSwitches apply to.
var waitingSteps = map[string]func(*waiter){"send": (*waiter).send, "commit": (*waiter).commit}

// goroutineWaits returns how often a goroutine of this process has waited for another one, while
// the block profile was on. The scheduler's own metric is no use here: it records every eighth
// switch of a goroutine, which in a regular cycle is always the same step.
func goroutineWaits() (n float64) {
	var records []runtime.BlockProfileRecord
	size, fits := runtime.BlockProfile(nil)
	for ; !fits; size, fits = runtime.BlockProfile(records) {
		records = make([]runtime.BlockProfileRecord, 2*size)
	}
	for _, r := range records[:size] {
		n += float64(r.Count)
	}
	return n
}

func TestAWaitingClientStaysWithinItsBudgetOfSystemCalls(t *testing.T) {
	need.Linux(t)
	const steps = 300
	for name, step := range waitingSteps {
		t.Run(name, func(t *testing.T) {
			c := startCounted(t, budget{})
			w := dialWaiter(t, c.way[0].Addr())
			step(w)
			calls, err := c.l.trace([]int{c.way[0].PID()}, "%desc,%net", func() {
				for range steps {
					step(w)
				}
			})
			need.Feature(t, err == nil, fmt.Sprint("strace, and the right to use it: ", err))
			for _, b := range waitingBudget {
				found := regexp.MustCompile(`(?m)^\d+ +`+b.call).FindAllString(calls, -1)
				c.within(b.what, float64(len(found))/steps, b.most)
			}
		})
	}
}

func TestAnXABranchWithOneSendTakesOneSyncForEachPhase(t *testing.T) {
	need.Linux(t)
	const steps = 200
	c := startCounted(t, budget{})
	w := dialWaiter(t, c.way[0].Addr())
	w.commitBranch()
	syncs, err := c.l.syncsDuring([]int{c.way[0].PID()}, func() {
		for range steps {
			w.commitBranch()
		}
	})
	need.Feature(t, err == nil, fmt.Sprint("strace, and the right to use it: ", err))
	if got := float64(syncs) / steps; got < 2 || got > 2.2 {
		t.Errorf("%.2f syncs for a branch, want 2", got)
	}
}

// The subscriber waits for one sync, which records that its messages are on their way to a client.
// Nobody waits for the sync of its acknowledgements. On a busy machine they come so far apart that
// each takes a sync of its own.
func TestADurableSubscriberThatReconnectsForThreeMessagesTakesAtMostTwoSyncs(t *testing.T) {
	need.Linux(t)
	need.Idle(t)
	const steps, messages = 50, 3
	c := startCounted(t, budget{})
	ctx, topic := t.Context(), client.Topic("news")
	connect := func(clientID string) (*client.Conn, *client.Session) {
		conn := must.Get(client.Dial(ctx, c.way[0].URL(), client.WithClientID(clientID)))(t)
		return conn, must.Get(conn.Session(ctx, client.AutoAck))(t)
	}
	visit := func(expected int) {
		conn, session := connect("reader")
		consumer := must.Get(session.Consumer(ctx, topic, client.WithDurable("all")))(t)
		for range expected {
			must.Get(consumer.Receive(ctx))(t)
		}
		must.OK(t, conn.Close(ctx))
	}
	conn, session := connect("publisher")
	defer conn.Close(ctx)
	producer := must.Get(session.Producer(ctx, topic))(t)
	visit(0)
	syncs, err := c.l.syncsDuring([]int{c.way[0].PID()}, func() {
		for range steps {
			for range messages {
				must.OK(t, producer.Send(ctx, client.NewText("m")))
			}
			visit(messages)
		}
	})
	need.Feature(t, err == nil, fmt.Sprint("strace, and the right to use it: ", err))
	got := float64(syncs)/steps - messages // each send takes one
	t.Logf("%.2f syncs for a visit", got)
	if got < 1 || got > 2.2 {
		t.Errorf("%.2f syncs for a visit, want 1 or 2", got)
	}
}

// The count is that of the whole process, and includes timers. So the test must not run beside
// others, or on a busy machine.
func TestAWaitingClientStaysWithinItsBudgetOfGoroutineSwitches(t *testing.T) {
	need.Idle(t)
	const steps = 2000
	runtime.SetBlockProfileRate(1)
	defer runtime.SetBlockProfileRate(0)
	for name, step := range waitingSteps {
		t.Run(name, func(t *testing.T) {
			b := inproc.Start(t, fmt.Sprintf(`<broker xmlns="http://activemq.apache.org/schema/core">
			<persistenceAdapter><kahaDB directory=%q/></persistenceAdapter>
			<transportConnectors><transportConnector uri="tcp://127.0.0.1:0"/></transportConnectors>
			</broker>`, t.TempDir()), server.Options{})
			w := dialWaiter(t, strings.TrimPrefix(b.Connectors()[0].Address, "tcp://"))
			before := goroutineWaits()
			for range steps {
				step(w)
			}
			const toTheReader = 1 // the profile leaves out waits for a socket
			got := (goroutineWaits()-before)/steps + toTheReader
			t.Logf("goroutine switches: %.2f of %.2f", got, waitingSwitches)
			if got > waitingSwitches {
				t.Errorf("%.2f goroutine switches, and the budget is %.2f", got, waitingSwitches)
			}
		})
	}
}
