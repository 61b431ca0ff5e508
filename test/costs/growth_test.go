package costs

import (
	"cmp"
	"fmt"
	"log/slog"
	"math"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"slices"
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

// comparison is what one request allocates at the two sizes.
type comparison struct {
	*request
	small, large allocated
}

// share returns how much of its limit the request uses at the large size. Above 1 it fails.
func (c *comparison) share() float64 {
	small, limit := c.small, c.growth.limit()
	if c.growth == scanning { // the small backlog is in memory, and most of the large one is not
		small.objects += float64(countedSize) * pageIn.objects
		small.bytes += float64(countedSize) * pageIn.bytes
	}
	return max(c.large.objects/(limit*small.objects+slack.objects),
		c.large.bytes/(limit*small.bytes+slack.bytes))
}

func (c *comparison) String() string {
	return fmt.Sprintf("%.0f %% of the limit of %v times: %s: from %.0f to %.0f objects and from %.0f"+
		" to %.0f KiB", 100*c.share(), c.growth.limit(), c.name, c.small.objects, c.large.objects,
		math.Ceil(c.small.bytes/1024), math.Ceil(c.large.bytes/1024))
}

// TestNoRequestGrowsFasterThanItsJob prints the requests that exceed their limits. With -v it
// prints the others too, beginning with those that come closest.
func TestNoRequestGrowsFasterThanItsJob(t *testing.T) {
	need.Slow(t)
	rundir.Use(t)
	// A sync.Pool has a cache for each processor, and a goroutine may run on any of them.
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	var all []*comparison
	t.Run("usual", func(t *testing.T) {
		s := startInProcess(t, countedSize)
		for _, r := range allRequests(s) {
			all = append(all, &comparison{request: &r, small: s.allocations(&r)})
		}
	})
	if t.Failed() {
		return
	}
	t.Run("tenfold", func(t *testing.T) {
		s := startInProcess(t, 10*countedSize)
		for _, c := range all {
			c.large = s.allocations(c.request)
			// The broker's periodic work can only add to a count, so the least of a few is the request's.
			for more := 4; more > 0 && c.share() > 1; more-- {
				again := s.allocations(c.request)
				c.large = allocated{min(c.large.objects, again.objects), min(c.large.bytes, again.bytes)}
			}
		}
	})
	slices.SortFunc(all, func(x, y *comparison) int { return cmp.Compare(y.share(), x.share()) })
	for _, c := range all {
		if c.share() > 1 {
			t.Error(c)
		} else if testing.Verbose() {
			t.Log(c)
		}
	}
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
//
// The pools of buffers must be in the same state at both sizes. The collector empties them, so it
// is off, and the second run finds what the first has left. A single run begins with empty pools.
func (s *site) allocations(r *request) allocated {
	collectIfDue()
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	least := allocated{math.Inf(1), math.Inf(1)}
	runs := 2
	if r.growth == surveyed {
		runs = 1
	}
	for range runs {
		s.measure(r, func(run func()) {
			if runs == 1 {
				runtime.GC()
				runtime.GC() // a pool's content survives one collection
			}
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

// collectIfDue makes up for the collections that have not started during the last request.
func collectIfDue() {
	var heap runtime.MemStats
	runtime.ReadMemStats(&heap)
	if heap.HeapAlloc > heap.NextGC {
		runtime.GC()
	}
}
