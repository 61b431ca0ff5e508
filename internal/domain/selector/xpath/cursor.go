package xpath

import "github.com/antchfx/xpath"

// cursor is the xpath.NodeNavigator through which the library reads a Document. It charges steps
// for every operation, and panics when they are used up.
type cursor struct {
	doc   *Document
	costs *costs
	at    int32
}

func (c *cursor) pay(steps int64) {
	if c.doc.steps += steps; c.doc.steps > maxSteps {
		panic(errSteps)
	}
}

func (c *cursor) node() *node { return &c.doc.nodes[c.at] }

func (c *cursor) move(to int32) bool {
	c.pay(1)
	if to != none {
		c.at = to
	}
	return to != none
}

// name charges less per byte than Value, because most names are only compared.
func (c *cursor) name(s string) string {
	c.pay(1 + int64(len(s))*c.costs.textByte/4)
	return s
}

func (c *cursor) NodeType() xpath.NodeType { return c.node().kind }
func (c *cursor) LocalName() string        { return c.name(c.node().local) }
func (c *cursor) Prefix() string           { return c.name(c.node().prefix) }
func (c *cursor) NamespaceURL() string     { return c.name(c.node().namespace) }
func (c *cursor) MoveToRoot()              { c.at = 0 }
func (c *cursor) MoveToChild() bool        { return c.move(c.node().first) }
func (c *cursor) MoveToNext() bool         { return c.move(c.node().next) }
func (c *cursor) MoveToPrevious() bool     { return c.move(c.node().previous) }

func (c *cursor) Value() string {
	v := c.node().value
	p, n := c.costs, int64(len(v))
	c.pay(p.text + n*p.textByte + c.doc.longestBytes*p.heldByte + numberSteps(v))
	c.doc.longestBytes = max(c.doc.longestBytes, n)
	return v
}

func (c *cursor) Identity() uint64 {
	c.pay(allocSteps)
	return uint64(c.at)
}

func (c *cursor) Copy() xpath.NodeNavigator {
	c.pay(allocSteps)
	return new(*c)
}

func (c *cursor) MoveTo(other xpath.NodeNavigator) bool {
	c.pay(c.costs.focus)
	o, ok := other.(*cursor)
	if ok {
		c.at = o.at
	}
	return ok
}

func (c *cursor) MoveToParent() bool {
	c.pay(4) // the library sorts nodes by lists of their ancestors
	from := c.at
	c.at = c.node().parent
	return from != 0
}

func (c *cursor) MoveToFirst() bool {
	return c.node().previous != none && c.move(c.doc.nodes[c.node().parent].first)
}

func (c *cursor) MoveToNextAttribute() bool {
	to := c.at + 1
	return int(to) < len(c.doc.nodes) && c.doc.nodes[to].kind == xpath.AttributeNode && c.move(to)
}
