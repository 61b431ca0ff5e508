package messaging

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"hopwire/client"
	"hopwire/internal/base/plural"
	"hopwire/internal/base/rungroup"
	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/command"
	"hopwire/internal/manage/export"
	"hopwire/internal/netio/address"
)

// payloadLimit is the largest body. It leaves space for the headers within the default frame limit
// of 100 MiB.
const payloadLimit = 100<<20 - 64<<10

// Producer is hopwire producer.
type Producer struct {
	dialFlags
	oneDestination
	Persistent yesNo    `default:"true" help:"@producerPersistent"`
	Count      int      `name:"messageCount" default:"1000" help:"Messages to send per thread."`
	Sleep      millis   `name:"sleep" placeholder:"MS" help:"@producerSleep"`
	Batch      int      `name:"transactionBatchSize" placeholder:"N" help:"@producerBatch"`
	Threads    int      `name:"parallelThreads" default:"1" help:"Number of parallel producers."`
	TTL        millis   `name:"msgTTL" placeholder:"MS" help:"@producerTTL"`
	Size       int      `name:"messageSize" placeholder:"BYTES" help:"@producerSize"`
	TextSize   int      `name:"textMessageSize" placeholder:"CHARS" help:"@producerTextSize"`
	Text       *string  `name:"message" placeholder:"TEXT" help:"Send this text."`
	PayloadURL string   `name:"payloadUrl" placeholder:"URL" help:"@producerPayloadURL"`
	GroupID    string   `name:"msgGroupID" placeholder:"NAME" help:"@producerGroupID"`
	Priority   int      `name:"messagePriority" default:"4" help:"Priority, 0 to 9."`
	Undated    yesNo    `name:"disableMessageTimestamp" help:"Do not set JMSTimestamp."`
	Properties []string `name:"property" short:"p" sep:"none" placeholder:"K=V" help:"@property"`
	Stdin      bool     `name:"stdin" help:"Send each line of standard input as one text message."`
	From       *string  `name:"from" placeholder:"FILE" help:"@producerFrom"`

	bodies   []string                      // from Stdin
	exported []export.Outgoing             // from From
	setters  []func(*client.Message) error // of Properties

	requests    requestCounter
	unconfirmed atomic.Int64 // messages sent or committed, but not confirmed
	rolledBack  atomic.Int64 // messages sent in a transaction that was not committed
	refused     firstError   // for sends in transactions
}

// requestCounter counts the sends and commits, and the broker's responses to them.
type requestCounter struct{ sent, answered atomic.Int64 }

// The producer warns after silenceWarning without a response, and checks every checkInterval.
const (
	silenceWarning = 10 * time.Second
	checkInterval  = time.Second
)

// count counts f as one request and its response.
func (q *requestCounter) count(f func() error) error {
	q.sent.Add(1)
	defer q.answered.Add(1)
	return f()
}

// watch prints a warning once for each period in which the broker does not respond.
func (q *requestCounter) watch(ctx context.Context, out *lines, to *client.Destination) error {
	var last, before int64 // responses and open requests at the last check
	quiet := time.Duration(0)
	for rungroup.Sleep(ctx, checkInterval) == nil {
		n := q.answered.Load()
		open := q.sent.Load() - n
		if n != last || before == 0 || open == 0 {
			quiet = 0
		} else {
			quiet += checkInterval
		}
		last, before = n, open
		if quiet == silenceWarning {
			name := client.FormatDestination(to)
			if err := out.printf("the broker has not responded for %s: %s to %s not confirmed; to"+
				" check for flow control, see its log or hopwire explain %s\n", silenceWarning,
				plural.Of(open, "send"), name, name); err != nil {
				return err
			}
		}
	}
	return nil
}

// warnOfIgnoredInput warns a user who pipes messages in and expects them to be sent. It is not an
// error, because scripts and ssh often leave an unrelated pipe on standard input.
func (c *Producer) warnOfIgnoredInput(s *command.Streams) {
	f, ok := s.In.(*os.File)
	if !ok || c.hasBody() {
		return
	}
	info, err := f.Stat()
	if err != nil {
		return
	}
	if mode := info.Mode(); mode&os.ModeNamedPipe != 0 || mode.IsRegular() && info.Size() > 0 {
		terminal.Fprintln(s.Err, "hopwire: warning: producer ignores standard input and sends test"+
			" messages; add --stdin to send each line, or --payloadUrl /dev/stdin --messageCount 1 to send"+
			" the input as one message")
	}
}

