package mesh

import (
	"crypto/rand"
	"strings"
	"testing"
	"time"

	"hopwire/client"
	"hopwire/test/kit/certs"
	"hopwire/test/kit/must"
	"hopwire/test/kit/proxy"
)

func (a *app) sendText(queue, text string) {
	a.t.Helper()
	d, err := client.ParseDestination(queue)
	must.OK(a.t, err)
	p, err := a.session.Producer(bound(a.t), d)
	must.OK(a.t, err)
	must.OK(a.t, p.Send(bound(a.t), client.NewText(text)))
}

func TestEitherSideCanCompressAndLimitALinkWhileClientsStayPlain(t *testing.T) {
	b := plan(t, "b")
	b.options = "&amp;wireFormat.maxBytesPerSecond=500000"
	a := plan(t, "a").link("static:("+b.start().url+"?wireFormat.compress=true)", `duplex="true"`)
	a.start()
	for _, way := range [][2]*node{{a, b}, {b, a}} {
		queue := "queue://to." + way[1].name
		take := dial(t, way[1].url).consume(queue)
		dial(t, way[0].url).sendText(queue, strings.Repeat("<line>1</line>", 50_000))
		take(1)
	}
	for _, n := range []*node{a, b} {
		s := n.Bridges()[0]
		if !s.Compressed || s.MaxBytesPerSecond != 500_000 || s.LinkBytes < 1_400_000 ||
			s.WireBytes > s.LinkBytes/10 {
			t.Errorf("%s: %+v", n.name, s)
		}
	}
}

// A proxy counts the bytes, so that the test does not rely on the brokers' own counters. The time
// is only bounded from below, which holds on any machine.
func TestCompressionAndTheLimitApplyToBothWaysOfADuplexBridgeOverTLS(t *testing.T) {
	const (
		limit    = 200_000
		shape    = "wireFormat.compress=true&amp;wireFormat.maxBytesPerSecond=200000"
		messages = 100
	)
	id := certs.SelfSigned(t, "CN=n", certs.Loopback)
	for _, setBy := range []string{"connector", "listener"} {
		a, b := plan(t, "a").secure(id, id), plan(t, "b").secure(id, id).with("needClientAuth=true")
		line := proxy.Start(t, strings.TrimPrefix(b.url, "ssl://"))
		uri := "ssl://" + line.Addr()
		if setBy == "connector" {
			uri += "?" + shape
		} else {
			b.options += "&amp;" + shape
		}
		b.start()
		a.link("static:("+uri+")", `duplex="true"`).start()
		onA, onB := dialTLS(t, a.url, id.ClientConfig()), dialTLS(t, b.url, id.ClientConfig(id))
		for _, way := range []struct {
			queue    string
			from, to *app
			proxy.Direction
		}{{"queue://up", onA, onB, proxy.Up}, {"queue://down", onB, onA, proxy.Down}} {
			take, sent := way.to.consume(way.queue), int64(0)
			before, began := line.Passed(way.Direction), time.Now()
			var last string
			for range messages {
				last = ""
				for range 40 {
					last += rand.Text() + strings.Repeat("<line>1</line>", 20)
				}
				way.from.sendText(way.queue, last)
				sent += int64(len(last))
			}
			if got, _ := take(messages).Text(); got != last {
				t.Errorf("set by the %s, %s: the last message has changed", setBy, way.queue)
			}
			wire, took := line.Passed(way.Direction)-before, time.Since(began)
			t.Logf("set by the %s, %s: %d bytes became %d in %v", setBy, way.queue, sent, wire, took)
			// The margin is for the records of TLS and for the one slice that an idle link saves up.
			if wire > sent/5 || float64(wire) > 1.2*limit*took.Seconds()+limit/20 {
				t.Errorf("set by the %s, %s: want a fifth, within the limit", setBy, way.queue)
			}
		}
		for _, n := range []*node{a, b} {
			if s := n.Bridges()[0]; !s.Compressed || s.MaxBytesPerSecond != limit {
				t.Errorf("set by the %s, %s: %+v", setBy, n.name, s)
			}
		}
	}
}

func TestTheFrameLimitAppliesToTheDecompressedSize(t *testing.T) {
	b := plan(t, "b")
	b.options = "&amp;wireFormat.maxFrameSize=100000&amp;wireFormat.compress=true"
	a := plan(t, "a").link(static(b.start())).start()
	take, x := dial(t, b.url).consume("queue://q"), dial(t, a.url)
	x.sendText("queue://q", strings.Repeat("x", 1_000_000))
	x.sendText("queue://q", "small")
	take(1)
	a.backlog(0, 0)
	if left := a.destination("queue://q").Size; left != 1 || !a.Bridges()[0].Compressed {
		t.Errorf("%d messages are left behind %+v", left, a.Bridges()[0])
	}
}
