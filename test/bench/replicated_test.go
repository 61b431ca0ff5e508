package bench

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"hopwire/client"
	"hopwire/test/bench/load"
	"hopwire/test/interop/broker"
	"hopwire/test/interop/membership"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

var (
	pause       = quantity{"longest pause", "ms"}
	rebuildTime = quantity{"time", "s"}
	rateLost    = quantity{"master's rate lost", "%"}
	memberRSS   = quantity{"member's peak RSS", "MB"}
	masterRSS   = quantity{"master's peak RSS", "MB"}
)

// replicatedRow is a case of the replicated store. A factor in its targets is over the faster peer.
type replicatedRow struct {
	row
	load load.Options // runs on each cluster, unless the row has an event
	// event runs only on Hopwire, once its queue has so many backlogs.
	event    func(m *members, queue string) samples
	backlogs int
}

var replicatedRows = []replicatedRow{
	{number: 80, title: "100 sends in flight",
		lines: []line{{rate, times(5), none}, {cpu, times(5), none}}, load: windowed},
	{number: 81, title: "one send at a time",
		lines: []line{{rate, times(2), none}, {cpu, none, none}}, load: synced},
	{number: 82, title: "kill -9 of the master, backlog of {backlog}",
		lines: []line{{pause, most(3000), none}}, event: (*members).kill, backlogs: 1},
	{number: 83, title: "a planned hand-over, backlog of {backlog}",
		lines: []line{{pause, most(500), none}}, event: (*members).handOver, backlogs: 1},
	{number: 84, title: "a member rebuilds {backlog} messages under the load of 80, once",
		lines: []line{{rateLost, most(50), none}, {memberRSS, none, none}, {masterRSS, none, none},
			{rebuildTime, none, none}}, event: (*members).rebuild, backlogs: 2},
}

// chooseReplicated returns the rows that a list selects, or nil if it names any other row.
func chooseReplicated(list string) (chosen []replicatedRow) {
	if list == "replicated" {
		return replicatedRows
	}
	words := strings.Split(list, ",")
	for _, r := range replicatedRows {
		if slices.Contains(words, fmt.Sprint(r.number)) {
			chosen = append(chosen, r)
		}
	}
	if len(chosen) < len(words) {
		return nil
	}
	return chosen
}

// replicatedTable measures some rows on three members, and on those of the named peers that
// replicate.
func (l *lab) replicatedTable(keys []string, rows []replicatedRow) {
	l.heading()
	m := l.startMembers(broker.Hopwire)
	all := []cluster{{l.title(broker.Hopwire), openWireTerms, m.aim}}
	if rows[0].event == nil {
		all = append(all, l.clusters(keys)...)
	}
	columns, notes := []string{"#", "case", "measure"}, ""
	for _, c := range all {
		columns = append(columns, c.name)
		notes += fmt.Sprintf("* %s: %s. %s\n", c.name, c.terms, l.verifySyncs(c.name, c.aim(synced)))
	}
	l.columns(append(columns, "target")...)
	stock, stored := "queue://"+l.name(), 0
	for _, r := range rows {
		if r.event == nil {
			l.printReplicated(r, l.compareClusters(r, all))
			continue
		}
		if missing := r.backlogs*l.backlog - stored; missing > 0 {
			o := m.aim(load.Options{Persistent: true, Window: 2000})
			o.Dest, stored = stock, stored+missing
			fmt.Fprintf(l.log, "%d messages were stored in %v\n", missing, l.fill(o, missing))
		}
		results := make([]samples, len(all))
		results[0] = r.event(m, strings.TrimPrefix(stock, "queue://"))
		fmt.Fprintf(l.log, "row %d: %v\n", r.number, results[0])
		l.printReplicated(r, results)
	}
	fmt.Fprint(l.out, "\n× is the factor by which Hopwire is better, and a target compares with the "+
		"faster peer. Clients connect to the process that leads their queue. CPU and syncs are those of "+
		"all three processes. A pause is between two confirmed sends of a failover: client. Rows 82 to "+
		"84 run only on Hopwire.\n\n", notes)
}

// compareClusters measures a load in alternating rounds, after one for warming up.
func (l *lab) compareClusters(r replicatedRow, clusters []cluster) []samples {
	all := make([]samples, len(clusters))
	for round := range l.rounds + 1 {
		for i, c := range clusters {
			f := l.runAimed(c.aim(r.load))
			if round > 0 {
				all[i] = append(all[i], f)
				fmt.Fprintf(l.log, "round %d, row %d, %-18s  %v\n", round, r.number, c.name, f)
			}
		}
	}
	return all
}

// printReplicated prints a row. The first samples are Hopwire's, and the others may be nil.
func (l *lab) printReplicated(r replicatedRow, all []samples) {
	var faster samples
	for _, s := range all[1:] {
		if s != nil && (faster == nil || s.median(rate) > faster.median(rate)) {
			faster = s
		}
	}
	r.title = strings.ReplaceAll(r.title, "{backlog}", thousands(r.backlogs*l.backlog))
	l.printBeside(r.row, all, faster)
}

// printBeside prints a row with a column for each broker. The first samples are Hopwire's, and the
// others may be nil. A factor in a target is over the reference, which may be nil too.
func (l *lab) printBeside(r row, all []samples, reference samples) {
	number, title := fmt.Sprint(r.number), r.title
	for _, each := range r.lines {
		q, verdict := each.quantity, ""
		ours := all[0].median(q)
		cells := []string{number, title, q.name, all[0].show(q)}
		for _, s := range all[1:] {
			text := ""
			if s != nil {
				text = s.show(q) + " ×" + digits(q.ratio(s.median(q), ours))
			}
			cells = append(cells, text)
		}
		if reference != nil {
			verdict = each.must.judge(q, reference.median(q), ours)
		} else if each.must.times == 0 {
			verdict = each.must.judge(q, 0, ours)
		}
		l.cells(append(cells, verdict)...)
		number, title = "", ""
	}
}

