package dist

import (
	"crypto/sha256"
	"debug/buildinfo"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"hopwire"
	"hopwire/test/kit/must"
)

func read(t *testing.T, file string) []byte {
	t.Helper()
	data, err := os.ReadFile(file)
	must.OK(t, err)
	return data
}

// testManual checks that an artifact has each file to which its manual links, except source code.
func testManual(t *testing.T, dir string) {
	link := regexp.MustCompile(`\]\(([\w./-]+)[#)]`)
	source := regexp.MustCompile(`\.\./(test|internal|client)/`)
	pages := must.Get(filepath.Glob(filepath.Join(dir, "docs/*/*.md")))(t)
	if len(pages) == 0 {
		t.Errorf("%s has no manual", dir)
	}
	for _, page := range pages {
		for _, m := range link.FindAllStringSubmatch(string(read(t, page)), -1) {
			_, err := os.Stat(filepath.Join(filepath.Dir(page), m[1]))
			if err != nil && !source.MatchString(m[1]) {
				t.Errorf("%s links to %s, which is missing", page, m[1])
			}
		}
	}
}

// testSBOM compares the SBOM with the program, and with the licences that the console's bundler has
// collected.
func testSBOM(t *testing.T, file, program string) {
	var bom struct {
		Metadata struct {
			Component struct{ Hashes []struct{ Content string } }
		}
		Components []struct{ Name, Version string }
	}
	must.OK(t, json.Unmarshal(read(t, file), &bom))
	if got, want := bom.Metadata.Component.Hashes[0].Content,
		fmt.Sprintf("%x", sha256.Sum256(read(t, program))); got != want {
		t.Errorf("the SBOM describes the program %s, want %s", got, want)
	}
	info, err := buildinfo.ReadFile(program)
	must.OK(t, err)
	want := map[string]string{"stdlib": strings.TrimPrefix(info.GoVersion, "go")}
	for _, m := range info.Deps {
		want[m.Path] = m.Version
	}
	licences := string(read(t, "../../internal/web/console/dist/licenses.txt"))
	for _, m := range regexp.MustCompile(`(?m)^## (\S+) - (\S+)`).FindAllStringSubmatch(licences, -1) {
		want[m[1]] = m[2]
	}
	got := map[string]string{}
	for _, c := range bom.Components {
		got[c.Name] = c.Version
	}
	if fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("the SBOM lists\n%v\nwant\n%v", got, want)
	}
}

func TestTheChangelogAndTheChartHaveThisVersion(t *testing.T) {
	for file, want := range map[string]string{
		"CHANGELOG.md":                      "\n## " + hopwire.Version + "\n",
		"packaging/helm/hopwire/Chart.yaml": "\nversion: " + hopwire.Version + "\n",
		"docs/start/install.md":             "hopwire-" + hopwire.Version + "-linux",
	} {
		if !strings.Contains(string(read(t, "../../"+file)), want) {
			t.Errorf("%s lacks %q", file, want)
		}
	}
}

func TestABuildFromATagRefusesAnotherVersionAndChangedFiles(t *testing.T) {
	for tag, want := range map[string]string{
		"v9.9.9":              "has the tag v9.9.9, but its version is " + hopwire.Version,
		hopwire.Version:       "tag it v" + hopwire.Version,
		"v" + hopwire.Version: "the files differ from the tag",
	} {
		dir := t.TempDir()
		for _, file := range []string{"scripts/dist.sh", "internal/server/setup.go"} {
			run(t, "install", "-D", "../../"+file, filepath.Join(dir, file))
		}
		run(t, "git", "-C", dir, "init")
		run(t, "git", "-C", dir, "-c", "user.name=test", "-c", "user.email=test@localhost", "commit",
			"--allow-empty", "--no-gpg-sign", "--message", "test")
		run(t, "git", "-C", dir, "tag", "--no-sign", tag)
		build := exec.Command(filepath.Join(dir, "scripts/dist.sh"), t.TempDir())
		out, _ := build.CombinedOutput() // the exit code is checked
		if build.ProcessState.ExitCode() != 2 || !strings.Contains(string(out), want) {
			t.Errorf("%s: %v: %s", tag, build.ProcessState, out)
		}
	}
}

// The script's first step after the site is to ask Go for the host's system. A stand-in for Go ends
// it there, because the compilations that follow take minutes.
func TestOnlyAReleaseNeedsMdBook(t *testing.T) {
	dir, tools := t.TempDir(), t.TempDir()
	for _, file := range []string{"scripts/dist.sh", "scripts/site.sh", "internal/server/setup.go",
		"go.mod"} {
		run(t, "install", "-D", "../../"+file, filepath.Join(dir, file))
	}
	for name := range strings.FieldsSeq("git sed mkdir dirname mktemp rm") {
		must.OK(t, os.Symlink(must.Get(exec.LookPath(name))(t), filepath.Join(tools, name)))
	}
	must.OK(t, os.WriteFile(filepath.Join(tools, "go"), []byte("#!/bin/sh\nexit 42\n"), 0o700))
	run(t, "git", "-C", dir, "init")
	run(t, "git", "-C", dir, "add", ".")
	run(t, "git", "-C", dir, "-c", "user.name=test", "-c", "user.email=test@localhost", "commit",
		"--no-gpg-sign", "--message", "test")
	expect := func(code int, want string) {
		t.Helper()
		build := exec.Command(filepath.Join(dir, "scripts/dist.sh"), t.TempDir())
		build.Env = []string{"PATH=" + tools, "HOME=" + t.TempDir()}
		out, _ := build.CombinedOutput() // the exit code is checked
		if build.ProcessState.ExitCode() != code || !strings.Contains(string(out), want) {
			t.Errorf("%v: %s", build.ProcessState, out)
		}
	}
	expect(42, "the manual's site is left out")
	run(t, "git", "-C", dir, "tag", "--no-sign", "v"+hopwire.Version)
	expect(3, "mdBook is missing")
}
