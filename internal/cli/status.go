package cli

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"

	"hopwire/internal/base/plural"
	"hopwire/internal/base/terminal"
	"hopwire/internal/bridge"
	"hopwire/internal/bridge/session"
	"hopwire/internal/cli/command"
	"hopwire/internal/cli/explanation"
	"hopwire/internal/cli/members"
	"hopwire/internal/cli/target"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/manage/control"
	"hopwire/internal/manage/operate"
)

// statusCommand is hopwire status.
type statusCommand struct {
	target.Flags
	statusView
	JSON bool `help:"Print the full status as a JSON array."`
}

// statusView has the display options of a status.
type statusView struct {
	All  bool   `short:"a" help:"@statusAll"`
	Sort string `help:"@statusSort" enum:"pending,name" default:"pending"`
}

// The lengths at which lists are cut without --all.
const (
	maxListed       = 20
	maxTransactions = 5
)

// firstFew returns the start of a list and the number of elements left out, which is 0 with all.
func firstFew[T any](all bool, list []T, most int) (shown []T, more int) {
	if all || len(list) <= most {
		return list, 0
	}
	return list[:most], len(list) - most
}

// andMore prints how many elements were left out, and the command that shows them.
func andMore(out io.Writer, more int, one, which, how string) {
	if more > 0 {
		terminal.Fprintf(out, "  and %s%s; see %s\n", plural.Of(more, "more "+one), which, how)
	}
}

const statusAllCommand = "hopwire status --all"

// Run prints the status of the selected brokers.
func (c *statusCommand) Run(ctx context.Context, s *command.Streams) error {
	brokers, missing, err := c.Find(ctx)
	var all []*manage.Status
	if err == nil {
		all, err = target.StatusOfAll(ctx, brokers)
		err = errors.Join(missing, err)
	}
	sortBrokers(all)
	if c.JSON {
		var list manage.List[statusWithMaster]
		for _, st := range all {
			list = append(list, withMasterStatus(ctx, brokers, st))
		}
		command.WriteJSON(s.Out, list)
		return err
	}
	for i, status := range all {
		if i > 0 {
			terminal.Fprintln(s.Out)
		}
		printStatus(s.Out, status, c.statusView)
		printFindings(ctx, s.Out, brokerOf(brokers, status), status)
		c.printMaster(ctx, s.Out, brokers, status)
	}
	if same := target.SameNames(all, control.Others(ctx)); len(same) > 0 {
		terminal.Fprintf(s.Out, "\n%s\n", terminal.Lines(same))
	}
	return err
}

// brokerOf returns the broker that has given a status, or nil.
func brokerOf(brokers []*target.Broker, st *manage.Status) *target.Broker {
	// Members in containers have the same name and process id.
	i := slices.IndexFunc(brokers, func(a *target.Broker) bool {
		if a.Presence != nil && a.Presence.Group != nil && st.Group != nil {
			return a.Name == st.Broker && a.Presence.Group.Address == st.Group.Address
		}
		return a.Name == st.Broker && a.PID == st.PID
	})
	if i < 0 {
		return nil
	}
	return brokers[i]
}

// statusWithMaster is a broker's own status. That of a slave also has its master's, or the reason
// why that is unknown, unless the master is selected too.
type statusWithMaster struct {
	*manage.Status
	Master      *manage.Status `json:"master,omitempty"`
	MasterError string         `json:"masterError,omitempty"`
}

func withMasterStatus(ctx context.Context, brokers []*target.Broker, st *manage.Status,
) statusWithMaster {
	out := statusWithMaster{Status: st}
	if a := brokerOf(brokers, st); a != nil && st.Waits != "" && a.StandsForMaster() {
		var err error
		if out.Master, err = a.MasterStatus(ctx); err != nil {
			out.MasterError = err.Error()
		}
	}
	return out
}

// printMaster prints the status of a slave's master, unless that is selected too.
func (c *statusCommand) printMaster(ctx context.Context, out io.Writer, brokers []*target.Broker,
	slave *manage.Status) {
	switch x := withMasterStatus(ctx, brokers, slave); {
	case x.Master != nil:
		terminal.Fprintln(out)
		printStatus(out, x.Master, c.statusView)
		printFindings(ctx, out, brokerOf(brokers, slave).AsMaster(), x.Master)
	case x.MasterError != "":
		terminal.Fprintf(out, "  the master's status is unknown: %s\n", x.MasterError)
	}
}