func (m *members) kill(queue string) (all samples) {
	for range m.rounds {
		master, _ := m.roles()
		all = append(all, m.longestPause(queue, master.Kill9))
		master.Launch()
	}
	return all
}

func (m *members) handOver(queue string) (all samples) {
	for range m.rounds {
		master, slave := m.roles()
		all = append(all, m.longestPause(queue, func() {
			if out, err := master.Members("transfer", slave.Member()); err != nil {
				m.t.Fatalf("%v: %s", err, out)
			}
			_, err := load.Greeted(m.step(), m.lab.aim(load.Options{}, slave))
			must.OK(m.t, err)
		}))
	}
	return all
}

// longestPause sends one message after another while an event replaces the master, and measures
// the longest time between two confirmations.
func (m *members) longestPause(queue string, event func()) figures {
	var urls []string
	for _, b := range m.all {
		urls = append(urls, b.URL())
	}
	ctx, cancel := context.WithCancel(m.step())
	conn, err := client.Dial(ctx, "failover:("+strings.Join(urls, ",")+")?maxReconnectDelay=10",
		client.WithErrorHandler(func(error) {}))
	must.OK(m.t, err)
	defer conn.Close(m.step())
	defer cancel()
	session, err := conn.Session(ctx, client.AutoAck)
	must.OK(m.t, err)
	p, err := session.Producer(ctx, client.Queue(queue))
	must.OK(m.t, err)
	var confirmed, longest atomic.Int64
	go func() {
		body := make([]byte, 1024)
		for last := time.Now(); p.Send(ctx, client.NewBytes(body)) == nil; last = time.Now() {
			longest.Store(max(longest.Load(), int64(time.Since(last))))
			confirmed.Add(1)
		}
	}()
	flowing := func() {
		goal := confirmed.Load() + 2 // the first may be from before
		wait.For(m.t, wait.Timeout, "confirmed",
			func() (string, bool) { return "", confirmed.Load() >= goal })
	}
	flowing()
	event()
	flowing()
	return figures{pause: millis(time.Duration(longest.Load()))}
}

// rebuild deletes the store of a slave, and keeps a load on the master until the slave votes again.
func (m *members) rebuild(string) samples {
	master, slave := m.roles()
	var before, during samples
	for range m.rounds {
		before = append(before, m.run(windowed, master))
	}
	slave.Kill9()
	must.OK(m.t, os.RemoveAll(slave.StoreDir()))
	began := slave.Launch()
	memberPeak, masterPeak := m.watchMemory(slave.PID()), m.watchMemory(master.PID())
	ctx := m.step()
	for whole := false; !whole; _, whole = membership.SeesWhole(ctx, slave, replicas) {
		must.OK(m.t, ctx.Err())
		o := m.lab.aim(windowed, master)
		o.Warm, o.Measure = 0, m.measure // without the pauses of lab.run, in which it would catch up
		r, err := load.Run(ctx, o)
		must.OK(m.t, err)
		during = append(during, figures{rate: r.Rate / 1e3})
	}
	return samples{{rebuildTime: time.Since(began).Seconds(), memberRSS: memberPeak(),
		masterRSS: masterPeak(), rateLost: 100 - 100*during.median(rate)/before.median(rate)}}
}

// watchMemory samples the memory of a process. The returned function ends that, and returns the
// peak in MB.
func (l *lab) watchMemory(pid int) func() float64 {
	ctx, cancel := context.WithCancel(l.t.Context())
	var sampling sync.WaitGroup
	var peak int64
	sampling.Go(func() {
		for tick := time.Tick(50 * time.Millisecond); ctx.Err() == nil; <-tick {
			peak = max(peak, load.Memory(pid))
		}
	})
	return func() float64 {
		cancel()
		sampling.Wait()
		return float64(peak) / 1e6
	}
}

func TestEveryReplicatedRowCanBeMeasured(t *testing.T) {
	need.Soak(t)
	need.Idle(t) // a load does not follow a master that is replaced unasked
	var out strings.Builder
	newLab(t, brief, &out, io.Discard).replicatedTable(nil, chooseReplicated("replicated"))
	for _, r := range replicatedRows {
		if strings.Count(out.String(), fmt.Sprintf("\n| %d |", r.number)) != 1 {
			t.Fatalf("row %d is not there once:\n%s", r.number, &out)
		}
	}
}

func TestReplicatedRowsAreChosenApartAndJudgedByTheFasterPeer(t *testing.T) {
	if chooseReplicated("") != nil || chooseReplicated("80,9") != nil {
		t.Error("other rows are taken for replicated ones")
	}
	var out strings.Builder
	newLab(t, brief, &out, io.Discard).printReplicated(chooseReplicated("84,80")[0], []samples{
		{{cpu: 100, rate: 20}}, {{cpu: 900, rate: 2}}, {{cpu: 400, rate: 4}}})
	const want = "| 80 | 100 sends in flight | rate | 20.0 k/s | 2.00 k/s ×10.0 | 4.00 k/s ×5.00 |" +
		" ×5 met |\n|  |  | CPU | 100 µs | 900 µs ×9.00 | 400 µs ×4.00 | ×5 **missed** |\n"
	if out.String() != want {
		t.Errorf("got\n%swant\n%s", &out, want)
	}
}
