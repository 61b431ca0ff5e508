package deploy

import (
	"context"
	"io"
	"maps"
	"slices"
	"strings"

	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/cluster"
)

// History prints the deployments that the hosts keep, oldest first.
func History(ctx context.Context, out io.Writer, c *cluster.Cluster, o Options) error {
	d, err := newDeployment(out, c, o)
	if err == nil {
		err = d.surveyAll(ctx)
	}
	if err != nil {
		return err
	}
	var all []*record
	for _, h := range d.hosts {
		all = append(all, h.records...)
		if h.current != nil { // the host may have lost its other records
			all = append(all, h.current)
		}
	}
	slices.SortFunc(all, compareRecords)
	for _, r := range slices.CompactFunc(all, func(a, b *record) bool { return a.ID == b.ID }) {
		terminal.Fprintf(out, "%s%s\n", r, d.whereabouts(r))
		for _, change := range r.Changes {
			terminal.Fprintf(out, "  %s\n", change)
		}
	}
	for _, h := range d.hosts {
		if h.current == nil {
			terminal.Fprintf(out, "%s has no record of a deployment\n", h.name)
			continue
		}
		for _, name := range slices.Sorted(maps.Keys(h.current.Files)) {
			if h.recordWith(name) == nil {
				terminal.Fprintf(out, "%s was changed on %s after deployment %d\n", h.pathOf(name), h.name,
					h.current.Number)
			}
		}
	}
	return nil
}

// whereabouts says on which hosts a deployment runs, has failed, or is unfinished.
func (d *deployment) whereabouts(r *record) string {
	byState := map[string][]string{}
	for _, h := range d.hosts {
		switch kept := h.record(r.ID); {
		case h.runs(r):
			byState["runs"] = append(byState["runs"], h.name)
		case kept == nil:
		case kept.state == stateFailed:
			byState["failed"] = append(byState["failed"], h.name)
		case kept.state == "":
			byState["unfinished"] = append(byState["unfinished"], h.name)
		}
	}
	var text strings.Builder
	for _, state := range []string{"runs", "failed", "unfinished"} {
		if hosts := byState[state]; len(hosts) > 0 {
			text.WriteString("; " + state + " on " + strings.Join(hosts, ", "))
		}
	}
	return text.String()
}
