package clientrelay

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"hopwire/internal/base/rungroup"
	"hopwire/internal/netio/transport"
	"hopwire/internal/store/replicated/member"
)

const (
	// minElectionLimit is the least value of Slave.electionLimit.
	minElectionLimit = 10 * time.Second
	// stallLimit is how long the ports stay open after the link to the master has stalled. If the
	// fault is the master's, it gives way within that time. Clients that all slaves had refused
	// meanwhile would be in a long back-off when the next master starts.
	stallLimit = 5 * time.Second
	// maxDials is how many connections all slaves together may be opening to the master. It is half of
	// the handshakes that the member port allows, so that those of the replication find a place.
	maxDials = 32
)

// The reasons for which a slave refuses clients. Anybody can read them.
const (
	noMaster      = "waiting for a master"
	masterRefuses = "the master takes no relayed clients"
	notHeard      = "the master does not hear this member"
	linkStalls    = "large packets do not pass between this member and the master"
	portClosed    = "a transport connector cannot be opened"
)

// Options configure a Slave.
type Options struct {
	Connectors []Connector
	// Dial connects to the Master of another member. With secret, the connection is encrypted.
	Dial func(ctx context.Context, to string, secret bool) (*transport.Conn, error)
	// ElectionTimeout is how long the master may be silent.
	ElectionTimeout time.Duration
	Log             *slog.Logger
}

// Slave takes clients while its member is not the master. It is safe for concurrent use.
type Slave struct {
	opts     Options
	group    *rungroup.Group
	warnings warnings
	view     atomic.Pointer[member.Status]
	viewed   chan struct{} // signals a new view
	route    atomic.Pointer[route]
	spliced  splicedClients

	mu         sync.Mutex
	ports      []*port
	refusal    string    // why the ports are closed, or ""
	lastMaster time.Time // when the view last had one
	// lastSoundLink is when the view last had no MasterLinkStalls.
	lastSoundLink time.Time
	tookOver      bool
}

// route says where clients go. One that has no master and no fronts makes them wait.
type route struct {
	ctx context.Context //nolint:containedctx // ends when the route is replaced, with its clients
	end context.CancelFunc

	master  string
	dials   chan struct{}    // has an element for each connection that is being opened to master
	fronts  map[string]Front // of this member's own broker
	refuses bool
}

// NewSlave returns a Slave whose ports are closed. The caller must close it.
func NewSlave(o Options) *Slave {
	s := &Slave{opts: o, group: rungroup.New(context.Background()), warnings: warnings{log: o.Log},
		viewed: make(chan struct{}, 1), refusal: noMaster}
	for _, c := range o.Connectors {
		s.ports = append(s.ports, &port{Connector: c})
	}
	s.setRoute(&route{refuses: true})
	s.group.Go("ports of a slave", func(ctx context.Context) error {
		for {
			select {
			case <-s.viewed:
				s.apply(s.view.Load(), time.Now())
			case <-time.After(s.electionLimit()):
				// The member has stopped or hangs, perhaps on its disk, so no master admits its clients.
				s.apply(nil, time.Now())
			case <-ctx.Done():
				return nil
			}
		}
	})
	return s
}

// electionLimit is how long the ports stay open without a master. A slave that is cut off from the
// master alone cannot tell that from an election. The limit has room for a second round of votes.
func (s *Slave) electionLimit() time.Duration {
	return max(minElectionLimit, 4*s.opts.ElectionTimeout)
}

// Follow takes the member's view of its group, at each tick. It never blocks.
func (s *Slave) Follow(view *member.Status) {
	s.view.Store(view)
	select {
	case s.viewed <- struct{}{}:
	default:
	}
}

// apply sets the route and the ports. view is nil if the last one is out of date.
func (s *Slave) apply(view *member.Status, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.tookOver {
		return
	}
	if view == nil {
		s.refuse(noMaster)
		return
	}
	if view.Master != "" {
		s.lastMaster = now
	}
	if !view.MasterLinkStalls {
		s.lastSoundLink = now
	}
	current := s.route.Load().master
	switch problem := view.Problem.Kind; {
	case view.Master == view.Address:
		s.holdClients() // for this member's broker, which is starting
	case view.Electing && now.Sub(s.lastMaster) < s.electionLimit():
		// A master that is still heard may only be late with its lease, and keeps its own clients too.
		if !s.hears(view, current) {
			s.holdClients()
		}
	case view.Master == "", problem != "" && problem != member.Rebuilding:
		s.refuse(noMaster)
	case !view.MasterTakesRelayed:
		s.refuse(masterRefuses)
	case !view.MasterHears:
		s.refuse(notHeard)
	case view.MasterLinkStalls && now.Sub(s.lastSoundLink) < stallLimit:
		s.holdClients()
	case view.MasterLinkStalls:
		s.refuse(linkStalls)
	default:
		if view.Master != current {
			slaves := max(1, len(view.Members)-1)
			s.setRoute(&route{master: view.Master, dials: make(chan struct{}, maxDials/slaves)})
			s.opts.Log.Info("relaying clients", "master", view.Master)
		}
		s.refusal = ""
		s.openPorts(now)
	}
}

func (s *Slave) hears(view *member.Status, address string) bool {
	return slices.ContainsFunc(view.Members, func(x member.Info) bool {
		return x.Address == address && x.Silent < s.opts.ElectionTimeout
	})
}

// holdClients closes the clients of the last master, and makes new ones wait. Ports that are closed
// stay so, because the next master may not take relayed clients.
func (s *Slave) holdClients() {
	if s.route.Load().master != "" {
		s.setRoute(&route{})
	}
}

func (s *Slave) refuse(why string) {
	if s.refusal == why {
		return
	}
	s.refusal = why
	s.closePorts()
	s.setRoute(&route{refuses: true})
	if why == masterRefuses {
		why += "; it needs relayClients"
	}
	s.opts.Log.Info("refusing clients", "why", why)
}

func (s *Slave) setRoute(r *route) {
	r.ctx, r.end = context.WithCancel(s.group.Context())
	if old := s.route.Swap(r); old != nil {
		old.end()
	}
}

// Refusal says why the slave takes no clients, or returns "".
func (s *Slave) Refusal() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	isMissing := func(p *port) bool { return p.Essential && p.listener == nil }
	isOpen := func(p *port) bool { return p.listener != nil }
	switch {
	case s.refusal != "":
		return s.refusal
	case slices.ContainsFunc(s.ports, isMissing), !slices.ContainsFunc(s.ports, isOpen):
		return portClosed
	}
	return ""
}

// TakeOver ends the relaying, because the member has become the master. It returns the open ports
// by Connector.Key. They go on accepting, and their clients wait for ServeLocally.
func (s *Slave) TakeOver() map[string]*transport.Listener {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.tookOver = true
	s.holdClients()
	open := map[string]*transport.Listener{}
	for _, p := range s.ports {
		if p.listener != nil {
			open[p.Key] = p.listener
		}
	}
	return open
}

// ServeLocally gives the clients that wait, and all later ones, to the member's own broker. It must
// follow TakeOver.
func (s *Slave) ServeLocally(fronts map[string]Front) { s.setRoute(&route{fronts: fronts}) }

// Close closes the ports, and the clients that wait or are relayed.
func (s *Slave) Close() {
	s.group.Stop()
	_ = s.group.Wait() // its goroutines return no error
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closePorts()
}
