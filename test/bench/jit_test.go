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

// coldPercent is the share of CPU time in JIT compilation above which a JVM counts as cold.
const coldPercent = 15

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

// watchJIT runs a trial and adds a figure: the percentage of the long-lived brokers' CPU time that
// went to JIT compilation.
func (l *lab) watchJIT(t trial, k broker.Kind) figures {
	var pids []int
	for _, chain := range l.chains {
		pids = append(pids, chain[0].PID())
	}
	all, compilers := load.CPU(pids...), compiling(pids)
	f := t(l, k)
	f[jit] = 100 * float64(compiling(pids)-compilers) / float64(load.CPU(pids...)-all)
	return f
}

// printCold lists the rows in which the JVM was still cold, which favours the other broker.
func (l *lab) printCold(rows []row, k broker.Kind, all map[side]samples) {
	var cold []string
	for _, r := range rows {
		s := all[side{r.trial, k}]
		if _, watched := s[0][jit]; watched && s.median(jit) > coldPercent {
			cold = append(cold, fmt.Sprintf("%d (%.0f %%)", r.number, s.median(jit)))
		}
	}
	if len(cold) > 0 {
		fmt.Fprintf(l.out, "* Rows in which the JVM still used more than %d %% of its CPU to compile, "+
			"which more ROUNDS mend: %s.\n", coldPercent, strings.Join(cold, ", "))
	}
}
