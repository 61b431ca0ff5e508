package mysql

import (
	"cmp"
	"context"
	_ "embed"
	"fmt"
	"strconv"

	"hopwire/internal/store/sqlstore"
)

// format is the version of the tables that this release reads and writes.
const format = 1

// schema is the SQL that creates the tables, without a prefix.
//
//go:embed schema.sql
var schema string

// Prepare implements sqlstore.Conn.
func (c *connection) Prepare(ctx context.Context) error {
	var found int64
	readFormat := func() error {
		return c.send(ctx, func(r row) { found = r.number(0) }, c.in(`SELECT format FROM hopwire_state`))
	}
	err := readFormat()
	if errorNumber(err) == unknownTable || err == nil && found == 0 {
		if !c.opts.CreateTables {
			return sqlstore.MissingTables(c.in("hopwire_state"))
		}
		if err := c.send(ctx, nil, c.in(schema)); err != nil {
			return fmt.Errorf("cannot create the tables: %w", err)
		}
		err = readFormat()
	}
	if err != nil {
		return fmt.Errorf("cannot read table %s: %w", c.in("hopwire_state"), err)
	}
	if err := sqlstore.CheckFormat(found, format); err != nil {
		return err
	}
	return c.checkEngines(ctx)
}

// checkEngines refuses tables that were converted, or restored without their engine. In MyISAM or
// Aria, a write that is interrupted would stay half done, and yet count as committed.
func (c *connection) checkEngines(ctx context.Context) error {
	var refusal error
	err := c.send(ctx, func(r row) {
		refusal = fmt.Errorf("table %[1]s has the engine %[2]s, which can lose confirmed messages: run"+
			" ALTER TABLE %[1]s ENGINE = InnoDB", r.bytes(0), r.bytes(1))
	}, c.in(`SELECT table_name, engine FROM information_schema.tables
		WHERE table_schema = DATABASE() AND engine <> 'InnoDB' AND table_name IN ('hopwire_state',
			'hopwire_lease', 'hopwire_message', 'hopwire_freed', 'hopwire_entry', 'hopwire_dedup',
			'hopwire_job')`))
	return cmp.Or(err, refusal)
}

// Warnings implements sqlstore.Conn.
func (c *connection) Warnings(ctx context.Context) (lines []string, err error) {
	err = c.send(ctx, func(r row) {
		// MariaDB's 3 syncs even more often than 1.
		if flush := r.number(0); flush != 1 && flush != 3 {
			lines = append(lines, fmt.Sprintf("the database runs with innodb_flush_log_at_trx_commit=%d,"+
				" so a power failure can lose confirmed messages: set it to 1", flush))
		}
		if sync := r.number(1); sync != 1 {
			lines = append(lines, fmt.Sprintf("the database runs with a binary log and sync_binlog=%d, so"+
				" a power failure can lose confirmed messages: set it to 1", sync))
		}
	}, `SELECT @@innodb_flush_log_at_trx_commit, IF(@@log_bin, @@sync_binlog, 1)`)
	return lines, err
}

// WriteLimit implements sqlstore.Conn. A server shows only the variables that it has.
func (c *connection) WriteLimit(ctx context.Context) (limit int64, err error) {
	values := map[string]string{}
	err = c.send(ctx, func(r row) { values[string(r.bytes(0))] = string(r.bytes(1)) },
		`SHOW GLOBAL VARIABLES WHERE Variable_name IN
		('log_bin', 'binlog_format', 'binlog_annotate_row_events', 'binlog_rows_query_log_events',
		'max_binlog_cache_size', 'group_replication_transaction_size_limit')`)
	if values["log_bin"] != "ON" {
		return 0, err
	}
	names := []string{"max_binlog_cache_size", "group_replication_transaction_size_limit"}
	for _, name := range names {
		// The default of the first limit is beyond an int64, and 0 turns the second off.
		if n, err := strconv.ParseInt(values[name], 10, 64); err == nil && n > 0 {
			limit = min(n, cmp.Or(limit, n))
		}
	}
	logsStatements := values["binlog_format"] != "ROW" ||
		values["binlog_annotate_row_events"] == "ON" ||
		values["binlog_rows_query_log_events"] == "ON"
	if logsStatements {
		// Beside its row, a body is then in a statement, where each byte may be escaped.
		limit /= 3
	}
	return limit, err
}

// CountActiveMQ implements sqlstore.Conn. The case of a table's name matters on most servers, so it
// is looked up.
func (c *connection) CountActiveMQ(ctx context.Context, limit int) (n int, err error) {
	var tables []string
	err = c.send(ctx, func(r row) { tables = append(tables, string(r.bytes(0))) },
		`SELECT table_name FROM information_schema.tables
		WHERE table_schema = DATABASE() AND LOWER(table_name) = ?`, []byte(c.opts.ActiveMQTable))
	for i := 0; i < len(tables) && err == nil; i++ {
		err = c.send(ctx, func(r row) { n += int(r.number(0)) },
			fmt.Sprintf(`SELECT COUNT(*) FROM (SELECT 1 FROM %s LIMIT %d) m`, quoteName(tables[i]), limit-n))
	}
	if errorNumber(err) == tableDenied {
		return n, nil
	}
	return n, err
}
