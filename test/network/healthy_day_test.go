package network

import (
	"strings"
	"testing"

	"hopwire/internal/sim/script"
)

// day builds the script of a day, in steps of 45 s.
type day struct{ story }

const stepsPerHour = 80

func (d *day) begin() {
	d.add(`broker a
		<destinationPolicy><policyMap><policyEntries>
		<policyEntry queue="nightly" backlogWarningAge="93600000"/>
		</policyEntries></policyMap></destinationPolicy>`)
	d.add("sub a orders as Service work=1s prefetch=1")
	d.add("sub a topic://prices as Display work=1s prefetch=1")
	d.add("sub a batch as Job; run 1s; close Job")
}

func (d *day) step(n int) {
	d.add("send a batch; send a orders")
	switch n % (2 * stepsPerHour) {
	case 10: // a burst
		d.add("send a orders n=100; send a topic://prices n=100; send a nightly n=5")
	case 11, 50: // a deployment, once in the middle of that burst
		d.add("run 100ms; kill Service")
	case 13, 52:
		d.add("sub a orders as Service work=1s prefetch=1")
	}
	d.add("run 15s; attention a; run 29s; attention a")
	d.add("sub a batch as Job; run 1s; close Job")
}

func TestAHealthyDayHasNoWarning(t *testing.T) {
	t.Parallel()
	d := &day{story{played: script.New(script.Options{})}}
	d.begin()
	for n := range 24 * stepsPerHour {
		d.step(n)
		got, err := d.played.Play(d.String())
		if err != nil || strings.Contains(got, "warning") || strings.Contains(got, "critical") ||
			!strings.Contains(got, "notice queue://batch") {
			t.Fatalf("step %d:\n%s%v\nwant only notices, one of them for the batch job", n, got, err)
		}
		d.Reset()
	}
	d.add("sub a nightly as Night; run 1s; close Night; run 1s; attention a")
	d.prints(t, "nothing needs attention on a\n")
}
