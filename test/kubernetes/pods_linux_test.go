package kubernetes

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"hopwire/client"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/postgres"
	"hopwire/test/kit/sandbox"
	"hopwire/test/kit/wait"
)

// password would change its meaning in XML, Spring and a file of users.
const password = `#{1+1} ${POD_NAME} <a b="c"/>&amp;, \ '`

// send sends the texts PREFIX0, PREFIX1 and so on, and returns them.
func send(t *testing.T, s *client.Session, to *client.Destination, prefix string, n int) []string {
	t.Helper()
	p, err := s.Producer(t.Context(), to, client.Window(100))
	must.OK(t, err)
	var texts []string
	for i := range n {
		texts = append(texts, fmt.Sprint(prefix, i))
		must.OK(t, p.Send(t.Context(), client.NewText(texts[i])))
	}
	must.OK(t, p.Close(t.Context()))
	return texts
}

// expect consumes exactly these texts in this order.
func expect(t *testing.T, s *client.Session, from *client.Destination, texts []string,
	options ...client.ConsumerOption) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), wait.Timeout)
	defer cancel()
	consumer, err := s.Consumer(ctx, from, options...)
	must.OK(t, err)
	for _, want := range texts {
		m, err := consumer.Receive(ctx)
		if err != nil {
			t.Fatalf("%s: %v", want, err)
		}
		if got, _ := m.Text(); got != want {
			t.Fatalf("got %s, want %s", got, want)
		}
	}
	if m, err := consumer.ReceiveNoWait(ctx); m != nil || err != nil {
		t.Fatalf("%s has one more message: %v, %v", from.PhysicalName, m, err)
	}
}

// load has producers and a consumer on one queue, which record every message.
type load struct {
	producers sync.WaitGroup
	stop      atomic.Bool

	mu       sync.Mutex
	sent     int
	received map[string]int
	err      error
}

func (l *load) record(err error, change func()) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.err = errors.Join(l.err, err)
	if err == nil {
		change()
	}
	return err == nil
}

func startLoad(t *testing.T, consumer *client.Session, producers ...*client.Session) *load {
	l, queue := &load{received: map[string]int{}}, client.Queue("live")
	c, err := consumer.Consumer(t.Context(), queue)
	must.OK(t, err)
	go func() {
		for {
			m, err := c.Receive(t.Context())
			if !l.record(err, func() { text, _ := m.Text(); l.received[text]++ }) {
				return
			}
		}
	}()
	for i, s := range producers {
		p, err := s.Producer(t.Context(), queue)
		must.OK(t, err)
		l.producers.Go(func() {
			for n, pace := 0, time.Tick(5*time.Millisecond); !l.stop.Load(); n++ {
				<-pace
				if !l.record(p.Send(t.Context(), client.NewText(fmt.Sprint(i, "-", n))),
					func() { l.sent++ }) {
					return
				}
			}
		})
	}
	return l
}

// await waits until done accepts the numbers of confirmed and of received messages.
func (l *load) await(t *testing.T, done func(sent, received int) bool) {
	t.Helper()
	wait.For(t, wait.Timeout, "received", func() (string, bool) {
		l.mu.Lock()
		defer l.mu.Unlock()
		must.OK(t, l.err)
		return fmt.Sprint(len(l.received), " of ", l.sent), done(l.sent, len(l.received))
	})
}

// flows waits until 100 more messages than have been sent so far are received.
func (l *load) flows(t *testing.T) {
	t.Helper()
	goal := 0
	l.await(t, func(sent, _ int) bool { goal = sent + 100; return true })
	l.await(t, func(_, received int) bool { return received >= goal })
}

// finish stops the producers, and waits for all their messages.
func (l *load) finish(t *testing.T) {
	t.Helper()
	l.stop.Store(true)
	l.producers.Wait()
	l.await(t, func(sent, received int) bool { return sent == received })
}

