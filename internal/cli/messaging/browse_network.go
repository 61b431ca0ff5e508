package messaging

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"hopwire/client"
	"hopwire/internal/base/plural"
	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/command"
	"hopwire/internal/cli/target"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/front/amqp/codec"
	"hopwire/internal/manage/allbrokers"
	"hopwire/internal/manage/export"
	"hopwire/internal/manage/operate"
)

// With --all-brokers, --broker or --url, hopwire browse is an operator's command like hopwire
// purge: it has the operator's login, and the broker's management reads the queue. A JMS browser
// can only see the broker that it is connected to.

// managedBrowse is one such run.
type managedBrowse struct {
	*Browse
	entry     *target.Broker
	streams   *command.Streams
	filter    operate.MessageFilter
	coverage  allbrokers.Coverage // of all queues
	summaries io.Writer
}

// selection returns the flags that select the broker to ask, or false if browse acts as a client.
func (c *Browse) selection() (_ target.Flags, isManaged bool, err error) {
	f := target.Flags{User: c.User, Password: c.Password, CA: c.TrustStore}
	if c.Broker != nil && *c.Broker != "" && !isClientURL(*c.Broker) {
		f.Broker = []string{*c.Broker}
	}
	if c.HTTP != "" {
		f.URLs = []string{c.HTTP}
	}
	isManaged = c.AllBrokers || f.Named() || c.hasScope()
	if isManaged && (!isDefaultURL(c.URL) || (c.Broker != nil && f.Broker == nil)) {
		return f, false, command.UsageError("--brokerUrl is a client's address, which reaches one" +
			" broker's waiting messages; give --broker NAME, or --url with a broker's HTTP port")
	}
	return f, isManaged, nil
}

// noteCluster tells an operator who has selected a cluster that browse reads localhost. Scripts
// rely on that default, so the cluster's variable must not change it.
func (c *Browse) noteCluster(errOut io.Writer) {
	hasClientURL := !isDefaultURL(c.URL) || os.Getenv(urlVariable) != "" || c.Broker != nil
	if os.Getenv(target.AdminURLVariable) != "" && !hasClientURL {
		terminal.Fprintf(errOut, "hopwire: browse asks the broker on this machine; to read the cluster"+
			" of $%s, add --all-brokers\n", target.AdminURLVariable)
	}
}

// runManaged returns errAsClient if the one broker can only be browsed as a client.
func (c *Browse) runManaged(ctx context.Context, s *command.Streams, f target.Flags,
	queues []*client.Destination,
) (err error) {
	m := &managedBrowse{Browse: c, streams: s, summaries: s.Out,
		coverage: allbrokers.Coverage{Complete: true}}
	if c.printsRecords() {
		m.summaries = s.Err
	}
	if m.filter, err = c.Filter(); err != nil {
		return err
	}
	canBeClient := !c.AllBrokers && c.HTTP == "" && !c.hasScope()
	if m.entry, err = f.Entry(ctx); err != nil && canBeClient && knownHost(*c.Broker) != "" {
		return errAsClient
	} else if err != nil {
		return err
	}
	if c.Export == nil {
		err = m.browseQueues(ctx, queues, s.Out)
	} else {
		err = exportTo(*c.Export, s.Out,
			func(file io.Writer) (bool, error) { return true, m.browseQueues(ctx, queues, file) })
	}
	switch {
	case err != nil:
		return err
	case !m.coverage.Complete && c.Export != nil:
		return errors.Join(errors.New(*c.Export+" may lack messages"), m.coverage.Err())
	}
	return m.coverage.Err()
}

var errAsClient = errors.New("the broker's management cannot be asked")

func (m *managedBrowse) browseQueues(ctx context.Context, queues []*client.Destination,
	out io.Writer,
) error {
	var browsed []string
	for _, q := range queues {
		names, err := m.expand(ctx, client.FormatDestination(q))
		for i := 0; i < len(names) && err == nil; i++ {
			err = m.browseQueue(ctx, names[i], out)
		}
		switch {
		case ctx.Err() != nil:
			return command.InterruptedError("the list is incomplete" +
				command.TextIf(m.Export != nil, "; no file was written"))
		case message.KindOf(err) == message.NotFound && m.Export == nil:
			terminal.Fprintln(m.summaries, m.missing(q))
		case message.KindOf(err) == message.NotFound:
			return errors.New(m.missing(q))
		case err != nil:
			return err
		}
		browsed = append(browsed, names...)
	}
	switch entry := []*target.Broker{m.entry}; {
	case m.AllBrokers:
	case m.hasScope():
		target.NoteConsumed(ctx, m.streams.Err, entry)
	default:
		target.NoteMessages(ctx, m.streams.Err, entry, browsed...)
	}
	return nil
}

