package messaging

import (
	"encoding/json"
	"fmt"
	"io"

	"hopwire/client"
	"hopwire/internal/base/terminal"
)

// browsed is one line of hopwire browse --json. Property values are text, so that a long keeps all
// its digits.
type browsed struct {
	Headers    map[string]string `json:"headers"`
	Properties map[string]string `json:"properties"`
	Text       *string           `json:"text,omitempty"`
	Bytes      []byte            `json:"bytes,omitempty"`
	Body       string            `json:"body,omitempty"` // of a map or stream message
}

func showJSON(out io.Writer, m *client.Message) error {
	x := browsed{Headers: map[string]string{}, Properties: map[string]string{}}
	for _, h := range headers(m) {
		x.Headers[h[0]] = h[1]
	}
	properties, err := m.Properties()
	if err != nil {
		return fmt.Errorf("message %s: %w", m.ID, err)
	}
	for _, p := range properties {
		x.Properties[p.Key] = formatValue(p.Value)
	}
	body, err := m.Body()
	if err != nil {
		return fmt.Errorf("message %s: %w", m.ID, err)
	}
	switch body := body.(type) {
	case nil:
	case string:
		x.Text = &body
	case []byte:
		x.Bytes = body
	default:
		x.Body = formatValue(body)
	}
	line, err := json.Marshal(x)
	if err == nil {
		_, err = terminal.Fprintf(out, "%s\n", terminal.JSON(line))
	}
	return err
}
