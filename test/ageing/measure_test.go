package ageing

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"hopwire/client"
	"hopwire/internal/manage"
	"hopwire/internal/manage/control"
	"hopwire/internal/manage/history"
	"hopwire/internal/manage/operate"
	"hopwire/internal/persistence/backup"
	"hopwire/internal/store"
	"hopwire/internal/store/mem"
	"hopwire/test/interop/broker"
	"hopwire/test/interop/membership"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// profileRate is the number of allocated bytes for each sample of a heap profile. It gives a heap
// of 16 MB a standard error of 0.5 MB.
const profileRate = 16 << 10

func (n *node) control(t *testing.T) *control.Client {
	t.Helper()
	found := must.Get(control.InDirectory(t.Context(), n.Dir()))(t)
	if len(found) == 0 {
		t.Fatalf("%s has no control socket", n.label)
	}
	return found[0]
}

func (n *node) status(t *testing.T) *manage.Status {
	t.Helper()
	return must.Get(n.control(t).Status(t.Context()))(t)
}

// rest waits until no message waits, and the destinations that were used once are gone. Meanwhile
// it consumes the messages that a fault has brought back after their visit.
func (l *load) rest() {
	t := l.t
	for _, n := range l.site.servers() {
		conn := must.Get(client.Dial(l.ctx, n.URL()))(t)
		defer conn.Close(l.ctx)
		session := must.Get(conn.Session(l.ctx, client.AutoAck))(t)
		must.Get(session.Consume(l.ctx, client.Queue("app.>"), l.newLedger().handle))(t)
	}
	for _, n := range l.site.servers() {
		wait.For(t, wait.Timeout, n.label+" at rest", func() (string, bool) {
			for _, d := range n.status(t).Destinations {
				isBusy := d.Size > 0 && !strings.HasSuffix(d.Name, stockQueue)
				if isBusy || strings.Contains(d.Name, "://"+briefPrefix) {
					return fmt.Sprintf("%+v", d), false
				}
			}
			return "", true
		})
	}
}

// measure adds a sample to each broker, which must be at rest. Heap profiles go into dir.
func (s *site) measure(dir string, round int) {
	for _, n := range s.brokers {
		x := sample{}
		n.samples = append(n.samples, x)
		n.measureDisk(s.t, x)
		if n.survives {
			n.measureProcess(s.t, x, n.profile(dir, round))
			n.measureContent(s.t, x)
		}
	}
	if s.isGroup {
		s.brokers[2].measureRestart(s.t, s.brokers[2].Broker, followsMaster)
		s.whole()
	} else {
		s.brokers[0].measureRestartOfCopy(s.t)
	}
}

func (n *node) profile(dir string, round int) string {
	return filepath.Join(dir, fmt.Sprintf("%s-%02d.pprof", n.label, round))
}

// reportFile returns a file of the broker's report. Each report collects the garbage.
func (n *node) reportFile(t *testing.T, name string) []byte {
	report := must.Get(n.control(t).Report(t.Context(), operate.ReportQuery{}))(t)
	for _, f := range report.Files {
		if f.Name == name && f.Error == "" {
			return f.Data
		}
	}
	t.Fatalf("the report of %s has no %s", n.label, name)
	return nil
}

func (n *node) measureProcess(t *testing.T, x sample, profile string) {
	for _, fd := range must.Get(filepath.Glob(fmt.Sprint("/proc/", n.PID(), "/fd/*")))(t) {
		file, _ := os.Readlink(fd) // it may have been closed
		x[openFiles]++
		if !strings.HasPrefix(file, n.data()) {
			x[otherFiles]++
		}
	}

	// The second report has the second collection, which also empties each sync.Pool.
	var process struct{ Runtime map[string]float64 }
	must.OK(t, json.Unmarshal(n.reportFile(t, "process.json"), &process))
	x[goroutines] = process.Runtime["/sched/goroutines:goroutines"]
	must.OK(t, os.WriteFile(profile, n.reportFile(t, "heap.pprof"), 0o600))
	x.addHeap(pprof(t, "-traces", "-unit=B", profile))
}