// awaitMetric waits until a pod's metrics, read as the ServiceMonitor does, have a text.
func (c *cluster) awaitMetric(ordinal int, secret, text string) {
	c.t.Helper()
	wait.For(c.t, wait.Timeout, text, func() (string, bool) {
		body, ok := c.get(c.pods[ordinal], "/metrics", c.secrets[secret]["metrics-username"],
			c.secrets[secret]["metrics-password"])
		return body, ok && strings.Contains(body, text)
	})
}

// awaitStatus waits until a pod's status has, or has not, a text.
func (c *cluster) awaitStatus(ordinal int, text string, present bool) {
	c.t.Helper()
	wait.For(c.t, wait.Timeout, fmt.Sprint(text, " ", present), func() (string, bool) {
		body, ok := c.get(c.pods[ordinal], "/api/control/status", "admin", password)
		return body, ok && strings.Contains(body, text) == present
	})
}

func (c *cluster) stop(ordinal, code int, text string) {
	c.t.Helper()
	if got := c.pods[ordinal].Stop(); got != code {
		c.t.Errorf("pod %d: exit %d, want %d", ordinal, got, code)
	}
	c.pods[ordinal].Await(text)
	if strings.Contains(c.pods[ordinal].Log.String(), "1+1") {
		c.t.Errorf("the log of pod %d has a password", ordinal)
	}
}

func TestAScaleInUnderLoadLosesAndDoublesNothing(t *testing.T) {
	t.Parallel()
	inSandbox(t, func(binary string) {
		c := install(t, binary, "replicas=4,tls.secretName=tls,tls.needClientAuth=true,"+
			"auth.existingSecret=own,ports.amqp=5671,ports.stomp=61612,ports.mqtt=8883,ports.ws=61614")
		c.secrets["own"] = map[string]string{"password": password, "mesh-password": password,
			"console-password": password, "metrics-username": "metrics", "metrics-password": password}
		c.start(0, 1, 2, 3)
		c.awaitMetric(0, "own", "hopwire_")
		c.awaitStatus(3, `"connectorErrors":[]`, true)
		for i := range 4 {
			c.awaitStatus(i, `"found":3`, true)
		}
		wait.For(t, wait.Timeout, "one pod to reach the API of all", func() (string, bool) {
			body, _ := c.get(c.pods[0], "/api/v1/all/brokers", "admin", password)
			return body, strings.Contains(body, `"complete":true`) && strings.Count(body, `"broker"`) == 4
		})
		backlogs := [][]string{send(t, c.session(2, password), client.Queue("backlog.2"), "a", 1000),
			send(t, c.session(3, password), client.Queue("backlog.3"), "b", 1000)}

		// These messages have come from pod 0 for a consumer that has left, and must go back there.
		visitor, err := c.session(3, password).Consumer(t.Context(), client.Queue("back"),
			client.WithPrefetchSize(0))
		must.OK(t, err)
		back := send(t, c.session(0, password), client.Queue("back"), "c", 50)
		c.awaitStatus(3, `"name":"queue://back","size":50,`, true)
		must.OK(t, visitor.Close())

		l := startLoad(t, c.session(3, password), c.session(0, password), c.session(1, password),
			c.session(3, password))
		l.flows(t)
		c.scale(2)
		c.pods[3].Signal(syscall.SIGTERM)
		c.stop(2, 0, "its store is empty")
		if code := c.pods[3].Wait(); code != 0 {
			t.Errorf("pod 3: exit %d", code)
		}
		c.pods[3].Await("queue://back: 50 moved to " + name + "-0")
		l.flows(t)
		l.finish(t)
		c.awaitStatus(0, `"name":"queue://live","size":0,`, true)
		c.awaitStatus(1, `"name":"queue://live","size":0,`, true)
		l.await(t, func(sent, _ int) bool {
			for text, n := range l.received {
				if n > 1 {
					t.Errorf("message %s arrived %d times", text, n)
				}
			}
			t.Logf("%d messages under load", sent)
			return true
		})
		s := c.session(1, password)
		expect(t, s, client.Queue("backlog.2"), backlogs[0])
		expect(t, s, client.Queue("backlog.3"), backlogs[1])
		expect(t, s, client.Queue("back"), back)
	})
}

