package messaging

import (
	"fmt"
	"sync"

	"hopwire/client"
	"hopwire/internal/base/plural"
	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/command"
	"hopwire/internal/domain/message"
	"hopwire/internal/front/amqp/codec"
	"hopwire/internal/manage/export"
)

// consumerPrinter prints the messages of all threads of hopwire consumer. Programs read its lines
// "consumer-1: BODY", so whatever else it says about a message goes to standard error.
type consumerPrinter struct {
	options    *Consumer
	streams    *command.Streams
	toTerminal bool // a terminal gets bodies escaped, and a pipe or a file unchanged
	hasSeveral bool // the messages may come from several destinations

	mu           sync.Mutex
	lastFrom     string
	warnedBinary bool
}

func (c *Consumer) newPrinter(s *command.Streams, from *client.Destination) *consumerPrinter {
	name, _ := message.ParseDestination(from.PhysicalName, message.Queue)
	return &consumerPrinter{options: c, streams: s, toTerminal: command.IsDevice(s.Out),
		hasSeveral: name.IsPattern() || name.IsComposite()}
}

// print prints a message. After an error, the message must not be acknowledged.
func (p *consumerPrinter) print(thread string, m *client.Message) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.options.JSON {
		return export.WriteReadable(p.streams.Out, m)
	}
	if from := client.FormatDestination(m.Destination); p.hasSeveral && from != p.lastFrom {
		p.lastFrom = from
		terminal.Fprintf(p.streams.Err, "from %s:\n", from)
	}
	_, err := terminal.Fprintf(p.streams.Out, "%s: %s\n", thread, p.text(m))
	return err
}

func (p *consumerPrinter) text(m *client.Message) terminal.Text {
	body, err := m.Body()
	if err != nil {
		return safeText(fmt.Sprintf("[%s %s: %v]", m.Kind(), m.ID, err))
	}
	switch body := body.(type) {
	case string:
		return p.escaped(body)
	case []byte:
		return p.bytesText(m)
	case nil:
		return safeText("[" + m.Kind() + "]")
	default:
		return safeText(fmt.Sprintf("[%s %s]", m.Kind(), export.FormatValue(body)))
	}
}

func (p *consumerPrinter) bytesText(m *client.Message) terminal.Text {
	body, _ := contentOf(m) // the caller has decoded it
	choice := p.options.BytesAsText
	asText := body.isText
	if choice != nil {
		asText = bool(*choice)
	}
	if asText || isAMQPString(m) {
		return p.escaped(body.data)
	}
	if choice == nil && !p.warnedBinary {
		p.warnedBinary = true
		terminal.Fprintln(p.streams.Err, "hopwire: binary bodies are consumed but not printed; --json"+
			" prints them")
	}
	return safeText(fmt.Sprintf("[%s of %s]", m.Kind(), plural.Of(len(body.data), "byte")))
}

// isAMQPString reports whether a bytes message is an encoded AMQP message with a string as body.
func isAMQPString(m *client.Message) bool {
	if native, _ := m.Property(codec.NativeProperty); native != true {
		return false
	}
	body, _ := m.Body()
	encoded, _ := body.([]byte)
	return codec.SimpleBody(encoded).Type() == codec.String
}

func (p *consumerPrinter) escaped(body string) terminal.Text {
	if p.toTerminal {
		return terminal.Body(body, "")
	}
	return terminal.Text(body)
}
