// Package handover empties a broker that leaves its network for good.
//
// It restarts the stopped broker without its client connectors, and drains its queues and its
// scheduled messages into one peer. Because the broker was stopped cleanly, every client knows
// which of its commands were executed, and no new message arrives. The bridges run meanwhile: they
// resolve in-doubt messages, and forward the backlogs of durable subscriptions. Once its store is
// empty, its peers retire it.
package handover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"hopwire/internal/base/plural"
	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/drain"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/server"
)

const (
	// pause is the interval at which the broker's status is polled.
	pause = 250 * time.Millisecond
	// settleTime is how long the broker must stay empty, so that discovery can find all peers and the
	// peers can resolve their in-doubt messages.
	settleTime = 2 * time.Second
	// batchTime is the extra time that the batch in flight gets after the timeout.
	batchTime = 5 * time.Second
	// heldTime is how long a queue may dispatch nothing before the hand-over moves on to the next.
	heldTime = time.Second
	// progressTime is the interval at which it says what it is waiting for.
	progressTime = 3 * time.Second
)

// Options configure a hand-over.
type Options struct {
	// To names the brokers that may receive the queues. The first one with a running bridge receives
	// them all. If To is empty, any peer may be chosen.
	To []string
	// Connectors names the transport connectors to open, for the peers' bridges.
	Connectors []string
	// Timeout limits the whole hand-over.
	Timeout time.Duration
	// Wait is how long to wait without progress for durable subscribers and for the peers' bridges.
	Wait time.Duration
	// Progress gets a line when the hand-over waits for something else. It may be nil.
	Progress io.Writer
}

// subscription identifies a client's durable subscription.
type subscription struct{ clientID, name string }

// handOver is the state of one run.
type handOver struct {
	Options
	broker *server.Broker
	out    io.Writer

	target    string // the peer that takes the queues; fixed, since only it can detect a resend
	moved     int
	movedJobs int
	failure   string // why the last round did not empty the queues
	isRetired bool   // it has announced to its peers that it leaves

	// jobsCause says why the scheduled messages cannot move, or is "". They are not tried again.
	jobsCause string

	// subscriptions are those that have needed this broker at some time.
	subscriptions map[subscription]bool
}

// Run hands the messages of a stopped broker to its peers. It prints what it moves and what stays
// in the store, and returns an error if anything stays.
func Run(ctx context.Context, setup *server.Setup, o Options, out io.Writer) error {
	if err := setup.PrepareHandOver(o.Connectors); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, o.Timeout)
	defer cancel()
	long := context.WithoutCancel(ctx)
	b, err := setup.Start(long)
	if err != nil {
		return err
	}
	h := &handOver{Options: o, broker: b, out: out, subscriptions: map[subscription]bool{}}
	if !setup.HasScheduler() {
		h.jobsCause = `this broker needs schedulerSupport="true" to move its scheduled messages`
	}
	err = h.run(ctx)
	status, unknown := b.Status(long)
	if err == nil && unknown == nil && len(remainder(status)) == 0 {
		h.isRetired, err = b.Leave(long)
	}
	b.Stop()
	if err := cmp.Or(b.Wait(), err, unknown); err != nil {
		return err
	}
	return h.report(status)
}

// run works until the broker is empty, nothing has changed for Wait, or ctx ends.
func (h *handOver) run(ctx context.Context) error {
	long := context.WithoutCancel(ctx)
	var last []string
	changed := time.Now()
	progress := progress{out: h.Progress, at: changed}
	for ticks := time.Tick(pause); ; {
		status, err := h.broker.Status(long)
		if err != nil {
			return err
		}
		peers, err := h.broker.Peers(long)
		if err != nil {
			return err
		}
		maps.Copy(h.subscriptions, ownSubscriptions(status))
		h.failure = ""
		if err := h.move(ctx, status, peers); err != nil {
			h.failure = err.Error()
		}
		left, awaited := remainder(status), h.awaited(status, peers)
		if now := slices.Concat(left, awaited); h.failure != "" || !slices.Equal(now, last) {
			last, changed = now, time.Now()
		}
		if quiet := time.Since(changed); quiet >= h.Wait || len(last) == 0 && quiet >= settleTime {
			return nil
		}
		progress.show(h.describeWait(left, awaited))
		select {
		case <-ticks:
		case <-ctx.Done():
			return nil
		}
	}
}

// progress prints what a hand-over is waiting for, at most once in progressTime.
type progress struct {
	out  io.Writer
	last string
	at   time.Time
}

