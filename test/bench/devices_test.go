package bench

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"syscall"
	"testing"

	"hopwire/test/bench/load"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
)

// filesPerDevice leaves room for the files that Hopwire reserves for its store and bridges.
const filesPerDevice = 1.2

var devicePhases = [...]string{"MQTT devices connect and subscribe, each to its own wildcard",
	"then each publishes to a new topic and receives"}

// devices measures the CPU for each of n devices in each phase.
func (l *lab) devices(addr string, pid, n int) (phases []figures) {
	l.settle(pid)
	used := load.CPU(pid)
	must.OK(l.t, load.Devices(l.step(), addr, n, func() {
		l.settle(pid)
		now := load.CPU(pid)
		phases, used = append(phases, figures{cpuEach: micros(now-used) / float64(n)}), now
	}))
	return phases
}

// devicesBesideMosquitto runs devices on a new Hopwire and then on a new mosquitto.
func (l *lab) devicesBesideMosquitto(n int) (ours, theirs []figures) {
	program := need.Mosquitto(l.t, "mosquitto")
	b := l.mqttBroker(broker.Hopwire)
	b.Restart()
	ours = l.devices(fmt.Sprint("127.0.0.1:", b.PortOf("mqtt")), b.PID(), n)
	discard(b)
	i := slices.IndexFunc(peers, func(p peer) bool { return p.protocol == load.MQTT })
	m := l.startPeer(peers[i], program)
	theirs = l.devices(m.addr, m.pid, n)
	must.OK(l.t, syscall.Kill(m.pid, syscall.SIGKILL))
	return ours, theirs
}

// deviceScaling prints the cost of an MQTT device among n and among a tenth as many. It takes fewer
// if the limit of open files is too low.
func (l *lab) deviceScaling(wanted int) {
	var files syscall.Rlimit
	must.OK(l.t, syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files))
	must.OK(l.t, syscall.Setrlimit(syscall.RLIMIT_NOFILE, &files)) // so that mosquitto inherits it
	most := min(wanted, int(float64(min(files.Cur, 1<<20))/filesPerDevice)/500*500)
	fmt.Fprintln(l.out)
	l.columns("case", "devices", "CPU for each", "mosquitto", "of mosquitto's")
	for _, n := range []int{most / 10, most} {
		var ours, theirs [len(devicePhases)]samples
		for range l.rounds {
			a, b := l.devicesBesideMosquitto(n)
			fmt.Fprintf(l.log, "%d devices: %v, mosquitto %v\n", n, a, b)
			for i := range devicePhases {
				ours[i], theirs[i] = append(ours[i], a[i]), append(theirs[i], b[i])
			}
		}
		for i, title := range devicePhases {
			a, b := ours[i].median(cpuEach), theirs[i].median(cpuEach)
			l.cells(title, thousands(n), ours[i].show(cpuEach), theirs[i].show(cpuEach),
				cpuOfMosquitto.show(100*a/b))
		}
	}
	if most < wanted {
		fmt.Fprintf(l.out, "\nFor %s devices, raise `ulimit -Hn` to %.0f.\n", thousands(wanted),
			float64(wanted)*filesPerDevice)
	}
}

func TestDevicesCanBeMeasured(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	newLab(t, brief, &out, io.Discard).deviceScaling(20)
	if strings.Count(out.String(), "%") != 2*len(devicePhases) {
		t.Errorf("not two lines of each phase:\n%s", &out)
	}
}
