package config

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"hopwire/internal/base/advice"
	"hopwire/internal/config/datasource"
	"hopwire/internal/netio/tlsconfig/keystore"
)

// Database is a jdbcPersistenceAdapter. Its String method names the database without a secret.
type Database struct {
	Pos Pos
	datasource.Source
	// TablePrefix goes before the names of Hopwire's tables: lower-case letters, digits and _. A
	// schema in the file's tablePrefix is in Source.Schema instead, or for MySQL in Source.Name.
	TablePrefix string
	// ActiveMQTable is the name of ActiveMQ's table of messages, in lower case and with its prefix.
	ActiveMQTable string
	CreateTables  bool   // createTablesOnStartup
	UseLock       bool   // useLock or useDatabaseLock; the store takes the lease in any case
	LeaseHolderID string // leaseHolderId, or else the broker's name
	// Lease is how long the lease lasts after a renewal. Persistence.LockKeepAlive, the time between
	// two renewals, is positive and shorter.
	Lease time.Duration
}

// SameStore reports whether two brokers would use the same tables. It compares hosts as written, so
// localhost is taken to be the same machine in both files.
func (d *Database) SameStore(other *Database) bool {
	return d != nil && other != nil && d.MySQL == other.MySQL && d.Name == other.Name &&
		d.TablePrefix == other.TablePrefix &&
		cmp.Or(d.Schema, "public") == cmp.Or(other.Schema, "public") &&
		slices.ContainsFunc(d.Hosts, func(h datasource.Host) bool {
			return slices.Contains(other.Hosts, h)
		})
}

// KeyError words an error of package keystore about the files of the data source.
func (d *Database) KeyError(err error) error {
	text := err.Error()
	if errors.Is(err, keystore.ErrKeyPassword) {
		text = advice.Of(err).Text // its fix is for <sslContext>
	}
	return fmt.Errorf("TLS to %s with sslmode %s: %s", d, d.TLS.Mode, text)
}

// KeyErrorFix returns what to do about a KeyError.
func (d *Database) KeyErrorFix() string {
	if d.MySQL {
		return "correct the key store or the trust store of the data source, or its password"
	}
	return "correct sslrootcert, sslcert, sslkey or sslpassword of the data source"
}

// database binds <jdbcPersistenceAdapter>, and returns it with the period of the lease's renewal.
func (b *builder) database(n *bean, brokerName string) (*Database, time.Duration) {
	d := &Database{Pos: n.pos, Source: b.dataSource(n), CreateTables: n.bool("createTablesOnStartup"),
		UseLock: n.bool("useLock") && n.bool("useDatabaseLock"), LeaseHolderID: brokerName}
	b.tableNames(cmp.Or(n.one("statements"), b.empty("statements", n.pos)), d)
	if d.MySQL && d.Name == "" {
		b.Problem(n.pos, "the data source names no database").
			Fix("write its URL as jdbc:mysql://HOST/DATABASE")
	}
	if !d.CreateTables {
		b.Risk(n.at("createTablesOnStartup"), "createTablesOnStartup is false, but Hopwire has tables"+
			" of its own beside ActiveMQ's").
			So("the broker does not start until they exist").
			Fix(`if Hopwire has never run on this database, start it once with createTablesOnStartup="true"`)
	}
	locker := cmp.Or(n.one("locker"), n.one("databaseLocker"), b.empty("database-locker", n.pos))
	if locker.el.Name == "shared-file-locker" {
		b.Notice(locker.pos, Warning, Differs, "<shared-file-locker> has no effect on a database").
			So("master and slave use a lease in the database").Fix("use <lease-database-locker>")
		locker = b.empty("database-locker", n.pos)
	}
	d.Lease = n.millis("lockAcquireSleepInterval")
	if locker.has("lockAcquireSleepInterval") {
		d.Lease = locker.millis("lockAcquireSleepInterval")
	}
	leased := locker.el.Name == "lease-database-locker"
	if leased {
		d.LeaseHolderID = cmp.Or(locker.text("leaseHolderId"), brokerName)
	} else { // for a lock the interval only says how often a slave tries, and is often very short
		d.Lease = max(d.Lease, b.empty("database-locker", n.pos).millis("lockAcquireSleepInterval"))
	}
	renewal := n.millis("lockKeepAlivePeriod")
	if renewal > 0 && renewal < d.Lease {
		return d, renewal
	}
	if leased && d.UseLock {
		b.Risk(n.at("lockKeepAlivePeriod"), "with a lockKeepAlivePeriod of %d ms, the lease of %d ms "+
			"would run out before it is renewed", renewal.Milliseconds(), d.Lease.Milliseconds()).
			So("Hopwire renews it in time, but ActiveMQ could have two masters with this file").
			Fix("set lockKeepAlivePeriod to at most half of the locker's lockAcquireSleepInterval")
	}
	return d, d.Lease / 5
}

// maxPrefixBytes leaves room for the table's own name in PostgreSQL's 63 bytes.
const maxPrefixBytes = 40

// tableName matches a name that ActiveMQ can put into SQL without quotes, with its schema.
var tableName = regexp.MustCompile(`^(?:([a-z_][a-z0-9_]*)\.)?([a-z_][a-z0-9_]*)$`)

// tableNames binds <statements>.
func (b *builder) tableNames(n *bean, d *Database) {
	const standard = "activemq_msgs"
	table := strings.ToLower(n.text("messageTableName"))
	m := tableName.FindStringSubmatch(strings.ToLower(n.text("tablePrefix")) + table)
	if m == nil {
		b.Problem(n.at("tablePrefix"), "tablePrefix and messageTableName do not form a table's name").
			Fix("use ASCII letters, digits and _, after an optional schema and a dot")
		return
	}
	d.ActiveMQTable = m[2]
	if !d.MySQL {
		d.Schema = cmp.Or(m[1], d.Schema)
	} else if m[1] != "" { // a schema is a database there, and the case of its name matters
		d.Name, _, _ = strings.Cut(n.text("tablePrefix")+n.text("messageTableName"), ".")
	}
	prefix, usual := strings.CutSuffix(d.ActiveMQTable, standard)
	d.TablePrefix = prefix
	if !usual {
		d.TablePrefix += "_"
	}
	if len(d.TablePrefix) > maxPrefixBytes {
		b.Problem(n.at("tablePrefix"), "the prefix of the tables has %d characters, and the limit is %d",
			len(d.TablePrefix), maxPrefixBytes).Fix("choose a shorter tablePrefix")
	}
}
