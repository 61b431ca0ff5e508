package messaging

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"hopwire/client"
	"hopwire/internal/base/advice"
	"hopwire/internal/base/rungroup"
	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/command"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage/export"
)

// Send is hopwire send.
type Send struct {
	Dest string  `arg:"" name:"dest" help:"A queue's name, or topic://NAME."`
	Body *string `arg:"" optional:"" help:"The body. Without it, or for -, all of standard input."`
	dialFlags
	Properties []string `name:"property" short:"p" sep:"none" placeholder:"K=V" help:"@property"`
	Bytes      bool     `help:"Send a bytes message even if the body is text."`
	Persistent yesNo    `default:"true" help:"@producerPersistent"`
	Priority   int      `aliases:"messagePriority" default:"4" help:"Priority, 0 to 9."`
	TTL        millis   `name:"ttl" aliases:"msgTTL" placeholder:"TIME" help:"@sendTTL"`
	GroupID    string   `name:"group-id" aliases:"msgGroupID" placeholder:"ID" help:"@producerGroupID"`
	Delay      millis   `placeholder:"TIME" help:"Let the scheduler deliver it this much later."`

	Reply   bool          `help:"Wait for the answer, and print it."`
	Timeout time.Duration `default:"10s" help:"With --reply, how long to wait. 0 waits forever."`
	JSON    bool          `help:"With --reply, print the answer as one line of JSON."`
}

// Run sends one message.
func (c *Send) Run(ctx context.Context, s *command.Streams) error {
	to, err := command.ParseDestination(c.Dest)
	if err != nil {
		return err
	}
	if err := refuseWildcard(to); err != nil {
		return err
	}
	m, err := c.message(ctx, s)
	if err != nil {
		return err
	}
	if err := c.resolve(ctx); err != nil {
		return err
	}
	// A failover client would try a refused login for ever, if its user is removed after the first.
	untilRefused, refuse := context.WithCancelCause(ctx)
	defer refuse(nil)
	conn, disconnect, err := c.dialWithHandler(ctx, c.BrokerURL, c.User, c.Password, "", s.Err,
		printAsyncErrors(s.Err), refuse)
	if err != nil {
		return err
	}
	defer disconnect()
	err = c.sendOver(untilRefused, s, conn, to, m)
	if err != nil && ctx.Err() == nil && untilRefused.Err() != nil {
		return fmt.Errorf("%w; the message may have arrived", context.Cause(untilRefused))
	}
	return err
}

func (c *Send) sendOver(ctx context.Context, s *command.Streams, conn *client.Conn,
	to *client.Destination, m *client.Message,
) error {
	session, err := conn.Session(ctx, client.AutoAck)
	if err != nil {
		return err
	}
	if c.Reply {
		return c.request(ctx, s, conn, session, to, m)
	}
	if err := c.send(ctx, s, session, to, m); err != nil {
		return err
	}
	terminal.Fprintf(s.Out, "sent %s to %s\n", m.ID, client.FormatDestination(to))
	return nil
}

// message checks the options, and then reads the body.
func (c *Send) message(ctx context.Context, s *command.Streams) (*client.Message, error) {
	if c.Priority < 0 || c.Priority > 9 {
		return nil, command.UsageError(fmt.Sprintf("--priority %d: the value must be 0 to 9", c.Priority))
	}
	if c.JSON && !c.Reply {
		return nil, command.UsageError("--json prints the answer of --reply; a JSON body needs no flag")
	}
	setters, err := parseProperties(c.Properties)
	if err != nil {
		return nil, err
	}
	body, err := c.body(ctx, s)
	if err != nil {
		return nil, err
	}
	m := client.NewBytes(body)
	if !c.Bytes && export.IsText(body) {
		m = client.NewText(string(body))
	}
	m.GroupID = c.GroupID
	if c.Delay.Duration > 0 {
		_ = m.SetProperty("AMQ_SCHEDULED_DELAY", c.Delay.Milliseconds()) // An int64 is always valid.
	}
	c.noteLikelyMistake(s.Err)
	c.TTL.noteUnit(s.Err, "--ttl")
	c.Delay.noteUnit(s.Err, "--delay")
	for _, set := range setters {
		_ = set(m) // parseProperties has tried it
	}
	if c.Reply && m.ReplyTo != nil {
		return nil, command.UsageError("--reply sets JMSReplyTo itself; leave out one of them")
	}
	return m, nil
}

// noteLikelyMistake points out arguments that mean something else in other tools.
func (c *Send) noteLikelyMistake(out io.Writer) {
	if c.Body == nil {
		return
	}
	if c.Dest == "queue" || c.Dest == "topic" {
		terminal.Fprintf(out, "hopwire: this sends to the queue named %s; to send to a %[1]s NAME, use"+
			" hopwire send %[1]s://NAME BODY\n", c.Dest)
	}
	if path, isNamed := strings.CutPrefix(*c.Body, "@"); isNamed {
		if _, err := os.Stat(path); err == nil {
			terminal.Fprintf(out, "hopwire: this sends the text %s; to send that file, use hopwire send"+
				" %s < %s\n", *c.Body, advice.Argument(c.Dest), advice.Argument(path))
		}
	}
}

