package selector

import (
	"regexp/syntax"
	"strings"
	"unicode/utf8"

	"hopwire/internal/domain/message"
)

// matchesString is REGEX with a literal pattern, for a string. Unlike call.result it allocates
// nothing, and it runs the expression only on a string that contains the required text.
func (c *call) matchesString(s string) operand {
	return message.Bool(strings.Contains(s, c.required) && c.re.MatchString(s))
}

// requiredText returns a text that every match of a valid regular expression contains, or "".
func requiredText(pattern string) string {
	tree, err := syntax.Parse(pattern, syntax.Perl)
	if err != nil {
		return ""
	}
	return longestRequired(tree)
}

func longestRequired(re *syntax.Regexp) (longest string) {
	switch re.Op {
	case syntax.OpLiteral:
		// The replacement character also matches any byte that is not UTF-8.
		text := string(re.Rune)
		if re.Flags&syntax.FoldCase == 0 && !strings.ContainsRune(text, utf8.RuneError) {
			return text
		}
	case syntax.OpConcat, syntax.OpCapture, syntax.OpPlus:
		for _, part := range re.Sub {
			if text := longestRequired(part); len(text) > len(longest) {
				longest = text
			}
		}
	default: // it may match without any one text
	}
	return longest
}