// maxStatusFindings limits the findings of one broker in a status.
const maxStatusFindings = 5

// printFindings prints the worst findings of the broker that has a status. A broker that waits to
// start, or whose version has none, prints nothing.
func printFindings(ctx context.Context, out io.Writer, b *target.Broker, st *manage.Status) {
	if b == nil || st.Waits != "" {
		return
	}
	a, err := b.Attention(ctx, operate.AttentionQuery{Local: true})
	if err != nil || a.Total() == 0 {
		return
	}
	terminal.Fprintf(out, "  needs attention: %s; hopwire explain has the fixes\n",
		explanation.CountFindings(&a.Attention))
	shown, _ := firstFew(false, a.Findings, maxStatusFindings)
	for i := range shown {
		f := &shown[i]
		terminal.Fprintf(out, "    %-8s  %s: %s\n", f.Severity, shorten(explanation.Subject(f)),
			explanation.Cause(f))
	}
}

// sortBrokers sorts processes by the name of their first broker, and the brokers of a process in
// the order of their files.
func sortBrokers(all []*manage.Status) {
	first := map[int]*manage.Status{}
	for _, s := range all {
		if f := first[s.PID]; f == nil || s.Position < f.Position {
			first[s.PID] = s
		}
	}
	slices.SortStableFunc(all, func(a, b *manage.Status) int {
		return cmp.Or(cmp.Compare(first[a.PID].Broker, first[b.PID].Broker), cmp.Compare(a.PID, b.PID),
			cmp.Compare(a.Position, b.Position))
	})
}

func printStatus(out io.Writer, st *manage.Status, v statusView) {
	if st.Waits != "" {
		terminal.Fprintf(out, "broker %s  %s  pid %d  waiting: %s\n", st.Broker, st.Version, st.PID,
			st.Waits)
		members.PrintRole(out, st)
		return
	}
	terminal.Fprintf(out, "broker %s  %s  pid %d  up %s  %s  memory %s%s  store %s%s%s\n",
		st.Broker, st.Version, st.PID, age(st.UptimeMs), plural.Of(st.Connections, "connection"),
		usageOf(st.MemoryBytes, st.MemoryLimitBytes), frameUsage(st)+readUsage(st)+
			command.TextIf(st.WatchBytes > 0, "  watching "+plural.Bytes(st.WatchBytes)),
		storeUsage(st),
		command.TextIf(storeFull(st), " FULL"), tempStoreUsage(st))
	members.PrintRole(out, st)
	if st.StoreUnavailable != "" && st.Group == nil {
		terminal.Fprintf(out, "  warning: %s is unavailable (%s): %s\n", manage.StoreNoun(st.Database),
			message.StoreUnavailable, st.StoreUnavailable)
	}
	if problem := operate.DiskProblem(st); problem != "" {
		terminal.Fprintf(out, "  warning: %s (%s)\n", problem, message.DiskStalled)
	}
	if damage := operate.StoreDamage(st); damage != "" {
		terminal.Fprintf(out, "  warning: %s\n", damage)
	}
	for _, line := range slices.Concat(st.ConnectorErrors, st.LoginErrors, st.Warnings) {
		terminal.Fprintf(out, "  warning: %s\n", line)
	}
	w := tabwriter.NewWriter(out, 2, 8, 2, ' ', 0)
	for _, c := range st.Connectors {
		if connectorLabel(c.Name, c.Address) == "" {
			terminal.Fprintf(w, "  listens\t%s\n", c.Address)
			continue
		}
		terminal.Fprintf(w, "  listens\t%s\t%s\n", c.Name, c.Address)
	}
	sorted := v.bridges(st.Bridges)
	bridges, more := firstFew(v.All, sorted, maxListed)
	for _, b := range bridges {
		terminal.Fprintf(w, "  bridge\t%s\t%s\t%s\t%s\n", b.Name, bridgeTarget(&b), b.State,
			bridgeNote(&b, v.All))
	}
	w.Flush()
	andMore(out, more, "bridge", notRunningAmong(sorted[len(bridges):]), statusAllCommand)
	var refused []string
	for i := range st.Bridges {
		refused = append(refused, refusedBy(&st.Bridges[i])...)
	}
	refused, more = firstFew(v.All, refused, maxListed)
	for _, line := range refused {
		terminal.Fprintf(out, "  %s\n", line)
	}
	andMore(out, more, "refused destination", "", statusAllCommand)
	incoming, more := firstFew(v.All, st.Incoming, maxListed)
	for _, x := range incoming {
		terminal.Fprintf(out, "  bridge from %s (%s)%s, received %d, for %s\n", x.Peer, x.Address,
			command.TextIf(x.Away, ", AWAY"), x.Received, age(x.SinceMs))
	}
	andMore(out, more, "inbound bridge", "", statusAllCommand)
	printDestinations(out, st.Destinations, v)
	subscriptions, more := firstFew(v.All, v.subscriptions(st.Subscriptions), maxListed)
	for i := range subscriptions {
		terminal.Fprintf(out, "  durable %s\n", subscription(&subscriptions[i]))
	}
	andMore(out, more, "durable subscription", "", statusAllCommand)
	transactions, more := firstFew(v.All, st.Transactions, maxTransactions)
	for i := range transactions {
		terminal.Fprintf(out, "  prepared %s\n", transaction(&transactions[i]))
	}
	andMore(out, more, "prepared transaction", "", "hopwire transactions")
	if len(st.Reasons) > 0 {
		terminal.Fprintf(out, "  refused, dropped or suppressed since start: %s\n",
			reasonList(st.Reasons))
	}
}

