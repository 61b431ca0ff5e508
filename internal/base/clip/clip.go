// Package clip cuts texts to a number of bytes.
package clip

import "unicode/utf8"

// Bytes returns the longest beginning of a text that has at most n bytes and splits no character.
func Bytes(text string, n int) string {
	if len(text) <= n {
		return text
	}
	for end := n; end >= 0 && end > n-utf8.UTFMax; end-- {
		if utf8.RuneStart(text[end]) {
			return text[:end]
		}
	}
	return text[:n] // these bytes are not UTF-8
}

// WithDots is Bytes, and adds three dots to a text that it has cut.
func WithDots(text string, n int) string {
	if len(text) <= n {
		return text
	}
	return Bytes(text, n) + "..."
}
