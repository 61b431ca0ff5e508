// Package xpath tests an XPath 1.0 expression against an XML document, with bounded work.
//
// Both inputs are untrusted. github.com/antchfx/xpath does the evaluation. This package gives it a
// tree that charges steps for every access, and rejects expressions on which it could run for long
// without accessing the tree. Steps are counted rather than timed, so that every broker gets the
// same result.
//
// As in ActiveMQ, documents have namespaces but expressions cannot bind prefixes, comments are not
// part of the tree, and a document with a DOCTYPE counts as malformed.
package xpath

import (
	"errors"
	"fmt"

	"github.com/antchfx/xpath"
)

// Limits on expressions and documents.
const (
	// MaxDocumentBytes is the largest document that callers may pass to Read or Decode.
	MaxDocumentBytes = 1 << 20

	maxNodes     = 1 << 16 // elements, attributes and texts
	maxDepth     = 256     // of elements
	maxNameBytes = 1 << 10 // of a name or a namespace
	maxExprBytes = 4 << 10
	maxNesting   = 32      // of parentheses and brackets
	maxPositions = 8       // calls of position and last; each may double the library's work
	maxSteps     = 1 << 24 // for all expressions on one Document; a move to a neighbour is 1
)

// ErrMalformed is wrapped by errors for invalid XPath 1.0 or XML. Other errors mean that the input
// may be valid but is unsupported or exceeds a limit.
var ErrMalformed = errors.New("malformed")

var errSteps = fmt.Errorf("it takes more than %d steps", maxSteps)

func malformed(why any) error { return fmt.Errorf("%w: %v", ErrMalformed, why) }

// Expr is a compiled expression, safe for concurrent use.
type Expr struct {
	compiled *xpath.Expr
	costs    costs
}

// Compile reads an expression.
func Compile(text string) (*Expr, error) {
	if len(text) > maxExprBytes {
		return nil, fmt.Errorf("longer than %d bytes", maxExprBytes)
	}
	r, err := rewrite(text)
	if err != nil {
		return nil, err
	}
	// Inside a function call the library parses the expression to its end, and evaluates it on a copy
	// of its state.
	compiled, err := xpath.CompileWithNS("boolean("+r.out.String()+")", r.namespaces)
	if err != nil {
		return nil, malformed("not an expression of XPath 1.0") // err quotes the rewritten text
	}
	return &Expr{compiled, r.costs()}, nil
}

// Test reports whether the expression is true for d, and charges the work to d's step budget.
func (e *Expr) Test(d *Document) (is bool, err error) {
	defer func() { // the library reports errors by panicking, and so does cursor.pay
		if r := recover(); r != nil {
			err = fmt.Errorf("cannot be evaluated: %v", r)
		}
	}()
	c := &cursor{doc: d, costs: &e.costs}
	c.pay(e.costs.focus)
	is, _ = e.compiled.Evaluate(c).(bool)
	return is, nil
}
