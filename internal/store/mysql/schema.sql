-- Format 1 of the tables. Names that clients choose are indexed by their SHA-256 hash. No column has
-- a collation, which could make two names equal.
--
-- Each statement commits by itself and can be repeated. The row of hopwire_state comes last, so it
-- shows that everything else is there.

-- One row. Its times are in UTC.
CREATE TABLE IF NOT EXISTS hopwire_lease (
    id         TINYINT NOT NULL PRIMARY KEY,
    epoch      BIGINT NOT NULL,      -- chosen at random by each new master
    holder     BLOB NOT NULL,
    expires    DATETIME(6) NOT NULL,
    slave_seen DATETIME(6) NOT NULL  -- when another broker last waited for the lease
) ENGINE = InnoDB;
INSERT IGNORE INTO hopwire_lease VALUES (1, 0, '', '1970-01-01', '1970-01-01');

-- Messages of queues, topic logs and prepared transactions, and the references of subscriptions.
CREATE TABLE IF NOT EXISTS hopwire_message (
    dest       BIGINT NOT NULL,
    seq        BIGINT NOT NULL,
    expiration BIGINT NOT NULL,     -- 0 if the row does not expire by itself
    log        BIGINT NOT NULL,     -- of a reference, its topic log, and otherwise 0
    log_seq    BIGINT NOT NULL,     -- of a reference, its message in that log
    size       BIGINT NOT NULL,
    redelivery INT NOT NULL,
    record     MEDIUMBLOB NOT NULL, -- empty for a reference
    part       SMALLINT UNSIGNED NOT NULL,
    PRIMARY KEY (dest, seq, part),
    KEY by_expiration (expiration, dest, seq, part),
    KEY by_log (log, log_seq)
) ENGINE = InnoDB;

-- The messages of topic logs that lose a reference in a write. It is empty at each commit. The
-- write's number keeps it from reading the deleted rows of earlier writes.
CREATE TABLE IF NOT EXISTS hopwire_freed (
    commits BIGINT NOT NULL,
    log     BIGINT NOT NULL,
    log_seq BIGINT NOT NULL,
    PRIMARY KEY (commits, log, log_seq)
) ENGINE = InnoDB;

-- Small values that are replaced as a whole: headers, metadata, records and so on.
CREATE TABLE IF NOT EXISTS hopwire_entry (
    dest  BIGINT NOT NULL, -- 0 if it belongs to no destination
    kind  SMALLINT NOT NULL,
    hash  BINARY(32) NOT NULL,
    name  MEDIUMBLOB NOT NULL,
    value MEDIUMBLOB NOT NULL,
    part  SMALLINT UNSIGNED NOT NULL,
    PRIMARY KEY (dest, kind, hash, part)
) ENGINE = InnoDB;

-- Duplicate-detection records. A row has all that one write added for a destination and a peer.
CREATE TABLE IF NOT EXISTS hopwire_dedup (
    dest    BIGINT NOT NULL,
    highest BIGINT NOT NULL,     -- the highest number in records
    peer    BINARY(32) NOT NULL, -- a hash
    records MEDIUMBLOB NOT NULL, -- each is a number of 8 bytes and a key of 16
    part    SMALLINT UNSIGNED NOT NULL,
    PRIMARY KEY (dest, peer, highest, part)
) ENGINE = InnoDB;

-- Scheduled messages.
CREATE TABLE IF NOT EXISTS hopwire_job (
    id          BIGINT NOT NULL,
    due         BIGINT NOT NULL,
    size        BIGINT NOT NULL,
    destination BINARY(32) NOT NULL, -- a hash
    record      MEDIUMBLOB NOT NULL,
    part        SMALLINT UNSIGNED NOT NULL,
    PRIMARY KEY (id, part),
    KEY by_due (destination, due, id, part)
) ENGINE = InnoDB;

-- One row, which every write updates. It is apart from the lease, so that a long write does not
-- hold up a renewal.
CREATE TABLE IF NOT EXISTS hopwire_state (
    id        TINYINT NOT NULL PRIMARY KEY,
    format    INT NOT NULL,
    epoch     BIGINT NOT NULL, -- of the only broker that may write
    commits   BIGINT NOT NULL,
    log_bytes BIGINT NOT NULL, -- the size of the messages in topic logs
    touches   BIGINT NOT NULL  -- an update that changes nothing would not reach the replicas
) ENGINE = InnoDB;
INSERT IGNORE INTO hopwire_state VALUES (1, 1, 0, 0, 0, 0);
