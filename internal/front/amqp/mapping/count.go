package mapping

import (
	"fmt"

	"hopwire/openwire/primitive"
)

const (
	// maxValues limits the number of values in a JMS body, or in its properties, that are decoded for
	// an AMQP consumer. Decoding runs on the loop, and a one-byte value takes 16 or more bytes in
	// memory.
	maxValues = 1_000_000
	// uncountedBytes is the size up to which a map is not counted, because it cannot hold or declare
	// more than maxValues values.
	uncountedBytes = 4 << 10
)

var errTooManyValues = fmt.Errorf("it has more than %d values", maxValues)

// valueWidths holds the sizes of the fixed-width primitive values, by type code.
var valueWidths = [...]int{primitive.CodeNull: 0, primitive.CodeBool: 1, primitive.CodeByte: 1,
	primitive.CodeChar: 2, primitive.CodeShort: 2, primitive.CodeInt: 4, primitive.CodeLong: 8,
	primitive.CodeDouble: 8, primitive.CodeFloat: 4}

// counter counts the values in primitive data without decoding them. A list or map counts with its
// declared length, because the decoder allocates that much. The decoder reports malformed data; the
// counter does not.
type counter struct {
	rest   []byte
	values int64
}

func mapIsTooLarge(data []byte) bool {
	if len(data) <= uncountedBytes {
		return false
	}
	c := counter{rest: data}
	c.compound(primitive.CodeMap, 0)
	return c.values > maxValues
}

func streamIsTooLarge(data []byte) bool {
	c := counter{rest: data}
	for c.more() {
		c.values++
		c.value(0)
	}
	return c.values > maxValues
}

func (c *counter) more() bool { return len(c.rest) > 0 && c.values <= maxValues }

func (c *counter) take(n int) (taken []byte) {
	n = min(n, len(c.rest))
	taken, c.rest = c.rest[:n], c.rest[n:]
	return taken
}

// number reads a code, a length or a count. The -1 that stands for null is returned as 0.
func (c *counter) number(width int) int {
	var n int32
	for _, b := range c.take(width) {
		n = n<<8 | int32(b)
	}
	return int(max(n, 0))
}

func (c *counter) value(depth int) {
	switch code := primitive.Code(c.number(1)); {
	case int(code) < len(valueWidths):
		c.take(valueWidths[code])
	case code == primitive.CodeString:
		c.take(c.number(2))
	case code == primitive.CodeBytes, code == primitive.CodeBigString:
		c.take(c.number(4))
	case (code == primitive.CodeMap || code == primitive.CodeList) && depth < primitive.MaxDepth:
		c.compound(code, depth+1)
	default:
		c.rest = nil
	}
}

func (c *counter) compound(code primitive.Code, depth int) {
	n := c.number(4)
	for c.values += int64(n); n > 0 && c.more(); n-- {
		if code == primitive.CodeMap {
			c.take(c.number(2))
		}
		c.value(depth)
	}
}
