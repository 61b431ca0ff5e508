-- Format 1 of the tables. Names that clients choose are indexed by their SHA-256 hash, because they
-- can be longer than an index entry may be.

-- One row, which every write updates. It is apart from the lease, so that a long write does not
-- hold up a renewal.
CREATE TABLE hopwire_state (
    format    integer NOT NULL,
    epoch     bigint NOT NULL, -- of the only broker that may write
    commits   bigint NOT NULL,
    log_bytes bigint NOT NULL  -- the size of the messages in topic logs
);
ALTER TABLE hopwire_state REPLICA IDENTITY FULL; -- in place of a key, for logical replication
INSERT INTO hopwire_state VALUES (1, 0, 0, 0);

-- One row.
CREATE TABLE hopwire_lease (
    epoch      bigint NOT NULL,      -- chosen at random by each new master
    holder     text NOT NULL,
    expires    timestamptz NOT NULL,
    slave_seen timestamptz NOT NULL  -- when another broker last waited for the lease
);
ALTER TABLE hopwire_lease REPLICA IDENTITY FULL;
INSERT INTO hopwire_lease VALUES (0, '', '-infinity', '-infinity');

-- Messages of queues, topic logs and prepared transactions, and the references of subscriptions.
CREATE TABLE hopwire_message (
    dest       bigint NOT NULL,
    seq        bigint NOT NULL,
    expiration bigint NOT NULL,  -- 0 if the row does not expire by itself
    log        bigint NOT NULL,  -- of a reference, its topic log; otherwise 0
    log_seq    bigint NOT NULL,  -- of a reference, its message in that log
    size       bigint NOT NULL,
    redelivery integer NOT NULL,
    record     bytea NOT NULL,   -- empty for a reference
    PRIMARY KEY (dest, seq)
) WITH (toast_tuple_target = 8160, autovacuum_vacuum_scale_factor = 0.05);
ALTER TABLE hopwire_message ALTER record SET STORAGE EXTERNAL; -- without compression
CREATE INDEX ON hopwire_message (expiration, dest, seq) WHERE expiration <> 0;
CREATE INDEX ON hopwire_message (log, log_seq) WHERE log <> 0;

-- Small values that are replaced as a whole: headers, metadata, records and so on.
CREATE TABLE hopwire_entry (
    dest  bigint NOT NULL, -- 0 if it belongs to no destination
    kind  smallint NOT NULL,
    hash  bytea NOT NULL,
    name  bytea NOT NULL,
    value bytea NOT NULL,
    PRIMARY KEY (dest, kind, hash)
) WITH (fillfactor = 50);

-- Duplicate-detection records. A row has all that one write added for a destination and a peer.
CREATE TABLE hopwire_dedup (
    dest    bigint NOT NULL,
    peer    bytea NOT NULL,  -- a hash
    highest bigint NOT NULL, -- the highest number in records
    records bytea NOT NULL,  -- each is a number of 8 bytes and a key of 16
    PRIMARY KEY (dest, peer, highest)
);

-- Scheduled messages.
CREATE TABLE hopwire_job (
    id          bigint PRIMARY KEY,
    destination bytea NOT NULL, -- a hash
    due         bigint NOT NULL,
    size        bigint NOT NULL,
    record      bytea NOT NULL
) WITH (toast_tuple_target = 8160);
CREATE INDEX ON hopwire_job (destination, due, id);
