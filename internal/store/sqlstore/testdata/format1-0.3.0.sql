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

DELETE FROM hopwire_state;
DELETE FROM hopwire_lease;
INSERT INTO hopwire_state SELECT ('(1,401943608826814106,1,1028)'::hopwire_state).*;
INSERT INTO hopwire_lease SELECT ('(401943608826814106,a,-infinity,-infinity)'::hopwire_lease).*;
INSERT INTO hopwire_message SELECT (E'(1,1,0,0,0,1029,3,"\\\\x0180010600000000000000056669727374")'::hopwire_message).*;
INSERT INTO hopwire_message SELECT (E'(1,2,77,0,0,1030,0,"\\\\x01808110080000000000009a0100067365636f6e64")'::hopwire_message).*;
INSERT INTO hopwire_message SELECT (E'(2,5,0,0,0,1028,0,"\\\\x0180010600000000000000046e657773")'::hopwire_message).*;
INSERT INTO hopwire_message SELECT (E'(3,5,0,2,5,0,0,"\\\\x")'::hopwire_message).*;
INSERT INTO hopwire_message SELECT (E'(4,1,0,0,0,1032,0,"\\\\x0180010600000000000000087072657061726564")'::hopwire_message).*;
INSERT INTO hopwire_entry SELECT (E'(1,1,"\\\\xe3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855","\\\\x","\\\\x01010264318080808080200104962000")'::hopwire_entry).*;
INSERT INTO hopwire_entry SELECT (E'(1,3,"\\\\x2ffc1d06387ef8bb7a34312b6c6c3f691550684508c3ce7ee3889375a18d6fa0","\\\\x70656572","\\\\x00000000000000030000000000000002")'::hopwire_entry).*;
INSERT INTO hopwire_entry SELECT (E'(1,4,"\\\\xecfecf4854b19eb44074c4a7b2cc1aceeaca21ef3a60ec4f5a58ad582a5b6054","\\\\x0000000000000001000000000000000249443a70","\\\\x010901")'::hopwire_entry).*;
INSERT INTO hopwire_entry SELECT (E'(2,1,"\\\\xe3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855","\\\\x","\\\\x010202643280808080802001000000")'::hopwire_entry).*;
INSERT INTO hopwire_entry SELECT (E'(3,1,"\\\\xe3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855","\\\\x","\\\\x0280808080802001000000")'::hopwire_entry).*;
INSERT INTO hopwire_entry SELECT (E'(3,2,"\\\\xe3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855","\\\\x","\\\\x0102026433016301330000")'::hopwire_entry).*;
INSERT INTO hopwire_entry SELECT (E'(4,1,"\\\\xe3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855","\\\\x","\\\\x030100016701620001901000")'::hopwire_entry).*;
INSERT INTO hopwire_entry SELECT (E'(0,5,"\\\\xb2928b572cef9365c3fd674212a922a754a504d988becee7f1a4912b0b3a280d","\\\\x62726f6b65724964","\\\\x49443a73616d706c65")'::hopwire_entry).*;
INSERT INTO hopwire_entry SELECT (E'(0,6,"\\\\x98f64be0d905f515571e711159d7291ec06a129a0e101b700e135a02819a1b89","\\\\x72657461696e65642f74","\\\\x01000180010600000000000000046b657074")'::hopwire_entry).*;
INSERT INTO hopwire_entry SELECT (E'(0,7,"\\\\x080b03e93a2ae7ff05780daa03f5575353de7a726fea2b62febdcd8cdc54c16f","\\\\x016431","\\\\x0101026431028a0806")'::hopwire_entry).*;
INSERT INTO hopwire_dedup SELECT (E'(1,"\\\\x2ffc1d06387ef8bb7a34312b6c6c3f691550684508c3ce7ee3889375a18d6fa0",2,"\\\\x000000000000000202000000000000000000000000000000")'::hopwire_dedup).*;
INSERT INTO hopwire_job SELECT (E'(6,"\\\\x080b03e93a2ae7ff05780daa03f5575353de7a726fea2b62febdcd8cdc54c16f",99,517,"\\\\x01630000000180050a0000000000000102643100056c61746572")'::hopwire_job).*;
