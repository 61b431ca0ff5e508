package settings

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"reflect"
	"strconv"
	"strings"
	"testing"

	"hopwire/internal/config"
	"hopwire/internal/config/schema"
	"hopwire/internal/domain/policy"
)

// sources parses the Go files in the directory trees below internal, without tests.
func sources(t *testing.T, dirs ...string) []*ast.File {
	t.Helper()
	var out []*ast.File
	for _, dir := range dirs {
		err := filepath.WalkDir(filepath.Join("../..", dir), func(path string, _ fs.DirEntry, err error,
		) error {
			if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
				return err
			}
			f, err := parser.ParseFile(token.NewFileSet(), path, nil, 0)
			out = append(out, f)
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return out
}

// reads returns the names X that the files use as something.X, other than to assign to it.
func reads(files []*ast.File) map[string]bool {
	out := map[string]bool{}
	for _, f := range files {
		assigned := map[ast.Expr]bool{}
		ast.Inspect(f, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.FuncDecl:
				return n.Name.Name != "Validate" // a check is no use
			case *ast.AssignStmt:
				for _, to := range n.Lhs {
					assigned[to] = true
				}
			case *ast.SelectorExpr:
				if !assigned[n] {
					out[n.Sel.Name] = true
				}
			}
			return true
		})
	}
	return out
}

// fedBy returns, for each field, the string literals in the expressions assigned to it.
func fedBy(files []*ast.File) map[string][]string {
	out := map[string][]string{}
	texts := func(field string, value ast.Node) {
		ast.Inspect(value, func(n ast.Node) bool {
			if l, ok := n.(*ast.BasicLit); ok && l.Kind == token.STRING {
				if s, err := strconv.Unquote(l.Value); err == nil {
					out[field] = append(out[field], s)
				}
			}
			return true
		})
	}
	for _, f := range files {
		ast.Inspect(f, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.KeyValueExpr:
				if k, ok := n.Key.(*ast.Ident); ok {
					texts(k.Name, n.Value)
				}
			case *ast.AssignStmt:
				for i, to := range n.Lhs {
					if s, ok := to.(*ast.SelectorExpr); ok && len(n.Rhs) == len(n.Lhs) {
						texts(s.Sel.Name, n.Rhs[i])
					}
				}
			}
			return true
		})
	}
	return out
}

// honoured returns the names of the settings that the schema marks as supported anywhere.
func honoured() map[string]bool {
	out := map[string]bool{}
	note := func(name string, s schema.Status) {
		if s == schema.Supported {
			out[name] = true
		}
	}
	for _, e := range append(schema.Elements(), schema.URIOptions()...) {
		for _, a := range e.Attributes {
			note(a.Name, max(a.Status, e.Status))
		}
		for _, p := range e.Properties {
			note(p.Name, max(p.Status, e.Status))
		}
	}
	return out
}

// namesakes are fields of unsupported settings that share their name with a supported one.
var namesakes = map[string]string{
	"policy.Groups.CacheSize": "cacheSize",
}

// A setting that the reference calls supported must have an effect: some code reads its field.
func TestFieldsOfSupportedSettingsAreRead(t *testing.T) {
	says := honoured()
	for _, c := range []struct {
		structs []any
		readers []string
		binders []string
	}{
		{
			[]any{
				config.Broker{}, config.Persistence{}, config.Limit{}, config.Usage{},
				config.SimpleAuth{}, config.User{}, config.Transport{}, config.Network{}, config.Link{},
				config.Peer{}, config.BackOff{},
			},
			[]string{"server", "persistence", "setup/settings", "setup/configcheck"},
			[]string{"config"},
		},
		{
			[]any{
				policy.Entry{}, policy.Memory{}, policy.Dispatch{}, policy.Expiry{}, policy.Prefetch{},
				policy.GC{}, policy.Advisory{}, policy.DispatchPolicy{}, policy.Recovery{},
				policy.DeadLetter{}, policy.PendingLimit{}, policy.Eviction{}, policy.SlowConsumer{},
				policy.Cursors{}, policy.BridgeFilter{}, policy.Groups{}, policy.HeaderRule{},
			},
			[]string{"broker", "domain/policy"},
			[]string{"config"},
		},
	} {
		used, fed := reads(sources(t, c.readers...)), fedBy(sources(t, c.binders...))
		for _, s := range c.structs {
			typ := reflect.TypeOf(s)
			for i := range typ.NumField() {
				field := typ.String() + "." + typ.Field(i).Name
				if used[typ.Field(i).Name] {
					continue
				}
				for _, name := range fed[typ.Field(i).Name] {
					if says[name] && namesakes[field] != name {
						t.Errorf("%s is called honoured and read into %s, which nobody reads", name, field)
					}
				}
			}
		}
	}
}
