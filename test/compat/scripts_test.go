package compat

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"maps"
	"os/exec"
	"runtime/debug"
	"slices"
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

type release struct{ version, commit string }

// played are the releases whose scripts are played.
var played = []release{
	{released.PreviousVersion, released.PreviousCommit},
	{released.LastVersion, released.LastCommit},
}

func TestMain(m *testing.M) {
	debug.SetGCPercent(generate.GCPercent)
	m.Run()
}

// releasedScript is a script as one or more releases have it.
type releasedScript struct{ name, text string }

func TestTheScriptsOfReleasesKeepTheirTranscripts(t *testing.T) {
	listed := readDifferences(t)
	versions := map[releasedScript][]string{}
	unknown := maps.Clone(listed)
	for _, r := range played {
		for _, s := range scriptsOf(t, r) {
			versions[s] = append(versions[s], r.version)
			delete(unknown, subject{r.version, s.name})
		}
	}
	for s, digest := range unknown {
		if digest != noDigest {
			t.Errorf("%s: release %s has no script %s", differencesFile, s.release, s.name)
		}
	}
	for s, versions := range versions {
		t.Run(s.name+"/"+strings.Join(versions, ","), func(t *testing.T) {
			t.Parallel()
			report, digest := play(t, s.text)
			isListed := func(version string) bool { return listed[subject{version, s.name}] == digest }
			switch {
			case !slices.ContainsFunc(versions, func(v string) bool { return !isListed(v) }):
			case report == "":
				t.Errorf("the transcript is that of the release; remove its line from %s", differencesFile)
			default:
				t.Errorf("%s\nRestore the release's result. If there is a good reason for the new one, %s"+
					" needs this line:\n%s %s %s REASON: WHY", report, differencesFile,
					strings.Join(versions, ","), s.name, digest)
			}
		})
	}
}

// scriptsOf reads a release's scripts from the repository's history.
func scriptsOf(t *testing.T, r release) (scripts []releasedScript) {
	t.Helper()
	git := exec.CommandContext(t.Context(), "git", "archive", r.commit+":test/network")
	git.Dir = need.Commit(t, r.commit)
	archive := tar.NewReader(bytes.NewReader(must.Get(git.Output())(t)))
	for {
		file, err := archive.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		must.OK(t, err)
		if name, isScript := strings.CutSuffix(file.Name, ".txt"); isScript &&
			strings.Count(name, "/") == 1 {
			scripts = append(scripts, releasedScript{name, string(must.Get(io.ReadAll(archive))(t))})
		}
	}
	if len(scripts) == 0 {
		t.Fatalf("release %s has no scripts", r.version)
	}
	return scripts
}

// play plays a script, and describes the blocks whose output differs. The digest stands for the new
// output, so that a listed script cannot change again unnoticed. Both are "" if nothing differs.
func play(t *testing.T, text string) (report, digest string) {
	s := script.New(script.Options{Capture: true})
	var description, transcript strings.Builder
	datadriven.RunTestFromString(t, text, func(t *testing.T, d *datadriven.TestData) string {
		commands := network.Commands(d)
		out, err := s.Play(commands)
		if err != nil {
			d.Fatalf(t, "in this block, %v", err)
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