// storeUsage formats the size of the store.
func storeUsage(st *manage.Status) string {
	if !st.Persistent {
		return "none"
	}
	text := usageOf(st.StoreBytes, st.StoreLimitBytes)
	if free := st.StoreFreeBytes; free >= 0 && free < st.StoreLimitBytes-st.StoreBytes {
		text += onDisk(free)
	}
	return text
}

// usageOf formats a size with its limit.
func usageOf(n, limit int64) string {
	if limit == 0 {
		return plural.Bytes(n) + ", no limit"
	}
	return plural.Bytes(n) + " of " + plural.Bytes(limit)
}

// storeFull reports whether the disk is full or the store has reached its limit.
func storeFull(st *manage.Status) bool {
	return st.StoreFull || st.StoreLimitBytes > 0 && st.StoreBytes >= st.StoreLimitBytes
}

// tempStoreUsage formats the temp store, or returns "" if it is empty and not full.
func tempStoreUsage(st *manage.Status) string {
	if st.Spooled == 0 && !st.TempFull {
		return ""
	}
	return "  temp store " + plural.Of(st.Spooled, "message") + ", " +
		usageOf(st.TempBytes, st.TempLimitBytes) + command.TextIf(st.TempFull, " FULL")
}

// readUsage formats the memory that queue browsers hold, or returns "".
func readUsage(st *manage.Status) string {
	if st.ReadBytes == 0 {
		return ""
	}
	text := "  browsing " + plural.Bytes(st.ReadBytes)
	if st.ReadersWaiting > 0 {
		text += fmt.Sprintf(", %d waiting", st.ReadersWaiting)
	}
	return text
}

// frameUsage formats the large frames that are being read, or returns "".
func frameUsage(st *manage.Status) string {
	if st.FrameBytes == 0 && st.FramesWaiting == 0 {
		return ""
	}
	text := fmt.Sprintf("  frames %s of %s", plural.Bytes(st.FrameBytes),
		plural.Bytes(st.FrameLimitBytes))
	if st.FramesWaiting > 0 {
		text += fmt.Sprintf(", %d waiting", st.FramesWaiting)
	}
	return text
}

// refusedBy returns a line for each destination that a bridge does not forward because either
// broker refuses it.
func refusedBy(b *manage.Bridge) (lines []string) {
	for _, p := range b.Parked {
		lines = append(lines, fmt.Sprintf("bridge %s: %s is paused: %s, retry in %s; %s", b.Name,
			p.Destination, p.Reason, age(p.NextTryMs), p.Text))
	}
	for _, d := range b.Demands {
		if d.Error != "" {
			lines = append(lines, fmt.Sprintf("bridge %s: %s is not forwarded: refused by this broker,"+
				" %s: %s", b.Name, d.Destination, d.Reason, d.Error))
		}
	}
	return lines
}

