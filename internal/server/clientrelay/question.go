package clientrelay

import (
	"context"
	"net/netip"
	"sync"

	"hopwire/internal/domain/message"
	"hopwire/internal/netio/transport"
)

// A relayed connection that is silent at the master may still have input at its slave. Before the
// master replaces such a connection, it asks the slave.

// maxQuestions is how many questions a master may have open with one slave. It leaves room for the
// replication among the handshakes that the slave's member port allows.
const maxQuestions = 16

// clientKey identifies a client among those of one slave.
type clientKey struct {
	connector string
	address   netip.AddrPort
}

func (in *introduction) key() clientKey { return clientKey{in.Connector, in.Address} }

// splicedClients are the clients that a slave is relaying.
type splicedClients struct {
	mu    sync.Mutex
	byKey map[clientKey]*transport.Conn
}

// add enters a client, and returns the function that removes it.
func (s *splicedClients) add(key clientKey, client *transport.Conn) (remove func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.byKey == nil {
		s.byKey = map[clientKey]*transport.Conn{}
	}
	s.byKey[key] = client
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.byKey[key] == client { // or a new connection has the same port
			delete(s.byKey, key)
		}
	}
}

// answer returns the slave's answer to a question about a client.
func (s *splicedClients) answer(key clientKey) verdict {
	s.mu.Lock()
	client := s.byKey[key]
	s.mu.Unlock()
	if client == nil {
		return noInput
	}
	switch in := client.Inflow(); {
	case in.Ended:
		return inputEnded
	case in.Pending:
		return inputPending
	}
	return noInput
}

// ask asks a slave about the input of a client. A slave that the master stops hearing, or that does
// not answer within introductionTimeout, counts as having no input.
func (m *Master) ask(ctx context.Context, slave *heardSlave, about clientKey) message.Inflow {
	ctx, cancel := context.WithTimeout(ctx, introductionTimeout)
	defer cancel()
	defer context.AfterFunc(slave.ctx, cancel)()
	select {
	case slave.questions <- struct{}{}:
		defer func() { <-slave.questions }()
	case <-ctx.Done():
		return message.Inflow{}
	}
	c, err := m.own.opts.Dial(ctx, slave.address, false)
	if err != nil {
		return message.Inflow{}
	}
	context.AfterFunc(ctx, func() { c.Close() })
	question := &introduction{Connector: about.connector, Address: about.address, Question: true}
	answer, _ := question.exchange(c) // after an error, the answer is refused
	return message.Inflow{Pending: answer == inputPending, Ended: answer == inputEnded}
}
