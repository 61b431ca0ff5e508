package clientrelay

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/netio/tlsconfig"
	"hopwire/internal/netio/transport"
	"hopwire/internal/store/replicated/member"
)

// startWait is how long a master that does not serve yet, or not any more, holds back tryAgain. Its
// slaves would otherwise keep it busy with handshakes.
const startWait = time.Second

// Front is a transport connector of a running broker. front.Listener implements it.
type Front interface {
	// Adopt is transport.Listener.Adopt.
	Adopt(ctx context.Context, c *transport.Conn, from transport.Origin) error
	// Serve starts the session of a connection that the connector has admitted.
	Serve(c *transport.Conn)
	// HandshakeFailed records a failed TLS handshake.
	HandshakeFailed(remote string, f *tlsconfig.Failure)
}

// Master takes the clients that slaves relay. It is safe for concurrent use.
type Master struct {
	own      *Slave // of the same member
	warnings warnings
	opened   chan struct{} // closed by Open

	mu     sync.Mutex
	fronts map[string]Front // by Connector.Key; nil while the broker does not serve
	slaves map[string]*heardSlave
}

// heardSlave is a member of the group, for as long as it is heard.
type heardSlave struct {
	ctx  context.Context //nolint:containedctx // its end closes the member's clients
	lose context.CancelFunc

	address   string
	questions chan struct{} // has an element for each open question
}

// NewMaster returns a Master that admits no client before Open. own is the same member's Slave.
func NewMaster(own *Slave) *Master {
	return &Master{own: own, warnings: warnings{log: own.opts.Log}, opened: make(chan struct{}),
		slaves: map[string]*heardSlave{}}
}

// Open begins to admit clients to these connectors, which are listed by Connector.Key.
func (m *Master) Open(fronts map[string]Front) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.fronts = fronts
	close(m.opened)
}

// Close makes further clients wait for the next master. Open connections continue.
func (m *Master) Close() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.fronts = nil
}

// Follow takes the member's view of its group. It closes the clients of a slave that is silent or
// was removed: those without heartbeats would keep their messages and client ids for ever.
func (m *Master) Follow(view *member.Status) {
	var heard []string
	for _, x := range view.Members {
		if x.Condition != member.Unreachable && x.Condition != member.OtherData {
			heard = append(heard, x.Address)
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for address, s := range m.slaves {
		if !slices.Contains(heard, address) {
			time.AfterFunc(0, s.lose) // it may have thousands, and the caller sends the heartbeats
			delete(m.slaves, address)
		}
	}
	for _, address := range heard {
		if m.slaves[address] == nil {
			s := &heardSlave{address: address, questions: make(chan struct{}, maxQuestions)}
			s.ctx, s.lose = context.WithCancel(context.Background())
			m.slaves[address] = s
		}
	}
}

// Serve takes over a connection on which a slave has proved that it has the group's token. It
// returns when the client has a session or is refused, or ctx has ended.
func (m *Master) Serve(ctx context.Context, slave string, c *transport.Conn) {
	ctx, cancel := context.WithTimeout(ctx, introductionTimeout)
	defer cancel()
	unwatch := context.AfterFunc(ctx, func() { c.Close() })
	in, err := readIntroduction(c)
	if !unwatch() {
		return
	}
	var to Front
	answer := refused
	switch {
	case err == nil && in.Question: // the roles are reversed: this member is the slave
		answer = m.own.spliced.answer(in.key())
	case err == nil:
		to, answer = m.admit(ctx, slave, c, in)
	case errors.Is(err, errInvalid):
		m.warnings.notRelayed(slave, err)
	}
	if c.WriteAll([]byte{byte(answer)}) != nil || answer != admitted {
		c.Close()
		return
	}
	to.Serve(c)
}

func (m *Master) admit(ctx context.Context, slave string, c *transport.Conn, in *introduction,
) (Front, verdict) {
	wait, cancel := context.WithTimeout(ctx, startWait)
	defer cancel()
	select {
	case <-m.opened:
	case <-wait.Done():
	}
	m.mu.Lock()
	fronts, from := m.fronts, m.slaves[slave]
	m.mu.Unlock()
	to := fronts[in.Connector]
	switch {
	case fronts == nil:
		<-wait.Done()
		return nil, tryAgain
	case from == nil:
		return nil, tryAgain
	case to == nil:
		return nil, noConnector
	case in.Failure != "":
		to.HandshakeFailed("tcp://"+in.Address.String(),
			&tlsconfig.Failure{Reason: "at member " + slave + ": " + in.Failure})
		return nil, refused
	}
	origin, err := in.origin(slave)
	key := in.key()
	origin.Inflow = func(ctx context.Context) message.Inflow { return m.ask(ctx, from, key) }
	if err == nil {
		err = to.Adopt(from.ctx, c, origin)
	}
	if err == nil {
		return to, admitted
	}
	if !errors.Is(err, transport.ErrNotAdmitted) {
		m.warnings.notRelayed(slave, err)
	}
	return nil, refused
}
