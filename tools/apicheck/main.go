// Command apicheck fails if the exported API of the public packages is incompatible with a
// released one. `make api` runs it.
//
// The comparison is apidiff's. On its own, apidiff does not look into a type that a public package
// aliases from an internal one, and it reports the move of such a type as a break. So both versions
// are first flattened into a listing: a single Go file that declares the public packages and every
// internal type that they expose. The listing of the last release is committed in released/. That
// release has passed the same check, so its API contains those of all earlier releases.
//
// To record a new release, delete that listing and run this in tools/apicheck:
//
//	go run . -write NAME -root CHECKOUT_OF_THE_RELEASE
package main

import (
	"errors"
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/packages"
)

// publicPackages are the packages whose API is promised, relative to the module's root.
var publicPackages = []string{".", "./client", "./openwire", "./openwire/primitive"}

// newVersion is how apidiff reports the one change of a constant that every release makes.
const newVersion = "_Version: value changed from \""

func main() {
	root := flag.String("root", "../..", "the root `directory` of the module")
	write := flag.String("write", "", "write the listing of the release with this `name`")
	flag.Parse()
	if err := run(*root, *write); err != nil {
		fmt.Fprintln(os.Stderr, "apicheck:", err)
		os.Exit(1)
	}
}

func run(root, write string) error {
	current, err := listAPI(root, publicPackages...)
	if err != nil {
		return err
	}
	if write != "" {
		return os.WriteFile(filepath.Join("released", write+".txt"), []byte(current), 0o644)
	}
	listings, _ := filepath.Glob(filepath.Join("released", "*.txt")) // the pattern is valid
	if len(listings) == 0 {
		return errors.New("there is no listing of a release; run this in tools/apicheck")
	}
	for _, path := range listings {
		released, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		broken, err := incompatibleChanges(root, string(released), current)
		if err != nil {
			return err
		}
		if len(broken) > 0 {
			return fmt.Errorf("these changes break programs written for a release"+
				" (names as in tools/apicheck/%s):\n\t%s", path, strings.Join(broken, "\n\t"))
		}
		fmt.Println("apicheck: the API is compatible with", path)
	}
	return nil
}

// incompatibleChanges compares two listings and describes each change that can break a caller.
func incompatibleChanges(root, released, current string) ([]string, error) {
	fset := token.NewFileSet()
	var files []*ast.File
	imports := []string{"errors"} // without any pattern, the root package would be loaded
	for _, listing := range []string{released, current} {
		f, err := parser.ParseFile(fset, "listing", listing, 0)
		if err != nil {
			return nil, err
		}
		files = append(files, f)
		for _, spec := range f.Imports {
			path, _ := strconv.Unquote(spec.Path.Value) // the parser has checked it
			imports = append(imports, path)
		}
	}
	imported, err := load(root, imports...)
	if err != nil {
		return nil, err
	}
	var versions []*types.Package
	for _, f := range files {
		config := types.Config{Importer: importer(imported), IgnoreFuncBodies: true}
		pkg, err := config.Check("api", fset, []*ast.File{f}, nil)
		if err != nil {
			return nil, err
		}
		versions = append(versions, pkg)
	}
	var broken []string
	for _, change := range apidiff.Changes(versions[0], versions[1]).Changes {
		if !change.Compatible && !strings.Contains(change.Message, newVersion) {
			broken = append(broken, change.Message)
		}
	}
	slices.Sort(broken)
	return broken, nil
}

// load returns the types of the packages that match the patterns, sorted by import path.
func load(root string, patterns ...string) ([]*packages.Package, error) {
	mode := packages.NeedName | packages.NeedTypes | packages.NeedModule
	pkgs, err := packages.Load(&packages.Config{Dir: root, Mode: mode}, patterns...)
	if err != nil {
		return nil, err
	}
	for _, p := range pkgs {
		if len(p.Errors) > 0 {
			return nil, p.Errors[0]
		}
	}
	slices.SortFunc(pkgs, func(a, b *packages.Package) int {
		return strings.Compare(a.PkgPath, b.PkgPath)
	})
	return pkgs, nil
}

// importer serves packages that are already loaded, so that both listings share their types.
type importer []*packages.Package

// Import implements types.Importer.
func (pkgs importer) Import(path string) (*types.Package, error) {
	for _, p := range pkgs {
		if p.PkgPath == path {
			return p.Types, nil
		}
	}
	return nil, fmt.Errorf("package %s is not loaded", path)
}
