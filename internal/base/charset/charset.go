// Package charset turns the bytes of a file or a request into text, with golang.org/x/text.
//
// Only Undeclared chooses an encoding. Elsewhere, bytes that mean nothing in their encoding give a
// text that is not valid UTF-8 at that place. So the caller can pass over them in a comment, and
// refuse the one entry that has them.
package charset

import (
	"bytes"
	"regexp"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/ianaindex"
)

// The encodings of inputs that declare none.
const (
	UTF8   = "UTF-8"
	Latin1 = "ISO-8859-1"
)

// What to tell the user about a line with bytes that mean nothing in its encoding.
const (
	InvalidLine = "the line is not valid UTF-8"
	SaveAsUTF8  = "save the file as UTF-8"
)

// The byte order marks. Notepad adds that of UTF-8 to some files.
const (
	markOfUTF8    = "\ufeff"
	markOfUTF16LE = "\xff\xfe"
	markOfUTF16BE = "\xfe\xff"
)

// Text decodes a file that is UTF-8, or UTF-16 with a byte order mark.
func Text(data []byte) string { return File(data, UTF8) }

// File decodes a file in the named encoding, or in UTF-16 if it has that byte order mark. The mark
// of UTF-8 is only removed, because Java too reads such a file in the named encoding.
func File(data []byte, name string) string {
	if IsUTF16(data) {
		name = "UTF-16"
	}
	return Decode(bytes.TrimPrefix(data, []byte(markOfUTF8)), name)
}

// IsUTF16 reports whether data begins with a byte order mark of UTF-16.
func IsUTF16(data []byte) bool {
	return bytes.HasPrefix(data, []byte(markOfUTF16LE)) || bytes.HasPrefix(data, []byte(markOfUTF16BE))
}

// Undeclared decodes a name, a password or a body that Java reads as ISO 8859-1, but that its
// author may have written in UTF-8.
func Undeclared(raw string) string {
	if utf8.ValidString(raw) {
		return raw
	}
	text, _ := charmap.ISO8859_1.NewDecoder().String(raw) // each byte is a character
	return text
}

// ToLatin1 returns the bytes of a text in ISO 8859-1. A text with other characters stays as it is.
func ToLatin1(text string) string {
	if raw, err := charmap.ISO8859_1.NewEncoder().String(text); err == nil {
		return raw
	}
	return text
}

// Decode decodes bytes in the named encoding. Of an unknown encoding, it accepts only ASCII.
func Decode(data []byte, name string) string {
	raw := string(data)
	switch name = Canonical(name); {
	case name == UTF8:
		return raw
	case name == "UTF-16" && strings.HasPrefix(raw, markOfUTF16LE):
		name = "UTF-16LE"
		raw = raw[len(markOfUTF16LE):]
	case name == "UTF-16":
		name = "UTF-16BE"
		raw = strings.TrimPrefix(raw, markOfUTF16BE)
	}
	e := lookUp(name)
	text, _ := e.NewDecoder().String(raw) // it writes U+FFFD for what it cannot read
	if !strings.ContainsRune(text, utf8.RuneError) {
		return text
	}
	// UTF-16 and GB18030 can also encode U+FFFD itself. Only then does the text give its bytes back.
	if encoded, err := e.NewEncoder().String(text); err == nil && encoded == raw {
		return text
	}
	return strings.ReplaceAll(text, "\ufffd", "\xff")
}

// codePage matches Java's names for the code pages of Windows, such as MS949 and x-windows-874.
var codePage = regexp.MustCompile(`(?i)^(?:ms|x-windows-)(\d+)$`)

// lookUp returns the encoding of a name, or ASCII for an unknown name. IANA's table is first,
// because that of HTML takes some ISO encodings for their extensions by Windows.
func lookUp(name string) encoding.Encoding {
	for _, spelling := range []string{name, strings.ReplaceAll(name, "_", "-"),
		codePage.ReplaceAllString(name, "windows-$1")} {
		if e, _ := ianaindex.IANA.Encoding(spelling); e != nil { // nil also if x/text lacks it
			return e
		}
		if e, err := htmlindex.Get(spelling); err == nil {
			return e
		}
	}
	ascii, _ := ianaindex.IANA.Encoding("US-ASCII") // the table has that name
	return ascii
}

// javaNames has the names that callers compare, and Java's spellings of them without punctuation.
var javaNames = map[string]string{
	"UTF8": UTF8, "ISO88591": Latin1, "88591": Latin1,
	"UTF16": "UTF-16", "UTF16BE": "UTF-16BE", "UTF16LE": "UTF-16LE",
	"USASCII": UTF8, // UTF-8 includes it, and files that declare it often have more
}

var punctuation = strings.NewReplacer("-", "", "_", "", " ", "")

// Canonical returns the one spelling of the common encodings' names, and other names unchanged.
func Canonical(name string) string {
	if canonical, isCommon := javaNames[punctuation.Replace(strings.ToUpper(name))]; isCommon {
		return canonical
	}
	return name
}

var declaration = regexp.MustCompile(`^\x{feff}?<\?xml\s[^>]*encoding\s*=\s*["']([\w.:-]+)`)

// declarationBytes is how far into a document its encoding is looked for.
const declarationBytes = 256

// OfXML returns the encoding that an XML document declares, as in appendix F of XML 1.0.
func OfXML(data []byte) string {
	switch {
	case bytes.HasPrefix(data, []byte("<\x00?\x00")):
		return "UTF-16LE"
	case bytes.HasPrefix(data, []byte("\x00<\x00?")):
		return "UTF-16BE"
	}
	if match := declaration.FindSubmatch(data[:min(len(data), declarationBytes)]); match != nil {
		return Canonical(string(match[1]))
	}
	return UTF8
}
