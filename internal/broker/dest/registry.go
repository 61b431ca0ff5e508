package dest

import (
	"cmp"
	"iter"
	"slices"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/broker/access"
	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/core"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/journal"
	"hopwire/internal/broker/lists"
	"hopwire/internal/broker/nameindex"
	"hopwire/internal/broker/recovery"
	"hopwire/internal/broker/usage"
	"hopwire/internal/broker/virtual"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
	"hopwire/internal/store"
)

// Config configures a Registry. A limit of 0 means no limit.
type Config struct {
	Policies         *policy.Map
	Virtual          policy.Virtual
	MemoryLimitBytes int64
	StoreFilters     []policy.StoreFilter
	// ResidentBytes is the memory use at which durable messages are evicted, if it is lower than
	// their share of MemoryLimitBytes.
	ResidentBytes  int64
	TempStore      TempStorage // nil keeps non-persistent messages in memory
	TempLimitBytes int64
	// GuardTemps lets only the owner of a temporary destination consume from it.
	GuardTemps bool
	// HasLogins lets only the user who has created a temporary destination consume from it.
	HasLogins bool
	// A durable subscription that has been offline for OfflineTimeout is removed by a check that runs
	// every OfflineCheck. Both must be positive for that.
	OfflineTimeout, OfflineCheck time.Duration
	// MissingRereads is how often, a second apart, a queue reads again before it writes off stored
	// messages that it cannot find. A database may show them later.
	MissingRereads int
	// With StoresQueuesFirst, a queue's clients receive a persistent message only when it is durable.
	// StoresTopicsFirst is the same for durable subscribers.
	StoresQueuesFirst, StoresTopicsFirst bool
	// MinIndexed replaces defaultMinIndexed, unless it is 0.
	MinIndexed int64

	// The results of ReadCachedSelectors and ReadNetworkDurables.
	CachedSelectors virtual.Cache
	NetworkDurables map[store.DestID]network.DurableMetadata
}

// Registry holds the destinations of one broker.
type Registry struct {
	Events Events
	Memory *usage.Usage // of the whole broker
	Temp   TempStore
	// GroupsHaveOwners means that message groups have one owner in the network even without
	// roamingClients or a networkGroupLease. Package network/groups sets it.
	GroupsHaveOwners bool

	rt      *core.Runtime
	cfg     Config
	journal *journal.Journal
	hooks   Hooks

	// owed has the topics whose paged-out retained messages are still to be given to subscribers, and
	// feeds the queues and durable subscriptions that have yet to get any retained message.
	owed  map[*Destination]*owedMessages
	feeds map[*Destination]*queueFeed

	byName map[message.Destination]*Destination
	last   *Destination   // the latest result of Find; one message causes several lookups
	order  []*Destination // by id, including the queues of durable subscriptions
	// names has the destinations of byName. It is nil until a wildcard needs it.
	names     *nameindex.Index[*Destination]
	temporary []*Destination
	dirty     []*Destination // queues that wait for a dispatch pass
	// firstSeq is the first sequence of a new queue. It is above the sequences of all removed queues,
	// so that a stale reference cannot match an entry of a new queue with the same name.
	firstSeq uint64
	undated  lists.FIFO[*Destination] // queues that wait for ReadOldest

	sharedQuotas map[*policy.StoreFilter]*Quota
	quotaMembers int // the sum over all quotas

	durables      durables
	virtual       virtualState
	temps         temps
	eviction      eviction
	archives      archives
	recoveryBytes int64                  // kept by topics for retroactive consumers
	indexBytes    int64                  // of the queues' indexes
	indexed       map[*Destination]int64 // the queues with indexes, and their parts of indexBytes
	stamp         int64                  // see Seniority
	comparisons   int64                  // see Stats
	expiring      bool                   // an expiry scan is running
	expiryTimer   loop.Timer

	handlers    []MessageHandler
	deadLetters []DeadLetterHandler
	attachments int
}

// New creates an empty registry. Call SetHooks, Restore and Start next, in this order.
func New(rt *core.Runtime, j *journal.Journal, c Config) *Registry {
	r := &Registry{rt: rt, cfg: c, journal: j,
		Memory:   usage.New(nil, c.MemoryLimitBytes),
		byName:   map[message.Destination]*Destination{},
		durables: newDurables(),
		virtual:  virtualState{table: virtual.New(c.Virtual)},
		temps:    temps{owned: map[*conn.Conn][]*Destination{}, creators: newCreators()},
		eviction: newEviction(c.MemoryLimitBytes, c.ResidentBytes),

		sharedQuotas: map[*policy.StoreFilter]*Quota{},
	}
	r.Temp = newTempStore(r)
	r.archives.r = r
	r.Events.Dispatched.Add(r.countEnqueueTime)
	return r
}

// SetMemoryLimit changes memoryUsage, and with it the levels at which messages leave memory.
func (r *Registry) SetMemoryLimit(bytes int64) {
	r.cfg.MemoryLimitBytes = bytes
	r.Memory.SetLimit(bytes)
	r.setEvictionTarget()
	r.ForceEviction()
	r.Temp.target, r.Temp.next = newTempStore(r).target, 0
}

