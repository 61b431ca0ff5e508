package archtest

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path"
	"slices"
	"strings"
)

// Finding is one broken rule.
type Finding struct {
	File string // slash-separated path below the module's root
	Line int    // from 1; 0 for a whole file or directory
	Text string // what is wrong and what to do, one line
}

func (f Finding) String() string {
	return fmt.Sprintf("%s:%d: %s", f.File, f.Line, f.Text)
}

// file is one Go source file.
type file struct {
	path string
	test bool
	gen  bool
	ast  *ast.File
}

// pkg is one directory with Go files, including its external tests.
type pkg struct {
	path  string // below the module, "." for the root
	files []*file
	doc   string // package comments, joined
}

// checker collects the findings for one module.
type checker struct {
	set      *token.FileSet
	layered  []string // patterns of the packages that have a depguard rule
	packages []*pkg
	findings []Finding
}

// Check applies every rule to a module and returns the findings, by package. It fails if a file
// cannot be read or parsed.
func Check(tree fs.FS) ([]Finding, error) {
	layered, err := layeredPackages(tree)
	if err != nil {
		return nil, err
	}
	c := &checker{set: token.NewFileSet(), layered: layered}
	if err := c.load(tree); err != nil {
		return nil, err
	}
	for _, p := range c.packages {
		c.checkPackage(p)
		for _, f := range p.files {
			c.checkFile(p, f)
		}
	}
	if err := c.checkDependencies(tree); err != nil {
		return nil, err
	}
	return c.findings, nil
}

func (c *checker) checkFile(p *pkg, f *file) {
	if f.gen {
		c.checkGenerated(f)
		return
	}
	c.checkGo(p, f)
	c.checkFolders(p, f)
	c.checkCore(p, f)
	c.checkSleep(p, f)
	c.checkSkips(p, f)
	c.checkConditions(f)
	c.checkErrorText(f)
}

// load parses all Go files below the root, except in nested modules and testdata.
func (c *checker) load(tree fs.FS) error {
	byPath := map[string]*pkg{}
	err := fs.WalkDir(tree, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() {
			if name != "." && skipped(tree, name) {
				return fs.SkipDir
			}
			return nil
		}
		if !strings.HasSuffix(name, ".go") {
			return nil
		}
		dir := path.Dir(name)
		if byPath[dir] == nil {
			byPath[dir] = &pkg{path: dir}
			c.packages = append(c.packages, byPath[dir])
		}
		return c.parse(tree, byPath[dir], name)
	})
	slices.SortFunc(c.packages, func(a, b *pkg) int { return strings.Compare(a.path, b.path) })
	return err
}

func skipped(tree fs.FS, dir string) bool {
	base := path.Base(dir)
	if strings.HasPrefix(base, ".") || strings.HasPrefix(base, "_") {
		return true
	}
	if base == "testdata" || base == "node_modules" {
		return true
	}
	_, err := fs.Stat(tree, path.Join(dir, "go.mod"))
	return err == nil
}

func (c *checker) parse(tree fs.FS, p *pkg, name string) error {
	source, err := fs.ReadFile(tree, name)
	if err != nil {
		return err
	}
	parsed, err := parser.ParseFile(c.set, name, source, parser.ParseComments)
	if err != nil {
		return err
	}
	f := &file{
		path: name,
		test: strings.HasSuffix(name, "_test.go"),
		gen:  strings.HasSuffix(name, "_gen.go") && ast.IsGenerated(parsed),
		ast:  parsed,
	}
	p.files = append(p.files, f)
	if parsed.Doc != nil {
		p.doc += parsed.Doc.Text()
	}
	return nil
}

// found records a finding at a source position.
func (c *checker) found(at token.Pos, format string, args ...any) {
	place := c.set.Position(at)
	c.foundIn(place.Filename, place.Line, format, args...)
}

func (c *checker) foundIn(file string, line int, format string, args ...any) {
	c.findings = append(c.findings, Finding{file, line, fmt.Sprintf(format, args...)})
}
