package export

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
)

// reader splits a file into the JSON of its messages. It accepts what editors and jq make of an
// export: a byte order mark, objects over several lines, and arrays.
type reader struct {
	file    []byte
	decoder *json.Decoder
	inArray bool
	start   int // the offset of the latest message
}

func newReader(file []byte) *reader {
	file = bytes.TrimPrefix(file, []byte("\ufeff"))
	return &reader{file: file, decoder: json.NewDecoder(bytes.NewReader(file))}
}

// next returns the next message, or io.EOF.
func (r *reader) next() (json.RawMessage, error) {
	for {
		rest := bytes.TrimLeft(r.file[r.decoder.InputOffset():], ", \t\r\n")
		r.start = len(r.file) - len(rest)
		switch {
		case len(rest) == 0 && r.inArray:
			return nil, errors.New("the file ends before the ] of its array")
		case len(rest) == 0:
			return nil, io.EOF
		case rest[0] == '[' && !r.inArray, rest[0] == ']' && r.inArray:
			r.inArray = !r.inArray
			if _, err := r.decoder.Token(); err != nil {
				return nil, errors.New("not valid JSON: a comma stands before the bracket")
			}
		case rest[0] != '{':
			return nil, errors.New("not a line of hopwire browse --json: a message begins with {")
		default:
			var text json.RawMessage
			if err := r.decoder.Decode(&text); err != nil {
				return nil, r.explainSyntax(err)
			}
			return text, nil
		}
	}
}

// explainSyntax says where the message at r.start stops being JSON.
func (r *reader) explainSyntax(cause error) error {
	if errors.Is(cause, io.ErrUnexpectedEOF) {
		return errors.New("not valid JSON: the file ends within this message")
	}
	// The offsets of a decoder that has read tokens are not those of the file.
	alone := json.NewDecoder(bytes.NewReader(r.file[r.start:])).Decode(new(json.RawMessage))
	syntax, ok := errors.AsType[*json.SyntaxError](alone)
	if !ok {
		return errors.New("not valid JSON: commas belong between the messages of an array, and only" +
			" there")
	}
	return fmt.Errorf("not valid JSON: %w, on line %d", syntax,
		r.lineOf(r.start+int(syntax.Offset)-1))
}

func (r *reader) lineOf(offset int) int { return 1 + bytes.Count(r.file[:offset], []byte("\n")) }
