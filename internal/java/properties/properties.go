// Package properties reads and writes Java's properties format. ActiveMQ uses it for credential
// files, and for the bridge settings in BrokerInfo's networkProperties.
package properties

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"hopwire/internal/base/charset"
)

const blanks = " \t\f"

// Encode returns the properties as ASCII text, sorted by key.
func Encode(values map[string]string) string {
	var b strings.Builder
	b.WriteString("#\n")
	for _, k := range slices.Sorted(maps.Keys(values)) {
		escape(&b, k, true)
		b.WriteByte('=')
		escape(&b, values[k], false)
		b.WriteByte('\n')
	}
	return b.String()
}

func escape(b *strings.Builder, text string, key bool) {
	if !strings.ContainsFunc(text, func(r rune) bool {
		return r <= '#' || r > '~' || r == ':' || r == '=' || r == '\\'
	}) {
		b.WriteString(text)
		return
	}
	for i, u := range utf16.Encode([]rune(text)) {
		switch {
		case u == ' ' && (key || i == 0), u == ':', u == '=', u == '#', u == '!', u == '\\':
			b.WriteByte('\\')
			b.WriteByte(byte(u))
		case u == '\t':
			b.WriteString(`\t`)
		case u == '\n':
			b.WriteString(`\n`)
		case u == '\r':
			b.WriteString(`\r`)
		case u == '\f':
			b.WriteString(`\f`)
		case u < 0x20 || u > 0x7e:
			const digits = "0123456789ABCDEF"
			b.WriteString(`\u`)
			for shift := 12; shift >= 0; shift -= 4 {
				b.WriteByte(digits[u>>shift&15])
			}
		default:
			b.WriteByte(byte(u))
		}
	}
}

// File is the content of a properties file.
type File struct {
	// Values has the last line of each key, unless that line is among Invalid.
	Values map[string]string
	// Repeated has a key for each line that replaces an earlier one.
	Repeated []string
	// Invalid has the entries with bytes that mean nothing in their encoding.
	Invalid []Entry
}

// Entry names an entry of a file.
type Entry struct {
	Key  string
	Line int // on which the entry begins, from 1
}

// Read parses a file that Java reads as ISO 8859-1. Each key and each value may also be UTF-8, so a
// byte in one of them never changes another. A file with the byte order mark of UTF-16 is UTF-16.
func Read(data []byte) File { return read(data, charset.Undeclared) }

// ReadLists is Read for a file whose values are lists with commas, such as the members of a group.
// Each item of a list may have its own encoding.
func ReadLists(data []byte) File {
	return read(data, func(list string) string {
		items := strings.Split(list, ",")
		for i, item := range items {
			items[i] = charset.Undeclared(item)
		}
		return strings.Join(items, ",")
	})
}

func read(data []byte, decodeValue func(string) string) File {
	if charset.IsUTF16(data) {
		return Parse(charset.Text(data))
	}
	return parse(charset.Text(data), charset.Undeclared, decodeValue)
}

// Decode returns the Values of Parse.
func Decode(text string) map[string]string { return Parse(text).Values }

// Parse parses properties. It handles comments (# and !), the separators =, : and white space,
// continuation lines, \uXXXX and the usual escapes. It accepts any input.
func Parse(text string) File {
	unchanged := func(s string) string { return s }
	return parse(text, unchanged, unchanged)
}

func parse(text string, decodeKey, decodeValue func(string) string) File {
	f := File{Values: map[string]string{}}
	for _, line := range logical(text) {
		key, value := split(line.text)
		key = decodeKey(key)
		value = decodeValue(value)
		isValid := utf8.ValidString(key) && utf8.ValidString(value)
		key = unescape(key)
		if _, found := f.Values[key]; found {
			f.Repeated = append(f.Repeated, key)
		}
		if isValid {
			f.Values[key] = unescape(value)
			continue
		}
		delete(f.Values, key) // a password that this line replaces must not come back
		f.Invalid = append(f.Invalid, Entry{key, line.number})
	}
	return f
}

type logicalLine struct {
	text   string
	number int // of its first physical line
}

// logical returns the logical lines, with continuations joined and without comments and empty
// lines. An empty line ends a continuation. While a logical line is still empty, comments and empty
// lines are skipped as they are between lines.
func logical(text string) []logicalLine {
	var out []logicalLine
	joined, open, first := "", false, 0
	for number := 1; text != ""; number++ {
		var line, end string
		line, end, text = natural(text)
		line = strings.TrimLeft(line, blanks)
		if joined == "" && (line == "" || line[0] == '#' || line[0] == '!') {
			open = false
			continue
		}
		if joined == "" {
			first = number
		}
		if open = continues(line); !open {
			out = append(out, logicalLine{joined + line, first})
			joined = ""
			continue
		}
		joined += line[:len(line)-1]
		open = end != "\r\n" // Java notices the end of input only after a one-character line end
	}
	if joined != "" || open {
		out = append(out, logicalLine{joined, first})
	}
	return out
}

// natural splits off the first physical line and its terminator.
func natural(text string) (line, end, rest string) {
	i := strings.IndexAny(text, "\r\n")
	if i < 0 {
		return text, "", ""
	}
	n := 1
	if strings.HasPrefix(text[i:], "\r\n") {
		n = 2
	}
	return text[:i], text[i : i+n], text[i+n:]
}

// continues reports whether a line ends in an odd number of backslashes.
func continues(line string) bool {
	return (len(line)-len(strings.TrimRight(line, `\`)))%2 == 1
}

func split(line string) (key, value string) {
	for i := 0; i < len(line); i++ {
		switch line[i] {
		case '\\':
			i++
		case '=', ':', ' ', '\t', '\f':
			rest := strings.TrimLeft(line[i:], blanks)
			if rest != "" && (rest[0] == '=' || rest[0] == ':') {
				rest = strings.TrimLeft(rest[1:], blanks)
			}
			return line[:i], rest
		}
	}
	return line, ""
}

func unescape(s string) string {
	if !strings.Contains(s, `\`) {
		return s
	}
	var units []uint16
	for rest := s; rest != ""; {
		r, size := utf8.DecodeRuneInString(rest)
		rest = rest[size:]
		if r != '\\' || rest == "" {
			units = utf16.AppendRune(units, r)
			continue
		}
		if n, ok := unicodeEscape(rest); ok {
			units, rest = append(units, n), rest[5:]
			continue
		}
		r, size = utf8.DecodeRuneInString(rest)
		rest = rest[size:]
		if i := strings.IndexRune("tnrf", r); i >= 0 {
			r = rune("\t\n\r\f"[i])
		}
		units = utf16.AppendRune(units, r)
	}
	return string(utf16.Decode(units))
}

// unicodeEscape reads what follows the backslash of "\u0041".
func unicodeEscape(s string) (unit uint16, ok bool) {
	if len(s) < 5 || s[0] != 'u' {
		return 0, false
	}
	n, err := strconv.ParseUint(s[1:5], 16, 16)
	return uint16(n), err == nil
}
