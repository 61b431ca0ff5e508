package messaging

import (
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"unicode/utf8"

	"hopwire/client"
	"hopwire/internal/base/plural"
	"hopwire/internal/cli/command"
)

// maxInputBytes limits what --stdin reads. It is all read before the first send, so that a bad
// input sends nothing.
const maxInputBytes = 256 << 20

// readBodies makes each line of the input the body of one message.
func (c *Producer) readBodies(in io.Reader) error {
	if c.Text != nil || c.PayloadURL != "" || c.Size > 0 || c.TextSize > 0 || c.Threads > 1 {
		return command.UsageError("--stdin cannot be combined with another body or --parallelThreads")
	}
	input, err := io.ReadAll(io.LimitReader(in, maxInputBytes+1))
	switch {
	case err != nil:
		return fmt.Errorf("cannot read standard input: %w", err)
	case len(input) > maxInputBytes:
		return command.UsageError("standard input is longer than " + plural.Bytes(maxInputBytes) +
			"; split it")
	case !utf8.Valid(input):
		return command.UsageError("standard input is not UTF-8 text; convert it with iconv")
	}
	for line := range strings.Lines(string(input)) {
		c.bodies = append(c.bodies, strings.TrimSuffix(strings.TrimSuffix(line, "\n"), "\r"))
	}
	c.Count = len(c.bodies)
	return nil
}

// parseProperties turns the options --property into functions that set them.
func (c *Producer) parseProperties() error {
	for _, option := range c.Properties {
		set, err := parseProperty(option)
		if err == nil {
			err = set(client.NewText(""))
		}
		if err != nil {
			return command.UsageError(fmt.Sprintf("--property %.80s: %v", option, err))
		}
		c.setters = append(c.setters, set)
	}
	return nil
}

// parseProperty parses NAME=VALUE or NAME:TYPE=VALUE.
func parseProperty(option string) (set func(*client.Message) error, err error) {
	key, text, found := strings.Cut(option, "=")
	name, kind, _ := strings.Cut(key, ":")
	if !found || name == "" {
		return nil, errors.New("write NAME=VALUE or NAME:TYPE=VALUE")
	}
	switch name {
	case "JMSCorrelationID":
		return func(m *client.Message) error { m.CorrelationID = text; return nil }, nil
	case "JMSType":
		return func(m *client.Message) error { m.Type = text; return nil }, nil
	case "JMSReplyTo":
		to, err := client.ParseDestination(text)
		return func(m *client.Message) error { m.ReplyTo = to; return nil }, err
	case "JMSPriority", "JMSExpiration", "JMSDeliveryMode", "JMSXGroupID":
		return nil, errors.New("use --messagePriority, --msgTTL, --persistent or --msgGroupID")
	}
	switch kind {
	case "", "string":
		return setter(name, text, nil)
	case "boolean":
		v, err := strconv.ParseBool(text)
		return setter(name, v, err)
	case "int":
		v, err := strconv.ParseInt(text, 10, 32)
		return setter(name, int32(v), err)
	case "long":
		v, err := strconv.ParseInt(text, 10, 64)
		return setter(name, v, err)
	case "double":
		v, err := strconv.ParseFloat(text, 64)
		return setter(name, v, err)
	}
	return nil, errors.New("the types are string, boolean, int, long and double")
}

func setter[T string | bool | int32 | int64 | float64](name string, value T,
	parseErr error) (func(*client.Message) error, error) {
	if parseErr != nil {
		return nil, errors.New("the value is not of that type")
	}
	return func(m *client.Message) error { return m.SetProperty(name, value) }, nil
}
