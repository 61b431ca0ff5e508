package xpath

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"regexp"
	"strings"
	"unicode/utf16"
)

var declaration = regexp.MustCompile(`^<\?xml\s[^>]*encoding\s*=\s*["']([\w.-]+)`)

// declarationBytes is how far into a document its encoding is looked for.
const declarationBytes = 256

// Decode reads a document in the encoding that its byte order mark or its declaration names:
// UTF-8, UTF-16, ISO-8859-1 or US-ASCII.
func Decode(raw []byte) (*Document, error) {
	if rest, ok := bytes.CutPrefix(raw, []byte{0xfe, 0xff}); ok {
		return readUTF16(rest, binary.BigEndian)
	}
	if rest, ok := bytes.CutPrefix(raw, []byte{0xff, 0xfe}); ok {
		return readUTF16(rest, binary.LittleEndian)
	}
	encoding := "UTF-8"
	if m := declaration.FindSubmatch(raw[:min(len(raw), declarationBytes)]); m != nil {
		encoding = strings.ToUpper(string(m[1]))
	}
	switch encoding {
	case "UTF-8", "US-ASCII":
		return Read(strings.TrimPrefix(string(raw), "\ufeff"))
	case "ISO-8859-1":
		var text strings.Builder
		for _, b := range raw {
			text.WriteRune(rune(b))
		}
		return Read(text.String())
	}
	return nil, fmt.Errorf("the encoding %s is not supported", encoding)
}

func readUTF16(raw []byte, order binary.ByteOrder) (*Document, error) {
	if len(raw)%2 != 0 {
		return nil, malformed("half a character")
	}
	units := make([]uint16, len(raw)/2)
	for i := range units {
		units[i] = order.Uint16(raw[2*i:])
	}
	return Read(string(utf16.Decode(units)))
}
