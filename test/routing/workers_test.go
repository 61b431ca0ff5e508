package routing

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// oneAtATime has the ways in which a worker asks for a single job, as options of sub.
var oneAtATime = []string{"prefetch=1", "prefetch=-1", "credit refill", "prefetch=1 ack=individual"}

// crew returns workers from pairs of a broker and milliseconds of work.
func crew(how, list string) (out []string) {
	for c := range strings.FieldsSeq(list) {
		work, color, selects := strings.Cut(c[1:], ":")
		text := fmt.Sprintf("%s %s work=%sms", c[:1], how, work)
		if selects {
			text += fmt.Sprintf(" selector=(color='%s')", color)
		}
		out = append(out, text)
	}
	return out
}

// The jobs are sent to a. Each row runs with each kind of link, and the kinds of worker and of
// message take turns.
func TestALateWorkerGetsItsShareOfForwardedJobs(t *testing.T) {
	const pair, line, star, ring = "a=b", "a=b b=c", "a=b b=c b=d", "a=b b=c c=d d=a"
	links := []backlog{
		{name: "routed", options: "decrease=false"},
		{name: "local first", options: "decrease=true"},
		{name: "ttl", options: "ttl=3 decrease=false"},
		{name: "ttl, local first", options: "ttl=3 decrease=true"},
		{name: "one way", options: "decrease=false", oneWay: true},
		{name: "distant", delay: 20 * time.Millisecond},
		{name: "replay policy", policy: "replay"},
	}
	for i, row := range []struct {
		name, links, early, late string
		jobs                     int
	}{
		{"pair", pair, "b400", "a400", 16},
		{"pair, few jobs", pair, "b5000", "a5000", 4},
		{"pair, slow first", pair, "b4000", "a400", 16},
		{"pair, slow late", pair, "b400", "a2000", 16},
		{"pair, three late", pair, "b400", "a400 a400 a400", 16},
		{"pair, second worker", pair, "a400 b400", "a400", 24},
		{"pair, short jobs", pair, "b10", "a10", 400},
		{"line, at the origin", line, "c400", "a400", 16},
		{"line, on the way", line, "c400", "b400", 16},
		{"line, beyond", line, "b400", "c400", 16},
		{"line, everywhere", line, "c400", "a400 b400 c400", 24},
		{"star, at the origin", star, "c400", "a400", 16},
		{"star, on the hub", star, "c400", "b400", 16},
		{"star, on a third spoke", star, "c400", "d400", 16},
		{"star, two early", star, "c400 d400", "a400 a400", 24},
		{"ring, at the origin", ring, "c400", "a400", 16},
		{"ring, on the way", ring, "c400", "b400 d400", 18},
		{"ring, everywhere", ring, "b400", "a400 c400 d400", 24},
		{"selectors", pair, "b400:red", "a400:red", 16},
		{"idle selectors", pair, "a400:blue b400:blue b400:red", "a400:red", 16},
		{"other jobs wait", pair, "a1:green b400:red", "a400:red", 16},
	} {
		for j, b := range links {
			how := oneAtATime[(i+j)%len(oneAtATime)]
			b.links, b.messages = row.links, row.jobs
			b.consumers, b.late = crew(how, row.early), crew(how, row.late)
			b.send = "color=red" + []string{"", "", " volatile"}[(i+j)%3]
			if row.name == "other jobs wait" {
				b.unselected = 100
			}
			t.Run(row.name+"/"+b.name, func(t *testing.T) {
				t.Parallel()
				b.compare(t, 200*time.Millisecond)
			})
		}
	}
}

// With hubLinks=2, the spokes of b know only a summary of the other spokes' workers.
func TestALateWorkerGetsItsShareThroughASummaryRoute(t *testing.T) {
	for _, row := range []struct {
		name, early, late string
		jobs              int
	}{
		{"one early", "c400", "a400 d400 e400 f400", 60},
		{"one job each", "c5000", "a5000 d5000 e5000 f5000", 10},
		{"slow early", "c4000", "a400 d400 e400 f400", 100},
		{"short jobs", "c20", "a20 d20 e20 f20", 600},
		{"late at the origin", "c400 d400 e400", "a400", 60},
		{"late at the origin, short jobs", "c20 d20 e20", "a20 a20", 400},
		{"late on the hub", "c400 d400 e400", "b400", 60},
	} {
		t.Run(row.name, func(t *testing.T) {
			t.Parallel()
			b := backlog{links: "a=b b=c b=d b=e b=f", policy: "hubLinks=2", messages: row.jobs,
				consumers: crew("prefetch=1", row.early), late: crew("prefetch=1", row.late)}
			b.compare(t, 200*time.Millisecond)
		})
	}
}
