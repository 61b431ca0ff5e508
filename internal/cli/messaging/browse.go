package messaging

import (
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"hopwire/client"
	"hopwire/internal/base/plural"
	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/command"
	"hopwire/internal/manage/export"
	"hopwire/internal/manage/search"
	"hopwire/openwire"
)

// Browse is hopwire browse.
type Browse struct {
	Args []string `arg:"" optional:"" name:"dest" help:"@browseDest"`
	Dest []string `name:"destination" sep:"none" placeholder:"DEST" help:"@browseSame"`
	URL  string   `name:"amqurl" aliases:"brokerUrl" default:"${brokerURL}" help:"@browseURL"`
	// Broker is a pointer, so that an empty name, as from an unset variable, is an error.
	Broker     *string `short:"b" placeholder:"NAME" help:"@browseBroker"`
	HTTP       string  `name:"url" placeholder:"URL" help:"@browseHTTP"`
	AllBrokers bool    `help:"@allBrokersFlag"`
	scopeFlags
	loginFlags
	Selector string   `short:"s" placeholder:"SELECTOR" help:"@messagesSelector"`
	IDs      []string `name:"id" sep:"none" placeholder:"ID" help:"@messagesID"`
	Select   []string `name:"msgsel" sep:"none" help:"@browseSelect"`
	Exclude  []string `name:"xmsgsel" sep:"none" help:"Hide messages that match this selector."`
	Parts    []string `short:"V" help:"Parts to show: header, custom, body."`
	View     []string `help:"Names of the headers and properties to show."`
	Count    bool     `xor:"format" help:"Print only the number of messages."`
	JSON     bool     `xor:"format" help:"Print each message as one line of JSON."`
	Limit    uint     `placeholder:"N" help:"Stop after this many messages of each queue."`
	Export   *string  `xor:"format" placeholder:"FILE" help:"@browseExport"`
	command.FilterFlags
	command.PeriodFlags
	tlsFlags

	search *browseSearch
	quotes bool // the output is for a person; scripts get a string as it is, as from ActiveMQ
}

var errLimit = errors.New("the limit is reached")

const cutByLimit = "there are more than --limit"

// pageSize is ActiveMQ's default maxBrowsePageSize. A shorter result is usually complete.
const pageSize = 400

// Run prints the messages of queues without consuming them.
func (c *Browse) Run(ctx context.Context, s *command.Streams) error {
	for _, part := range c.Parts {
		if !slices.Contains([]string{"header", "custom", "body"}, part) {
			return command.UsageError(fmt.Sprintf("unknown part -V %s; use header, custom or body", part))
		}
	}
	c.Selector = withIDs(c.Selector, c.IDs)
	queues, err := c.queues()
	if err != nil {
		return err
	}
	if c.Selector, err = c.Narrow(c.Selector, time.Now(), s.Err); err != nil {
		return err
	}
	if c.search, err = c.newSearch(s.Err); err != nil {
		return err
	}
	if err := c.readPassword(); err != nil {
		return err
	}
	c.quotes = c.Export == nil && command.IsDevice(s.Out)
	selected, isManaged, err := c.selection()
	if err != nil {
		return err
	}
	if isManaged {
		if err := c.runManaged(ctx, s, selected, queues); !errors.Is(err, errAsClient) {
			return err
		}
	}
	c.noteCluster(s.Err)
	if c.URL, err = chooseURL(ctx, c.Broker, c.URL); err != nil {
		return err
	}
	if c.Export != nil {
		return exportTo(*c.Export, s.Out, func(file io.Writer) (bool, error) {
			return c.browseAll(ctx, s, queues, file)
		})
	}
	_, err = c.browseAll(ctx, s, queues, s.Out)
	return err
}

// browseAll prints the queues to out. complete is false if the broker may have withheld messages.
func (c *Browse) browseAll(ctx context.Context, s *command.Streams, queues []*client.Destination,
	out io.Writer) (complete bool, err error) {
	conn, disconnect, err := c.dial(ctx, c.URL, c.User, c.Password, c.search.clientID(), s.Err)
	if err != nil {
		return false, err
	}
	defer disconnect()
	existing, err := listQueues(ctx, conn)
	if err != nil {
		return false, err
	}
	session, err := conn.Session(ctx, client.AutoAck)
	if err != nil {
		return false, err
	}
	shown, summaries, complete := 0, s.Out, true
	if c.printsRecords() {
		summaries = s.Err
	}
	for _, q := range queues {
		name := client.FormatDestination(q)
		if existing.isMissing(q) {
			missing := name + " does not exist on this broker" +
				command.DidYouMean(q.PhysicalName, existing.names)
			if c.Export != nil {
				return false, errors.New(missing)
			}
			terminal.Fprintln(summaries, missing)
			continue
		}
		n, cut, unsure, err := c.browse(ctx, session, q, out)
		examined := c.search.endQueue()
		shown += n
		if ctx.Err() != nil {
			return false, command.InterruptedError("browsed " + plural.Of(shown, "message") + examined +
				command.TextIf(c.Export != nil, "; no file was written"))
		}
		if err != nil {
			return false, err
		}
		complete = complete && (cut == "" || cut == cutByLimit)
		bound := command.TextIf(cut != "", "at least ")
		if unsure != "" {
			bound = "about "
		}
		terminal.Fprintf(summaries, "%s: %s%s%s%s%s\n", name, bound, plural.Of(n, "message"), examined,
			command.TextIf(cut != "", "; "+cut), unsure)
	}
	c.noteElsewhere(ctx, s.Err, conn, queues)
	return complete, nil
}

