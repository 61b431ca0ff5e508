package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"hopwire/internal/base/plural"
	"hopwire/internal/base/rungroup"
	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/command"
	"hopwire/internal/cli/target"
	"hopwire/internal/manage/operate"
	"hopwire/internal/manage/report"
)

// reportCommand is hopwire report.
type reportCommand struct {
	File string        `arg:"" optional:"" help:"@reportFile"`
	CPU  time.Duration `name:"cpu" default:"5s" help:"Profile the CPU for this long, from 0 to 1m."`
	target.Flags
}

// Run writes the archive. It succeeds if any broker has answered.
func (c *reportCommand) Run(ctx context.Context, s *command.Streams) error {
	path := cmp.Or(c.File, time.Now().Format("hopwire-report-20060102-150405.zip"))
	if err := c.checkArguments(path, s); err != nil {
		return err
	}
	brokers, err := c.FindAll(ctx)
	if err != nil {
		return err
	}
	var folders []report.Folder
	var failures []error
	write := func(w io.Writer) error {
		folders = collectReports(ctx, reportRequests(brokers, c.CPU))
		for _, f := range folders {
			if f.Err != nil {
				failures = append(failures, f.Err)
			}
		}
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case len(failures) == len(folders):
			return errors.Join(failures[:len(brokers)]...) // the others were asked through these
		}
		return report.WriteArchive(w, about(), folders)
	}
	out := s.Out
	if path == standardStream {
		out = s.Err
		path = "standard output"
		err = write(s.Out)
	} else {
		err = writeAtomically(path, write)
	}
	if err != nil {
		return err
	}
	for _, line := range report.Missing(folders) {
		terminal.Fprintln(out, line)
	}
	terminal.Fprintf(out, "wrote the report of %s to %s\n",
		plural.Of(len(folders)-len(failures), "broker"), path)
	return nil
}

func (c *reportCommand) checkArguments(path string, s *command.Streams) error {
	if c.CPU < 0 || c.CPU > operate.MaxReportCPU {
		return command.UsageError("--cpu must be from 0 to 1m")
	}
	if path == standardStream {
		if command.IsTerminal(s.Out) && !isNull(s.Out) {
			return command.UsageError("a report is a zip archive; redirect the output, or name a file")
		}
		return nil
	}
	if info, err := os.Lstat(path); err == nil && info.Size() > 0 {
		return command.UsageError(path + " exists; name another file")
	}
	return nil
}

// reportRequest asks a broker for its own report, or for that of another member.
type reportRequest struct {
	name   string
	broker *target.Broker
	query  operate.ReportQuery
}

// reportRequests returns a request for each broker, and then one for each other member of their
// groups.
func reportRequests(brokers []*target.Broker, cpu time.Duration) (all []reportRequest) {
	for i, a := range brokers {
		r := reportRequest{name: a.Name, broker: a, query: operate.ReportQuery{CPU: cpu}}
		switch {
		case a.Presence != nil && a.Presence.Group != nil:
			r.name += " at " + a.Presence.Group.Address
		case a.PID != 0:
			r.name += fmt.Sprintf(" pid %d", a.PID)
		}
		sharesProcess := func(b *target.Broker) bool { return b.URL == a.URL && b.PID == a.PID }
		if slices.ContainsFunc(brokers[:i], sharesProcess) {
			r.query.CPU = 0 // the first broker's profile covers the process
		}
		all = append(all, r)
	}
	for _, a := range brokers {
		if a.Presence == nil || a.Presence.Group == nil {
			continue
		}
		for _, m := range a.Presence.Group.Members {
			name := a.Name + " at " + m.Address
			if !slices.ContainsFunc(all, func(r reportRequest) bool { return r.name == name }) {
				all = append(all, reportRequest{name, a, operate.ReportQuery{CPU: cpu, Member: m.Address}})
			}
		}
	}
	return all
}

// collectReports makes all requests at once, so that the profiles cover the same seconds.
func collectReports(ctx context.Context, requests []reportRequest) []report.Folder {
	folders := make([]report.Folder, len(requests))
	g := rungroup.New(ctx)
	defer g.Stop()
	for i, r := range requests {
		folders[i] = report.Folder{Name: r.name, Err: r.broker.Err}
		if r.broker.Err != nil {
			continue
		}
		g.Go("report", func(ctx context.Context) error {
			answer, err := r.broker.Report(ctx, r.query)
			folders[i].Err = err
			if err == nil {
				folders[i].Files = answer.Files
			}
			return nil
		})
	}
	_ = g.Wait() // the folders have the errors
	return folders
}
