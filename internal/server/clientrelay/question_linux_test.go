package clientrelay

import (
	"fmt"
	"net"
	"testing"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/netio/transport"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// unread is a Front that reads nothing, so that a client's input stays at the slave.
type unread struct {
	Front
	served chan *transport.Conn
}

func (u unread) Serve(c *transport.Conn) { u.served <- c }

func (p *pair) stopReading() <-chan *transport.Conn {
	u := unread{p.fronts["tcp"], make(chan *transport.Conn, 1)}
	p.master.mu.Lock()
	defer p.master.mu.Unlock()
	p.fronts["tcp"] = u
	return u.served
}

func TestASlaveTellsItsMasterAboutTheInputOfAClient(t *testing.T) {
	p := newPair(t, anyPort)
	served := p.stopReading()
	client := p.dial()
	relayed := <-served
	await := func(want message.Inflow) {
		t.Helper()
		wait.For(t, wait.Timeout, fmt.Sprintf("%+v", want), func() (string, bool) {
			got := relayed.RelayInflow()(t.Context())
			return fmt.Sprintf("%+v", got), got == want
		})
	}
	await(message.Inflow{})
	must.Get(client.Write(make([]byte, 8<<10)))(t)
	await(message.Inflow{Pending: true})
	must.OK(t, client.(*net.TCPConn).CloseWrite())
	await(message.Inflow{Ended: true})
	p.slave.apply(nil, time.Now()) // the slave closes its clients, and forgets them
	await(message.Inflow{})
}
