package messaging

import (
	"fmt"
	"strings"

	"hopwire/client"
	"hopwire/internal/base/plural"
	"hopwire/internal/base/terminal"
	"hopwire/internal/manage/export"
	"hopwire/internal/manage/search"
)

// shownBinaryBytes is how much of a binary body is printed for reading.
const shownBinaryBytes = 64

// content is the body of a message of any protocol.
type content struct {
	data   string
	isText bool
}

// contentOf decodes a body. Of an AMQP message it leaves out the other sections.
func contentOf(m *client.Message) (content, error) {
	body, err := m.Body()
	if err != nil {
		return content{}, err
	}
	switch body := body.(type) {
	case nil:
		return content{isText: true}, nil
	case string:
		return content{data: body, isText: true}, nil
	case []byte:
		data, err := search.ReceivedText(m)
		return content{data: string(data), isText: export.IsText(data)}, err
	default:
		return content{data: export.FormatValue(body), isText: true}, nil
	}
}

// forTerminal returns the body for reading, with each line after the first indented.
func (c content) forTerminal(indent string) terminal.Text {
	if c.isText {
		return terminal.Body(strings.TrimSuffix(c.data, "\n"), indent)
	}
	text := fmt.Sprintf("[%s] %.*x", plural.Of(len(c.data), "byte"), shownBinaryBytes, c.data)
	if len(c.data) > shownBinaryBytes {
		text += "... (--json prints all)"
	}
	return terminal.Text(text)
}
