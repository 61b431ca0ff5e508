package operate

import (
	"context"

	"hopwire/internal/broker/inspect"
	"hopwire/internal/manage"
)

// MBeans are the requests that only ActiveMQ's MBeans need. A scrape makes its queries once for
// each MBean, so their cost does not grow with the broker. Its changes follow the rules of Changes.
type MBeans interface {
	// Endpoints returns some of the connections, consumers, producers and durable subscriptions.
	Endpoints(ctx context.Context, q EndpointQuery) (*Endpoints, error)
	// TempUsage returns the usage of the temp store.
	TempUsage(ctx context.Context) (*TempSpace, error)
	// CreateDurable creates a durable subscription. It replaces an offline one with the same name and
	// another topic or selector.
	CreateDurable(ctx context.Context, clientID, name, topic, selector string) error
	// SetTransportConnector opens a transport connector's port, or closes the port and its
	// connections until the broker's next start.
	SetTransportConnector(ctx context.Context, name string, isOpen bool) error
	// IsTransportConnectorOpen reports whether a transport connector accepts connections.
	IsTransportConnectorOpen(name string) bool
	// UnstartedTransportConnectors returns those with autoStart="false" that have never been opened.
	UnstartedTransportConnectors() []manage.Connector
}

// EndpointQuery selects the result of MBeans.Endpoints.
type EndpointQuery = inspect.EndpointQuery

// The values of EndpointQuery.Part.
const (
	NoEndpoints = inspect.NoEndpoints
	OneEndpoint = inspect.OneEndpoint
	OneDurable  = inspect.OneDurable
)

// DurableCounts is a durable subscription with its counters.
type DurableCounts = inspect.DurableCounts

// Endpoints is the result of an EndpointQuery. The counts of a Connection cover only the endpoints
// in the result.
type Endpoints struct {
	Clients
	Durables []DurableCounts
}

// TempSpace is the disk space of the temp store. A limit of 0 is none.
type TempSpace struct{ UsedBytes, LimitBytes int64 }
