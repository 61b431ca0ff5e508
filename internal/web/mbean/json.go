package mbean

import (
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/manage/operate"
)

// Plain converts a value to the form in which Jolokia shows it: a tree of maps, lists ([]any),
// object names and scalars.
func Plain(value any) any {
	switch value := value.(type) {
	case object:
		out := make(object, len(value))
		for name, element := range value {
			out[name] = Plain(element)
		}
		return out
	case []ObjectName:
		return listOf(value)
	case []byte:
		out := make([]any, len(value))
		for i, b := range value {
			out[i] = int8(b)
		}
		return out
	case *Composite:
		return Plain(value.Items)
	case []*Composite:
		return listOf(value)
	case HealthList:
		return listOf(value)
	case Table:
		return value.plain()
	case time.Time:
		return value.UTC().Format(time.RFC3339Nano)
	case float32:
		return plainFloat(value)
	case float64:
		return plainFloat(value)
	}
	return value
}

// listOf converts a slice to a JSON list, which is never null.
func listOf[T any](elements []T) []any {
	list := make([]any, len(elements))
	for i, element := range elements {
		list[i] = Plain(element)
	}
	return list
}

// plainFloat returns a number as text if JSON has no form for it, as for NaN.
func plainFloat[F float32 | float64](f F) any {
	if math.IsNaN(float64(f)) || math.IsInf(float64(f), 0) {
		return message.FormatValue(f)
	}
	return f
}

// plain nests the rows by the columns of the index. A table that stands for a map becomes that map.
func (t Table) plain() object {
	root := object{}
	for _, row := range t.Rows {
		level, last := root, len(t.Index)-1
		for _, column := range t.Index[:last] {
			key := fmt.Sprint(row[column])
			next, _ := level[key].(object)
			if next == nil {
				next = object{}
				level[key] = next
			}
			level = next
		}
		if key := fmt.Sprint(row[t.Index[last]]); t.Index[last] == "key" {
			level[key] = Plain(row["value"])
		} else {
			level[key] = Plain(row)
		}
	}
	return root
}

// maxTextBytes limits the string of JSONText.
const maxTextBytes = 1 << 20

// JSONText returns the JSON of a plain value. It cuts a text that is too long.
func JSONText(value any) string {
	var text limitedText
	j := operate.NewJSONWriter(&text)
	WriteJSON(j, value)
	if j.Flush() != nil {
		return text.String() + "..."
	}
	return text.String()
}

// limitedText collects about maxTextBytes.
type limitedText struct{ text strings.Builder }

func (l *limitedText) String() string { return l.text.String() }

func (l *limitedText) Write(p []byte) (int, error) {
	if l.text.Len() >= maxTextBytes {
		return 0, io.ErrShortWrite
	}
	return l.text.Write(p)
}

// decimalText returns a number with a decimal point. Jolokia's JMX adapter takes 0 for a long, and
// then refuses it as a float or a double.
func decimalText(f float64, bits int) string {
	text := strconv.FormatFloat(f, 'f', -1, bits)
	if !strings.Contains(text, ".") {
		text += ".0"
	}
	return text
}

// WriteJSON writes a plain value in pieces, because the bodies of browsed messages can be large.
func WriteJSON(j *operate.JSONWriter, value any) {
	switch value := value.(type) {
	case string:
		j.String(value)
	case float32:
		j.Raw(decimalText(float64(value), 32))
	case float64:
		j.Raw(decimalText(value, 64))
	case object:
		if len(value) == 0 {
			j.Value(value)
			return
		}
		separator := "{"
		for _, name := range slices.Sorted(maps.Keys(value)) {
			j.Raw(separator)
			j.String(name)
			j.Raw(":")
			WriteJSON(j, value[name])
			separator = ","
		}
		j.Raw("}")
	case []any:
		if len(value) == 0 {
			j.Value(value)
			return
		}
		separator := "["
		for _, element := range value {
			j.Raw(separator)
			WriteJSON(j, element)
			separator = ","
		}
		j.Raw("]")
	default:
		j.Value(value)
	}
}
