// Package report makes the archive of hopwire report.
//
// Collect runs in a broker, and returns the files about its process. WriteArchive runs in the
// command, and joins the files of several processes. A report is wanted most when a broker is
// unwell, so a file that waits for the broker holds up no other, and a file that cannot be made is
// listed with the reason.
//
// A report is meant to be passed on. It has no secret and no message body.
package report

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"hopwire/internal/base/rungroup"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
)

// Timeout is how long Collect waits for the files, after the time of the CPU profile.
const Timeout = 10 * time.Second

// Source is a broker in any role.
type Source struct {
	Subject operate.Subject
	Version string
	// History is nil if the broker keeps none.
	History func(context.Context, operate.HistoryQuery) (*operate.History, error)
	Events  []operate.Event
	// Settings are finished files, without secrets.
	Settings []operate.ReportFile
	Log      *slog.Logger // records who has asked
}

// part makes one file.
type part struct {
	name string
	make func(context.Context) ([]byte, error)
}

// Collect returns a broker's files within cpu and Timeout. cpu is the length of the CPU profile.
func Collect(ctx context.Context, s *Source, cpu time.Duration) *operate.Report {
	parts := []part{{"process.json", s.process}, {"status.json", s.status},
		{"findings.json", s.findings}, {"log.txt", s.log}, {"goroutines.txt", goroutines},
		{"heap.pprof", heapProfile}}
	if s.History != nil {
		parts = append(parts, part{"history.json", s.history})
	}
	if cpu > 0 {
		parts = append(parts, part{"cpu.pprof", func(ctx context.Context) ([]byte, error) {
			return cpuProfile(ctx, cpu)
		}})
	}
	ctx, cancel := context.WithTimeout(ctx, cpu+Timeout)
	defer cancel()
	// Nothing waits for this group: a lock, a disk or the log's reader may hold a goroutine for ever.
	g := rungroup.New(ctx)
	g.Go("log of a report", func(ctx context.Context) error {
		s.Log.Info("report requested", "by", manage.Operator(ctx))
		return nil
	})
	files := makeAll(g, parts, fmt.Sprintf("no answer within %v; goroutines.txt shows where the"+
		" broker waits", cpu+Timeout))
	return &operate.Report{Files: append(files, s.Settings...)}
}

// makeAll returns a file for each part. Those that are unfinished when g stops have the error late.
func makeAll(g *rungroup.Group, parts []part, late string) []operate.ReportFile {
	type result struct {
		index int
		file  operate.ReportFile
	}
	files := make([]operate.ReportFile, len(parts))
	results := make(chan result, len(parts))
	for i, p := range parts {
		files[i] = operate.ReportFile{Name: p.name, Error: late}
		g.Go(p.name, func(ctx context.Context) error {
			switch data, err := p.make(ctx); {
			case err == nil:
				results <- result{i, operate.ReportFile{Name: p.name, Data: data}}
			case ctx.Err() == nil:
				results <- result{i, operate.ReportFile{Name: p.name, Error: err.Error()}}
			}
			return nil
		})
	}
	for range parts {
		select {
		case r := <-results:
			files[r.index] = r.file
		case <-g.Context().Done():
			return files
		}
	}
	return files
}

// computing is held for the work of a report that keeps a processor busy. Side by side, that work
// would take all processors of a small machine from the broker's loop. Its holder must not wait for
// the broker, a disk or the network.
var computing sync.Mutex

func indented[T any](value *T) ([]byte, error) {
	computing.Lock()
	defer computing.Unlock()
	data, err := json.MarshalIndent(value, "", "  ")
	return append(data, '\n'), err
}
