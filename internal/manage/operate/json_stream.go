package operate

import (
	"bufio"
	"bytes"
	"encoding/base64"
	"encoding/json"
	"io"
)

// JSONWriter writes JSON in pieces. encoding/json builds a whole value in memory first, which for a
// page of message bodies is several times their size.
type JSONWriter struct {
	out     *bufio.Writer
	scratch bytes.Buffer
	encoder *json.Encoder // writes to scratch
	err     error
}

// textPiece is how many bytes of a string are escaped at a time.
const textPiece = 32 << 10

// NewJSONWriter returns a writer that must be flushed.
func NewJSONWriter(w io.Writer) *JSONWriter {
	j := &JSONWriter{out: bufio.NewWriter(w)}
	j.encoder = json.NewEncoder(&j.scratch)
	return j
}

// Raw writes punctuation, or other text that is JSON already.
func (j *JSONWriter) Raw(text string) {
	if j.err == nil {
		_, j.err = j.out.WriteString(text)
	}
}

// Value writes a small value.
func (j *JSONWriter) Value(value any) { j.trimmed(value, 0, 0) }

// trimmed writes a value without its first and last bytes.
func (j *JSONWriter) trimmed(value any, first, last int) {
	j.scratch.Reset()
	if j.err == nil {
		j.err = j.encoder.Encode(value)
	}
	if j.err == nil {
		_, j.err = j.out.Write(j.scratch.Bytes()[first : j.scratch.Len()-len("\n")-last])
	}
}

// String writes a string of any size.
func (j *JSONWriter) String(text string) {
	j.Raw(`"`)
	for text != "" && j.err == nil {
		piece, _ := cut(text, textPiece)
		if piece == "" { // not UTF-8
			piece = text[:textPiece]
		}
		j.trimmed(piece, 1, 1)
		text = text[len(piece):]
	}
	j.Raw(`"`)
}

// Flush writes what is buffered, and returns the first error.
func (j *JSONWriter) Flush() error {
	if j.err == nil {
		j.err = j.out.Flush()
	}
	return j.err
}

// WriteJSON writes the same JSON value as encoding/json would.
func (p *MessagePage) WriteJSON(j *JSONWriter) {
	head := MessagePage{Total: p.Total, More: p.More, Cutoff: p.Cutoff, Consumed: p.Consumed}
	j.trimmed(head, 0, len("]}")) // Items is the last field
	for i := range p.Items {
		if i > 0 {
			j.Raw(",")
		}
		p.Items[i].writeJSON(j)
	}
	j.Raw("]}")
}

func (m *Message) writeJSON(j *JSONWriter) {
	head, body := *m, &m.Body
	head.Body.Text, head.Body.Bytes, head.Body.Entries = "", nil, nil
	j.trimmed(&head, 0, len("}}")) // Body is the last field
	if body.Text != "" {
		j.Raw(`,"text":`)
		j.String(body.Text)
	}
	if len(body.Bytes) > 0 {
		j.Raw(`,"bytes":"`)
		encoder := base64.NewEncoder(base64.StdEncoding, j.out)
		_, _ = encoder.Write(body.Bytes) // j.out keeps its first error
		_ = encoder.Close()
		j.Raw(`"`)
	}
	separator := `,"entries":[`
	for _, e := range body.Entries {
		j.Raw(separator)
		j.trimmed(Property{Name: e.Name, Type: e.Type}, 0, len(`""}`)) // Value is the last field
		j.String(e.Value)
		j.Raw("}")
		separator = ","
	}
	if len(body.Entries) > 0 {
		j.Raw("]")
	}
	j.Raw("}}")
}
