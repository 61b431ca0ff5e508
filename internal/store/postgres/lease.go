package postgres

import (
	"context"
	"errors"

	"github.com/jackc/pgx/v5"

	"hopwire/internal/store/sqlstore"
)

// Extend implements sqlstore.Conn.
func (c *connection) Extend(ctx context.Context, claim sqlstore.Claim,
) (held, slaveSeen bool, err error) {
	err = c.queryRow(ctx, c.db.prefix.in(`
		UPDATE hopwire_lease SET epoch = $1, holder = $2, expires = clock_timestamp() + $3
		WHERE epoch = $1 OR $4 AND (expires < clock_timestamp() OR epoch = $5)
		RETURNING slave_seen > clock_timestamp() - interval '1 day'`),
		claim.Epoch, c.opts.Holder, c.opts.Lease, claim.MayTake, claim.Predecessor).Scan(&slaveSeen)
	if errors.Is(err, pgx.ErrNoRows) {
		return false, false, nil
	}
	return err == nil, slaveSeen, err
}

// Observe implements sqlstore.Conn.
func (c *connection) Observe(ctx context.Context, announce bool) (h sqlstore.Holder, err error) {
	err = c.queryRow(ctx, c.db.prefix.in(`
		WITH seen AS (
			UPDATE hopwire_lease SET slave_seen = clock_timestamp()
			WHERE $1 AND slave_seen < clock_timestamp() - interval '1 minute')
		SELECT holder, extract(epoch FROM expires)::text FROM hopwire_lease`),
		announce).Scan(&h.Name, &h.Expires)
	return h, err
}

// Release implements sqlstore.Conn.
func (c *connection) Release(ctx context.Context, epoch int64) error {
	return c.exec(ctx,
		c.db.prefix.in(`UPDATE hopwire_lease SET expires = '-infinity' WHERE epoch = $1`), epoch)
}