func (p *progress) show(text string) {
	if p.out == nil || text == "" || text == p.last || time.Since(p.at) < progressTime {
		return
	}
	p.last = text
	p.at = time.Now()
	terminal.Fprintln(p.out, text)
}

// describeWait returns a line about the results of remainder and awaited, or "".
func (h *handOver) describeWait(left, awaited []string) string {
	switch {
	case h.failure != "":
		return "trying again: " + h.failure
	case len(left) > 1:
		return fmt.Sprintf("waiting for %d items in the store; the first is %s", len(left), left[0])
	case len(left) == 1:
		return "waiting for " + left[0]
	case len(awaited) > 0:
		return fmt.Sprintf("waiting up to %v, in case %s dials this broker", h.Wait,
			strings.Join(awaited, " or "))
	}
	return ""
}

// awaited returns the peers whose inbound bridges have not reconnected yet. Such a peer may hold
// in-doubt messages, which it cannot deliver until it has asked this broker about them.
func (h *handOver) awaited(status *manage.Status, peers []server.Peer) (names []string) {
	if len(h.Connectors) == 0 {
		return nil
	}
	for _, p := range peers {
		if !slices.ContainsFunc(status.Incoming, func(in manage.Incoming) bool {
			return in.Peer == p.Name && !in.Away
		}) {
			names = append(names, p.Name)
		}
	}
	return names
}

// choose returns the peer that takes the queues.
func (h *handOver) choose(peers []server.Peer) (server.Peer, error) {
	names := h.To
	if h.target != "" {
		names = []string{h.target}
	}
	if len(names) == 0 && len(peers) > 0 {
		names = []string{slices.MinFunc(peers, func(a, b server.Peer) int {
			return cmp.Compare(a.Name, b.Name)
		}).Name}
	}
	for _, name := range names {
		if i := slices.IndexFunc(peers, func(p server.Peer) bool { return p.Name == name }); i >= 0 {
			h.target = name
			return peers[i], nil
		}
	}
	return server.Peer{}, fmt.Errorf("no bridge to %s is running",
		cmp.Or(strings.Join(names, " or "), "a Hopwire broker"))
}

// connect logs in to this broker and to a peer as their bridge does.
func (h *handOver) connect(ctx context.Context, to server.Peer) (*drain.Drain, error) {
	remote, err := to.Passwords.Remote(ctx)
	if err != nil {
		return nil, err
	}
	local, err := to.Passwords.Local(ctx)
	if err != nil {
		return nil, err
	}
	return drain.OpenWith(ctx,
		drain.Login{URL: server.InProcessURI, User: to.LocalUser, Password: local},
		drain.Login{URL: to.URI, User: to.User, Password: remote}, h.broker.Connect)
}

// move drains the queues and the scheduled messages. When ctx ends it finishes the batch in flight,
// which would otherwise stay on both brokers.
func (h *handOver) move(ctx context.Context, status *manage.Status, peers []server.Peer) error {
	queues := filledQueues(status)
	movesJobs := hasJobs(status) && h.jobsCause == ""
	if len(queues) == 0 && !movesJobs {
		return nil
	}
	to, err := h.choose(peers)
	if err != nil {
		return err
	}
	long, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(batchTime, cancel) })()
	d, err := h.connect(long, to)
	if err != nil {
		return fmt.Errorf("broker %s: %w", to.Name, err)
	}
	defer d.Close()
	for _, p := range peers {
		d.Peers = append(d.Peers, p.ID)
	}
	var failed error
	if movesJobs { // first, because none of them is delivered until it has moved
		d.Enough = func() bool { return ctx.Err() != nil }
		failed = h.moveJobs(long, d, to.Name)
	}
	for _, q := range queues {
		n := 0
		d.Enough = func() bool { return ctx.Err() != nil || int64(n) >= q.Size }
		name := message.Destination{Kind: message.Queue, Name: strings.TrimPrefix(q.Name, queuePrefix)}
		err := d.Move(long, name, heldTime, func(more int) { n += more })
		h.moved += n
		if n > 0 {
			terminal.Fprintf(h.out, "%s: %d moved to %s\n", q.Name, n, to.Name)
		}
		switch {
		case long.Err() != nil:
			return fmt.Errorf("%s: broker %s has not confirmed the messages; it may be full", q.Name,
				to.Name)
		case ctx.Err() != nil:
			return nil
		case err != nil && !errors.Is(err, drain.ErrHeld):
			failed = cmp.Or(failed, fmt.Errorf("%s: %w", q.Name, err))
		}
	}
	return failed
}

