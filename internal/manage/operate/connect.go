package operate

import (
	"context"
	"errors"
	"net"
	"strings"

	"hopwire/client"
	"hopwire/internal/domain/message"
)

// Connect opens a client's connection to the broker within the process. It passes the broker's
// login and authorization like any other, and each send waits for its confirmation. The
// error has the kind Unavailable if the user has too many connections, or the login cannot be
// checked now.
func Connect(ctx context.Context, broker Changes, options ...client.Option) (*client.Conn, error) {
	// The dialer ignores the address. It needs this context, which has the operator's role.
	dial := func(context.Context, string) (net.Conn, error) { return broker.Dial(ctx) }
	conn, err := client.Dial(ctx, "tcp://localhost:61616?jms.alwaysSyncSend=true",
		append(options, client.WithDialer(dial))...)
	refusal, isRefused := errors.AsType[*client.BrokerError](err)
	switch {
	case !isRefused:
	case strings.HasSuffix(refusal.Class, ".ResourceAllocationException"),
		strings.HasSuffix(refusal.Class, ".JMSException"):
		return nil, message.Errorf(message.Unavailable, "%w", refusal)
	default:
		return nil, refusal // the rest of the error names the address, which is not the broker's
	}
	return conn, err
}