// printsRecords reports whether standard output is for a program, and so must get no summary.
func (c *Browse) printsRecords() bool {
	return c.JSON || (c.Export != nil && *c.Export == standardOutput)
}

// queues parses the queue names. It also accepts queue:NAME, as ActiveMQ's browse does.
func (c *Browse) queues() ([]*client.Destination, error) {
	var out []*client.Destination
	for _, text := range append(slices.Clip(c.Args), c.Dest...) {
		if name, ok := strings.CutPrefix(text, "queue:"); ok {
			text = "queue://" + strings.TrimPrefix(name, "//")
		}
		d, err := command.ParseDestination(text)
		switch {
		case err != nil && !strings.HasPrefix(text, "topic:"):
			return nil, err
		case err != nil, d.Type != openwire.TypeQueue && d.Type != openwire.TypeTempQueue:
			return nil, command.UsageError(text + " is a topic; only queues can be browsed")
		}
		out = append(out, d)
	}
	if len(out) == 0 {
		return nil, command.UsageError("no queue was given; use hopwire browse QUEUE")
	}
	return out, nil
}

// browse prints one queue and returns the number of messages shown. cut explains why messages may
// be missing, and unsure why too many may be shown.
func (c *Browse) browse(ctx context.Context, session *client.Session,
	queue *client.Destination, out io.Writer,
) (n int, cut, unsure string, err error) {
	excluded := map[string]bool{}
	for _, x := range c.Exclude {
		part, err := eachMessage(ctx, session, queue, selector([]string{x}),
			func(m *client.Message) error {
				excluded[m.ID] = true
				return nil
			})
		if err != nil {
			return 0, "", "", err
		}
		if part != "" {
			unsure = "; --xmsgsel may have hidden too few, because " + part
		}
	}
	cut, err = eachMessage(ctx, session, queue, c.selector(), func(m *client.Message) error {
		if excluded[m.ID] || !c.search.matches(m) {
			return nil
		}
		if c.Limit > 0 && uint(n) == c.Limit {
			return errLimit
		}
		switch n++; {
		case c.Count:
			return nil
		case c.Export != nil:
			return export.WriteReceived(out, m)
		}
		c.search.progress.Clear()
		if c.JSON {
			return export.WriteReceived(out, m)
		}
		return c.show(out, m)
	})
	if errors.Is(err, errLimit) {
		return n, cutByLimit, unsure, nil
	}
	return n, cut, unsure, err
}

// eachMessage calls f for the messages of a queue that match the selector. cut explains why
// messages may be missing.
func eachMessage(ctx context.Context, session *client.Session, queue *client.Destination,
	selector string,
	f func(*client.Message) error,
) (cut string, err error) {
	b, err := session.Browser(ctx, queue, client.WithSelector(selector))
	if err != nil {
		return "", err
	}
	for seen := 0; ; seen++ {
		m, err := b.Next(ctx)
		if errors.Is(err, io.EOF) {
			switch more, known := b.Cut(); {
			case more:
				cut = "the queue's policy limits browsing (maxBrowsePageSize)"
			case b.MayBeCut(), !known && seen >= pageSize:
				cut = "the broker may limit browsing (maxBrowsePageSize)"
			}
			return cut, b.Close()
		}
		if err == nil {
			err = f(m)
		}
		if err != nil {
			return "", errors.Join(err, b.Close())
		}
	}
}

var (
	conjunction = regexp.MustCompile(`'[^']*'|[^',]+|,|'`)
	wildcard    = regexp.MustCompile(`^\s*([\w$.]+)\s*=\s*'([^']*[*?][^']*)'\s*$`)
)

// selector joins --selector, which is plain JMS as in every command, and --msgsel.
func (c *Browse) selector() string {
	short := selector(c.Select)
	if short == "" || strings.TrimSpace(c.Selector) == "" {
		return c.Selector + short
	}
	return "(" + c.Selector + ") AND (" + short + ")"
}