// moveJobs moves the scheduled messages, or notes why that is impossible.
func (h *handOver) moveJobs(ctx context.Context, d *drain.Drain, to string) error {
	counts := map[message.Destination]int{}
	err := d.HandOverJobs(ctx, func(of message.Destination) { counts[of]++ })
	for _, of := range slices.SortedFunc(maps.Keys(counts), message.Destination.Compare) {
		h.movedJobs += counts[of]
		terminal.Fprintf(h.out, "%s: %s moved to %s\n", of, plural.Of(counts[of], "scheduled message"),
			to)
	}
	switch {
	case errors.Is(err, drain.ErrNoScheduler):
		h.jobsCause = fmt.Sprintf("broker %s cannot take scheduled messages: %v", to, err)
	case drain.IsRefusal(err):
		h.jobsCause = err.Error()
	case err != nil:
		return fmt.Errorf("scheduled messages: %w", err)
	}
	return nil
}

func hasJobs(status *manage.Status) bool {
	return slices.ContainsFunc(status.Destinations,
		func(d manage.Destination) bool { return d.Scheduled > 0 })
}

const queuePrefix = "queue://"

func filledQueues(status *manage.Status) []manage.Destination {
	return slices.DeleteFunc(slices.Clone(status.Destinations), func(d manage.Destination) bool {
		return d.Size == 0 || !strings.HasPrefix(d.Name, queuePrefix)
	})
}

func needsThisBroker(s *manage.Subscription) bool { return s.Peer == "" && !s.Elsewhere }

func ownSubscriptions(status *manage.Status) map[subscription]bool {
	own := map[subscription]bool{}
	for i := range status.Subscriptions {
		if s := &status.Subscriptions[i]; needsThisBroker(s) {
			own[subscription{s.ClientID, s.Name}] = true
		}
	}
	return own
}

// remainder returns a line for everything that the store still holds.
func remainder(status *manage.Status) (lines []string) {
	add := func(format string, args ...any) { lines = append(lines, fmt.Sprintf(format, args...)) }
	for _, q := range filledQueues(status) {
		add("%s: %s", q.Name, plural.Of(q.Size, "message"))
	}
	for i := range status.Destinations {
		if d := &status.Destinations[i]; d.Scheduled > 0 {
			add("%s: %s", d.Name, plural.Of(d.Scheduled, "scheduled message"))
		}
	}
	for i := range status.Subscriptions {
		s := &status.Subscriptions[i]
		if needsThisBroker(s) || s.Size > 0 {
			add("durable subscription %s of %s on %s: %s", s.Name, s.ClientID, s.Destination,
				plural.Of(s.Size, "message"))
		}
	}
	for _, tx := range status.Transactions {
		add("prepared transaction %s", tx.ID)
	}
	slices.Sort(lines)
	return lines
}

func (h *handOver) report(status *manage.Status) error {
	terminal.Fprintf(h.out, "broker %s handed over %s\n", status.Broker,
		plural.Of(h.moved, "queue message"))
	if h.movedJobs > 0 {
		terminal.Fprintf(h.out, "it handed over %s\n", plural.Of(h.movedJobs, "scheduled message"))
	}
	for s := range ownSubscriptions(status) {
		delete(h.subscriptions, s)
	}
	if n := len(h.subscriptions); n > 0 {
		terminal.Fprintf(h.out, "it handed over %s\n", plural.Of(n, "durable subscription"))
	}
	left := remainder(status)
	if len(left) == 0 {
		terminal.Fprintln(h.out, "its store is empty")
		if h.isRetired {
			terminal.Fprintln(h.out, "its peers will retire it")
		} else {
			terminal.Fprintf(h.out, "no peer is linked; run hopwire retire %s on one of them\n",
				status.Broker)
		}
		return nil
	}
	for _, line := range left {
		terminal.Fprintf(h.out, "  stays   %s\n", line)
	}
	if h.failure != "" {
		terminal.Fprintf(h.out, "  cause   %s\n", h.failure)
	}
	if hasJobs(status) && h.jobsCause != "" {
		terminal.Fprintf(h.out, "  cause   %s\n", h.jobsCause)
	}
	return fmt.Errorf("the store of broker %s is not empty; keep it, and start the broker or repeat"+
		" the hand-over", status.Broker)
}
