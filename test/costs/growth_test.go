package costs

import (
	"log/slog"
	"math"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"hopwire/internal/server"
	"hopwire/test/kit/inproc"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/rundir"
)

// countedSize is a tenth of the usual size, which is enough to count allocations.
const countedSize size = 1000

// allocated is what this process allocates during a request: the broker, and the request's sender.
type allocated struct{ objects, bytes float64 }

// slack is how much a request may allocate beyond its limit. A connection or a buffer is new in one
// run, and reused in another.
var slack = allocated{objects: 300, bytes: 100 << 10}

// pageIn is what it takes to read one message from the store.
var pageIn = allocated{objects: 7, bytes: 1500}

func (a allocated) exceeds(small allocated, g growth) bool {
	if g == scanning { // the small backlog is in memory, and most of the large one is not
		small.objects += float64(countedSize) * pageIn.objects
		small.bytes += float64(countedSize) * pageIn.bytes
	}
	return a.objects > g.limit()*small.objects+slack.objects ||
		a.bytes > g.limit()*small.bytes+slack.bytes
}

func TestNoRequestGrowsFasterThanItsJob(t *testing.T) {
	need.Slow(t)
	rundir.Use(t)
	var requests []request
	var small []allocated
	t.Run("usual", func(t *testing.T) {
		s := startInProcess(t, countedSize)
		requests = allRequests(s)
		for i := range requests {
			small = append(small, s.allocations(&requests[i]))
		}
	})
	if t.Failed() {
		return
	}
	t.Run("tenfold", func(t *testing.T) {
		s := startInProcess(t, 10*countedSize)
		for i := range requests {
			r := &requests[i]
			large := s.allocations(r)
			// The broker's periodic work can only add to a count, so the least of a few is the request's.
			for more := 4; more > 0 && large.exceeds(small[i], r.growth); more-- {
				again := s.allocations(r)
				large = allocated{min(large.objects, again.objects), min(large.bytes, again.bytes)}
			}
			report := t.Logf
			if large.exceeds(small[i], r.growth) {
				report = t.Errorf
			}
			report("%s: from %.0f to %.0f objects and from %.0f to %.0f KiB; the limit is %v times",
				r.name, small[i].objects, large.objects, math.Ceil(small[i].bytes/1024),
				math.Ceil(large.bytes/1024), r.growth.limit())
		}
	})
}

func startInProcess(t *testing.T, n size) *site {
	peer := inproc.Start(t, peerConfiguration, server.Options{})
	text := strings.NewReplacer("{port}", "0", "{data}", t.TempDir()).
		Replace(configuration(n, peer.URL()))
	setup := must.Get(server.Parse(filepath.Join(t.TempDir(), "activemq.xml"), text,
		server.Options{Compat: 6, HTTP: server.HTTPOptions{Address: "127.0.0.1:0"},
			Log: slog.New(slog.DiscardHandler)}))(t)
	b := inproc.Run(t, setup)
	return furnish(t, n, b.URL(), b.HTTPURLs()[0])
}

// allocations returns the lesser counts of two runs, because the first run may build what later
// ones reuse. A survey runs once, since each has to wait until the previous one is stale.
func (s *site) allocations(r *request) allocated {
	least := allocated{math.Inf(1), math.Inf(1)}
	runs := 2
	if r.growth == surveyed {
		runs = 1
	}
	for range runs {
		s.measure(r, func(run func()) {
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			run()
			runtime.ReadMemStats(&after)
			least.objects = min(least.objects, float64(after.Mallocs-before.Mallocs))
			least.bytes = min(least.bytes, float64(after.TotalAlloc-before.TotalAlloc))
		})
	}
	return least
}
