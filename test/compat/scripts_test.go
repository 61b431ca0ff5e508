package compat

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"hopwire/internal/sim/generate"
	"hopwire/internal/sim/script"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/released"
	"hopwire/test/network"
)

func TestMain(m *testing.M) {
	debug.SetGCPercent(generate.GCPercent)
	m.Run()
}

func TestTheScriptsOfTheLastReleaseKeepTheirTranscripts(t *testing.T) {
	listed := readDifferences(t)
	scripts := releasedScripts(t)
	for name, digest := range listed {
		if _, isScript := scripts[name]; !isScript && digest != noDigest {
			t.Errorf("%s: release %s has no script %s", differencesFile, released.Version, name)
		}
	}
	for name, text := range scripts {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			report, digest := play(t, text)
			switch {
			case digest == listed[name]:
			case report == "":
				t.Errorf("the transcript is that of the release; remove its line from %s", differencesFile)
			default:
				t.Errorf("%s\nRestore the release's result. If there is a good reason for the new one, %s"+
					" needs this line:\n%s %s REASON: WHY", report, differencesFile, name, digest)
			}
		})
	}
}

// releasedScripts reads the last release's scripts, by their names, from the repository's history.
func releasedScripts(t *testing.T) map[string]string {
	t.Helper()
	scripts := map[string]string{}
	git := exec.CommandContext(t.Context(), "git", "archive", released.Commit+":test/network")
	git.Dir = need.Commit(t, released.Commit)
	archive := tar.NewReader(bytes.NewReader(must.Get(git.Output())(t)))
	for {
		file, err := archive.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		must.OK(t, err)
		if name, isScript := strings.CutSuffix(file.Name, ".txt"); isScript &&
			strings.Count(name, "/") == 1 {
			scripts[name] = string(must.Get(io.ReadAll(archive))(t))
		}
	}
	if len(scripts) == 0 {
		t.Fatalf("release %s has no scripts", released.Version)
	}
	return scripts
}

// play plays a script, and describes the blocks whose output differs. The digest stands for the new
// output, so that a listed script cannot change again unnoticed. Both are "" if nothing differs.
func play(t *testing.T, text string) (report, digest string) {
	s := script.New(script.Options{Capture: true})
	var description, transcript strings.Builder
	hasFailed := false
	datadriven.RunTestFromString(t, text, func(t *testing.T, d *datadriven.TestData) string {
		if hasFailed {
			return d.Expected
		}
		commands := network.Commands(d)
		out, err := s.Play(commands)
		if err != nil {
			// The script uses a word that this tree lacks, so its later blocks mean nothing.
			out = fmt.Sprintln("error:", err)
			hasFailed = true
		}
		if strings.TrimSuffix(out, "\n") != strings.TrimSuffix(d.Expected, "\n") {
			fmt.Fprintf(&description, "\n%s\n---- the release:\n%s---- this tree:\n%s", commands,
				d.Expected, out)
			fmt.Fprintf(&transcript, "%s\n%s", d.Pos, out)
		}
		return d.Expected
	})
	for _, note := range s.World().Notes() {
		t.Errorf("the world notes: %s", note)
	}
	if description.Len() == 0 {
		return "", ""
	}
	sum := sha256.Sum256([]byte(transcript.String()))
	return description.String(), fmt.Sprintf("%x", sum[:4])
}
