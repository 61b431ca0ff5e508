package postgres

import (
	"cmp"
	"context"
	_ "embed"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"hopwire/internal/store/sqlstore"
)

// format is the version of the tables that this release reads and writes.
const format = 1

// schema is the SQL that creates the tables, without a prefix.
//
//go:embed schema.sql
var schema string

// tablePrefix is put before the name of each table. Once the tables are located it begins with
// their schema, so that no statement depends on a session's search path.
type tablePrefix string

// in returns a statement with the prefix in its table names.
func (p tablePrefix) in(sql string) string {
	return strings.ReplaceAll(sql, "hopwire_", string(p)+"hopwire_")
}

// location is where a search path has a table. The names are quoted for SQL, and may be "".
type location struct {
	found string // the schema that has the table
	first string // the schema in which it would be created
}

// locate looks for a table in a search path; "" is the server's.
func (c *connection) locate(ctx context.Context, path, table string) (l location, err error) {
	var b pgx.Batch
	b.Queue(`SELECT set_config('search_path', $1, true) WHERE $1 <> ''`, path)
	b.Queue(`SELECT coalesce(quote_ident(current_schema()), ''),
		coalesce((SELECT relnamespace::regnamespace::text FROM pg_class
			WHERE oid = to_regclass($1)), '')`,
		table).QueryRow(func(row pgx.Row) error { return row.Scan(&l.first, &l.found) })
	err = c.send(ctx, &b)
	return l, err
}

// Prepare implements sqlstore.Conn.
func (c *connection) Prepare(ctx context.Context) error {
	name := c.opts.TablePrefix + "hopwire_state"
	at, err := c.locate(ctx, c.db.Schema, name)
	if err == nil && at.found == "" && c.pooled && c.db.Schema != "" {
		at.found, err = c.strayTables(ctx, name)
	}
	if err != nil {
		return err
	}
	c.db.prefix = tablePrefix(cmp.Or(at.found, at.first) + "." + c.opts.TablePrefix)
	switch {
	case at.found != "":
	case !c.opts.CreateTables:
		return sqlstore.MissingTables(name)
	case at.first == "":
		return fmt.Errorf("cannot create the tables: schema %s does not exist, or the role may not use"+
			" it", cmp.Or(c.db.Schema, "public"))
	default:
		// The statements are one transaction. If two brokers run it at once, the second one fails.
		_, err := c.pgx.Exec(ctx, c.db.prefix.in(schema))
		lostRace := []string{duplicateTable, duplicateObject, uniqueViolation}
		if err != nil && !slices.Contains(lostRace, sqlState(err)) {
			return fmt.Errorf("cannot create the tables: %w", err)
		}
	}
	var found int64
	err = c.queryRow(ctx, c.db.prefix.in(`SELECT format FROM hopwire_state`)).Scan(&found)
	if err != nil {
		return fmt.Errorf("cannot read table %s: %w", name, err)
	}
	if err := sqlstore.CheckFormat(found, format); err != nil {
		return err
	}
	return c.allowReplication(ctx)
}

// strayTables returns the schema of tables that an earlier version has created for this broker in
// the server's search path, or "". It named the schema only when it connected, which a pooler may
// ignore. New tables in the right schema would hide the messages. It fails if another name has last
// held the lease, because that may be an unrelated broker or the other one of a pair.
func (c *connection) strayTables(ctx context.Context, name string) (string, error) {
	at, err := c.locate(ctx, "", name)
	if err != nil || at.found == "" {
		return "", err
	}
	var holder string
	prefix := tablePrefix(at.found + "." + c.opts.TablePrefix)
	err = c.queryRow(ctx, prefix.in(`SELECT holder FROM hopwire_lease`)).Scan(&holder)
	if sqlState(err) == insufficientPrivilege {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	theirs, _, _ := strings.Cut(holder, " (")
	if ours, _, _ := strings.Cut(c.opts.Holder, " ("); theirs != ours {
		return "", fmt.Errorf("schema %s has no tables, but %s has those of broker %q, and a connection"+
			" pooler may have put them there: if the two are a pair, stop both and move the tables with"+
			" ALTER TABLE ... SET SCHEMA; if not, start once without the pooler, or set another tablePrefix",
			c.db.Schema, at.found, theirs)
	}
	c.opts.OnWarning(fmt.Sprintf("the broker's tables are in schema %s instead of %s, because a"+
		" connection pooler has ignored the schema, and they stay in use; a broker that connects"+
		" directly would not find them: stop the brokers, and move the tables with ALTER TABLE ... SET"+
		" SCHEMA", at.found, c.db.Schema))
	return at.found, nil
}

// allowReplication gives the two tables without a key a replica identity. PostgreSQL refuses to
// update a table without one while it is published for logical replication. The change leaves the
// format as it is, so a broker of an earlier version can go on using the tables.
func (c *connection) allowReplication(ctx context.Context) error {
	for _, table := range []string{c.db.prefix.in("hopwire_lease"), c.db.prefix.in("hopwire_state")} {
		var lacks, published bool
		err := c.queryRow(ctx, `SELECT relreplident = 'd' AND NOT relhasindex,
			EXISTS (SELECT FROM pg_publication_tables
				WHERE tablename = relname AND quote_ident(schemaname) = relnamespace::regnamespace::text)
			FROM pg_class WHERE oid = to_regclass($1)`, table).Scan(&lacks, &published)
		if err != nil {
			return err
		}
		if !lacks {
			continue
		}
		// The master's renewals queue up behind this statement while it waits for its lock.
		alter := "ALTER TABLE " + table + " REPLICA IDENTITY FULL"
		_, err = c.pgx.Exec(ctx, "SET LOCAL lock_timeout = '50ms'; "+alter)
		switch code := sqlState(err); {
		case err == nil:
		case published, code != lockNotAvailable && code != insufficientPrivilege:
			return fmt.Errorf("cannot prepare a table for logical replication: %w; as its owner, run %s",
				err, alter)
		default:
			c.opts.OnWarning(fmt.Sprintf("logical replication of this database would stop the broker,"+
				" and its table cannot be changed now (%v): as its owner, run %s", err, alter))
		}
	}
	return nil
}

// WriteLimit implements sqlstore.Conn.
func (c *connection) WriteLimit(context.Context) (int64, error) { return 0, nil }

// Warnings implements sqlstore.Conn.
func (c *connection) Warnings(ctx context.Context) ([]string, error) {
	var fsync string
	err := c.queryRow(ctx, `SHOW fsync`).Scan(&fsync)
	if err != nil || fsync == "on" {
		return nil, err
	}
	return []string{"the database runs with fsync=off, so a power failure can lose confirmed" +
		" messages"}, nil
}

// CountActiveMQ implements sqlstore.Conn.
func (c *connection) CountActiveMQ(ctx context.Context, limit int) (n int, err error) {
	table := pgx.Identifier{c.opts.ActiveMQTable}.Sanitize()
	at, err := c.locate(ctx, c.db.Schema, table)
	if err != nil || at.found == "" {
		return 0, err
	}
	err = c.queryRow(ctx, `SELECT count(*) FROM (SELECT FROM `+at.found+"."+table+` LIMIT $1) m`,
		limit).Scan(&n)
	if sqlState(err) == insufficientPrivilege {
		return 0, nil
	}
	return n, err
}