func (m *managedBrowse) missing(q *client.Destination) string {
	if m.AllBrokers {
		return client.FormatDestination(q) + " does not exist on any broker"
	}
	return client.FormatDestination(q) + " does not exist on this broker"
}

// expand returns the queues that a wildcard or a list stands for, and any other name as it is.
func (m *managedBrowse) expand(ctx context.Context, text string) (names []string, err error) {
	pattern, _ := message.ParseDestination(text, message.Queue)
	switch {
	case !pattern.IsPattern() && !pattern.IsComposite():
		return []string{pattern.String()}, nil
	case m.AllBrokers:
		page, err := allbrokers.Get[allbrokers.DestinationPage](ctx, m.entry, "/all/destinations",
			url.Values{"match": {pattern.String()}, "limit": {"0"}})
		if err != nil {
			return nil, err
		}
		m.coverage.Join(&page.Coverage)
		for i := range page.Items {
			names = append(names, page.Items[i].Name)
		}
	default:
		page, err := m.entry.Destinations(ctx, operate.DestinationQuery{})
		if err != nil {
			return nil, err
		}
		for i := range page.Items {
			if name := page.Items[i].Name; policy.List(pattern.Split()).Matches(operate.ParseListed(name)) {
				names = append(names, name)
			}
		}
	}
	if len(names) == 0 && m.coverage.Complete {
		return nil, message.Errorf(message.NotFound, "no queue matches")
	}
	return names, nil
}

func (m *managedBrowse) read(ctx context.Context, queue, selector string,
	filter operate.MessageFilter, stopAfter uint, f func(broker string, line []byte) error,
) (*allbrokers.Exported, error) {
	request := m.request(queue, selector, filter)
	result, err := allbrokers.ReadExport(ctx, m.entry, request, stopAfter, f)
	if err == nil {
		m.coverage.Join(&result.Coverage)
	}
	return result, err
}

func (m *managedBrowse) browseQueue(ctx context.Context, queue string, out io.Writer) error {
	if m.Count && !m.AllBrokers && len(m.Exclude) == 0 && m.Limit == 0 {
		return m.count(ctx, queue)
	}
	excluded := map[string]bool{}
	for _, x := range m.Exclude {
		_, err := m.read(ctx, queue, selector([]string{x}), operate.MessageFilter{}, 0,
			func(_ string, line []byte) error {
				excluded[export.IdentityOf(line)] = true
				return nil
			})
		if err != nil {
			return err
		}
	}
	var stopAfter uint
	if m.Limit > 0 && len(excluded) == 0 {
		stopAfter = m.Limit + 1 // the last one shows that there are more
	}
	counts, total := map[string]int{}, 0
	show := func(broker string, line []byte) error {
		switch {
		case len(excluded) > 0 && excluded[export.IdentityOf(line)]:
			return nil
		case m.Limit > 0 && uint(total) == m.Limit:
			return errLimit
		}
		counts[broker]++
		total++
		return m.write(out, queue, broker, line)
	}
	result, err := m.read(ctx, queue, m.selector(), m.filter, stopAfter, show)
	if errors.Is(err, errLimit) {
		terminal.Fprintf(m.summaries, "%s: at least %s; %s\n", queue, plural.Of(total, m.noun()),
			cutByLimit)
		return nil
	}
	if err == nil {
		m.summarise(queue, result, counts, total)
	}
	return err
}

// count lets the broker count the matches, which is much cheaper than to export them.
func (m *managedBrowse) count(ctx context.Context, queue string) error {
	r := m.request(queue, m.selector(), m.filter)
	found, err := allbrokers.Follow[allbrokers.SearchResult](ctx, m.entry,
		"/all/messages/search?local=true&"+r.Query().Encode(), nil, func(*allbrokers.SearchResult) {})
	if err != nil {
		return err
	}
	m.coverage.Join(&found.Coverage)
	m.summarise(queue, nil, nil, int(found.Matched))
	return nil
}

