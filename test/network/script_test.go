package network

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"hopwire/internal/sim/script"
)

// TestNetworkScripts plays every script and compares its transcript.
func TestNetworkScripts(t *testing.T) {
	files, err := filepath.Glob("*/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatalf("no scripts here: %v", err)
	}
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.ToSlash(file), ".txt"), func(t *testing.T) {
			t.Parallel()
			s := script.New(script.Options{Capture: true})
			datadriven.RunTest(t, file, func(t *testing.T, d *datadriven.TestData) string {
				out, err := s.Play(Commands(d))
				if err != nil {
					d.Fatalf(t, "in this block, %v", err)
				}
				return out
			})
			for _, n := range s.World().Notes() {
				t.Errorf("the world notes: %s", n)
			}
		})
	}
}
