package report

import (
	"bytes"
	"context"
	"fmt"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"runtime/pprof"
	"strings"
	"time"

	"hopwire/internal/base/rungroup"
	"hopwire/internal/manage"
)

// This file makes the files about the process. None needs the loop. Profiles have the names of
// functions and counts, and nothing of the memory's content.

// process is the content of process.json.
type process struct {
	Version  string            `json:"version"`
	Commit   string            `json:"commit,omitempty"`
	Go       string            `json:"go"`
	Platform string            `json:"platform"`
	CPUs     int               `json:"cpus"`
	Time     time.Time         `json:"time"`
	Presence *manage.Presence  `json:"presence"`
	Runtime  map[string]uint64 `json:"runtime"` // by the names of package runtime/metrics
}

func (s *Source) process(context.Context) ([]byte, error) {
	p := process{Version: s.Version, Go: runtime.Version(), CPUs: runtime.NumCPU(),
		Platform: runtime.GOOS + "/" + runtime.GOARCH, Time: time.Now(),
		Presence: s.Subject.Presence(), Runtime: runtimeCounts()}
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, setting := range info.Settings {
			if setting.Key == "vcs.revision" {
				p.Commit = setting.Value
			}
		}
	}
	return indented(&p)
}

func runtimeCounts() map[string]uint64 {
	var samples []metrics.Sample
	for _, d := range metrics.All() {
		if d.Kind == metrics.KindUint64 && !strings.HasPrefix(d.Name, "/godebug/") {
			samples = append(samples, metrics.Sample{Name: d.Name})
		}
	}
	metrics.Read(samples)
	counts := map[string]uint64{}
	for _, s := range samples {
		counts[s.Name] = s.Value.Uint64()
	}
	return counts
}

func goroutines(context.Context) ([]byte, error) {
	// The form of a panic would stop the broker while it is written, and show functions' arguments.
	const groupedText = 1
	computing.Lock()
	defer computing.Unlock()
	var out bytes.Buffer
	err := pprof.Lookup("goroutine").WriteTo(&out, groupedText)
	return out.Bytes(), err
}

func heapProfile(context.Context) ([]byte, error) {
	computing.Lock()
	defer computing.Unlock()
	runtime.GC() // the profile is that of the last collection
	var out bytes.Buffer
	err := pprof.WriteHeapProfile(&out)
	return out.Bytes(), err
}

func cpuProfile(ctx context.Context, length time.Duration) ([]byte, error) {
	var out bytes.Buffer
	if err := pprof.StartCPUProfile(&out); err != nil {
		return nil, fmt.Errorf("%w; a process makes one profile at a time", err)
	}
	err := rungroup.Sleep(ctx, length)
	pprof.StopCPUProfile()
	return out.Bytes(), err
}
