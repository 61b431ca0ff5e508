package messaging

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"hopwire/client"
	"hopwire/internal/base/plural"
	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/command"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage/export"
	"hopwire/openwire"
)

// Tail is hopwire tail.
type Tail struct {
	Dest string `arg:"" name:"dest" help:"@tailDest"`
	dialFlags
	Selector string `short:"s" aliases:"msgsel" placeholder:"SELECTOR" help:"@messagesSelector"`
	Count    uint64 `short:"n" aliases:"limit" placeholder:"N" help:"@tailCount"`
	JSON     bool   `help:"Print each message as one line of JSON."`

	shown, skipped int64
}

// Run prints messages as they reach a broker, until it is interrupted.
func (c *Tail) Run(ctx context.Context, s *command.Streams) error {
	from, err := command.ParseDestination(c.Dest)
	if err != nil {
		return err
	}
	if err := c.resolve(ctx); err != nil {
		return err
	}
	conn, disconnect, err := c.dial(ctx, c.BrokerURL, c.User, c.Password, "", s.Err)
	if err != nil {
		return err
	}
	defer disconnect()
	session, err := conn.Session(ctx, client.AutoAck)
	if err != nil {
		return err
	}
	for {
		watcher, err := session.Watcher(ctx, from, client.WithSelector(c.Selector))
		if errors.Is(err, client.ErrCannotWatch) {
			return errCannotTail(conn.Addr(), from)
		}
		if err == nil {
			terminal.Fprintf(s.Err, "watching %s for new messages that reach broker %s\n",
				client.FormatDestination(from), conn.BrokerName())
			err = c.follow(ctx, s, watcher)
		} else if c.shown == 0 && ctx.Err() == nil && !errors.Is(err, client.ErrInterrupted) {
			return err // there is nothing to sum up
		}
		if !errors.Is(err, client.ErrInterrupted) {
			return c.finish(ctx, s, err)
		}
		terminal.Fprintln(s.Err, "the connection was lost; messages are missed, uncounted, until it is"+
			" back")
	}
}

func errCannotTail(address string, from *client.Destination) error {
	instead := "hopwire browse shows the waiting messages"
	if from.Type == openwire.TypeTopic {
		instead = "hopwire consumer subscribes to the topic"
	}
	return message.Errorf(message.IllegalState, "cannot tail %s: the broker at %s is ActiveMQ,"+
		" which cannot show messages without delivering them; %s",
		client.FormatDestination(from), address, instead)
}

// follow prints messages until --count is reached.
func (c *Tail) follow(ctx context.Context, s *command.Streams, watcher *client.Watcher) error {
	for c.Count == 0 || uint64(c.shown) < c.Count {
		m, skipped, err := watcher.Next(ctx)
		if err != nil {
			return err
		}
		if m == nil {
			c.skipped += skipped
			terminal.Fprintf(s.Err, "skipped %s that came faster than tail could print, or while other"+
				" watchers were behind\n",
				plural.Of(skipped, "message"))
			continue
		}
		if err := c.print(s.Out, m); err != nil {
			return err
		}
		c.shown++
	}
	return nil
}

// finish reports the totals. Without --count, an interrupt is the normal end.
func (c *Tail) finish(ctx context.Context, s *command.Streams, err error) error {
	totals := fmt.Sprintf("showed %s, skipped %d", plural.Of(c.shown, "message"), c.skipped)
	interrupted := err != nil && ctx.Err() != nil
	if interrupted && c.Count > 0 {
		return command.InterruptedError(totals)
	}
	terminal.Fprintln(s.Err, totals)
	if interrupted {
		return nil
	}
	return err
}

func (c *Tail) print(out io.Writer, m *client.Message) error {
	if !c.JSON {
		_, err := terminal.Fprintf(out, "%s\n", describe(m, time.Now()))
		return err
	}
	err := export.WriteReadable(out, m)
	if cause, undecodable := errors.AsType[export.DecodeError](err); undecodable {
		return export.WriteUndecodable(out, m, cause) // one bad message must not end the tail
	}
	return err
}

// describe formats a message for reading. Only its first line is not indented, so that no body can
// pass for another message. Properties are written as hopwire send takes them.
func describe(m *client.Message, now time.Time) terminal.Text {
	var text strings.Builder
	terminal.Fprintf(&text, "%s %s %s\n", now.Format("15:04:05.000"),
		client.FormatDestination(m.Destination), m.ID)
	for _, h := range export.Headers(m) {
		if !isRoutine(h[0], m) {
			terminal.Fprintf(&text, "  %s=%s\n", h[0], h[1])
		}
	}
	properties, propertiesErr := m.Properties()
	for _, p := range properties {
		name := p.Key
		if kind := message.ScalarType(p.Value); kind != "" && kind != "string" {
			name += ":" + kind
		}
		terminal.Fprintf(&text, "  %s=%s\n", name, export.FormatValue(p.Value))
	}
	if propertiesErr != nil {
		terminal.Fprintf(&text, "  the properties cannot be decoded: %s\n", propertiesErr.Error())
	}
	if body, err := contentOf(m); err != nil {
		terminal.Fprintf(&text, "  the body cannot be decoded: %s\n", err.Error())
	} else {
		terminal.Fprintf(&text, "  body: %s\n", body.forTerminal(bodyIndent))
	}
	return terminal.Text(text.String())
}

// isRoutine reports whether a header says nothing that the first line or a default does not.
func isRoutine(header string, m *client.Message) bool {
	switch header {
	case "JMSMessageID", "JMSDestination", "JMSTimestamp":
		return true
	case "JMSPriority":
		return m.Priority == defaultPriority
	case "JMSRedelivered":
		return !m.Redelivered()
	}
	return false
}
