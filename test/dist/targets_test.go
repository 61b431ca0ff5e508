package dist

import (
	"bytes"
	"encoding/json"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"hopwire/test/need"
)

// otherTargets returns the targets of make dist, except this machine's.
func otherTargets(t *testing.T) (targets []string) {
	script, err := os.ReadFile("../../scripts/dist.sh")
	line := regexp.MustCompile(`(?m)^targets="(.+)"$`).FindSubmatch(script)
	if line == nil {
		t.Fatalf("dist.sh has no list of targets: %v", err)
	}
	for target := range strings.FieldsSeq(string(line[1])) {
		if target != runtime.GOOS+"/"+runtime.GOARCH {
			targets = append(targets, target)
		}
	}
	return targets
}

// listed is a package in the output of go list.
type listed struct {
	ImportPath, Dir string
	Standard        bool
	GoFiles         []string
	ImportMap       map[string]string
}

// checker runs the compiler's front end, the type check, on the program and its libraries.
type checker struct {
	positions *token.FileSet
	parsed    map[string]*ast.File // shared by all targets
	checked   map[string]*types.Package
	current   listed
}

func (c *checker) Import(path string) (*types.Package, error) {
	if vendored, ok := c.current.ImportMap[path]; ok {
		path = vendored
	}
	return c.checked[path], nil
}

func (c *checker) check(t *testing.T, system, arch string) {
	list := exec.Command("go", "list", "-deps", "-json=ImportPath,Dir,Standard,GoFiles,ImportMap",
		"hopwire/cmd/hopwire")
	var problems strings.Builder
	list.Env = append(os.Environ(), "CGO_ENABLED=0", "GOOS="+system, "GOARCH="+arch)
	list.Stderr = &problems
	out, err := list.Output()
	if err != nil {
		t.Fatalf("go list: %v\n%s", err, &problems)
	}
	c.checked = map[string]*types.Package{"unsafe": types.Unsafe}
	for packages := json.NewDecoder(bytes.NewReader(out)); packages.More(); {
		c.current = listed{}
		if err := packages.Decode(&c.current); err != nil {
			t.Fatal(err)
		}
		p := &c.current
		if p.ImportPath == "unsafe" {
			continue
		}
		config := types.Config{Importer: c, Sizes: types.SizesFor("gc", arch),
			IgnoreFuncBodies: p.Standard}
		if c.checked[p.ImportPath], err = config.Check(p.ImportPath, c.positions, c.files(t),
			nil); err != nil {
			t.Fatal(err)
		}
	}
	if main := c.checked["hopwire/cmd/hopwire"]; main == nil || main.Scope().Lookup("main") == nil {
		t.Fatal("the program has no function main")
	}
}

func (c *checker) files(t *testing.T) (files []*ast.File) {
	for _, name := range c.current.GoFiles {
		path := filepath.Join(c.current.Dir, name)
		if c.parsed[path] == nil {
			file, err := parser.ParseFile(c.positions, path, nil, parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			c.parsed[path] = file
		}
		files = append(files, c.parsed[path])
	}
	return files
}

// Compiling a target takes minutes. The type check takes seconds, and finds a function that a
// system lacks and a constant that overflows 32 bits, but no mistake in assembly or at linking.
func TestTheProgramAndItsLibrariesTypeCheckForEveryTarget(t *testing.T) {
	t.Parallel()
	c := &checker{positions: token.NewFileSet(), parsed: map[string]*ast.File{}}
	for _, target := range otherTargets(t) {
		system, arch, _ := strings.Cut(target, "/")
		t.Run(target, func(t *testing.T) { c.check(t, system, arch) })
	}
}

func TestEveryTargetIsBuiltAndPacked(t *testing.T) {
	need.Soak(t)
	out, targets := t.TempDir(), otherTargets(t)
	if text, err := exec.Command("../../scripts/dist.sh", append([]string{out}, targets...)...).
		CombinedOutput(); err != nil {
		t.Fatalf("dist.sh: %v\n%s", err, text)
	}
	for _, target := range targets {
		pattern := filepath.Join(out, "hopwire-*-"+strings.ReplaceAll(target, "/", "-")+".*")
		if found, _ := filepath.Glob(pattern); len(found) == 0 {
			t.Errorf("there is no archive for %s", target)
		}
	}
}
