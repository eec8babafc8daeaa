-- +goose Up
-- A serial that this node is giving to a run, and of which other nodes may not have heard: until they have, the part must not pass.
CREATE TABLE unfinished_serials (
    serial  TEXT NOT NULL,
    line    TEXT NOT NULL,
    station TEXT NOT NULL,
    run_id  TEXT NOT NULL,
    PRIMARY KEY (serial, line, station, run_id)
) WITHOUT ROWID;

-- +goose Down
SELECT 'this schema has no way back: restore the data directory from a backup';
