package mysql

import (
	"context"

	"hopwire/internal/store/sqlstore"
)

// UTC_TIMESTAMP is the time at which a statement began. If it then waits for a lock, a lease ends
// earlier or is taken later than it might be, but never before the master has stopped trusting it.

// Extend implements sqlstore.Conn. With ClientFoundRows, a row counts even if it has not changed.
func (c *connection) Extend(ctx context.Context, claim sqlstore.Claim,
) (held, slaveSeen bool, err error) {
	scan := func(r row) { held, slaveSeen = r.number(0) == 1, r.number(1) == 1 }
	err = c.send(ctx, scan, c.in(requirePrimary+`;
		UPDATE hopwire_lease
		SET epoch = ?, holder = ?, expires = UTC_TIMESTAMP(6) + INTERVAL ? MICROSECOND
		WHERE id = 1 AND (epoch = ? OR ? AND (expires < UTC_TIMESTAMP(6) OR epoch = ?));
		SELECT ROW_COUNT(), slave_seen > UTC_TIMESTAMP(6) - INTERVAL 1 DAY FROM hopwire_lease`),
		claim.Epoch, []byte(c.opts.Holder), c.opts.Lease.Microseconds(), claim.Epoch, claim.MayTake,
		claim.Predecessor)
	return held, slaveSeen, err
}

// Observe implements sqlstore.Conn.
func (c *connection) Observe(ctx context.Context, announce bool) (h sqlstore.Holder, err error) {
	scan := func(r row) { h.Name, h.Expires = string(r.bytes(0)), string(r.bytes(1)) }
	err = c.send(ctx, scan, c.in(`
		UPDATE hopwire_lease SET slave_seen = UTC_TIMESTAMP(6)
		WHERE id = 1 AND ? AND slave_seen < UTC_TIMESTAMP(6) - INTERVAL 1 MINUTE;
		SELECT holder, expires FROM hopwire_lease`), announce)
	return h, err
}

// Release implements sqlstore.Conn.
func (c *connection) Release(ctx context.Context, epoch int64) error {
	return c.send(ctx, nil, c.in(requirePrimary+`;
		UPDATE hopwire_lease SET expires = '1970-01-01' WHERE id = 1 AND epoch = ?`), epoch)
}