// bridges sorts those that are not running or blocked first, if the list will be cut.
func (v statusView) bridges(list []manage.Bridge) []manage.Bridge {
	if v.All || len(list) <= maxListed {
		return list
	}
	list = slices.Clone(list)
	slices.SortStableFunc(list, func(a, b manage.Bridge) int {
		return cmp.Or(trueFirst(notRunning(&a), notRunning(&b)), trueFirst(blocked(&a), blocked(&b)))
	})
	return list
}

func notRunning(b *manage.Bridge) bool { return b.State != bridge.Running.String() }

func blocked(b *manage.Bridge) bool { return b.SilentMs > 0 || len(b.Parked) > 0 }

// notRunningAmong says how many of the bridges that a list leaves out are not running, or is "".
func notRunningAmong(list []manage.Bridge) string {
	n := 0
	for i := range list {
		if notRunning(&list[i]) {
			n++
		}
	}
	return command.TextIf(n > 0, fmt.Sprintf(", %d of them not running", n))
}

// subscriptions sorts by backlog or by name.
func (v statusView) subscriptions(list []manage.Subscription) []manage.Subscription {
	list = slices.Clone(list)
	slices.SortStableFunc(list, func(a, b manage.Subscription) int {
		byName := cmp.Or(cmp.Compare(a.ClientID, b.ClientID), cmp.Compare(a.Name, b.Name))
		if v.Sort == "name" {
			return byName
		}
		return cmp.Or(cmp.Compare(b.Size, a.Size), byName)
	})
	return list
}

// destinations filters out idle and temporary destinations unless --all is given. It sorts by name,
// or else blocked and stuck ones first and then by backlog.
func (v statusView) destinations(list []manage.Destination) []manage.Destination {
	list = slices.DeleteFunc(slices.Clone(list), func(d manage.Destination) bool {
		return !v.All && d.Parked == 0 && (d.Size+d.Scheduled == 0 &&
			d.Consumers+d.Networks+d.Producers == 0 ||
			strings.HasPrefix(d.Name, "temp-"))
	})
	slices.SortStableFunc(list, func(a, b manage.Destination) int {
		if v.Sort == "name" {
			return cmp.Compare(a.Name, b.Name)
		}
		return cmp.Or(trueFirst(a.Parked > 0, b.Parked > 0),
			trueFirst(waiting(&a) != "", waiting(&b) != ""),
			cmp.Compare(b.Size-int64(b.InFlight), a.Size-int64(a.InFlight)),
			cmp.Compare(b.Size, a.Size), cmp.Compare(a.Name, b.Name))
	})
	return list
}

// trueFirst is a comparison that sorts true before false.
func trueFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}

// printDestinations prints the table of destinations, followed by why messages wait.
func printDestinations(out io.Writer, list []manage.Destination, v statusView) {
	buffered := bufio.NewWriter(out) // a tabwriter writes each cell by itself
	w := tabwriter.NewWriter(buffered, 2, 8, 2, ' ', tabwriter.AlignRight)
	head := "  destination\tsize\tin flight\tconsumers\tnetwork\tproducers\tenqueued\tdequeued" +
		"\tforwarded\t\n"
	busy := v.destinations(list)
	idle := len(list) - len(busy)
	list, more := firstFew(v.All, busy, maxListed)
	for _, d := range list {
		counted := ""
		if len(d.Reasons) > 0 {
			counted = "  " + reasonList(d.Reasons)
		}
		if d.Scheduled > 0 {
			counted = fmt.Sprintf("  %d scheduled%s", d.Scheduled, counted)
		}
		counted = command.TextIf(d.Paused, "  PAUSED") + counted
		terminal.Fprintf(w, "%s", terminal.Text(head))
		head = ""
		terminal.Fprintf(w, "  %s\t%d\t%d\t%d\t%d\t%d\t%d\t%d\t%d\t%s\n", d.Name, d.Size, d.InFlight,
			d.Consumers, d.Networks, d.Producers, d.Enqueued, d.Dequeued, d.Forwarded, counted)
	}
	w.Flush()
	_ = buffered.Flush() // as for the other lines
	andMore(out, more, "destination", "", statusAllCommand)
	if idle > 0 {
		terminal.Fprintf(out, "  %s hidden (idle or temporary); see %s\n",
			plural.Of(idle, "destination"), statusAllCommand)
	}
	for _, line := range waitingLines(list) {
		terminal.Fprintf(out, "  %s\n", line)
	}
}

