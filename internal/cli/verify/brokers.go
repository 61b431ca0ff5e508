package verify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"hopwire/client"
	"hopwire/internal/base/rungroup"
	"hopwire/internal/cli/command"
	"hopwire/internal/domain/message"
	"hopwire/internal/netio/address"
)

const (
	// defaultOptions find another broker quickly. The user's own options override them.
	defaultOptions = "maxReconnectDelay=500&nested.connectionTimeout=5000"
	// fixedOptions let the applications see every duplicate, and keep them on the given addresses.
	fixedOptions = "jms.checkForDuplicates=false&updateURIsSupported=false&reconnectSupported=false"

	maxAddresses = 100
	// maxEvents limits the timeline of a run with a flapping broker.
	maxEvents = 10_000
	// closeTimeout is how long a broker may take to confirm a disconnect.
	closeTimeout = 5 * time.Second
	// balancerRounds is how often the addresses are dialled in search of a known broker. Behind a
	// load balancer, one address leads to several.
	balancerRounds = 30
	// maxUnanswered is how often a broker may close the connection during the login.
	maxUnanswered = 20
)

// Event is something that happened to a broker or an application during a run.
type Event struct {
	Time time.Time `json:"time"`
	Text string    `json:"text"`
}

// brokers opens the connections of a run, and records what they show of the brokers.
type brokers struct {
	o         Options
	prefix    string
	addresses []string
	query     string
	watchers  *rungroup.Group
	visits    atomic.Int64 // numbers the client ids

	mu      sync.Mutex
	known   map[string]bool // by name
	outages []time.Time     // when a connection broke
	events  []Event
}

func newBrokers(o Options, prefix string) (*brokers, error) {
	b := &brokers{o: o, prefix: prefix, query: defaultOptions, known: map[string]bool{},
		watchers: rungroup.New(context.Background())}
	for _, url := range o.URLs {
		list, isFailover := strings.CutPrefix(url, "failover:")
		if plain, query, hasQuery := strings.Cut(url, "?"); hasQuery && !isFailover {
			// Inside a list, these characters would end the address.
			list = plain + "?" + strings.NewReplacer(",", "%2C", "(", "%28", ")", "%29").Replace(query)
		}
		members, tail, err := address.Members(list)
		if err != nil {
			return nil, command.UsageError(fmt.Sprintf("%s: %v", address.Shown(url), err))
		}
		b.addresses = append(b.addresses, members...)
		if options := strings.TrimPrefix(tail, "?"); options != "" {
			b.query += "&" + options
		}
	}
	if n := len(b.addresses); n == 0 || n > maxAddresses {
		return nil, command.UsageError(fmt.Sprintf("%d addresses; give 1 to %d", n, maxAddresses))
	}
	b.query += "&" + fixedOptions
	return b, nil
}

// url returns the failover: URL of some addresses.
func (b *brokers) url(addresses ...string) string {
	return "failover:(" + strings.Join(addresses, ",") + ")?" + b.query
}

// urlFrom returns the failover: URL of all addresses. It begins with home, or at random for "".
func (b *brokers) urlFrom(home string) string {
	i := slices.Index(b.addresses, home)
	if i < 0 {
		return b.url(b.addresses...)
	}
	return b.url(slices.Concat(b.addresses[i:], b.addresses[:i])...) + "&randomize=false"
}

// visit connects to an address, and does not wait for a broker that is down.
func (b *brokers) visit(ctx context.Context, url, clientID string) (*client.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, b.o.ProbeWait)
	defer cancel()
	clientID = cmp.Or(clientID, fmt.Sprint(b.prefix, ".visitor-", b.visits.Add(1)))
	for attempt := 1; ; attempt++ {
		conn, err := b.o.Dial(ctx, b.url(url)+"&startupMaxReconnectAttempts=1", clientID)
		// ActiveMQ closes a connection without an answer if it refuses the login before it has
		// finished setting the connection up. The next attempt then gets the reason.
		unanswered := errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, syscall.ECONNRESET)
		if !unanswered || attempt == maxUnanswered || rungroup.Sleep(ctx, pollInterval) != nil {
			return conn, err
		}
	}
}

// first connects to each address that answers. The others may be slaves.
func (b *brokers) first(ctx context.Context) ([]*client.Conn, error) {
	var mu sync.Mutex
	var conns []*client.Conn
	var silent []string
	var fatal, unavailable error
	each(b.addresses, func(url string) {
		conn, err := b.visit(ctx, url, "")
		mu.Lock()
		defer mu.Unlock()
		switch {
		case err == nil:
			conns = append(conns, conn)
		case errors.Is(err, client.ErrUnavailable), errors.Is(err, context.DeadlineExceeded):
			// The outer error only says how often failover has tried.
			unavailable = cmp.Or(errors.Unwrap(err), err)
			silent = append(silent, unavailable.Error())
		case isRefusal(err), ctx.Err() != nil:
			fatal = err
		default:
			// The outer error repeats the URL with options that the user has not written.
			fatal = command.UsageError(cmp.Or(errors.Unwrap(err), err).Error())
		}
	})
	if fatal != nil {
		each(conns, disconnect)
		return nil, fatal
	}
	if len(conns) == 0 {
		return nil, message.Errorf(message.Unavailable, "%w; give the address of a running broker",
			unavailable)
	}
	for _, why := range silent {
		b.event("%s; that is normal for a slave", why)
	}
	return conns, nil
}

