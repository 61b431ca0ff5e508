package failover

import (
	"context"
	"encoding/base64"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/Azure/go-amqp"
	"github.com/go-stomp/stomp/v3"

	"hopwire/client"
	"hopwire/internal/manage"
	"hopwire/test/interop/broker"
	"hopwire/test/interop/membership"
	"hopwire/test/kit/mqttraw"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// slowDisk delays each sync of a running broker by 200 ms.
func slowDisk(t *testing.T, b *broker.Broker) { delaySyncs(t, b.PID(), 200*time.Millisecond) }

// awaitWarning waits until hopwire health prints a text about a broker that it calls healthy.
func awaitWarning(t *testing.T, b *broker.Broker, text string) {
	t.Helper()
	wait.For(t, wait.Timeout, "warned that "+text, func() (string, bool) {
		_ = confirms(t.Context(), b.URL()) // an idle disk is not slow; a slave refuses
		out, err := broker.Command(t, "health", "--data-dir", b.Dir()).CombinedOutput()
		return fmt.Sprint(string(out), err), err == nil && strings.Contains(string(out), text)
	})
}

func TestHealthNamesTheSlowDiskOfASingleBroker(t *testing.T) {
	t.Parallel()
	b := broker.Start(t, broker.Hopwire, broker.Options{Persistent: true})
	slowDisk(t, b)
	awaitWarning(t, b, "warning: the disk of "+b.Dir())
}

func TestExplainAnswersWhileTheDiskHangs(t *testing.T) {
	t.Parallel()
	b := broker.Start(t, broker.Hopwire, broker.Options{Persistent: true})
	must.OK(t, confirms(t.Context(), b.URL()))
	b.Stop()
	b.Launch() // the message is now only on the disk
	session := (&site{t: t}).session("failover:" + b.URL())
	producer := must.Get(session.Producer(t.Context(), client.Queue("other")))(t)
	defer delaySyncs(t, b.PID(), time.Hour)()
	run := func(args ...string) string {
		out, err := broker.Command(t, append(args, "--data-dir", b.Dir())...).CombinedOutput()
		must.OK(t, err)
		return string(out)
	}
	wait.For(t, wait.Timeout, "an explanation without the store", func() (string, bool) {
		must.OK(t, producer.SendAsync(t.Context(), client.NewEmpty(), func(error) {}))
		out := run("explain", "probe")
		return out, containsAll(out, []string{"NO_CONSUMER", "could not be read from the store"})
	})
	if out := run("explain"); !strings.Contains(out, "queue://probe") {
		t.Errorf("hopwire explain does not list the queue:\n%s", out)
	}
}

func TestAMasterWithASlowDiskHandsOverAndIsNamed(t *testing.T) {
	need.Soak(t)
	s := newGroup(t, 3, "tcp", broker.Options{})
	f := newFlow("kept")
	f.kept = true
	s.produce(f, s.url())
	slow := s.master()
	slowDisk(t, slow.Broker)
	began := time.Now()
	next := s.serving(s.others(slow)...)
	t.Log("another member serves after", time.Since(began))
	if !slow.LogHas("disk slows the group down") {
		t.Errorf("it has not handed over:\n%s", slow.Log(4<<10))
	}
	awaitWarning(t, next.Broker, "warning: member "+slow.address()+" has a slow disk")
	s.advance([]*flow{f})
	s.finish([]*flow{f})
}

// starve lets a process run for a sixteenth of the time, as a CPU quota does, until ctx ends.
func starve(ctx context.Context, pid int) {
	const period = 100 * time.Millisecond
	for ctx.Err() == nil {
		_ = syscall.Kill(pid, syscall.SIGSTOP) // the test notices a member that has exited
		<-time.After(period * 15 / 16)
		_ = syscall.Kill(pid, syscall.SIGCONT)
		<-time.After(period / 16)
	}
}

// largestBody leaves room for the headers in a frame of the default limit.
const largestBody = 99 << 20

// A largeSender connects to the master. Its result sends a persistent message of largestBody bytes,
// and waits for the confirmation.
type largeSender func(t *testing.T, s *site, master *hub) (send func())

func largeByOpenWire(t *testing.T, s *site, master *hub) func() {
	p := must.Get(s.session(master.URL()).Producer(t.Context(), client.Queue("large")))(t)
	return func() { must.OK(t, p.Send(t.Context(), client.NewBytes(noise(1, largestBody)))) }
}

// largeBySTOMP sends text with a character that Java encodes differently, which is copied most.
func largeBySTOMP(t *testing.T, _ *site, master *hub) func() {
	conn := must.Get(stomp.Dial("tcp", fmt.Sprint("127.0.0.1:", master.PortOf("stomp")),
		stomp.ConnOpt.HeartBeat(0, 0), stomp.ConnOpt.RcvReceiptTimeout(wait.Timeout)))(t)
	t.Cleanup(func() { _ = conn.MustDisconnect() }) // the broker may have gone
	text := base64.StdEncoding.AppendEncode([]byte("\U0001F600"), noise(1, largestBody/4*3))
	return func() {
		must.OK(t, conn.Send("/queue/large", "", text, stomp.SendOpt.NoContentLength,
			stomp.SendOpt.Header("persistent", "true"), stomp.SendOpt.Receipt))
	}
}

func largeByMQTT(t *testing.T, _ *site, master *hub) func() {
	address := fmt.Sprint("127.0.0.1:", master.PortOf("mqtt"))
	// Without a session that waits for it, the message would not be stored.
	absent := mqttraw.Open(t, address, mqttraw.Login{ID: "absent", Resume: true}, false)
	absent.Subscribe("large", 1)
	absent.Leave()
	c := mqttraw.Open(t, address, mqttraw.Login{ID: "publisher"}, false)
	return func() { c.Publish(mqttraw.QoS1, "large", string(noise(1, largestBody))) }
}

func largeByAMQP(t *testing.T, _ *site, master *hub) func() {
	conn := must.Get(amqp.Dial(t.Context(), fmt.Sprint("amqp://127.0.0.1:", master.PortOf("amqp")),
		&amqp.ConnOptions{SASLType: amqp.SASLTypeAnonymous()}))(t)
	t.Cleanup(func() { _ = conn.Close() }) // the broker may have gone
	session := must.Get(conn.NewSession(t.Context(), nil))(t)
	sender := must.Get(session.NewSender(t.Context(), "large", nil))(t)
	m := amqp.NewMessage(noise(1, largestBody))
	m.Header = &amqp.MessageHeader{Durable: true}
	return func() { must.OK(t, sender.Send(t.Context(), m, nil)) }
}

func TestTheLargestMessageCausesNoElectionAmongMembersShortOfCPU(t *testing.T) {
	need.Soak(t)
	need.Idle(t)
	for protocol, connect := range map[string]largeSender{
		"OpenWire": largeByOpenWire,
		"STOMP":    largeBySTOMP,
		"MQTT":     largeByMQTT,
		"AMQP":     largeByAMQP,
	} {
		t.Run(protocol, func(t *testing.T) { testLargeSend(t, connect) })
	}
}

func testLargeSend(t *testing.T, connect largeSender) {
	s := newGroup(t, 3, "tcp", broker.Options{Protocols: []string{"stomp", "mqtt", "amqp"}})
	master := s.master()
	before := must.Get(membership.View(t.Context(), master.Broker))(t)
	send := connect(t, s, master)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	for _, h := range s.hubs {
		go starve(ctx, h.PID())
	}
	began := time.Now()
	send()
	t.Log("confirmed after", time.Since(began))
	s.until("stored by all", func() (string, bool) {
		for _, h := range s.hubs {
			g, err := membership.View(ctx, h.Broker)
			if err != nil || slices.ContainsFunc(g.Members, lags) {
				return fmt.Sprint(g, err), false
			}
		}
		return "", true
	})
	cancel()
	after := must.Get(membership.View(t.Context(), s.whole().Broker))(t)
	if after.Term != before.Term {
		t.Errorf("the term has risen from %d to %d", before.Term, after.Term)
	}
}

func lags(m manage.Member) bool { return m.Lag > 0 }