func (m *managedBrowse) summarise(queue string, result *allbrokers.Exported, counts map[string]int,
	total int,
) {
	defer m.noteNotConsumed(total)
	if !m.AllBrokers {
		terminal.Fprintf(m.summaries, "%s: %s\n", queue, plural.Of(total, m.noun()))
		return
	}
	for _, b := range result.Brokers {
		terminal.Fprintf(m.summaries, "broker %s: %s: %s\n", b.Broker, queue,
			plural.Of(counts[b.Broker], m.noun()))
	}
	terminal.Fprintf(m.summaries, "%s: %s: %s%s\n", result.Label(), queue, plural.Of(total, m.noun()),
		command.TextIf(result.Repeated > 0, fmt.Sprintf("; %d of them %s on both ends of a bridge",
			result.Repeated, plural.Form(result.Repeated, "is", "are"))))
}

func (m *managedBrowse) write(out io.Writer, queue, broker string, line []byte) error {
	switch {
	case m.Count:
		return nil
	case m.Export != nil, m.JSON:
		_, err := terminal.Fprintf(out, "%s\n", terminal.JSON(line[:len(line)-1]))
		return err
	}
	x, err := export.Show(line)
	if err != nil {
		return err
	}
	if x.Error != "" {
		return fmt.Errorf("message %s: %s", x.ID, x.Error)
	}
	text := &messageText{Browse: m.Browse}
	if m.AllBrokers {
		text.add("header", "Broker", safeText(broker))
	}
	m.addWhereabouts(text, queue, x)
	for _, h := range x.Headers {
		text.add("header", h[0], safeText(h[1]))
	}
	for _, p := range x.Properties {
		text.addProperty(p.Name, p.Value, p.IsString)
	}
	isNative := slices.ContainsFunc(x.Properties, func(p export.ShownProperty) bool {
		return p.Name == codec.NativeProperty && p.Value == "true"
	})
	switch amqp := codec.SimpleBody(x.Bytes); {
	case x.Text != nil:
		text.add("body", "JMSText", terminal.Body(*x.Text, bodyIndent))
	case isNative && amqp.Type() == codec.String:
		text.add("body", "JMSBody", terminal.Body(string(amqp.Bytes()), bodyIndent))
	case x.Bytes != nil && m.Grep != nil && utf8.Valid(x.Bytes):
		text.add("body", "JMSBody", terminal.Body(strings.TrimSuffix(string(x.Bytes), "\n"), bodyIndent))
	case x.Bytes != nil:
		text.add("body", "JMSBody", safeText(export.FormatValue(x.Bytes)))
	case x.Body != "":
		text.add("body", "JMSBody", safeText(x.Body))
	}
	return text.write(out)
}

// findTime limits the search for the management of a broker that has been browsed as a client.
const findTime = 2 * time.Second

// noteElsewhere says what other brokers have of the queues that a client has browsed. Only the
// broker's management knows that, so without access to it, the line is a mere warning.
func (c *Browse) noteElsewhere(ctx context.Context, errOut io.Writer, conn *client.Conn,
	queues []*client.Destination,
) {
	name := conn.BrokerName()
	host, _, _ := net.SplitHostPort(cmp.Or(addressOf(conn.Addr()), conn.Addr()))
	ip, _ := netip.ParseAddr(host)
	// A broker on this machine may have the name of the remote one that has been browsed.
	isHere := ip.IsLoopback() || host == "localhost"
	isOfCluster := os.Getenv(target.AdminURLVariable) != ""
	var brokers []*target.Broker
	if isHere || isOfCluster {
		limited, cancel := context.WithTimeout(ctx, findTime)
		defer cancel()
		brokers, _ = target.Flags{Broker: []string{name}}.FindAll(limited) // the warning does as well
	}
	isMany := func(q *client.Destination) bool { return strings.ContainsAny(q.PhysicalName, "*>,") }
	isOneOfSeveral := c.Broker != nil && knownHost(*c.Broker) != "" &&
		len(addressesIn(os.Getenv(urlVariable))) > 1
	switch brokers = target.Running(brokers); {
	case len(brokers) == 1 && slices.ContainsFunc(queues, isMany):
		target.NoteUnread(ctx, errOut, brokers, "messages of these queues")
	case len(brokers) == 1:
		var names []string
		for _, q := range queues {
			names = append(names, client.FormatDestination(q))
		}
		target.NoteMessages(ctx, errOut, brokers, names...)
	case len(addressesIn(c.URL)) > 1, isOneOfSeveral:
		terminal.Fprintf(errOut, "hopwire: this is only what broker %s has; if it is one broker of a"+
			" network, use --all-brokers with an operator's login\n", name)
	}
}

// addressOf returns the host and port of a URL, or "".
func addressOf(text string) string {
	if u, err := url.Parse(text); err == nil {
		return u.Host
	}
	return ""
}