// SetHooks connects the registry to the packages above it.
func (r *Registry) SetHooks(h Hooks) { r.hooks = h }

// AddMessageHandler registers a handler behind the existing ones.
func (r *Registry) AddMessageHandler(h MessageHandler) { r.handlers = append(r.handlers, h) }

// AddDeadLetterHandler registers a handler behind the existing ones.
func (r *Registry) AddDeadLetterHandler(h DeadLetterHandler) {
	r.deadLetters = append(r.deadLetters, h)
}

// Restore creates the destinations that the store has. It returns the headers without those of
// superseded destinations. expired reports whether a peer's forwarding marks can be dropped.
func (r *Registry) Restore(headers []store.Header,
	expired func(message.BrokerID) bool) []store.Header {
	headers = r.dropSuperseded(headers)
	for i := range headers {
		h := &headers[i]
		r.journal.SkipID(h.ID)
		switch _, isKept := h.KeptOf(); {
		case h.Prepared != nil: // package txn restores these
		case isKept: // restoreArchives needs their queues
		case h.Destination.IsTemp(): // its owner is gone
			r.journal.DropDestination(h.ID)
		case h.Subscription != nil:
			r.journal.Restore(&r.restoreDurable(h).Dest.State, h, expired)
		default:
			r.journal.Restore(&r.register(h.Destination, h.ID).State, h, expired)
		}
	}
	r.restoreArchives(headers)
	r.durables.earlierRuns = uint64(r.rt.Sequence())
	return headers
}

// dropSuperseded keeps the newest header of each name and reports the others. Only a repair by an
// old version can leave two.
func (r *Registry) dropSuperseded(headers []store.Header) []store.Header {
	older := store.Older(slices.Values(headers))
	if len(older) == 0 {
		return headers
	}
	var out []store.Header
	for i := range headers {
		h := &headers[i]
		if !older[h.ID] {
			out = append(out, *h)
			continue
		}
		r.journal.SkipID(h.ID)
		r.rt.Counts.Reasons[message.Unreadable] += h.Count
		r.rt.Emit(event.Event{Kind: event.StoreProblem, Reason: message.Unreadable,
			Dest: h.Destination, Count: h.Count,
			Text: "the store has two destinations with this name, and the messages of the older one" +
				" are not delivered; stop the broker when convenient and run hopwire repair FILE, which" +
				" keeps the newer one"})
	}
	return out
}

// Start creates the predeclared destinations and starts the periodic tasks.
func (r *Registry) Start(predeclared []message.Destination) {
	r.UpdateScopes()
	r.holdLogsOutOfScope()
	r.createSubscribedTopics()
	for _, name := range predeclared {
		r.Get(name).Expected = true
	}
	r.restoreSelectors()
	r.scheduleExpiry()
	r.scheduleOfflineCheck()
	r.archives.start()
}

// Policies returns the destination policies.
func (r *Registry) Policies() *policy.Map { return r.cfg.Policies }

// SetPolicies replaces the policies, after each destination has been given its new entry.
func (r *Registry) SetPolicies(m *policy.Map) {
	r.cfg.Policies = m
	r.expiryTimer.Stop()
	r.scheduleExpiry()
	r.Events.PoliciesChanged.Notify(m)
}

// Find returns the destination with that name, or nil.
func (r *Registry) Find(name message.Destination) *Destination {
	if d := r.last; d != nil && d.Name == name {
		return d
	}
	d := r.byName[name]
	if d != nil {
		r.last = d
	}
	return d
}

// Exists reports whether there is a destination with that name.
func (r *Registry) Exists(name message.Destination) bool { return r.Find(name) != nil }

// Get returns the named destination and creates it if necessary, without checking permissions.
func (r *Registry) Get(name message.Destination) *Destination {
	if d := r.Find(name); d != nil {
		return d
	}
	return r.Create(name)
}

// Use is Get on behalf of a connection, which must be allowed to create the destination.
func (r *Registry) Use(c *conn.Conn, name message.Destination) (*Destination, error) {
	if err := r.CheckUse(c, name); err != nil {
		return nil, err
	}
	if name.IsTemp() && !r.Exists(name) {
		if err := r.AddTemp(c, name); err != nil {
			return nil, err
		}
	}
	return r.Get(name), nil
}

// CheckUse returns the error that Use would return.
func (r *Registry) CheckUse(c *conn.Conn, name message.Destination) error {
	switch {
	case !name.IsTemp() || r.Exists(name):
		return c.Permissions.CheckAutoCreate(name)
	case name.TempOwner() != c.ID:
		return r.CheckReachable(name)
	}
	return c.Permissions.Check(access.Create, name)
}

// Create creates a destination that does not exist.
func (r *Registry) Create(name message.Destination) *Destination {
	return r.create(name, Ownership{})
}