// Run sends messages.
func (c *Producer) Run(ctx context.Context, s *command.Streams) error {
	to, err := c.parse()
	if err != nil {
		return err
	}
	if err := refuseWildcard(to); err != nil {
		return err
	}
	if c.Count < 0 {
		return command.UsageError(fmt.Sprintf("--messageCount %d: the value must not be negative",
			c.Count))
	}
	if c.Priority < 0 || c.Priority > 9 {
		return command.UsageError(fmt.Sprintf("--messagePriority %d: the value must be 0 to 9",
			c.Priority))
	}
	if c.Threads < 1 || c.Size < 0 || c.TextSize < 0 || c.Batch < 0 {
		return command.UsageError("counts and sizes must not be negative, and --parallelThreads must" +
			" be positive")
	}
	if max(c.Size, c.TextSize) > payloadLimit {
		return command.UsageError(fmt.Sprintf("--messageSize and --textMessageSize must be at most %d"+
			" (100 MiB minus 64 KiB for the headers)", payloadLimit))
	}
	if err := c.prepareMessages(ctx, s); err != nil {
		return err
	}
	c.refused.done = make(chan struct{})
	onError := printAsyncErrors(s.Err)
	if c.Batch > 0 {
		onError = c.refused.set
	}
	clientID := ""
	if c.From != nil {
		clientID = export.NewClientID()
	}
	if err := c.resolve(ctx); err != nil {
		return err
	}
	conn, disconnect, err := c.dialWithHandler(ctx, c.BrokerURL, c.User, c.Password, clientID, s.Err,
		onError, nil)
	if err != nil {
		return err
	}
	defer disconnect()
	out := &lines{out: s.Out}
	var all atomic.Int64
	errOut := s.Err
	watch := rungroup.New(ctx)
	watch.Go("producer watch", func(ctx context.Context) error {
		return c.requests.watch(ctx, &lines{out: errOut}, to)
	})
	defer watch.Stop()
	err = parallel(ctx, "producer", c.Threads, func(one context.Context, name string) error {
		started := time.Now()
		n, err := c.send(one, conn, to)
		all.Add(n)
		if ctx.Err() != nil {
			return err // one line reports all threads
		}
		_ = out.printf("%s: sent %s to %s %s\n", name, plural.Of(n, "message"),
			client.FormatDestination(to), rate(n, time.Since(started))) // Main reports write errors
		return err
	})
	if ctx.Err() != nil {
		done := fmt.Sprintf("the broker confirmed %s to %s", plural.Of(all.Load(), "message"),
			client.FormatDestination(to))
		return command.InterruptedError(done + c.unconfirmedNote())
	}
	if err == nil {
		err = c.refused.first() // a commit can succeed although a send was refused
	}
	return err
}

// prepareMessages reads the bodies and properties that the options name.
func (c *Producer) prepareMessages(ctx context.Context, s *command.Streams) (err error) {
	if c.setters, err = parseProperties(c.Properties); err != nil {
		return err
	}
	if c.From != nil {
		return c.readExport(s.In)
	}
	if c.Stdin {
		return c.readBodies(s.In)
	}
	c.warnOfIgnoredInput(s)
	if c.PayloadURL != "" {
		text, err := payload(ctx, c.PayloadURL)
		if err != nil {
			return err
		}
		c.Text = &text
	}
	return nil
}

// unconfirmedNote describes the messages that were sent but not confirmed.
func (c *Producer) unconfirmedNote() (text string) {
	if n := c.unconfirmed.Load(); n > 0 {
		what := "sent"
		if c.Batch > 0 {
			what = "committed"
		}
		text = fmt.Sprintf("; %d more %s %s but not confirmed, so %s may still arrive", n,
			plural.Form(n, "was", "were"), what, plural.Form(n, "it", "they"))
	}
	if n := c.rolledBack.Load(); n > 0 {
		text += fmt.Sprintf("; %d more %s sent in a transaction that was rolled back, so %s not arrive",
			n, plural.Form(n, "was", "were"), plural.Form(n, "it will", "they will"))
	}
	return text
}

