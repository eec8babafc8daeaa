-- +goose Up
-- One row for each alarm. raised and cleared are the revisions of its two events; cleared is 0 while it is active.
CREATE TABLE alarms (
    id         TEXT PRIMARY KEY,
    kind       TEXT NOT NULL,
    line       TEXT NOT NULL,
    station    TEXT NOT NULL,
    node       TEXT NOT NULL,
    subject    TEXT NOT NULL,
    message    TEXT NOT NULL,
    raised     BIGINT NOT NULL,
    raised_at  BIGINT,
    cleared    BIGINT NOT NULL,
    cleared_at BIGINT
);
CREATE INDEX alarms_raised ON alarms (raised);
-- It also admits only one active alarm for a condition.
CREATE UNIQUE INDEX alarms_cleared ON alarms (cleared, kind, line, station, node, subject);

-- See AlarmCheckpoint.
CREATE TABLE alarm_checkpoints (
    scope    TEXT PRIMARY KEY,
    token    TEXT NOT NULL,
    holder   TEXT NOT NULL,
    settings TEXT NOT NULL,
    state    TEXT NOT NULL
);

-- +goose Down
SELECT 'this schema has no way back: restore the data directory from a backup';
