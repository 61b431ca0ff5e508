package messaging

import (
	"context"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"hopwire/client"
	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/command"
)

// yesNo is a boolean option that may be followed by true or false, as in ActiveMQ's commands.
type yesNo bool

// IsBool lets the option stand without a value.
func (*yesNo) IsBool() bool { return true }

// Decode implements kong.MapperValue.
func (y *yesNo) Decode(ctx *kong.DecodeContext) error {
	*y = true
	next := ctx.Scan.Peek()
	text, _ := next.Value.(string)
	text = strings.ToLower(text)
	switch {
	case text == "true" || text == "false":
		ctx.Scan.Pop()
		*y = text == "true"
	case next.Type == kong.FlagValueToken:
		return fmt.Errorf("%v is neither true nor false", next.Value)
	}
	return nil
}

// millis is a duration option in milliseconds, as in ActiveMQ's commands, or with a unit.
type millis struct {
	time.Duration
	lacksUnit bool
}

// Decode implements kong.MapperValue.
func (m *millis) Decode(ctx *kong.DecodeContext) error {
	text, err := ctx.Scan.PopValue("time")
	if err != nil {
		return err
	}
	word := text.String()
	if n, err := strconv.ParseInt(word, 10, 64); err == nil {
		const most = int64(1<<63-1) / int64(time.Millisecond)
		if n < 0 || n > most {
			return fmt.Errorf("%s is out of range; use 0 to %d milliseconds", word, most)
		}
		m.Duration = time.Duration(n) * time.Millisecond
		m.lacksUnit = true
		return nil
	}
	m.Duration, err = command.ParseDuration(word)
	if err != nil {
		return fmt.Errorf("%q is not a duration; write milliseconds, or add a unit: 500ms, 10s, 1d",
			word)
	}
	return nil
}

// noteUnit prints a hint if a number without a unit was probably meant as seconds.
func (m *millis) noteUnit(out io.Writer, flag string) {
	const largestSuspect = 3600
	if n := m.Milliseconds(); m.lacksUnit && n > 0 && n <= largestSuspect {
		terminal.Fprintf(out, "note: %s %d means %[2]d milliseconds; for seconds, write %[2]ds\n",
			flag, n)
	}
}

// dialFlags are the options of commands that connect as a client.
type dialFlags struct {
	BrokerURL string `name:"brokerUrl" aliases:"amqurl" default:"${brokerURL}" help:"@anyBrokerURL"`
	// Broker is a pointer, so that an empty name, as from an unset variable, is an error.
	Broker *string `short:"b" placeholder:"NAME" help:"@clientBroker"`
	loginFlags
	tlsFlags
}

// resolve turns --broker into BrokerURL, and --password-file into Password.
func (f *dialFlags) resolve(ctx context.Context) (err error) {
	if err := f.readPassword(); err != nil {
		return err
	}
	f.BrokerURL, err = chooseURL(ctx, f.Broker, f.BrokerURL)
	return err
}

// oneDestination is a destination given as an option or as an argument.
type oneDestination struct {
	Option *string `name:"destination" placeholder:"DEST" help:"@anyDest"`
	Arg    *string `arg:"" optional:"" name:"dest" help:"The destination, as with --destination."`
}

// parse returns the destination, which defaults to queue://TEST.
func (d *oneDestination) parse() (*client.Destination, error) {
	text := "queue://TEST"
	switch {
	case d.Option != nil && d.Arg != nil:
		return nil, command.UsageError(fmt.Sprintf("the destination is given twice: %s and"+
			" --destination %s",
			*d.Arg, *d.Option))
	case d.Arg != nil:
		text = *d.Arg
	case d.Option != nil:
		text = *d.Option
	}
	return command.ParseDestination(text)
}
