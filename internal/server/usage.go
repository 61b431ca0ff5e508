package server

import (
	"context"
	"math"
	"slices"
	"time"

	"hopwire/internal/base/rungroup"
	"hopwire/internal/broker/inspect"
	"hopwire/internal/manage/operate"
	"hopwire/internal/netio/transport"
	"hopwire/internal/store/disk"
)

// This file completes the core's table of limits with the sockets and the disks.

// disks describes the file systems of the store and the temp store. It is read once, because a disk
// that hangs must not keep the broker from answering.
type disks struct {
	storeBytes, tempBytes int64 // the sizes; 0 if unknown
	areOne                bool
}

func (b *Broker) readDisks() (d disks) {
	if b.config.Persistence.Memory {
		return d
	}
	temp := b.config.Persistence.TempDirectory
	d.tempBytes = disk.Size(temp)
	if dir := b.DataFolder(); dir != "" {
		d.storeBytes = disk.Size(dir)
		// Other programs may write between the two questions.
		const tolerance = 1 << 20
		gap := disk.Free(dir) - disk.Free(temp)
		d.areOne = disk.Capacity(dir) == disk.Capacity(temp) && max(gap, -gap) < tolerance
	}
	return d
}

// readings returns the whole table.
func (mg *management) readings(u *inspect.Usage) []operate.Reading {
	rows := slices.Clone(u.Limits)
	refusals := map[string]transport.Refusals{} // by connector; "" has those for lack of files
	var all transport.Use
	for _, l := range mg.b.allListeners() {
		use := l.Use()
		if use.Maximum > 0 && use.Maximum < math.MaxInt32 {
			rows = append(rows, connectionRow(inspect.Limit{Kind: inspect.ConnectionsLimit,
				Subject: l.config.Name, Used: int64(use.Open), Limit: int64(use.Maximum)}, &use, u))
			refusals[l.config.Name] = use.AtMaximum
		}
		addUse(&all, &use)
	}
	if open, usable := transport.OpenFiles(); usable > 0 {
		rows = append(rows, connectionRow(inspect.Limit{Kind: inspect.OpenFilesLimit, Used: open,
			Limit: usable}, &all, u))
		refusals[""] = all.OutOfFiles
	}
	inspect.SortLimits(rows)

	var out []operate.Reading
	for i := range rows {
		r := operate.Reading{Limit: rows[i]}
		switch r.Kind {
		case inspect.ConnectionsLimit, inspect.OpenFilesLimit:
			r.Refused = refusals[r.Subject].Count
			r.LastRefused = refusals[r.Subject].Last
		case inspect.StoreDiskLimit:
			addOtherFiles(&r, mg.disks.storeBytes)
		case inspect.TempDiskLimit:
			// The temp store keeps more free than the store, which matters only while it is in use.
			if mg.disks.areOne && r.Backlog == 0 {
				continue
			}
			addOtherFiles(&r, mg.disks.tempBytes)
		}
		out = append(out, r)
	}
	return out
}

// addUse adds what a listener takes of the open files to a sum.
func addUse(sum, use *transport.Use) {
	sum.Open += use.Open
	if use.OfHost > sum.OfHost {
		sum.Host = use.Host
		sum.OfHost = use.OfHost
	}
	sum.OutOfFiles.Count += use.OutOfFiles.Count
	if use.OutOfFiles.Last.After(sum.OutOfFiles.Last) {
		sum.OutOfFiles.Last = use.OutOfFiles.Last
	}
}

// connectionRow adds the largest user to a row. The core knows users, and the addresses behind a
// balancer, but only of those that have logged in.
func connectionRow(l inspect.Limit, sockets *transport.Use, u *inspect.Usage) inspect.Limit {
	clients := u.Connections[l.Subject]
	l.Largest = clients.Largest
	if nameless := int64(sockets.Open) - clients.Count; nameless > clients.Largest.Used {
		l.Largest = inspect.Share{Name: "host " + sockets.Host, Used: int64(sockets.OfHost)}
	}
	if l.Largest.Used > 0 {
		l.Release = "close the connections that are not needed (hopwire list connections shows them)"
	}
	return l
}

func addOtherFiles(r *operate.Reading, diskBytes int64) {
	r.OtherBytes = max(0, diskBytes-r.Limit.Limit)
	r.Used += r.OtherBytes
	r.Limit.Limit += r.OtherBytes
}

// sampleUsage records the use of the limits, for trends and leaks, until ctx ends.
func (mg *management) sampleUsage(ctx context.Context) error {
	for {
		u, err := readLoop(ctx, mg.b, mg.b.core.Usage)
		if err == nil {
			mg.limits.Sample(mg.readings(&u), u.Holdings, time.Now())
			err = rungroup.Sleep(ctx, operate.SamplePeriod)
		}
		if err != nil {
			return nil //nolint:nilerr // the broker is stopping
		}
	}
}
