package archtest

import (
	"go/ast"
	"go/types"
	"strings"
)

// checkSkips forbids skipping a test outside package need, which names the reason and turns a
// missing prerequisite into a failure in CI. A property's t.Skip only discards one random case.
func (c *checker) checkSkips(p *pkg, f *file) {
	if p.path == "test/kit/need" || !f.test && !strings.HasPrefix(p.path+"/", "test/") {
		return
	}
	ast.PreorderStack(f.ast, nil, func(n ast.Node, stack []ast.Node) bool {
		s, ok := n.(*ast.SelectorExpr)
		if ok && (s.Sel.Name == "Skip" || s.Sel.Name == "Skipf" || s.Sel.Name == "SkipNow") &&
			strings.Contains(parameterType(stack, types.ExprString(s.X)), "testing.") {
			c.found(s.Pos(), "a test may not skip itself; skip through package test/kit/need")
		}
		return true
	})
}

// parameterType returns the type of the innermost parameter with this name, or "".
func parameterType(stack []ast.Node, name string) (result string) {
	for _, n := range stack {
		var parameters []*ast.Field
		switch n := n.(type) {
		case *ast.FuncDecl:
			parameters = n.Type.Params.List
		case *ast.FuncLit:
			parameters = n.Type.Params.List
		}
		for _, field := range parameters {
			for _, id := range field.Names {
				if id.Name == name {
					result = types.ExprString(field.Type)
				}
			}
		}
	}
	return result
}