// subscription formats a durable subscription as one line.
func subscription(s *manage.Subscription) string {
	text := fmt.Sprintf("%s of %s on %s: %s", shorten(s.Name), shorten(s.ClientID),
		shorten(s.Destination),
		plural.Of(s.Size, "message"))
	if s.InFlight > 0 {
		text += fmt.Sprintf(", %d in flight", s.InFlight)
	}
	switch {
	case s.Orphaned != "":
		text += "; ORPHANED: " + s.Orphaned + " (hopwire adopt-durable forwards its messages)"
	case s.Peer != "":
		text += "; " + command.TextIf(s.Consumer == "", "not ") + "forwarded to " + s.Peer + " for " +
			age(s.SinceMs)
	case s.Members+s.RemoteMembers > 0:
		text += "; " + plural.Of(s.Members, "member") + " here"
		if s.RemoteMembers > 0 {
			text += fmt.Sprintf(", %d on other brokers", s.RemoteMembers)
		}
	case s.Consumer != "":
		text += "; consumer at " + s.Consumer + " for " + age(s.SinceMs)
	default:
		text += "; offline for " + age(s.SinceMs)
	}
	if s.Selector != "" {
		text += "; selector " + s.Selector
	}
	return text + command.TextIf(s.NoLocal, "; noLocal")
}

func bridgeTarget(b *manage.Bridge) string {
	arrow := "-> "
	if b.Duplex {
		arrow = "<-> "
	}
	switch {
	case b.Peer != "" && b.URI != "":
		return arrow + b.Peer + " (" + b.URI + ")"
	case b.Peer != "":
		return arrow + b.Peer
	case b.Addresses > 1 && b.State == bridge.Backoff.String():
		return fmt.Sprintf("%snext %s, one of %d addresses", arrow, b.URI, b.Addresses)
	case b.Addresses > 1:
		return fmt.Sprintf("%s%s, one of %d addresses", arrow, b.URI, b.Addresses)
	}
	return arrow + b.URI
}

func bridgeNote(b *manage.Bridge, all bool) string {
	if b.State == manage.NotHonoured {
		return "never connects; " + b.Error
	}
	counts := []string{fmt.Sprintf("forwarded %d", b.Forwarded)}
	if b.State == manage.Discovering {
		counts[0] = plural.Of(b.Found, "other broker") + " found"
	} else if b.Duplex || b.Accepted {
		counts = append(counts, fmt.Sprintf("received %d", b.Received))
	}
	if b.InFlight > 0 {
		counts = append(counts, fmt.Sprintf("%d unconfirmed", b.InFlight))
	}
	if b.SilentMs > 0 {
		counts = append(counts, "no response for "+age(b.SilentMs))
	}
	if b.InDoubt > 0 {
		counts = append(counts, fmt.Sprintf("%d in doubt", b.InDoubt))
	}
	notes := []string{strings.Join(counts, ", ")}
	if n := reasonList(withoutBridgeDown(b.Reasons)); n != "" {
		notes = append(notes, n)
	}
	if len(b.Passed) > 0 && all {
		notes = append(notes, "ignored "+reasonList(b.Passed))
	}
	if b.State == bridge.Gone.String() {
		notes = append(notes, "connection lost "+age(b.SinceMs)+" ago")
	}
	if b.Compressed && b.LinkBytes > 0 {
		notes = append(notes, fmt.Sprintf("%s compressed to %s (%d %% saved)", plural.Bytes(b.LinkBytes),
			plural.Bytes(b.WireBytes), max(0, 100-100*b.WireBytes/b.LinkBytes)))
	}
	if b.MaxBytesPerSecond > 0 {
		notes = append(notes, "limited to "+plural.Bytes(b.MaxBytesPerSecond)+"/s")
	}
	if b.ClockAheadMs != 0 {
		notes = append(notes, session.SkewText(b.ClockAheadMs))
	}
	if b.Unseen != "" {
		notes = append(notes, b.Unseen)
	}
	if b.Error != "" {
		notes = append(notes, lastTry(b.State, b.Error, b.Attempt, b.NextTryMs)...)
	}
	return strings.Join(notes, "; ")
}

