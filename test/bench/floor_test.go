package bench

import (
	"flag"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"strings"
	"testing"

	"hopwire/test/bench/load"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
)

var floorFlag = flag.String("floor", "", "a file with the address at which to serve the floor")

// floorPeer is load.ServeFloor, in a second process of this test binary.
var floorPeer = peer{name: "floor", protocol: load.Floor, persistent: true,
	version: `version (\S+)`, config: "127.0.0.1:{port}",
	prepare: func(_ *lab, cmd *exec.Cmd, config string) string {
		cmd.Args = append(cmd.Args, "-test.run=^TestServeFloor$", "-floor="+config)
		return ""
	}}

func TestServeFloor(t *testing.T) {
	need.Request(t, *floorFlag != "", "make bench TABLE=floor")
	addr, err := os.ReadFile(*floorFlag)
	must.OK(t, err)
	l, err := net.Listen("tcp", string(addr))
	must.OK(t, err)
	journal, err := os.Create(*floorFlag + ".journal")
	must.OK(t, err)
	t.Fatal(load.ServeFloor(l, journal))
}

func syncedOf(size int) load.Options {
	o := synced
	o.Size = size
	return o
}

// floorCases have persistent messages, whose senders wait for each confirmation.
var floorCases = []struct {
	title string
	load  load.Options
	fill  int // the number of messages of a case without a consumer, else 0
}{
	{"1 KiB, no consumer", synced, 2000}, // it comes first, so that the store is new
	{"1 KiB", synced, 0},
	{"1 KiB, 10 senders and 10 consumers", syncedCrowd, 0},
	{"64 KiB", syncedOf(64 << 10), 0},
	{"2 MB", syncedOf(2e6), 0},
	{"64 KiB, no consumer", syncedOf(64 << 10), 2000},
	{"2 MB, no consumer", syncedOf(2e6), 100},
}

// fillCost measures sends to a new queue, with the work that the broker defers.
func (l *lab) fillCost(r rival, o load.Options, n int) figures {
	l.settle(l.pids...)
	used := load.CPU(r.pid)
	took := l.fill(l.aim(r.load(o)), n)
	l.settle(r.pid)
	return figures{cpu: micros(load.CPU(r.pid)-used) / float64(n), rate: float64(n) / millis(took)}
}

// floorTable compares Hopwire, and the base binary if there is one, with the floor.
func (l *lab) floorTable() {
	l.heading()
	self, err := os.Executable()
	must.OK(l.t, err)
	floor := l.startPeer(floorPeer, self)
	rivals := append([]rival{floor}, l.rivals(nil, nil)...)
	l.columns("waiting sender", "broker", "CPU", "times the floor's", "rate")
	for _, c := range floorCases {
		all := make([]samples, len(rivals))
		for range 1 + l.rounds { // the first is the warm-up
			for i, r := range rivals {
				if c.fill > 0 {
					all[i] = append(all[i], l.fillCost(r, c.load, c.fill/l.shrink))
				} else {
					all[i] = append(all[i], l.run(r.load(c.load)))
				}
			}
		}
		least := all[0][1:].median(cpu)
		for i, r := range rivals {
			s := all[i][1:]
			l.cells(c.title, r.name, s.show(cpu), digits(s.median(cpu)/least), s.show(rate))
		}
	}
	fmt.Fprint(l.out, "\nThe floor writes every message. Hopwire does so only without a consumer.\n")
	fmt.Fprintf(l.out, "\n* floor: %s\n", l.verifySyncs(floor.name, l.aim(floor.load(synced))))
}

func TestMeasureFloor(t *testing.T) { measuring(t).floorTable() }

func TestTheFloorRunsEveryCaseAndSyncsWhatItConfirms(t *testing.T) {
	t.Parallel()
	need.Linux(t)
	var out strings.Builder
	newLab(t, brief, &out, io.Discard).floorTable()
	for _, c := range floorCases {
		if got := strings.Count(out.String(), "| "+c.title+" |"); got < 2 {
			t.Errorf("%q has %d lines, want one for the floor and one for Hopwire:\n%s", c.title, got, &out)
		}
	}
}