// addHeap adds up the stacks of a heap profile, as go tool pprof -traces prints them.
func (x sample) addHeap(traces string) {
	for _, table := range tables {
		x[table] = 0
	}
	for stack := range strings.SplitSeq(traces, "-----------+") {
		head, _, isLive := strings.Cut(stack, "B   ")
		// The ballast is never touched. It only paces the collector, and would hide a leak.
		if !isLive || strings.Contains(stack, "internal/cli/heap.ballast") {
			continue
		}
		part := otherHeap
		for _, table := range tables {
			if strings.Contains(stack, table.allocatedBy) {
				part = table
			}
		}
		size := must.Value(strconv.ParseFloat(head[strings.LastIndexAny(head, " \n")+1:], 64))
		x[part] += size
		x[liveHeap] += size
	}
}

func pprof(t *testing.T, args ...string) string {
	out, err := exec.Command("go", append([]string{"tool", "pprof"}, args...)...).Output()
	must.OK(t, err)
	return string(out)
}

// measureContent measures what the broker knows.
func (n *node) measureContent(t *testing.T, x sample) {
	status := n.status(t)
	x[destinations] = float64(len(status.Destinations))
	x[subscriptions] = float64(len(status.Subscriptions))
	x.addStore(t, n.content(t))
}

// content returns the broker's store without the garbage, by restoring a backup.
func (n *node) content(t *testing.T) store.Snapshot {
	file := filepath.Join(n.Dir(), "backup")
	binary := must.Get(broker.Binary())(t)
	out, err := exec.Command(binary, "backup", file, "--data-dir", n.Dir()).CombinedOutput()
	if err != nil {
		t.Fatalf("hopwire backup: %v\n%s", err, out)
	}
	restored := mem.New()
	stream := bytes.NewReader(must.Get(os.ReadFile(file))(t))
	must.Get(backup.Restore(t.Context(), stream, restored, backup.RestoreOptions{}))(t)
	must.OK(t, os.Remove(file))
	return must.Get(restored.Snapshot())(t)
}

func (x sample) addStore(t *testing.T, content store.Snapshot) {
	defer content.Close()
	for _, name := range must.Get(content.MetaNames())(t) {
		x[storedState] += float64(len(name) + len(must.Get(content.Meta(name))(t)))
	}
	lasting, ofVisitors := splitRecords(must.Get(store.AllRecords(content))(t))
	x[storedVisitors] = float64(len(ofVisitors))
	for _, r := range lasting {
		size := float64(len(r.Key) + len(r.Value))
		x[storedState] += size
		if isOfSubscriber(r.Key) {
			x[storedSubscribers] += size
		}
	}
	for _, h := range must.Get(content.Headers())(t) {
		x[storedState] += float64(len(h.Destination.Name))
		state := must.Get(content.Dedup(h.ID))(t)
		x[storedProducers] += float64(len(state.Producers))
		for _, peer := range state.Peers {
			x[storedDuplicates] += float64(len(peer.List))
		}
	}
}

func (n *node) data() string { return filepath.Join(n.Dir(), "data") }

func (n *node) measureDisk(t *testing.T, x sample) {
	n.Pause() // so that no file goes away
	defer n.Resume()
	must.OK(t, filepath.Walk(n.data(), func(_ string, info fs.FileInfo, err error) error {
		if err != nil {
			return err
		}
		if n.survives { // a start deletes the logs, so they only tell when the last one was
			x[disk] += float64(info.Size())
		}
		if filepath.Ext(info.Name()) != ".log" {
			x[diskData] += float64(info.Size())
		}
		return nil
	}))
}

// measureRestartOfCopy starts another process, without links, on what a crash would leave.
func (n *node) measureRestartOfCopy(t *testing.T) {
	o := n.options
	o.Connectors = nil
	twin := broker.New(t, n.Kind(), o)
	defer os.RemoveAll(twin.Dir())
	defer twin.Kill9()
	n.Pause()
	err := exec.Command("cp", "-a", n.data(), twin.Dir()).Run()
	n.Resume()
	must.OK(t, err)
	n.measureRestart(t, twin, func(_ context.Context, b *broker.Broker) bool {
		b.AwaitGreeting()
		return true
	})
}

