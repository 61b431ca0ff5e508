package xpath

import "strings"

const (
	// keepSteps is the price of a node that the library allocates for, or puts in a set.
	keepSteps = 24
	// hardSteps is the price of a number such as 5e-324, which takes a thousand times as long to
	// read, or to divide with a remainder, as others.
	hardSteps = 4096
	// madeSteps is the price of a text that a function makes: it may be such a number.
	madeSteps = hardSteps / 4
)

// prices are the steps that stand for what the library does between two uses of the tree. They
// reckon with the worst: all of the expression is worked through for each node in focus, and each
// text passes through all of its functions.
type prices struct {
	focus    int64 // a node becomes the context node
	text     int64 // a text is handed out
	textByte int64 // for each byte of it
	heldByte int64 // and for each byte of the longest one so far
}

// census is what an expression has that takes time.
type census struct {
	tokens, commas, positions int64
	literalBytes              int64
	byteSteps                 int64 // of all functions
	numberSteps               int64 // of all literals and remainders
	makers                    int64 // functions that return a text
	orders                    bool  // there is one of < <= > >=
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

func (c *census) prices() prices {
	p := prices{text: 4 * keepSteps, textByte: 1 + c.byteSteps}
	constants := c.literalBytes*p.textByte + c.numberSteps + c.makers*madeSteps
	p.focus = 4*c.tokens<<c.positions + constants
	if c.orders { // a text on one side is read as a number anew for each node on the other
		p.text += constants
		p.heldByte = min(c.makers, 1) * (1 + c.commas)
	}
	return p
}

// numberSteps is the price of reading s as a number.
func numberSteps(s string) int64 {
	const easyBytes = 40
	s = strings.TrimSpace(s)
	if strings.TrimLeft(s, "0123456789.+-eE") == "" &&
		(len(s) > easyBytes || strings.IndexAny(s, "eE") > 0) {
		return hardSteps
	}
	return 0
}