// selector converts ActiveMQ's short form to a JMS selector. Commas mean AND, and NAME='a*b?' is a
// wildcard match.
func selector(short []string) string {
	var terms []string
	for _, s := range short {
		term := ""
		for _, token := range append(conjunction.FindAllString(s, -1), ",") {
			if token != "," {
				term += token
				continue
			}
			if term = strings.TrimSpace(term); term != "" {
				terms = append(terms, like(term))
			}
			term = ""
		}
	}
	if len(terms) < 2 {
		return strings.Join(terms, "")
	}
	return "(" + strings.Join(terms, ") AND (") + ")"
}

// like turns a comparison with a pattern into LIKE.
func like(term string) string {
	parts := wildcard.FindStringSubmatch(term)
	if parts == nil {
		return term
	}
	pattern := strings.NewReplacer(`\`, `\\`, "%", `\%`, "_", `\_`, "*", "%", "?", "_").
		Replace(parts[2])
	text := parts[1] + " LIKE '" + pattern + "'"
	if strings.Contains(pattern, `\`) {
		text += ` ESCAPE '\'`
	}
	return text
}

// messageText collects the lines of one message that -V and --view select.
type messageText struct {
	*Browse
	lines []string
}

func (t *messageText) add(part, name string, value terminal.Text) {
	asked := slices.Contains(t.Parts, part)
	// The body has no name for --view, so -V body always shows it.
	named := slices.Contains(t.View, name) || (part == "body" && asked)
	if (len(t.Parts) > 0 && !asked) || (len(t.View) > 0 && !named) {
		return
	}
	t.lines = append(t.lines, fmt.Sprintf("%-6s  %s = %s", part, terminal.Safe(name), value))
}

func (t *messageText) addProperty(name, value string, isString bool) {
	if isString && t.quotes {
		value = quoteIfUnclear(value)
	}
	t.add("custom", name, safeText(value))
}

func (t *messageText) write(out io.Writer) error {
	_, err := terminal.Fprintf(out, "%s\n\n", terminal.Text(strings.Join(t.lines, "\n")))
	return err
}

// show writes one message.
func (c *Browse) show(out io.Writer, m *client.Message) error {
	text := &messageText{Browse: c}
	for _, h := range export.Headers(m) {
		text.add("header", h[0], safeText(h[1]))
	}
	if m.Redelivered() {
		text.add("header", "RedeliveryCounter", safeText(strconv.Itoa(m.DeliveryCount-1)))
	}
	properties, err := m.Properties()
	if err != nil {
		return fmt.Errorf("message %s: %w", m.ID, err)
	}
	for _, p := range properties {
		_, isString := p.Value.(string)
		text.addProperty(p.Key, export.FormatValue(p.Value), isString)
	}
	body, err := m.Body()
	if err != nil {
		return fmt.Errorf("message %s: %w", m.ID, err)
	}
	switch body := body.(type) {
	case nil:
	case string:
		text.add("body", "JMSText", terminal.Body(body, bodyIndent))
	case []byte:
		text.add("body", "JMSBody", c.formatBytes(m, body))
	default:
		text.add("body", "JMSBody", safeText(export.FormatValue(body)))
	}
	return text.write(out)
}

// quoteIfUnclear quotes a string that would be read as a value of another type, or whose ends would
// not be seen. The selector amount > 100 does not match the string "150".
func quoteIfUnclear(text string) string {
	_, err := strconv.ParseFloat(text, 64)
	isNumber := !errors.Is(err, strconv.ErrSyntax)
	isBoolean := strings.EqualFold(text, "true") || strings.EqualFold(text, "false")
	hasUnclearEnds := text == "" || text != strings.TrimSpace(text) || text[0] == '"'
	if isNumber || isBoolean || hasUnclearEnds {
		return `"` + text + `"`
	}
	return text
}

// formatBytes formats a body in hexadecimal. It shows the text of an AMQP string, and after a
// search the text that was searched: most bodies of MQTT, STOMP and AMQP are text in a bytes
// message.
func (c *Browse) formatBytes(m *client.Message, body []byte) terminal.Text {
	if c.Grep != nil || isAMQPString(m) {
		if text, err := search.ReceivedText(m); err == nil && utf8.Valid(text) {
			return terminal.Body(strings.TrimSuffix(string(text), "\n"), bodyIndent)
		}
	}
	return safeText(export.FormatValue(body))
}

// bodyIndent aligns the continuation lines of a text body with the column of names.
const bodyIndent = "        "

func safeText(value string) terminal.Text { return terminal.Text(terminal.Safe(value)) }
