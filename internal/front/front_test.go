package front

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"hopwire/internal/base/loop"
	"hopwire/internal/base/rungroup"
	"hopwire/internal/broker"
	"hopwire/internal/domain/message"
	"hopwire/internal/netio/session"
	"hopwire/internal/store"
	"hopwire/internal/store/mem"
	"hopwire/test/kit/wait"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// listenLines runs a broker with one connector of lineProtocol until the test ends.
func listenLines(t *testing.T) *Listener {
	t.Helper()
	l, group := loop.New(), rungroup.New(context.Background())
	committer := store.NewCommitter(mem.New(), l.Post)
	core := broker.New(l, committer, nil, broker.Options{Name: "b", Persistent: true})
	l.OnIteration(core.EndIteration)
	listener, err := Listen(Options{URI: "line://127.0.0.1:0", Protocol: lineProtocol, Broker: core,
		Hub: session.NewHub(l), Group: group})
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	ended := make(chan struct{})
	go func() { l.Run(ctx); close(ended) }()
	listener.Start()
	t.Cleanup(func() {
		group.Stop()
		if err := errors.Join(group.Wait(), committer.Close(context.Background())); err != nil {
			t.Error(err)
		}
		stop()
		<-ended
	})
	return listener
}

type lineClient struct {
	t     *testing.T
	conn  net.Conn
	lines *bufio.Reader
}

func dialLines(t *testing.T, l *Listener) *lineClient {
	t.Helper()
	conn, err := net.Dial("tcp", l.Addr())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	if err := conn.SetDeadline(time.Now().Add(wait.Timeout)); err != nil {
		t.Fatal(err)
	}
	c := &lineClient{t, conn, bufio.NewReader(conn)}
	c.exchange("LINE/1")
	return c
}

// exchange sends a request and expects the given lines in return.
func (c *lineClient) exchange(request string, want ...string) {
	c.t.Helper()
	if _, err := fmt.Fprintln(c.conn, request); err != nil {
		c.t.Fatal(err)
	}
	for _, w := range want {
		if got, err := c.lines.ReadString('\n'); got != w+"\n" {
			c.t.Fatalf("after %.40q: got %q (%v), want %q", request, got, err, w)
		}
	}
}

func TestAProtocolThatIsOnlyACodecCarriesAMessage(t *testing.T) {
	l := listenLines(t)
	producer, consumer := dialLines(t, l), dialLines(t, l)
	consumer.exchange("LOGIN consumer", "OK")
	consumer.exchange("SUBSCRIBE orders", "OK")
	producer.exchange("LOGIN producer", "OK")
	producer.exchange("SEND orders two cups", "OK")
	consumer.exchange("", "MESSAGE orders two cups")
}

func TestErrorsReachTheCodecWithTheirKind(t *testing.T) {
	l := listenLines(t)
	failure := func(k message.ErrorKind) string { return fmt.Sprint("ERROR ", uint8(k)) }
	c := dialLines(t, l)
	c.exchange("LOGIN taken", "OK")
	c.exchange("SUBSCRIBE orders 1 = = 2", failure(message.InvalidSelector))
	c.exchange("SEND", failure(message.InvalidDestination))
	dialLines(t, l).exchange("LOGIN taken", failure(message.InvalidClientID))
}

func TestACodecCanCloseItsSessionAfterEarlierResponses(t *testing.T) {
	c := dialLines(t, listenLines(t))
	c.exchange("LOGIN c\nNONSENSE", "OK")
	if rest, err := io.ReadAll(c.lines); len(rest) > 0 || err != nil {
		t.Errorf("then came %q, %v", rest, err)
	}
}

func TestOneSourceIsLoggedForAFewReasonsOnly(t *testing.T) {
	var log strings.Builder
	s := closeLog{log: slog.New(slog.NewTextHandler(&log, nil))}
	for i := range 100 {
		s.beforeHandshake("LINE", "tcp://10.0.0.1:5", fmt.Errorf("reason %d", i))
	}
	if n := strings.Count(log.String(), "not a LINE client"); n != maxReasons {
		t.Errorf("100 reasons of one source are %d lines:\n%s", n, &log)
	}
}

func TestASourcesNextLineCountsThoseLeftOut(t *testing.T) {
	var s closeLog
	began := time.Now()
	for _, c := range []struct {
		after   time.Duration
		source  string
		leftOut int64
	}{{0, "lb", 0}, {time.Second, "", 0}, {reportPeriod - 1, "", 0}, {reportPeriod, "lb", 2},
		{2 * reportPeriod, "lb", 0}} {
		source, leftOut := s.admit("lb", "no handshake", maxReasons, began.Add(c.after))
		if source != c.source || leftOut != c.leftOut {
			t.Errorf("%+v: a line of %q with %d left out", c, source, leftOut)
		}
	}
}