func TestWhatIsNotHandedOverStaysOnTheVolume(t *testing.T) {
	t.Parallel()
	inSandbox(t, func(binary string) {
		c := install(t, binary, "mesh.handOverSeconds=1,config.attributes.schedulerSupport=true")
		c.secrets[name]["console-password"] = password
		generated := c.secrets[name]["password"]
		c.start(1)
		s := c.session(1, generated)
		texts := send(t, s, client.Queue("q"), "m", 10)
		later := client.NewText("later")
		must.OK(t, later.SetProperty("AMQ_SCHEDULED_DELAY", int64(3_600_000)))
		p, err := s.Producer(t.Context(), client.Queue("q"))
		must.OK(t, err)
		must.OK(t, p.Send(t.Context(), later))
		c.stop(1, 0, "keeps its messages") // a restart

		c.start(1)
		c.scale(1) // while the pod that stays is down
		c.stop(1, 1, "stays   queue://q: 10 messages")
		c.pods[1].Await("no bridge to " + name + "-0 is running")

		c.start(0)
		job := c.spec(1, c.pods[1])
		job.Args = []string{"hopwire", "container", "hopwire", "hand-over", "--wait=1s",
			"/opt/apache-activemq/conf/activemq.xml"}
		again := sandbox.Start(t, job)
		again.Await("queue://q: 10 moved")
		again.Await("it handed over 1 scheduled message")
		if again.Wait() != 0 {
			t.Errorf("exit %d although nothing stays", again.Wait())
		}
		expect(t, c.session(0, generated), client.Queue("q"), texts)
	})
}

func TestTheBacklogOfADurableSubscriberFollowsItAtAScaleIn(t *testing.T) {
	t.Parallel()
	inSandbox(t, func(binary string) {
		c := install(t, binary, "replicas=2")
		c.secrets[name]["console-password"], c.secrets[name]["password"] = password, password
		c.start(0, 1)
		topic, id, durable := client.Topic("prices"), client.WithClientID("till"), client.WithDurable("s")
		subscriber := c.session(1, password, id)
		consumer, err := subscriber.Consumer(t.Context(), topic, durable)
		must.OK(t, err)
		c.awaitStatus(0, "NC-DS_", true)
		must.OK(t, consumer.Close())
		texts := send(t, c.session(0, password), topic, "m", 100)
		c.awaitStatus(1, `"size":100,`, true)
		c.scale(1)
		c.pods[1].Signal(syscall.SIGTERM)
		c.pods[1].Await("hands over its messages")
		expect(t, subscriber, topic, texts, durable)
		if code := c.pods[1].Wait(); code != 0 {
			t.Errorf("exit %d", code)
		}
		c.awaitStatus(0, "NC-DS_", false) // nothing is kept for the pod that has left
	})
}

func TestThePairServesClientsFromOnePodThroughARollingUpdate(t *testing.T) {
	t.Parallel()
	inSandbox(t, func(binary string) {
		database := postgres.Start(t)
		c := install(t, binary, "mode=failover,failover.existingSecret=db,failover.leaseSeconds=10,"+
			"failover.url="+database.JDBCURL())
		c.secrets["db"] = map[string]string{"password": postgres.Password}
		serves := func(ordinal int) {
			t.Helper()
			wait.For(t, wait.Timeout, "the only endpoint", func() (string, bool) {
				return fmt.Sprint(c.endpoints()), slices.Equal(c.endpoints(), []string{c.pods[ordinal].ip})
			})
		}
		standsBy := func(ordinal int) {
			t.Helper()
			c.start(ordinal) // returns when it is ready, which a rolling update waits for
			c.pods[ordinal].Await("waiting as slave")
			c.pods[ordinal].Await("is labelled as standby")
			serves(1 - ordinal)
		}
		c.start(1)
		serves(1)
		standsBy(0)
		c.awaitMetric(0, name, "hopwire_")
		s := c.session(0, c.secrets[name]["password"])
		var texts []string
		for _, ordinal := range []int{1, 0} {
			texts = append(texts, send(t, s, client.Queue("q"), fmt.Sprint(ordinal, "-"), 100)...)
			c.stop(ordinal, 0, "stopped")
			serves(1 - ordinal)
			standsBy(ordinal)
		}

		// A master that was frozen for longer than its lease gives up the label, and can get it again.
		c.pods[1].Signal(syscall.SIGSTOP)
		c.pods[0].Await("is labelled as master")
		c.pods[1].Signal(syscall.SIGCONT)
		serves(0)
		c.stop(0, 0, "stopped")
		serves(1)
		expect(t, s, client.Queue("q"), texts)
	})
}

