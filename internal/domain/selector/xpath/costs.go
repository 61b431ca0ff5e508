package xpath

import "strings"

const (
	// allocSteps is the cost of a node that the library allocates or adds to a set.
	allocSteps = 24
	// slowNumberSteps is the cost of a number such as 5e-324, which takes a thousand times longer than
	// others to parse or to use with mod.
	slowNumberSteps = 4096
	// resultSteps is the cost of a string that a function returns, which may be such a number.
	resultSteps = slowNumberSteps / 4
)

// costs are the steps charged for the library's work between two accesses to the tree. They assume
// the worst case: the whole expression is evaluated for each context node, and each value passes
// through all its functions.
type costs struct {
	focus    int64 // per change of the context node
	text     int64 // per value returned
	textByte int64 // per byte of that value
	heldByte int64 // per byte of the longest value so far
}

// census counts the parts of an expression that take time.
type census struct {
	tokens, commas, positions int64
	literalBytes              int64
	byteSteps                 int64 // of all functions
	numberSteps               int64 // of all literals and remainders
	stringFunctions           int64 // functions that return a string
	orders                    bool  // it has one of < <= > >=
}

func (c *census) count(token string) {
	c.tokens++
	switch token[0] {
	case ',':
		c.commas++
	case '<', '>':
		c.orders = true
	case '"', '\'':
		c.literalBytes += int64(len(token))
		c.numberSteps += numberSteps(strings.Trim(token, `"'`))
	}
}

func (c *census) costs() costs {
	p := costs{text: 4 * allocSteps, textByte: 1 + c.byteSteps}
	constants := c.literalBytes*p.textByte + c.numberSteps + c.stringFunctions*resultSteps
	p.focus = 4*c.tokens<<c.positions + constants
	if c.orders { // a string on one side is parsed again for each node on the other
		p.text += constants
		p.heldByte = min(c.stringFunctions, 1) * (1 + c.commas)
	}
	return p
}

// numberSteps returns the cost of parsing s as a number.
func numberSteps(s string) int64 {
	const easyBytes = 40
	s = strings.TrimSpace(s)
	if strings.TrimLeft(s, "0123456789.+-eE") == "" &&
		(len(s) > easyBytes || strings.IndexAny(s, "eE") > 0) {
		return slowNumberSteps
	}
	return 0
}
