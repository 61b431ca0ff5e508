package server

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"hopwire/internal/broker/queue"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

const (
	browsedCount = 12
	browsedBytes = 400_000
	readLimit    = 1 << 20 // a quarter of the memoryUsage
)

// withBacklog starts a broker whose queue "big" is mostly in the store. Its sockets buffer little.
func withBacklog(t *testing.T) controlSubject {
	t.Helper()
	b := controlSubject{run(t, `dataDirectory="`+t.TempDir()+`"`, `<systemUsage><systemUsage>
		<memoryUsage><memoryUsage limit="4 mb"/></memoryUsage></systemUsage></systemUsage>
		<transportConnectors><transportConnector uri="tcp://127.0.0.1:0"/>
		<transportConnector uri="stomp://127.0.0.1:0?socketBufferSize=65536"/></transportConnectors>`,
		Options{NoControl: true})}
	for i := range browsedCount {
		send(t, b, operate.SendRequest{Destination: "big",
			Text: fmt.Sprint("<", i, ">", strings.Repeat("x", browsedBytes))})
	}
	return b
}

// stompClient logs in and subscribes to "big". It reads only when the test does.
func stompClient(t *testing.T, b controlSubject, headers string) net.Conn {
	t.Helper()
	c, err := net.Dial("tcp", strings.TrimPrefix(b.listeners[1].address(), "stomp://"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	_ = c.SetDeadline(time.Now().Add(wait.Timeout))
	fmt.Fprint(c, "CONNECT\naccept-version:1.2\n\n\x00SUBSCRIBE\nid:1\ndestination:/queue/big\n",
		headers, "\n\x00")
	return c
}

// readBacklog reads the first count messages of withBacklog, which must arrive in order.
func readBacklog(t *testing.T, c net.Conn, count int) {
	t.Helper()
	in := bufio.NewReader(c)
	for i := -1; i < count; i++ { // the first frame is CONNECTED
		frame, err := in.ReadString(0)
		if err != nil || i >= 0 && !strings.Contains(frame, fmt.Sprint("\n\n<", i, ">x")) {
			t.Fatalf("message %d: %.300q, %v", i, frame, err)
		}
	}
}

func awaitStatus(t *testing.T, b controlSubject, what string, ok func(*manage.Status) bool) {
	t.Helper()
	wait.For(t, wait.Timeout, what, func() (string, bool) {
		s, err := b.Status(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		return fmt.Sprint(s.ReadBytes, " bytes, ", s.ReadersWaiting, " waiting"), ok(s)
	})
}

func TestReadersThatStallShareOneBudgetAndHoldUpOnlyReaders(t *testing.T) {
	t.Parallel()
	b := withBacklog(t)
	var stalled []net.Conn
	for range 20 {
		stalled = append(stalled, stompClient(t, b, "browser:true\n"))
	}
	awaitStatus(t, b, "waiting browsers", func(s *manage.Status) bool {
		if s.ReadBytes > readLimit+queue.PageBytes+2*browsedBytes {
			t.Fatalf("the browsers hold %d bytes", s.ReadBytes)
		}
		return s.ReadersWaiting >= 15
	})
	roundTrip(t.Context(), t, b.Broker)

	ctx, written := context.WithCancel(t.Context())
	page := make(chan *operate.MessagePage, 1)
	go func() {
		p, _ := b.Browse(ctx, operate.BrowseRequest{Queue: "big", Limit: 100})
		page <- p
	}()
	last := stompClient(t, b, "browser:true\n")
	for _, c := range stalled {
		c.Close()
	}
	go func() { // the page holds the budget until its context ends
		if p := <-page; p == nil || len(p.Items) != browsedCount {
			t.Errorf("the page is %v", p)
		}
		written()
	}()
	readBacklog(t, last, browsedCount)
	<-ctx.Done()
	awaitStatus(t, b, "a free budget", func(s *manage.Status) bool { return s.ReadBytes == 0 })

	for range 5 {
		stompClient(t, b, "browser:true\n")
	}
	awaitStatus(t, b, "waiting browsers", func(s *manage.Status) bool { return s.ReadersWaiting > 0 })
	readBacklog(t, stompClient(t, b, ""), browsedCount)
}

func TestABrowserThatAsksForNoMoreGivesItsPageToOthers(t *testing.T) {
	t.Parallel()
	b := withBacklog(t)
	for range 6 {
		const most = browsedCount - 2
		readBacklog(t, stompClient(t, b, fmt.Sprint("browser:true\nack:client\nactivemq.prefetchSize:",
			most, "\n")), most)
	}
	readBacklog(t, stompClient(t, b, "browser:true\n"), browsedCount)
}

func TestSearchesAndExportsTakeTheirMemoryFromTheReadersBudget(t *testing.T) {
	t.Parallel()
	b := withBacklog(t)
	request := operate.SearchRequest{Queue: "big"}
	download, w := io.Pipe()
	defer download.Close()
	go func() { w.CloseWithError(b.Export(t.Context(), request, w)) }()
	must.Get(download.Read(make([]byte, 1)))(t) // the export has begun, and stalls
	matched := make(chan int64, 1)
	go func() {
		found, err := b.Search(t.Context(), request, nil)
		if err != nil {
			t.Error(err)
			found = &operate.SearchResult{}
		}
		matched <- found.Matched
	}()
	awaitStatus(t, b, "a search that waits for the export's page", func(s *manage.Status) bool {
		return s.ReadersWaiting == 1 && s.ReadBytes > readLimit && s.ReadBytes < operate.MaxBrowseBytes
	})
	must.Get(io.Copy(io.Discard, download))(t)
	if n := <-matched; n != browsedCount {
		t.Errorf("the search has found %d of %d messages", n, browsedCount)
	}
	awaitStatus(t, b, "a free budget", func(s *manage.Status) bool { return s.ReadBytes == 0 })
}
