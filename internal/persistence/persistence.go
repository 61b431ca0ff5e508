// Package persistence opens the store that a configuration selects. It defines the [Opener] that
// every kind of store provides, and has those of the disk, replicated, database and memory
// stores.
package persistence

import (
	"context"
	"log/slog"
	"net"

	"hopwire/internal/base/memlimit"
	"hopwire/internal/config"
	"hopwire/internal/domain/message"
	"hopwire/internal/netio/tlsconfig"
	"hopwire/internal/netio/transport"
	"hopwire/internal/persistence/kahadb"
	"hopwire/internal/store"
	"hopwire/internal/store/disk"
	"hopwire/internal/store/mem"
	"hopwire/internal/store/replicated"
	"hopwire/internal/store/replicated/member"
)

// Opener opens a broker's store. If another broker holds the store, it calls Params.OnWait and
// blocks until it gets the store or ctx ends. ctx applies only to the opening.
type Opener func(ctx context.Context, p Params) (store.Store, error)

// stores maps a persistence adapter to its store.
var stores = map[config.Adapter]Opener{
	config.KahaDB:        Disk,
	config.MemoryAdapter: Memory,
	config.JDBC:          Database,
	config.Replicated:    Replicated,
}

// OpenerOf returns the opener for a persistence adapter.
func OpenerOf(a config.Adapter) (Opener, error) {
	open, ok := stores[a]
	if !ok {
		return nil, message.Errorf(message.NotFound, "the persistence adapter %s is not supported", a)
	}
	return open, nil
}

// Params are the inputs of an Opener. The callbacks may be called on any goroutine.
type Params struct {
	Config       *config.Persistence
	Dir          string // Config.Directory as an absolute path
	LimitBytes   int64  // storeUsage; 0 is no limit
	MaxOpenFiles int    // 0 selects the store's default
	NoWait       bool   // fail if the store is in use, instead of waiting as a slave
	Log          *slog.Logger
	// KahaDB is ActiveMQ's data, which a new disk store imports. DeleteAll
	// (deleteAllMessagesOnStartup) limits that to the scheduled messages.
	KahaDB    kahadb.Source
	DeleteAll bool
	// Offline opens the store for a backup or a restore. ActiveMQ's data is left alone, and a member
	// does not contact its group.
	Offline bool
	Version string           // of Hopwire, which a member tells the others
	Keys    tlsconfig.Source // for a member with ssl://

	// OnWait reports that the broker waits as a slave. line names the store and its holder.
	OnWait func(line string)
	// OnUnreachable reports that the broker waits for its database. It may be nil.
	OnUnreachable func(line string)
	// OnFull reports that the store has run out of space, while it opens or later.
	OnFull func(line string)
	// OnSpace reports that its writes go on. It may be nil.
	OnSpace func()
	// OnFatal reports a failure after which the store cannot continue. It stops the broker.
	OnFatal func(error)
	// OnLease reports that a store.Leased has renewed its lease.
	OnLease func()
	// OnGroup reports a member's view of its group, ten times a second until the store is closed. It
	// must return quickly, and may be nil.
	OnGroup func(*member.Status)
	// Readiness and OnMember are the Readiness and OnStart of replicated.Options.
	Readiness func() *member.Readiness
	OnMember  func(replicated.Recoverer)
	// OnPort reports that a member has opened its port. OnCommands and OnClient get the connections
	// that another member has made with its MemberDialer; see peer.Options. All may be nil.
	OnPort     func(MemberDialer)
	OnCommands func(from string, c net.Conn)
	OnClient   func(ctx context.Context, from string, c *transport.Conn)
}

// Disk opens Hopwire's own store, which takes the place of KahaDB.
func Disk(ctx context.Context, p Params) (store.Store, error) {
	st, err := disk.Open(ctx, diskOptions(ctx, p))
	if err != nil {
		return nil, err
	}
	return st, nil
}

func diskOptions(ctx context.Context, p Params) disk.Options {
	return disk.Options{
		Dir: p.Dir, LimitBytes: p.LimitBytes, MaxOpenFiles: p.MaxOpenFiles, NoWait: p.NoWait,
		LockKeepAlive: p.Config.LockKeepAlive, Shrink: memlimit.Available().Shrink(),
		ChecksNetworkLock: !p.Config.HasLockKeepAlive,
		OnWait:            p.OnWait, OnFull: p.OnFull, OnFatal: p.OnFatal,
		Prepare: func() error { return importKahaDB(ctx, p) },
		OnSpace: func() {
			p.Log.Warn("the store has space again")
			if p.OnSpace != nil {
				p.OnSpace()
			}
		},
		OnWarning: func(line string) { p.Log.Warn(line) },
	}
}

// Memory opens an empty store that lasts as long as the broker.
func Memory(context.Context, Params) (store.Store, error) { return mem.New(), nil }