// connectAll returns one connection to each broker that can be reached, by its name.
func (b *brokers) connectAll(ctx context.Context) map[string]*client.Conn {
	var mu sync.Mutex
	conns := map[string]*client.Conn{}
	each(b.addresses, func(url string) {
		for range balancerRounds {
			conn, err := b.visit(ctx, url, "")
			if err != nil {
				return
			}
			name := b.awaitName(ctx, conn)
			mu.Lock()
			isNew := name != "" && conns[name] == nil
			if isNew {
				conns[name] = conn
			}
			mu.Unlock()
			if !isNew {
				disconnect(conn)
			}
			_ = rungroup.Sleep(ctx, pollInterval) // the other addresses may lead to the other brokers
			mu.Lock()
			hasAll := len(conns) == len(b.names())
			mu.Unlock()
			if hasAll {
				return
			}
		}
	})
	return conns
}

// visitInTurn calls f with a connection to each of some brokers, and returns those that it has not
// reached. The connections follow each other, because a network may admit a client id only once.
func (b *brokers) visitInTurn(ctx context.Context, clientID string, names []string,
	f func(*client.Conn)) (missed []string) {
	missed = slices.Clone(names)
	addresses := slices.Clone(b.addresses)
	for round := 0; round < balancerRounds && len(missed) > 0; round++ {
		if rungroup.Sleep(ctx, pollInterval) != nil {
			break
		}
		addresses = slices.DeleteFunc(addresses, func(url string) (isDown bool) {
			if len(missed) == 0 {
				return false
			}
			conn, err := b.visit(ctx, url, clientID)
			if err != nil {
				return !isRefusal(err) // the application's last connection may still be closing
			}
			defer disconnect(conn)
			if i := slices.Index(missed, b.awaitName(ctx, conn)); i >= 0 {
				missed = slices.Delete(missed, i, i+1)
				f(conn)
			}
			return false
		})
	}
	return missed
}

// watch keeps a connection to each address, to see an outage of a broker that no application uses
// at the moment.
func (b *brokers) watch() {
	for i, url := range b.addresses {
		shown, _, _ := strings.Cut(address.Shown(url), "?")
		onState := client.WithStateHandler(func(s client.State, _ error) {
			if s == client.Resumed {
				b.event("%s is back", shown)
				return
			}
			b.noteOutage()
			b.event("%s is gone", shown)
		})
		var wasAway atomic.Bool
		onRetry := client.WithRetryHandler(func(error) { wasAway.Store(true) })
		b.watchers.Go("watch", func(ctx context.Context) error {
			clientID := fmt.Sprint(b.prefix, ".monitor-", i+1)
			for again := true; again; again = rungroup.Sleep(ctx, time.Second) == nil {
				conn, err := b.o.Dial(ctx, b.url(url), clientID, onState, onRetry)
				if err != nil {
					continue // the applications report a refusal
				}
				if wasAway.Load() {
					b.event("%s accepts clients", shown)
				}
				select {
				case <-ctx.Done():
				case <-conn.Done():
				}
				disconnect(conn)
			}
			return nil
		})
	}
}

// nameOf returns the name of a connection's broker, and remembers that the run has used it.
func (b *brokers) nameOf(conn *client.Conn) string {
	name := conn.BrokerName()
	b.mu.Lock()
	defer b.mu.Unlock()
	if name != "" {
		b.known[name] = true
	}
	return name
}

// awaitName is nameOf for a new connection. ActiveMQ may send its name after it accepts the login.
func (b *brokers) awaitName(ctx context.Context, conn *client.Conn) string {
	ctx, cancel := context.WithTimeout(ctx, b.o.ProbeWait)
	defer cancel()
	for {
		if name := b.nameOf(conn); name != "" || rungroup.Sleep(ctx, pollInterval) != nil {
			return name
		}
	}
}

func (b *brokers) names() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Sorted(maps.Keys(b.known))
}

func (b *brokers) noteOutage() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.outages = append(b.outages, time.Now())
}

// hadOutage reports whether any connection broke between two times.
func (b *brokers) hadOutage(from, to time.Time) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	i, _ := slices.BinarySearchFunc(b.outages, from, time.Time.Compare)
	return i < len(b.outages) && !b.outages[i].After(to)
}

func (b *brokers) event(format string, args ...any) {
	b.mu.Lock()
	defer b.mu.Unlock()
	e := Event{Time: time.Now(), Text: fmt.Sprintf(format, args...)}
	if len(b.events) < maxEvents {
		b.events = append(b.events, e)
	}
	b.o.OnEvent(e)
}

func (b *brokers) timeline() []Event {
	b.mu.Lock()
	defer b.mu.Unlock()
	return append([]Event{}, b.events...)
}

func disconnect(conn *client.Conn) { closeInOrder(conn) }

// closeInOrder closes a connection, and reports whether that met no error.
func closeInOrder(conn *client.Conn) bool {
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	return conn.Close(ctx) == nil
}

// isRefusal reports whether an error is a broker's answer.
func isRefusal(err error) bool {
	_, is := errors.AsType[*client.BrokerError](err)
	return is
}