// CreateTemp creates a temporary destination that does not exist. route is set for a remote one.
// creator counts only if the user of the connection in the name is not known already.
func (r *Registry) CreateTemp(name message.Destination, creator network.User,
	route OwnerRoute) *Destination {
	return r.create(name, Ownership{OwnerRoute: route, Creator: creator})
}

func (r *Registry) create(name message.Destination, o Ownership) *Destination {
	if name.IsTemp() {
		o.Creator = cmp.Or(r.CreatorOf(name), o.Creator)
	}
	d := r.register(name, r.journal.NewID())
	d.Temp.Creator = o.Creator
	d.SetOwnerRoute(o.OwnerRoute)
	if name.Kind == message.Queue && r.rt.Persistent {
		r.journal.Touch(&d.State)
	}
	r.Events.Created.Notify(d)
	r.rt.Emit(event.Event{Kind: event.DestinationAdded, Dest: name})
	d.Temp.AwaitsSubscriber = name.Kind == message.TempTopic && len(o.Path) > 0 &&
		len(d.Bridges) == 0
	if name.IsTemp() && !d.Temp.AwaitsSubscriber {
		r.hooks.Flow.TempReady(name)
	}
	return d
}

// register adds a destination without notifying anybody.
func (r *Registry) register(name message.Destination, id store.DestID) *Destination {
	d := r.newDestination(name, id, r.cfg.Policies.Find(name))
	if name.IsQueue() {
		d.createQueue(r.firstSeq)
	}
	r.byName[name] = d
	if r.names != nil {
		nameindex.Add(r.names, name, d)
	}
	r.joinVirtual(d)
	d.joinQuotas()
	r.order = append(r.order, d)
	if name.IsTemp() {
		r.temporary = append(r.temporary, d)
	}
	if name.IsTopic() && recovery.Keeps(d.Policy.Recovery) {
		d.recovery = recovery.New(d.Policy.Recovery)
	}
	if name.Kind == message.Topic {
		r.durables.join(d)
	}
	return d
}

func (r *Registry) newDestination(name message.Destination, id store.DestID,
	p *policy.Entry) *Destination {
	return &Destination{ID: id, Name: name, r: r, Policy: p,
		Usage: usage.New(r.Memory, p.Memory.LimitBytes), Reasons: map[message.Reason]int64{}}
}

// All returns the destinations by id, including the queues of durable subscriptions. Clone the
// slice before creating or removing any.
func (r *Registry) All() []*Destination { return r.order }

// Temps returns the temporary destinations among All.
func (r *Registry) Temps() []*Destination { return r.temporary }

// From returns the part of All whose ids are at least id. Work that is done in slices uses it to
// resume.
func (r *Registry) From(id store.DestID) []*Destination { return r.order[r.index(id):] }

func (r *Registry) index(id store.DestID) int {
	i, _ := slices.BinarySearchFunc(r.order, id, func(d *Destination, id store.DestID) int {
		return cmp.Compare(d.ID, id)
	})
	return i
}

// ByID returns the destination with that id, or nil.
func (r *Registry) ByID(id store.DestID) *Destination {
	if rest := r.From(id); len(rest) > 0 && rest[0].ID == id {
		return rest[0]
	}
	return nil
}

// Named iterates over All without the queues of durable subscriptions.
func (r *Registry) Named() iter.Seq[*Destination] {
	return func(yield func(*Destination) bool) {
		for _, d := range r.order {
			if d.Durable == nil && !yield(d) {
				return
			}
		}
	}
}

// Candidates returns, by id, the destinations that some wildcards or names may match. The caller
// must check each.
func (r *Registry) Candidates(patterns ...message.Destination) []*Destination {
	if len(patterns) == 0 {
		return nil
	}
	if r.names == nil {
		r.names = &nameindex.Index[*Destination]{}
		for _, d := range r.byName {
			nameindex.Add(r.names, d.Name, d)
		}
	}
	return nameindex.Overlapping(r.names, patterns...)
}

// CountReason counts a reason for the broker and, if it exists, for the named destination.
func (r *Registry) CountReason(name message.Destination, reason message.Reason) {
	r.rt.Count(reason)
	if d := r.Find(name); d != nil {
		d.Reasons[reason]++
	}
}

// NotFound returns the error for an operator's command on a destination that does not exist.
func (r *Registry) NotFound(name message.Destination) error {
	more := ""
	if name.IsPattern() {
		more = " with exactly that name: this command takes one destination and does not expand" +
			" wildcards"
	}
	return message.Errorf(message.NotFound, "broker %s has no %s%s", r.rt.Name, name, more)
}

// Stats are the sizes of a registry's tables, and the work that they have caused.
type Stats struct {
	Named            int // destinations that Find returns
	AwaitingDispatch int // queues that have asked for a dispatch pass
	TempOwners       int // connections that own temporary destinations
	// Comparisons counts how often a wildcard was compared with a name, or a durable subscription
	// with a message. It shows whether the indexes work.
	Comparisons int64
}

// Stats returns the current sizes.
func (r *Registry) Stats() Stats {
	return Stats{len(r.byName), len(r.dirty), len(r.temps.owned), r.comparisons}
}
