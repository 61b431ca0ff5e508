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

DELETE FROM hopwire_state;
DELETE FROM hopwire_lease;
INSERT INTO hopwire_state VALUES (1, 1, 6567247954634773147, 1, 1028, 1);
INSERT INTO hopwire_lease VALUES (1, 6567247954634773147, x'61', x'313937302D30312D30312030303A30303A30302E303030303030', x'313937302D30312D30312030303A30303A30302E303030303030');
INSERT INTO hopwire_message VALUES (1, 1, 0, 0, 0, 1029, 3, x'0180010600000000000000056669727374', 0);
INSERT INTO hopwire_message VALUES (1, 2, 77, 0, 0, 1030, 0, x'01808110080000000000009A0100067365636F6E64', 0);
INSERT INTO hopwire_message VALUES (2, 5, 0, 0, 0, 1028, 0, x'0180010600000000000000046E657773', 0);
INSERT INTO hopwire_message VALUES (3, 5, 0, 2, 5, 0, 0, x'', 0);
INSERT INTO hopwire_message VALUES (4, 1, 0, 0, 0, 1032, 0, x'0180010600000000000000087072657061726564', 0);
INSERT INTO hopwire_entry VALUES (0, 5, x'B2928B572CEF9365C3FD674212A922A754A504D988BECEE7F1A4912B0B3A280D', x'62726F6B65724964', x'49443A73616D706C65', 0);
INSERT INTO hopwire_entry VALUES (0, 6, x'98F64BE0D905F515571E711159D7291EC06A129A0E101B700E135A02819A1B89', x'72657461696E65642F74', x'01000180010600000000000000046B657074', 0);
INSERT INTO hopwire_entry VALUES (0, 7, x'080B03E93A2AE7FF05780DAA03F5575353DE7A726FEA2B62FEBDCD8CDC54C16F', x'016431', x'0101026431028A0806', 0);
INSERT INTO hopwire_entry VALUES (1, 1, x'E3B0C44298FC1C149AFBF4C8996FB92427AE41E4649B934CA495991B7852B855', x'', x'01010264318080808080200104962000', 0);
INSERT INTO hopwire_entry VALUES (1, 3, x'2FFC1D06387EF8BB7A34312B6C6C3F691550684508C3CE7EE3889375A18D6FA0', x'70656572', x'00000000000000030000000000000002', 0);
INSERT INTO hopwire_entry VALUES (1, 4, x'ECFECF4854B19EB44074C4A7B2CC1ACEEACA21EF3A60EC4F5A58AD582A5B6054', x'0000000000000001000000000000000249443A70', x'010901', 0);
INSERT INTO hopwire_entry VALUES (2, 1, x'E3B0C44298FC1C149AFBF4C8996FB92427AE41E4649B934CA495991B7852B855', x'', x'010202643280808080802001000000', 0);
INSERT INTO hopwire_entry VALUES (3, 1, x'E3B0C44298FC1C149AFBF4C8996FB92427AE41E4649B934CA495991B7852B855', x'', x'0280808080802001000000', 0);
INSERT INTO hopwire_entry VALUES (3, 2, x'E3B0C44298FC1C149AFBF4C8996FB92427AE41E4649B934CA495991B7852B855', x'', x'0102026433016301330000', 0);
INSERT INTO hopwire_entry VALUES (4, 1, x'E3B0C44298FC1C149AFBF4C8996FB92427AE41E4649B934CA495991B7852B855', x'', x'030100016701620001901000', 0);
INSERT INTO hopwire_dedup VALUES (1, 2, x'2FFC1D06387EF8BB7A34312B6C6C3F691550684508C3CE7EE3889375A18D6FA0', x'000000000000000202000000000000000000000000000000', 0);
INSERT INTO hopwire_job VALUES (6, 99, 517, x'080B03E93A2AE7FF05780DAA03F5575353DE7A726FEA2B62FEBDCD8CDC54C16F', x'01630000000180050A0000000000000102643100056C61746572', 0);
