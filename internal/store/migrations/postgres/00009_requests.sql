-- +goose Up
-- Requests of armed stations that have no run yet; see ADR 0048. The run's first frame or gap deletes the row.
CREATE TABLE open_requests (
    run_id   TEXT COLLATE "C" PRIMARY KEY,
    line     TEXT COLLATE "C" NOT NULL,
    station  TEXT COLLATE "C" NOT NULL,
    serial   TEXT COLLATE "C" NOT NULL,
    recipe   TEXT COLLATE "C" NOT NULL,
    received BIGINT NOT NULL, -- by the wall clock
    made     BIGINT NOT NULL, -- on the timeline
    deadline BIGINT NOT NULL  -- on the timeline: from then on no node looks after the request
);
CREATE INDEX open_requests_serial ON open_requests (serial, line, station);

-- The last request that a PLC numbered. A restarted node recognises a cyclic write of it.
CREATE TABLE last_requests (
    line    TEXT COLLATE "C" NOT NULL,
    station TEXT COLLATE "C" NOT NULL,
    number  BIGINT NOT NULL,
    serial  TEXT COLLATE "C" NOT NULL,
    PRIMARY KEY (line, station)
);

-- +goose Down
SELECT 'this schema has no way back: restore the database from a backup';
