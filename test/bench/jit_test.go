package bench

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"hopwire/test/bench/load"
	"hopwire/test/interop/broker"
)

const (
	// coldPercent is the share of CPU time in JIT compilation above which a JVM counts as cold.
	coldPercent = 15
	// warmPercent is the share below which a warm-up ends.
	warmPercent = 5
	maxWarmUps  = 12
)

// compiling returns the CPU time used by the JIT compiler threads of the given processes.
func compiling(pids []int) (used time.Duration) {
	for _, pid := range pids {
		threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*", pid)) // the pattern is valid
		for _, thread := range threads {
			name, _ := os.ReadFile(thread + "/comm") // a thread may exit at any time
			if !strings.Contains(string(name), "CompilerThre") {
				continue
			}
			stat, _ := os.ReadFile(thread + "/schedstat")
			var own time.Duration
			if _, err := fmt.Sscan(string(stat), &own); err == nil {
				used += own
			}
		}
	}
	return used
}

// watchJIT runs a measurement and adds a figure: the percentage of the processes' CPU time that
// went to JIT compilation.
func watchJIT(pids []int, measure func() figures) figures {
	all, compilers := load.CPU(pids...), compiling(pids)
	f := measure()
	f[jit] = 100 * float64(compiling(pids)-compilers) / float64(load.CPU(pids...)-all)
	return f
}

// watched runs a trial, and watches the JIT compilers of the long-lived brokers.
func (l *lab) watched(t trial, k broker.Kind) figures {
	var pids []int
	for _, chain := range l.chains {
		pids = append(pids, chain[0].PID())
	}
	return watchJIT(pids, func() figures { return t(l, k) })
}

// warmUp repeats a watched measurement until a JVM has hardly compiled in two runs in a row, but at
// most maxWarmUps times. Other brokers get one short run.
func (l *lab) warmUp(jvm bool, measure func() figures) {
	if !jvm {
		l.unread(l.measure/4, func() { measure() })
		return
	}
	l.unread(2*l.measure, func() {
		for i, quiet := 0, 0; i < maxWarmUps && quiet < 2; i++ {
			f := measure()
			fmt.Fprintf(l.log, "warm-up %d  %v\n", i+1, f)
			if f[jit] < warmPercent {
				quiet++
			} else {
				quiet = 0
			}
		}
	})
}

// cold reports whether the samples are from a JVM that was still compiling.
func (s samples) cold() bool {
	_, watched := s[0][jit]
	return watched && s.median(jit) > coldPercent
}

// printCold lists the rows in which the JVM was still cold, which favours the other broker.
func (l *lab) printCold(rows []row, k broker.Kind, all map[side]samples) {
	var cold []string
	for _, r := range rows {
		if s := all[side{r.trial, k}]; s.cold() {
			cold = append(cold, fmt.Sprintf("%d (%.0f %%)", r.number, s.median(jit)))
		}
	}
	if len(cold) > 0 {
		fmt.Fprintf(l.out, "* Rows in which the JVM still used more than %d %% of its CPU to compile, "+
			"which more ROUNDS mend: %s.\n", coldPercent, strings.Join(cold, ", "))
	}
}