func TestAReplicatedGroupServesAllMessagesAfterTheLossOfItsMastersVolume(t *testing.T) {
	t.Parallel()
	inSandbox(t, func(binary string) {
		c := install(t, binary, "mode=replicated,tls.secretName=tls,tls.needClientAuth=true")
		if claims := len(c.set.Spec.Claims); c.replicas != 3 || claims != 1 {
			t.Fatalf("%d pods with %d volumes each", c.replicas, claims)
		}
		c.secrets[name]["console-password"] = password
		c.launch(0)
		c.pods[0].Await("waiting as slave")
		readiness := c.set.Spec.Template.Spec.Containers[0].Readiness.Get.Path
		if _, ready := c.get(c.pods[0], readiness, "", ""); ready {
			t.Error("a member without a master is ready")
		}
		c.start(1, 2)
		c.awaitProbes(0)
		job := c.spec(2, c.pods[2])
		job.Args = []string{"hopwire", "container", "hopwire", "check",
			"/opt/apache-activemq/conf/activemq.xml"}
		check := sandbox.Start(t, job)
		check.Await("served")
		if code := check.Wait(); code != 0 {
			t.Errorf("hopwire check: exit %d", code)
		}
		texts := send(t, c.session(0, c.secrets[name]["password"]), client.Queue("q"), "m", 100)
		master := 0
		wait.For(t, wait.Timeout, "the only endpoint", func() (string, bool) {
			ips := c.endpoints()
			master = slices.IndexFunc([]int{0, 1, 2},
				func(i int) bool { return slices.Equal(ips, []string{c.pods[i].ip}) })
			return fmt.Sprint(ips), master >= 0
		})
		c.pods[master].Signal(syscall.SIGKILL)
		c.pods[master].Wait()
		delete(c.volumes, master)
		c.start(master)
		// A failover that nobody asked for would redeliver, so the messages are only counted.
		wait.For(t, wait.Timeout, "the messages behind the Service", func() (body string, _ bool) {
			for _, p := range c.pods {
				if slices.Equal(c.endpoints(), []string{p.ip}) {
					body, _ = c.get(p, "/api/control/status", "admin", password)
				}
			}
			return body, strings.Contains(body, fmt.Sprintf(`"name":"queue://q","size":%d,`, len(texts)))
		})
	})
}

func TestARollingUpdateOfAGroupLosesNothingAndStopsAtAPodThatCannotJoin(t *testing.T) {
	need.Soak(t)
	t.Parallel()
	inSandbox(t, func(binary string) {
		c := install(t, binary, "mode=replicated")
		c.start(0, 1, 2)
		secret := c.secrets[name]
		l := startLoad(t, c.session(0, secret["password"]), c.session(0, secret["password"]))
		l.flows(t)

		token := secret["replication-token"]
		secret["replication-token"] = "the-token-of-another-group"
		c.stop(2, 0, "stopped")
		c.launch(2)
		c.pods[2].Await("the securityToken differs")
		l.flows(t)
		container := &c.set.Spec.Template.Spec.Containers[0]
		if answer, ready := c.get(c.pods[2], container.Readiness.Get.Path, "", ""); ready ||
			!strings.Contains(answer, "not in step with a master") {
			t.Errorf("the readiness probe of a pod with a wrong token answers %q", answer)
		}

		secret["replication-token"] = token
		for _, ordinal := range []int{2, 1, 0} {
			c.stop(ordinal, 0, "stopped")
			c.start(ordinal) // returns when it is ready, which a rolling update waits for
		}
		l.flows(t)
		l.finish(t)
	})
}
