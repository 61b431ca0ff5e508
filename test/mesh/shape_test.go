package mesh

import (
	"strings"
	"testing"

	"hopwire/client"
)

func (a *app) sendText(queue, text string) {
	a.t.Helper()
	d, err := client.ParseDestination(queue)
	ok(a.t, err)
	p, err := a.session.Producer(bound(a.t), d)
	ok(a.t, err)
	ok(a.t, p.Send(bound(a.t), client.NewText(text)))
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