func (c *Send) body(ctx context.Context, s *command.Streams) ([]byte, error) {
	if c.Body != nil && *c.Body != "-" {
		return []byte(*c.Body), nil
	}
	if f, ok := s.In.(*os.File); ok && command.IsDevice(f) && command.IsDevice(s.Err) {
		terminal.Fprintln(s.Err, "hopwire: reading the body from standard input; end it with Ctrl-D")
	}
	// A read cannot be cancelled. After an interrupt, it ends with the process.
	var body []byte
	read := make(chan error, 1)
	reader := rungroup.New(ctx)
	defer reader.Stop()
	reader.Go("standard input", func(context.Context) (err error) {
		body, err = io.ReadAll(io.LimitReader(s.In, payloadLimit+1))
		read <- err
		return nil
	})
	select {
	case <-ctx.Done():
		return nil, command.InterruptedError("nothing was sent")
	case err := <-read:
		if err != nil {
			return nil, fmt.Errorf("cannot read standard input: %w", err)
		}
	}
	if len(body) > payloadLimit {
		return nil, command.UsageError("standard input is longer than a body may be (100 MiB minus" +
			" 64 KiB for the headers)")
	}
	return body, nil
}

// send returns when the broker has confirmed the message, whether or not it is persistent.
func (c *Send) send(ctx context.Context, s *command.Streams, session *client.Session,
	to *client.Destination, m *client.Message,
) error {
	options := []client.SendOption{client.Priority(c.Priority), client.TTL(c.TTL.Duration)}
	if !c.Persistent {
		options = append(options, client.NonPersistent())
	}
	producer, err := session.Producer(ctx, to, options...)
	if err != nil {
		return err
	}
	var requests requestCounter
	warning := rungroup.New(ctx)
	defer warning.Stop()
	warning.Go("send watch", func(ctx context.Context) error {
		return requests.watch(ctx, &lines{out: s.Err}, to)
	})
	return requests.count(func() error {
		answer := make(chan error, 1)
		if err := producer.SendAsync(ctx, m, func(err error) { answer <- err }); err != nil {
			return err
		}
		select {
		case err := <-answer:
			return err
		case <-ctx.Done():
			return command.InterruptedError("the message was not confirmed, but may still arrive")
		}
	})
}

// request sends a message and prints the first that comes back. The temporary queue is this
// request's alone, so the answer needs no correlation id.
func (c *Send) request(ctx context.Context, s *command.Streams, conn *client.Conn,
	session *client.Session, to *client.Destination, m *client.Message,
) (err error) {
	if m.ReplyTo, err = conn.TempQueue(ctx); err != nil {
		return err
	}
	answers, err := session.Consumer(ctx, m.ReplyTo)
	if err != nil {
		return err
	}
	limited, cancel := context.WithCancel(ctx)
	defer cancel()
	if c.Timeout > 0 {
		limited, cancel = context.WithTimeout(limited, c.Timeout)
		defer cancel()
	}
	var answer *client.Message
	missing := "the broker did not confirm the request"
	if err = c.send(limited, s, session, to, m); err == nil {
		missing = "no reply came"
		answer, err = answers.Receive(limited)
	}
	switch {
	case err == nil:
		return c.printAnswer(s.Out, answer)
	case errors.Is(limited.Err(), context.DeadlineExceeded):
		return message.Errorf(message.NotFound, "%s within %s (--timeout); the request may still be"+
			" waiting, see hopwire explain %s", missing, c.Timeout, client.FormatDestination(to))
	}
	return err
}

// printAnswer writes a body unchanged to a pipe or a file, and escaped to a terminal.
func (c *Send) printAnswer(out io.Writer, m *client.Message) error {
	if c.JSON {
		return export.WriteReadable(out, m)
	}
	body, err := contentOf(m)
	switch {
	case err != nil:
		return fmt.Errorf("the answer %s cannot be decoded: %w", m.ID, err)
	case command.IsDevice(out):
		_, err = terminal.Fprintf(out, "%s\n", body.forTerminal(""))
	default:
		_, err = terminal.Fprintf(out, "%s", terminal.Text(body.data)) // no terminal reads it
	}
	return err
}

// refuseWildcard returns an error for a destination that nothing can be sent to.
func refuseWildcard(to *client.Destination) error {
	if name, _ := message.ParseDestination(to.PhysicalName, message.Queue); name.IsPattern() {
		return command.UsageError(fmt.Sprintf("%s is a wildcard, which only consumers can use",
			client.FormatDestination(to)))
	}
	return nil
}
