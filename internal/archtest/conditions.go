package archtest

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"
)

// checkConditions forbids an action in the header of an if statement, where a reader expects only
// the condition. An assignment of something that the condition then tests is not such an action.
func (c *checker) checkConditions(f *file) {
	ast.Inspect(f.ast, func(n ast.Node) bool {
		if s, ok := n.(*ast.IfStmt); ok && s.Init != nil && !preparesCondition(s) {
			c.found(s.Pos(), "an action in the header of an if statement; give it its own line")
		}
		return true
	})
}

func preparesCondition(s *ast.IfStmt) bool {
	var assigned []ast.Expr
	switch init := s.Init.(type) {
	case *ast.AssignStmt:
		if init.Tok == token.DEFINE {
			return true
		}
		assigned = init.Lhs
	case *ast.IncDecStmt:
		assigned = []ast.Expr{init.X}
	}
	tested := false
	ast.Inspect(s.Cond, func(n ast.Node) bool {
		if e, ok := n.(ast.Expr); ok && !tested {
			tested = slices.ContainsFunc(assigned, func(a ast.Expr) bool {
				return types.ExprString(a) == types.ExprString(e)
			})
		}
		return !tested
	})
	return tested
}
