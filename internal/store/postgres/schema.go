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

// tablePrefix is put before the name of each table.
type tablePrefix string

// validPrefix keeps names within PostgreSQL's 63 bytes, and the prefix free of any other SQL.
var validPrefix = regexp.MustCompile(`^([a-z_][a-z0-9_]{0,47})?$`)

func parsePrefix(text string) (tablePrefix, error) {
	if !validPrefix.MatchString(text) {
		return "", fmt.Errorf("tablePrefix %q is not valid: use up to 48 letters,"+
			" digits and underscores", text)
	}
	return tablePrefix(text), nil
}

// in returns a statement with the prefix in its table names.
func (p tablePrefix) in(sql string) string {
	if p == "" {
		return sql
	}
	return strings.ReplaceAll(sql, "hopwire_", string(p)+"hopwire_")
}

func tableExists(ctx context.Context, conn *pgx.Conn, name string) (exists bool, err error) {
	err = conn.QueryRow(ctx, `SELECT to_regclass($1) IS NOT NULL`, name).Scan(&exists)
	return exists, err
}

// prepareTables creates the tables if there are none, and checks their format.
func (s *Store) prepareTables(ctx context.Context, conn *pgx.Conn) error {
	state := s.prefix.in("hopwire_state")
	exists, err := tableExists(ctx, conn, state)
	if err != nil {
		return err
	}
	if !exists {
		if !s.opts.CreateTables {
			return fmt.Errorf("table %s does not exist: start once with"+
				` createTablesOnStartup="true"`, state)
		}
		// The statements are one transaction. If two brokers run it at once, the second one fails.
		_, err := conn.Exec(ctx, s.prefix.in(schema))
		second := []string{duplicateTable, duplicateObject, uniqueViolation}
		if err != nil && !slices.Contains(second, sqlState(err)) {
			return fmt.Errorf("cannot create the tables: %w", err)
		}
	}
	var found int
	if err := conn.QueryRow(ctx, `SELECT format FROM `+state).Scan(&found); err != nil {
		return fmt.Errorf("cannot read table %s: %w", state, err)
	}
	if found != format {
		return fmt.Errorf("its tables have format %d, and this version reads"+
			" format %d: use a newer Hopwire", found, format)
	}
	return nil
}

// maxCounted bounds the time that counting ActiveMQ's messages may take.
const maxCounted = 10_000

// warnings returns what an operator should know about the database.
func (s *Store) warnings(ctx context.Context, conn *pgx.Conn) (lines []string, err error) {
	var fsync string
	if err := conn.QueryRow(ctx, `SHOW fsync`).Scan(&fsync); err != nil {
		return nil, err
	}
	if fsync != "on" {
		lines = append(lines, "the database runs with fsync=off, so a power failure can lose"+
			" confirmed messages")
	}
	table := cmp.Or(s.opts.ActiveMQTable, "activemq_msgs")
	var n int
	err = conn.QueryRow(ctx, `SELECT count(*) FROM (SELECT FROM `+pgx.Identifier{table}.Sanitize()+
		` LIMIT $1) m`, maxCounted).Scan(&n)
	if code := sqlState(err); err != nil && code != undefinedTable && code != insufficientPrivilege {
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
