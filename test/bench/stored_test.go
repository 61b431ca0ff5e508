package bench

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"hopwire/test/bench/load"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/must"
)

var (
	written     = quantity{"written", "bytes a byte"}
	fillBytes   = quantity{"fill, rate", megabytesPerSecond}
	drainBytes  = quantity{"drain, rate", megabytesPerSecond}
	cpuOfBytes  = quantity{"CPU to fill and drain", "ms/MB"}
	spaceLeft   = quantity{"disk space left", "%"}
	fillWritten = line{written, most(2.3), none}
	leftOver    = line{spaceLeft, most(10), none}
)

// bytesOfBacklog is the size of the rows with large bodies, for each message of BACKLOG.
const bytesOfBacklog = 2000

// storedRow is a case in which every message is written. A factor in its targets is over ActiveMQ.
type storedRow struct {
	row
	load    load.Options
	measure func(*lab, storing, load.Options) figures
	// start starts Hopwire on another store. The peers run only the rows without it.
	start func(*lab, broker.Kind) storing
}

var behindLines = []line{{rate, none, none}, {cpu, none, none}, {written, none, none}}

var storedRows = []storedRow{
	{number: 90, title: "{bytes} in bodies of 8 KiB, 20 queues", lines: []line{fillWritten,
		{fillBytes, none, none}, {drainBytes, none, none}, {cpuOfBytes, times(5), none}, leftOver},
		load:    load.Options{Size: 8 << 10, Lanes: 20, Prefetch: 100},
		measure: (*lab).fillAndDrain},
	{number: 91, title: "{bytes} in bodies of 64 KiB, 50 queues", lines: []line{fillWritten,
		{fillBytes, times(1.5), none}, {drainBytes, none, none}, {cpuOfBytes, times(3), none}, leftOver},
		load:    load.Options{Size: 64 << 10, Lanes: 50, Prefetch: 100},
		measure: (*lab).fillAndDrain},
	{number: 92, title: "{bytes} in bodies of 1 MiB, 4 queues", lines: []line{fillWritten,
		{fillBytes, none, none}, {drainBytes, none, none}, {cpuOfBytes, none, none}, leftOver},
		load:    load.Options{Size: 1 << 20, Lanes: 4, Prefetch: 4},
		measure: (*lab).fillAndDrain},
	{number: 93, title: "a consumer {backlog} behind", lines: behindLines,
		load: windowed, measure: (*lab).stayBehind},
	{number: 94, title: "the same, replicated", lines: behindLines,
		load: windowed, measure: (*lab).stayBehind, start: (*lab).storingGroup},
	{number: 95, title: "the same, PostgreSQL, without its CPU", lines: behindLines[:2],
		load: windowed, measure: (*lab).stayBehind, start: (*lab).storingDatabase},
}

// storing is a broker with an empty store.
type storing struct {
	addr string
	pids []int
	dir  string // which holds its store
	stop func()
}

func storingBroker(b *broker.Broker) storing {
	return storing{b.Addr(), []int{b.PID()}, b.Dir(), func() { discard(b) }}
}

func (l *lab) storingEmbedded(k broker.Kind) storing {
	b, _ := l.fresh(k)
	return storingBroker(b)
}

func (l *lab) storingDatabase(k broker.Kind) storing {
	return storingBroker(broker.Start(l.t, k, l.databaseOptions(postgreSQL, time.Minute)))
}

func (l *lab) storingGroup(k broker.Kind) storing {
	m := l.startMembers(k)
	o := m.aim(load.Options{})
	return storing{addr: o.ProducerAddr, pids: o.PIDs, stop: func() {
		for _, b := range m.all {
			discard(b)
		}
	}}
}

func (l *lab) storingPeer(p peer, program string) storing {
	r := l.startPeer(p, program)
	dir, err := os.Readlink(fmt.Sprintf("/proc/%d/cwd", r.pid))
	must.OK(l.t, err)
	return storing{r.addr, []int{r.pid}, dir, func() {
		must.OK(l.t, syscall.Kill(r.pid, syscall.SIGKILL))
		os.RemoveAll(filepath.Join(dir, "instance"))
	}}
}

// diskSpace returns the bytes that the files below a directory take.
func diskSpace(dir string) (bytes float64) {
	_ = filepath.WalkDir(dir, func(path string, _ fs.DirEntry, _ error) error {
		var stat syscall.Stat_t
		if syscall.Lstat(path, &stat) == nil { // a running broker deletes files
			bytes += float64(stat.Blocks) * 512
		}
		return nil
	})
	return bytes
}

