package postgres

import (
	"cmp"
	"context"
	_ "embed"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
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

// validPrefix keeps names within PostgreSQL's 63 bytes, and the prefix free of any other SQL.
var validPrefix = regexp.MustCompile(`^([a-z_][a-z0-9_]{0,47})?$`)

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
func locate(ctx context.Context, conn *connection, path, table string) (l location, err error) {
	var b pgx.Batch
	b.Queue(`SELECT set_config('search_path', $1, true) WHERE $1 <> ''`, path)
	b.Queue(`SELECT coalesce(quote_ident(current_schema()), ''),
		coalesce((SELECT relnamespace::regnamespace::text FROM pg_class
			WHERE oid = to_regclass($1)), '')`,
		table).QueryRow(func(row pgx.Row) error { return row.Scan(&l.first, &l.found) })
	err = conn.send(ctx, &b)
	return l, err
}

// prepareTables locates the tables, creates them if there are none, and checks their format.
func (s *Store) prepareTables(ctx context.Context, conn *connection) error {
	name := s.opts.TablePrefix + "hopwire_state"
	at, err := locate(ctx, conn, s.opts.Schema, name)
	if err == nil && at.found == "" && conn.pooled && s.opts.Schema != "" {
		at.found, err = s.strayTables(ctx, conn, name)
	}
	if err != nil {
		return err
	}
	s.prefix = tablePrefix(cmp.Or(at.found, at.first) + "." + s.opts.TablePrefix)
	switch {
	case at.found != "":
	case !s.opts.CreateTables:
		return fmt.Errorf(`table %s does not exist: start once with createTablesOnStartup="true"`, name)
	case at.first == "":
		return fmt.Errorf("cannot create the tables: schema %s does not exist, or the role may not use"+
			" it", cmp.Or(s.opts.Schema, "public"))
	default:
		// The statements are one transaction. If two brokers run it at once, the second one fails.
		_, err := conn.pgx.Exec(ctx, s.prefix.in(schema))
		lostRace := []string{duplicateTable, duplicateObject, uniqueViolation}
		if err != nil && !slices.Contains(lostRace, sqlState(err)) {
			return fmt.Errorf("cannot create the tables: %w", err)
		}
	}
	var found int
	err = conn.queryRow(ctx, s.prefix.in(`SELECT format FROM hopwire_state`)).Scan(&found)
	if err != nil {
		return fmt.Errorf("cannot read table %s: %w", name, err)
	}
	if found != format {
		return fmt.Errorf("its tables have format %d, and this version reads"+
			" format %d: use a newer Hopwire", found, format)
	}
	return s.allowReplication(ctx, conn)
}

// strayTables returns the schema of tables that an earlier version has created for this broker in
// the server's search path, or "". It named the schema only when it connected, which a pooler may
// ignore. New tables in the right schema would hide the messages. It fails if another name has last
// held the lease, because that may be an unrelated broker or the other one of a pair.
func (s *Store) strayTables(ctx context.Context, conn *connection, name string) (string, error) {
	at, err := locate(ctx, conn, "", name)
	if err != nil || at.found == "" {
		return "", err
	}
	var holder string
	prefix := tablePrefix(at.found + "." + s.opts.TablePrefix)
	err = conn.queryRow(ctx, prefix.in(`SELECT holder FROM hopwire_lease`)).Scan(&holder)
	if sqlState(err) == insufficientPrivilege {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	theirs, _, _ := strings.Cut(holder, " (")
	if ours, _, _ := strings.Cut(s.opts.Holder, " ("); theirs != ours {
		return "", fmt.Errorf("schema %s has no tables, but %s has those of broker %q, and a connection"+
			" pooler may have put them there: if the two are a pair, stop both and move the tables with"+
			" ALTER TABLE ... SET SCHEMA; if not, start once without the pooler, or set another tablePrefix",
			s.opts.Schema, at.found, theirs)
	}
	s.opts.OnWarning(fmt.Sprintf("the broker's tables are in schema %s instead of %s, because a"+
		" connection pooler has ignored the schema, and they stay in use; a broker that connects"+
		" directly would not find them: stop the brokers, and move the tables with ALTER TABLE ... SET"+
		" SCHEMA", at.found, s.opts.Schema))
	return at.found, nil
}

// allowReplication gives the two tables without a key a replica identity. PostgreSQL refuses to
// update a table without one while it is published for logical replication. The change leaves the
// format as it is, so a broker of an earlier version can go on using the tables.
func (s *Store) allowReplication(ctx context.Context, conn *connection) error {
	for _, table := range []string{s.prefix.in("hopwire_lease"), s.prefix.in("hopwire_state")} {
		var lacks, published bool
		err := conn.queryRow(ctx, `SELECT relreplident = 'd' AND NOT relhasindex,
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
		_, err = conn.pgx.Exec(ctx, "SET LOCAL lock_timeout = '50ms'; "+alter)
		switch code := sqlState(err); {
		case err == nil:
		case published, code != lockNotAvailable && code != insufficientPrivilege:
			return fmt.Errorf("cannot prepare a table for logical replication: %w; as its owner, run %s",
				err, alter)
		default:
			s.opts.OnWarning(fmt.Sprintf("logical replication of this database would stop the broker,"+
				" and its table cannot be changed now (%v): as its owner, run %s", err, alter))
		}
	}
	return nil
}

// maxCounted bounds the time that counting ActiveMQ's messages may take.
const maxCounted = 10_000

// warnings returns what an operator should know about the database.
func (s *Store) warnings(ctx context.Context, conn *connection) (lines []string, err error) {
	var fsync string
	if err := conn.queryRow(ctx, `SHOW fsync`).Scan(&fsync); err != nil {
		return nil, err
	}
	if fsync != "on" {
		lines = append(lines, "the database runs with fsync=off, so a power failure can lose"+
			" confirmed messages")
	}
	table := cmp.Or(s.opts.ActiveMQTable, "activemq_msgs")
	at, err := locate(ctx, conn, s.opts.Schema, pgx.Identifier{table}.Sanitize())
	if err != nil || at.found == "" {
		return lines, err
	}
	var n int
	err = conn.queryRow(ctx, `SELECT count(*) FROM (SELECT FROM `+at.found+"."+
		pgx.Identifier{table}.Sanitize()+` LIMIT $1) m`, maxCounted).Scan(&n)
	if err != nil && sqlState(err) != insufficientPrivilege {
		return nil, err
	}
	if n > 0 {
		count := fmt.Sprint(n)
		if n == maxCounted {
			count += " or more"
		}
		lines = append(lines, fmt.Sprintf("ActiveMQ's table %s has messages (%s), which Hopwire does"+
			" not read: start ActiveMQ on another port, and move them with hopwire drain", table, count))
	}
	return lines, nil
}
