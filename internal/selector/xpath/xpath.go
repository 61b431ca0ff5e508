// Package xpath says whether an XPath 1.0 expression is true of an XML document, with bounded work.
//
// Both come from strangers. github.com/antchfx/xpath evaluates; this package gives it a tree whose
// every use is paid for in steps, and an expression cleared of what it would work on for long
// without touching the tree. Steps are counted, not timed, so every broker gives the same answer.
//
// As in ActiveMQ, documents have namespaces but expressions cannot bind prefixes, comments are not
// in the tree, and a document with a DOCTYPE is none.
package xpath

import (
	"errors"
	"fmt"

	"github.com/antchfx/xpath"
)

// Limits on expressions and documents.
const (
	// MaxDocumentBytes is the largest document that a caller may have read.
	MaxDocumentBytes = 1 << 20

	maxNodes     = 1 << 16 // elements, attributes and texts
	maxDepth     = 256     // of elements
	maxNameBytes = 1 << 10 // of a name or a namespace
	maxExprBytes = 4 << 10
	maxNesting   = 32      // of parentheses and brackets
	maxPositions = 8       // calls of position and last: each may double what the library copies
	maxSteps     = 1 << 24 // for all expressions on one Document; a move to a neighbour is one
)

// ErrMalformed is wrapped by the error of a text that is no XPath 1.0, or no XML. Other errors are
// of what may be, but is beyond this package.
var ErrMalformed = errors.New("malformed")

var errSteps = fmt.Errorf("it takes more than %d steps", maxSteps)

func malformed(why any) error { return fmt.Errorf("%w: %v", ErrMalformed, why) }

// Expr is a compiled expression, safe for concurrent use.
type Expr struct {
	compiled *xpath.Expr
	prices   prices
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
	// As an argument it is read to its end, and each evaluation works on a copy of its state.
	compiled, err := xpath.CompileWithNS("boolean("+r.out.String()+")", r.namespaces)
	if err != nil {
		return nil, malformed("not an expression of XPath 1.0") // err quotes the rewritten text
	}
	return &Expr{compiled, r.prices()}, nil
}

// Test reports whether the expression is true of d, whose steps it uses up.
func (e *Expr) Test(d *Document) (is bool, err error) {
	defer func() { // a panic is the only way out of the library, for its errors and for ours
		if r := recover(); r != nil {
			err = fmt.Errorf("cannot be evaluated: %v", r)
		}
	}()
	c := &cursor{doc: d, prices: &e.prices}
	c.pay(e.prices.focus)
	is, _ = e.compiled.Evaluate(c).(bool)
	return is, nil
}
