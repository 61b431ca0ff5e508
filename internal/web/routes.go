package web

import (
	"context"
	"net/http"
	"strings"
	"sync"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/manage/allbrokers"
	"hopwire/internal/manage/control"
	"hopwire/internal/manage/operate"
	"hopwire/internal/web/api"
	"hopwire/internal/web/classic"
	"hopwire/internal/web/console"
	"hopwire/internal/web/jolokia"
	"hopwire/internal/web/mbean"
	"hopwire/internal/web/metrics"
)

// The limits of concurrent requests. Each kind has its own, so that requests that last long cannot
// keep the others out.
const (
	maxQueries  = 8  // GET requests for the broker's state
	maxBrowses  = 8  // GET requests for messages, which may wait for memory
	maxSearches = 4  // searches and exports, which read a whole queue
	maxWatches  = 16 // each may hold 8 MiB of messages
	maxCommands = 16 // other methods
	maxReports  = 32 // one for each member of a group, and the pings
	maxScrapes  = 4
	// The requests about other brokers wait for requests of the other kinds, also on this broker.
	maxOfAll     = 16
	maxForwarded = 64 // some are streams
	maxRosters   = 32 // other brokers ask for one while they wait, as a sign of life
	maxJolokia   = 8
	maxStreams   = 64 // each of /api/v1/stream and /api/message
	maxSends     = 64 // POST requests to /api/message, which may wait for its consumers
	maxOwnSlots  = 64 // destinations that have a slot for one more such request; see sendSlots
	slotWait     = 10 * time.Second
)

// site is the views of one subject.
type site struct {
	ctx    context.Context //nolint:containedctx // ends the site's requests
	cancel context.CancelFunc
	mounts []mount
	origin control.Origin
	master *relaying // nil unless the subject is a slave of a group
	peers  *allbrokers.Ports

	queries, browses, commands slots
	sends                      sendSlots
}

// mount is a view at a path and below it. It is built at its first request, so that a broker
// whose port nobody uses starts as fast, and stays as small, as one without.
type mount struct {
	path    string
	handler func() http.Handler
	slots   slots // nil for the site's own
}

func newSite(ctx context.Context, subject operate.Subject, o *Options) *site {
	s := &site{queries: make(slots, maxQueries), browses: make(slots, maxBrowses),
		commands: make(slots, maxCommands), origin: control.FromLocal,
		sends: sendSlots{shared: make(slots, maxSends), own: map[string]*ownSlot{}}}
	s.ctx, s.cancel = context.WithCancel(ctx)
	if o.Login != nil {
		s.origin = control.FromLogin
	}
	s.master = newRelaying(subject, o)
	s.peers = allbrokers.NewPorts(o.Peers)
	context.AfterFunc(s.ctx, s.peers.Close)
	subject = withoutNewConnectors{subject}
	jsonAPI := sync.OnceValue(func() http.Handler { return api.New(subject) })
	activeMQ := sync.OnceValue(func() http.Handler {
		return classic.New(subject, classic.Options{Messages: o.Messages, Sessions: o.MessageSessions})
	})
	commands := sync.OnceValue(func() http.Handler { return control.Remote(subject, o.Log) })
	searches := make(slots, maxSearches)
	reports := make(slots, maxReports) // requests to a loop that hangs may hold all other slots
	s.mounts = []mount{                // the first that matches is used
		{api.Prefix + "/messages/search", jsonAPI, searches},
		{api.Prefix + "/messages/export", jsonAPI, searches},
		{control.Prefix + "/dead-letters", commands, searches},
		{commandsPath + "dead-letters", commands, searches},
		{api.Prefix + "/messages/watch", jsonAPI, make(slots, maxWatches)},
		{api.Prefix + "/stream", jsonAPI, make(slots, maxStreams)},
		{api.AllPrefix + "/messages/search", jsonAPI, make(slots, maxSearches)},
		{api.AllPrefix + "/messages/export", jsonAPI, make(slots, maxSearches)},
		{api.AllPrefix, jsonAPI, make(slots, maxOfAll)},
		{api.AtPrefix, jsonAPI, make(slots, maxForwarded)},
		{api.Prefix + allbrokers.RosterPath, jsonAPI, make(slots, maxRosters)},
		{api.Prefix + allbrokers.DescribePath, jsonAPI, s.queries},
		{api.Prefix, jsonAPI, nil},
		{metrics.Path, sync.OnceValue(func() http.Handler { return metrics.New(subject) }),
			make(slots, maxScrapes)},
		{jolokia.Prefix, sync.OnceValue(func() http.Handler {
			beans := mbean.NewServer(subject, mbean.Options{Log: o.Log, Domain: o.JMXDomain})
			return jolokia.New(beans, o.JolokiaPolicy)
		}), make(slots, maxJolokia)},
		{classic.XMLPrefix, activeMQ, nil},
		{classic.MessagePrefix, activeMQ, make(slots, maxStreams)},
		{control.Prefix + control.PingPath, commands, reports},
		{control.Prefix + control.ReportPath, commands, reports},
		{control.Prefix, commands, nil},
		{"", sync.OnceValue(console.New), make(slots, maxConnections)},
	}
	return s
}

