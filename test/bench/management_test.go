package bench

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"hopwire/test/bench/load"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/must"
)

// observed is a Hopwire broker that serves HTTP.
type observed struct {
	*broker.Broker
	l     *lab
	url   string
	plain bool // ask for responses without gzip
}

// observe starts a broker with these options.
func (l *lab) observe(o broker.Options) observed {
	address := fmt.Sprint("127.0.0.1:", broker.FreePort(l.t))
	o.Flags = []string{"--http", address}
	return observed{Broker: broker.Start(l.t, broker.Hopwire, o), l: l, url: "http://" + address}
}

// observed starts a broker with n queues, each with one small message.
func (l *lab) observed(n int) observed {
	b := l.observe(l.options())
	if n /= l.shrink; n > 0 {
		l.fill(l.aim(load.Options{Queues: n, Size: 100}, b.Broker), n)
	}
	return b
}

// request reads a whole response. With a body it is a POST.
func (b observed) request(ctx context.Context, path, body string) error {
	return b.fetch(ctx, path, body, io.Discard)
}

// fetch is request, and writes the response's body to w.
func (b observed) fetch(ctx context.Context, path, body string, w io.Writer) error {
	method := http.MethodGet
	if body != "" {
		method = http.MethodPost
	}
	r, err := http.NewRequestWithContext(ctx, method, b.url+path, strings.NewReader(body))
	if err != nil {
		return err
	}
	r.Header.Set("Content-Type", "application/json")
	if b.plain {
		r.Header.Set("Accept-Encoding", "identity")
	}
	answer, err := http.DefaultClient.Do(r) // else it accepts gzip, as Prometheus and browsers do
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", path, answer.Status)
	}
	_, err = io.Copy(w, answer.Body)
	return err
}

var answerTime = quantity{"time", "ms"}

// timed prints the median time of a request.
func (b observed) timed(title, path string) {
	var all samples
	b.l.settle(b.PID())
	for range 1 + 3*b.l.rounds {
		began := time.Now()
		must.OK(b.l.t, b.request(b.l.step(), path, ""))
		all = append(all, figures{answerTime: millis(time.Since(began))})
	}
	b.l.cells(title, answerTime.show(all[1:].median(answerTime)))
}

// watcher is a request that is repeated.
type watcher struct {
	path    string
	seconds time.Duration
}

// watchers are the requests of a scraper and of five consoles, as often as the console repeats
// them. One shows the map, two the list of queues, and two a queue. As an upper bound, all five
// have the map's event stream open.
var watchers = slices.Concat(
	[]watcher{{"/metrics", 1}, {"/api/v1/destinations?filter=nonEmpty&sort=size&limit=50", 5}},
	slices.Repeat([]watcher{{"/api/v1/stream", 1}}, 5),
	slices.Repeat([]watcher{{"/api/v1/destinations?kind=queue&limit=50", 2},
		{"/api/v1/destination?name=watched", 1}, {"/api/v1/explain?destination=watched", 3},
		{"/api/v1/locate?destination=watched", 5}, {"/api/v1/consumers?destination=watched", 2},
		{"/api/v1/messages?queue=watched&limit=25&bodyBytes=200", 3}}, 2))

// watched calls f while the watchers are at work.
func (b observed) watched(f func()) {
	ctx, cancel := context.WithCancel(b.l.t.Context())
	var all sync.WaitGroup
	for _, w := range watchers {
		all.Go(func() {
			for tick := time.Tick(w.seconds * time.Second); ctx.Err() == nil; {
				if err := b.request(ctx, w.path, ""); err != nil && ctx.Err() == nil {
					b.l.t.Error(err)
				}
				select {
				case <-tick:
				case <-ctx.Done():
				}
			}
		})
	}
	defer all.Wait()
	defer cancel()
	f()
}

// costOfWatching prints the CPU per message with and without the watchers.
func (l *lab) costOfWatching() {
	b := l.observed(100)
	defer discard(b.Broker)
	o := l.aim(persistent, b.Broker)
	o.Dest = "queue://watched"
	l.fill(o, 1000/l.shrink)
	for _, c := range []struct {
		title string
		load  load.Options
	}{{"non-persistent", transient}, {"persistent", persistent}} {
		var alone, watched samples
		for range l.rounds {
			alone = append(alone, l.run(c.load, b.Broker))
			b.watched(func() { watched = append(watched, l.run(c.load, b.Broker)) })
		}
		x, y := alone.median(cpu), watched.median(cpu)
		l.cells("CPU per "+c.title+" message: alone, then with a scraper and five consoles",
			fmt.Sprintf("%s, %s (%+.1f %%)", cpu.show(x), cpu.show(y), 100*(y/x-1)))
	}
	var used time.Duration
	b.watched(func() {
		before := load.CPU(b.PID())
		<-time.After(3 * l.measure)
		used = load.CPU(b.PID()) - before
	})
	l.cells("CPU of an idle broker with those, of one core",
		digits(100*used.Seconds()/(3*l.measure).Seconds())+" %")
}

// costOfMoving prints the rate of a move of n persistent messages, and the most memory meanwhile.
func (l *lab) costOfMoving(n int) {
	b := l.observed(0)
	defer discard(b.Broker)
	o := l.aim(persistent, b.Broker)
	l.fill(o, n)
	l.start(b.Broker)
	began, moved, most := time.Now(), make(chan error), int64(0)
	go func() {
		moved <- b.request(l.step(), "/api/v1/messages/apply",
			`{"action":"move","queue":"`+o.Dest+`","to":"moved"}`)
	}()
	for tick := time.Tick(20 * time.Millisecond); ; {
		most = max(most, load.Memory(b.PID()))
		select {
		case <-tick:
		case err := <-moved:
			must.OK(l.t, err)
			l.cells("move "+thousands(n)+" persistent messages: rate, peak RSS",
				rate.show(float64(n)/millis(time.Since(began)))+", "+rss.show(float64(most)/1e6))
			return
		}
	}
}

// management measures what it costs to observe and steer a broker.
func (l *lab) management() {
	l.heading()
	l.columns("case", "Hopwire")
	b := l.observed(100_000)
	const page = "/api/v1/destinations?kind=queue&limit=100"
	b.timed("first page of 100,000 queues", page)
	b.timed("a page in the middle", page+"&offset=50000")
	b.timed("sorted by size", page+"&sort=size&descending=true")
	b.timed("sorted by the oldest message", page+"&sort=oldestMs&descending=true")
	b.timed("searched", page+"&search=77")
	discard(b.Broker)
	b = l.observed(10_000)
	b.timed("scrape of 10,000 queues, with gzip and the scraper's decompression", "/metrics")
	b.plain = true
	b.timed("the same without gzip", "/metrics")
	discard(b.Broker)
	l.costOfWatching()
	for _, n := range []int{l.backlog / 4, l.backlog} {
		l.costOfMoving(n)
	}
}

func TestMeasureManagement(t *testing.T) { measuring(t).management() }

func TestManagementCanBeMeasured(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	newLab(t, brief, &out, io.Discard).management()
	if strings.Count(out.String(), "\n| ") != 13 {
		t.Errorf("not a heading and twelve cases:\n%s", &out)
	}
}
