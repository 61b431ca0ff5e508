package mapping

import (
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"

	"hopwire/internal/front/amqp/codec"
)

// JMS has only strings as message and correlation ids, so a prefix keeps the AMQP type.
const (
	uuidPrefix   = "AMQP_UUID:"
	ulongPrefix  = "AMQP_ULONG:"
	binaryPrefix = "AMQP_BINARY:"
	stringPrefix = "AMQP_STRING:" // for a string that begins with one of these prefixes
)

// formatID returns the text of an id. It reports false for a type that an id cannot have.
func formatID(v codec.Value) (string, bool) {
	switch v.Type() {
	case codec.Null:
		return "", true
	case codec.UUID:
		return uuidPrefix + formatUUID(v.Bytes()), true
	case codec.Ulong:
		return ulongPrefix + strconv.FormatUint(v.Uint(), 10), true
	case codec.Binary:
		return fmt.Sprintf("%s%X", binaryPrefix, v.Bytes()), true
	case codec.String:
		text := string(v.Bytes())
		switch before, _, found := strings.Cut(text, ":"); before + ":" {
		case uuidPrefix, ulongPrefix, binaryPrefix, stringPrefix:
			if found {
				return stringPrefix + text, true
			}
		}
		return text, true
	}
	return "", false
}

func formatUUID(b []byte) string {
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
}

// addID reverses formatID. A text that does not have the form of its prefix stays a string.
func addID(l *codec.List, text string) {
	if rest, ok := strings.CutPrefix(text, uuidPrefix); ok {
		if b, err := hex.DecodeString(strings.ReplaceAll(rest, "-", "")); err == nil && len(b) == 16 {
			l.Set(codec.AppendUUID(l.Next(), [16]byte(b)))
			return
		}
	}
	if rest, ok := strings.CutPrefix(text, ulongPrefix); ok {
		if n, err := strconv.ParseUint(rest, 10, 64); err == nil {
			l.Set(codec.AppendUlong(l.Next(), n))
			return
		}
	}
	if rest, ok := strings.CutPrefix(text, binaryPrefix); ok {
		if b, err := hex.DecodeString(rest); err == nil {
			l.Set(codec.AppendBinary(l.Next(), b))
			return
		}
	}
	l.String(strings.TrimPrefix(text, stringPrefix))
}
