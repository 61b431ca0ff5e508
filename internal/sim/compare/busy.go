package compare

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"hopwire/internal/sim"
)

// This file has slow links. They make the comparison wait longer, and excuse no difference.

// crossings is how often a question and its answers may have to cross the slowest route. For
// example, a subscriber that moves claims its client id, and then fetches its subscription.
const crossings = 8

// slowed returns a time limit of the comparison, extended by what the side's slow links need.
func (s *side) slowed(limit time.Duration) time.Duration {
	return limit + crossings*s.delay + 2*max(0, s.busyUntil-s.w.Now())
}

// newsTime is enough for anything to cross a network whose links are up.
func (g *game) newsTime() time.Duration { return g.network.slowed(quickNewsTime) }

// longDelay returns the sum of those delays of the step network that quickNewsTime does not cover.
func longDelay(s step) (sum time.Duration) {
	for text := range strings.SplitSeq(s.option("delays"), ",") {
		if d := duration(text); crossings*d > quickNewsTime {
			sum += d
		}
	}
	return sum
}

// load lets the backlog of a queue that the program does not use begin to cross a link.
func (g *game) load(s step) (played bool) {
	from, to, _ := strings.Cut(s.word(1), "-")
	if !g.areLinked(from, to) || g.absent != "" {
		return false
	}
	g.finishLoad()
	login := ""
	if g.settings.has("rights") {
		login = "user=app password=app"
	}
	g.operate(fmt.Sprintf("sub %s LOAD as L %s", to, login))
	g.pause(g.newsTime())
	count := s.number("n", 1)
	body := s.number("body", loadRate)
	g.network.w.Bandwidth(from, to, loadRate, s.number("buffer", sim.DefaultBufferBytes))
	g.operate(fmt.Sprintf("send %s LOAD anonymous n=%d body=%d %s", from, count, body, login))
	g.loaded = s.word(1)
	g.network.busyUntil = g.network.w.Now() + quickNewsTime +
		time.Duration(count*body)*time.Second/loadRate
	g.pause(quickNewsTime / 10) // until the messages are stored and on the link
	return true
}

func (g *game) areLinked(a, b string) bool {
	return slices.Contains(g.links, a+"-"+b) || slices.Contains(g.links, b+"-"+a)
}

// loadRate is the bandwidth of a loaded link, in bytes a second.
const loadRate = 64_000

// finishLoad waits until the last load has crossed, and removes the limit from its link.
func (g *game) finishLoad() {
	if g.loaded == "" {
		return
	}
	g.pause(g.newsTime())
	g.operate("bandwidth " + g.loaded + " bytes=0\nclose L")
	g.loaded = ""
}

// load adds a step that keeps a link busy for 4 to 12 s.
func (g *generator) load() {
	from, to, _ := strings.Cut(pick(g, g.links...), "-")
	g.add("load", pick(g, from+"-"+to, to+"-"+from),
		pick(g, "n=1 body=300000", "n=2 body=380000", "n=8 body=50000"), pick(g, "", "buffer=4000000"))
}
