// Package terminal prints untrusted text safely. Destination names, message bodies and errors can
// contain control characters that would change a terminal's colours or title, or forge a line of
// output. This package escapes them (\x1b, \n, \u202e), so that only the format string determines
// the layout.
package terminal

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Text is output that is already escaped and is printed unchanged.
type Text string

// Fprintf is fmt.Fprintf, but escapes every argument that is not a Text.
func Fprintf(w io.Writer, format string, args ...any) (int, error) {
	guard(args)
	return fmt.Fprintf(w, format, args...)
}

// Fprintln is fmt.Fprintln, but escapes every argument that is not a Text.
func Fprintln(w io.Writer, args ...any) (int, error) {
	guard(args)
	return fmt.Fprintln(w, args...)
}

// Lines escapes each line and joins them with newlines.
func Lines(lines []string) Text {
	safe := make([]string, len(lines))
	for i, l := range lines {
		safe[i] = Safe(l)
	}
	return Text(strings.Join(safe, "\n"))
}

// Body escapes a text but keeps its newlines and tabs. It indents every line after the first.
func Body(text, indent string) Text {
	lines := strings.Split(strings.ReplaceAll(text, "\r\n", "\n"), "\n")
	for i, l := range lines {
		columns := strings.Split(l, "\t")
		for k, c := range columns {
			columns[k] = Safe(c)
		}
		lines[i] = strings.Join(columns, "\t")
	}
	return Text(strings.Join(lines, "\n"+indent))
}

// JSON escapes control characters, other than newlines, in a JSON document. They can only occur in
// strings, so the document keeps its meaning.
func JSON(text []byte) Text {
	var b strings.Builder
	for _, r := range string(text) {
		switch {
		case r == '\n' || !isControl(r):
			b.WriteRune(r)
		default:
			fmt.Fprintf(&b, `\u%04x`, r)
		}
	}
	return Text(b.String())
}

// Safe escapes all control characters and invalid UTF-8, so the result is a single line.
func Safe(text string) string {
	if strings.IndexFunc(text, isControl) < 0 && utf8.ValidString(text) {
		return text
	}
	var b strings.Builder
	for len(text) > 0 {
		r, size := utf8.DecodeRuneInString(text)
		switch {
		case r == utf8.RuneError && size == 1:
			fmt.Fprintf(&b, `\x%02x`, text[0])
		case r == '\n':
			b.WriteString(`\n`)
		case r == '\r':
			b.WriteString(`\r`)
		case r == '\t':
			b.WriteString(`\t`)
		case isControl(r) && r < utf8.RuneSelf:
			fmt.Fprintf(&b, `\x%02x`, r)
		case isControl(r):
			fmt.Fprintf(&b, `\u%04x`, r)
		default:
			b.WriteString(text[:size])
		}
		text = text[size:]
	}
	return b.String()
}

// isControl reports whether a terminal may interpret a character instead of showing it: C0 and C1
// controls, line and paragraph separators, and bidirectional controls.
func isControl(r rune) bool {
	return unicode.IsControl(r) || r == '\u2028' || r == '\u2029' ||
		unicode.Is(unicode.Bidi_Control, r)
}

// guard wraps the arguments so that they print escaped. It modifies the slice in place, so that vet
// still recognises the callers as printf wrappers and checks their formats.
func guard(args []any) {
	for i, v := range args {
		switch v := v.(type) {
		case Text, guarded, int, int32, int64, uint64, bool, float64:
		case error:
			args[i] = lines(v)
		default:
			args[i] = guarded{v}
		}
	}
}

// guarded is a value that is escaped when formatted.
type guarded struct{ value any }

// Format implements fmt.Formatter.
func (g guarded) Format(f fmt.State, verb rune) {
	how := fmt.FormatString(f, verb)
	if text, ok := g.value.(string); ok && verb != 'q' {
		fmt.Fprintf(f, how, Safe(text)) // escape first, so that padding fits the output
		return
	}
	_, _ = io.WriteString(f, Safe(fmt.Sprintf(how, g.value))) // f cannot fail
}

// lines escapes an error's text, but keeps the newlines that errors.Join puts between errors.
func lines(err error) Text {
	text := err.Error()
	if several, ok := err.(interface{ Unwrap() []error }); ok {
		var all []string
		for _, e := range several.Unwrap() {
			all = append(all, e.Error())
		}
		if strings.Join(all, "\n") == text {
			out := make([]string, len(all))
			for i, e := range several.Unwrap() {
				out[i] = string(lines(e))
			}
			return Text(strings.Join(out, "\n"))
		}
	}
	if inner := errors.Unwrap(err); inner != nil {
		if before, ok := strings.CutSuffix(text, inner.Error()); ok {
			return Text(Safe(before)) + lines(inner)
		}
	}
	return Text(Safe(text))
}
