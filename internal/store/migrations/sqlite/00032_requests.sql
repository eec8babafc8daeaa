-- +goose Up
-- Requests of armed stations that have no run yet; see ADR 0048. The run's first frame or gap deletes the row.
CREATE TABLE open_requests (
    run_id   TEXT PRIMARY KEY,
    line     TEXT NOT NULL,
    station  TEXT NOT NULL,
    serial   TEXT NOT NULL,
    recipe   TEXT NOT NULL,
    received INTEGER NOT NULL, -- by the wall clock
    made     INTEGER NOT NULL, -- on the timeline
    deadline INTEGER NOT NULL  -- on the timeline: from then on no node looks after the request
) WITHOUT ROWID;
CREATE INDEX open_requests_serial ON open_requests (serial, line, station);

-- The last request that a PLC numbered. A restarted node recognises a cyclic write of it.
CREATE TABLE last_requests (
    line    TEXT NOT NULL,
    station TEXT NOT NULL,
    number  INTEGER NOT NULL,
    serial  TEXT NOT NULL,
    PRIMARY KEY (line, station)
) WITHOUT ROWID;

-- +goose Down
SELECT 'this schema has no way back: restore the data directory from a backup';
