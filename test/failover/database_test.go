package failover

import (
	"testing"
	"time"

	"hopwire/test/interop/broker"
	"hopwire/test/kit/mariadb"
	"hopwire/test/kit/postgres"
)

// server is a database server.
type server interface {
	Start(testing.TB)
	Stop(testing.TB)
	Kill9(testing.TB)
	WaitStreaming(testing.TB)
	Promote(testing.TB)
	Address() string
	Store(lease time.Duration) *broker.Database
}

// dialect is a kind of database server.
type dialect struct {
	name   string
	single func(*testing.T) server
	start  func(*testing.T) (primary, synchronousReplica server)
	follow func(t *testing.T, replica, primary server)
	url    func(hosts string) string
}

var dialects = []dialect{
	{name: "postgresql",
		single: func(t *testing.T) server { return postgres.Start(t) },
		start: func(t *testing.T) (server, server) {
			primary := postgres.Start(t, postgres.Synchronous...)
			return primary, primary.Replica(t)
		},
		follow: func(t *testing.T, replica, primary server) {
			replica.(*postgres.Server).Follow(t, primary.(*postgres.Server))
		},
		url: func(hosts string) string {
			return "jdbc:postgresql://" + hosts + "/" + postgres.Database +
				"?targetServerType=primary&connectTimeout=2"
		}},
	{name: "mysql",
		single: func(t *testing.T) server { return mariadb.Start(t) },
		start: func(t *testing.T) (server, server) {
			primary := mariadb.Start(t, mariadb.Synchronous...)
			return primary, primary.Replica(t)
		},
		follow: func(t *testing.T, replica, primary server) {
			replica.(*mariadb.Server).Follow(t, primary.(*mariadb.Server))
		},
		url: func(hosts string) string {
			return "jdbc:mysql://" + hosts + "/" + mariadb.Database + "?connectTimeout=2000"
		}},
}
