package archtest

import (
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
)

// vagueNames say nothing about what a package is for.
var vagueNames = []string{
	"util", "utils", "common", "helper", "helpers", "base", "manager", "misc", "shared",
}

// checkPackage checks a package's name and comment, and that a depguard rule covers it.
func (c *checker) checkPackage(p *pkg) {
	if !matches(c.layered, p.path) {
		c.foundIn(p.path, 0, "no depguard rule covers the package; add it to a layer in .golangci.yml")
	}
	if name := path.Base(p.path); slices.Contains(vagueNames, name) {
		c.foundIn(p.path, 0, "%q says nothing; name the package after what it provides", name)
	}
	handWritten := slices.ContainsFunc(p.files, func(f *file) bool { return !f.gen })
	if handWritten && p.doc == "" {
		c.foundIn(p.path, 0, "no package comment; say in one file what the package is for")
	}
}

// depguardGlob matches the file patterns of depguard rules: DIR/*.go for one package, and DIR/**
// for a tree. DIR may end in a list such as {a,b}.
var depguardGlob = regexp.MustCompile(`"\$\{config-path\}/([^"{*]*)(?:\{(.*?)\}/)?(\*\*|\*\.go)"`)

// layeredPackages returns the packages that have a depguard rule, as patterns for matches. depguard
// itself allows any import in a package that no rule covers.
func layeredPackages(tree fs.FS) (patterns []string, err error) {
	config, err := fs.ReadFile(tree, ".golangci.yml")
	if err != nil {
		return nil, err
	}
	for _, glob := range depguardGlob.FindAllStringSubmatch(string(config), -1) {
		for member := range strings.SplitSeq(glob[2], ",") {
			dir := path.Clean(glob[1] + member)
			if glob[3] == "**" {
				dir += "/..."
			}
			patterns = append(patterns, dir)
		}
	}
	return patterns, nil
}

// matches reports whether a package is in a list. As for the go command, "a/..." stands for a and
// all packages below it.
func matches(patterns []string, pkg string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		root, isTree := strings.CutSuffix(pattern, "/...")
		return pkg == root || isTree && strings.HasPrefix(pkg, root+"/")
	})
}

// checkDependencies checks that DEPENDENCIES.md lists every direct dependency.
func (c *checker) checkDependencies(tree fs.FS) error {
	mod, err := fs.ReadFile(tree, "go.mod")
	if err != nil {
		return fmt.Errorf("the module's root: %w", err)
	}
	page, err := fs.ReadFile(tree, "DEPENDENCIES.md")
	if err != nil {
		page = nil // then every dependency is a finding
	}
	block := false
	for i, line := range strings.Split(string(mod), "\n") {
		line = strings.TrimSpace(line)
		if line == "require (" || line == ")" {
			block = line != ")"
			continue
		}
		rest, single := strings.CutPrefix(line, "require ")
		fields := strings.Fields(rest)
		if (!block && !single) || len(fields) < 2 || strings.HasSuffix(line, "// indirect") {
			continue
		}
		if !strings.Contains(string(page), fields[0]) {
			c.foundIn("go.mod", i+1, "%s is not in DEPENDENCIES.md; add a line: why, licence, "+
				"what else was looked at", fields[0])
		}
	}
	return nil
}
