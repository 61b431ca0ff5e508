package deploy

import (
	"context"
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"time"

	"hopwire/internal/base/plural"
	"hopwire/internal/base/rungroup"
	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/cluster"
)

// clientWait is how long the clients get to reconnect after the last restart.
const clientWait = 15 * time.Second

// clientCounts has the numbers of connections to all hosts.
type clientCounts struct{ byUser, byConnector map[string]int }

// countClients leaves out a host that does not answer, because the counts only inform the operator.
func (d *deployment) countClients(ctx context.Context) clientCounts {
	c := clientCounts{byUser: map[string]int{}, byConnector: map[string]int{}}
	counts := map[string]map[string]int{"user": c.byUser, "connector": c.byConnector}
	line := regexp.MustCompile(`(?m)^ *(\d+) +"(user|connector)": (".*"),?$`)
	for _, h := range d.hosts {
		if h.status == nil || h.status.Waits != "" { // a slave would list its master's connections
			continue
		}
		var s script
		s.call("report_clients")
		r, _ := s.run(ctx, h.name, d.Timeout)
		for _, match := range line.FindAllSubmatch(r["clients"], -1) {
			var name string
			n, err := strconv.Atoi(string(match[1]))
			if err == nil && json.Unmarshal(match[3], &name) == nil {
				counts[string(match[2])][name] += n
			}
		}
	}
	return c
}

// awaitClients warns of each connector to which most clients have not come back. That is no
// failure, because a client may have ended by itself.
func (d *deployment) awaitClients(ctx context.Context, before clientCounts) {
	// The hosts of a mesh dial each other, and notJoined has waited for that.
	expected := cluster.Without(slices.Sorted(maps.Keys(before.byConnector)),
		[]string{"mesh", "vm", ""})
	for begun := time.Now(); len(expected) > 0; {
		if d.refreshAll(ctx) != nil {
			return
		}
		now := d.countClients(ctx)
		expected = slices.DeleteFunc(expected,
			func(name string) bool { return 2*now.byConnector[name] >= before.byConnector[name] })
		if time.Since(begun) > min(clientWait, d.Timeout) {
			for _, name := range expected {
				terminal.Fprintf(d.out, "warning: connector %s had %s before the restarts, and has %d now; if"+
					" its clients are locked out, run hopwire deploy --rollback %s\n", name,
					plural.Of(before.byConnector[name], "connection"), now.byConnector[name], d.Dir)
			}
			return
		}
		if len(expected) > 0 && rungroup.Sleep(ctx, 2*pollInterval) != nil {
			return
		}
	}
}
