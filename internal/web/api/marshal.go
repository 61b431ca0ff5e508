package api

import (
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"io"

	"hopwire/internal/manage/operate"
)

// marshal encodes a response while it writes it, so that a long list needs no buffer of its size.
// A page of messages is written in smaller pieces still, because one body can be large.
func marshal(client io.Writer, value any) error {
	w := bestEffortWriter{client}
	page, isPage := value.(*operate.MessagePage)
	if !isPage {
		err := jsonv2.MarshalWrite(w, value, json.DefaultOptionsV1(), jsontext.EscapeForHTML(false))
		if err == nil {
			_, err = io.WriteString(w, "\n")
		}
		return err
	}
	j := operate.NewJSONWriter(client)
	page.WriteJSON(j)
	j.Raw("\n")
	_ = j.Flush() // the client may have gone
	return nil
}

// bestEffortWriter ignores write errors, which mean that the client has gone. After such an error,
// Huma would set a second status or panic, and net/http would log a warning.
type bestEffortWriter struct{ client io.Writer }

func (w bestEffortWriter) Write(p []byte) (int, error) {
	_, _ = w.client.Write(p)
	return len(p), nil
}
