package xpath

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
)

// tokenPattern cuts an expression into literals, numbers, names (group 1) and signs (XPath 1.0,
// 3.7).
var tokenPattern = sync.OnceValue(func() *regexp.Regexp {
	const name = `[\pL_][\pL\pM\pN_.·-]*`
	return regexp.MustCompile(`"[^"]*"|'[^']*'|\d+\.?\d*|\.\d+|` +
		`(` + name + `(?::\*|:` + name + `)?)|//|::|\.\.|[!<>]=|\S`)
})

// functions lists the functions and node tests of XPath 1.0, with their cost per byte. The
// library's extensions, such as regular expressions, are excluded because their work is unbounded.
var functions = map[string]int64{
	"node": 0, "text": 0, "comment": 0, "last": 0, "position": 0, "count": 0, "local-name": 0,
	"namespace-uri": 0, "name": 0, "string": 0, "boolean": 0, "not": 0, "true": 0, "false": 0,
	"lang": 0, "number": 0, "sum": 0, "floor": 0, "ceiling": 0, "round": 0, "starts-with": 0,
	"contains": 1, "substring-before": 1, "substring-after": 1, "string-length": 1, "concat": 2,
	"normalize-space": 2, "substring": 4, "translate": 16,
}

// stringFunctions return a string that could be parsed as a number.
var stringFunctions = []string{"string", "concat", "substring", "substring-before",
	"substring-after", "normalize-space", "translate", "namespace-uri"}

// plain is the prefix given to names without a namespace. Without a prefix, the library would also
// match elements of a default namespace.
const plain = "_plain"

// rewriter validates an expression token by token, and rewrites it to avoid faults of the library.
type rewriter struct {
	census
	out          strings.Builder
	namespaces   map[string]string
	depth        int
	movesContext [maxNesting + 1]bool // by depth: the path being read may move the context node
	operand      bool                 // the last token ended an operand, so * and names are operators
}

func rewrite(text string) (*rewriter, error) {
	r := &rewriter{namespaces: map[string]string{plain: ""}}
	all := tokenPattern().FindAllStringSubmatch(text, -1)
	for i, t := range all {
		next := ""
		if i+1 < len(all) {
			next = all[i+1][0]
		}
		grouped := t[0] == ")" && r.operand
		read := r.sign
		if t[1] != "" {
			read = r.name
		}
		if err := read(t[0], next); err != nil {
			return nil, err
		}
		r.out.WriteString(t[0] + " ")
		if grouped && next == "[" {
			// otherwise positions in (a)[1] continue from one context to the next
			r.out.WriteString("[1=1] ")
		}
		r.count(t[0])
	}
	if r.depth > 0 {
		return nil, malformed("a bracket is not closed")
	}
	return r, nil
}

func (r *rewriter) name(t, next string) error {
	switch {
	case r.operand:
		if t == "mod" {
			r.numberSteps += resultSteps
		}
		r.operator()
	case next == "(" && (t == "id" || t == "processing-instruction"), next == "::" && t == "namespace":
		return fmt.Errorf("%q is not supported", t)
	case next == "(":
		return r.call(t)
	case next == "::":
		r.movesContext[r.depth] = r.movesContext[r.depth] || t == "following" || t == "preceding"
	default:
		r.operand = true
		if prefix, _, ok := strings.Cut(t, ":"); !ok {
			r.out.WriteString(plain + ":")
		} else if prefix != plain {
			r.namespaces[prefix] = prefix // Java treats an unbound prefix as its own namespace
		}
	}
	return nil
}

func (r *rewriter) call(name string) error {
	steps, ok := functions[name]
	if !ok {
		return malformed("XPath 1.0 has no function " + name)
	}
	r.byteSteps += steps
	if slices.Contains(stringFunctions, name) {
		r.stringFunctions++
	}
	if name == "position" || name == "last" {
		r.positions++
	}
	if r.positions > maxPositions {
		return fmt.Errorf("more than %d calls of position and last", maxPositions)
	}
	return nil
}

func (r *rewriter) sign(t, next string) error {
	switch t {
	case "(", "[":
		r.movesContext[r.depth] = r.movesContext[r.depth] || t == "["
		if r.depth++; r.depth > maxNesting {
			return fmt.Errorf("nested more than %d deep", maxNesting)
		}
		r.operator()
	case ")", "]":
		if r.depth == 0 {
			return malformed(t + " closes nothing")
		}
		if t == ")" {
			r.restore()
		}
		r.depth, r.operand = r.depth-1, true
	case "=", "!=", "<", "<=", ">", ">=", ",":
		r.restore()
		r.operator()
	case "+", "-":
		r.operator()
	case "/", "//", "@", "::":
		if next == "(" { // the library accepts a/(b,c), and each such step doubles its work
			return malformed("( after " + t)
		}
		r.operand = false
	case "|":
		r.operand = false
	default:
		if t == "*" && r.operand {
			r.operator()
		} else {
			r.operand = true
		}
	}
	return nil
}

// operator notes that a new operand begins.
func (r *rewriter) operator() { r.operand, r.movesContext[r.depth] = false, false }

// restore appends a union with the empty set. After some paths the library leaves the context node
// at the path's end, so in a/b[1] = c it would look for c there. A union resets the context node.
func (r *rewriter) restore() {
	if r.movesContext[r.depth] {
		r.out.WriteString("| /.. ")
	}
}