// lines lets several goroutines write whole lines.
type lines struct {
	mu  sync.Mutex
	out io.Writer
}

func (l *lines) printf(format string, args ...any) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	_, err := terminal.Fprintf(l.out, format, args...)
	return err
}

// parallel runs f in n goroutines and waits for them.
func parallel(ctx context.Context, name string, n int,
	f func(ctx context.Context, name string) error,
) error {
	g := rungroup.New(ctx)
	defer g.Stop()
	for i := range n {
		one := fmt.Sprintf("%s-%d", name, i+1)
		g.Go(one, func(ctx context.Context) error { return f(ctx, one) })
	}
	return errors.Join(g.Wait(), ctx.Err())
}

func rate(n int64, took time.Duration) string {
	unit := time.Millisecond
	if took < 10*unit {
		unit = time.Microsecond
	}
	text := "in " + took.Round(unit).String()
	if took > 0 {
		text += fmt.Sprintf(" (%.0f/s)", float64(n)/took.Seconds())
	}
	return text
}

// send runs one producer thread and returns the number of confirmed messages.
func (c *Producer) send(ctx context.Context, conn *client.Conn, to *client.Destination,
) (int64, error) {
	mode := client.AutoAck
	if c.Batch > 0 {
		mode = client.Transacted
	}
	session, err := conn.Session(ctx, mode)
	if err != nil {
		return 0, err
	}
	options := []client.SendOption{
		client.Priority(c.Priority), client.TTL(c.TTL.Duration),
	}
	if !c.Persistent {
		options = append(options, client.NonPersistent())
	}
	if c.Undated {
		options = append(options, client.NoTimestamp())
	}
	producer, err := session.Producer(ctx, to, options...)
	if err != nil {
		return 0, err
	}
	if c.Batch > 0 {
		return c.sendBatches(ctx, session, producer)
	}
	var taken atomic.Int64
	refused := make(chan error, 1)
	for i := range c.Count {
		c.requests.sent.Add(1)
		c.unconfirmed.Add(1)
		err = producer.SendAsync(ctx, c.message(i), func(err error) {
			c.requests.answered.Add(1)
			var no *client.BrokerError
			switch {
			case err == nil:
				c.unconfirmed.Add(-1)
				taken.Add(1)
				return
			case errors.As(err, &no):
				c.unconfirmed.Add(-1)
			}
			select {
			case refused <- err:
			default:
			}
		}, c.sendOptions(i)...)
		if err != nil {
			c.unconfirmed.Add(-1) // it was not sent
		} else {
			err = rungroup.Sleep(ctx, c.Sleep.Duration)
		}
		if err != nil || len(refused) > 0 {
			break
		}
	}
	long, cancel := withGrace(ctx)
	defer cancel()
	err = joinErrors(err, producer.Close(long))
	select {
	case no := <-refused:
		err = joinErrors(no, err)
	default:
	}
	return taken.Load(), err
}

// joinErrors is errors.Join, but reports a lost connection only once.
func joinErrors(first, second error) error {
	if errors.Is(first, client.ErrUnavailable) && errors.Is(second, client.ErrUnavailable) {
		return first
	}
	return errors.Join(first, second)
}

// sendBatches sends in transactions. If the broker refuses a send, that error is returned rather
// than the commit's, which would only say that there is no transaction.
func (c *Producer) sendBatches(ctx context.Context, session *client.Session,
	producer *client.Producer,
) (committed int64, err error) {
	open := int64(0)
	defer func() { c.rolledBack.Add(open) }() // closing the connection rolls them back
	long, cancel := withGrace(ctx)
	defer cancel()
	for i := range c.Count {
		send := func() error { return producer.Send(ctx, c.message(i), c.sendOptions(i)...) }
		if err := c.requests.count(send); err != nil {
			return committed, err
		}
		open++
		if err := c.refused.first(); err != nil {
			return committed, err
		}
		if open == int64(c.Batch) || i == c.Count-1 {
			err := c.requests.count(func() error { return session.Commit(long) })
			switch {
			case err == nil:
				committed, open = committed+open, 0
			case mayHaveCommitted(err):
				c.unconfirmed.Add(open)
				open = 0
			}
			if _, refused := errors.AsType[*client.BrokerError](err); refused {
				err = cmp.Or(c.refused.soon(), err)
			}
			if err != nil {
				return committed, err
			}
		}
		if err := rungroup.Sleep(ctx, c.Sleep.Duration); err != nil {
			return committed, err
		}
	}
	return committed, nil
}

