package hopwire

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"strings"
	"testing"
)

// internals returns the names of the internal packages that a file imports.
func internals(f *ast.File) map[string]bool {
	out := map[string]bool{}
	for _, i := range f.Imports {
		path := strings.Trim(i.Path.Value, `"`)
		if strings.HasPrefix(path, "hopwire/internal/") {
			out[path[strings.LastIndexByte(path, '/')+1:]] = true
		}
	}
	return out
}

// A program must be able to name every parameter and result type of the public API.
func TestThePublicAPINamesNoInternalType(t *testing.T) {
	aliases := map[string]bool{}
	for _, f := range sources(t, ".") {
		inside := internals(f)
		look := func(what string, n ast.Node) {
			ast.Inspect(n, func(n ast.Node) bool {
				if s, ok := n.(*ast.SelectorExpr); ok {
					if x, ok := s.X.(*ast.Ident); ok && inside[x.Name] {
						t.Errorf("%s names %s.%s, which users cannot", what, x.Name, s.Sel.Name)
					}
				}
				return true
			})
		}
		for _, d := range f.Decls {
			switch d := d.(type) {
			case *ast.FuncDecl:
				if !d.Name.IsExported() || d.Recv != nil && !exportedReceiver(d.Recv) {
					continue
				}
				look(d.Name.Name, d.Type)
				if strings.Contains(d.Doc.Text(), "implements manage.") {
					t.Errorf("%s says nothing to users: %s", d.Name.Name, d.Doc.Text())
				}
			case *ast.GenDecl:
				for _, s := range d.Specs {
					x, ok := s.(*ast.TypeSpec)
					if !ok || d.Tok != token.TYPE || !x.Name.IsExported() {
						continue
					}
					aliases[x.Name.Name] = x.Assign != 0
					if x.Assign != 0 {
						continue
					}
					if st, ok := x.Type.(*ast.StructType); ok {
						for _, field := range st.Fields.List {
							if len(field.Names) > 0 && field.Names[0].IsExported() {
								look(x.Name.Name, field.Type)
							}
						}
					}
				}
			}
		}
	}
	for _, f := range sources(t, "internal/manage") {
		for name, o := range f.Scope.Objects {
			isForViews := name == "Subject" || name == "Presence" || name == "OperatorLimits"
			if o.Kind == ast.Typ && ast.IsExported(name) && !isForViews && !aliases[name] {
				t.Errorf("manage.%s has no name in the public package", name)
			}
		}
	}
}

func exportedReceiver(r *ast.FieldList) bool {
	x := r.List[0].Type
	if star, ok := x.(*ast.StarExpr); ok {
		x = star.X
	}
	name, ok := x.(*ast.Ident)
	return ok && name.IsExported()
}

// sources parses the Go files of a directory, without tests.
func sources(t *testing.T, dir string) (files []*ast.File) {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(dir, "*.go"))
	if err != nil || len(paths) == 0 {
		t.Fatalf("no sources in %s: %v", dir, err)
	}
	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		f, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, f)
	}
	return files
}
