-- +goose Up
-- One row for each alarm. raised and cleared are the revisions of its two events; cleared is 0 while it is active.
CREATE TABLE alarms (
    id         TEXT COLLATE "C" PRIMARY KEY,
    kind       TEXT COLLATE "C" NOT NULL,
    line       TEXT COLLATE "C" NOT NULL,
    station    TEXT COLLATE "C" NOT NULL,
    node       TEXT COLLATE "C" NOT NULL,
    subject    TEXT COLLATE "C" NOT NULL,
    message    TEXT COLLATE "C" NOT NULL,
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
    scope    TEXT COLLATE "C" PRIMARY KEY,
    token    TEXT COLLATE "C" NOT NULL,
    holder   TEXT COLLATE "C" NOT NULL,
    settings TEXT COLLATE "C" NOT NULL,
    state    TEXT COLLATE "C" NOT NULL
);

-- +goose Down
SELECT 'this schema has no way back: restore the database from a backup';