// firstError keeps the first error that the broker sends unrequested.
type firstError struct {
	once sync.Once
	err  error
	done chan struct{} // closed once err is set
}

func (r *firstError) set(err error) { r.once.Do(func() { r.err = err; close(r.done) }) }

// first returns the error, or nil.
func (r *firstError) first() error {
	select {
	case <-r.done:
		return r.err
	default:
		return nil
	}
}

// soon is first, but waits up to a second. The error is delivered on another goroutine, so a later
// response can overtake it.
func (r *firstError) soon() error {
	select {
	case <-r.done:
	case <-time.After(time.Second):
	}
	return r.first()
}

// mayHaveCommitted reports whether a transaction may be committed although Commit failed.
func mayHaveCommitted(err error) bool {
	if errors.Is(err, client.ErrCommittedInPart) {
		return true
	}
	_, refused := errors.AsType[*client.BrokerError](err)
	// A commit that was cancelled before it was sent is not ErrInDoubt.
	given := errors.Is(err, context.Canceled) && !errors.Is(err, client.ErrInDoubt)
	return !refused && !given && !errors.Is(err, client.ErrRolledBack)
}

// message builds message number i.
func (c *Producer) message(i int) *client.Message {
	var m *client.Message
	switch {
	case c.From != nil:
		m = c.exported[i].Message
	case c.Stdin:
		m = client.NewText(c.bodies[i])
	case c.Size > 0:
		m = client.NewBytes(make([]byte, c.Size))
	case c.TextSize > 0:
		text := fmt.Sprintf("message %d ", i)
		m = client.NewText((text + strings.Repeat("x", c.TextSize))[:c.TextSize])
	case c.Text != nil:
		m = client.NewText(*c.Text)
	default:
		m = client.NewText(fmt.Sprintf("test message: %d", i))
	}
	m.GroupID = cmp.Or(c.GroupID, m.GroupID)
	for _, set := range c.setters {
		_ = set(m) // parseProperties has tried it
	}
	return m
}

// payload reads a file or an HTTP URL.
func payload(ctx context.Context, where string) (string, error) {
	scheme, rest, found := strings.Cut(where, ":")
	if !found || !address.IsScheme(scheme) {
		scheme, rest = "", where
	}
	var body io.ReadCloser
	switch strings.ToLower(scheme) {
	case "http", "https":
		u, err := url.Parse(where)
		if err != nil {
			return "", command.UsageError(fmt.Sprintf("--payloadUrl %q is not a valid URL; use"+
				" file:///path or http://host/path", address.Shown(where)))
		}
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, where, nil)
		if err != nil {
			return "", err
		}
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			return "", err
		}
		body = response.Body
		defer http.DefaultClient.CloseIdleConnections()
		if response.StatusCode != http.StatusOK {
			body.Close()
			return "", fmt.Errorf("--payloadUrl %s: %s", u.Redacted(), response.Status)
		}
	case "file", "":
		path := rest
		if scheme != "" {
			var err error
			if path, err = filePath(rest); err != nil {
				return "", command.UsageError(fmt.Sprintf("--payloadUrl %s: %v", where, err))
			}
		}
		if path == "" {
			return "", command.UsageError(fmt.Sprintf("--payloadUrl %s does not name a file", where))
		}
		var err error
		if body, err = os.Open(path); err != nil {
			return "", command.FileError{Err: err}
		}
	default:
		return "", command.UsageError(fmt.Sprintf("--payloadUrl %s: scheme %s is not supported; use"+
			" file or http", where, scheme))
	}
	defer body.Close()
	text, err := io.ReadAll(io.LimitReader(body, payloadLimit+1))
	if err == nil && len(text) > payloadLimit {
		err = fmt.Errorf("--payloadUrl %s is larger than %d bytes", where, payloadLimit)
	}
	return string(text), err
}

// filePath returns the decoded path of a file URI without its query, given the text after "file:".
func filePath(rest string) (string, error) {
	rest, _, _ = strings.Cut(rest, "?")
	return address.Path(command.FileURIPath(rest))
}
