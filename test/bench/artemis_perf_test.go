package bench

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"hopwire/test/bench/load"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/must"
)

// perfSample is an entry in the report of `artemis perf client`: a second of the run, or the
// summary, which comes last.
type perfSample struct {
	TimeMS        int64  `json:"time"`
	Received      int    `json:"received"`
	TotalReceived int    `json:"totalReceived"`
	Result        string `json:"result"`
}

// artemisPerf runs Artemis's load generator, which uses Qpid JMS. The rate is that of the second
// half of the run, because each run has a new JVM.
func (l *lab) artemisPerf(program string, r rival) figures {
	file := filepath.Join(l.t.TempDir(), "report.json")
	cmd := exec.CommandContext(l.step(), program, "perf", "client", "--silent", "--json", file,
		"--protocol", "AMQP", "--url", "amqp://"+r.addr, "--persistent", "--message-size", "65536",
		"--duration", fmt.Sprint(int(l.measure/time.Second)), "queue://"+l.name())
	l.settle(l.pids...)
	used := load.CPU(r.pid)
	said, err := cmd.CombinedOutput()
	if err != nil {
		l.t.Fatalf("artemis perf client on %s: %v\n%s", r.name, err, said)
	}
	l.settle(r.pid)
	used = load.CPU(r.pid) - used

	text, err := os.ReadFile(file)
	must.OK(l.t, err)
	var report []perfSample
	must.OK(l.t, json.Unmarshal(text, &report))
	if len(report) < 3 || report[len(report)-1].Result != "success" {
		l.t.Fatalf("artemis perf client on %s has failed, or MEASURE is below 4s:\n%s", r.name, said)
	}
	seconds, summary := report[:len(report)-1], report[len(report)-1]
	half, received := len(seconds)/2, 0
	for _, s := range seconds[half:] {
		received += s.Received
	}
	tookMS := seconds[len(seconds)-1].TimeMS - seconds[half-1].TimeMS
	return figures{cpu: micros(used) / float64(summary.TotalReceived),
		operations: 1000 * float64(received) / float64(tookMS)}
}

func (l *lab) amqpRival(k broker.Kind) rival {
	b := l.withScheme("amqp", k)
	addr := fmt.Sprint("127.0.0.1:", b.PortOf("amqp"))
	return rival{peer{name: titleOf(b), jvm: k.Real()}, addr, b.PID()}
}

// TestMeasureArtemisPerf compares the brokers under a load that this project has not written.
func TestMeasureArtemisPerf(t *testing.T) {
	l := measuring(t)
	p := peerOf("artemis")
	program, err := p.find()
	if err != nil {
		t.Fatalf("%s is not installed; run: %s", p.name, p.install)
	}
	l.heading()
	rivals := []rival{l.amqpRival(broker.Hopwire), l.amqpRival(broker.ActiveMQ6),
		l.startPeer(p, program)}
	all := make([]samples, len(rivals))
	for round := range 1 + l.rounds {
		for i, r := range rivals {
			f := watchJIT([]int{r.pid}, func() figures { return l.artemisPerf(program, r) })
			fmt.Fprintf(l.log, "round %d, %-18s  %v\n", round, r.name, f)
			if round > 0 { // the first is the warm-up
				all[i] = append(all[i], f)
			}
		}
	}
	l.columns("#", "case", "measure", rivals[0].name, rivals[1].name, rivals[2].name)
	l.printCase("", "artemis perf client, AMQP, persistent, 64 KiB, one send at a time", all,
		cpu, operations)
	fmt.Fprint(l.out, "\n", factorLegend, "\n")
}
