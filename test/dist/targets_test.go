package dist

import (
	"bytes"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"testing"

	"hopwire/test/kit/need"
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
	ImportPath, Dir  string
	Standard         bool
	GoFiles, Imports []string
	ImportMap        map[string]string
}

// checker runs the compiler's front end, the type check, on the program and its libraries.
type checker struct {
	positions *token.FileSet
	parsed    map[string]*ast.File // shared by all targets
	checked   map[string]*types.Package
	seen      map[string]bool // the variants whose functions need no further check
	current   listed
}

func (c *checker) Import(path string) (*types.Package, error) {
	if vendored, ok := c.current.ImportMap[path]; ok {
		path = vendored
	}
	return c.checked[path], nil
}

// packagesOf lists the packages of the program, each after its imports.
func packagesOf(t *testing.T, system, arch string) (all []listed) {
	list := exec.Command("go", "list", "-deps",
		"-json=ImportPath,Dir,Standard,GoFiles,Imports,ImportMap", "hopwire/cmd/hopwire")
	var problems strings.Builder
	list.Env = append(os.Environ(), "CGO_ENABLED=0", "GOOS="+system, "GOARCH="+arch)
	list.Stderr = &problems
	out, err := list.Output()
	if err != nil {
		t.Fatalf("go list: %v\n%s", err, &problems)
	}
	for packages := json.NewDecoder(bytes.NewReader(out)); packages.More(); {
		var p listed
		if err := packages.Decode(&p); err != nil {
			t.Fatal(err)
		}
		all = append(all, p)
	}
	return all
}

// variant is the same for the targets on which a library's functions have the same meaning.
func (p *listed) variant(system, arch string) string {
	if slices.ContainsFunc(p.Imports, func(path string) bool {
		return path == "syscall" || strings.HasPrefix(path, "golang.org/x/sys/")
	}) || strings.HasPrefix(p.ImportPath, "hopwire") {
		return fmt.Sprint(p.ImportPath, system, arch)
	}
	return fmt.Sprint(p.ImportPath, p.GoFiles, types.SizesFor("gc", arch).Sizeof(types.Typ[types.Int]))
}

func (c *checker) check(t *testing.T, system, arch string) {
	c.checked = map[string]*types.Package{"unsafe": types.Unsafe}
	for _, p := range packagesOf(t, system, arch) {
		c.current = p
		if p.ImportPath == "unsafe" {
			continue
		}
		config := types.Config{Importer: c, Sizes: types.SizesFor("gc", arch),
			IgnoreFuncBodies: p.Standard || c.seen[p.variant(system, arch)]}
		result, err := config.Check(p.ImportPath, c.positions, c.files(t), nil)
		if err != nil {
			t.Fatal(err)
		}
		c.checked[p.ImportPath], c.seen[p.variant(system, arch)] = result, true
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
	defer debug.SetGCPercent(debug.SetGCPercent(300)) // the syntax trees stay alive
	c := &checker{positions: token.NewFileSet(), parsed: map[string]*ast.File{},
		seen: map[string]bool{}}
	for _, p := range packagesOf(t, runtime.GOOS, runtime.GOARCH) { // the other tests compile these
		c.seen[p.variant(runtime.GOOS, runtime.GOARCH)] = true
	}
	for _, target := range otherTargets(t) {
		system, arch, _ := strings.Cut(target, "/")
		t.Run(target, func(t *testing.T) { c.check(t, system, arch) })
	}
}

func TestEveryTargetIsBuiltAndPacked(t *testing.T) {
	need.Soak(t)
	out := t.TempDir()
	// Windows differs most from the target that the other tests pack.
	targets := need.Shorten(otherTargets(t), []string{"windows/amd64"})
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