// lastTry returns notes on why a bridge's last link or attempt failed, and when it retries.
func lastTry(state, err string, attempt int, nextTryMs int64) (notes []string) {
	if attempt > 1 {
		notes = append(notes, fmt.Sprintf("%d attempts", attempt))
	}
	if state == bridge.Backoff.String() {
		notes = append(notes, "retry in "+age(nextTryMs))
	}
	return append(notes, "last error: "+err)
}

// withoutBridgeDown drops the BRIDGE_DOWN count, which the bridge's state already shows.
func withoutBridgeDown(list []manage.ReasonCount) []manage.ReasonCount {
	return slices.DeleteFunc(slices.Clone(list), func(r manage.ReasonCount) bool {
		return r.Reason == string(message.BridgeDown)
	})
}

func reasonList(list []manage.ReasonCount) string {
	var parts []string
	for _, r := range list {
		parts = append(parts, fmt.Sprintf("%s %d", r.Reason, r.Count))
	}
	return strings.Join(parts, ", ")
}

// maxNameChars is how much of a name a line shows.
const maxNameChars = 200

// shorten truncates a very long name. --json has it in full.
func shorten(name string) string {
	if len(name) <= maxNameChars {
		return name
	}
	runes := []rune(name)
	if len(runes) <= maxNameChars {
		return name
	}
	return fmt.Sprintf("%s... (%d bytes)", string(runes[:maxNameChars]), len(name))
}

func age(ms int64) string { return command.Age(ms) }

// maxWaitReasons limits the reasons in one line of status.
const maxWaitReasons = 3

// waiting returns why the messages of a queue are waiting, or "" if none are or they only await a
// commit.
func waiting(d *manage.Destination) string {
	var why []string
	for _, r := range d.Waits {
		// A connector's lists are meant to leave out most queues, and only a survey can tell otherwise.
		if r := message.Reason(r); r == message.Committing || r == message.NotIncluded {
			continue
		}
		if text := cmp.Or(message.Reason(r).Words(), r); !slices.Contains(why, text) {
			why = append(why, text)
		}
	}
	if len(why) == 0 {
		return ""
	}
	more := ""
	if len(why) > maxWaitReasons {
		why, more = why[:maxWaitReasons], "; ..."
	}
	return strings.Join(why, "; ") + more
}

func isTopic(name string) bool { return strings.HasPrefix(name, "topic://") }

// maxQueuesPerLine limits the queues named in one line of status.
const maxQueuesPerLine = 3

// waitingLines describes the queues whose messages are waiting, with one line per set of reasons.
func waitingLines(list []manage.Destination) (lines []string) {
	byWhy := map[string][]*manage.Destination{}
	var whys []string
	for i := range list {
		why := waiting(&list[i])
		if why != "" && byWhy[why] == nil {
			whys = append(whys, why)
		}
		byWhy[why] = append(byWhy[why], &list[i])
	}
	for _, why := range whys {
		names, n := []string{}, int64(0)
		for _, d := range byWhy[why] {
			names = append(names, d.Name)
			n += d.Size - int64(d.InFlight)
		}
		see, more := strings.TrimPrefix(names[0], "queue://"), ""
		if len(names) > 1 {
			see = "QUEUE"
			if slices.ContainsFunc(names, isTopic) {
				see = "DESTINATION"
			}
		}
		if k := len(names) - maxQueuesPerLine; k > 0 {
			names, more = names[:maxQueuesPerLine], fmt.Sprintf(" and %d more", k)
		}
		wait := ""
		if n > 0 {
			wait = " " + plural.Of(n, "message") + " waiting:"
		}
		lines = append(lines, fmt.Sprintf("%s%s:%s %s; see hopwire explain %s",
			strings.Join(names, ", "), more, wait, why, see))
	}
	return lines
}
