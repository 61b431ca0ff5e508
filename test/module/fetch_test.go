package module

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"hopwire/test/kit/need"
)

// host is the git server in the manual. Git reads a directory in its place.
const host = "git.example.com"

// recipe matches the manual's commands that fetch the module.
var recipe = regexp.MustCompile(`(?m)^    export GOPRIVATE=.*\n(    .*\n)+`)

func TestAnotherModuleFetchesThisOneAsTheManualSays(t *testing.T) {
	root := need.Commit(t, "HEAD")
	page, err := os.ReadFile(filepath.Join(root, "docs/protocols/go.md"))
	if err != nil || !recipe.Match(page) {
		t.Fatalf("the manual has no commands that match %s: %v", recipe, err)
	}
	serve(t, root)
	// As in `make build`, so that the libraries are not compiled again.
	t.Setenv("CGO_ENABLED", "0")
	own := sources(t, root, "hopwire", "hopwire/client")

	// The fetched copy stays out of the user's module cache, which supplies the libraries instead.
	downloads := filepath.Join(run(t, root, "go", "env", "GOMODCACHE"), "cache", "download")
	t.Setenv("GOPROXY", "file://"+downloads+","+run(t, root, "go", "env", "GOPROXY"))
	t.Setenv("GOMODCACHE", t.TempDir())
	t.Setenv("GONOPROXY", host)
	t.Setenv("GOSUMDB", "off")
	t.Setenv("GOWORK", "off")
	t.Setenv("GOFLAGS", "-trimpath -modcacherw")

	program := t.TempDir()
	if err := os.CopyFS(program, os.DirFS("testdata")); err != nil {
		t.Fatal(err)
	}
	run(t, program, "go", "mod", "init", "shop")
	run(t, program, "sh", "-ec", string(recipe.Find(page)))

	// The other tests compile and run exactly these files.
	fetched := sources(t, program, "hopwire", "hopwire/client")
	for _, p := range own {
		if !slices.Contains(fetched, p) {
			t.Errorf("the other module lacks this package, or has other files in it: %s", p)
		}
	}
	t.Run("and runs a broker", func(t *testing.T) {
		need.Soak(t) // the build cache has nothing for the fetched copy
		if got := run(t, program, "go", "run", "."); got != "two cups" {
			t.Errorf("the program prints %q", got)
		}
	})
}

// sources returns a line for each package that these need in the module at dir, with its files and
// the version of its library. It fails if an import or an embedded file is missing.
func sources(t *testing.T, dir string, packages ...string) []string {
	t.Helper()
	const line = `{{.ImportPath}} {{.GoFiles}} {{.SFiles}} {{.EmbedFiles}}` +
		`{{with .Module}}{{if ne .Path "hopwire"}} {{.Version}}{{end}}{{end}}`
	args := append([]string{"list", "-deps", "-f", line}, packages...)
	return strings.Split(run(t, dir, "go", args...), "\n")
}

// serve commits the working tree to a new repository, and makes git use that for host.
func serve(t *testing.T, root string) {
	server := t.TempDir()
	t.Setenv("GIT_CONFIG_GLOBAL", filepath.Join(server, "config"))
	for name, value := range map[string]string{
		"url.file://" + server + ".insteadOf": "https://" + host,
		"protocol.allow":                      "never",
		"protocol.file.allow":                 "always",
		"user.name":                           "test",
		"user.email":                          "test@localhost",
	} {
		run(t, server, "git", "config", "--global", name, value)
	}
	repository := filepath.Join(server, "hopwire.git")
	run(t, server, "git", "init", "--bare", "--initial-branch=main", repository)
	run(t, root, "git", "--git-dir", repository, "--work-tree=.", "add", "--all")
	run(t, root, "git", "--git-dir", repository, "--work-tree=.", "commit", "--message=test")
}

// run returns the standard output of a program.
func run(t *testing.T, dir, program string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Dir = dir
	cmd.Stderr = t.Output()
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%v: %v", cmd, err)
	}
	return strings.TrimSpace(string(out))
}
