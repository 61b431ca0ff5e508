package openwire

import (
	"io"
	"net"
	"testing"
	"time"

	"hopwire/internal/broker"
	"hopwire/openwire"
	"hopwire/test/kit/must"
	"hopwire/test/kit/openwireraw"
	"hopwire/test/kit/wait"
)

func TestAWaitingLoginEndsWhenItsClientClosesAfterKeepAlives(t *testing.T) {
	auth := &slowAuthenticator{make(chan struct{}, 1), make(chan error)}
	h := newTestBroker(t, "?connectionTimeout=3600000",
		func(o *broker.Options) { o.Authenticator = auth })
	defer close(auth.result)
	c := h.dial(openwireraw.Hello())
	c.Send(&openwire.ConnectionInfo{BaseCommand: base(1, true), ClientID: "slow", UserName: "slow",
		ConnectionID: &openwire.ConnectionId{Value: "slow"}})
	<-auth.started
	c.Send(&openwire.KeepAliveInfo{})
	socket := c.Socket.(*net.TCPConn)
	must.OK(t, socket.CloseWrite())
	must.OK(t, socket.SetDeadline(time.Now().Add(wait.Timeout)))
	must.Get(io.ReadAll(socket))(t)
}
