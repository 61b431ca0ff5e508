package relay

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/Azure/go-amqp"
	paho "github.com/eclipse/paho.mqtt.golang"
	"github.com/go-stomp/stomp/v3"

	"hopwire/client"
	"hopwire/internal/base/rungroup"
	"hopwire/internal/cli/verify"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// A library logs in on a socket, subscribes, and returns the function that makes a confirmed send.
// It passes each message to arrive before it acknowledges it, until the socket or ctx ends.
type library func(ctx context.Context, c net.Conn, arrive func(string)) (func(string) error, error)

var libraries = map[string]library{"stomp": withSTOMP, "amqp": withAMQP, "mqtt": withMQTT}

func withSTOMP(_ context.Context, c net.Conn, arrive func(string)) (func(string) error, error) {
	conn, err := stomp.Connect(c, stomp.ConnOpt.HeartBeat(0, 0))
	if err != nil {
		return nil, err
	}
	s, err := conn.Subscribe("/queue/stomp", stomp.AckClientIndividual)
	if err != nil {
		return nil, err
	}
	go func() {
		for m := range s.C {
			if m.Err == nil {
				arrive(string(m.Body))
				// Ack waits for a Send, whose receipt may be behind messages that this loop must take.
				go func() { _ = conn.Ack(m) }() // or it comes again
			}
		}
	}()
	return func(body string) error {
		return conn.Send("/queue/stomp", "", []byte(body), stomp.SendOpt.Receipt,
			stomp.SendOpt.Header("persistent", "true"))
	}, nil
}

func withAMQP(ctx context.Context, c net.Conn, arrive func(string)) (func(string) error, error) {
	conn, err := amqp.NewConn(ctx, c, &amqp.ConnOptions{SASLType: amqp.SASLTypeAnonymous()})
	if err != nil {
		return nil, err
	}
	session, err := conn.NewSession(ctx, nil)
	if err != nil {
		return nil, err
	}
	receiver, err := session.NewReceiver(ctx, "amqp", &amqp.ReceiverOptions{Credit: 10})
	if err != nil {
		return nil, err
	}
	go func() {
		for m, err := receiver.Receive(ctx, nil); err == nil; m, err = receiver.Receive(ctx, nil) {
			arrive(string(m.GetData()))
			_ = receiver.AcceptMessage(ctx, m) // or it comes again
		}
	}()
	sender, err := session.NewSender(ctx, "amqp", nil)
	return func(body string) error {
		return sender.Send(ctx, &amqp.Message{Header: &amqp.MessageHeader{Durable: true},
			Data: [][]byte{[]byte(body)}}, nil)
	}, err
}

func withMQTT(ctx context.Context, c net.Conn, arrive func(string)) (func(string) error, error) {
	conn := paho.NewClient(paho.NewClientOptions().AddBroker("tcp://" + c.RemoteAddr().String()).
		SetClientID("device").SetProtocolVersion(4).SetCleanSession(false).SetAutoReconnect(false).
		SetCustomOpenConnectionFn(func(*url.URL, paho.ClientOptions) (net.Conn, error) { return c, nil }).
		SetDefaultPublishHandler(func(_ paho.Client, m paho.Message) { arrive(string(m.Payload())) }))
	await := func(token paho.Token) error {
		select {
		case <-token.Done():
			return token.Error()
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	err := errors.Join(await(conn.Connect()), await(conn.Subscribe("mqtt", 1, nil)))
	return func(body string) error { return await(conn.Publish("mqtt", 1, false, body)) }, err
}

// watchedConn reports the end of a connection, which some libraries hide from a send that waits.
type watchedConn struct {
	net.Conn
	ended func()
}

func (c watchedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if err != nil {
		c.ended()
	}
	return n, err
}

// application knows one address. It sends itself numbers, and repeats an unconfirmed one.
type application struct {
	mu        sync.Mutex
	confirmed int
	arrived   map[string]bool
	last      time.Time // of a confirmation
	longest   time.Duration
}

const pace = 20 * time.Millisecond

// connect runs one connection until it fails.
func (a *application) connect(ctx context.Context, address string, open library) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	c, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	context.AfterFunc(ctx, func() { c.Close() })
	send, err := open(ctx, watchedConn{c, cancel}, a.arrive)
	for err == nil && rungroup.Sleep(ctx, pace) == nil {
		next, _ := a.counts()
		result := make(chan error, 1)
		go func() { result <- send(strconv.Itoa(next)) }()
		select {
		case err = <-result:
		case <-ctx.Done():
			return
		}
		if err == nil {
			a.confirm()
		}
	}
}

func (a *application) arrive(body string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.arrived[body] = true
}

func (a *application) confirm() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.confirmed++
	a.longest = max(a.longest, time.Since(a.last))
	a.last = time.Now()
}

