// Package charset turns the bytes of a file or a request into text, with golang.org/x/text.
//
// It guesses no encoding. Bytes that mean nothing in their encoding give a text that is not valid
// UTF-8 at that place. So the caller can pass over them in a comment, and refuse the one entry that
// has them.
package charset

import (
	"bytes"
	"regexp"
	"strings"

	"golang.org/x/text/encoding/ianaindex"
)

// The encodings of inputs that declare none.
const (
	UTF8   = "UTF-8"
	Latin1 = "ISO-8859-1"
)

// What to tell the user about a line that is not valid UTF-8.
const (
	InvalidLine = "the line is not valid UTF-8"
	SaveAsUTF8  = "save the file as UTF-8"
)

// byteOrderMark begins some files in UTF-8. Notepad adds it.
const byteOrderMark = "\ufeff"

// Text decodes a file that is UTF-8, or UTF-16 with a byte order mark.
func Text(data []byte) string { return File(data, UTF8) }

// File decodes a file in the named encoding, or in UTF-16 if it has that byte order mark. The mark
// of UTF-8 is only removed, because Java too reads such a file in the named encoding.
func File(data []byte, name string) string {
	if bytes.HasPrefix(data, []byte("\xff\xfe")) || bytes.HasPrefix(data, []byte("\xfe\xff")) {
		name = "UTF-16"
	}
	return Decode(bytes.TrimPrefix(data, []byte(byteOrderMark)), name)
}

// Decode decodes bytes in the named encoding. Of an unknown encoding, it accepts only ASCII.
func Decode(data []byte, name string) string {
	name = Canonical(name)
	if name == UTF8 {
		return string(data)
	}
	encoding, _ := ianaindex.IANA.Encoding(name) // nil for an unknown name
	if encoding == nil {
		encoding, _ = ianaindex.IANA.Encoding("US-ASCII")
	}
	text, _ := encoding.NewDecoder().String(string(data)) // it replaces what it cannot read
	return strings.ReplaceAll(text, "\ufffd", "\xff")
}

// javaNames has names that Java accepts and IANA does not, without their punctuation.
var javaNames = map[string]string{
	"UTF8": UTF8, "ISO88591": Latin1, "CP1252": "windows-1252", "WINDOWS1252": "windows-1252",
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
