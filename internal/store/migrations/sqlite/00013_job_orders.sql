-- +goose Up
-- What stations worked on, as an MES said: one row a change, the one with the highest count rules. Two nodes may have made the same count.
CREATE TABLE job_orders (
    line       TEXT    NOT NULL,
    station    TEXT    NOT NULL,
    count      INTEGER NOT NULL,
    at         INTEGER NOT NULL,
    by         TEXT    NOT NULL,
    peer       TEXT    NOT NULL,
    lot        TEXT    NOT NULL,
    work_order TEXT    NOT NULL,
    product    TEXT    NOT NULL,
    recipe     TEXT    NOT NULL,
    expected   INTEGER NOT NULL,
    PRIMARY KEY (line, station, count, at, by, peer)
) WITHOUT ROWID;

-- +goose Down
SELECT 'this schema has no way back: restore the data directory from a backup';
