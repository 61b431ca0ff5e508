package archtest

import (
	"go/ast"
	"go/token"
	"path"
	"slices"
	"strconv"
	"strings"
)

// core is the part of the broker that reaches the outside only through its event loop. This is what
// makes it deterministic in the simulation.
var core = []string{"internal/broker/...", "internal/bridge/...", "internal/domain/network/...",
	"internal/base/progress", "internal/store/replicated/member", "internal/store/replicated/raftlog"}

// mayStartGoroutines lists the packages that may contain a go statement.
var mayStartGoroutines = []string{"internal/base/rungroup", "internal/base/loop", "test/..."}

// loopNames are the names of package loop that the packages below internal/broker may use.
var loopNames = []string{"Env", "Timer", "Stop"}

// coreImports are forbidden in the core, with their subpackages.
var coreImports = []string{"net", "os", "log", "syscall", "context", "sync/atomic"}

// coreNames are forbidden in the core, although their packages are allowed.
var coreNames = map[string][]string{
	"time": {
		"Now", "Sleep", "After", "AfterFunc", "Tick", "NewTimer", "NewTicker", "Since", "Until",
	},
	"sync": {"Mutex", "RWMutex", "Locker", "Cond", "WaitGroup", "Map"},
}

// seededRand lists the names of math/rand that do not use the global source.
var seededRand = []string{
	"Rand", "Source", "Source64", "New", "NewSource", "NewPCG", "PCG", "NewChaCha8", "ChaCha8",
	"Zipf", "NewZipf",
}

// checkCore checks that the core has no I/O, clock, lock, channel or global randomness.
func (c *checker) checkCore(p *pkg, f *file) {
	if f.test || !matches(core, p.path) {
		return
	}
	local := map[string]string{}
	for _, spec := range f.ast.Imports {
		name := importPath(spec)
		for _, bad := range coreImports {
			if name == bad || strings.HasPrefix(name, bad+"/") {
				c.found(spec.Pos(), "the core may not import %s; what it needs from outside comes "+
					"as an event or through loop.Env", name)
			}
		}
		local[localName(spec)] = name
	}
	ast.Inspect(f.ast, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.SelectorExpr:
			if x, ok := n.X.(*ast.Ident); ok {
				c.checkCoreName(p, n, local[x.Name])
			}
		case *ast.ChanType, *ast.SendStmt, *ast.SelectStmt:
			c.found(n.Pos(), "the core may not use channels; it runs on one loop: post an event")
		case *ast.UnaryExpr:
			if n.Op == token.ARROW {
				c.found(n.Pos(), "the core may not receive; it runs on one loop: post an event")
			}
		}
		return true
	})
}

func (c *checker) checkCoreName(p *pkg, n *ast.SelectorExpr, from string) {
	name := n.Sel.Name
	switch {
	case slices.Contains(coreNames[from], name):
		c.found(n.Pos(), "the core may not use %s.%s; it has one owner and takes time from loop.Env",
			from, name)
	case from == "hopwire/internal/base/loop" && strings.HasPrefix(p.path, "internal/broker/"):
		if !slices.Contains(loopNames, name) {
			c.found(n.Pos(), "a part of the broker may use only %s of package loop, not %s",
				strings.Join(loopNames, ", "), name)
		}
	case from == "math/rand" || from == "math/rand/v2":
		if !slices.Contains(seededRand, name) {
			c.found(n.Pos(), "the core may not use the global %s.%s; take loop.Env's source",
				from, name)
		}
	}
}

// checkGo checks that goroutines are started through package rungroup.
func (c *checker) checkGo(p *pkg, f *file) {
	if f.test || matches(mayStartGoroutines, p.path) {
		return
	}
	ast.Inspect(f.ast, func(n ast.Node) bool {
		if g, ok := n.(*ast.GoStmt); ok {
			c.found(g.Pos(), "a naked go statement; start it by name through internal/base/rungroup")
		}
		return true
	})
}

// checkSleep forbids real waiting in tests. Inside a testing/synctest bubble Sleep only moves the
// bubble's clock, so a file that imports that package is left alone.
func (c *checker) checkSleep(p *pkg, f *file) {
	if !f.test && !strings.HasPrefix(p.path+"/", "test/") {
		return
	}
	sleeper := ""
	for _, spec := range f.ast.Imports {
		switch importPath(spec) {
		case "testing/synctest":
			return
		case "time":
			sleeper = localName(spec)
		}
	}
	ast.Inspect(f.ast, func(n ast.Node) bool {
		if s, ok := n.(*ast.SelectorExpr); ok && s.Sel.Name == "Sleep" {
			if x, ok := s.X.(*ast.Ident); ok && x.Name == sleeper {
				c.found(s.Pos(), "a test may not sleep; wait for the event, with a deadline")
			}
		}
		return true
	})
}

// checkGenerated stands in for depguard, which skips generated files. All generated code belongs to
// the OpenWire codec.
func (c *checker) checkGenerated(f *file) {
	for _, spec := range f.ast.Imports {
		name := importPath(spec)
		if matches([]string{"hopwire/..."}, name) && name != "hopwire/openwire/primitive" {
			c.found(spec.Pos(), "generated code may not import %s", name)
		}
	}
}

func importPath(spec *ast.ImportSpec) string {
	name, err := strconv.Unquote(spec.Path.Value)
	if err != nil {
		return spec.Path.Value
	}
	return name
}

// localName returns the name under which a file uses an import. It skips a version suffix such as
// /v2.
func localName(spec *ast.ImportSpec) string {
	if spec.Name != nil {
		return spec.Name.Name
	}
	name := importPath(spec)
	base := path.Base(name)
	if len(base) > 1 && base[0] == 'v' && strings.Trim(base[1:], "0123456789") == "" {
		base = path.Base(path.Dir(name))
	}
	return base
}
