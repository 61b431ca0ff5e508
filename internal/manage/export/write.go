package export

import (
	"bufio"
	"bytes"
	"encoding/base64"
	"encoding/json"
	"io"
	"slices"

	"hopwire/internal/base/clip"
	"hopwire/internal/base/terminal"
)

// pieceBytes is how much of a body is encoded at once. JSON can be six times as long as its text,
// so a whole line would take many times the memory of the message. It is a multiple of 3, so that
// only the last piece of base64 is padded.
const pieceBytes = 48 << 10

// write writes the line as JSON that is safe for a terminal.
func (x *line) write(w io.Writer) error {
	head := *x
	head.Text = nil
	head.Bytes = nil
	head.Body = ""
	head.EncodedBody = nil
	encoded, err := json.Marshal(head)
	if err != nil {
		return err
	}
	out := lineWriter{bufio.NewWriter(w)}
	out.put(terminal.JSON(bytes.TrimSuffix(encoded, []byte("}"))))
	out.putBytes("encodedBody", x.EncodedBody)
	if x.Text != nil {
		out.putText("text", *x.Text)
	}
	out.putBytes("bytes", x.Bytes)
	if x.Body != "" {
		out.putText("body", x.Body)
	}
	out.put("}\n")
	return out.Flush()
}

// lineWriter adds fields to a JSON object. Flush returns the first error.
type lineWriter struct{ *bufio.Writer }

func (w lineWriter) put(text terminal.Text) { _, _ = w.WriteString(string(text)) }

func (w lineWriter) putText(key terminal.Text, text string) {
	w.put(`,"` + key + `":"`)
	for len(text) > 0 {
		n := len(clip.Bytes(text, pieceBytes))
		quoted, _ := json.Marshal(text[:n]) // any string can be encoded
		w.put(terminal.JSON(quoted[1 : len(quoted)-1]))
		text = text[n:]
	}
	w.put(`"`)
}

// putBytes writes nothing for an empty value.
func (w lineWriter) putBytes(key terminal.Text, value []byte) {
	if len(value) == 0 {
		return
	}
	w.put(`,"` + key + `":"`)
	for piece := range slices.Chunk(value, pieceBytes) {
		w.put(terminal.Text(base64.StdEncoding.EncodeToString(piece)))
	}
	w.put(`"`)
}
