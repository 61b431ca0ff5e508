package bench

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"
	"time"

	"hopwire/test/interop/broker"
)

// jvmWarmUp is the length of a group's warm-up round on a JVM, as a multiple of one load's
// duration. It does not depend on how many rows are selected.
const jvmWarmUp = 10

// choose returns the rows selected by a list of row numbers and group names. An empty list selects
// all rows.
func choose(list string) (chosen []group, err error) {
	if list == "" {
		return groups, nil
	}
	words := strings.Split(list, ",")
	var names, numbers []string
	for _, g := range groups {
		part := group{name: g.name, fresh: g.fresh}
		names = append(names, g.name)
		for _, r := range g.rows {
			number := fmt.Sprint(r.number)
			numbers = append(numbers, number)
			if slices.Contains(words, g.name) || slices.Contains(words, number) {
				part.rows = append(part.rows, r)
			}
		}
		if len(part.rows) > 0 {
			chosen = append(chosen, part)
		}
	}
	for _, word := range words {
		if !slices.Contains(names, word) && !slices.Contains(numbers, word) {
			return nil, fmt.Errorf("no row %q; there are 1 to %d, and the groups %s", word,
				len(numbers), strings.Join(names, ", "))
		}
	}
	return chosen, nil
}

// withoutTargets returns a copy of the rows without their targets, for comparing two Hopwire
// builds. The targets are relative to ActiveMQ.
func withoutTargets(chosen []group) []group {
	chosen = slices.Clone(chosen)
	for i := range chosen {
		rows := slices.Clone(chosen[i].rows)
		for j, r := range rows {
			rows[j].lines = nil
			for _, each := range r.lines {
				rows[j].lines = append(rows[j].lines, line{quantity: each.quantity})
			}
		}
		chosen[i].rows = rows
	}
	return chosen
}

// distinct returns the first row of each trial.
func (g group) distinct() (rows []row) {
	for _, r := range g.rows {
		if !slices.ContainsFunc(rows, func(o row) bool { return o.trial == r.trial }) {
			rows = append(rows, r)
		}
	}
	return rows
}

// side is a trial on one kind of broker.
type side struct {
	trial *trial
	kind  broker.Kind
}

// table measures some groups on two kinds of broker, and prints their rows.
func (l *lab) table(chosen []group, theirs, ours broker.Kind) {
	l.heading()
	kinds := slices.Compact([]broker.Kind{theirs, ours})
	all := map[side]samples{}
	var rows []row
	for _, g := range chosen {
		began := time.Now()
		if !g.fresh && theirs != ours {
			l.warm(g.distinct(), kinds)
		}
		l.play(g, kinds, all)
		rows = append(rows, g.rows...)
		fmt.Fprintf(l.log, "group %s took %v\n\n", g.name, time.Since(began).Round(time.Second))
	}
	fmt.Fprintln(l.log, "last, the brokers' versions are read and their syncs counted")
	slices.SortFunc(rows, func(a, b row) int { return a.number - b.number })
	l.columns("#", "case", "measure", l.title(theirs), l.title(ours), "ratio", "must", "goal")
	for _, r := range rows {
		l.printRow(r, all[side{r.trial, theirs}], all[side{r.trial, ours}])
	}
	fmt.Fprintln(l.out)
	l.printCold(rows, theirs, all)
	for _, k := range kinds {
		l.printLate(rows, k, all)
		l.checkSyncs(k)
	}
}

// printLate names the rows in which a broker did not deliver at the fixed rate in some round. Their
// latency is that of a backlog.
func (l *lab) printLate(rows []row, k broker.Kind, all map[side]samples) {
	late := func(f figures) bool {
		percent, paced := f[ofOffered]
		return paced && math.Abs(percent-100) > 5 // above 100 it was catching up
	}
	for _, r := range rows {
		if slices.ContainsFunc(all[side{r.trial, k}], late) {
			fmt.Fprintf(l.out, "* Row %d: %s fell behind the rate; repeat it on a quiet machine.\n",
				r.number, l.title(k))
		}
	}
}

// warm runs the warm-up round, whose results are discarded.
func (l *lab) warm(rows []row, kinds []broker.Kind) {
	for _, r := range rows {
		for _, k := range kinds {
			if loads := fullSpeed[r.trial]; loads != nil {
				for _, t := range loads {
					l.warmUp(k.Real(), func() figures { return l.watched(t, k) })
				}
				l.unread(l.measure, func() { (*r.trial)(l, k) })
				continue
			}
			d := l.measure / 4
			if k.Real() || r.trial == beside {
				d = jvmWarmUp * l.measure / time.Duration(len(rows))
			}
			if r.trial == beside {
				d /= 3 // this trial runs three loads, each involving a JVM
			}
			l.unread(d, func() { (*r.trial)(l, k) })
		}
	}
}

func (l *lab) play(g group, kinds []broker.Kind, all map[side]samples) {
	for round := range l.rounds {
		for _, r := range g.distinct() {
			for _, k := range kinds {
				var f figures
				if k.Real() && !g.fresh {
					f = l.watched(*r.trial, k)
				} else {
					f = (*r.trial)(l, k)
				}
				s := side{r.trial, k}
				all[s] = append(all[s], f)
				fmt.Fprintf(l.log, "round %d, row %2d, %-8s  %v\n", round+1, r.number, k, f)
			}
		}
	}
}

// title returns the display name of a kind of broker. ActiveMQ's version is read from its log.
func (l *lab) title(k broker.Kind) string {
	if k.Real() {
		return titleOf(l.chain(k)[0])
	}
	return ownTitles[k]
}

var ownTitles = map[broker.Kind]string{broker.Hopwire: "Hopwire", broker.Base: "base"}

func titleOf(b *broker.Broker) string {
	if !b.Kind().Real() {
		return ownTitles[b.Kind()]
	}
	return regexp.MustCompile(`ActiveMQ \d[\d.]+`).FindString(b.Log(1 << 30))
}

func (l *lab) printRow(r row, theirs, ours samples) {
	number := fmt.Sprint(r.number)
	title := strings.ReplaceAll(r.title, "{backlog}", thousands(l.backlog))
	for _, each := range r.lines {
		q := each.quantity
		a, b, ratio := theirs.median(q), ours.median(q), ""
		if a > 0 && b > 0 {
			ratio = "×" + digits(q.ratio(a, b))
		}
		l.cells(number, title, q.name, theirs.show(q), ours.show(q), ratio,
			each.must.judge(q, a, b), each.goal.judge(q, a, b))
		number, title = "", ""
	}
}