func followsMaster(ctx context.Context, b *broker.Broker) bool {
	g, err := membership.View(ctx, b)
	return err == nil && g.Master != ""
}

// cleanStarts is the number of starts with nothing to replay in each sample.
const cleanStarts = 5

// measureRestart kills and starts b several times, and adds the times to the node's latest sample.
func (n *node) measureRestart(t *testing.T, b *broker.Broker,
	isUp func(context.Context, *broker.Broker) bool) {
	isSlave := b == n.Broker // otherwise b is a copy of n
	start := func() time.Duration {
		b.Kill9()
		began := b.Launch()
		wait.For(t, wait.Timeout, "a restart of "+n.label, func() (string, bool) {
			return "", isUp(t.Context(), b)
		})
		return time.Since(began)
	}
	x := n.samples[len(n.samples)-1]
	x[restart] = start().Seconds()
	awaitIdle(t, b.PID()) // or each later start would begin the same compaction again
	b.Kill9()

	// The speed of a virtual machine drifts by half within minutes, so a new broker starts in turn.
	young := broker.New(t, n.Kind(), options("young"))
	defer os.RemoveAll(young.Dir())
	starts := map[*quantity]func(){restartCPU: func() { start() }}
	if !isSlave { // a slave reads no history
		young.Launch()
		_, newHistory := awaitHistory(t, young)
		young.Kill9()
		path, ownHistory := awaitHistory(t, b)
		x[historyFile] = float64(len(ownHistory))
		startWith := func(content []byte) {
			b.Kill9()
			must.OK(t, os.WriteFile(path, content, 0o600))
			start()
		}
		starts[restartCPU] = func() { startWith(newHistory) }
		starts[restartWithHistory] = func() { startWith(ownHistory) }
	}
	var youngCPU time.Duration
	for range cleanStarts {
		young.Launch()
		young.AwaitGreeting()
		youngCPU += cpuOf(t, young.PID())
		young.Kill9()
		for q, start := range starts {
			start()
			x[q] += cpuOf(t, b.PID()).Seconds()
		}
	}
	for q := range starts {
		x[q] /= youngCPU.Seconds()
	}
}

// awaitHistory waits until a broker has written its history, and returns that file.
func awaitHistory(t *testing.T, b *broker.Broker) (path string, content []byte) {
	pattern := filepath.Join(b.Dir(), "data", "*", history.FileName)
	wait.For(t, wait.Timeout, "the history of "+b.Name(), func() (string, bool) {
		paths := must.Get(filepath.Glob(pattern))(t)
		if len(paths) == 1 {
			path = paths[0]
		}
		return fmt.Sprint(paths), path != ""
	})
	return path, must.Get(os.ReadFile(path))(t)
}

// awaitIdle waits until a process uses less than a tenth of a core.
func awaitIdle(t *testing.T, pid int) {
	const interval = 200 * time.Millisecond
	since, before := time.Now(), cpuOf(t, pid)
	wait.For(t, wait.Timeout, "the end of a start's background work", func() (string, bool) {
		elapsed, used := time.Since(since), cpuOf(t, pid)-before
		if elapsed >= interval {
			since, before = time.Now(), before+used
		}
		return fmt.Sprint(used, " of CPU in ", elapsed), elapsed >= interval && used < elapsed/10
	})
}

// cpuOf returns the processor time of a process's threads.
func cpuOf(t *testing.T, pid int) (sum time.Duration) {
	for _, file := range must.Get(filepath.Glob(fmt.Sprint("/proc/", pid, "/task/*/schedstat")))(t) {
		var ns time.Duration
		text, _ := os.ReadFile(file) // the thread may have ended
		_, _ = fmt.Sscan(string(text), &ns)
		sum += ns
	}
	return sum
}
