-- +goose Up
-- The serials of runs that were measured without one, as somebody stated them later: for frames that are still to come.
CREATE TABLE run_serials (
    run_id  TEXT NOT NULL,
    line    TEXT NOT NULL,
    station TEXT NOT NULL,
    serial  TEXT NOT NULL,
    PRIMARY KEY (run_id, line, station)
) WITHOUT ROWID;

-- +goose Down
SELECT 'this schema has no way back: restore the data directory from a backup';
