package server

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"sync/atomic"
	"time"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/journal"
	"hopwire/internal/config"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/persistence"
	"hopwire/internal/persistence/backup"
	"hopwire/internal/server/keystores"
	"hopwire/internal/setup/settings"
	"hopwire/internal/store"
	"hopwire/internal/store/disk"
)

// ErrLeaseLost is wrapped by the error of Wait if another broker has taken over the store, or may
// have, unless the broker was asked to stop.
var ErrLeaseLost = store.ErrLeaseLost

// metaBrokerID is the name of the store metadata that holds the broker's id.
const metaBrokerID = backup.MetaBrokerID

// openStore opens the broker's store, waiting as a slave if necessary, and returns it with the
// broker's id.
func (s *Setup) openStore(slave *slave, c *config.Broker, ssl *keystores.Set, fatal func(error),
	renewed func()) (store.Store, message.BrokerID, error) {
	fresh := newBrokerID(time.Now())
	if c.ID != "" {
		fresh = message.BrokerID(c.ID)
	}
	open, err := persistence.OpenerOf(c.Persistence.Adapter())
	if err != nil {
		return nil, "", slave.end(err)
	}
	keys, opened := ssl.ForMember(c)
	defer opened()
	st, err := open(slave.ctx, persistence.Params{Config: &c.Persistence, Dir: s.StoreDirectory(),
		LimitBytes:   settings.StoreLimit(c, disk.Capacity),
		MaxOpenFiles: s.tableFiles(), NoWait: s.options.NoWait,
		KahaDB: settings.KahaDB(c), DeleteAll: c.DeleteAllMessagesOnStartup,
		Log: s.options.Log, OnFull: slave.full, OnSpace: slave.hasSpace, OnFatal: fatal, OnLease: renewed,
		Version: Version, Keys: keys, OnGroup: slave.follow,
		Readiness: slave.readiness.Current, OnMember: slave.setMember,
		OnPort: slave.setDialer, OnCommands: slave.onCommands, OnClient: slave.clients.onClient(),
		OnWait:        func(line string) { slave.wait(manage.WaitsForMaster, line) },
		OnUnreachable: func(line string) { slave.wait(manage.WaitsForDatabase, line) }})
	err = slave.end(err)
	if err != nil {
		return nil, "", err
	}
	if c.Persistence.Memory {
		return st, fresh, nil // it is empty, and keeps nothing for the next start
	}
	if err = s.checkRestored(st); err == nil && c.DeleteAllMessagesOnStartup {
		err = deleteAll(st)
	}
	id := fresh
	if err == nil {
		id, err = keepID(st, fresh, c.ID != "")
	}
	if err != nil {
		if errors.Is(err, ErrRefused) {
			err = fmt.Errorf("%s: %w", c.Pos, err)
		}
		return nil, "", errors.Join(err, st.Close())
	}
	return st, id, nil
}

// databaseOf names the database of a broker's store, or returns "" if it has none.
func databaseOf(c *config.Broker) string {
	if c.Persistence.Adapter() != config.JDBC {
		return ""
	}
	return c.Persistence.Database.String()
}

// keepID returns the broker id that the store has, or stores fresh in a new store or if the id is
// configured. It refuses to change the id of a store with destinations: their duplicate-detection
// records and forward marks depend on how often the broker's own id is in a message's path. Those
// records cannot be listed without knowing their peers, so any destination counts.
func keepID(st store.Store, fresh message.BrokerID, configured bool) (message.BrokerID, error) {
	old, err := st.Meta(metaBrokerID)
	if err != nil {
		return "", err
	}
	if old != nil && !configured {
		return message.BrokerID(old), nil
	}
	if string(old) == string(fresh) {
		return fresh, nil
	}
	if old != nil {
		switch headers, err := st.Headers(); {
		case err != nil:
			return "", err
		case len(headers) > 0:
			return "", fmt.Errorf("%w: brokerId is %s, but the store belongs to %s and has"+
				" destinations (%d): under another id their messages could be delivered twice; restore or"+
				" remove brokerId, or use an empty data directory",
				ErrRefused, fresh, old, len(headers))
		}
	}
	return fresh, st.Apply([]*store.Batch{{Ops: []store.Op{
		{Kind: store.PutMeta, Name: metaBrokerID, Value: []byte(fresh)}}}})
}

// deleteAll removes all destinations and records of a store, for deleteAllMessagesOnStartup.
func deleteAll(st store.Store) error {
	headers, err := st.Headers()
	if err != nil {
		return err
	}
	records, err := store.RecordKeys(st)
	if err != nil || len(headers)+len(records) == 0 {
		return err
	}
	next, err := journal.ReadNextID(st)
	if err != nil {
		return err
	}
	ops := dest.DropAll(headers, next)
	for _, key := range records {
		ops = append(ops, store.Op{Kind: store.DeleteRecord, Name: key})
	}
	return st.Apply([]*store.Batch{{Ops: ops}})
}

// brokerIDs counts the ids that this process has made.
var brokerIDs atomic.Uint32

// newBrokerID makes an id in ActiveMQ's form, ID:host-port-time-instance:1; it is kept in the
// store. Apache.NMS builds a GUID from the four numbers, and needs the port to fit 31 bits and the
// instance 15. The port is a random number here: it separates processes that have the same host
// name and start in the same millisecond.
func newBrokerID(now time.Time) message.BrokerID {
	host, err := os.Hostname()
	if err != nil || host == "" {
		host = "localhost"
	}
	return message.BrokerID(fmt.Sprintf("ID:%s-%d-%d-%d:1", host, rand.Int32(), now.UnixMilli(),
		(brokerIDs.Add(1)-1)%(1<<15)))
}