// counts returns how many numbers are confirmed, and how many have arrived without a gap.
func (a *application) counts() (confirmed, complete int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for a.arrived[strconv.Itoa(complete)] {
		complete++
	}
	return a.confirmed, complete
}

// advance waits until all confirmed numbers have arrived, and some more.
func (a *application) advance(t *testing.T, name string) {
	t.Helper()
	before, _ := a.counts()
	wait.For(t, wait.Timeout, "all messages of "+name, func() (string, bool) {
		confirmed, complete := a.counts()
		return fmt.Sprint(complete, " of ", confirmed), complete > before+10
	})
}

// With -v, the test prints the longest waits.
func TestClientsThatKnowOneSlaveLoseNothingWhenMastersAreKilled(t *testing.T) {
	kills := 2
	if need.Soaks() {
		kills = 10
	}
	g, _, slave := startGroup(t, "tcp", "", func(i int, o *broker.Options) {
		o.Protocols = []string{"stomp", "amqp", "mqtt"}
		o.Attributes = `schedulerSupport="true"`
		if i == 1 {
			o.Member.Attributes += ` weight="0"`
		}
	})
	run := must.Get(verify.Start(t.Context(), verify.Options{URLs: []string{slave.URL()},
		Prefix: "verify", Rate: 20, ProbeWait: wait.Timeout, DrainWait: wait.Timeout,
		OnEvent: func(verify.Event) {},
		Dial: func(ctx context.Context, url, id string, o ...client.Option) (*client.Conn, error) {
			return client.Dial(ctx, url, append(o, client.WithClientID(id))...)
		}}))(t)
	running, applications := rungroup.New(t.Context()), map[string]*application{}
	for name, open := range libraries {
		a, address := &application{arrived: map[string]bool{}, last: time.Now()}, slave.address(name)
		applications[name] = a
		running.Go(name, func(ctx context.Context) error {
			rungroup.Every(ctx, pace, func() { a.connect(ctx, address, open) })
			return nil
		})
	}
	// The applications catch up between two kills, so that no message waits for both.
	advance := func() {
		for i, before := range run.Progress() {
			wait.For(t, wait.Timeout, "progress of hopwire verify", func() (string, bool) {
				now := run.Progress()[i]
				return fmt.Sprint(now), min(now.Confirmed-before.Confirmed, now.Arrived-before.Arrived) >= 30
			})
		}
		for name, a := range applications {
			a.advance(t, name)
		}
	}
	for range kills {
		master := g.master()
		if master == slave { // it wins despite its weight if it alone has the last write
			master = g.members[0]
			g.promote(master)
		}
		advance()
		master.Kill9()
		advance()
		master.Launch()
	}
	running.Stop()
	must.OK(t, running.Wait())
	for name, a := range applications {
		t.Logf("%s: %d confirmed, longest wait %v", name, a.confirmed, a.longest)
	}
	report := run.Finish(t.Context())
	report.Print(t.Output(), false)
	t.Logf("hopwire verify: longest wait %d ms", report.Total.LongestWaitMs)
	if report.Verdict != verify.Passed {
		t.Errorf("verdict = %s, want %s", report.Verdict, verify.Passed)
	}
}
