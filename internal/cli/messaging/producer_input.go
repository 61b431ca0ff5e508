package messaging

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"unicode/utf8"

	"hopwire/client"
	"hopwire/internal/base/plural"
	"hopwire/internal/cli/command"
	"hopwire/internal/manage/export"
)

// maxInputBytes limits what --stdin and --from read. It is all read before the first send, so that
// a bad input sends nothing.
const maxInputBytes = 256 << 20

// readInput reads all of an input. name is for errors.
func readInput(in io.Reader, name string) ([]byte, error) {
	input, err := io.ReadAll(io.LimitReader(in, maxInputBytes+1))
	switch {
	case err != nil:
		return nil, fmt.Errorf("cannot read %s: %w", name, err)
	case len(input) > maxInputBytes:
		return nil, command.UsageError(name + " is longer than " + plural.Bytes(maxInputBytes) +
			"; split it")
	case !utf8.Valid(input):
		return nil, command.UsageError(name + " is not UTF-8 text; convert it with iconv")
	}
	return input, nil
}

// hasBody reports whether an option gives the one body of all messages.
func (c *Producer) hasBody() bool {
	return c.Text != nil || c.PayloadURL != "" || c.Size > 0 || c.TextSize > 0
}

// readBodies makes each line of the input the body of one message.
func (c *Producer) readBodies(in io.Reader) error {
	if c.hasBody() || c.Threads > 1 {
		return command.UsageError("--stdin cannot be combined with another body or --parallelThreads")
	}
	input, err := readInput(in, "standard input")
	if err != nil {
		return err
	}
	for line := range strings.Lines(string(input)) {
		c.bodies = append(c.bodies, strings.TrimSuffix(strings.TrimSuffix(line, "\n"), "\r"))
	}
	c.Count = len(c.bodies)
	return nil
}

// readExport reads the messages of --from.
func (c *Producer) readExport(in io.Reader) error {
	switch {
	case c.hasBody() || c.Stdin || c.Threads > 1:
		return command.UsageError("--from cannot be combined with another body or --parallelThreads")
	case c.Count != defaultCount:
		return command.UsageError("--from sends the whole file; to send its first messages, use" +
			" head -n N FILE | hopwire producer QUEUE --from -")
	case c.Priority != defaultPriority || !bool(c.Persistent) || bool(c.Undated):
		return command.UsageError("--from keeps the priority, delivery mode and time to live of each" +
			" message; edit the file to change them")
	case c.Arg == nil && c.Option == nil:
		return command.UsageError("--from needs a destination; use hopwire producer QUEUE --from FILE")
	}
	name := "standard input"
	if *c.From != "-" {
		f, err := os.Open(*c.From)
		if err != nil {
			return command.FileError{Err: fmt.Errorf("--from: %w", err)}
		}
		defer f.Close()
		name, in = *c.From, f
	}
	input, err := readInput(in, name)
	if err != nil {
		return err
	}
	if c.exported, err = export.Parse(name, input); err != nil {
		return command.FileError{Err: err}
	}
	c.Count = len(c.exported)
	return nil
}

// defaultPriority is the default of --messagePriority.
const defaultPriority = 4

// sendOptions returns the options that message number i has beside those of its producer.
func (c *Producer) sendOptions(i int) []client.SendOption {
	if c.From == nil {
		return nil
	}
	if c.TTL.Duration > 0 {
		return append(c.exported[i].Options, client.TTL(c.TTL.Duration))
	}
	return c.exported[i].Options
}

// parseProperties turns the options --property into functions that set them.
func parseProperties(options []string) (setters []func(*client.Message) error, err error) {
	for _, option := range options {
		set, err := parseProperty(option)
		if err == nil {
			err = set(client.NewText(""))
		}
		if err != nil {
			return nil, command.UsageError(fmt.Sprintf("--property %.80s: %v", option, err))
		}
		setters = append(setters, set)
	}
	return setters, nil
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
		to, err := command.ParseDestination(text)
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
