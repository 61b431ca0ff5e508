package operate

import (
	"context"
	"net"

	"hopwire/client"
)

// Connect opens a client's connection to the broker within the process. It passes the broker's
// login and authorization like any other, and each send waits for its confirmation.
func Connect(ctx context.Context, broker Changes, options ...client.Option) (*client.Conn, error) {
	// The dialer ignores the address. It needs this context, which has the operator's role.
	dial := func(context.Context, string) (net.Conn, error) { return broker.Dial(ctx) }
	return client.Dial(ctx, "tcp://localhost:61616?jms.alwaysSyncSend=true",
		append(options, client.WithDialer(dial))...)
}