// fillAndDrain stores a backlog, consumes all but the oldest message of each queue, and then waits
// for the planned time.
func (l *lab) fillAndDrain(s storing, o load.Options) figures {
	o.Persistent = true
	l.fill(o, 1)
	o.Keys, o.Selectors = 1, 1 // only the later messages match
	each := max(1, l.backlog*bytesOfBacklog/o.Size/o.Lanes)
	bytes := float64(each * o.Lanes * o.Size)

	l.settle(s.pids...)
	used, wrote := load.CPU(s.pids...), l.ioCounter("write_bytes", s.pids)
	f := figures{fillBytes: bytes / micros(l.fill(o, each))}
	peak := diskSpace(s.dir)
	f[drainBytes] = bytes / micros(l.drain(o, each))
	<-time.After(l.measure)
	f[spaceLeft] = 100 * diskSpace(s.dir) / peak
	f[cpuOfBytes] = millis(load.CPU(s.pids...)-used) / (bytes / 1e6)
	f[written] = (l.ioCounter("write_bytes", s.pids) - wrote) / bytes
	return f
}

// stayBehind stores a backlog, and then measures a producer and a consumer that keep its size.
func (l *lab) stayBehind(s storing, o load.Options) figures {
	stock := o
	stock.Window = 0
	l.fill(stock, l.backlog)
	o.Behind = true
	began, wrote := time.Now(), l.ioCounter("write_bytes", s.pids)
	f := l.runAimed(o)
	perSecond := (l.ioCounter("write_bytes", s.pids) - wrote) / time.Since(began).Seconds()
	f[written] = perSecond / (f[rate] * 1e3 * 1024)
	return f
}

// storedColumn is a kind of broker in the table of stored backlogs.
type storedColumn struct {
	name string
	// start returns false if the broker does not run a row.
	start func(storedRow) (storing, bool)
}

// storedColumns returns Hopwire, the base binary if there is one, and those of ActiveMQ and Artemis
// that are named. reference is ActiveMQ's position, or -1.
func (l *lab) storedColumns(keys []string) (all []storedColumn, reference int) {
	kinds := []broker.Kind{broker.Hopwire}
	if os.Getenv("HOPWIRE_BASE") != "" {
		kinds = append(kinds, broker.Base)
	}
	if slices.Contains(keys, broker.ActiveMQ.String()) {
		kinds = append(kinds, broker.ActiveMQ)
	}
	for _, k := range kinds {
		all = append(all, storedColumn{l.title(k), func(r storedRow) (storing, bool) {
			switch {
			case r.start == nil:
				return l.storingEmbedded(k), true
			case k.Real():
				return storing{}, false
			}
			return r.start(l, k), true
		}})
	}
	if p := peers[0]; slices.Contains(keys, p.key) {
		program, err := p.find()
		if err != nil {
			l.t.Fatalf("%s is not installed; run: %s", p.name, p.install)
		}
		all = append(all, storedColumn{p.name, func(r storedRow) (storing, bool) {
			if r.start != nil {
				return storing{}, false
			}
			return l.storingPeer(p, program), true
		}})
	}
	return all, slices.Index(kinds, broker.ActiveMQ)
}

// storedTable measures some rows on Hopwire and the named peers, one broker at a time.
func (l *lab) storedTable(keys []string, rows []storedRow) {
	l.heading()
	columns, reference := l.storedColumns(keys)
	names := []string{"#", "case", "measure"}
	for _, c := range columns {
		names = append(names, c.name)
	}
	l.columns(append(names, "target")...)
	for _, r := range rows {
		all := make([]samples, len(columns))
		for round := range l.rounds {
			for i, c := range columns {
				s, runs := c.start(r)
				if !runs {
					continue
				}
				o := l.aim(r.load)
				o.ProducerAddr, o.PIDs = s.addr, s.pids
				all[i] = append(all[i], r.measure(l, s, o))
				s.stop()
				fmt.Fprintf(l.log, "round %d, row %d, %-18s  %v\n", round+1, r.number, c.name, all[i][round])
			}
		}
		r.title = strings.NewReplacer("{backlog}", thousands(l.backlog),
			"{bytes}", thousands(l.backlog*bytesOfBacklog/1e6)+" MB").Replace(r.title)
		var theirs samples
		if reference >= 0 {
			theirs = all[reference]
		}
		l.printBeside(r.row, all, theirs)
	}
	fmt.Fprint(l.out, "\n× is the factor by which Hopwire is better, and a target compares with "+
		"ActiveMQ. Each broker is new. Disk space is measured MEASURE after the backlog is consumed, "+
		"beside that of the whole backlog.\n")
}

func TestMeasureStored(t *testing.T) {
	l := measuring(t)
	keys, err := choosePeers(*peersFlag)
	must.OK(t, err)
	rows := slices.DeleteFunc(slices.Clone(storedRows), func(r storedRow) bool {
		return *rowsFlag != "" && !slices.Contains(strings.Split(*rowsFlag, ","), fmt.Sprint(r.number))
	})
	if len(rows) == 0 {
		t.Fatalf("ROWS=%s: there are the rows 90 to 95", *rowsFlag)
	}
	l.storedTable(keys, rows)
}
