package properties

import (
	"strings"
	"unicode"
	"unicode/utf8"
)

// Quotes are the quotation marks that people and word processors put around a value.
const Quotes = "\"'\u201c\u201d\u2018\u2019"

// IsQuoted reports whether a value is in quotes, which Java takes as a part of it.
func IsQuoted(value string) bool {
	first, size := utf8.DecodeRuneInString(value)
	last, _ := utf8.DecodeLastRuneInString(value[size:])
	switch string([]rune{first, last}) {
	case `""`, `''`, "\u201c\u201d", "\u2018\u2019":
		return true
	}
	return false
}

// EndsInBlank reports whether a value ends in white space, which Java takes as a part of it.
func EndsInBlank(value string) bool {
	return strings.TrimRightFunc(value, unicode.IsSpace) != value
}
