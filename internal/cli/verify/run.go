package verify

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"hopwire/client"
	"hopwire/internal/base/rungroup"
)

// Options describe a run. All are required, except where a default is given.
type Options struct {
	// URLs are the brokers' addresses, or one failover: URL.
	URLs []string
	// Dial opens each connection, and adds the login and TLS. A client id begins with the run's
	// prefix, followed by the application and the role.
	Dial func(ctx context.Context, url, clientID string, o ...client.Option) (*client.Conn, error)
	// Prefix begins the names of the destinations. The run adds a random element.
	Prefix string
	// Only selects some of Applications. The default is DefaultApplications.
	Only []string
	// Rate is how many messages each application sends in a second, at most.
	Rate int
	// Redeploy is the mean lifetime of an instance. With 0, an instance stays until the end.
	Redeploy time.Duration
	// ProbeWait limits each step of the start and of the clean-up.
	ProbeWait time.Duration
	// DrainWait is how long Finish waits while messages are missing and none arrives.
	DrainWait time.Duration
	// OnEvent is called, one call at a time, when a broker goes or comes or reports an error.
	OnEvent func(Event)
}

// Run is a set of running applications.
type Run struct {
	o            Options
	prefix       string
	brokers      *brokers
	applications []*application
	began        time.Time
	started      chan struct{} // closed when the producers may send
	draining     chan struct{} // closed when they must stop
	instances    atomic.Int64  // numbers the client ids
	unanswered   atomic.Int64  // sends and commits that wait for the broker
}

// Start connects the applications and lets them send. ctx limits only the start. Start fails if no
// broker accepts the login, or if no application can run.
func Start(ctx context.Context, o Options) (*Run, error) {
	r := &Run{o: o, prefix: o.Prefix + "." + strings.ToLower(rand.Text()[:6]),
		started: make(chan struct{}), draining: make(chan struct{})}
	var err error
	if r.brokers, err = newBrokers(o, r.prefix); err != nil {
		return nil, err
	}
	conns, err := r.brokers.first(ctx)
	if err != nil {
		return nil, err
	}
	r.brokers.watch()
	r.applications = r.newApplications()
	each(r.applications, func(a *application) { a.start(ctx, conns) })
	each(conns, disconnect)

	err = ctx.Err()
	if first := r.applications[0]; err == nil && len(r.running()) == 0 {
		err = fmt.Errorf("no application can run; %s: %s", first.name, first.skipped)
	}
	if err != nil {
		r.stop(context.WithoutCancel(ctx))
		return nil, err
	}
	r.began = time.Now()
	close(r.started)
	return r, nil
}

// Prefix returns the text that is in the names of all destinations and clients of the run.
func (r *Run) Prefix() string { return r.prefix }

// Brokers returns the names of the brokers that the run has met.
func (r *Run) Brokers() []string { return r.brokers.names() }

func (r *Run) running() []*application {
	return slices.DeleteFunc(slices.Clone(r.applications), func(a *application) bool {
		return a.skipped != ""
	})
}

// Progress has the totals of one application so far.
type Progress struct {
	Application        string
	Confirmed, Arrived int
	Missing            int // confirmed messages that have not arrived yet
	Anomalies          int // without the missing messages
}

// Progress returns the totals of each application that runs. It may be called during Finish.
func (r *Run) Progress() []Progress {
	var all []Progress
	for _, a := range r.running() {
		all = append(all, a.progress())
	}
	return all
}

// Finish stops the producers, waits for the messages that are under way, deletes what the run has
// created, and judges the result.
func (r *Run) Finish(ctx context.Context) *Report {
	report := &Report{Prefix: r.prefix, Began: r.began,
		DurationMs: time.Since(r.began).Milliseconds()}
	close(r.draining)
	r.drain(ctx)
	report.Unanswered = int(r.unanswered.Load())
	wasCutOff := report.Unanswered > 0
	for _, a := range r.running() {
		wasCutOff = wasCutOff || !a.isConnected()
		if a.replies != nil {
			a.replies.checkRequesters(ctx)
		}
	}
	cleaned := r.stop(ctx)
	report.Unreachable = cleaned.unreachable
	report.LeftBehind = cleaned.left
	report.Brokers = r.brokers.names()
	report.Events = r.brokers.timeline()
	report.judge(r.applications, circumstances{isNetwork: len(report.Brokers) > 1,
		brokerAway: cleaned.unsearched.Load(), wasCutOff: wasCutOff, hadOutage: r.brokers.hadOutage})
	return report
}

const (
	pollInterval = 100 * time.Millisecond
	// quietTime is how long the consumers stay after the last delivery, to see late duplicates.
	quietTime = time.Second
)

// drain waits until nothing is under way, or until nothing new has arrived for DrainWait.
func (r *Run) drain(ctx context.Context) {
	var arrivedBefore, anomaliesBefore int
	lastArrival := time.Now()
	lastBusy := lastArrival
	for rungroup.Sleep(ctx, pollInterval) == nil {
		var arrived, anomalies int
		busy := r.unanswered.Load() > 0
		for _, a := range r.running() {
			p := a.progress()
			arrived += p.Arrived
			anomalies += p.Anomalies
			busy = busy || a.missesMessages()
		}
		if arrived != arrivedBefore {
			lastArrival = time.Now()
		}
		if busy || anomalies != anomaliesBefore {
			lastBusy = time.Now()
		}
		if time.Since(lastBusy) > quietTime || time.Since(lastArrival) > r.o.DrainWait {
			return
		}
		arrivedBefore = arrived
		anomaliesBefore = anomalies
	}
}

// each calls f for all elements at once, and waits for the calls.
func each[T any](list []T, f func(T)) {
	g := rungroup.New(context.Background())
	defer g.Stop()
	for _, element := range list {
		g.Go("verify", func(context.Context) error {
			f(element)
			return nil
		})
	}
	_ = g.Wait() // they return no error
}

// sleep waits for some time, and returns false if ctx has ended first.
func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