func (s *site) serve(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithCancel(control.WithOrigin(r.Context(), s.origin))
	defer cancel()
	defer context.AfterFunc(s.ctx, cancel)()
	if s.master.serve(w, r.WithContext(ctx)) {
		return
	}
	if isAboutOthers(r.URL.Path) {
		ctx = s.withNetwork(ctx)
	}
	// Not a ServeMux, which redirects paths with "//": Jolokia has destinations in its paths.
	for _, m := range s.mounts {
		if rest, ok := strings.CutPrefix(r.URL.Path, m.path); !ok || rest != "" && rest[0] != '/' {
			continue
		}
		release := s.admit(ctx, m, r)
		if release == nil {
			writeBusy(w)
			return
		}
		defer release()
		m.handler().ServeHTTP(w, r.WithContext(ctx))
		return
	}
	api.WriteProblem(w, http.StatusNotFound, "no such path")
}

func writeBusy(w http.ResponseWriter) {
	w.Header().Set("Retry-After", "1")
	api.WriteProblem(w, http.StatusServiceUnavailable, "too many requests of this kind are running;"+
		" try again later")
}

// admit takes a slot for a request. It returns the function that frees the slot, or nil.
func (s *site) admit(ctx context.Context, m mount, r *http.Request) (release func()) {
	switch {
	case r.Method == http.MethodPost && m.path == classic.MessagePrefix:
		// The body is not read before there is a slot, so only the URL can name the destination.
		return s.sends.take(ctx, r.URL.Path+"?"+r.URL.Query().Get("destination"))
	case m.slots != nil:
		return takeSlot(ctx, m.slots, nil)
	case r.Method == http.MethodGet && strings.HasPrefix(r.URL.Path, api.Prefix+"/messages"):
		return takeSlot(ctx, s.browses, nil)
	case r.Method == http.MethodGet:
		return takeSlot(ctx, s.queries, nil)
	}
	return takeSlot(ctx, s.commands, nil)
}

// slots holds one element for each running request.
type slots chan struct{}

// take waits up to slotWait for a free slot.
func (p slots) take(ctx context.Context) bool { return takeSlot(ctx, p, nil) != nil }

// takeSlot waits up to slotWait for a free slot in a or in b, which may be nil. It returns the
// function that frees the slot, or nil.
func takeSlot(ctx context.Context, a, b slots) (release func()) {
	select {
	case a <- struct{}{}:
		return func() { <-a }
	case b <- struct{}{}:
		return func() { <-b }
	case <-time.After(slotWait):
	case <-ctx.Done():
	}
	return nil
}

// sendSlots are the slots of sends. Those that wait for one full queue can take all shared slots,
// so each destination also has one of its own.
type sendSlots struct {
	shared slots

	mu  sync.Mutex
	own map[string]*ownSlot // of the destinations that have requests
}

type ownSlot struct {
	slot     slots
	requests int // that run or wait
}

// take is takeSlot for a send to a destination.
func (p *sendSlots) take(ctx context.Context, destination string) (release func()) {
	own := p.join(destination)
	if own == nil {
		return takeSlot(ctx, p.shared, nil)
	}
	free := takeSlot(ctx, p.shared, own.slot)
	if free == nil {
		p.leave(destination, own)
		return nil
	}
	return func() {
		free()
		p.leave(destination, own)
	}
}

// join returns a destination's slot, or nil if maxOwnSlots others have one.
func (p *sendSlots) join(destination string) *ownSlot {
	p.mu.Lock()
	defer p.mu.Unlock()
	own := p.own[destination]
	if own == nil {
		if len(p.own) == maxOwnSlots {
			return nil
		}
		own = &ownSlot{slot: make(slots, 1)}
		p.own[destination] = own
	}
	own.requests++
	return own
}

func (p *sendSlots) leave(destination string, own *ownSlot) {
	p.mu.Lock()
	defer p.mu.Unlock()
	own.requests--
	if own.requests == 0 {
		delete(p.own, destination)
	}
}

// withoutNewConnectors keeps a request from making the broker connect to an address of its choice.
type withoutNewConnectors struct{ operate.Subject }

// MemberEvents implements operate.MemberLog. Only a slave has any.
func (s withoutNewConnectors) MemberEvents() manage.List[operate.Event] {
	if slave, isSlave := s.Subject.(operate.MemberLog); isSlave {
		return slave.MemberEvents()
	}
	return manage.List[operate.Event]{}
}

// Operations implements operate.Subject.
func (s withoutNewConnectors) Operations() (operate.Operations, error) {
	ops, err := s.Subject.Operations()
	if err != nil {
		return nil, err
	}
	return existingConnectorsOnly{ops}, nil
}

// Recover implements operate.Recoverer.
func (s withoutNewConnectors) Recover(ctx context.Context, founder string) error {
	return operate.Recover(ctx, s.Subject, founder)
}

type existingConnectorsOnly struct{ operate.Operations }

// ChangeConnector implements operate.Changes.
func (o existingConnectorsOnly) ChangeConnector(ctx context.Context, action, target string,
) ([]string, error) {
	if action == manage.AddConnector {
		return nil, message.Errorf(message.Denied, "a connector cannot be added over HTTP; run hopwire"+
			" connector add on the broker's machine")
	}
	return o.Operations.ChangeConnector(ctx, action, target)
}
